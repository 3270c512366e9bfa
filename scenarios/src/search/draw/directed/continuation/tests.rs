//! Tests that a continuation reaches its origin's state, and that the faults added by a director
//! replay.

use super::*;
use crate::registry::Registry;
use crate::scenario::KnownLocks;
use crate::search::SearchedRun;
use crate::search::draw::directed::attempt;
use crate::search::explorer::Explorer;
use locklab_sim::fault::{Pause, StrikeTime, Target};
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, RunOutcome};

/// Returns the inputs of all nodes before a time.
fn inputs(entry: &RegisteredLock, scenario: &Scenario, seed: u64, until: Time) -> Vec<TraceEntry> {
    let mut trace = entry.build(scenario).run(scenario, seed, Recording::Everything).trace;
    trace.retain(|it| {
        it.at < until && matches!(it.what, TraceEvent::Delivered { .. } | TraceEvent::Fired { .. })
    });
    trace
}

/// Explores a run, and checks that its scenario is valid and has the same effects in an ordinary run.
fn explored(entry: &RegisteredLock, attempt: Attempt) -> SearchedRun {
    let run = attempt.explore(entry, Default::default());
    let text = run.scenario.to_toml();
    let known = KnownLocks::of(vec![entry.description().clone()]);
    assert_eq!(run.scenario.clone().checked(&known).err().map(|it| it.to_string()), None, "{text}");
    let ordinary = entry.build(&run.scenario).run(&run.scenario, run.seed, Recording::Nothing);
    let effects = |outcome: &RunOutcome| {
        let ended = outcome.hits.iter().filter(|it| it.ended.is_some());
        Vec::from_iter(ended.map(|it| (it.kind, it.injected, it.count)))
    };
    assert_eq!(effects(&run.outcome), effects(&ordinary), "{text}");
    run
}

#[test]
fn added_faults_act_like_planned_ones_and_most_runs_end_early() {
    let registry = Registry::builtin();
    let (mut faults, mut early) = (0, 0);
    for name in ["ttl", "two-phase", "raft"] {
        let entry = registry.entry(name).expect("a built-in lock");
        for attempt in (1..=20).filter_map(|number| attempt(entry, number)) {
            let (planned, end) = (attempt.scenario.faults.len(), attempt.scenario.plan());
            let run = explored(entry, attempt);
            faults += run.scenario.faults.len() - planned;
            early += usize::from(run.outcome.end < Time::ZERO + end.heal_at + end.settle);
        }
    }
    assert!(faults > 200 && early > 20, "{faults} faults, {early} early ends");
}

#[test]
fn a_continuation_repeats_its_origin_up_to_the_step() {
    let registry = Registry::builtin();
    let entry = registry.entry("ttl").expect("a built-in lock");
    let mut continued = 0;
    for number in 1..=30 {
        let mut origin = explored(entry, attempt(entry, number).expect("a state machine"));
        let mut explorer = Explorer::default();
        explorer.record(&mut origin);
        explorer.end_wave();
        let Some(attempt) = explorer.continued(entry, number) else { continue };
        let from = attempt.from.expect("it is recorded");
        let SearchedRun { scenario, seed, .. } = explored(entry, attempt);
        let before = inputs(entry, &origin.scenario, origin.seed, from);
        assert!(inputs(entry, &scenario, seed, from) == before, "{from} in {}", scenario.to_toml());
        continued += usize::from(scenario.faults != origin.scenario.faults);
    }
    assert!(continued > 20, "{continued}");
}

#[test]
fn only_a_fault_in_progress_can_be_ended() {
    let at_100 = |kind| Fault { when: StrikeTime::At(millis(100)), kind };
    let lasting = |length| FaultDuration::For(millis(length));
    let all = || Target::All.into();
    let pause = |length| at_100(Pause { target: all(), lasting: lasting(length) }.into());
    let delay = |by| {
        let by = Delay::Constant(millis(by));
        at_100(SlowLinks { from: all(), to: all(), by, lasting: lasting(1) }.into())
    };
    for (fault, ended) in [(pause(500), pause(200)), (delay(500), delay(200))] {
        assert_eq!(ended_at(&fault, millis(300)), Some(ended));
        for now in [50, 100, 600] {
            assert_eq!(ended_at(&fault, millis(now)), None, "{fault:?} at {now} ms");
        }
    }
}
