//! Runs a whole test of an application on several threads, within a time limit.

use super::application::Application;
use super::artifact::ApplicationArtifact;
use super::baseline::{baseline, diagnose};
use super::case::{Case, Fault, KINDS, MAX_EXTRA_ATTEMPTS, MAX_SIZE, seconds};
use super::config::PROGRESS;
use super::driver::Mode;
use super::outcome::Verdict;
use super::plan::{Search, single_faults};
use super::runner::{Run, Runner};
use super::shrink::shrink;
use super::story::{finding, guarantee};
use super::survey::Survey;
use crate::RealError;
use crate::library_test::TestOptions;
use crate::supervision::clocks::Epoch;
use locklab_scenarios_core::search::shape;
use locklab_scenarios_core::test_report::{AdapterCheckRow, SCHEMA, TestFinding, TestReport};
use locklab_sim::runs_are_stopped;
use std::collections::{BTreeSet, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

const MAX_SHRINK_RUNS: u32 = 40;

/// Shrinking may go on after the time limit until it has had this many runs.
const MIN_SHRINK_RUNS: u32 = 8;

const MAX_WARNINGS: usize = 10;

/// Once the standard cases are done, one run in this many is random, even while single faults remain.
const RANDOM_SHARE: u64 = 4;

/// Observes a test. Its methods are called from several threads.
pub trait Observer: Sync {
    /// A case has been run.
    fn ran(&self, report: &TestReport);

    /// A check has been violated for the first time, and its run is about to be shrunk.
    fn shrinks(&self, _check: &str) {}

    /// Saves a shrunk finding, and returns the command that replays it.
    fn found(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &ApplicationArtifact,
    ) -> String;

    /// Saves a run in which a check could not run, and returns the command that replays it.
    fn undecided(&self, report: &TestReport, artifact: &ApplicationArtifact) -> String;
}

#[derive(Clone, Copy)]
enum Source {
    Standard,
    Boundary,
    Search,
}

struct State {
    report: TestReport,
    /// The remaining standard cases, and the remaining other single faults.
    queues: [VecDeque<Case>; 2],
    search: Search,
    issued: u64,
    /// The checks whose violation has been reported, or is being shrunk.
    violated: BTreeSet<String>,
    leader_changes: u64,
    /// Whether an invariant has been seen to fail on work in progress.
    has_flickered: bool,
    /// Whether a run has looked for that.
    is_sampled: bool,
}

struct Campaign<'a> {
    application: &'a Application,
    options: &'a TestOptions,
    observer: &'a dyn Observer,
    started: Epoch,
    survey: Survey,
    standard: Vec<Case>,
    state: Mutex<State>,
}

/// Looks for faults that violate the application's invariants. It ends early once all are violated.
///
/// # Errors
///
/// If the servers or workers do not start, or `setup` fails.
pub fn test(
    application: &Application,
    options: &TestOptions,
    observer: &dyn Observer,
) -> Result<TestReport, RealError> {
    let (started, mut runner) = (Epoch::now(), Runner::new(application));
    let mut survey = Survey::take(&mut runner, options.seed)?;
    let baseline = baseline(&mut runner, &mut survey)?;
    let problem = diagnose(&mut runner, &survey, &baseline)?;
    let [standard, others] = single_faults(application, &survey);
    let (shard, shard_count) = options.shard;
    let queues = [&standard, &others].map(|all| {
        let own = all.iter().skip(shard as usize - 1).step_by(shard_count as usize);
        VecDeque::from_iter(own.filter(|_| problem.is_none()).cloned())
    });
    let mut report = TestReport {
        schema: SCHEMA.to_owned(),
        lock: format!("{}@{}", application.name(), application.servers),
        library: application.name(),
        shards: vec![shard],
        shard_count,
        warnings: Vec::from_iter(application.slowness.get().map(|it| (*it).to_owned())),
        ..TestReport::default()
    };
    (report.suite.planned, report.boundaries.planned) =
        (1 + queues[0].len() as u64, queues[1].len() as u64);
    let declared = application.file.invariants.iter().map(|it| &*it.name);
    let declared = declared.chain(application.file.progress.as_ref().map(|_| PROGRESS));
    declared.for_each(|name| report.count_check((name, guarantee(name)), 0));
    let search = Search::new(application, &survey, (options.seed, shard));
    let state = Mutex::new(State {
        report,
        queues,
        search,
        issued: 1,
        violated: BTreeSet::new(),
        leader_changes: 0,
        has_flickered: false,
        is_sampled: false,
    });
    let campaign = Campaign { application, options, observer, started, survey, standard, state };
    match problem {
        Some(problem) => {
            campaign.state().report.adapter_checks.push(doubt("the application works", problem))
        }
        None => {
            let baseline = campaign.confirm(&mut runner, baseline)?;
            campaign.evaluate(&mut runner, Source::Standard, &baseline);
            std::thread::scope(|scope| {
                for _ in 1..options.jobs {
                    scope.spawn(|| campaign.work(Runner::new(application)));
                }
                campaign.work(runner);
            });
        }
    }
    Ok(campaign.finish())
}

fn doubt(name: &str, problem: String) -> AdapterCheckRow {
    AdapterCheckRow { name: name.to_owned(), problem: Some(problem), is_fatal: false }
}

impl Campaign<'_> {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_over(&self, state: &State) -> bool {
        let has_found_all = state.report.declares.iter().all(|name| state.violated.contains(name));
        !state.violated.is_empty() && (has_found_all || self.options.stops_at_first)
            || runs_are_stopped()
            || self.options.max_runs.is_some_and(|limit| state.issued >= limit)
            || self.started.elapsed() >= self.options.time
    }

    fn next_case(&self) -> Option<(Source, Case)> {
        let state = &mut *self.state();
        if self.is_over(state) {
            return None;
        }
        state.issued += 1;
        let [standard, others] = &mut state.queues;
        let standard = standard.pop_front().map(|case| (Source::Standard, case));
        let is_random = state.issued.is_multiple_of(RANDOM_SHARE);
        let single =
            standard.or_else(|| Some((Source::Boundary, others.pop_front_if(|_| !is_random)?)));
        let (source, case) = single
            .unwrap_or_else(|| (Source::Search, state.search.next(self.application, &self.survey)));
        let extra_attempts = if state.has_flickered { MAX_EXTRA_ATTEMPTS } else { 0 };
        Some((source, Case { extra_attempts, ..case }))
    }

    fn work(&self, mut runner: Runner<'_>) {
        while let Some((source, case)) = self.next_case() {
            match runner.run(case, Mode::Full).and_then(|run| self.confirm(&mut runner, run)) {
                Ok(run) => self.evaluate(&mut runner, source, &run),
                Err(_) if runs_are_stopped() => {}
                Err(error) => {
                    let (report, warning) =
                        (&mut self.state().report, format!("a run ended early: {error}"));
                    count(report, source);
                    report.inconclusive_runs += 1;
                    if report.warnings.len() < MAX_WARNINGS
                        && report.warnings.iter().all(|it| shape(it) != shape(&warning))
                    {
                        report.warnings.push(warning);
                    }
                }
            }
            self.observer.ran(&self.state().report);
        }
    }

    /// Repeats a violating run with more attempts, if an invariant sometimes fails without faults.
    fn confirm(&self, runner: &mut Runner<'_>, run: Run) -> Result<Run, RealError> {
        let mut invariants = self.application.file.invariants.iter();
        if run.case.extra_attempts > 0
            || invariants.all(|it| run.history.violation(&it.name).is_none())
        {
            return Ok(run);
        }
        if !self.state().is_sampled {
            let sample = runner.run(self.survey.base.clone(), Mode::Sample)?;
            let mut state = self.state();
            state.has_flickered |= sample.history.has_flickered;
            state.is_sampled = true;
        }
        if !self.state().has_flickered {
            return Ok(run);
        }
        runner.run(Case { extra_attempts: MAX_EXTRA_ATTEMPTS, ..run.case }, Mode::Full)
    }

    fn evaluate(&self, runner: &mut Runner<'_>, source: Source, run: &Run) {
        let (mut state, mut new) = (self.state(), Vec::new());
        count(&mut state.report, source);
        state.leader_changes += run.history.leader_changes;
        state.has_flickered |= run.history.has_flickered;
        for (name, (_, verdict)) in &run.history.verdicts {
            state.report.count_check((name, guarantee(name)), u64::from(*verdict == Verdict::Held));
            match verdict {
                Verdict::Violated(_) if state.violated.insert(name.clone()) => new.push(name),
                Verdict::Violated(_) => {
                    let known = state.report.findings.iter_mut().filter(|it| it.is_of_check(name));
                    known.for_each(|finding| finding.occurrences += 1);
                }
                Verdict::Failed(why) if state.report.adapter_checks.is_empty() => {
                    let replay = self
                        .observer
                        .undecided(&state.report, &ApplicationArtifact::new(run, name));
                    let faults =
                        Vec::from_iter(run.case.faults.iter().map(Fault::describe)).join(" and ");
                    let after = if faults.is_empty() { faults } else { format!(" after {faults}") };
                    let problem =
                        format!("the check {name:?} could not run{after}: {why}; see `{replay}`");
                    state.report.adapter_checks.push(doubt("every check runs", problem));
                }
                _ => {}
            }
        }
        if run.history.verdicts.values().all(|it| !matches!(it.1, Verdict::Violated(_))) {
            state.search.observe(self.application, run);
        }
        let found_after = (self.started.elapsed().as_secs_f64(), state.report.runs());
        drop(state);
        new.into_iter().for_each(|name| self.report(runner, (run, name), found_after));
    }

    /// Shrinks a violation, checks that it replays, and adds it to the report.
    fn report(&self, runner: &mut Runner<'_>, (run, name): (&Run, &str), found_after: (f64, u64)) {
        self.observer.shrinks(name);
        let (mut runs, mut is_cut_short) = (0..MAX_SHRINK_RUNS, false);
        let mut may_continue = || {
            let has_time = self.started.elapsed() < self.options.time;
            is_cut_short |= runs.next().is_none_or(|it| !has_time && it >= MIN_SHRINK_RUNS)
                || runs_are_stopped();
            !is_cut_short
        };
        let run = shrink(runner, (run, name), &self.standard, &mut may_continue);
        let Some(finding) = finding(self.application, &run, name) else { return };
        let again = runner.run(run.case.clone(), Mode::Full);
        let mut finding = TestFinding {
            found_after_seconds: found_after.0,
            found_after_runs: found_after.1,
            reproducible: again
                .map_or(runs_are_stopped(), |it| it.history.hash == run.history.hash),
            ..finding
        };
        let report = &mut self.state().report;
        report.warnings.extend(is_cut_short.then(|| {
            format!("shrinking was cut short, so a smaller fault may also violate {name:?}")
        }));
        finding.replay =
            self.observer.found(report, &finding, &ApplicationArtifact::new(&run, name));
        report.findings.push(finding);
    }

    /// Adds what limits the result.
    fn finish(self) -> TestReport {
        let State { mut report, leader_changes, .. } =
            self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        let file = &self.application.file;
        let limits = KINDS.into_iter().filter_map(|kind| match file.limit(kind) {
            None => Some(format!("no {kind} faults")),
            Some(MAX_SIZE) => None,
            Some(limit) => Some(format!("{kind} faults of at most {}", seconds(limit))),
        });
        let limits = Vec::from_iter(limits).join(", ");
        report.warnings.extend(
            (!limits.is_empty())
                .then(|| format!("the faults are limited, as `[faults]` states: {limits}")),
        );
        if self.survey.history.has_leaders && leader_changes == 0 && report.findings.is_empty() {
            report.warnings.push("no leader changed, so failover was not tested".to_owned());
        }
        TestReport {
            seconds: self.started.elapsed().as_secs_f64(),
            interrupted: runs_are_stopped(),
            ..report
        }
    }
}

fn count(report: &mut TestReport, source: Source) {
    *match source {
        Source::Standard => &mut report.suite.done,
        Source::Boundary => &mut report.boundaries.done,
        Source::Search => &mut report.search_runs,
    } += 1;
}
