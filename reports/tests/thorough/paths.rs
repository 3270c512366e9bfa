//! The model that is checked is the system that is simulated: every run of the simulator, read as a
//! sequence of steps, is a path of the model.
//!
//! Random runs of every lock, under faults that were drawn at random, are followed through the
//! untimed model: each message that arrives must be on its way there, each timer that fires must
//! run, and each step must send and report the same. So the two hosts agree on what a node is
//! handed, on what a crash leaves of it, and on what a network may do.
//!
//! Left out is what the model does not have: connections, disks that lie or are wiped, and operators. Leases end by the
//! monotonic clock, for what a wall clock shows cannot be seen from outside. The model's clocks
//! show the seconds that client-go wrote during the run. `ilock` keeps readings that no message
//! reveals, so it runs with frozen wall clocks.

use locklab_contract::application::{Arrivals, LockDistribution};
use locklab_contract::contract::{Clock, Erased, Event, HostEvent, Observation, Protocol, Reading};
use locklab_contract::family::Description;
use locklab_contract::id::NodeId;
use locklab_contract::model::{Bounds, ModelConfig, ModelSize};
use locklab_contract::system::{System, SystemConfig};
use locklab_contract::text::UsageError;
use locklab_contract::time::Time;
use locklab_locks_redis::common::RedisSettings;
use locklab_models::{CrashPoint, RouteCause, TraceStep, TraceValidator};
use locklab_protocols::locks;
use locklab_protocols::locks::ttl::Ttl;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{Scenario, at};
use locklab_scenarios::search::draw;
use locklab_sim as sim;
use locklab_sim::fault::{ClockFreeze, DiskLoss, Fault, FaultDuration, FaultSpec, Target};
use locklab_sim::network::Transport;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Plan, Recording};
use std::collections::{BTreeMap, BTreeSet};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The number of random runs of each lock that are followed.
const RUNS: usize = 6;

/// The number of model states beyond which a run is not followed further, and does not count. A trace
/// does not show random draws, so each jittered backoff multiplies the states that fit it.
const MAX_CANDIDATES: usize = 50;

/// The lock that runs with frozen wall clocks.
const FROZEN: &str = "ilock";

/// What a simulated wall clock shows when a run begins.
const WALL_START: Reading = Reading(1_000_000_000_000_000_000);

/// Returns the values that a clock can show in the model of a run.
fn readings(lock: &str, trace: &[TraceEntry]) -> Vec<Reading> {
    let renew_time = |entry: &TraceEntry| {
        let TraceEvent::Sent { message, .. } = &entry.what else { return None };
        let (_, rest) = message.split_once("renew_time: ")?;
        let seconds: u64 = rest.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()?;
        Some(Reading(seconds * 1_000_000_000))
    };
    match lock {
        FROZEN => vec![WALL_START],
        "kubernetes-lease" => {
            let written = trace.iter().filter_map(renew_time).chain([WALL_START]);
            Vec::from_iter(BTreeSet::from_iter(written))
        }
        // A client may look at its clock while a lease lasts, or after it.
        _ => vec![Reading(0), Reading(u64::MAX)],
    }
}

/// Everything may happen as often as it likes.
fn anything<P: Protocol>(protocol: P, plan: &Plan, readings: Vec<Reading>) -> ModelConfig<P> {
    let workload = plan.workload.clone();
    ModelConfig {
        setting: SystemConfig { protocol, clients: plan.clients, workload, fencing: plan.fencing },
        bounds: Bounds {
            acquires: u8::MAX,
            retries: u8::MAX,
            failures: u8::MAX,
            server_timers: u8::MAX,
            duplicates: u8::MAX,
            drops: u8::MAX,
            crashes: u8::MAX,
            power_failures: u8::MAX,
            ..Bounds::default()
        },
        loses_disks: false,
        skips_idle_ticks: false,
        chains_locks: false,
        minority_starts: 0,
        constraint: None,
        prelude: None,
        servers: None,
        symmetric_nodes: Vec::new(),
        readings,
        watch: Vec::new(),
        breaks: Vec::new(),
        goals: Vec::new(),
        landmarks: Vec::new(),
    }
}

/// A step as the trace has it, and which of its messages never arrive.
#[derive(Debug)]
struct Taken {
    at: Time,
    sight: TraceStep,
    lost: Vec<(NodeId, String)>,
}

/// Messages that look the same and were sent at the same moment.
type Batch = (NodeId, NodeId, String, Time);

/// Reads a trace as a sequence of steps.
struct Reader<'a> {
    plan: &'a Plan,
    /// The number of times that each message still arrives, beyond the first time.
    more: BTreeMap<Batch, i64>,
    taken: Vec<Taken>,
    /// The last step of each node.
    last: BTreeMap<NodeId, usize>,
    /// The effect on disks of the last crash that struck.
    power: bool,
}

impl<'a> Reader<'a> {
    /// The steps in order, and the last one of each node.
    fn read(plan: &'a Plan, trace: &[TraceEntry]) -> (Vec<Taken>, BTreeMap<NodeId, usize>) {
        let mut more: BTreeMap<Batch, i64> = BTreeMap::new();
        for TraceEntry { at, what } in trace {
            match what {
                TraceEvent::Sent { from, to, message, .. } => {
                    *more.entry((*from, *to, message.clone(), *at)).or_default() -= 1;
                }
                TraceEvent::Delivered { from, to, message, sent } => {
                    *more.entry((*from, *to, message.clone(), *sent)).or_default() += 1;
                }
                _ => {}
            }
        }
        let last = BTreeMap::new();
        let mut reader = Reader { plan, more, taken: Vec::new(), last, power: false };
        for line in trace {
            reader.line(line);
        }
        (reader.taken, reader.last)
    }

    fn begin(&mut self, at: Time, node: NodeId, cause: RouteCause) {
        self.last.insert(node, self.taken.len());
        let (sent, closed, seen) = (Vec::new(), Vec::new(), Vec::new());
        let sight = TraceStep { node, cause, sent, closed, seen, crash: None };
        self.taken.push(Taken { at, sight, lost: Vec::new() });
    }

    fn step_of(&mut self, node: NodeId) -> &mut Taken {
        let place = self.last[&node];
        &mut self.taken[place]
    }

    fn line(&mut self, TraceEntry { at, what }: &TraceEntry) {
        match what {
            TraceEvent::Delivered { from, to, message, sent } => {
                let more = self.more.get_mut(&(*from, *to, message.clone(), *sent));
                let more = more.expect("it was sent");
                let again = *more > 0;
                *more -= i64::from(again);
                let message = message.clone();
                self.begin(*at, *to, RouteCause::Delivered { from: *from, message, again });
            }
            TraceEvent::Fired { node, timer } => {
                self.begin(*at, *node, RouteCause::Fired { timer: timer.clone() });
            }
            TraceEvent::Sent { from, to, message, .. } => {
                let more = self.more.get_mut(&(*from, *to, message.clone(), *at));
                let more = more.expect("it was counted");
                let never = *more < 0;
                *more += i64::from(never);
                let taken = self.step_of(*from);
                let sight = &mut taken.sight;
                let sent = if sight.crash.is_some() { &mut sight.closed } else { &mut sight.sent };
                sent.push((*to, message.clone()));
                if never {
                    taken.lost.push((*to, message.clone()));
                }
            }
            TraceEvent::FaultBegins { fault, .. } => {
                if let FaultSpec::Crash(crash) = &self.plan.faults[*fault].kind {
                    self.power = crash.disk == DiskLoss::UnsyncedLost;
                }
            }
            TraceEvent::Lead { .. } | TraceEvent::FaultEnds { .. } => {}
            TraceEvent::Seen(Observation { node, event }) => self.seen(*at, *node, event),
        }
    }

    fn seen(&mut self, at: Time, node: NodeId, event: &Event) {
        match event {
            Event::Host(HostEvent::Started(_)) => {
                self.begin(at, node, RouteCause::Started);
                self.step_of(node).sight.seen.push(event.clone());
            }
            Event::Host(HostEvent::Crashed) => {
                let power = self.power;
                self.step_of(node).sight.crash = Some(CrashPoint { power, torn: false });
            }
            // Nodes that are clients and servers at once say it themselves.
            Event::Modes { .. } if matches!(node, NodeId::Client(_)) => {
                self.step_of(node).sight.seen.push(event.clone());
            }
            // What the host adds: how a node fares, and what the servers together make of a lock.
            Event::Host(_)
            | Event::Owners { .. }
            | Event::Modes { .. }
            | Event::LeaseEnded { .. } => {}
            _ => self.step_of(node).sight.seen.push(event.clone()),
        }
    }
}

/// The coverage.
#[derive(Debug, Default)]
struct Looked {
    runs: usize,
    steps: usize,
    lost: usize,
    doubled: usize,
    crashes: usize,
    power_failures: usize,
    /// The number of runs that were followed only until they had too many messages in flight, or too
    /// many candidate states.
    full: usize,
    /// The number of steps that the end of a run cut.
    cut: usize,
    /// The largest number of states of the model that a run could be in.
    most: usize,
}

/// Follows a run through the model; how it left its path, if it did.
fn follow(
    protocol: &Erased,
    plan: &Plan,
    trace: &[TraceEntry],
    looked: &mut Looked,
) -> Result<(), String> {
    let configuration = anything(protocol.clone(), plan, readings(protocol.name(), trace));
    let mut started: BTreeSet<NodeId> = System::new(&configuration.setting).nodes().collect();
    let mut follower = TraceValidator::new(configuration);
    let (taken, last) = Reader::read(plan, trace);
    for (place, Taken { at, sight, lost }) in taken.into_iter().enumerate() {
        let wrong = |error: UsageError| format!("{} at {at}: {error}", protocol.name());
        let first = sight.cause == RouteCause::Started && started.remove(&sight.node);
        if !follower.has_room_for(&sight) || follower.states().len() > MAX_CANDIDATES {
            looked.full += 1;
            return Ok(());
        }
        if first && let Some(death) = sight.crash {
            follower.step(&dies(sight.node, death, sight.closed.clone())).map_err(wrong)?;
        }
        if !first {
            let followed = follower.step(&sight);
            // If the run ends during a sync or a pause, the rest of the step is missing, as after
            // a crash. It looks like a power failure for a node whose crash would close connections.
            let cut = |power| TraceStep {
                crash: Some(CrashPoint { power, torn: true }),
                ..sight.clone()
            };
            let is_cut = followed.is_err() && sight.crash.is_none() && last[&sight.node] == place;
            let followed = match is_cut {
                true => {
                    follower.step(&cut(false)).or_else(|_| follower.step(&cut(true))).or(followed)
                }
                false => followed,
            };
            followed.map_err(wrong)?;
            looked.cut += usize::from(is_cut);
            looked.most = looked.most.max(follower.states().len());
            looked.steps += 1;
        }
        for (to, message) in &lost {
            follower.lose(sight.node, *to, message).map_err(wrong)?;
        }
        looked.lost += lost.len();
        looked.doubled +=
            usize::from(matches!(sight.cause, RouteCause::Delivered { again: true, .. }));
        if let Some(death) = sight.crash {
            looked.crashes += 1;
            looked.power_failures += usize::from(death.power);
        }
    }
    looked.runs += 1;
    Ok(())
}

/// A process dies between two steps, and its machine closes these connections.
fn dies(node: NodeId, death: CrashPoint, closed: Vec<(NodeId, String)>) -> TraceStep {
    let (sent, seen) = (Vec::new(), Vec::new());
    TraceStep { node, cause: RouteCause::Died, sent, closed, seen, crash: Some(death) }
}

/// Returns true if the model has all that goes wrong in a plan, and room for its nodes.
fn is_in_the_model(scenario: &Scenario, servers: usize) -> bool {
    let in_the_model = |kind: &FaultSpec| {
        let harm = kind.harm();
        !harm.disks_lie && harm.kills != Some(DiskLoss::Wiped) && harm.operator.is_none()
    };
    servers + scenario.clients < locklab_models::MAX_NODES
        && scenario.faults.iter().all(|fault| in_the_model(&fault.kind))
}

/// The lock as a scenario sets it up, with leases that end by the monotonic clock where that can be
/// chosen.
fn built(lock: &Description, scenario: &Scenario) -> Erased {
    let mut set = scenario.lock.of(lock);
    if lock.settings.iter().any(|setting| setting.key == "expiry") {
        set.insert("expiry".to_owned(), "monotonic".into());
    }
    // A message that says which time it is would be another one in the model.
    if lock.settings.iter().any(|setting| setting.key == "database_time") {
        set.insert("database_time".to_owned(), true.into());
    }
    let build = lock.build.expect("it has a family");
    build(lock, &set, scenario.servers).expect("the scenario is checked")
}

/// Replaces the scenario's clock faults with one that stops all wall clocks from the start.
fn freeze_wall_clocks(scenario: &mut Scenario) {
    scenario.faults.retain(|fault| !fault.kind.name().starts_with("clock-"));
    let freeze = ClockFreeze { target: Target::All.into(), lasting: FaultDuration::UntilHeal };
    scenario.faults.insert(0, Fault { when: at(Duration::ZERO), kind: freeze.into() });
}

/// The database locks always use connections. Their probes are no steps, and a run is followed only
/// until a node learns that a connection has ended.
fn leave_out_connections(trace: &mut Vec<TraceEntry>) {
    let is = |entry: &TraceEntry, name: &str| match &entry.what {
        TraceEvent::Sent { message, .. } | TraceEvent::Delivered { message, .. } => {
            message.starts_with(name)
        }
        _ => false,
    };
    let is_delivered = |entry: &TraceEntry| matches!(entry.what, TraceEvent::Delivered { .. });
    let end = trace.iter().position(|entry| is_delivered(entry) && is(entry, "Disconnected("));
    trace.truncate(end.unwrap_or(usize::MAX));
    trace.retain(|entry| !is(entry, "KeepAlive") && !is(entry, "Disconnected("));
}

/// Follows random runs of a lock.
fn is_on_its_path(lock: &Description) {
    let builtin = Registry::builtin();
    let entry = builtin.entry(lock.name).expect("a lock of the shelf");
    let mut looked = Looked::default();
    let mut number = 0;
    while looked.runs < RUNS {
        assert!(number < 200, "too few runs could be followed: {looked:?}");
        let mut scenario = draw(entry, number);
        scenario.settle = Duration::from_secs(4);
        scenario.progress_within = Duration::from_secs(3);
        scenario.heal_at = scenario.heal_at.min(Duration::from_secs(8));
        // For a model each outcome of a draw is a way of its own, and Zipf's law draws from many.
        scenario.workload.choice = LockDistribution::Uniform;
        scenario.workload.arrivals = Arrivals::Closed;
        scenario.network.transport = Transport::Datagrams;
        let is_frozen = lock.name == FROZEN;
        if is_frozen {
            freeze_wall_clocks(&mut scenario);
        }
        let protocol = built(lock, &scenario);
        if is_in_the_model(&scenario, protocol.servers()) {
            let plan = scenario.plan();
            let mut outcome =
                sim::Simulator::of_erased(&protocol).run(&plan, number, Recording::Everything);
            // Healing restarts the clocks.
            outcome.trace.retain(|entry| !is_frozen || entry.at < Time::ZERO + plan.heal_at);
            leave_out_connections(&mut outcome.trace);
            let followed = follow(&protocol, &plan, &outcome.trace, &mut looked);
            followed.unwrap_or_else(|error| panic!("scenario {number}: {error}"));
        }
        number += 1;
    }
    println!("{}: {looked:?}, of scenarios 0 to {}", lock.name, number - 1);
    assert!(looked.steps > 1000, "{looked:?}");
}

/// Follows the runs of all locks, each on a thread of its own that is called after it.
#[test]
fn runs_of_every_lock_are_paths_of_the_model() {
    let mut locks = locks::descriptions();
    // A model knows no times of day, which decide the steps of a lock with several clock readings.
    locks.retain(|lock| {
        let models = (lock.models)(ModelSize::default());
        !models.is_empty() && models.iter().all(|model| model.readings.len() == 1)
    });
    let start = |lock: Description| {
        let thread = thread::Builder::new().name(lock.name.to_owned());
        (lock.name, thread.spawn(move || is_on_its_path(&lock)).expect("it starts"))
    };
    let threads: Vec<(&str, JoinHandle<()>)> = locks.into_iter().map(start).collect();
    let ended = threads.into_iter().map(|(name, thread)| (name, thread.join().is_ok()));
    let strayed: Vec<_> = ended.filter(|(_, stayed)| !stayed).map(|(name, _)| name).collect();
    assert!(strayed.is_empty(), "no paths of the model: {strayed:?}");
}

/// A trace in which one message says something else, one timer fires that nobody armed, or one
/// step sends nothing, is no path.
#[test]
fn a_run_that_was_tampered_with_is_no_path() {
    let settings = RedisSettings { expiry: Clock::Monotonic, ..RedisSettings::default() };
    let protocol = Erased::new(Ttl { settings, ..Ttl::default() });
    let plan = Scenario::new("calm").clients(2).heal_at(Duration::from_secs(2)).plan();
    let trace = sim::Simulator::of_erased(&protocol).run(&plan, 1, Recording::Everything).trace;
    let follow = |trace: &[TraceEntry]| follow(&protocol, &plan, trace, &mut Looked::default());
    assert_eq!(follow(&trace), Ok(()));
    let nth = |of: &dyn Fn(&TraceEvent) -> bool, nth: usize| {
        let mut places = trace.iter().enumerate().filter(|(_, line)| of(&line.what));
        places.nth(nth).expect("there are some").0
    };
    let sent = nth(&|what| matches!(what, TraceEvent::Sent { .. }), 5);
    let fired = nth(&|what| matches!(what, TraceEvent::Fired { .. }), 3);
    let seen =
        nth(&|what| matches!(what, TraceEvent::Seen(Observation { event: Event::Lock(_), .. })), 1);
    let mut spoilt = trace.clone();
    spoilt.remove(sent);
    assert!(follow(&spoilt).is_err(), "something was sent there");
    let mut spoilt = trace.clone();
    spoilt.insert(fired, trace[fired].clone());
    assert!(follow(&spoilt).is_err(), "a timer fires once");
    let mut spoilt = trace.clone();
    spoilt.remove(seen);
    assert!(follow(&spoilt).is_err(), "something was seen there");
}
