//! The campaign with a workload whose runs are computed: a pause of a second or more is a bug.

use super::budget::Budget;
use super::fault::Action::{self, Cancel, Crash, Pause, PowerOff, Reset};
use super::findings::{Cause, Finding, Findings};
use super::replay::Outcome;
use super::run::{Plan, run};
use super::schedule::{Job, Schedule, Source};
use super::tally::Tally;
use super::workload::{Case, Observation, Runner, Summary, Witness, Workload, too_costly};
use super::{Observer, ReplayLimits, Settings, TestOptions};
use locklab_driver::RealError;
use locklab_test_report::{Pattern, Rule, TestFinding, TestReport, Warning};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

type Faults = Vec<Action>;

const NO_EFFECT: Action = Cancel;
const NEVER_ENDS: Action = PowerOff;
const ENDS_EARLY: Action = Pause(7);
const NEVER_CONFIRMED: Action = Pause(7777);
/// A run with this fault has an excuse, which its other faults test.
const EXCUSED: Action = Pause(3);
const HOUR: Duration = Duration::from_secs(3600);

impl Case for Faults {
    fn actions(&mut self) -> Vec<&mut Action> {
        self.iter_mut().collect()
    }

    fn tick(&self) -> Duration {
        Duration::from_millis(1)
    }

    fn repeats(&self, known: &Self) -> bool {
        known.iter().all(|old| self.iter().any(|new| new.kind() == old.kind()))
    }
}

impl Cause for () {}

fn is_bug(faults: &Faults) -> bool {
    faults.iter().any(|fault| fault.duration() >= 1000)
}

#[derive(Default)]
struct Bench {
    stop: AtomicBool,
    log: Mutex<Vec<String>>,
}

impl Bench {
    fn record(&self, entry: String) {
        self.log.lock().unwrap().push(entry);
    }

    fn hang_if(&self, hangs: bool) -> Result<(), RealError> {
        while hangs && !self.stop.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(1));
        }
        if hangs { Err(RealError::Stopped) } else { Ok(()) }
    }
}

impl Runner for &Bench {
    type Case = Faults;
    type Run = Faults;
    type Violation = ();
    type Cause = ();
    type Artifact = Faults;

    fn run(&mut self, case: Faults) -> Result<Faults, RealError> {
        self.record(format!("{case:?}"));
        if case.first() == Some(&ENDS_EARLY) {
            return Err(too_costly());
        }
        self.hang_if(case.first() == Some(&NEVER_ENDS)).map(|()| case)
    }

    fn summary(case: &Faults) -> Summary<'_, Faults> {
        let effective_faults = case.iter().filter(|fault| **fault != NO_EFFECT).count();
        Summary { case, hash: 0, steps: 0, effective_faults }
    }

    fn confirm(&mut self, witness: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        match witness.run.contains(&NEVER_CONFIRMED) {
            true => Err(RealError::Stopped),
            false => Ok(Some(witness)),
        }
    }

    fn reproduce(&mut self, case: Faults, _: &Witness<Self>) -> Option<Witness<Self>> {
        self.run(case).ok().filter(is_bug).map(|run| Witness { run, violation: () })
    }

    fn simpler(&self, case: &Faults) -> Vec<Faults> {
        (0..case.len()).map(|index| [&case[..index], &case[index + 1..]].concat()).collect()
    }

    fn cause(_: &Witness<Self>) {}

    fn add_variant(artifact: &mut Faults, variant: Faults) {
        artifact.extend(variant);
    }

    fn describe(&self, Witness { run, .. }: &Witness<Self>) -> (TestFinding, Faults) {
        (TestFinding::new(Rule::NoLeak, format!("{run:?}")), run.clone())
    }
}

impl Observer<Faults> for Bench {
    fn ran(&self, _: &TestReport) {}

    fn confirmed(&self, _: &TestFinding) {
        self.record("confirmed".to_owned());
    }

    fn save(&self, _: &TestReport, _: usize, artifact: &Faults) -> String {
        format!("replay {artifact:?}")
    }

    fn save_note(&self, _: &TestReport, _: &TestFinding, _: &Faults) -> Option<String> {
        None
    }

    fn is_accepted(&self, _: &TestFinding) -> bool {
        false
    }
}

/// Its search yields these cases in turn.
struct Search(std::vec::IntoIter<Faults>);

impl<'a> Workload<&'a Bench> for Search {
    type Purpose = ();

    fn random(&mut self) -> Option<((), Faults)> {
        Some(((), self.0.next()?))
    }

    fn observe(&mut self, (): (), run: &Faults, _: &mut Tally) -> Observation<&'a Bench, ()> {
        match run.split_first() {
            Some((&EXCUSED, others)) => {
                let follow_ups = vec![Source::Verification.job(others.to_vec())];
                Observation { follow_ups, ..Observation::default() }
            }
            _ => {
                let bugs = Vec::from_iter(is_bug(run).then_some(()));
                Observation { bugs, ..Observation::default() }
            }
        }
    }

    fn report_note(&self, _: &Witness<&'a Bench>, _: &str, _: &mut Tally) {}

    fn finish(self, _: &mut TestReport) {}
}

/// Returns the report and the log.
fn test(
    settings: &Settings,
    standard: &[&[Action]],
    random: &[&[Action]],
) -> (TestReport, Vec<String>) {
    let job = |case: &&[Action]| Job {
        rank: 0,
        step: Some(format!("{case:?}")),
        ..Source::Standard.job(case.to_vec())
    };
    let workload = Search(Vec::from_iter(random.iter().map(|case| case.to_vec())).into_iter());
    let (bench, claim) = (Bench::default(), Some("hit every step".to_owned()));
    let plan = Plan { workload, jobs: standard.iter().map(job).collect(), first: None, claim };
    let report = TestReport::default();
    let report = Budget::enforce(settings, &bench.stop, Duration::ZERO, |budget| {
        run(plan, report, &bench, || &bench, budget, &bench)
    });
    (report, bench.log.into_inner().unwrap())
}

fn timed(time: Duration) -> Settings {
    Settings::timed(TestOptions { time, ..TestOptions::default() })
}

#[test]
fn the_deadline_ends_a_run_that_never_would() {
    let (report, _) = test(&timed(Duration::from_millis(200)), &[&[NEVER_ENDS]], &[]);
    assert!(report.why_inconclusive().unwrap().starts_with("only 0 of 1 standard cases"));
    assert_eq!((report.interrupted, report.coverage.len()), (false, 0));
}

#[test]
fn one_standard_case_that_ends_early_is_not_done_and_prevents_a_pass() {
    let others = [&[Crash][..]; 20];
    let (report, _) = test(&timed(HOUR), &[&others[..], &[&[ENDS_EARLY]]].concat(), &[]);
    assert_eq!((report.suite.done, report.suite.planned), (20, 21));
    assert!(report.why_inconclusive().unwrap().contains("a standard case ended early"));
    assert_eq!(test(&timed(HOUR), &others, &[&[ENDS_EARLY]]).0.why_inconclusive(), None);
}

#[test]
fn an_excuse_is_tested_even_after_the_last_run() {
    let once = Settings::untimed(TestOptions { max_runs: Some(1), ..TestOptions::default() });
    let (report, log) = test(&once, &[&[EXCUSED, Crash]], &[&[Reset]]);
    assert_eq!((report.why_inconclusive(), &log[1..]), (None, &["[Crash]".to_owned()][..]));
    assert_eq!(test(&once, &[&[EXCUSED, Pause(2000)]], &[]).0.findings.len(), 1);
}

#[test]
fn an_excuse_whose_test_does_not_finish_prevents_a_pass() {
    let doubt = |time, last: &[&[Action]]| {
        let standard = [&[&[Crash][..]; 20], last].concat();
        test(&timed(time), &standard, &[]).0.why_inconclusive().unwrap_or_default()
    };
    assert!(doubt(HOUR, &[&[EXCUSED, ENDS_EARLY]]).contains("an excuse ended early"));
    let (hangs, waits): (&[Action], &[Action]) = (&[EXCUSED, NEVER_ENDS], &[EXCUSED, Crash]);
    for last in [&[hangs][..], &[hangs, waits]] {
        assert!(doubt(Duration::from_millis(500), last).contains("every limit of the design"));
    }
}

#[test]
fn other_warnings_do_not_crowd_out_that_of_a_violation() {
    let mut tally = Tally::new(TestReport::default());
    (0..20).for_each(|it| tally.warn(Warning::new("noise", "noise").about(&"a".repeat(it))));
    tally.warn_of_violation(Rule::NoLeak, Warning::new("short-lease", "a leak"));
    assert_eq!(tally.report.warnings.0.last().unwrap().name, "short-lease");
}

#[test]
fn only_the_standard_cases_outlast_the_default_time() {
    let over = TestOptions { time: Duration::ZERO, ..TestOptions::default() };
    let runs = |settings| test(&settings, &[&[Crash], &[Crash]], &[&[Reset], &[Reset]]).0.runs();
    assert_eq!(runs(Settings::timed(over.clone())), 0);
    assert_eq!(runs(Settings::untimed(over.clone())), 2);
    assert_eq!(runs(Settings::untimed(TestOptions { max_runs: Some(3), ..over })), 3);
}

#[test]
fn a_fifth_of_a_long_list_of_guesses_is_given_to_enumerated_cases() {
    let enumerated = |mixes| {
        let jobs = [Source::Standard, Source::Enumerated]
            .map(|it| (0..60).map(move |_| it.job::<(), ()>(())));
        let mut schedule = Schedule::new(jobs.into_iter().flatten().collect(), 1, 1, mixes);
        Vec::from_iter((1..=40).filter(|_| schedule.next().unwrap().source == Source::Enumerated))
    };
    assert_eq!([true, false].map(enumerated), [vec![25, 30, 35, 40], vec![]]);
}

#[test]
fn a_bug_is_announced_before_it_is_shrunk_to_the_shortest_fault() {
    let (report, log) = test(&timed(HOUR), &[&[Reset, Pause(64_000), Crash]], &[]);
    assert_eq!(log[..2], ["[Reset, Pause(64000), Crash]", "confirmed"]);
    assert_eq!(report.findings[0].replay, "replay [Pause(1000)]");
}

#[test]
fn shrinking_keeps_to_its_share_and_leaves_some_for_later_bugs() {
    let settings = Settings::untimed(TestOptions { max_runs: Some(300), ..TestOptions::default() });
    let runs = Budget::enforce(&settings, &AtomicBool::new(false), Duration::ZERO, |budget| {
        [(); 5]
            .map(|()| std::iter::repeat_with(budget.for_shrinking()).take_while(|may| *may).count())
    });
    assert_eq!(runs, [50, 25, 12, 8, 8]);
}

#[test]
fn one_cause_is_one_finding_and_the_search_avoids_it() {
    let standard: [&[Action]; 2] = [&[Pause(2000)], &[Pause(3000), Crash]];
    let (report, log) = test(&timed(HOUR), &standard, &[&[Pause(5000)], &[Reset]]);
    assert_eq!(Vec::from_iter(report.findings.iter().map(|it| it.occurrences)), [2]);
    assert_eq!(log[log.len() - 2..], ["[Pause(3000), Crash]", "[Reset]"]);
}

#[test]
fn a_finding_saves_one_case_for_each_of_its_signatures() {
    let (mut findings, mut reported) = (Findings::<&Bench>::new(), Vec::new());
    let mut add = |fault, signature| {
        let mut text = TestFinding::new(Rule::NoLeak, String::new());
        text.add_signature(&Pattern::parse(signature), None);
        let new =
            Finding { cause: (), case: vec![fault], artifact: vec![fault], is_accepted: false };
        findings.add(new, text, &mut reported).map(|(_, artifact)| artifact.clone())
    };
    assert_eq!(add(Crash, "in acquire"), Some(vec![Crash]));
    assert_eq!(add(Cancel, "in acquire"), None);
    assert_eq!(add(Reset, "in release"), Some(vec![Crash, Reset]));
}

#[test]
fn a_violation_that_could_not_be_confirmed_is_no_pass() {
    let (mut report, _) = test(&timed(HOUR), &[&[Crash]], &[&[NEVER_CONFIRMED]]);
    assert!(report.findings.is_empty() && !report.accept("inconclusive", "no time"));
    assert!(report.why_inconclusive().unwrap().contains("could not be confirmed"));
}

#[test]
fn a_fault_without_effect_is_reported_instead_of_counted() {
    let (report, _) = test(&timed(HOUR), &[&[Crash], &[NO_EFFECT]], &[&[NO_EFFECT, Reset]]);
    assert_eq!((report.suite.done, report.search_runs, report.warnings.0.len()), (1, 1, 0));
    let coverage = [
        "The standard cases hit every step.",
        "These steps were missed by a fault: `[Cancel]`.",
        "Uncounted runs, in which a fault had no effect: 1.",
    ];
    assert_eq!(report.coverage, coverage);
}

#[test]
fn a_replay_passes_only_if_it_has_run_every_case() {
    let (bench, shown) = (Bench::default(), Mutex::new(Vec::new()));
    let progress = |passed, total| shown.lock().unwrap().push((passed, total));
    let replay = |time, runs, last| {
        let limits = ReplayLimits::new(time, runs, &progress);
        let failure = |_: &mut _, run, position| Ok(is_bug(&run).then_some(position));
        let search = || limits.search(&mut &bench, vec![vec![Crash], vec![last]], failure);
        limits.enforce(&bench.stop, Duration::ZERO, search).unwrap()
    };
    assert!(matches!(replay(None, None, Reset), Outcome::Passes(2)));
    assert_eq!(*shown.lock().unwrap(), [(0, 2), (1, 2)]);
    assert!(matches!(replay(None, None, Pause(1000)), Outcome::Fails(1)));
    assert!(matches!(replay(None, Some(1), Reset), Outcome::Unfinished(_)));
    assert!(matches!(replay(Some(Duration::ZERO), None, NEVER_ENDS), Outcome::Unfinished(_)));
}
