//! Surveys an application, plans its test, and keeps what its runs have shown.

use super::follow_ups::{FollowUps, Purpose, standard_job};
use super::leads::Leads;
use super::progress::Progress;
use super::scope;
use super::tester::{Knowledge, Tester, Trial};
use crate::application_test::checking::catalogue;
use crate::application_test::checking::claims::kind_of;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::{Application, failure};
use crate::application_test::description::config::{PROGRESS, RECOVERY};
use crate::application_test::planning::{
    Search, Standard, Survey, Tier, baseline, diagnose, enumerated, ranks, unsurveyed_work, watched,
};
use crate::application_test::reporting::artifact::ApplicationArtifact;
use crate::application_test::reporting::story::guarantee;
use crate::application_test::running::{Case, LONG_PERIOD, MAX_EXTRA_ATTEMPTS, Run};
use crate::campaign::budget::Budget;
use crate::campaign::fault::{Ticks, seconds};
use crate::campaign::run::{Plan, run, stamp, unprepared};
use crate::campaign::schedule::{Job, Source};
use crate::campaign::tally::Tally;
use crate::campaign::workload::{Observation, Witness, Workload};
use crate::campaign::{Observer, Settings, TestOptions};
use locklab_driver::RealError;
use locklab_test_report::{AdapterCheckRow, SubjectKind, TestReport, Warning, Warnings};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

struct Workers<'a> {
    application: &'a Application,
    knowledge: Arc<Knowledge>,
    search: Search,
    follow_ups: FollowUps<'a>,
    leads: Leads<'a>,
    progress: Progress,
    /// The invariants that hold at every moment without faults.
    watched: Vec<String>,
    /// The recovery time that a slow recovery has needed, if there was one.
    recovery_ms: Ticks,
    leader_changes: u64,
    /// Whether a check has failed to run, and whether one is violated without any fault.
    has_failed_check: bool,
    fails_without_faults: bool,
    /// Whether some run has changed what the checks read.
    has_seen_write: bool,
    /// The invariants that have a warning about a failure that was forgiven.
    forgiven: BTreeSet<String>,
    /// The kinds of fault that `--faults` selects, and that no run has had yet.
    missing_kinds: Vec<String>,
    /// Why the faults miss some of the work, if they do.
    unsurveyed_work: Option<String>,
}

/// Looks for faults that violate the application's invariants. If all are violated, it ends after the standard cases.
///
/// # Errors
///
/// If the servers or workers do not start, or `setup` fails.
pub fn test(
    application: &Application,
    settings: &Settings,
    observer: &dyn Observer<ApplicationArtifact>,
) -> Result<TestReport, RealError> {
    let (stop, startup) = application.timing();
    Budget::enforce(settings, stop, startup, |budget| {
        let mut tester = Tester::new(application, None);
        let (mut plan, mut report) = (plan(&mut tester, budget.options), empty_report(application));
        // A worker has failed to start, or has kept the run from going on.
        let mut failed = tester.runner.unfinished.take();
        if budget.is_interrupted() {
            // Its restarts may have taken all the time.
            let why = failed.as_ref().and_then(|it| it.history.why_broken(application));
            failed = failed.filter(|_| why.is_some());
            plan = why.map(Preparation::Pointless).map_or(plan, Ok);
        }
        let failed = failed.map(|it| tester.describe_failure(&it));
        let replay = failed.and_then(|(finding, artifact)| {
            observer.save_note(&stamp(report.clone(), budget), &finding, &artifact)
        });
        let see = replay.map(|it| {
            format!(
                "; to repeat the run, use `{it}`, whose directory has the whole log of each worker"
            )
        });
        match plan {
            Ok(Preparation::Ready(plan)) => {
                let knowledge = tester.knowledge.clone();
                let new_tester = || Tester::new(application, knowledge.clone());
                Ok(run(*plan, report, tester, new_tester, budget, observer))
            }
            Ok(Preparation::Pointless(problem)) => {
                report
                    .adapter_checks
                    .push(doubt("the application works", problem + &see.unwrap_or_default()));
                Ok(stamp(report, budget))
            }
            Err(RealError::Io(action, why)) if see.is_some() => {
                Err(failure(action, why.to_string() + &see.unwrap_or_default()))
            }
            Err(error) => unprepared(error, report, budget),
        }
    })
}

enum Preparation<'a> {
    Ready(Box<Plan<Tester<'a>, Workers<'a>>>),
    /// A test would prove nothing, for this reason.
    Pointless(String),
}

fn plan<'a>(tester: &mut Tester<'a>, options: &TestOptions) -> Result<Preparation<'a>, RealError> {
    let runner = &mut tester.runner;
    let (application, mut survey) = (runner.application, Survey::take(runner, options.seed)?);
    if let Some(problem) = survey.history.why_broken(application) {
        runner.unfinished =
            Some(Run { case: survey.base, history: survey.history, is_quick: false });
        return Ok(Preparation::Pointless(problem));
    }
    let baseline = baseline(runner, &mut survey)?;
    if let Some(problem) = diagnose(runner, &survey, &baseline)? {
        return Ok(Preparation::Pointless(problem));
    }
    let first = runner.recheck(baseline)?;
    let first = tester.outlast_new(first)?;
    let watched = watched(&mut tester.runner, &survey)?;
    let standard = Standard::plan(application, &survey);
    let ranked = standard.cases.iter().zip(ranks(&standard.cases));
    let mut jobs = Vec::from_iter(
        ranked.map(|(it, rank)| Job { rank, ..standard_job(it.tier, it.case.clone()) }),
    );
    if !survey.has_ended && application.file.duration.or(application.file.warm_up).is_none() {
        jobs.push(standard_job(
            Tier::RareJobs,
            Case { looks_ahead: true, ..Case::first(options.seed) },
        ));
    }
    let others = enumerated(application, &survey, &standard).into_iter();
    jobs.extend(others.map(|it| Source::Enumerated.job(it)));
    let knowledge = Arc::new(Knowledge {
        standard: standard.cases.iter().map(|it| it.case.clone()).collect(),
        survey,
    });
    let survey = &knowledge.survey;
    let workload = Workers {
        application,
        search: Search::new(survey, options.seed, options.shard.0),
        progress: Progress::new(&standard),
        follow_ups: FollowUps::new(application, survey, &standard),
        leads: Leads::new(application),
        watched,
        recovery_ms: 0,
        leader_changes: 0,
        has_failed_check: false,
        fails_without_faults: false,
        has_seen_write: false,
        forgiven: BTreeSet::new(),
        missing_kinds: application.overrides.faults.clone(),
        unsurveyed_work: unsurveyed_work(survey, &first.history),
        knowledge: Arc::clone(&knowledge),
    };
    tester.knowledge = Some(knowledge);
    let plan = Plan { workload, jobs, first: Some(first.into()), claim: standard.claim };
    Ok(Preparation::Ready(Box::new(plan)))
}

fn empty_report(application: &Application) -> TestReport {
    let file = &application.file;
    let mut report = TestReport {
        subject: SubjectKind::Application,
        lock: format!("{}@{}", application.name(), application.servers),
        library: application.name(),
        warnings: Warnings(application.warnings()),
        ..TestReport::default()
    };
    let declared = file.invariants.iter().map(|invariant| &*invariant.name);
    for name in declared.chain(file.progress.as_ref().map(|_| PROGRESS)) {
        report.count_check(name, guarantee(name), 0);
    }
    for name in catalogue::declared(&application.directory) {
        let name = crate::secrets::mask(&name);
        report.count_check(&name, guarantee(&name), 0);
    }
    report
}

fn doubt(name: &str, problem: String) -> AdapterCheckRow {
    AdapterCheckRow { name: name.to_owned(), problem: Some(problem), is_fatal: false }
}

impl Workers<'_> {
    /// Warns of what a passing run has shown, although no invariant has objected.
    fn warn(&mut self, run: &Run, tally: &mut Tally) {
        let after = run.as_injected().describe();
        for (name, time) in &run.history.slow_recoveries {
            self.forgiven.insert(name.clone());
            let text = format!(
                "a recovery is slow: {name:?} held only {} s later, {after}. Set `recovery` in app.toml to the \
                 longest time that you accept",
                time.as_secs()
            );
            tally.warn(Warning::new("a-recovery-is-slow", text).about(name));
        }
        for invariant in self.application.file.invariants.iter().filter(|it| it.always.is_none()) {
            if let Some(length) = run.history.forgiven.get(&invariant.name)
                && self.forgiven.insert(invariant.name.clone())
            {
                let text = format!(
                    "a failure was forgiven: {:?} failed for at least {} {after}, and then held. Set `always = true` if it must never \
                     fail, or `always = false` if it may see work in progress",
                    invariant.name,
                    seconds(*length)
                );
                tally.warn(Warning::new("a-failure-was-forgiven", text).about(&invariant.name));
            }
        }
    }
}

impl<'a> Workload<Tester<'a>> for Workers<'a> {
    type Purpose = Purpose;

    const GUESSES: bool = true;

    fn random(&mut self) -> Option<(Purpose, Case)> {
        Some((None, self.search.next(self.application, &self.knowledge.survey)))
    }

    fn queued(&mut self, tier: Purpose) {
        tier.into_iter().for_each(|tier| self.progress.planned(tier));
    }

    fn news(&mut self) -> Vec<String> {
        self.progress.take_news()
    }

    fn ended_early(&mut self, tier: Purpose) -> bool {
        tier.into_iter().for_each(|tier| self.progress.ran(tier, false));
        false
    }

    fn adapt(&self, case: &mut Case) {
        // With a long period, the attempts cost less than the run that would show whether they are needed.
        let may_flicker = self.application.has_flickered.load(Relaxed)
            || self.knowledge.survey.base.settle_ms > LONG_PERIOD;
        case.extra_attempts = if may_flicker { MAX_EXTRA_ATTEMPTS } else { 0 };
        case.watched.clone_from(&self.watched);
        case.checks_claims |= self.leads.checks_every_case;
        case.recovery_ms = case.recovery_ms.max(self.recovery_ms);
    }

    fn observe(
        &mut self,
        tier: Purpose,
        Trial { run, rare }: &Trial,
        tally: &mut Tally,
    ) -> Observation<Tester<'a>, Purpose> {
        let mut seen = Observation::default();
        seen.follow_ups
            .extend(rare.cases.iter().map(|case| standard_job(Tier::RareJobs, case.clone())));
        rare.doubt.iter().for_each(|doubt| tally.report.add_doubt(doubt));
        for kind in run.case.faults.iter().flat_map(|it| it.kinds(self.application)) {
            self.missing_kinds.retain(|it| it != kind);
        }
        self.has_seen_write = self.has_seen_write
            || run.history.operations().iter().any(|it| run.history.focus.covers(it));
        self.leader_changes += run.history.leader_changes;
        if !run.history.slow_recoveries.is_empty() {
            self.recovery_ms = self.recovery_ms.max(run.case.recovery_ms);
        }
        for (name, (_, verdict)) in &run.history.verdicts {
            tally.report.count_check(name, guarantee(name), u64::from(*verdict == Verdict::Held));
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
        self.fails_without_faults |= run.case.faults.is_empty() && !seen.bugs.is_empty();
        let has_passed = seen.bugs.is_empty();
        self.leads.sift(run, &mut seen.bugs, tally);
        if has_passed {
            self.warn(run, tally);
            let survey = &self.knowledge.survey;
            let trace = survey.trace(&run.history);
            seen.follow_ups.extend(self.leads.follow(survey, tier, (run, &trace), tally));
            seen.notes.extend(self.leads.unsaved.drain(..).map(|name| (name, 0)));
            // Otherwise it may repeat a run that has had its further cases.
            if tier != Some(Tier::Leads) || run.case.checks_claims == survey.base.checks_claims {
                self.search.observe(survey, &run.case, &run.history, &trace);
                seen.follow_ups.extend(self.follow_ups.of(survey, tier, run, &trace));
            }
        }
        tally.report.suite.planned +=
            seen.follow_ups.iter().filter(|it| it.source == Source::Standard).count() as u64;
        tier.into_iter().for_each(|own| {
            self.progress.ran(own, seen.follow_ups.iter().all(|it| it.purpose != tier))
        });
        seen
    }

    fn report_note(&self, witness: &Witness<Tester<'a>>, see: &str, tally: &mut Tally) {
        let Witness { run: Trial { run, .. }, violation: name } = witness;
        if let Some((_, Verdict::Failed(why))) = run.history.verdicts.get(name) {
            let problem = format!(
                "the check {name:?} could not run {}: {why}{see}",
                run.as_injected().describe()
            );
            tally.report.adapter_checks.push(doubt("every check runs", problem));
        }
        let warnings = tally.report.warnings.0.iter_mut();
        warnings.filter(|it| it.name == *name).for_each(|it| it.text += see);
    }

    fn is_exhausted(&self, report: &TestReport) -> bool {
        let is_own =
            |name: &&String| *name != RECOVERY && kind_of(self.application, name).is_none();
        let mut own = report.declares.iter().filter(is_own);
        // A later standard case may show another cause, unless it fails for the same one as every run.
        (self.fails_without_faults || self.progress.is_complete())
            && own.all(|name| {
                report
                    .findings
                    .iter()
                    .any(|finding| finding.is_of_check(name) && !finding.follows_data_loss())
            })
    }

    fn finish(self, report: &mut TestReport) {
        self.progress.report(report);
        report.coverage.extend(self.follow_ups.omissions());
        let watched = |name| {
            format!(
                "{name:?} holds at every moment without faults, so it was checked during the faults too."
            )
        };
        report.coverage.extend(self.watched.iter().map(watched));
        let survey = &self.knowledge.survey;
        if report.findings.is_empty() {
            report.coverage.push(scope::claims(self.application, survey));
            report.coverage.extend(scope::untried(self.application, survey));
        }
        self.unsurveyed_work.iter().for_each(|doubt| report.add_doubt(doubt));
        if !self.missing_kinds.is_empty() && report.findings.is_empty() {
            let kinds = self.missing_kinds.join(" or ");
            report.add_doubt(&format!(
                "no run had a {kinds} fault, although `--faults` selects it; remove the kinds that do \
                 not apply to this application"
            ));
        }
        if (!survey.has_work() || survey.is_unread && !self.has_seen_write)
            && self.application.file.duration.is_none()
            && survey.history.verdicts.is_empty()
        {
            report.add_doubt(
                "the workers were not seen to change what the checks read; add a `progress` command, \
                 make the work more frequent, or set a `duration` that includes it. If they read only a \
                 log of errors, any `duration` will do",
            );
        }
        if survey.history.has_leaders && self.leader_changes == 0 && report.findings.is_empty() {
            let text = "no leader changed, so failover was not tested";
            report.warnings.0.push(Warning::new("no-leader-changed", text));
        }
    }
}
