//! Each reason of the gate, with a change planted on either side.

use super::*;
use crate::exit::Exit;
use crate::report::{ReportContext, ReportVerdict, Seeds};
use locklab_comparison::suite;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::catalogue;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;

pub(super) static REPORT: LazyLock<Report> = LazyLock::new(|| {
    let registry = Registry::builtin().only(&["ttl", "redlock"]).expect("they are there");
    let scenarios = ["calm", "gc-pause-past-lease"].map(|name| catalogue::find(name).expect("one"));
    let seeds = Seeds::all(1, 20);
    let found = suite::compare(&registry, &scenarios, 1..21, &|_| {}, &AtomicBool::new(false));
    let calls = ReplayCommands::default();
    let ran = ReportContext { registry: &registry, scenarios: &scenarios, seeds, calls: &calls };
    Report::of(&found, &ran)
});

fn baseline() -> Baseline {
    Baseline::of(&REPORT, Tolerances::default())
}

const PLACE: (&str, &str) = ("ttl", "gc-pause-past-lease");

fn pair(baseline: &mut Baseline) -> &mut BaselinePair {
    baseline.pairs.iter_mut().find(|pair| pair.key() == PLACE).expect("it is there")
}

fn known(baseline: &mut Baseline, guarantee: Guarantee) -> &mut BaselineCell {
    pair(baseline).cells.get_mut(&guarantee).expect("it is there")
}

/// The answer of the gate for this baseline.
fn told(plant: impl FnOnce(&mut Baseline)) -> Vec<BaselineChange> {
    let mut baseline = baseline();
    plant(&mut baseline);
    // What is planted must be a baseline that can be read.
    let baseline = Baseline::from_json(&baseline.to_json()).expect("a baseline");
    changes(&baseline, &REPORT).expect("they can be compared")
}

/// The only change, which is about this.
fn only(changes: Vec<BaselineChange>, what: &str) -> BaselineChange {
    let [change] = changes.as_slice() else { panic!("{changes:?}") };
    assert_eq!(change.what.as_deref(), Some(what));
    change.clone()
}

fn cell(held: u64, broken: u64) -> BaselineCell {
    let verdict = if broken > 0 { ReportVerdict::Broken } else { ReportVerdict::Held };
    BaselineCell {
        broken_without: std::collections::BTreeMap::new(),
        verdict,
        held,
        broken,
        seed: (broken > 0).then_some(3),
        promised: false,
        cause: None,
    }
}

#[test]
fn without_a_change_nothing_is_told() {
    assert_eq!(told(|_| {}), []);
}

#[test]
fn a_violation_outside_the_seeds_is_a_witness_on_both_sides() {
    let mut report = Report { seeds: Seeds::all(100, 20), ..REPORT.clone() };
    let mut broken = report.cells.iter_mut().filter(|it| it.broken_runs > 0);
    broken.next().expect("the pause outlasts the lease").broken_runs = 1;
    report.measures.iter_mut().for_each(|row| row.runs = 2);
    report.cells.iter_mut().for_each(|cell| cell.runs = 2);
    report.cells.retain(|it| it.broken_runs == 1);
    assert_eq!(changes(&Baseline::of(&report, Tolerances::default()), &report), Ok(Vec::new()));
}

#[test]
fn a_baseline_with_an_alias_is_compared_with_the_renamed_scenario() {
    let registry = Registry::builtin().only(&["ttl"]).expect("a built-in lock");
    let report = |name| {
        let scenarios = [catalogue::find(name).expect("a built-in scenario")];
        let found = suite::compare(&registry, &scenarios, 1..11, &|_| {}, &AtomicBool::new(false));
        let (seeds, calls) = (Seeds::all(1, 10), &ReplayCommands::default());
        Report::of(
            &found,
            &ReportContext { registry: &registry, scenarios: &scenarios, seeds, calls },
        )
    };
    let mut baseline = Baseline::of(&report("tokens-begin-anew"), Tolerances::default());
    let regressions = |baseline: &Baseline| {
        let all = changes(baseline, &report("token-counter-reset")).expect("they are comparable");
        all.into_iter().filter(|it| it.why.is_regression()).map(|it| it.what).collect::<Vec<_>>()
    };
    assert_eq!(regressions(&baseline), []);
    baseline.pairs[0].cells.insert(Guarantee::TokenOrder, cell(10, 0));
    assert_eq!(regressions(&baseline), [Some("token-order".to_owned())]);
}

/// A comparison gives a pair three runs or twenty, also by what other locks did.
#[test]
fn the_same_share_of_more_runs_is_no_other_rate() {
    let changes = told(|baseline| {
        pair(baseline).runs = 3;
        for cell in pair(baseline).cells.values_mut() {
            (cell.held, cell.broken) = (cell.held.min(3), cell.broken.min(3));
        }
    });
    assert_eq!(changes, []);
}

#[test]
fn a_guarantee_that_held_and_breaks() {
    let changes = told(|known_| *known(known_, Guarantee::MutualExclusion) = cell(20, 0));
    let change = only(changes, "mutual-exclusion");
    assert_eq!(change.why, ChangeReason::Breaks);
    assert_eq!((change.was.as_str(), &change.is[..7]), ("held 20/20", "broken "));
    let replay = change.replay.expect("it can be seen");
    assert!(replay.contains("run gc-pause-past-lease --protocol ttl --seed "), "{replay}");
}

#[test]
fn every_guarantee_breaks_somewhere_in_the_baseline_of_this_tree() {
    let text = include_str!("../../../baseline.json");
    let baseline = Baseline::from_json(text).expect("a baseline");
    let cells = baseline.pairs.iter().flat_map(|pair| &pair.cells);
    let broken = cells.filter(|(_, cell)| cell.verdict == ReportVerdict::Broken);
    let broken: BTreeSet<Guarantee> = broken.map(|(guarantee, _)| *guarantee).collect();
    assert_eq!(broken, BTreeSet::from(Guarantee::ALL));
}

#[test]
fn a_guarantee_that_was_never_put_to_the_test_and_breaks() {
    let changes = told(|baseline| {
        pair(baseline).cells.remove(&Guarantee::MutualExclusion).expect("it is known");
    });
    assert_eq!(only(changes, "mutual-exclusion").why, ChangeReason::Breaks);
    let changes = told(|known_| {
        let verdict = ReportVerdict::NotExercised;
        let known = known(known_, Guarantee::MutualExclusion);
        *known = BaselineCell { verdict, held: 0, broken: 0, seed: None, ..known.clone() };
    });
    assert_eq!(only(changes, "mutual-exclusion").why, ChangeReason::Breaks);
}

#[test]
fn a_vanished_violation_fails_only_if_it_was_frequent() {
    let with = |broken: u64| {
        told(|known_| {
            let promised = known(known_, Guarantee::NoLostUpdate).promised;
            *known(known_, Guarantee::NoLostUpdate) =
                BaselineCell { promised, ..cell(20 - broken, broken) };
        })
    };
    assert_eq!(with(2), []);
    let change = only(with(6), "no-lost-update");
    assert_eq!(change.why, ChangeReason::Blind);
    assert_eq!((change.was.as_str(), &change.is[..5]), ("broken 6/20", "held "));
    // The seed that used to break it is the one to look at.
    assert!(change.replay.is_some_and(|replay| replay.ends_with("--protocol ttl --seed 3")));
}

#[test]
fn a_rate_that_moved_beyond_its_interval_and_one_that_moved_within() {
    let broken = |report: &Report| {
        let mut cells = report.cells.iter();
        let found = cells.find(|cell| {
            (cell.protocol.as_str(), cell.scenario.as_str()) == PLACE
                && cell.guarantee == "mutual-exclusion"
        });
        found.expect("it is there").broken_runs
    };
    let now = broken(&REPORT);
    assert!(now >= 15, "the test plants a low rate: {now}");
    let with = |before: u64| {
        told(|known_| *known(known_, Guarantee::MutualExclusion) = cell(20 - before, before))
    };
    let change = only(with(3), "mutual-exclusion");
    assert_eq!(change.why, ChangeReason::RateMoved);
    assert!(change.note.is_some_and(|note| note.starts_with("violated more often")));
    assert_eq!(with(now - 2), []);
}

#[test]
fn a_rate_of_tests_that_fell() {
    let changes = {
        let mut report = REPORT.clone();
        let mut cells = report.cells.iter_mut();
        let cell = cells
            .find(|cell| {
                (cell.protocol.as_str(), cell.scenario.as_str()) == PLACE
                    && cell.guarantee == "progress"
            })
            .expect("it is there");
        (cell.held_runs, cell.not_exercised_runs) = (4, 16);
        changes(&baseline(), &report).expect("they can be compared")
    };
    let change = only(changes, "progress");
    assert_eq!(change.why, ChangeReason::RateMoved);
    assert_eq!(change.note.as_deref(), Some("exercised less often"));
}

/// The changes if a metric was this percentage of its current value, with an interval of ± `margin` %.
fn with_old_metric(metric: GatedMeasure, percent: u64, margin: Option<u64>) -> Vec<BaselineChange> {
    told(|baseline| {
        let old = pair(baseline).measures.get_mut(&metric).expect("it is known");
        old.value = old.value * percent / 100;
        let margin = margin.map(|margin| old.value * margin / 100);
        old.within = margin.map(|it| (old.value.saturating_sub(it), old.value + it));
    })
}

#[test]
fn a_metric_fails_only_beyond_both_its_tolerance_and_its_noise() {
    for metric in GatedMeasure::OF_PAIRS {
        let (worse, better) = if metric.more_is_worse() { (2, 5000) } else { (300, 33) };
        let change = only(with_old_metric(metric, worse, Some(5)), metric.name());
        assert_eq!(change.why, ChangeReason::Worse, "{metric}");
        assert!(change.replay.is_some());
        assert_eq!(
            only(with_old_metric(metric, better, Some(5)), metric.name()).why,
            ChangeReason::Better
        );
        assert_eq!(with_old_metric(metric, 99, Some(0)), [], "{metric}");
        assert_eq!(with_old_metric(metric, worse, Some(1_000_000)), [], "{metric}");
    }
}

#[test]
fn a_baseline_without_an_interval_leaves_a_metric_undecided() {
    let mut baseline = baseline();
    let old = pair(&mut baseline);
    old.runs = 3;
    old.cells.values_mut().for_each(|it| (it.held, it.broken) = (it.held.min(3), it.broken.min(3)));
    old.measures.insert(GatedMeasure::WaitMedian, BaselineMeasure { value: 1, within: None });
    let verdict = GateVerdict::new(Some(&baseline), &REPORT, &[]).expect("comparable");
    assert!(verdict.regressions().is_empty() && verdict.other_changes().is_empty());
    assert_eq!(verdict.gaps(), [Gap::TooFewRuns { differences: 1, baseline_runs: 3 }]);
    assert_eq!(verdict.exit(), Exit::Undecided);
}

#[test]
fn availability_that_falls() {
    let mut report = REPORT.clone();
    let row = report.measures.iter_mut().find(|row| (&*row.protocol, &*row.scenario) == PLACE);
    let amount = row.expect("it is there").availability_permille.as_mut().expect("a client waited");
    (amount.value, amount.within) = (940, Some((938, 942)));
    let change = only(changes(&baseline(), &report).expect("comparable"), "availability");
    assert_eq!(change.why, ChangeReason::Worse);
}

#[test]
fn a_metric_that_is_no_longer_defined_fails() {
    let mut report = REPORT.clone();
    let row = report.measures.iter_mut().find(|row| (&*row.protocol, &*row.scenario) == PLACE);
    row.expect("it is there").recovery = None;
    let change = only(changes(&baseline(), &report).expect("comparable"), "recovery");
    assert_eq!((change.why, change.is.as_str()), (ChangeReason::Unknown, "unknown"));
}

#[test]
fn a_scenario_that_is_no_longer_exercised() {
    let mut report = REPORT.clone();
    report.measures.retain(|row| row.scenario != "calm");
    report.cells.retain(|cell| cell.scenario != "calm");
    let gone = changes(&baseline(), &report).expect("comparable");
    let [change] = gone.as_slice() else { panic!("{gone:?}") };
    assert_eq!(
        (change.why, change.place().as_str()),
        (ChangeReason::NotExercised, "scenario calm")
    );

    let mut report = REPORT.clone();
    report.measures.retain(|row| (&*row.protocol, &*row.scenario) != PLACE);
    let gone = changes(&baseline(), &report).expect("comparable");
    let [change] = gone.as_slice() else { panic!("{gone:?}") };
    assert_eq!(change.place(), "ttl in gc-pause-past-lease");
    assert_eq!(change.why, ChangeReason::NotExercised);

    let idle = verdict_now(ReportVerdict::NotExercised, "progress");
    assert_eq!(only(idle, "progress").why, ChangeReason::NotExercised);
}

/// The answer of the gate for this result of a guarantee.
fn verdict_now(verdict: ReportVerdict, guarantee: &str) -> Vec<BaselineChange> {
    let mut report = REPORT.clone();
    for cell in &mut report.cells {
        if (&*cell.protocol, &*cell.scenario) == PLACE && cell.guarantee == guarantee {
            (cell.verdict, cell.held_runs, cell.broken_runs) = (verdict, 0, 0);
            cell.reason = "planted".to_owned();
        }
    }
    changes(&baseline(), &report).expect("they can be compared")
}

#[test]
fn something_unknown_that_was_known() {
    for guarantee in ["progress", "mutual-exclusion"] {
        let change = only(verdict_now(ReportVerdict::Unknown, guarantee), guarantee);
        assert_eq!((change.why, change.note.as_deref()), (ChangeReason::Unknown, Some("planted")));
    }
}

#[test]
fn what_is_new_or_better_is_news() {
    let changes = told(|baseline| {
        pair(baseline).cells.remove(&Guarantee::Progress).expect("it is known");
    });
    assert_eq!(only(changes, "progress").why, ChangeReason::New);
    let changes = told(|baseline| baseline.pairs.retain(|pair| pair.key() != PLACE));
    let [change] = changes.as_slice() else { panic!("{changes:?}") };
    assert_eq!(change.why, ChangeReason::New);
    let changes = told(|known_| {
        let cell = known(known_, Guarantee::Progress);
        (cell.verdict, cell.held) = (ReportVerdict::Unknown, 0);
    });
    assert_eq!(only(changes, "progress").why, ChangeReason::Better);
    let changes = told(|known_| {
        let cell = known(known_, Guarantee::Progress);
        cell.promised = !cell.promised;
    });
    assert_eq!(only(changes, "progress").why, ChangeReason::Promise);
    let changes = told(|baseline| baseline.scenarios[0].hash = baseline.scenarios[1].hash.clone());
    assert_eq!(changes[0].place(), "scenario calm");
    assert!(changes.iter().all(|change| change.why == ChangeReason::Text));
    let changes = told(|baseline| "0.0.9".clone_into(&mut baseline.version));
    let expected = concat!("Locklab: version 0.0.9 -> version ", env!("CARGO_PKG_VERSION"));
    assert_eq!(changes[0].to_string(), expected);
    assert!(changes.iter().all(|change| !change.why.is_regression()));
}

#[test]
fn a_new_pair_that_breaks_its_promise_is_no_news() {
    let mut report = REPORT.clone();
    for cell in &mut report.cells {
        if (&*cell.protocol, &*cell.scenario) == PLACE && cell.guarantee == "mutual-exclusion" {
            cell.standing = CellAssessment::Regression;
        }
    }
    let mut baseline = baseline();
    baseline.pairs.retain(|pair| pair.key() != PLACE);
    let changes = changes(&baseline, &report).expect("they can be compared");
    let whys: Vec<ChangeReason> = changes.iter().map(|change| change.why).collect();
    assert_eq!(whys, [ChangeReason::New, ChangeReason::Breaks]);
}

#[test]
fn other_seeds_are_not_compared() {
    let mut baseline = baseline();
    baseline.seeds.first = 2;
    let why = changes(&baseline, &REPORT).expect_err("they are other runs").to_string();
    assert_eq!(
        why,
        "the report uses seeds 1 to 20, but the baseline uses seeds 2 to 21; rerun with the \
         baseline's seeds"
    );
}

#[test]
fn a_baseline_that_cannot_be_is_refused() {
    let why = |plant: &dyn Fn(&mut Baseline)| {
        let mut baseline = baseline();
        plant(&mut baseline);
        Baseline::from_json(&baseline.to_json()).expect_err("it cannot be").to_string()
    };
    let contradicts = "inconsistent data for mutual-exclusion of ttl in gc-pause-past-lease";
    for wrong in [cell(20, 1), cell(0, 0), cell(u64::MAX, 2)] {
        let plant =
            |known_: &mut Baseline| *known(known_, Guarantee::MutualExclusion) = wrong.clone();
        assert_eq!(why(&plant), contradicts);
    }
    let plant = |known_: &mut Baseline| known(known_, Guarantee::MutualExclusion).seed = Some(21);
    assert_eq!(why(&plant), contradicts);
    let twice = |baseline: &mut Baseline| baseline.pairs.push(baseline.pairs[0].clone());
    assert_eq!(why(&twice), "it contains ttl in calm twice");
    let unlisted = |baseline: &mut Baseline| baseline.protocols.clear();
    assert_eq!(
        why(&unlisted),
        "it has results for ttl in calm, but does not list that lock or scenario"
    );
    let text = baseline().to_json();
    let cut = Baseline::from_json(&text[..text.len() / 2]).expect_err("it is cut").to_string();
    assert!(cut.starts_with("the file is truncated: "), "{cut}");
}

/// The baseline of this report as one of real processes, in which mutual exclusion came out so.
fn real(report: &Report, known_as: Option<BaselineCell>) -> Baseline {
    let mut baseline = Baseline::of(report, Tolerances::default());
    if let Some(cell) = known_as {
        *known(&mut baseline, Guarantee::MutualExclusion) = cell;
    }
    Baseline::from_json(&baseline.to_json()).expect("a baseline")
}

#[test]
fn of_real_processes_only_that_counts_which_chance_does_not_explain() {
    let live = REPORT.clone().of_processes("locklab real");
    assert_eq!(changes(&real(&live, None), &live), Ok(Vec::new()));
    let mut cells =
        live.sampled().filter(|cell| (cell.protocol.as_str(), cell.scenario.as_str()) == PLACE);
    let found = cells.find(|cell| cell.guarantee == "mutual-exclusion").expect("it is there");
    let broken = found.broken_runs;
    let told = |held, broken| {
        let baseline = real(&live, Some(cell(held, broken)));
        only(changes(&baseline, &live).expect("they fit"), "mutual-exclusion").why
    };
    assert!(broken > 10, "it breaks in most runs: {broken}");
    assert_eq!(changes(&real(&live, Some(cell(21 - broken, broken - 1))), &live), Ok(Vec::new()));
    assert_eq!(told(20, 0), ChangeReason::Breaks);
    let simulated = baseline();
    assert!(changes(&simulated, &live).is_err(), "the two are not of a kind");
}

/// Returns true if the gate fails when a guarantee that always held is violated in one run of 20.
/// `promised` is whether the lock promised it before, and whether it does now.
fn one_violation_fails(mut report: Report, guarantee: &str, promised: [bool; 2]) -> bool {
    let is_it =
        |it: &ReportCell| [&it.protocol, &it.scenario, &it.guarantee] == ["ttl", "calm", guarantee];
    let index = report.cells.iter().position(is_it).expect("it is there");
    report.cells[index].promised = promised[0];
    let baseline = Baseline::of(&report, Tolerances::default());
    let cell = &mut report.cells[index];
    (cell.verdict, cell.held_runs, cell.broken_runs) = (ReportVerdict::Broken, 19, 1);
    (cell.first_broken_seed, cell.promised) = (Some(4), promised[1]);
    cell.standing =
        if promised[1] { CellAssessment::Regression } else { CellAssessment::AsExpected };
    changes(&baseline, &report).expect("they fit").iter().any(|it| it.why == ChangeReason::Breaks)
}

#[test]
fn one_violation_fails_if_the_guarantee_is_or_was_promised() {
    for promised in [[false, false], [true, false], [false, true], [true, true]] {
        let fails = one_violation_fails(REPORT.clone(), "token-order", promised);
        assert_eq!(fails, promised.contains(&true), "{promised:?}");
    }
}

#[test]
fn with_real_processes_only_an_unpromised_deadline_may_be_missed_by_chance() {
    let live = || REPORT.clone().of_processes("locklab real");
    for guarantee in ["mutual-exclusion", "no-lost-update", "token-order", "progress"] {
        assert_eq!(one_violation_fails(live(), guarantee, [false; 2]), guarantee != "progress");
        assert!(one_violation_fails(live(), guarantee, [true; 2]));
    }
}

#[test]
fn a_pair_that_is_now_rejected_is_missed_only_if_it_exercised_something() {
    let mut report = REPORT.clone();
    report.cells.retain(|cell| (&*cell.protocol, &*cell.scenario) != PLACE);
    report.measures.retain(|row| (&*row.protocol, &*row.scenario) != PLACE);
    report.not_run.push(crate::report::ReportNotRun {
        scenario: PLACE.1.to_owned(),
        protocols: vec![PLACE.0.to_owned()],
        why: "fault 1 cannot apply".to_owned(),
    });
    let mut baseline = baseline();
    assert_eq!(changes(&baseline, &report).expect("they can be compared").len(), 1);
    for cell in pair(&mut baseline).cells.values_mut() {
        cell.verdict = ReportVerdict::NotExercised;
    }
    assert!(changes(&baseline, &report).expect("they can be compared").is_empty());
}

#[test]
fn an_accepted_finding_hides_no_other() {
    let known = Finding::new("ttl", "holder-pauses", Guarantee::TokenOrder);
    let file = Baseline { findings: Some([known.clone()].into()), ..baseline() }.to_json();
    let baseline = Baseline::from_json(&file).unwrap();
    let is_green = |finding: &Finding, required: &[Guarantee]| {
        let mut verdict = GateVerdict::new(Some(&baseline), &REPORT, &[]).unwrap();
        let locks = locklab_scenarios::registry::Registry::builtin();
        let excuse = finding.excuse(baseline.findings.as_ref(), &locks.entries()[0], &[]);
        verdict.add_finding(finding, excuse, required, String::new());
        verdict.exit() == Exit::Fine
    };
    assert!(is_green(&known, &[]));
    assert!(!is_green(&known, &[Guarantee::TokenOrder]));
    assert!(!is_green(&Finding::new("ttl", "server-restarts", Guarantee::TokenOrder), &[]));
    assert!(!is_green(&Finding::new("ttl", "holder-pauses", Guarantee::Progress), &[]));
    assert!(Baseline::from_json(&file.replace("\"search\"", "\"serach\"")).is_err());
}

#[test]
fn a_known_bug_covers_no_violation_that_needs_no_fault() {
    let mut report = REPORT.clone();
    let cell = report.cells.iter_mut().find(|it| it.broken_runs > 0).expect("a violation");
    (cell.promised, cell.standing) = (true, CellAssessment::Regression);
    let known = Baseline::of(&report, Tolerances::default());
    let exit = |baseline: &Baseline, report: &Report| {
        GateVerdict::new(Some(baseline), report, &[]).unwrap().exit()
    };
    let mut old = known.clone();
    old.pairs.iter_mut().flat_map(|pair| pair.cells.values_mut()).for_each(|it| it.cause = None);
    assert_eq!([exit(&known, &report), exit(&old, &report)], [Exit::Fine; 2]);

    let first = report.cells.iter_mut().find_map(|it| it.first_broken.as_mut());
    first.expect("a violation").not_the_fault = true;
    assert_eq!([exit(&known, &report), exit(&old, &report)], [Exit::Broken, Exit::Undecided]);
    assert_eq!(exit(&Baseline::of(&report, Tolerances::default()), &report), Exit::Fine);
}

#[test]
fn a_known_bug_covers_no_violation_that_needs_another_kind_of_fault() {
    let report = |without_pause| {
        let mut report = REPORT.clone();
        let cell = report.cells.iter_mut().find(|it| it.broken_runs == 20).expect("a violation");
        (cell.promised, cell.standing) = (true, CellAssessment::Regression);
        cell.broken_without =
            [("crash".to_owned(), 20), ("pause".to_owned(), without_pause)].into();
        report
    };
    let known = Baseline::of(&report(0), Tolerances::default()).to_json();
    let known = Baseline::from_json(&known).unwrap();
    let exit = |count| GateVerdict::new(Some(&known), &report(count), &[]).unwrap().exit();
    assert_eq!([0, 1, 15].map(exit), [Exit::Fine, Exit::Fine, Exit::Broken]);
}
