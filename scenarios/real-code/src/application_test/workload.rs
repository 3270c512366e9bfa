//! Surveys an application, plans its test, and keeps what its runs have shown.

use super::application::Application;
use super::artifact::ApplicationArtifact;
use super::baseline::{baseline, diagnose, unsurveyed_work};
use super::case::{Case, MAX_EXTRA_ATTEMPTS};
use super::config::{PROGRESS, RECOVERY};
use super::outcome::Verdict;
use super::plan::{single_faults, standard_cases};
use super::rare::Usual;
use super::runner::{Run, Runner};
use super::search::Search;
use super::sequels::Sequels;
use super::story::guarantee;
use super::survey::Survey;
use crate::RealError;
use crate::campaign::budget::Budget;
use crate::campaign::run::{Plan, run, stamp, unprepared};
use crate::campaign::schedule::Source;
use crate::campaign::tally::Tally;
use crate::campaign::workload::{Observation, Witness, Workload};
use crate::campaign::{Observer, Settings, TestOptions};
use locklab_scenarios_core::test_report::{AdapterCheckRow, TestReport};
use std::sync::atomic::Ordering::Relaxed;

/// How many standard cases precede the search for rare jobs. Most bugs show by then.
const BEFORE_LOOKING_AHEAD: usize = 24;

struct Workers<'a> {
    application: &'a Application,
    survey: Survey,
    search: Search,
    /// The standard cases that can have sequels.
    standard: Vec<Case>,
    sequels: Sequels,
    leader_changes: u64,
    /// Whether a check has failed to run.
    has_failed_check: bool,
    /// The kinds of fault that `--faults` selects, and that no run has had yet.
    missing_kinds: Vec<String>,
    /// Why the faults miss some of the work, if they do.
    unsurveyed_work: Option<String>,
}

/// Looks for faults that violate the application's invariants. It ends early once all are violated.
///
/// # Errors
///
/// If the servers or workers do not start, or `setup` fails.
pub fn test(
    application: &Application,
    settings: &Settings,
    observer: &dyn Observer<ApplicationArtifact>,
) -> Result<TestReport, RealError> {
    Budget::enforce(settings, application.timing(), |budget| {
        let mut runner = Runner::new(application);
        let (plan, mut report) = (plan(&mut runner, budget.options), empty_report(application));
        match plan {
            Ok(Ok(plan)) => {
                let standard = runner.standard.clone();
                let new_runner = || {
                    let mut runner = Runner::new(application);
                    runner.standard.clone_from(&standard);
                    runner
                };
                Ok(run(plan, report, (runner, new_runner), budget, observer))
            }
            Ok(Err(problem)) => {
                report.adapter_checks.push(doubt("the application works", problem));
                Ok(stamp(report, budget))
            }
            Err(error) => unprepared(error, report, budget),
        }
    })
}

/// The inner error is why a test would prove nothing.
fn plan<'a>(
    runner: &mut Runner<'a>,
    options: &TestOptions,
) -> Result<Result<Plan<Runner<'a>, Workers<'a>>, String>, RealError> {
    let (application, mut survey) = (runner.application, Survey::take(runner, options.seed)?);
    if let Some(problem) = survey.why_broken(application) {
        return Ok(Err(problem));
    }
    let baseline = baseline(runner, &mut survey)?;
    if let Some(problem) = diagnose(runner, &survey, &baseline)? {
        return Ok(Err(problem));
    }
    let (mut jobs, claim) = single_faults(application, &survey);
    runner.standard = standard_cases(&jobs);
    if !survey.has_ended && application.file.duration.or(application.file.warm_up).is_none() {
        application.usual.get_or_init(|| Usual::of(&survey));
        let case = Case { looks_ahead: true, ..Case::first(options.seed) };
        jobs.insert(runner.standard.len().min(BEFORE_LOOKING_AHEAD), Source::Standard.job(case));
    }
    let search = Search::new(application, &survey, (options.seed, options.shard.0));
    let workload = Workers {
        application,
        unsurveyed_work: unsurveyed_work(application, &survey, &baseline.history),
        sequels: Sequels::new(application, &survey.history),
        survey,
        search,
        standard: runner.standard.clone(),
        leader_changes: 0,
        has_failed_check: false,
        missing_kinds: application.overrides.faults.clone(),
    };
    Ok(Ok(Plan { workload, jobs, first: Some(runner.recheck(baseline)?), claim }))
}

fn empty_report(application: &Application) -> TestReport {
    let file = &application.file;
    let mut report = TestReport {
        lock: format!("{}@{}", application.name(), application.servers),
        library: application.name(),
        warnings: Vec::from_iter(application.slowness.get().cloned()),
        ..TestReport::default()
    };
    let declared = file.invariants.iter().map(|invariant| &*invariant.name);
    for name in declared.chain(file.progress.as_ref().map(|_| PROGRESS)) {
        report.count_check((name, guarantee(name)), 0);
    }
    for name in super::catalogue::declared(&application.directory) {
        let name = crate::secrets::mask(&name);
        report.count_check((&name, guarantee(&name)), 0);
    }
    report.warnings.extend(application.warnings());
    report
}

fn doubt(name: &str, problem: String) -> AdapterCheckRow {
    AdapterCheckRow { name: name.to_owned(), problem: Some(problem), is_fatal: false }
}

impl<'a> Workload<Runner<'a>> for Workers<'a> {
    type Purpose = ();

    fn random(&mut self) -> Option<((), Case)> {
        Some(((), self.search.next(self.application, &self.survey)))
    }

    fn adapt(&self, case: &mut Case) {
        let has_flickered = self.application.has_flickered.load(Relaxed);
        case.extra_attempts = if has_flickered { MAX_EXTRA_ATTEMPTS } else { 0 };
    }

    fn observe(&mut self, (): (), run: &Run, tally: &mut Tally) -> Observation<Runner<'a>, ()> {
        let mut seen = Observation::default();
        let mut further = run.rare.cases.clone();
        if self.standard.iter().any(|case| case.faults == run.case.faults) {
            let sequels = self.sequels.of(self.application, &run.case, &run.history);
            self.standard.extend(sequels.iter().cloned());
            further.extend(sequels);
        }
        tally.report.suite.planned += further.len() as u64;
        seen.follow_ups.extend(further.into_iter().map(|case| Source::Standard.job(case)));
        run.rare.doubt.iter().for_each(|doubt| tally.report.add_doubt(doubt));
        for kind in run.case.faults.iter().flat_map(|it| it.kinds(self.application)) {
            self.missing_kinds.retain(|it| it != kind);
        }
        self.leader_changes += run.history.leader_changes;
        for (name, (_, verdict)) in &run.history.verdicts {
            tally.report.count_check((name, guarantee(name)), u64::from(*verdict == Verdict::Held));
            match verdict {
                Verdict::Violated(_) => seen.bugs.push(name.clone()),
                Verdict::Failed(_) if !self.has_failed_check => {
                    self.has_failed_check = true;
                    seen.notes.push((name.clone(), 0));
                }
                _ => {}
            }
        }
        tally.violated.extend(seen.bugs.iter().cloned());
        if seen.bugs.is_empty() {
            self.search.observe(self.application, &run.case, &run.history);
        }
        seen
    }

    fn report_note(&self, witness: &Witness<Runner<'a>>, see: &str, tally: &mut Tally) {
        let Witness { run, violation: name } = witness;
        if let Some((_, Verdict::Failed(why))) = run.history.verdicts.get(name) {
            let problem = format!(
                "the check {name:?} could not run {}: {why}{see}",
                run.as_injected().describe()
            );
            tally.report.adapter_checks.push(doubt("every check runs", problem));
        }
    }

    fn is_exhausted(&self, report: &TestReport) -> bool {
        let mut own = report.declares.iter().filter(|name| *name != RECOVERY);
        own.all(|name| {
            report
                .findings
                .iter()
                .any(|finding| finding.is_of_check(name) && !finding.follows_data_loss())
        })
    }

    fn finish(self, report: &mut TestReport) {
        self.unsurveyed_work.iter().for_each(|doubt| report.add_doubt(doubt));
        if !self.missing_kinds.is_empty() && report.findings.is_empty() {
            let kinds = self.missing_kinds.join(" or ");
            report.add_doubt(&format!(
                "no run had a {kinds} fault, although `--faults` selects it; remove the kinds that do \
                 not apply to this application"
            ));
        }
        if !self.survey.has_work(self.application)
            && self.application.file.duration.is_none()
            && self.survey.history.verdicts.is_empty()
        {
            report.add_doubt(
                "the workers were not seen to change what the checks read; add a `progress` command, \
                 make the work more frequent, or set a `duration` that includes it",
            );
        }
        if self.survey.history.has_leaders && self.leader_changes == 0 && report.findings.is_empty()
        {
            report.warnings.push("no leader changed, so failover was not tested".to_owned());
        }
    }
}
