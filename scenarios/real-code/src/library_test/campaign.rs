//! Runs a whole test on several threads, within a time limit.

use super::artifact::{TestArtifact, fault_kinds, finding};
use super::runner::{Run, Runner};
use super::search::{Search, behaviours};
use super::shrink::{confirm, shrink};
use super::tally::{Job, Tally};
use super::{adapter_checks, boundaries, suite};
use crate::supervision::clocks::Epoch;
use crate::{RealError, VirtualLibrary};
use locklab_scenarios_core::test_report::{SCHEMA, TestFinding, TestReport};
use locklab_sim::runs_are_stopped;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The default lease, unless the adapter asks for a longer one. Many servers expire leases with a
/// granularity of half a second or more.
const MIN_DEFAULT_LEASE: Duration = Duration::from_secs(2);

const MAX_SHRINK_RUNS: u32 = 40;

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
}

struct Campaign<'a> {
    library: &'a VirtualLibrary,
    options: &'a TestOptions,
    progress: &'a dyn Progress,
    started: Epoch,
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
    let started = Epoch::now();
    let lease = options.lease.unwrap_or(library.adapter().about.lease.max(MIN_DEFAULT_LEASE));
    let mut runner = Runner::start(library, lease)?;
    let adapter_checks = adapter_checks::run(&mut runner, lease)?;
    let profile = runner.profile.clone();
    let is_testable = adapter_checks.iter().all(|check| !check.is_fatal);
    let report = TestReport {
        schema: SCHEMA.to_owned(),
        lock: library.name().to_owned(),
        library: profile.description.label(),
        declares: profile.describe(),
        lease_ms: lease.as_millis() as u64,
        shards: vec![options.shard.0],
        shard_count: options.shard.1,
        adapter_checks,
        ..TestReport::default()
    };
    let search = Search::new(options.seed, options.shard.0);
    let tally = Mutex::new(Tally::new(report, &profile, suite::cases(&profile, lease), search));
    let campaign = Campaign { library, options, progress, started, tally };
    if is_testable {
        std::thread::scope(|scope| {
            for _ in 1..options.jobs {
                scope.spawn(|| campaign.work(Runner::new(library, profile.clone())));
            }
            campaign.work(runner);
        });
    }
    let report = campaign.tally.into_inner().unwrap_or_else(PoisonError::into_inner).report;
    Ok(TestReport {
        seconds: started.elapsed().as_secs_f64(),
        interrupted: runs_are_stopped(),
        ..report
    })
}

impl Campaign<'_> {
    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_over(&self) -> bool {
        let report = &self.tally().report;
        runs_are_stopped()
            || self.started.elapsed() >= self.options.time
            || self.options.max_runs.is_some_and(|max| report.runs() >= max)
            || self.options.stops_at_first && !report.findings.is_empty()
    }

    fn work(&self, mut runner: Runner<'_>) {
        while !self.is_over() {
            let job = self.tally().next_job(&runner.profile);
            let result = match job {
                Job::Enumerate(lease) => self.enumerate(&mut runner, lease),
                Job::Run(stage, case) => {
                    let run = runner.run(case);
                    if !matches!(run, Err(RealError::Stopped)) {
                        self.tally().count(stage);
                    }
                    run.and_then(|run| {
                        self.tally().record(&run);
                        self.evaluate(&mut runner, &run)
                    })
                }
            };
            let mut tally = self.tally();
            if let Some(error) = result.err().filter(|_| !runs_are_stopped()) {
                tally.report.inconclusive_runs += 1;
                tally.warn(format!("a run ended early: {error}"));
            }
            self.progress.ran(&tally.report);
        }
    }

    fn enumerate(&self, runner: &mut Runner<'_>, lease: Duration) -> Result<(), RealError> {
        let mut baselines = Vec::new();
        for baseline in boundaries::baselines(&runner.profile, lease) {
            let run = runner.run(baseline.case.clone())?;
            self.evaluate(runner, &run)?;
            baselines.push((baseline, run.history));
        }
        self.tally().queue_boundaries(boundaries::cases(&runner.profile, &baselines));
        Ok(())
    }

    fn evaluate(&self, runner: &mut Runner<'_>, run: &Run) -> Result<(), RealError> {
        let behaviours = behaviours(&run.history);
        let mut tally = self.tally();
        let Some(bug) = run.verdict.bug() else {
            tally.search.observe(&run.case, behaviours);
            return Ok(());
        };
        let faults = fault_kinds(run);
        let mut known = tally.report.findings.iter_mut();
        if let Some(known) = known.find(|it| it.explains(bug.property, &faults)) {
            known.occurrences += 1;
            return Ok(());
        }
        let found_after = (self.started.elapsed().as_secs_f64(), tally.report.runs());
        let has_long_lease = run.case.lease() >= tally.long_lease();
        drop(tally);
        if has_long_lease || confirm(runner, run)? {
            self.report(runner, run, found_after, has_long_lease);
        } else {
            self.tally().unconfirmed(bug.property);
        }
        Ok(())
    }

    /// Shrinks a confirmed bug, checks that it replays, and adds it to the report.
    fn report(
        &self,
        runner: &mut Runner<'_>,
        run: &Run,
        found_after: (f64, u64),
        has_long_lease: bool,
    ) {
        let mut budget = 0..MAX_SHRINK_RUNS;
        let smaller = shrink(runner, run, &mut || budget.next().is_some() && !runs_are_stopped());
        // Shrinking must not turn the bug into an effect of the short lease.
        let smaller = smaller.filter(|it| has_long_lease || confirm(runner, it).unwrap_or(false));
        let run = smaller.as_ref().unwrap_or(run);
        let Some(bug) = run.verdict.bug() else { return };
        let repeated = runner.run(run.case.clone());
        let finding = TestFinding {
            found_after_seconds: found_after.0,
            found_after_runs: found_after.1,
            reproducible: repeated
                .map_or(runs_are_stopped(), |it| it.history.hash == run.history.hash),
            ..finding(run, bug)
        };
        let report = &mut self.tally().report;
        if report.add_finding(finding.clone()) {
            let artifact = TestArtifact::new(self.library, run, bug.property);
            let replay = self.progress.found(report, &finding, &artifact);
            report.findings.last_mut().into_iter().for_each(|it| it.replay.clone_from(&replay));
        }
    }
}
