//! Compares server queueing with the exact results of queueing theory.
//!
//! Arrivals are a Poisson process and a server processes one message at a time, so the mean
//! queueing time is given by the Pollaczek-Khinchine formula: `ρ s (1 + c²) / (2 (1 - ρ))`. Here
//! `s` is the mean service time, `ρ` is the server's utilisation, and `c` is the coefficient of
//! variation of the service time.

use locklab_contract::application::{Arrivals, Workload};
use locklab_contract::prelude::*;
use locklab_sim::load::ServerLoad;
use locklab_sim::network::{Delay, Network};
use locklab_sim::{Plan, Recording, record_schedule, replay, run};
use std::sync::Arc;

/// A lock whose clients grant every acquire locally, and send the server one message for each.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Counter;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Client;

impl Node for Server {
    type Message = ();
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

impl Node for Client {
    type Message = ();
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Command(Command::Acquire { locks }) => {
                fx.send(ServerId(1), ());
                fx.notify(LockEvent::Granted { lock: locks.only(), token: None });
            }
            Input::Command(Command::Release { lock }) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            _ => {}
        }
    }
}

impl Protocol for Counter {
    type Message = ();
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        "counter"
    }

    fn server(&self, _: ServerId, (): &()) -> Server {
        Server
    }

    fn client(&self, _: ClientId, (): &()) -> Client {
        Client
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}

const SERVICE: Duration = Duration::from_millis(1);

/// Returns a plan with ten clients that each send a message every 20 ms on average, and release the
/// lock immediately.
fn busy(service_time: Delay, lasts: Duration) -> Plan {
    let arrivals = Arrivals::Poisson(Duration::from_millis(20));
    let workload = Workload { arrivals, hold: Duration::ZERO.into(), ..Workload::default() };
    Plan {
        clients: 10,
        workload: Arc::new(workload),
        network: Network { delay: Delay::Constant(Duration::ZERO), ..Network::default() },
        service_time,
        sync_time: Duration::ZERO,
        heal_at: lasts,
        settle: Duration::from_secs(2),
        progress_bound: Duration::from_secs(1),
        ..Plan::default()
    }
}

/// Asserts that the mean queueing time of a long run is close to `expected`, in units of the
/// service time.
fn agrees(service_time: Delay, expected: f64) {
    let plan = busy(service_time, Duration::from_secs(998));
    let load = run(&Counter, &plan, 1, Recording::Nothing).measures.servers[0];
    let ServerLoad { messages, busy, waited, .. } = load;
    let share = busy.as_secs_f64() / 1_000.0;
    assert!((share - 0.5).abs() < 0.005, "busy for {share} of the time");
    let found = waited.as_secs_f64() / messages as f64 / SERVICE.as_secs_f64();
    assert!((found / expected - 1.0).abs() < 0.02, "{found} in line, not {expected}");
}

#[test]
fn constant_service_times_match_an_m_d_1_queue() {
    agrees(Delay::Constant(SERVICE), 0.5 / (2.0 * 0.5));
}

#[test]
fn exponential_service_times_match_an_m_m_1_queue() {
    let max = Duration::from_secs(1);
    agrees(Delay::Exponential { mean: SERVICE, max }, 0.5 / 0.5);
}

/// Service times are random too, so a schedule records them like other decisions.
#[test]
fn a_run_with_random_service_times_replays_without_its_seed() {
    let time = Delay::Exponential { mean: SERVICE, max: Duration::from_secs(1) };
    let plan = busy(time, Duration::from_secs(2));
    let (written, schedule) = record_schedule(&Counter, &plan, 7, Recording::Nothing);
    let replayed = replay(&Counter, &plan, &schedule, Recording::Nothing);
    assert_eq!(replayed.hash, written.hash);
    assert_eq!(replayed.measures, written.measures);
    assert_ne!(run(&Counter, &plan, 8, Recording::Nothing).hash, written.hash);
}
