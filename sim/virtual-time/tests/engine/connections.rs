//! Sends the same messages through the simulator's connections and through virtual time's TCP.

use crate::support::{Lab, guest, seconds, seeded};
use locklab_contract::application::Workload;
use locklab_contract::contract::KeepAlive;
use locklab_contract::prelude::*;
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, Fault, FaultDuration, FaultSpec, StrikeTime, Target,
};
use locklab_sim::network::{Delay, Network, Transport};
use locklab_sim::outcome::TraceEvent;
use locklab_sim::rng::SimRng;
use locklab_sim::{Plan, Recording};
use locklab_virtual_time::{self as real, Config, Event, Packet};
use std::sync::Arc;

const SERVER: real::NodeId = real::NodeId(0);
const CLIENT: real::NodeId = real::NodeId(1);
const DELAY: Duration = Duration::from_millis(1);
const END: f64 = 2_000.0;

/// A client that connects at once, and sends a ping at each of these seconds to an echo server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Echo {
    pings: Vec<u64>,
    has_keep_alive: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Message {
    Connect,
    Ping,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server;

impl Node for Server {
    type Message = Message;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        if let Input::Message { from, body: Message::Ping } = input {
            fx.send(from, Message::Ping);
        }
    }
}

impl Node for Echo {
    type Message = Message;
    type Timer = u64;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(Incarnation(1)) => {
                fx.send(ServerId(1), Message::Connect);
                for at in &self.pings {
                    fx.arm(*at, Clock::Monotonic, Duration::from_secs(*at));
                }
            }
            Input::Fired(_) => fx.send(ServerId(1), Message::Ping),
            _ => {}
        }
    }

    /// The values that the guest sets.
    fn keep_alive(&self) -> Option<KeepAlive> {
        let (idle, interval) = (Duration::from_secs(10), Duration::from_secs(2));
        self.has_keep_alive.then_some(KeepAlive { idle, interval, probes: 3 })
    }
}

impl Protocol for Echo {
    type Message = Message;
    type Server = Server;
    type Client = Self;

    fn name(&self) -> &'static str {
        "echo"
    }

    fn server(&self, _: ServerId, (): &()) -> Server {
        Server
    }

    fn client(&self, _: ClientId, (): &()) -> Self {
        self.clone()
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Trouble {
    CutToServer,
    CutToClient,
    KillClient,
    PowerOffServer,
}

/// A trouble, with its start and its end in seconds.
type Outage = (Trouble, f64, f64);

/// The times at which the server and the client receive pings, and at which the client learns that
/// its connection has ended.
type Seen = [Vec<f64>; 3];

fn simulated(echo: &Echo, outages: &[Outage], transport: Transport) -> Seen {
    let fault = |&(trouble, from, until): &Outage| {
        let lasting = FaultDuration::For(Duration::from_secs_f64(until - from));
        let cut = |from: Target, to: Target| -> FaultSpec {
            Cut { from: from.into(), to: to.into(), one_way: true, reset: None, lasting }.into()
        };
        let crash =
            |target: Target, disk| Crash { target: target.into(), lasting, disk, flush: false };
        let kind = match trouble {
            Trouble::CutToServer => cut(Target::Clients, Target::Servers),
            Trouble::CutToClient => cut(Target::Servers, Target::Clients),
            Trouble::KillClient => crash(Target::Clients, DiskLoss::Kept).into(),
            Trouble::PowerOffServer => crash(Target::Servers, DiskLoss::UnsyncedLost).into(),
        };
        Fault { when: StrikeTime::At(Duration::from_secs_f64(from)), kind }
    };
    let plan = Plan {
        clients: 1,
        workload: Arc::new(Workload { sections: Some(0), ..Workload::default() }),
        network: Network { transport, delay: Delay::Constant(DELAY), ..Network::default() },
        faults: outages.iter().map(fault).collect(),
        heal_at: Duration::from_secs_f64(END),
        ..Plan::default()
    };
    let mut seen = Seen::default();
    for entry in locklab_sim::run(echo, &plan, 1, Recording::Everything).trace {
        let TraceEvent::Delivered { to, message, .. } = entry.what else { continue };
        let kind = match to {
            NodeId::Server(_) if message == "Lock(Ping)" => 0,
            NodeId::Client(_) if message == "Lock(Ping)" => 1,
            NodeId::Client(_) if message.starts_with("Disconnected") => 2,
            _ => continue,
        };
        seen[kind].push(entry.at.0 as f64 / 1e9);
    }
    seen
}

fn in_virtual_time(echo: &Echo, outages: &[Outage]) -> Seen {
    let mut steps = String::from(if echo.has_keep_alive { " keep-alive" } else { "" });
    for (at, before) in echo.pings.iter().zip([&0].into_iter().chain(&echo.pings)) {
        steps += &format!(" sleep={} send", at - before);
    }
    let mut lab = Lab::new(Config { report_traffic: true, ..seeded(1) });
    lab.start("server", &guest("network echo 7000"));
    lab.text(0.001);
    lab.start("client", &guest(&format!("network client 7000{steps} drain")));
    let mut changes = Vec::from_iter(outages.iter().flat_map(|(_, from, until)| [*from, *until]));
    changes.sort_by(f64::total_cmp);
    let mut seen = Seen::default();
    for until in changes.into_iter().chain([END]) {
        let mut network = |packet: Packet| {
            let cut = if packet.to == SERVER { Trouble::CutToServer } else { Trouble::CutToClient };
            let is_cut = outages.iter().any(|it| it.0 == cut && it.1 < until && until <= it.2);
            (!is_cut).then_some(DELAY)
        };
        while let Some(event) = lab.world.run_until(seconds(until), &mut network).unwrap() {
            let now = lab.world.now().0 as f64 / 1e9;
            match event {
                Event::Delivered(it) => {
                    seen[usize::from(!it.to_server)].extend(it.bytes.chunks(4).map(|_| now));
                }
                Event::Stdout { bytes, .. } if bytes.starts_with(b"drained") => seen[2].push(now),
                _ => {}
            }
        }
        for (trouble, from, end) in outages {
            match trouble {
                Trouble::KillClient if *from == until => lab.world.crash(CLIENT),
                Trouble::PowerOffServer if *from == until => lab.world.power_off(SERVER),
                Trouble::PowerOffServer if *end == until => {
                    lab.world.spawn(SERVER, &guest("network echo 7000")).unwrap();
                }
                _ => {}
            }
        }
    }
    seen
}

fn agree(one: &Seen, other: &Seen) -> bool {
    let are_close = |(one, other): (&f64, &f64)| (one - other).abs() < 0.05;
    one.iter().zip(other).all(|(a, b)| a.len() == b.len() && a.iter().zip(b).all(are_close))
}

/// Compares the two, and returns what they saw.
fn compare(echo: &Echo, outages: &[Outage]) -> Seen {
    let simulated = simulated(echo, outages, Transport::Connections);
    let real = in_virtual_time(echo, outages);
    assert!(agree(&simulated, &real), "{echo:?} {outages:?}\n{simulated:?}\n{real:?}");
    real
}

fn partition(from: f64, until: f64) -> Vec<Outage> {
    vec![(Trouble::CutToServer, from, until), (Trouble::CutToClient, from, until)]
}

#[test]
fn random_partitions_delay_the_same_messages_equally() {
    let mut datagrams_differ = 0;
    for seed in 0..60 {
        let mut rng = SimRng::new(seed, &"partitions");
        let echo = Echo { pings: (1..40).filter(|_| rng.percent(20)).collect(), ..Echo::default() };
        let (mut outages, mut healed) = (Vec::new(), 0);
        for _ in 0..rng.between(1, 3) {
            let from = healed + rng.between(1, 15);
            healed = from + rng.between(1, 20);
            // No retransmission falls within 100 ms of these times.
            let both = partition(from as f64 + 0.3, healed as f64 + 0.3);
            outages.extend_from_slice([&both[..], &both[..1], &both[1..]][rng.below(3) as usize]);
        }
        let real = compare(&echo, &outages);
        assert_eq!(real[1].len(), echo.pings.len(), "every ping returns");
        datagrams_differ +=
            u32::from(!agree(&simulated(&echo, &outages, Transport::Datagrams), &real));
    }
    assert!(datagrams_differ > 40, "only {datagrams_differ} cases delayed a message");
}

#[test]
fn connections_end_at_the_same_times() {
    let echo = Echo { pings: vec![2], has_keep_alive: false };
    let probing = Echo { pings: Vec::new(), has_keep_alive: true };
    let killed = |until| [partition(1.3, until), vec![(Trouble::KillClient, 3.3, 4.3)]].concat();
    for (echo, outages, expected) in [
        (&echo, partition(1.3, 800.3), [1, 1, 0]),
        (&echo, partition(1.3, 1_000.3), [0, 0, 1]),
        (&probing, partition(1.3, 13.3), [0, 0, 0]),
        (&probing, partition(1.3, 15.3), [0, 0, 1]),
        // The machine of a killed process delivers what it wrote, for about 100 s.
        (&echo, killed(40.3), [1, 0, 0]),
        (&echo, killed(110.3), [0, 0, 0]),
        (&echo, vec![(Trouble::PowerOffServer, 1.3, 10.3)], [0, 0, 1]),
        (&probing, vec![(Trouble::PowerOffServer, 1.3, 5.3)], [0, 0, 1]),
    ] {
        assert_eq!(compare(echo, &outages).map(|times| times.len()), expected, "{outages:?}");
    }
}
