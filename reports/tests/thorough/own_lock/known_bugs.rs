//! A known bug, or a fault outside the promises, hides no second cause.

use super::with;
use locklab_contract::contract::Guarantee;
use locklab_formats::gate::{Excuse, Finding};
use locklab_scenarios::judge::{Cause, Totals};
use locklab_scenarios::promise::promised;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_scenarios::search::standard::{Failure, Outcome, Scope};
use locklab_sim::Recording;
use std::collections::BTreeSet;
use std::sync::LazyLock;

const GUARANTEE: Guarantee = Guarantee::MutualExclusion;

static NO_SYNC: LazyLock<Vec<Failure>> = LazyLock::new(|| failures("no-sync"));

fn failures(mistake: &'static str) -> Vec<Failure> {
    with(mistake, |locks| {
        let outcome = Scope::Random.search_beyond(&locks.entries()[0], 1_500, &|_| true);
        let Outcome::Failed(mut all) = outcome else { panic!("{mistake}: {outcome:?}") };
        all.retain(|failure| failure.guarantee == GUARANTEE);
        assert!(!all.is_empty(), "{mistake}");
        all
    })
}

#[test]
fn a_known_bug_of_a_search_covers_only_its_own_kinds_of_fault() {
    let finding = Finding::new("quorum-lease", Scope::Random.name(), GUARANTEE);
    let known = failures("wall-clock");
    let baseline =
        with("wall-clock", |locks| finding.clone().with_cause(&locks.entries()[0], &known));
    let baseline = BTreeSet::from([baseline]);
    let excuse = |mistake, failures: &[Failure]| {
        with(mistake, |locks| finding.excuse(Some(&baseline), &locks.entries()[0], failures))
    };
    assert_eq!(excuse("wall-clock", &known), Excuse::Accepted);
    assert_eq!(excuse("no-sync", &NO_SYNC), Excuse::OtherCause, "{baseline:?}");
}

#[test]
fn a_pause_beyond_the_promise_does_not_excuse_a_bug_after_a_crash() {
    let text = "name = \"pause\"\n[[fault]]\nwhen = { event = \"checked\" }\n\
                pause = { target = \"subject\", for = \"25s\" }\n";
    let pause = Scenario::from_toml_for("pause", text, &KnownLocks::builtin()).unwrap();
    let cause = |mistake, failure: &Failure| {
        let (mut scenario, seed) = (failure.scenario.clone(), failure.seed);
        scenario.faults.extend(pause.faults.clone());
        with(mistake, |locks| {
            let lock = locks.entries()[0].build(&scenario);
            assert!(!promised(&*lock, &scenario).contains(&GUARANTEE));
            let outcome = lock.run(&scenario, seed, Recording::Nothing);
            let counts = &Totals::examined(&*lock, &scenario, outcome).guarantees[&GUARANTEE];
            (counts.broken, counts.first_cause)
        })
    };
    // The pause must break the correct lock too.
    let failure = NO_SYNC.iter().find(|it| cause("none", it).0 == 1).expect("such a run");
    let causes = [cause("none", failure), cause("no-sync", failure)];
    assert_eq!(causes, [(1, Cause::Scenario), (1, Cause::NotTheFault)]);
}

#[test]
fn a_broken_promise_is_tied_to_the_kinds_of_fault_that_it_needs() {
    let (mut scenario, seed) = (NO_SYNC[0].scenario.clone(), NO_SYNC[0].seed);
    let text = "name = \"late\"\n[[fault]]\nwhen = \"29s\"\n\
                pause = { target = \"client 1\", for = \"1ms\" }\n";
    let idle = Scenario::from_toml_for("late", text, &KnownLocks::builtin()).unwrap();
    scenario.faults.extend(idle.faults);
    with("no-sync", |locks| {
        let lock = locks.entries()[0].build(&scenario);
        let run = |scenario: &Scenario| lock.run(scenario, seed, Recording::Nothing);
        let totals = Totals::examined(&*lock, &scenario, run(&scenario));
        let counts = &totals.guarantees[&GUARANTEE].broken_without;
        for kind in scenario.faults.iter().map(|fault| fault.kind.name()) {
            let mut control = scenario.clone();
            control.faults.retain(|fault| fault.kind.name() != kind);
            let remains = run(&control).verdicts[&GUARANTEE].is_broken();
            assert_eq!(counts[kind], u64::from(remains), "{kind}");
        }
        assert!(counts.values().any(|count| *count == 0), "{counts:?}");
    });
}
