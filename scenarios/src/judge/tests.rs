//! Tests of the rules for aggregating verdicts.

use super::*;
use locklab_contract::goal::Goal;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::measures::Measures;
use locklab_sim::outcome::Coverage;
use std::collections::{BTreeMap, BTreeSet};

const GUARANTEE: Guarantee = Guarantee::MutualExclusion;

fn run(seed: u64, verdict: Verdict) -> Totals {
    Totals::of(RunOutcome {
        seed,
        hash: 0,
        steps: 0,
        end: Time::ZERO,
        verdicts: BTreeMap::from([(GUARANTEE, verdict)]),
        goals: BTreeSet::from([Goal::Granted]),
        measures: Measures::default(),
        hits: Vec::new(),
        coverage: Coverage::default(),
        trace: Vec::new(),
        omitted_messages: 0,
        unplanned: Vec::new(),
    })
}

fn broken(seed: u64) -> Totals {
    run(seed, Verdict::broken(Time(1_000_000_000), format!("broken with {seed}")))
}

fn unknown(seed: u64) -> Totals {
    run(seed, Verdict::Unknown { reason: format!("unknown with {seed}") })
}

fn idle(seed: u64) -> Totals {
    run(seed, Verdict::not_exercised(format!("idle with {seed}")))
}

fn held(seed: u64) -> Totals {
    run(seed, Verdict::Held)
}

fn pooled(runs: impl IntoIterator<Item = Totals>) -> Totals {
    runs.into_iter().fold(Totals::default(), Totals::merge)
}

/// Returns the cell of `GUARANTEE` for this expectation and these required goals.
fn judged_by(totals: &Totals, expectation: Expectation, goals: &[Goal]) -> Cell {
    let expectations = Expectations {
        protocol: "ttl".to_owned(),
        scenario: "some".to_owned(),
        goals: goals.iter().copied().collect(),
        guarantees: BTreeMap::from([(GUARANTEE, expectation)]),
    };
    judge(&expectations, totals).pop().expect("something is said of it")
}

/// Like `judged_by`, without goals.
fn judged(totals: &Totals, expected: Option<ExpectedVerdict>, promised: bool) -> Cell {
    judged_by(totals, Expectation { expected, promised }, &[])
}

#[test]
fn any_violation_makes_the_cell_broken_and_the_smallest_seed_is_reported() {
    let totals = pooled([held(1), broken(7), unknown(2), broken(3), idle(4)]);
    let cell = judged(&totals, None, false);
    assert_eq!(cell.verdict, Judgement::Broken);
    assert_eq!((cell.runs, cell.broken_runs), (5, 2));
    assert_eq!((cell.unknown_runs, cell.not_exercised_runs), (1, 1));
    assert_eq!(cell.first_broken_seed, Some(3));
    assert_eq!(cell.reason, "at 1.000 s: broken with 3");
}

#[test]
fn a_panic_is_a_regression_by_its_cause_and_not_by_its_wording() {
    let panicked = || run(3, Verdict::panicked(Time::ZERO, "boom"));
    for runs in [[panicked(), broken(7)], [broken(7), panicked()]] {
        let cell = judged(&pooled(runs), Some(ExpectedVerdict::Broken), false);
        assert!(matches!(cell.assessment, Assessment::Regression(_)), "{cell:?}");
    }
    let worded = run(3, Verdict::broken(Time::ZERO, "a panic in s1: boom"));
    assert_eq!(judged(&worded, None, false).assessment, Assessment::AsExpected);
}

#[test]
fn an_unknown_run_overrides_held_runs() {
    let cell = judged(&pooled([held(1), unknown(2)]), None, false);
    assert_eq!(cell.verdict, Judgement::Unknown);
    assert_eq!(cell.reason, "unknown with 2");
}

#[test]
fn held_requires_at_least_one_run_that_exercised_the_guarantee() {
    assert_eq!(judged(&pooled([idle(1), held(2)]), None, false).verdict, Judgement::Held);
    let cell = judged(&pooled([idle(9), idle(1)]), None, false);
    assert_eq!(cell.verdict, Judgement::NotExercised);
    assert_eq!(cell.reason, "idle with 1");
}

#[test]
fn a_missed_goal_fails_the_expectation_but_keeps_the_verdict() {
    let with = |expected, goals: &[Goal]| {
        let cell = judged_by(&held(1), Expectation { expected, promised: true }, goals);
        assert_eq!(cell.verdict, Judgement::Held);
        cell.assessment.to_string()
    };
    let missed = [Goal::Granted, Goal::LossTold];
    assert_eq!(with(Some(ExpectedVerdict::Held), &[Goal::Granted]), "as-expected");
    assert_eq!(
        with(Some(ExpectedVerdict::Held), &missed),
        "blind: no run reached the goal `loss-told`"
    );
    assert_eq!(with(Some(ExpectedVerdict::NotExercised), &missed), "as-expected");
}

#[test]
fn a_witness_decides_the_verdict_but_not_the_rate() {
    let sample = pooled([held(1), held(2)]);
    let mut totals = sample.clone();
    totals.add_witness(broken(14).witness(GUARANTEE).expect("it is violated"));
    let cell = judged(&totals, Some(ExpectedVerdict::Broken), false);
    assert_eq!((cell.verdict, cell.first_broken_seed, cell.runs), (Judgement::Broken, Some(14), 3));
    assert_eq!((cell.assessment, cell.break_rate), (Assessment::AsExpected, wilson(0, 2)));
    assert_eq!(totals.take_witnesses().len(), 1);
    assert_eq!(totals, sample);
}

#[test]
fn each_pair_of_verdict_and_expectation_gets_the_right_assessment() {
    let verdicts = [held(0), broken(0), unknown(0), idle(0)];
    let expectations = [
        (None, false, ["as-expected", "as-expected", "as-expected", "as-expected"]),
        (None, true, ["as-expected", "regression", "undecided", "as-expected"]),
        (Some(ExpectedVerdict::Held), false, ["as-expected", "regression", "undecided", "blind"]),
        (
            Some(ExpectedVerdict::NotExercised),
            true,
            ["as-expected", "regression", "undecided", "as-expected"],
        ),
        (Some(ExpectedVerdict::Held), true, ["as-expected", "regression", "undecided", "blind"]),
        (Some(ExpectedVerdict::Broken), false, ["blind", "as-expected", "undecided", "blind"]),
        (Some(ExpectedVerdict::Broken), true, ["blind", "as-expected", "undecided", "blind"]),
        (
            Some(ExpectedVerdict::NotExercised),
            false,
            ["regression", "regression", "undecided", "as-expected"],
        ),
        (
            Some(ExpectedVerdict::Unknown),
            false,
            ["regression", "regression", "as-expected", "blind"],
        ),
    ];
    for (expected, promised, names) in expectations {
        for (totals, name) in verdicts.iter().zip(names) {
            let cell = judged(totals, expected, promised);
            let context = format!("{} where {expected:?}, promised: {promised}", cell.verdict);
            assert_eq!(cell.assessment.name(), name, "{context}");
        }
    }
}

#[test]
fn missing_runs_make_a_cell_undecided_unless_a_violation_was_found() {
    let some = pooled([held(1), Totals::of_missing()]);
    let cell = judged(&some, Some(ExpectedVerdict::Held), false);
    assert_eq!((cell.runs, cell.missing_runs), (1, 1));
    assert_eq!(cell.assessment.to_string(), "undecided: 1 runs are missing");
    let blind = judged(&some, Some(ExpectedVerdict::Broken), false);
    assert_eq!(blind.assessment.name(), "undecided");
    let broke =
        judged(&pooled([broken(1), Totals::of_missing()]), Some(ExpectedVerdict::Held), false);
    assert_eq!(broke.assessment.name(), "regression");
}

#[test]
fn a_cell_gives_its_replay_command() {
    let cell = judged(&pooled([broken(7), held(2)]), None, false);
    assert_eq!(cell.replay(), "cargo run --release -- run some --protocol ttl --seed 7");
    let cell = judged(&pooled([held(1), held(2)]), None, false);
    assert_eq!(cell.replay(), "cargo run --release -- run some --protocol ttl --seeds 2");
}

#[test]
fn pooling_does_not_depend_on_the_order() {
    let runs = || [held(1), broken(7), unknown(2), broken(3), idle(4), Totals::of_missing()];
    let forth = pooled(runs());
    let back = pooled(runs().into_iter().rev());
    assert_eq!(forth, back);
    let [a, b, c, d, e, f] = runs();
    assert_eq!(forth, pooled([a, b, c]).merge(pooled([d, e, f])));
}
