//! Noise at every port: of each kind of node, and of the relay.
//!
//! Whatever comes in, nobody ends for it and nobody grows. A few thousand frames here; a million
//! at the ports of each test with `LOCKLAB_FRAMES=1000000 cargo test --test processes noise`.
use crate::RUN;
use crate::alone::Alone;
use crate::flood::{GROWTH, connect_and_say, flood, frames, memory_of, sockets, wait_until};
use locklab_contract::contract::{EncodedValue, Input};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use locklab_contract::storage::{self, StorageMessage, StorageOperation};
use locklab_contract::system::Packet;
use locklab_contract::time::Time;
use locklab_live::frame::{Envelope, LONGEST, enclose, frame};
use locklab_live::journal::{ControlMessage, JournalEntry, hear, say};
use locklab_live::mailbox::Transport;
use locklab_locks_redis::common::message::{
    RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest, RedisValue,
};
use locklab_real::supervision::clocks::Epoch;
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread::sleep;
use std::time::Duration;

/// The ports at which a process listens.
fn ports_of(process: u32, transport: Transport) -> Vec<SocketAddr> {
    let files = std::fs::read_dir(format!("/proc/{process}/fd")).expect("it lives").flatten();
    let links = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    let mine: BTreeSet<String> = links.map(|link| link.display().to_string()).collect();
    // A listener's state is 0A; a socket for datagrams has none.
    let listens = |state: &str| transport == Transport::Udp || state == "0A";
    let all = sockets(transport).into_iter().filter(|(_, state, _, inode)| {
        listens(state) && mine.contains(&format!("socket:[{inode}]"))
    });
    all.map(|(port, ..)| port).collect()
}

/// Floods a node that runs alone; then it still takes this message, from this node.
fn node_bears_noise(node: NodeId, transport: Transport, from: NodeId, body: Packet<EncodedValue>) {
    let place = tempfile::tempdir().expect("a folder");
    let folder = place.path().join("node");
    std::fs::create_dir(&folder).expect("made");
    let mut alone = Alone::start(node, transport, &folder);
    let Some(JournalEntry::Listening(port)) = alone.hear() else { panic!("it does not listen") };
    let begin = ControlMessage::Begin { peers: Vec::new(), epoch: Epoch::now() };
    say(&mut alone.host, &begin).expect("said");
    let Alone { mut process, host, mut journal } = alone;
    let (speaks, hears) = channel();
    // It must be heard all the time, or it waits until it is.
    std::thread::spawn(move || {
        while let Some(entry) = hear(&mut journal) {
            let _nobody = speaks.send(entry);
        }
    });
    let mut rng = SimRng::new(1, &"noise");
    flood(port, transport, frames() / 10, &mut rng);
    let before = memory_of(process.id());
    flood(port, transport, frames(), &mut rng);
    let after = memory_of(process.id());
    println!("{node} over {transport:?}: {} frames, {before} kB, then {after} kB", frames());
    assert!(after < before + GROWTH, "memory grew from {before} kB to {after} kB");
    let letter = enclose(RUN, &Envelope { from, to: node, sent: Time::ZERO, body });
    match transport {
        Transport::Tcp => connect_and_say(port, &letter),
        Transport::Udp => {
            let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
            socket.send_to(&letter, port).expect("sent");
        }
    }
    let refused = refused_until_a_message(&hears);
    // It tells of every power of two.
    assert!(refused * 2 > frames(), "it refused {refused} of {}", frames());
    drop(host);
    process.kill().expect("it lives");
    process.wait().expect("it is dead");
}

/// The number of frames that it says it refused before it takes a message.
fn refused_until_a_message(hears: &Receiver<JournalEntry>) -> u64 {
    let mut refused = 0;
    loop {
        match hears.recv_timeout(Duration::from_secs(40)).expect("it speaks") {
            JournalEntry::Refused { times, .. } => refused = times,
            JournalEntry::Step { input: Input::Message { .. }, .. } => return refused,
            _ => {}
        }
    }
}

fn value() -> RedisValue {
    RedisValue { owner: Owner::first(ClientId(1)), serial: 1 }
}

pub(crate) fn a_server_bears_noise() {
    let request = RedisRequest { lock: LockId(1), value: value(), command: RedisCommand::Setnx };
    let body = Packet::Lock(EncodedValue::of(&RedisMessage::from(request)));
    let (from, to) = (ClientId(1).into(), ServerId(1).into());
    node_bears_noise(to, Transport::Tcp, from, body.clone());
    node_bears_noise(to, Transport::Udp, from, body);
}

pub(crate) fn a_client_bears_noise() {
    let reply = RedisReply { lock: LockId(1), value: value(), answer: RedisAnswer::Held };
    let body = Packet::Lock(EncodedValue::of(&RedisMessage::from(reply)));
    let (from, to) = (ServerId(1).into(), ClientId(1).into());
    node_bears_noise(to, Transport::Tcp, from, body.clone());
    node_bears_noise(to, Transport::Udp, from, body);
}

pub(crate) fn a_storage_node_bears_noise() {
    let request = storage::Request {
        owner: Owner::first(ClientId(1)),
        number: 1,
        lock: LockId(1),
        token: None,
        operation: StorageOperation::Read,
    };
    let body = Packet::Storage(StorageMessage::Request(request));
    let (from, to) = (ClientId(1).into(), NodeId::Storage);
    node_bears_noise(to, Transport::Tcp, from, body.clone());
    node_bears_noise(to, Transport::Udp, from, body);
}

pub(crate) fn frames_that_never_end_fill_no_memory() {
    let place = tempfile::tempdir().expect("a folder");
    let folder = place.path().join("node");
    std::fs::create_dir(&folder).expect("made");
    let mut alone = Alone::start(NodeId::Storage, Transport::Tcp, &folder);
    let Some(JournalEntry::Listening(port)) = alone.hear() else { panic!("it does not listen") };
    let before = memory_of(alone.process.id());
    // All but the last byte of the longest frames.
    let whole = frame(RUN, &vec![0; LONGEST as usize]);
    let begun = &whole[..whole.len() - 1];
    let connections: Vec<TcpStream> = (0..48)
        .map(|_| {
            let mut stream = TcpStream::connect(port).expect("it takes connections");
            // The first to come may have had to go.
            let _closed = stream.write_all(begun);
            stream
        })
        .collect();
    wait_until("all is read", || bytes_to(port) == 0);
    let after = memory_of(alone.process.id());
    println!("{} unfinished frames: {before} kB, then {after} kB", connections.len());
    let sent = connections.len() as u64 * u64::from(LONGEST) / 1024;
    assert!(after < before + sent / 3, "memory grew from {before} kB to {after} kB");
    alone.process.kill().expect("it lives");
    alone.process.wait().expect("it is dead");
}

/// The number of bytes that wait at the connections to a port until they are read.
fn bytes_to(port: SocketAddr) -> u64 {
    let all = sockets(Transport::Tcp).into_iter();
    all.filter(|(address, state, ..)| *address == port && state == "01").map(|one| one.2).sum()
}

/// The processes that have this folder in their environment.
fn processes_of(temporary: &str) -> Vec<u32> {
    let numbers = std::fs::read_dir("/proc").expect("it is there").flatten();
    let numbers = numbers.filter_map(|process| process.file_name().to_str()?.parse().ok());
    let uses = |process: &u32| {
        let environment = std::fs::read(format!("/proc/{process}/environ")).unwrap_or_default();
        environment.windows(temporary.len()).any(|window| window == temporary.as_bytes())
    };
    numbers.filter(uses).collect()
}

/// Floods all ports of a run in which nothing else goes on: those of the nodes and of the relay.
fn run_bears_noise(transport: Transport) {
    let place = tempfile::tempdir().expect("a folder");
    let temporary = place.path().display().to_string();
    let scenario = place.path().join("quiet.toml");
    let quiet = "name = \"quiet\"\nclients = 2\nheal_at = \"1h\"\n[workload]\nthink = \"2h\"\n";
    std::fs::write(&scenario, quiet).expect("written");
    let mut run = Command::new(env!("CARGO_BIN_EXE_locklab"));
    run.args(["live", "ttl-naive", "--quiet", "--scenario"]).arg(&scenario);
    if transport == Transport::Udp {
        run.arg("--udp");
    }
    let run = run.env("TMPDIR", &temporary).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut run = run.spawn().expect("it runs");
    let ports = || -> Vec<SocketAddr> {
        let all = processes_of(&temporary);
        all.iter().flat_map(|process| ports_of(*process, transport)).collect()
    };
    // A server, two clients and a storage node, and for each a port of the relay.
    wait_until("all ports are open", || ports().len() >= 8);
    // The nodes take their first steps.
    sleep(Duration::from_millis(300));
    let (ports, processes) = (ports(), processes_of(&temporary));
    let mut rng = SimRng::new(1, &"noise");
    let each = frames().div_ceil(ports.len() as u64);
    let mut all = |frames| {
        for port in &ports {
            flood(*port, transport, frames, &mut rng);
        }
    };
    all(each / 10);
    let before: Vec<u64> = processes.iter().map(|process| memory_of(*process)).collect();
    all(each);
    for (process, before) in processes.iter().zip(before) {
        let after = memory_of(*process);
        println!("of a run over {transport:?}: {each} frames a port, {before} kB, then {after} kB");
        assert!(after < before + GROWTH, "memory grew from {before} kB to {after} kB");
    }
    assert_eq!(run.try_wait().expect("it can be waited for"), None, "it goes on");
    let killed = Command::new("kill").args(["-INT", &run.id().to_string()]).status();
    assert!(killed.expect("there is a kill").success());
    let output = run.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    for who in ["s1 ", "c1 ", "c2 ", "storage ", "the relay "] {
        let line = said.lines().find(|line| line.starts_with(&format!("note: {who}rejected ")));
        assert!(line.is_some(), "nothing of {who}in {said}{output:?}");
    }
}

pub(crate) fn a_run_and_its_relay_bear_noise() {
    run_bears_noise(Transport::Tcp);
}

pub(crate) fn a_run_and_its_relay_bear_datagrams_of_noise() {
    run_bears_noise(Transport::Udp);
}
