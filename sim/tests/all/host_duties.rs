//! Runs the shared tests of the host contract on the simulator.

mod duties;

use duties::{DUTIES, Probe, Script, after_a_pause};
use locklab_contract::id::NodeId;
use locklab_sim::outcome::{RunOutcome, TraceEvent};
use locklab_sim::{AfterPause, Plan, Recording, record_schedule, replay, run};
use std::collections::BTreeSet;

fn host(script: Script, plan: Plan) -> RunOutcome {
    run(&Probe(script), &plan, 1, Recording::Everything)
}

#[test]
fn the_simulator_satisfies_the_host_contract() {
    for (name, duty) in DUTIES {
        println!("{name}");
        duty(&host);
    }
}

/// By default the order is random, and a schedule replays it. If the schedule has no entry, timers
/// come first, as older schedules assume.
#[test]
fn duty_2_timers_and_messages_interleave_in_any_order_after_a_pause() {
    let mut seen = BTreeSet::new();
    for seed in 0..40 {
        let by_seed = |script, plan: Plan| {
            let (outcome, schedule) =
                record_schedule(&Probe(script), &plan, seed, Recording::Everything);
            let replayed = replay(&Probe(script), &plan, &schedule, Recording::Nothing);
            assert_eq!(replayed.hash, outcome.hash, "seed {seed}");
            outcome
        };
        seen.insert(after_a_pause(&by_seed, AfterPause::AnyOrder)[1..].join(", "));
    }
    let every = ["Early, Late, a word", "Early, a word, Late", "a word, Early, Late"];
    assert_eq!(seen, every.map(str::to_owned).into());
    let plain = |script, plan: Plan| {
        replay(&Probe(script), &plan, &locklab_sim::Schedule::default(), Recording::Everything)
    };
    assert_eq!(after_a_pause(&plain, AfterPause::AnyOrder)[1..].join(", "), every[0]);
}

/// Only a simulator can fire a timer exactly on time.
#[test]
fn a_timer_fires_when_it_is_due_and_not_later() {
    let outcome = host(Script::ArmTwice, duties::plan(Vec::new()));
    let fired = outcome.trace.iter().find_map(|traced| match traced.what {
        TraceEvent::Fired { node: NodeId::Server(_), .. } => Some(traced.at.0),
        _ => None,
    });
    assert_eq!(fired, Some(1_000_000_000));
}
