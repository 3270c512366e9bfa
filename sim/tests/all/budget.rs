//! A run that would not end, or would take all memory, ends by itself, and nothing of it counts as
//! held.

use locklab_protocols::application::Workload;
use locklab_protocols::contract::{Guarantee, Trigger};
use locklab_protocols::locks::dlm::Dlm;
use locklab_protocols::locks::ttl::Ttl;
use locklab_protocols::spec::Verdict;
use locklab_protocols::time::Time;
use locklab_sim::fault::{Fault, FaultDuration, Pause, StrikeTime, Target, Targets};
use locklab_sim::network::{Delay, Link, Network};
use locklab_sim::outcome::RunOutcome;
use locklab_sim::{Plan, Recording, run};
use std::sync::Arc;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(24 * 3_600);

/// The one reason for which nothing is known of a run.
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
fn a_run_ends_with_its_budget_and_says_where_it_stood() {
    let hundred_years = Plan { settle: 36_500 * DAY, most_events: 50_000, ..Plan::default() };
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
    let impatient = Plan { workload, most_events: 200_000, ..Plan::default() };
    let outcome = run(&Ttl::default(), &impatient, 1, Recording::Nothing);
    assert!(reason(&outcome).starts_with("the limit of 200000 events"));
}

/// Nothing takes any time, so everything happens at the first moment.
#[test]
fn a_run_that_stands_still_in_time_ends() {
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
fn what_broke_within_the_budget_is_broken() {
    let kind =
        Pause { target: Target::Subject.into(), lasting: FaultDuration::For(15 * SECOND) }.into();
    let (event, at, after) = (Trigger::Granted, Targets::default(), Duration::ZERO);
    let pause = Fault { when: StrikeTime::Event { event, nth: 1, at, after }, kind };
    let endless =
        Plan { faults: vec![pause], settle: 36_500 * DAY, most_events: 50_000, ..Plan::default() };
    let outcome = run(&Ttl::default(), &endless, 1, Recording::Nothing);
    assert!(outcome.verdicts[&Guarantee::MutualExclusion].is_broken());
    let unknown = |guarantee| matches!(outcome.verdicts[&guarantee], Verdict::Unknown { .. });
    assert!(unknown(Guarantee::GrantExclusion) && unknown(Guarantee::Progress));
}

/// Requests to the storage take an hour, and are repeated all the while.
#[test]
fn a_run_that_fills_the_memory_ends_and_says_where_it_stood() {
    let storage_timeout = Duration::from_micros(500);
    let workload = Arc::new(Workload { storage_timeout, ..Workload::default() });
    let delay = Delay::Constant(3_600 * SECOND);
    let (from, to) = (Targets::default(), Target::Storage.into());
    let link = Link { from, to, delay, loss_percent: 0, duplicate_percent: 0 };
    let network = Network { links: vec![link], ..Network::default() };
    let within = |most_memory| {
        let (workload, network) = (workload.clone(), network.clone());
        let plan = Plan { workload, network, most_memory, ..Plan::default() };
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

/// Each node greets every other one when it starts: a million messages before anything has happened.
#[test]
fn nodes_that_greet_all_others_are_too_many_before_the_first_event() {
    let plan = Plan { clients: 1_000, most_memory: 16, ..Plan::default() };
    let lock = Dlm { dead_after: SECOND, ..Dlm::default() };
    let outcome = run(&lock, &plan, 1, Recording::Nothing);
    assert!(reason(&outcome).starts_with("the memory limit of 16 MiB"), "{outcome:?}");
    assert!(outcome.steps < 100 && outcome.end == Time::ZERO, "{outcome:?}");
}
