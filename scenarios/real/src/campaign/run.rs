//! Runs a workload on several threads.

use super::budget::Budget;
use super::findings::{Cause, Finding, Findings};
use super::schedule::{FAILED_RUN_STEPS, Job, Schedule, Source};
use super::shrink::{Shrinker, Shrunk};
use super::tally::Tally;
use super::workload::{Case, Observer, Runner, Witness, Workload};
use locklab_driver::RealError;
use locklab_sim::runs_are_stopped;
use locklab_test_report::{SCHEMA, TestFinding, TestReport, Warning};
use std::path::PathBuf;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// How often a random case is drawn again because it has the faults of a known bug.
const REDRAWS: usize = 4;

/// What a workload has prepared.
pub(crate) struct Plan<R: Runner, W: Workload<R>> {
    pub(crate) workload: W,
    /// The standard and enumerated cases of all shards.
    pub(crate) jobs: Vec<Job<R::Case, W::Purpose>>,
    /// A standard case that the preparation has already run.
    pub(crate) first: Option<R::Run>,
    /// Completes the sentence "The standard cases ...".
    pub(crate) claim: Option<String>,
}

struct State<R: Runner, W: Workload<R>> {
    workload: W,
    schedule: Schedule<R::Case, W::Purpose>,
    findings: Findings<R>,
    tally: Tally,
    /// The number of cases that have been started.
    issued: u64,
    /// The number of standard cases that are running, and may lead to further ones.
    running: usize,
}

struct Campaign<'a, R: Runner, W: Workload<R>> {
    budget: &'a Budget<'a>,
    observer: &'a dyn Observer<R::Artifact>,
    state: Mutex<State<R, W>>,
    has_run: Condvar,
}

/// Counts a standard case as running until it is dropped, even by a panic.
struct Running<'a, 'b, R: Runner, W: Workload<R>>(&'a Campaign<'b, R, W>);

impl<R: Runner, W: Workload<R>> Drop for Running<'_, '_, R, W> {
    fn drop(&mut self) {
        self.0.state().running -= 1;
        self.0.has_run.notify_all();
    }
}

/// Fills in what every report has.
pub(crate) fn stamp(report: TestReport, budget: &Budget<'_>) -> TestReport {
    TestReport {
        schema: SCHEMA.to_owned(),
        shards: vec![budget.options.shard.0],
        shard_count: budget.options.shard.1,
        seconds: budget.elapsed().as_secs_f64(),
        interrupted: runs_are_stopped(),
        ..report
    }
}

/// The result of a test whose preparation failed, perhaps because its time was over.
pub(crate) fn unprepared(
    error: RealError,
    mut report: TestReport,
    budget: &Budget<'_>,
) -> Result<TestReport, RealError> {
    if runs_are_stopped() || !budget.is_interrupted() {
        return Err(error);
    }
    report.add_doubt("its time ended before the first case; raise `--time`");
    Ok(stamp(report, budget))
}

/// Runs a plan, and completes a report that names what is tested.
/// `runner` serves this thread, and `new_runner` is called on each other one.
pub(crate) fn run<R: Runner, W: Workload<R>>(
    Plan { mut workload, jobs, first, claim }: Plan<R, W>,
    report: TestReport,
    mut runner: R,
    new_runner: impl Fn() -> R + Sync,
    budget: &Budget<'_>,
    observer: &dyn Observer<R::Artifact>,
) -> TestReport {
    let (shard, shards) = budget.options.shard;
    let schedule = Schedule::new(jobs, shard, shards, W::GUESSES);
    let (mut tally, issued) = (Tally::new(stamp(report, budget)), u64::from(first.is_some()));
    tally.report.suite.planned = schedule.remaining(Source::Standard) + issued;
    tally.report.boundaries.planned = schedule.remaining(Source::Enumerated);
    schedule.jobs().for_each(|job| workload.queued(job.purpose));
    workload.news().iter().for_each(|line| observer.tell(line));
    let state = Mutex::new(State {
        workload,
        schedule,
        findings: Findings::new(),
        tally,
        issued,
        running: 0,
    });
    let campaign = Campaign { budget, observer, state, has_run: Condvar::new() };
    if let Some(run) = first {
        campaign.evaluate(&mut runner, Source::Standard.job(R::summary(&run).case.clone()), &run);
    }
    std::thread::scope(|scope| {
        for _ in 1..budget.options.jobs {
            scope.spawn(|| campaign.work(new_runner()));
        }
        campaign.work(runner);
    });
    let has_stopped_early = campaign.has_found_enough(&campaign.state());
    let State { workload, schedule, mut tally, .. } =
        campaign.state.into_inner().unwrap_or_else(PoisonError::into_inner);
    tally.warn_of_unreported();
    tally.report.sort_findings();
    if has_stopped_early {
        return stamp(tally.report, budget);
    }
    tally.unverified += schedule.remaining(Source::Verification);
    let mut report = tally.into_report(claim);
    workload.finish(&mut report);
    stamp(report, budget)
}

impl<R: Runner, W: Workload<R>> Campaign<'_, R, W> {
    fn state(&self) -> MutexGuard<'_, State<R, W>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn has_found_enough(&self, state: &State<R, W>) -> bool {
        let is_last = self.budget.options.stops_at_first;
        state.findings.has_unaccepted()
            && (is_last || state.workload.is_exhausted(&state.tally.report))
    }

    /// The next job, or `None` if the test is over.
    fn next_job(&self) -> Option<Job<R::Case, W::Purpose>> {
        let mut guard = self.state();
        loop {
            // An excuse that has not been tested proves as little as a case that has not run.
            let [standard, excuses] =
                [Source::Standard, Source::Verification].map(|it| guard.schedule.remaining(it));
            let is_standard = standard + excuses > 0;
            // Even the last run can add an excuse, so only the time limits their tests.
            let issued = if standard == 0 && excuses > 0 { 0 } else { guard.issued };
            if self.has_found_enough(&guard) {
                return None;
            } else if self.budget.allows(issued, is_standard) {
                break;
            } else if guard.running == 0 || !self.budget.allows(guard.issued, true) {
                return None;
            }
            guard = self.has_run.wait(guard).unwrap_or_else(PoisonError::into_inner);
        }
        let state = &mut *guard;
        let mut job = state.schedule.next().or_else(|| {
            let draws = std::iter::from_fn(|| state.workload.random());
            let (_, (purpose, case)) = draws.enumerate().find(|(draw, (_, case))| {
                *draw == REDRAWS || !state.findings.is_repeated_by(case)
            })?;
            Some(Job { purpose, ..Source::Random.job(case) })
        })?;
        state.workload.adapt(&mut job.case);
        state.issued += 1;
        state.running += usize::from(job.source == Source::Standard);
        Some(job)
    }

    fn work(&self, mut runner: R) {
        while let Some(job) = self.next_job() {
            let _running = (job.source == Source::Standard).then(|| Running(self));
            match runner.run(job.case.clone()) {
                Ok(run) => self.evaluate(&mut runner, job, &run),
                Err(_) if self.budget.is_interrupted() => {
                    self.state().tally.unverified += u64::from(job.source == Source::Verification);
                }
                Err(error) => {
                    let unfinished = runner.unfinished().map(|it| runner.describe(&it));
                    self.record_error(job, &error, unfinished);
                }
            }
            let news = self.state().workload.news();
            news.iter().for_each(|line| self.observer.tell(line));
            self.observer.ran(&self.state().tally.report);
        }
    }

    fn record_error(
        &self,
        job: Job<R::Case, W::Purpose>,
        error: &RealError,
        unfinished: Option<(TestFinding, R::Artifact)>,
    ) {
        let State { workload, schedule, tally, .. } = &mut *self.state();
        tally.missed_steps.extend(job.step);
        match job.source {
            Source::Standard => {
                tally.report.add_doubt("a standard case ended early; see the warning");
            }
            Source::Verification => {
                tally.report.add_doubt("the test of an excuse ended early; see the warning");
            }
            source => tally.count(source),
        }
        if !workload.ended_early(job.purpose) {
            schedule.charge(job.source, FAILED_RUN_STEPS);
            let first = unfinished.filter(|_| tally.report.inconclusive_runs == 0);
            let replay = first.and_then(|it| self.observer.save_note(&tally.report, &it.0, &it.1));
            tally.ended_early(error);
            if let Some(command) = replay {
                let text = format!("to repeat the run that ended early: `{command}`");
                tally.warn(Warning::new("to-repeat-the-run-that", text));
            }
        }
    }

    fn evaluate(&self, runner: &mut R, mut job: Job<R::Case, W::Purpose>, run: &R::Run) {
        let (bugs, notes) = {
            let State { workload, schedule, tally, .. } = &mut *self.state();
            let (summary, faults) = (R::summary(run), job.case.actions().len());
            let exercised =
                Vec::from_iter(tally.report.guarantees.iter().map(|it| it.exercised_runs));
            let seen = workload.observe(job.purpose, run, tally);
            schedule.charge(job.source, summary.steps);
            for job in seen.follow_ups {
                workload.queued(job.purpose);
                schedule.add(job);
            }
            // A random case is as good as any other while one of its faults has an effect.
            let needed = if job.source.is_systematic() { faults } else { faults.min(1) };
            if summary.effective_faults >= needed || !seen.bugs.is_empty() {
                tally.count(job.source);
            } else {
                let rows = tally.report.guarantees.iter_mut().zip(exercised);
                rows.for_each(|(row, runs)| row.exercised_runs = runs);
                tally.count_miss(job.source);
                tally.missed_steps.extend(job.step.take());
            }
            (seen.bugs, seen.notes)
        };
        if self.has_found_enough(&self.state()) {
            return;
        }
        for violation in bugs {
            self.investigate(runner, &job, Witness { run: run.clone(), violation });
        }
        for (violation, runs) in notes {
            let (witness, mut runs) = (Witness { run: run.clone(), violation }, 0..runs);
            let witness = Shrinker::new(runner, witness, &mut || runs.next().is_some()).simplest();
            self.note(runner, &witness);
        }
    }

    /// Saves and reports a violation that is not a bug.
    fn note(&self, runner: &R, witness: &Witness<R>) {
        let (finding, artifact) = runner.describe(witness);
        let State { workload, tally, .. } = &mut *self.state();
        let replay = self.observer.save_note(&tally.report, &finding, &artifact);
        let see = replay.map(|command| format!("; see `{command}`")).unwrap_or_default();
        workload.report_note(witness, &see, tally);
    }

    /// Counts a violation as an occurrence of a known bug, dismisses it, or reports it.
    fn investigate(&self, runner: &mut R, job: &Job<R::Case, W::Purpose>, witness: Witness<R>) {
        let (cause, mut state) = (R::cause(&witness), self.state());
        if state.findings.pending.contains(&cause) {
            return;
        }
        if let Some(position) = state.findings.recognise(&cause, job.source) {
            state.tally.report.findings[position].occurrences += 1;
            return;
        }
        let is_new = state.findings.explanation(&cause).is_none();
        let found_after = (self.budget.elapsed().as_secs_f64(), state.tally.report.runs());
        drop(state);
        let confirmed = match runner.confirm(witness.clone()) {
            Ok(Some(bug)) if is_new => runner.confirm_as_new(bug),
            other => other,
        };
        match confirmed {
            Ok(Some(bug)) => {
                if self.state().findings.pending.insert(cause.clone()) {
                    let saved = is_new.then(|| self.announce(runner, &bug)).flatten();
                    match self.report(runner, bug, job.source, found_after) {
                        Ok(true) => {}
                        Ok(false) => self.dismiss(runner, job.purpose, &witness),
                        Err(error) => self.doubt(runner, &witness, &error),
                    }
                    saved.iter().for_each(|it| self.observer.remove_unshrunk(it));
                    self.state().findings.pending.remove(&cause);
                }
            }
            Ok(None) => self.dismiss(runner, job.purpose, &witness),
            Err(error) if is_new => self.doubt(runner, &witness, &error),
            Err(_) => {}
        }
    }

    fn dismiss(&self, runner: &R, purpose: W::Purpose, witness: &Witness<R>) {
        let is_worth_saving = {
            let State { workload, tally, .. } = &mut *self.state();
            workload.dismiss(purpose, &witness.violation, tally)
        };
        is_worth_saving.then(|| self.note(runner, witness));
    }

    /// A test that has seen an unexplained violation must not pass.
    fn doubt(&self, runner: &R, witness: &Witness<R>, error: &RealError) {
        let summary = runner.describe(witness).0.description();
        let doubt = format!("a violation could not be confirmed ({error}): {summary}");
        self.state().tally.report.add_doubt(&doubt);
    }

    fn announce(&self, runner: &R, bug: &Witness<R>) -> Option<PathBuf> {
        let (finding, artifact) = runner.describe(bug);
        let saved = self.observer.save_unshrunk(&self.state().tally.report, &finding, &artifact);
        self.observer.confirmed(&finding);
        saved
    }

    /// Shrinks a confirmed bug, checks that it replays, and adds it to the report. Returns false if it
    /// belongs to no known finding, and fails the test for a new one.
    fn report(
        &self,
        runner: &mut R,
        bug: Witness<R>,
        source: Source,
        found_after: (f64, u64),
    ) -> Result<bool, RealError> {
        let mut may_continue = self.budget.for_shrinking();
        let mut shrinker = Shrinker::new(runner, bug.clone(), &mut may_continue);
        let simplest = shrinker.simplest();
        let (cause, is_simplest) = (R::cause(&simplest), !shrinker.is_cut_short);
        // The case may still have faults that it does not need, so its signature would be wrong.
        let is_unsettled = self.budget.is_interrupted() && !source.is_systematic();
        if is_unsettled && self.state().findings.is_like_known(&cause) {
            return Ok(true);
        }
        let (mut text, mut artifact) = shrinker.runner.describe(&simplest);
        let is_exact = source.is_systematic() && is_simplest;
        cause.sign(&mut text, is_exact);
        let is_accepted = self.observer.is_accepted(&text);
        let case = simplest.case().clone();
        // A variant adds only one line to its finding, which is not worth further runs.
        let is_new = self.state().findings.group_for(&cause, is_accepted).is_none();
        if is_new {
            if shrinker.runner.confirm_as_new(bug)?.is_none() {
                return Ok(false);
            }
            let shortest = if is_accepted { simplest.clone() } else { shrinker.shortest() };
            let is_cut_short = shrinker.is_cut_short;
            let reproducible = runner.is_deterministic()
                && runner.run(shortest.case().clone()).map_or(self.budget.is_interrupted(), |it| {
                    R::summary(&it).hash == R::summary(&shortest.run).hash
                });
            (text, artifact) = runner.explain(&Shrunk { simplest, shortest });
            cause.sign(&mut text, is_exact);
            text.reproducible = reproducible;
            let warning = "shrinking was cut short, so a smaller fault may be enough";
            let warning = Warning::new("shrinking-was-cut-short", warning);
            is_cut_short.then(|| self.state().tally.warn(warning));
        }
        (text.found_after_seconds, text.found_after_runs) = found_after;
        let State { findings, tally: Tally { report, .. }, .. } = &mut *self.state();
        let finding = Finding { cause, case, artifact, is_accepted };
        if let Some((position, artifact)) = findings.add(finding, text, &mut report.findings) {
            report.findings[position].replay = self.observer.save(report, position, artifact);
        }
        Ok(true)
    }
}
