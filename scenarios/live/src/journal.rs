//! The protocol between a node and its host, over the node's standard input and output.
//!
//! A node reports each *input*, with its time, before any of its effects leave the process. A node
//! is a pure function of its inputs, so the host replays the journal on its own [`System`] and sees
//! the same events, ownership and agreement as the simulator would.
//!
//! A step's effects may be deferred by a sync, a stalled disk, or a breakpoint at an event
//! ([`ControlMessage::Go`]). Both sides determine these points by the same rule ([`Barrier`]), and
//! [`JournalEntry::Went`] records that the effects continued.
//!
//! [`System`]: locklab_contract::system::System

use super::codec::{EncodedDisk, EncodedInput};
use super::mailbox::Transport;
use locklab_contract::contract::{Effect, Erased, Event, Trigger};
use locklab_contract::id::{Incarnation, NodeId};
use locklab_contract::system::SystemEffect;
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::{Epoch, NodeClocks};
use locklab_sim::fault::NodeFaults;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// The things that a node needs to know when it starts; the first thing that it reads.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct NodeConfig {
    /// The name of its protocol on the shelf.
    pub protocol: String,
    /// The scenario, as TOML: it sets the protocol up and says what applications do.
    pub scenario: String,
    /// The node that it is.
    pub node: NodeId,
    /// The life of the node that this is.
    pub life: Incarnation,
    /// The number of the run.
    pub run: u64,
    /// The folder with its disk.
    pub folder: PathBuf,
    /// The way in which frames travel.
    pub transport: Transport,
    /// At which events it waits for its host.
    pub halts: BTreeSet<Trigger>,
    /// The seed of its chance.
    pub seed: u64,
    /// Its clocks, as faults have left them.
    pub clocks: NodeClocks,
    /// The state of its disk, as faults have left it.
    pub disk: DiskState,
    /// The time by which each of its steps takes longer.
    pub slow: Duration,
    /// The process that started it: when it is gone, the node goes.
    pub host: u32,
}

/// Nothing that is said is longer than this, in bytes: the content of the largest disk is not.
const LONGEST: u32 = 1 << 30;

/// The state of a disk, as faults have left it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct DiskState {
    /// It takes no write and finishes no sync.
    pub stalled: bool,
    /// It says that a sync is done and does nothing.
    pub lying: bool,
}

impl DiskState {
    /// The state in which these faults leave a disk.
    pub(super) fn of(faults: &NodeFaults) -> Self {
        Self { stalled: !faults.stalled.is_empty(), lying: !faults.lying.is_empty() }
    }
}

/// A word of a host to a node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum ControlMessage {
    /// The addresses of the nodes, and the moment at which the run began; and go.
    Begin {
        /// The nodes with their addresses.
        peers: Vec<(NodeId, SocketAddr)>,
        /// The moment at which the run began.
        epoch: Epoch,
    },
    /// Go on: you have halted for long enough.
    Go,
    /// These are your clocks from now on.
    Clocks(NodeClocks),
    /// This is the state of your disk from now on.
    Disk(DiskState),
    /// From now on each step takes so much longer.
    Slow(Duration),
}

/// A word of a node to its host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum JournalEntry {
    /// It can be reached there.
    Listening(SocketAddr),
    /// Something that a person may want to know.
    Note(String),
    /// It refused what came in on its port, so many times so far; why the last time.
    Refused {
        /// The number of times.
        times: u64,
        /// The reason for the last refusal.
        reason: String,
    },
    /// It was built from this and takes its first step.
    Started {
        /// The moment of the step.
        at: Time,
        /// The life that begins.
        life: Incarnation,
        /// The content of its disk.
        disk: EncodedDisk,
        /// The part of its file that is durable, in bytes.
        durable: u64,
        /// Tells if effects wait, and for what.
        waits: EffectStalls,
    },
    /// It takes a step.
    Step {
        /// The moment of the step.
        at: Time,
        /// With this input.
        input: EncodedInput,
        /// If it is a message: when it was sent.
        sent: Option<Time>,
        /// Tells if effects wait, and for what.
        waits: EffectStalls,
    },
    /// It has halted at an event of [`NodeConfig::halts`], with all effects up to it applied, and
    /// waits for [`ControlMessage::Go`].
    Halted,
    /// The effects that waited at a barrier go on.
    Went {
        /// The moment at which they go on.
        at: Time,
        /// The part of its file that is durable, in bytes.
        durable: u64,
        /// Tells if effects wait, and for what.
        waits: EffectStalls,
    },
}

/// For what the effects of a step wait besides syncs and the host.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct EffectStalls {
    /// The node is slow: all of them wait.
    pub at_once: bool,
    /// The disk is stalled: writes wait.
    pub at_writes: bool,
}

/// The place where the effects of a step wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Barrier {
    /// Nowhere: the effect is applied and the next one follows.
    None,
    /// Before it.
    Before,
    /// After it.
    After,
}

impl Barrier {
    /// The place where this effect waits.
    pub(crate) fn at(
        effect: &SystemEffect<Erased>,
        waits: EffectStalls,
        halts: &BTreeSet<Trigger>,
    ) -> Self {
        match effect {
            Effect::Write(_) if waits.at_writes => Self::Before,
            Effect::Sync => Self::After,
            Effect::Notify(event) if is_halt(event, halts) => Self::After,
            _ => Self::None,
        }
    }
}

/// Returns true if a node waits for its host after this event.
pub(crate) fn is_halt(event: &Event, halts: &BTreeSet<Trigger>) -> bool {
    event.trigger().is_some_and(|trigger| halts.contains(&trigger))
}

/// Writes one thing, whole.
///
/// # Errors
///
/// Those of the writer.
pub fn say(to: &mut impl Write, what: &impl Serialize) -> io::Result<()> {
    let payload = postcard::to_vec(what).map_err(io::Error::other)?;
    let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
    let mut bytes = Vec::with_capacity(4 + payload.len());
    bytes.extend(length.to_le_bytes());
    bytes.extend(payload);
    to.write_all(&bytes)?;
    to.flush()
}

/// The bytes of the next thing that was said; `None` if nothing more comes. What was cut off in
/// the middle counts as never said: its speaker died.
pub(crate) fn read_bytes(from: &mut impl Read) -> Option<Vec<u8>> {
    let mut length = [0; 4];
    from.read_exact(&mut length).ok()?;
    let length = Some(u32::from_le_bytes(length)).filter(|length| *length <= LONGEST)?;
    let mut payload = Vec::new();
    let read = from.take(u64::from(length)).read_to_end(&mut payload).ok()?;
    (read == length as usize).then_some(payload)
}

/// The next thing that was said.
pub fn hear<T: DeserializeOwned>(from: &mut impl Read) -> Option<T> {
    postcard::from_bytes(&read_bytes(from)?).ok()
}
