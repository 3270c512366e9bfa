//! Runs a whole test on several threads, within a time limit.

use super::artifact::TestArtifact;
use super::case::{Case, Trigger};
use super::checker::Violation;
use super::finding::finding;
use super::profile::Profile;
use super::runner::{Run, Runner, Subject};
use super::schedule::{Job, Schedule, Source};
use super::search::{Search, Twist, behaviours};
use super::shrink::{confirm, recurrence, shrink};
use super::signature::Signature;
use super::sources::with_sources;
use super::tally::Tally;
use super::{adapter_checks, boundaries, enumeration, failover, follow_up, suite};
use crate::supervision::clocks::Epoch;
use crate::wall_clock::WallClockLibrary;
use crate::{RealError, VirtualLibrary};
use locklab_scenarios_core::test_report::{Property, SCHEMA, TestFinding, TestReport};
use locklab_sim::runs_are_stopped;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The default lease, unless the adapter asks for a longer one. Many servers expire leases with a
/// granularity of half a second or more.
const MIN_DEFAULT_LEASE: Duration = Duration::from_secs(2);

const MAX_SHRINK_RUNS: u32 = 50;

/// How long shrinking may continue after the test's time is over.
const SHRINK_OVERTIME: Duration = Duration::from_secs(30);

/// Runs with a failover are expensive.
const MAX_LIMIT_SHRINK_RUNS: u32 = 6;

/// The work that is charged for a run that ended early, so that its kind is not repeated often.
const FAILED_RUN_STEPS: u64 = 100_000;

/// The settings of a test.
#[derive(Clone, Debug)]
pub struct TestOptions {
    /// The wall-clock time after which no further case is started.
    pub time: Duration,
    /// The number of cases after which no further one is started.
    pub max_runs: Option<u64>,
    /// The lease, instead of the adapter's default.
    pub lease: Option<Duration>,
    /// The number of threads.
    pub jobs: usize,
    /// The seed of the search.
    pub seed: u64,
    /// The shard, from 1, and the number of shards.
    pub shard: (u64, u64),
    /// Whether to stop at the first finding.
    pub stops_at_first: bool,
}

impl Default for TestOptions {
    fn default() -> Self {
        let time = Duration::from_secs(60);
        Self {
            time,
            max_runs: None,
            lease: None,
            jobs: 1,
            seed: 1,
            shard: (1, 1),
            stops_at_first: false,
        }
    }
}

/// Observes a test. Its methods are called from several threads.
pub trait Progress: Sync {
    /// A case has been run.
    fn ran(&self, report: &TestReport);

    /// A new bug has been found and shrunk. Returns the command that replays it.
    fn found(&self, report: &TestReport, finding: &TestFinding, artifact: &TestArtifact) -> String;

    /// A finding has gained a variant: another case that seems to have the same cause.
    fn extended(&self, _report: &TestReport, _finding: &TestFinding, _artifact: &TestArtifact) {}

    /// Whether a finding is a known one, at which the test does not stop.
    fn is_accepted(&self, _finding: &TestFinding) -> bool {
        false
    }

    /// A violation that is not a bug has been seen for the first time: a limit of the design, or the
    /// subject of a warning. Returns the command that replays it, if it was saved.
    fn noted(
        &self,
        _report: &TestReport,
        _finding: &TestFinding,
        _artifact: &TestArtifact,
    ) -> Option<String> {
        None
    }
}

struct Campaign<'a> {
    subject: Subject<'a>,
    options: &'a TestOptions,
    progress: &'a dyn Progress,
    started: Epoch,
    /// When the adapter checks ended.
    checked: Duration,
    /// Never locked while `tally` is.
    schedule: Mutex<Schedule>,
    tally: Mutex<Tally>,
}

/// Checks the adapter, and then looks for bugs in its library.
///
/// # Errors
///
/// If the servers or adapters do not start, or an adapter violates the line protocol while it is
/// checked.
pub fn test(
    library: &VirtualLibrary,
    options: &TestOptions,
    progress: &dyn Progress,
) -> Result<TestReport, RealError> {
    run(Subject::Virtual(library), options, progress)
}

/// Like [`test`], for machines without virtual time. It runs only the standard cases.
#[doc(hidden)]
pub fn test_in_wall_clock_time(
    library: &WallClockLibrary,
    options: &TestOptions,
    progress: &dyn Progress,
) -> Result<TestReport, RealError> {
    run(Subject::WallClock(library), options, progress)
}

fn run(
    subject: Subject<'_>,
    options: &TestOptions,
    progress: &dyn Progress,
) -> Result<TestReport, RealError> {
    let started = Epoch::now();
    let adapter = subject.adapter();
    let least = if adapter.lacks_lease_setting() { Duration::ZERO } else { MIN_DEFAULT_LEASE };
    let lease = options.lease.unwrap_or(adapter.about.lease.max(least));
    let profile = Profile { is_lease_chosen: options.lease.is_some(), ..subject.profile(lease)? };
    let mut runner = Runner::new(subject, profile);
    let (adapter_checks, failed_checks) = adapter_checks::run(&mut runner, lease)?;
    let is_testable = adapter_checks.iter().all(|check| !check.is_fatal);
    if is_testable && runner.profile.elects && runner.is_deterministic() {
        runner.profile.failover = failover::measure(&mut runner, lease)?;
    }
    let profile = runner.profile.clone();
    let report = TestReport {
        schema: SCHEMA.to_owned(),
        lock: subject.name(),
        library: profile.description.label(),
        declares: profile.describe(),
        lease_ms: lease.as_millis() as u64,
        shards: vec![options.shard.0],
        shard_count: options.shard.1,
        adapter_checks,
        ..TestReport::default()
    };
    let mut tally = Tally::new(report, &profile);
    let schedule = Mutex::new(schedule(subject, &profile, (options, failed_checks), &mut tally));
    let (checked, tally) = (started.elapsed(), Mutex::new(tally));
    let campaign = Campaign { subject, options, progress, started, checked, schedule, tally };
    if is_testable {
        std::thread::scope(|scope| {
            for _ in 1..options.jobs {
                scope.spawn(|| campaign.work(Runner::new(subject, profile.clone())));
            }
            campaign.work(runner);
        });
        campaign.report_gaps(&profile);
    }
    let report = campaign.tally.into_inner().unwrap_or_else(PoisonError::into_inner).report;
    Ok(TestReport {
        seconds: started.elapsed().as_secs_f64(),
        interrupted: runs_are_stopped(),
        ..report
    })
}

fn schedule(
    subject: Subject<'_>,
    profile: &Profile,
    (options, failed_checks): (&TestOptions, Vec<Case>),
    tally: &mut Tally,
) -> Schedule {
    let varies_lease = options.lease.is_none() && !profile.lacks_lease_setting;
    let mut standard = suite::cases(profile, tally.lease());
    let search = match subject {
        Subject::Virtual(_) => {
            let twists = Twist::all(profile, varies_lease);
            let search = Search::new((options.seed, options.shard.0), standard.clone(), twists);
            // They follow the cheapest cases, so that even a short test has a failover.
            let place = standard.len().min(3);
            standard.splice(place..place, failover::cases(profile, tally.lease()));
            Some(search)
        }
        Subject::WallClock(_) => {
            standard
                .retain(|it| it.faults().all(|fault| matches!(fault.trigger, Trigger::After(_))));
            None
        }
    };
    let standard = tally.own_shard([failed_checks, standard].concat());
    tally.report.suite.planned = standard.len() as u64;
    let mut schedule = Schedule::new(standard, search);
    schedule.add_follow_ups(
        Source::NameSweep,
        tally.own_shard(vec![follow_up::name_probe(tally.lease())]),
    );
    let short = follow_up::short_leases(profile, tally.lease());
    let short = tally.own_shard(short).into_iter().filter(|_| varies_lease);
    schedule.add_follow_ups(Source::ShortLease, short.collect());
    schedule
}

impl Campaign<'_> {
    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn schedule(&self) -> MutexGuard<'_, Schedule> {
        self.schedule.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn has_found_enough(&self, tally: &Tally) -> bool {
        let mut findings = tally.report.findings.iter();
        self.options.stops_at_first && findings.any(|it| !self.progress.is_accepted(it))
    }

    fn may_shrink(&self) -> bool {
        self.started.elapsed() < self.options.time.saturating_add(SHRINK_OVERTIME)
            && !runs_are_stopped()
    }

    /// The next job, or `None` if the test is over.
    fn next_job(&self, profile: &Profile) -> Option<Job> {
        let (lease, is_done) = {
            let tally = self.tally();
            (tally.lease(), self.has_found_enough(&tally))
        };
        let (mut schedule, elapsed) = (self.schedule(), self.started.elapsed());
        let runs_left = self.options.max_runs.unwrap_or(u64::MAX).saturating_sub(schedule.issued);
        let time_left = self.options.time.saturating_sub(elapsed);
        if is_done || runs_are_stopped() || runs_left == 0 || time_left.is_zero() {
            return None;
        }
        // The estimate includes the other work so far, and later standard cases are longer.
        let needed = schedule.remaining_standard_cases();
        let time_per_run = (elapsed - self.checked).div_f64(schedule.issued.max(1) as f64);
        let is_short = needed >= runs_left || time_per_run.mul_f64(needed as f64 * 3.0) > time_left;
        schedule.next(profile, lease, is_short)
    }

    fn work(&self, mut runner: Runner<'_>) {
        while let Some(job) = self.next_job(&runner.profile) {
            let result = match job {
                Job::Enumerate => self.enumerate(&mut runner),
                Job::Run(source, case) => self.run_case(&mut runner, source, case),
            };
            let mut tally = self.tally();
            if let Some(error) = result.err().filter(|_| !runs_are_stopped()) {
                tally.report.inconclusive_runs += 1;
                tally.warn(format!("a run ended early: {error}"));
            }
            self.progress.ran(&tally.report);
        }
    }

    fn run_case(
        &self,
        runner: &mut Runner<'_>,
        source: Source,
        case: Case,
    ) -> Result<(), RealError> {
        let run = runner.run(case);
        if !matches!(run, Err(RealError::Stopped)) {
            self.tally().count(source);
        }
        self.schedule()
            .charge(source, run.as_ref().map_or(FAILED_RUN_STEPS, |it| it.history.steps));
        if source == Source::ShortLease {
            let broken = run.ok().filter(follow_up::breaks_short_lease);
            return broken.map_or(Ok(()), |it| self.evaluate(runner, &it, source));
        }
        let run = run?;
        let firsts = self.tally().record(&run);
        for violation in firsts {
            self.note_limit(runner, &run, violation);
        }
        self.schedule().add_verifications(follow_up::without_excuses(&run));
        if source == Source::NameSweep {
            self.schedule().add_follow_ups(source, follow_up::name_collisions(&run));
        } else if source != Source::FollowUp && self.tally().has_new_excuse(&run) {
            let cases = follow_up::within_tolerances(&run.case);
            self.schedule().add_follow_ups(Source::FollowUp, cases);
        }
        self.evaluate(runner, &run, source)
    }

    fn enumerate(&self, runner: &mut Runner<'_>) -> Result<(), RealError> {
        let (mut baselines, lease) = (Vec::new(), self.tally().lease());
        for baseline in boundaries::baselines(&runner.profile, lease) {
            let run = runner.run(baseline.case.clone())?;
            self.evaluate(runner, &run, Source::Boundaries)?;
            baselines.push((baseline, run.history));
        }
        let cases = enumeration::cases(&runner.profile, lease, &baselines);
        let cases = self.tally().own_shard(cases);
        self.tally().report.boundaries.planned = cases.len() as u64;
        self.schedule().add_boundaries(cases);
        Ok(())
    }

    fn evaluate(
        &self,
        runner: &mut Runner<'_>,
        run: &Run,
        source: Source,
    ) -> Result<(), RealError> {
        let Some(bug) = run.verdict.bug() else {
            let behaviours = behaviours(&run.history);
            self.schedule().search.iter_mut().for_each(|it| it.observe(run, behaviours.clone()));
            return Ok(());
        };
        let mut tally = self.tally();
        if tally.recognises(&Signature::of(run, bug), source) {
            return Ok(());
        }
        let found_after = (self.started.elapsed().as_secs_f64(), tally.report.runs());
        let long_lease = tally.long_lease();
        drop(tally);
        if confirm(runner, run, long_lease)? {
            self.report(runner, (run, source), found_after);
            return Ok(());
        }
        let mut tally = self.tally();
        if source != Source::ShortLease && tally.unconfirmed(bug.property) {
            let replay = self.note(&tally.report, run, bug);
            tally.report.warnings.last_mut().into_iter().for_each(|it| *it += &replay);
        }
        Ok(())
    }

    /// Saves a violation that is not a bug. Returns the text that tells how to replay it.
    fn note(&self, report: &TestReport, run: &Run, violation: &Violation) -> String {
        let artifact = TestArtifact::new(self.subject.adapter(), report.lease_ms, run, violation);
        let replay = self.progress.noted(report, &finding(run, violation), &artifact);
        replay.map(|command| format!("; see `{command}`")).unwrap_or_default()
    }

    /// Saves the first run that shows a limit. One that other servers would not have is shrunk.
    fn note_limit(&self, runner: &mut Runner<'_>, run: &Run, violation: &Violation) {
        let shrinks = runner.is_deterministic()
            && violation.property == Property::MutualExclusion
            && violation.excuse.is_some_and(|it| it.concerns_deployment())
            && (run.case.faults().count() > 1 || run.case.sessions.len() > 2);
        let mut budget = 0..if shrinks { MAX_LIMIT_SHRINK_RUNS } else { 0 };
        let lease = self.tally().lease();
        let smaller = shrink(runner, (run, violation, lease), &mut || {
            budget.next().is_some() && self.may_shrink()
        });
        let smaller = smaller.as_ref().and_then(|it| Some((it, recurrence(it, violation)?)));
        let (run, violation) = smaller.unwrap_or((run, violation));
        let report = &mut self.tally().report;
        let replay = self.note(report, run, violation);
        let assumption = violation.excuse.map(|it| it.describe());
        let mut limits = report.design_limits.iter_mut();
        let limit = limits
            .find(|it| it.guarantee == violation.property && Some(&*it.assumption) == assumption);
        limit.into_iter().for_each(|limit| limit.example = violation.summary.clone() + &replay);
    }

    /// Shrinks a confirmed bug, checks that it replays, and adds it to the report.
    fn report(
        &self,
        runner: &mut Runner<'_>,
        (run, source): (&Run, Source),
        found_after: (f64, u64),
    ) {
        let (lease, long_lease) = {
            let tally = self.tally();
            (tally.lease(), tally.long_lease())
        };
        let is_deterministic = runner.is_deterministic();
        let mut budget = 0..if is_deterministic { MAX_SHRINK_RUNS } else { 0 };
        let Some(bug) = run.verdict.bug() else { return };
        let smaller =
            shrink(runner, (run, bug, lease), &mut || budget.next().is_some() && self.may_shrink());
        // Shrinking must not turn the bug into an effect of the short lease.
        let smaller = smaller.filter(|it| confirm(runner, it, long_lease).unwrap_or(false));
        let run = smaller.as_ref().unwrap_or(run);
        let Some(bug) = run.verdict.bug() else { return };
        let mut repeats = || {
            runner
                .run(run.case.clone())
                .map_or(runs_are_stopped(), |it| it.history.hash == run.history.hash)
        };
        let finding = TestFinding {
            found_after_seconds: found_after.0,
            found_after_runs: found_after.1,
            reproducible: is_deterministic && repeats(),
            ..finding(&with_sources(runner, run), bug)
        };
        let signature = Signature::of(run, bug);
        let finding = signature.sign(finding, source.is_systematic());
        let (mut tally, is_accepted) = (self.tally(), self.progress.is_accepted(&finding));
        let artifact = TestArtifact::new(self.subject.adapter(), tally.report.lease_ms, run, bug);
        let known = tally.report.findings.len();
        let Some((at, artifact)) = tally.add_bug(signature, finding, (artifact, is_accepted))
        else {
            return;
        };
        let report = &mut tally.report;
        if at < known {
            return self.progress.extended(report, &report.findings[at], &artifact);
        }
        report.findings[at].replay = self.progress.found(report, &report.findings[at], &artifact);
    }

    /// Warns of the kinds of case that the test did not reach.
    fn report_gaps(&self, profile: &Profile) {
        let unreached = self
            .schedule()
            .search
            .as_ref()
            .map(|it| Vec::from_iter(it.unreached().map(Twist::describe)));
        let mut tally = self.tally();
        if self.has_found_enough(&tally) {
            return;
        }
        let gap = match unreached {
            None => Some(
                "in wall-clock time, faults at message boundaries, the search, shrinking and replay are omitted".to_owned(),
            ),
            Some(kinds) if !kinds.is_empty() => Some(format!("the search did not reach {}", kinds.join(", "))),
            Some(_) => None,
        };
        tally.report.warnings.extend(gap);
        if profile.elects {
            match tally.leader_changes {
                0 => tally
                    .report
                    .warnings
                    .push("the leader never changed, so failover was not tested".to_owned()),
                count => {
                    tally.report.declares.push(format!("tested through {count} leader changes"))
                }
            }
        }
    }
}
