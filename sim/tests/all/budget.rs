//! A run that would never finish or would exhaust memory stops at its limit, and reports no
//! guarantee as held.

use locklab_contract::application::Workload;
use locklab_contract::contract::Trigger;
use locklab_contract::prelude::*;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_protocols::locks::dlm::Dlm;
use locklab_protocols::locks::ttl::Ttl;
use locklab_sim::fault::{Fault, FaultDuration, Pause, StrikeTime, Target, Targets};
use locklab_sim::network::{Delay, Link, Network};
use locklab_sim::outcome::RunOutcome;
use locklab_sim::{Plan, Recording, run};
use std::sync::Arc;

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(24 * 3_600);

/// Asserts that all verdicts are unknown for the same reason, and returns that reason.
fn reason(outcome: &RunOutcome) -> &str {
    let reasons = outcome.verdicts.values().map(|verdict| match verdict {
        Verdict::Unknown { reason } => reason.as_str(),
        other => panic!("{other:?} of a run that was given up"),
    });
    let mut reasons: Vec<&str> = reasons.collect();
    reasons.dedup();
    assert_eq!(reasons.len(), 1, "{reasons:?}");
    reasons[0]
}

#[test]
fn a_run_stops_at_its_event_limit_and_reports_the_time() {
    let hundred_years = Plan { settle: 36_500 * DAY, max_events: 50_000, ..Plan::default() };
    let outcome = run(&Ttl::default(), &hundred_years, 1, Recording::Nothing);
    let expected = format!(
        "the limit of 50000 events (`max_events`) was reached at {} of 3153600030.000 s, and the \
         run ended there",
        outcome.end
    );
    assert_eq!(reason(&outcome), expected);
    assert!(outcome.end > Time::ZERO + Duration::from_secs(30));

    let storage_timeout = Duration::from_micros(1);
    let workload = Arc::new(Workload { storage_timeout, ..Workload::default() });
    let impatient = Plan { workload, max_events: 200_000, ..Plan::default() };
    let outcome = run(&Ttl::default(), &impatient, 1, Recording::Nothing);
    assert!(reason(&outcome).starts_with("the limit of 200000 events"));
}

/// All delays are zero, so every event occurs at time zero.
#[test]
fn a_run_stops_if_time_does_not_advance() {
    let now = Duration::ZERO;
    let workload =
        Workload { think: now.into(), hold: now.into(), retry: now.into(), ..Workload::default() };
    let plan = Plan {
        clients: 1,
        workload: Arc::new(workload),
        network: Network { delay: Delay::Constant(now), ..Network::default() },
        sync_time: now,
        ..Plan::default()
    };
    let outcome = run(&Ttl::default(), &plan, 1, Recording::Nothing);
    let expected = "10000 events occurred without time advancing at 0.000 s of 75.000 s, and the run ended \
         there";
    assert_eq!(reason(&outcome), expected);
}

#[test]
fn a_violation_before_the_event_limit_is_still_reported() {
    let kind =
        Pause { target: Target::Subject.into(), lasting: FaultDuration::For(15 * SECOND) }.into();
    let (event, at, after) = (Trigger::Granted, Targets::default(), Duration::ZERO);
    let pause = Fault { when: StrikeTime::Event { event, nth: 1, at, after }, kind };
    let endless =
        Plan { faults: vec![pause], settle: 36_500 * DAY, max_events: 50_000, ..Plan::default() };
    let outcome = run(&Ttl::default(), &endless, 1, Recording::Nothing);
    assert!(outcome.verdicts[&Guarantee::MutualExclusion].is_broken());
    let unknown = |guarantee| matches!(outcome.verdicts[&guarantee], Verdict::Unknown { .. });
    assert!(unknown(Guarantee::GrantExclusion) && unknown(Guarantee::Progress));
}

/// Storage requests take an hour to arrive, and are retried continuously in the meantime.
#[test]
fn a_run_stops_at_its_memory_limit_and_reports_the_time() {
    let storage_timeout = Duration::from_micros(500);
    let workload = Arc::new(Workload { storage_timeout, ..Workload::default() });
    let delay = Delay::Constant(3_600 * SECOND);
    let (from, to) = (Targets::default(), Target::Storage.into());
    let link = Link { from, to, delay, loss_percent: 0, duplicate_percent: 0 };
    let network = Network { links: vec![link], ..Network::default() };
    let within = |max_memory| {
        let (workload, network) = (workload.clone(), network.clone());
        let plan = Plan { workload, network, max_memory, ..Plan::default() };
        run(&Ttl::default(), &plan, 1, Recording::Nothing)
    };
    let outcome = within(16);
    let expected = format!(
        "the memory limit of 16 MiB (`max_memory`) was reached at {} of 75.000 s, and the run \
         ended there",
        outcome.end
    );
    assert_eq!(reason(&outcome), expected);
    assert!(outcome.end > Time::ZERO + SECOND);
    assert_eq!(within(1_024).end, Time::ZERO + 75 * SECOND);
}

/// Each node sends a message to every other node at startup: a million messages before the first
/// event.
#[test]
fn startup_messages_can_exceed_the_memory_limit_before_the_first_event() {
    let plan = Plan { clients: 1_000, max_memory: 16, ..Plan::default() };
    let lock = Dlm { dead_after: SECOND, ..Dlm::default() };
    let outcome = run(&lock, &plan, 1, Recording::Nothing);
    assert!(reason(&outcome).starts_with("the memory limit of 16 MiB"), "{outcome:?}");
    assert!(outcome.steps < 100 && outcome.end == Time::ZERO, "{outcome:?}");
}

/// A server that sends itself ever more messages, each with a hundred maps of one entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Storm;

type Rows = Vec<BTreeMap<u64, [u64; 2]>>;

impl Node for Storm {
    type Message = Rows;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, fx: &mut Effects<Self>) {
        for _ in 0..2 {
            fx.send(ServerId(1), vec![BTreeMap::from([(1, [1, 1])]); 100]);
        }
    }
}

impl Protocol for Storm {
    type Message = Rows;
    type Server = Self;
    type Client = Self;

    fn name(&self) -> &'static str {
        "storm"
    }

    fn server(&self, _: ServerId, (): &()) -> Self {
        Self
    }

    fn client(&self, _: ClientId, (): &()) -> Self {
        Self
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}

#[test]
fn a_storm_of_large_messages_stops_near_the_memory_limit() {
    let plan = Plan { clients: 0, max_memory: 64, ..Plan::default() };
    let outcome = run(&Storm, &plan, 1, Recording::Nothing);
    assert!(reason(&outcome).starts_with("the memory limit of 64 MiB"));
    // Each step adds a message, and each map allocates a node with room for eleven entries.
    let allocated = outcome.steps * 100 * 11 * 24;
    assert!((32 << 20..96 << 20).contains(&allocated), "{} MiB", allocated >> 20);
}
