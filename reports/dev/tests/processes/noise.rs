//! Invalid frames and messages at the ports of an interactive service.

use crate::flood::{GROWTH, connect_and_say, flood, frames, memory_of, wait_until};
use crate::service::{ByHand, free_base};
use locklab_contract::contract::{EncodedValue, Erased, Protocol};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::Packet;
use locklab_contract::time::Time;
use locklab_live::frame::{Envelope, enclose};
use locklab_live::mailbox::Transport;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::rng::SimRng;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream};

#[test]
fn nobody_counts_on_from_the_largest_number() {
    let folder = tempfile::tempdir().expect("a folder");
    let base = free_base();
    let (port, data) = (base.to_string(), folder.path().display().to_string());
    let serve = ["serve", "raft", "--servers", "3", "--port", &port, "--data", &data];
    let server = ByHand::start(&serve);
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, base + 1));
    wait_until("it listens", || TcpStream::connect(address).is_ok());
    // A request for a vote, in the last of all terms: the next election would be in term 0.
    let request = (0_u32, u64::MAX, 1_u64, 1_u64, 1_u32);
    let body = Packet::Lock(EncodedValue::of(&request));
    let (from, to) = (ServerId(2).into(), ServerId(1).into());
    let run = StableHasher::hash_of(&("by hand", "raft", 3_usize));
    connect_and_say(address, &enclose(run, &Envelope { from, to, sent: Time::ZERO, body }));
    server.wait_for("rejected 1 incoming frames so far; last reason: invalid payload");
}

#[test]
fn an_interactive_server_and_client_bear_noise() {
    let folder = tempfile::tempdir().expect("a folder");
    let base = free_base();
    let (port, data) = (base.to_string(), folder.path().display().to_string());
    let server = ByHand::start(&["serve", "ttl", "--port", &port, "--data", &data]);
    let mut client = ByHand::start(&["client", "ttl", "--port", &port]);
    // Both are there when this is said.
    client.type_line("acquire 1");
    client.wait_for("L1 acquired with token 1");
    let mut rng = SimRng::new(1, &"noise");
    for (who, number) in [(&server, 1), (&client, 101)] {
        let port = SocketAddr::from((Ipv4Addr::LOCALHOST, base + number));
        flood(port, Transport::Tcp, frames() / 10, &mut rng);
        let before = memory_of(who.process.id());
        flood(port, Transport::Tcp, frames(), &mut rng);
        let after = memory_of(who.process.id());
        println!("interactive, port {number}: {} frames, {before} kB, then {after} kB", frames());
        assert!(after < before + GROWTH, "memory grew from {before} kB to {after} kB");
        who.wait_for("rejected 1024 incoming frames so far; last reason: ");
    }
    // With a million it was lost long ago.
    client.type_line("release 1");
    client.type_line("acquire 2");
    client.wait_for("L2 acquired with token 2");
}

/// A message of a protocol that none of its nodes ever sends: every field is some number, most of them
/// small, and now and then one of these.
fn nonsense(protocol: &Erased, rng: &mut SimRng, short: u32, long: u64) -> EncodedValue {
    loop {
        let number = |_| match rng.below(24) {
            0 => EncodedValue::of(&short).0,
            1 => EncodedValue::of(&long).0,
            2..6 => vec![u8::try_from(rng.below(128)).expect("small")],
            _ => vec![u8::try_from(rng.below(4)).expect("small")],
        };
        let bytes: Vec<u8> = (0..40).flat_map(number).collect();
        // As many of these bytes as make up a message.
        let mut messages = (1..bytes.len()).map(|length| EncodedValue(bytes[..length].to_vec()));
        if let Some(message) = messages.find(|bytes| protocol.message(bytes).is_ok()) {
            return message;
        }
    }
}

#[test]
fn a_server_bears_messages_that_make_no_sense() {
    let builtin = Registry::builtin();
    for lock in builtin.names() {
        let protocol = builtin.erased(lock, &Scenario::new("by hand")).expect("known");
        let servers = protocol.servers();
        if servers == 0 {
            continue;
        }
        let folder = tempfile::tempdir().expect("a folder");
        let base = free_base();
        let (port, data) = (base.to_string(), folder.path().display().to_string());
        let mut server = ByHand::start(&["serve", lock, "--port", &port, "--data", &data]);
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, base + 1));
        wait_until("it listens", || TcpStream::connect(address).is_ok());
        let run = StableHasher::hash_of(&("by hand", lock, servers));
        let mut rng = SimRng::new(1, &lock);
        let mut stream = TcpStream::connect(address).expect("it listens");
        for number in 0..frames() {
            let index = usize::try_from(rng.below(servers as u64 + 1)).expect("small");
            let from = match index {
                0 => ClientId(1).into(),
                _ => ServerId::at(index - 1).into(),
            };
            let is_refused = number % 16 == 0;
            let (short, long) =
                if is_refused { (u32::MAX, u64::MAX) } else { (u32::MAX >> 1, u64::MAX >> 1) };
            let body = Packet::Lock(nonsense(&protocol, &mut rng, short, long));
            let letter = Envelope { from, to: ServerId(1).into(), sent: Time::ZERO, body };
            let letter = enclose(run, &letter);
            if is_refused {
                connect_and_say(address, &letter);
            } else {
                stream.write_all(&letter).unwrap_or_else(|why| {
                    panic!("{lock} ended or refused frame {number}: {why}; {}", server.last_words())
                });
            }
        }
        // It has read everything when it closes the connection too.
        stream.shutdown(Shutdown::Write).expect("it is open");
        let end = stream.read(&mut [0]);
        let ended = server.process.try_wait().expect("it can be waited for");
        assert!(matches!(end, Ok(0)) && ended.is_none(), "{lock} ended: {end:?}, {ended:?}");
    }
}
