//! The failure that everybody knows, made small: a holder stands still for longer than its lease.
//!
//! `LOCKLAB_REWRITE=1 cargo thorough shrink` writes the folder in
//! `regressions/` anew.

use locklab_contract::contract::Guarantee;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::shrink::{DEFAULT_RUNS, RngSource, ShrinkResult, shrink};
use locklab_scenarios::{catalogue, story};
use locklab_sim::Recording;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

const FOLDER: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/regressions/ttl-gc-pause-mutual-exclusion");

fn gc_pause(most_runs: u64) -> ShrinkResult {
    let scenario = catalogue::find("gc-pause-past-lease-unfenced").expect("it is in the catalogue");
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let source = RngSource::Seed(1);
    shrink(ttl, &scenario, &source, Guarantee::MutualExclusion, most_runs, &mut |_| {
        ControlFlow::Continue(())
    })
    .expect("it breaks")
}

/// Runs cost about a millisecond each, so the bound on runs is one on time.
#[test]
fn the_pause_of_a_holder_becomes_two_clients_one_server_and_one_fault() {
    let shrunk = gc_pause(DEFAULT_RUNS);
    assert_eq!((shrunk.after.clients, shrunk.after.servers, shrunk.after.faults), (2, 1, 1));
    assert!(shrunk.runs < 1_000, "{} runs", shrunk.runs);
    assert!(shrunk.schedule.is_empty(), "it needs no chance: {:?}", shrunk.schedule);
    assert!(shrunk.after.steps < shrunk.before.steps / 10);
    assert!(shrunk.scenario.heal_at <= Duration::from_secs(30));

    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let guarantee = Guarantee::MutualExclusion;
    let small = Artifact::new(ttl, shrunk.scenario, shrunk.schedule, guarantee, &shrunk.outcome);
    let story = story::text(&small.recorded(ttl));
    assert!(story.lines().count() <= 20, "{story}");
    assert!(story.contains("mutual-exclusion violated"), "{story}");
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        small.save(Path::new(FOLDER), ttl).expect("the folder can be written");
    }
    let kept = Artifact::load(Path::new(FOLDER), &builtin.known()).expect("it is there");
    assert_eq!(small, kept);
}

#[test]
fn shrinking_is_deterministic_and_bounded() {
    assert_eq!(gc_pause(40), gc_pause(40));
    // Each proposal may take some runs, and the schedule has a share of its own.
    assert!(gc_pause(40).runs <= 40 * 2);
}

/// A run whose clients keep working for ten minutes after the heal.
fn with_long_tail() -> Scenario {
    let scenario = catalogue::find("gc-pause-past-lease-unfenced").expect("it is in the catalogue");
    let minute = Duration::from_secs(60);
    Scenario { settle: 10 * minute, progress_within: 9 * minute, ..scenario }
}

#[test]
fn trials_end_soon_after_a_safety_violation() {
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let (source, guarantee) = (RngSource::Seed(1), Guarantee::MutualExclusion);
    let mut steps = BTreeSet::new();
    let shrunk = shrink(ttl, &with_long_tail(), &source, guarantee, 100, &mut |progress| {
        steps.insert(progress.size.steps);
        ControlFlow::Continue(())
    })
    .expect("it breaks");
    steps.remove(&shrunk.before.steps);
    assert!(steps.last().is_some_and(|most| *most < shrunk.before.steps / 5), "{steps:?}");
    assert!(shrunk.outcome.verdicts[&guarantee].is_broken());
    assert_eq!(shrunk.scenario.progress_within, with_long_tail().progress_within);
}

#[test]
fn long_runs_count_as_several() {
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let scenario = Scenario { heal_at: Duration::from_secs(600), ..with_long_tail() };
    let (source, guarantee) = (RngSource::Seed(1), Guarantee::MutualExclusion);
    let shrunk = shrink(ttl, &scenario, &source, guarantee, 20, &mut |_| ControlFlow::Continue(()));
    let runs = shrunk.expect("it breaks").runs;
    assert!(runs < 15, "{runs} runs");
}

#[test]
fn what_does_not_break_is_not_shrunk() {
    let scenario = catalogue::find("calm").expect("it is in the catalogue");
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let error =
        shrink(ttl, &scenario, &RngSource::Seed(1), Guarantee::MutualExclusion, 100, &mut |_| {
            ControlFlow::Continue(())
        })
        .expect_err("nothing breaks")
        .to_string();
    assert!(error.contains("is not violated"), "{error}");
}

#[test]
fn a_recorded_schedule_keeps_the_fault_behind_its_delays_and_loses_the_other() {
    let text = "name = 'late-write'
        fencing = 'none'
        heal_at = '40s'
        [[fault]]
        when = '0s'
        duplicate = { from = 'servers', to = 'clients', percent = 50, for = 'heal' }
        [[fault]]
        when = { event = 'checked' }
        [fault.delay]
        from = 'subject'
        to = ['servers', 'storage']
        by.uniform = { min = '1ms', max = '60s' }
        for = '15s'";
    let scenario = Scenario::from_toml("some.toml", text).expect("it is valid");
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let (_, schedule) = ttl.build(&scenario).record_schedule(&scenario, 1, Recording::Nothing);
    let (source, guarantee) = (RngSource::Schedule(schedule), Guarantee::NoLostUpdate);
    let mut go_on = |_| ControlFlow::Continue(());
    let shrunk = shrink(ttl, &scenario, &source, guarantee, DEFAULT_RUNS, &mut go_on);
    let outcome = shrunk.expect("it breaks").outcome;
    assert_eq!(Vec::from_iter(outcome.hits.iter().map(|it| it.kind)), ["delay"]);
    assert_eq!(outcome.unplanned, []);
}
