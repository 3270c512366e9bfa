//! Encodes a node's inputs and disk contents for journals and data files.
//!
//! The live host uses type-erased protocols ([`Erased`]), so the protocol itself decodes the bytes.

use locklab_contract::contract::{
    DecodeError, Disk, EncodedValue, Erased, ErasedDisk, Input, Side,
};
use locklab_contract::id::NodeId;
use locklab_contract::storage::StorageDisk;
use locklab_contract::system::{
    ChangeOf, DiskOf, Packet, PacketOf, SystemChange, SystemDisk, SystemInput, SystemTimer, TimerOf,
};

/// An input of a node, encoded.
pub type EncodedInput = Input<Packet<EncodedValue>, SystemTimer<EncodedValue, EncodedValue>>;

/// The content of the disk of a node, encoded.
pub type EncodedDisk = SystemDisk<EncodedValue, EncodedValue>;

/// Encodes an input.
pub(crate) fn encode_input(input: &SystemInput<Erased>) -> EncodedInput {
    match input {
        Input::Started(incarnation) => Input::Started(*incarnation),
        Input::Message { from, body } => Input::Message { from: *from, body: encode_packet(body) },
        Input::Fired(timer) => Input::Fired(encode_timer(timer)),
        Input::Command(command) => Input::Command(command.clone()),
        Input::Clock(clock, reading) => Input::Clock(*clock, *reading),
        Input::Drawn(drawn) => Input::Drawn(*drawn),
    }
}

/// Decodes an input.
///
/// # Errors
///
/// If a message or a timer is none of this protocol.
pub(crate) fn decode_input(
    protocol: &Erased,
    input: EncodedInput,
) -> Result<SystemInput<Erased>, DecodeError> {
    Ok(match input {
        Input::Started(incarnation) => Input::Started(incarnation),
        Input::Message { from, body } => {
            Input::Message { from, body: decode_packet(protocol, body)? }
        }
        Input::Fired(timer) => Input::Fired(decode_timer(protocol, timer)?),
        Input::Command(command) => Input::Command(command),
        Input::Clock(clock, reading) => Input::Clock(clock, reading),
        Input::Drawn(drawn) => Input::Drawn(drawn),
    })
}

/// Encodes a message.
pub fn encode_packet(packet: &PacketOf<Erased>) -> Packet<EncodedValue> {
    match packet {
        Packet::Lock(body) => Packet::Lock(body.encode()),
        Packet::Storage(body) => Packet::Storage(*body),
        Packet::Disconnected(end) => Packet::Disconnected(*end),
    }
}

/// Decodes a message.
///
/// # Errors
///
/// If it is none of this protocol.
pub(crate) fn decode_packet(
    protocol: &Erased,
    packet: Packet<EncodedValue>,
) -> Result<PacketOf<Erased>, DecodeError> {
    Ok(match packet {
        Packet::Lock(body) => Packet::Lock(protocol.message(&body)?),
        Packet::Storage(body) => Packet::Storage(body),
        Packet::Disconnected(end) => Packet::Disconnected(end),
    })
}

fn encode_timer(timer: &TimerOf<Erased>) -> SystemTimer<EncodedValue, EncodedValue> {
    match timer {
        SystemTimer::Server(timer) => SystemTimer::Server(timer.encode()),
        SystemTimer::Client(timer) => SystemTimer::Client(timer.encode()),
        SystemTimer::Application(timer) => SystemTimer::Application(*timer),
    }
}

fn decode_timer(
    protocol: &Erased,
    timer: SystemTimer<EncodedValue, EncodedValue>,
) -> Result<TimerOf<Erased>, DecodeError> {
    Ok(match timer {
        SystemTimer::Server(timer) => SystemTimer::Server(protocol.timer(Side::Server, &timer)?),
        SystemTimer::Client(timer) => SystemTimer::Client(protocol.timer(Side::Client, &timer)?),
        SystemTimer::Application(timer) => SystemTimer::Application(timer),
    })
}

/// Encodes what is on a disk.
pub(crate) fn encode_disk(disk: &DiskOf<Erased>) -> EncodedDisk {
    match disk {
        SystemDisk::Server(disk) => SystemDisk::Server(disk.encode()),
        SystemDisk::Client(disk) => SystemDisk::Client(disk.encode()),
        SystemDisk::Storage(disk) => SystemDisk::Storage(disk.clone()),
    }
}

/// Decodes what is on a disk.
///
/// # Errors
///
/// If it is no disk of this protocol.
pub(crate) fn decode_disk(
    protocol: &Erased,
    disk: EncodedDisk,
) -> Result<DiskOf<Erased>, DecodeError> {
    let of = |side, bytes: &EncodedValue| protocol.disk(side, bytes);
    Ok(match disk {
        SystemDisk::Server(bytes) => SystemDisk::Server(of(Side::Server, &bytes)?),
        SystemDisk::Client(bytes) => SystemDisk::Client(of(Side::Client, &bytes)?),
        SystemDisk::Storage(disk) => SystemDisk::Storage(disk),
    })
}

/// The record of a change in the file of a disk.
pub fn record_of_change(change: &ChangeOf<Erased>) -> Vec<u8> {
    match change {
        SystemChange::Server(change) | SystemChange::Client(change) => change.encode().0,
        SystemChange::Storage(change) => EncodedValue::of(change).0,
    }
}

/// The record of everything in the file of a disk.
pub(crate) fn record_of_disk(disk: &DiskOf<Erased>) -> Vec<u8> {
    match disk {
        SystemDisk::Server(disk) | SystemDisk::Client(disk) => disk.encode().0,
        SystemDisk::Storage(disk) => EncodedValue::of(disk).0,
    }
}

/// The content of the disk of a node, from the records of its file: one of everything, if there is
/// one, and those of the changes since.
///
/// # Errors
///
/// If the records are not those of such a node.
pub fn disk_of_records(
    protocol: &Erased,
    node: NodeId,
    everything: Option<Vec<u8>>,
    changes: Vec<Vec<u8>>,
) -> Result<DiskOf<Erased>, DecodeError> {
    let everything = EncodedValue(everything.unwrap_or_default());
    let changes = changes.into_iter().map(EncodedValue);
    let lock_node = |side| -> Result<ErasedDisk, DecodeError> {
        let disk = protocol.disk(side, &everything)?;
        changes.clone().try_fold(disk, |disk, change| protocol.changed(side, disk, &change))
    };
    Ok(match node {
        NodeId::Server(_) => SystemDisk::Server(lock_node(Side::Server)?),
        NodeId::Client(_) => SystemDisk::Client(lock_node(Side::Client)?),
        NodeId::Storage => {
            let disk = Some(&everything).filter(|bytes| !bytes.0.is_empty());
            let mut disk: StorageDisk =
                disk.map(EncodedValue::decode).transpose()?.unwrap_or_default();
            for change in changes {
                disk.apply(change.decode()?);
            }
            SystemDisk::Storage(disk)
        }
    })
}
