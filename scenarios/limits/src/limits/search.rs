//! Runs trials, and bisects between the sizes that are tolerated and those that are not.

use super::answer::{Baseline, Limit, NotTested, Witness};
use super::cycle::Cycle;
use super::environment::delay_range;
use super::plan::{Planner, Position, whole_millis};
use super::trial::{Injection, MAX_TIME, ROLLOUT_EVERY, START, Timing, Trial};
use super::{Conditions, Hazard};
use locklab_contract::contract::{Guarantee, Promise, Semantics};
use locklab_contract::text::parse_duration;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::promise;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{Scenario, TIMEOUT_SETTINGS};
use locklab_sim::{Recording, RunOutcome};
use serde_json::{Map, Value};
use std::ops::Range;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The default job under a lease that is not renewed.
pub const SHORT_JOB: Duration = SECOND;

/// The default job under any other lock.
pub(super) const LONG_JOB: Duration = Duration::from_secs(3600);

/// The lease that is assumed of a lock that reveals none.
const COMMON_LEASE: Duration = Duration::from_secs(10);

/// A round-trip time at which no request times out.
const FAST_ROUND_TRIP: Duration = Duration::from_millis(10);

/// A limit is found to within one part in this many.
pub(super) const FINE: u32 = 200;

/// The pause durations, in seconds, that are tried when shortening the pause of a counterexample.
const STALLS: [u32; 5] = [1, 5, 10, 15, 45];

/// The search for the limits of one lock under given conditions.
///
/// If [runs are interrupted](locklab_sim::stop_all_runs), its results must be discarded.
#[derive(Debug)]
pub struct LimitSearch<'a> {
    entry: &'a RegisteredLock,
    pub(super) lock: Box<dyn AnyLock>,
    settings: Map<String, Value>,
    pub(super) planner: Planner,
    pub(super) seeds: Range<u64>,
    job: Duration,
    takeover: Option<Duration>,
}

impl<'a> LimitSearch<'a> {
    /// Observes the lock without faults, and measures its takeover time. Every trial will run on
    /// all `seeds`, which vary the lock's own randomness, such as elections and backoff.
    ///
    /// # Errors
    ///
    /// If the lock rejects the lease, is never granted, or does not renew regularly under these
    /// conditions.
    pub fn new(
        entry: &'a RegisteredLock,
        conditions: &Conditions,
        seeds: Range<u64>,
    ) -> Result<Self, NotTested> {
        let description = entry.description();
        let conditions = conditions.for_lock(entry);
        let lease = conditions.lease.filter(|_| description.has("lease")).map(whole_millis);
        let conditions = Conditions { lease, ..conditions };
        let scenario = conditions.configure(Scenario::default(), entry.deployment());
        let mut settings = entry.settings(&scenario).map_err(|it| NotTested(it.to_string()))?;
        let is_set = |key: &str| settings.get(key).is_some_and(|value| *value == true);
        let is_forwarded = is_set("home_server") || is_set("sticky_sessions");
        settings.retain(|key, _| description.has(key));
        let lock = entry.build(&scenario);
        let sync = scenario.sync_time.max(scenario.storage_sync_time.unwrap_or_default());
        let planner = Planner {
            conditions,
            delays: delay_range(&scenario.network),
            processing: (sync + scenario.service_time.longest()).max(Duration::from_millis(1)),
            semantics: lock.semantics(),
            servers: lock.servers(),
            is_forwarded,
            cycle: Cycle::default(),
            job: Duration::ZERO,
            lock_delay: Duration::ZERO,
            reconnect_delay: Duration::ZERO,
            idle_penalty: Duration::ZERO,
            horizon: Duration::ZERO,
        };
        let mut search =
            Self { entry, lock, settings, planner, seeds, job: LONG_JOB, takeover: None };
        search.observe()?;
        search.measure_idle_penalty()?;
        search.measure_takeover()?;
        Ok(search)
    }

    fn observe(&mut self) -> Result<(), NotTested> {
        let lease = self.timeout("lease").or(self.entry.default_lease()).unwrap_or(COMMON_LEASE);
        let keepalive = self.timeout("keepalive").filter(|_| self.timeout("lease").is_none());
        let job = keepalive.map_or(lease + lease / 10, |keepalive| keepalive * 5 / 2);
        let job = job.div_f64(1.0 - self.planner.conditions.drift());
        let scenario = self.scenario(&self.planner.alone(Injection::Nothing, Duration::ZERO, job));
        if let Some(why) = scenario.why_not_for(&*self.lock) {
            return Err(NotTested(why));
        }
        let cycle = Cycle::observe(&*self.lock, &scenario, keepalive, self.seeds.start);
        let cycle = cycle.ok_or_else(|| NotTested("the lock is never granted".to_owned()))?;
        // Without any renewal, the age of a lease that starts with the grant is still known.
        let needs_interval = cycle.has_session || cycle.interval().is_some();
        let is_renewed = self.planner.semantics.renews && cycle.lease.is_some();
        if is_renewed && needs_interval && !cycle.covers(job) {
            return Err(NotTested("its renewal interval could not be observed".to_owned()));
        }
        if self.is_distorted_by_retries(&cycle, job, keepalive) {
            let why = "at this round-trip time, its simulated client retries every renewal";
            return Err(NotTested(why.to_owned()));
        }
        let has_lease = cycle.lease.or(self.timeout("lease")).is_some();
        let is_fixed = has_lease && !self.planner.semantics.renews;
        let default = if is_fixed { SHORT_JOB } else { LONG_JOB };
        self.job = self.planner.conditions.job.unwrap_or(default).min(MAX_TIME);
        // A pod starts its next job without asking any server, so its jobs add up to a long one.
        let held = if self.is_workload() { self.job.max(LONG_JOB) } else { self.job };
        self.planner.job = held.div_f64(1.0 - self.planner.conditions.drift());
        self.planner.lock_delay = self.timeout("lock_delay").unwrap_or_default();
        self.planner.reconnect_delay = self.timeout("reconnect_delay").unwrap_or_default();
        self.planner.cycle = cycle;
        Ok(())
    }

    /// Returns true if the lock renews more often than on a fast network. A client whose requests
    /// time out keeps its lease fresh with retries, but only until one reply arrives in time.
    fn is_distorted_by_retries(
        &self,
        cycle: &Cycle,
        job: Duration,
        keepalive: Option<Duration>,
    ) -> bool {
        if self.planner.conditions.round_trip.is_none_or(|time| time <= FAST_ROUND_TRIP) {
            return false;
        }
        let mut trial = self.planner.alone(Injection::Nothing, Duration::ZERO, job);
        trial.conditions.round_trip = Some(FAST_ROUND_TRIP);
        let fast = Cycle::observe(&*self.lock, &trial.scenario(), keepalive, self.seeds.start);
        let intervals = cycle.interval().zip(fast.and_then(|fast| fast.interval()));
        intervals.is_some_and(|(slow, fast)| slow + FAST_ROUND_TRIP * 5 < fast - fast / 100)
    }

    /// Compares a lone client's first acquire with a later one. Only a lease that is not renewed
    /// depends on that.
    fn measure_idle_penalty(&mut self) -> Result<(), NotTested> {
        if self.planner.semantics.renews || self.planner.cycle.lease.is_none() {
            return Ok(());
        }
        let mut trial = self.planner.alone(Injection::Nothing, SECOND, Duration::from_millis(1));
        trial.timing.idle = Some(START);
        let slowest = self.run(&trial, self.seeds.start)?.measures.acquire_latencies.longest();
        let first = self.planner.cycle.granted.saturating_sub(START);
        self.planner.idle_penalty = slowest.unwrap_or_default().saturating_sub(first);
        Ok(())
    }

    /// Fails the holder's machine when its lease is fresh, and times the next grant.
    fn measure_takeover(&mut self) -> Result<(), NotTested> {
        let timeouts: Duration = TIMEOUT_SETTINGS.iter().filter_map(|key| self.timeout(key)).sum();
        let lease = self.planner.cycle.lease;
        let longest = timeouts.max(lease.unwrap_or(COMMON_LEASE) + self.planner.lock_delay);
        let patience = if timeouts > LONG_JOB { longest + longest / 10 } else { longest * 2 };
        let mut trial = self.planner.alone(Injection::HolderLoss, patience + SECOND * 10, SECOND);
        let mut slowest = Some(Duration::ZERO);
        // The waiter's polling phase decides how long after the expiry it notices.
        for phase in [1, 430, 870].into_iter().take(if lease.is_some() { 3 } else { 1 }) {
            let phase = Duration::from_millis(phase).min(lease.unwrap_or(SECOND) * 9 / 10);
            let arrival = whole_millis(self.planner.cycle.granted) + whole_millis(phase);
            trial.timing.early = Some(arrival);
            for seed in self.seeds.clone() {
                let run = self.run(&trial, seed)?;
                let waits = &run.measures.acquire_latencies;
                let failed = run.hits[0].injected.ok_or_else(|| never_injected(&trial))?;
                let failed = failed.since(Time::ZERO);
                let wait = waits.longest().filter(|_| waits.count() > 1);
                let takeover = wait.map(|wait| (arrival + wait).saturating_sub(failed));
                slowest = slowest.zip(takeover).map(|(slowest, time)| slowest.max(time));
            }
            trial.size = slowest.map_or(trial.size, |slowest| trial.size.min(slowest * 3 / 2));
            trial.size += SECOND * 10;
        }
        self.takeover = slowest;
        let reach = slowest.filter(|_| lease.is_some()).unwrap_or(longest);
        self.planner.horizon = whole_millis(reach + reach / 10 + SECOND * 2);
        Ok(())
    }

    /// Returns the value of a duration setting, unless the lock lacks it or it is zero.
    pub(crate) fn timeout(&self, key: &str) -> Option<Duration> {
        parse_duration(self.settings.get(key)?.as_str()?).ok().filter(|time| !time.is_zero())
    }

    /// Returns the longest job that the results cover. Unless the conditions specify it, that is a
    /// second under a lease that is not renewed, and an hour otherwise.
    pub(crate) fn job(&self) -> Duration {
        self.job
    }

    /// Shortens the job to the longest that the holder finishes before it gives up its lease.
    /// Returns how much longer a job can be if its messages are fast.
    pub(crate) fn fit_job(&mut self) -> Duration {
        let Some(longest) = self.planner.longest_job().filter(|longest| *longest < self.job) else {
            return Duration::ZERO;
        };
        self.job = longest;
        self.planner.job = longest.div_f64(1.0 - self.planner.conditions.drift());
        self.planner.job_margin()
    }

    /// Returns the lock's semantics under these conditions.
    pub(crate) fn semantics(&self) -> Semantics {
        self.planner.semantics
    }

    /// Returns the lock's number of servers.
    pub(crate) fn servers(&self) -> usize {
        self.planner.servers
    }

    /// Returns the longest time from the failure of the holder's machine to the next grant, or
    /// `None` if no waiter ever takes over.
    pub fn takeover(&self) -> Option<Duration> {
        self.takeover
    }

    /// Changes whether the storage is fenced, which does not require observing the lock again.
    pub(crate) fn set_fenced(&mut self, fenced: bool) {
        self.planner.conditions.fenced = fenced;
    }

    /// Runs the longest job without any fault.
    ///
    /// # Errors
    ///
    /// If no waiter is granted the lock afterwards, so that nothing was excluded.
    pub fn baseline(&self) -> Result<Baseline, NotTested> {
        let mut trial =
            self.planner.trial(Injection::Nothing, self.planner.horizon, Position::Start);
        trial.conditions.fenced = false;
        trial.size = trial.timing.job + self.planner.window();
        for seed in self.seeds.clone() {
            let run = self.run(&trial, seed)?;
            if let Some(witness) = witness(&trial, &run) {
                return Ok(Baseline::Overlaps(Box::new(witness)));
            } else if run.measures.aborted > 0 {
                return Ok(Baseline::Aborts);
            } else if run.measures.acquire_latencies.count() < 2 {
                return Err(NotTested("the lock never passes to a second client".to_owned()));
            }
        }
        Ok(Baseline::Completes)
    }

    /// Returns true if the lock is still granted after one server has failed permanently.
    ///
    /// # Errors
    ///
    /// If the run was stopped early.
    pub(crate) fn outlives_a_server(&self) -> Result<bool, NotTested> {
        let has_leader = self.planner.cycle.has_leader;
        let loss = if has_leader { Injection::LeaderLoss } else { Injection::ServerLoss };
        let trial = self.planner.trial(loss, self.planner.window() * 2, Position::Start);
        let trial = Trial { timing: Timing { job: SECOND, ..trial.timing }, ..trial };
        Ok(self.run(&trial, self.seeds.start)?.measures.acquire_latencies.count() > 1)
    }

    /// Returns true if the lock has what the hazard needs, such as a second server.
    pub(crate) fn is_exposed_to(&self, hazard: Hazard) -> bool {
        (hazard != Hazard::Rollout || self.is_workload())
            && !self.planner.candidates(hazard).is_empty()
    }

    /// Returns true if an orchestrator places the holder, as in a Kubernetes Deployment.
    fn is_workload(&self) -> bool {
        self.entry.description().has(ROLLOUT_EVERY)
    }

    /// Looks for a violation at any size and timing, smaller faults first. This is cheaper than
    /// finding the [limit](Self::limit).
    ///
    /// # Errors
    ///
    /// If the fault could not be injected, or a run was stopped early.
    pub fn violation(&self, hazard: Hazard) -> Result<Option<Witness>, NotTested> {
        // A trial without a result matters only if no other finds a violation.
        let mut failure = None;
        let mut attempts = self.trials(hazard)?.into_iter().map(|trial| self.attempt(&trial));
        let witness = attempts.find_map(|it| it.map_err(|why| failure.get_or_insert(why)).ok()?);
        if let Some(why) = failure.filter(|_| witness.is_none()) {
            return Err(why);
        }
        if hazard == Hazard::Partition && !self.planner.conditions.fenced {
            return witness.map_or_else(
                || self.overtaken_write(),
                |it| self.shortest_partition(it).map(Some),
            );
        }
        Ok(witness.map(|witness| self.with_shortest_stall(witness)))
    }

    /// Shortens a partition, to within a tenth. With TCP's backoff, one of half a lease can be enough.
    fn shortest_partition(&self, mut shortest: Witness) -> Result<Witness, NotTested> {
        for (injection, position) in self.planner.candidates(Hazard::Partition) {
            let attempt = |size| self.attempt(&self.planner.trial(injection, size, position));
            if let Some(witness) = attempt(shortest.trial.size * 9 / 10)? {
                (_, shortest) = bisect(witness, &[], 10, attempt)?;
            }
        }
        Ok(shortest)
    }

    /// Shortens the pause that accompanies a fault, as far as the violation remains.
    fn with_shortest_stall(&self, witness: Witness) -> Witness {
        let shorter = STALLS.into_iter().map(|seconds| Some(SECOND * seconds));
        let mut shorter = shorter.filter(|stall| *stall < witness.trial.stall());
        let found = shorter.find_map(|stall| {
            let timing = Timing { stall, ..witness.trial.timing };
            self.attempt(&Trial { timing, ..witness.trial.clone() }).ok()?
        });
        found.unwrap_or(witness)
    }

    /// Finds the largest fault that is tolerated at every timing.
    ///
    /// # Errors
    ///
    /// As [`violation`](Self::violation), or if no pause outlasted a lease that should expire.
    pub fn limit(&self, hazard: Hazard) -> Result<Limit, NotTested> {
        self.trials(hazard)?;
        let is_lease_bound = hazard == Hazard::Pause && !self.planner.conditions.fenced;
        let closed_forms = if is_lease_bound { self.planner.closed_forms() } else { Vec::new() };
        let (mut held, mut smallest) = (self.planner.horizon, None);
        for (injection, position) in self.planner.candidates(hazard) {
            let attempt = |size| self.attempt(&self.planner.trial(injection, size, position));
            // A timing matters only if it fails at a size that all earlier ones tolerate.
            if let Some(witness) = attempt(held)? {
                let (tolerated, witness) = bisect(witness, &closed_forms, FINE, attempt)?;
                (held, smallest) = (tolerated, Some(witness));
            }
        }
        if smallest.is_none() {
            let tolerated = self.promise(hazard).is_none().then_some(held);
            if tolerated.is_some() && !closed_forms.is_empty() {
                return Err(NotTested("no trial made its lease expire".to_owned()));
            }
            return Ok(Limit { tolerated, witness: None });
        }
        let uncertainty = self.planner.jitter() * 2
            + self.planner.margin()
            + self.planner.reconnect_delay
            + self.planner.blind_step().unwrap_or_default();
        let confirmed = closed_forms.into_iter().find(|limit| *limit <= held);
        let tolerated = confirmed.unwrap_or(whole_millis(held.saturating_sub(uncertainty)));
        Ok(Limit { tolerated: Some(tolerated), witness: smallest })
    }

    /// Returns the lock's promise that covers the hazard at any size, if it makes one.
    pub(crate) fn promise(&self, hazard: Hazard) -> Option<Promise> {
        let fenced = self.planner.conditions.fenced;
        let guarantee = if fenced { Guarantee::NoLostUpdate } else { Guarantee::MutualExclusion };
        let unbounded = |(injection, position)| {
            self.scenario(&self.planner.trial(injection, MAX_TIME / 10, position))
        };
        let scenarios: Vec<_> =
            self.planner.candidates(hazard).into_iter().map(unbounded).collect();
        self.lock.promises().into_iter().find(|promise| {
            promise.guarantee == guarantee
                && scenarios.iter().all(|scenario| promise::inside(promise, scenario).is_ok())
        })
    }

    /// Returns the distinct trials of a hazard, by increasing size.
    fn trials(&self, hazard: Hazard) -> Result<Vec<Trial>, NotTested> {
        if !self.is_exposed_to(hazard) {
            return Err(NotTested("the fault does not apply to this lock".to_owned()));
        }
        let mut trials = Vec::new();
        for (injection, position) in self.planner.candidates(hazard) {
            for size in self.planner.sizes(injection, position) {
                let trial = self.planner.trial(injection, size, position);
                if !trials.contains(&trial) {
                    trials.push(trial);
                }
            }
        }
        trials.sort_by_key(Trial::size);
        Ok(trials)
    }

    /// Runs a trial on every seed, until one violates the guarantee.
    pub(super) fn attempt(&self, trial: &Trial) -> Result<Option<Witness>, NotTested> {
        for seed in self.seeds.clone() {
            let trial = &self.with_waiters(trial, seed)?;
            let run = self.run(trial, seed)?;
            if let Some(witness) = witness(trial, &run) {
                return Ok(Some(witness));
            }
            // A primary that waits for its replica never makes an unreplicated grant.
            let may_be_prevented = trial.injection == Injection::UnreplicatedLoss;
            if run.hits.first().is_some_and(|fault| fault.injected.is_none()) && !may_be_prevented {
                return Err(never_injected(trial));
            }
        }
        Ok(None)
    }

    /// Adds waiters to a trial whose fault delays the grant. The grant time depends on the lock's
    /// retries, so it is measured in a run without waiters.
    fn with_waiters(&self, trial: &Trial, seed: u64) -> Result<Trial, NotTested> {
        if trial.timing.request.is_none() {
            return Ok(trial.clone());
        }
        let wait = self.run(trial, seed)?.measures.acquire_latencies.longest();
        Ok(wait.map_or_else(|| trial.clone(), |wait| self.planner.after_delayed_grant(trial, wait)))
    }

    pub(super) fn scenario(&self, trial: &Trial) -> Scenario {
        trial.scenario_in(self.entry.deployment())
    }

    pub(super) fn run(&self, trial: &Trial, seed: u64) -> Result<RunOutcome, NotTested> {
        let scenario = self.scenario(trial);
        let rebuilt = (trial.injection == Injection::Rollout).then(|| self.entry.build(&scenario));
        let lock = rebuilt.as_ref().unwrap_or(&self.lock);
        if let Some(why) = scenario.faults.iter().find_map(|fault| lock.unsupported_fault(fault)) {
            return Err(NotTested(why));
        }
        let run = lock.run(&scenario, seed, Recording::Nothing);
        match run.verdicts.get(&Guarantee::MutualExclusion) {
            Some(Verdict::Unknown { reason }) => Err(NotTested(reason.to_string())),
            _ => Ok(run),
        }
    }
}

fn never_injected(trial: &Trial) -> NotTested {
    NotTested(format!("no run in which {}", trial.describe()))
}

pub(super) fn witness(trial: &Trial, run: &RunOutcome) -> Option<Witness> {
    let exclusion = (!trial.conditions.fenced).then_some(Guarantee::MutualExclusion);
    let mut guarantees = [Guarantee::NoLostUpdate].into_iter().chain(exclusion);
    let guarantee = guarantees.find(|one| run.verdicts.get(one).is_some_and(Verdict::is_broken))?;
    Some(Witness { trial: trial.clone(), seed: run.seed, guarantee })
}

/// Narrows a violation down to one part in `parts` of its size, starting near the `expected` limits.
/// Returns the largest size that was tolerated, and the smallest violation.
pub(super) fn bisect(
    mut smallest: Witness,
    expected: &[Duration],
    parts: u32,
    attempt: impl Fn(Duration) -> Result<Option<Witness>, NotTested>,
) -> Result<(Duration, Witness), NotTested> {
    let precision = |size: Duration| whole_millis(size / parts).max(Duration::from_millis(10));
    let near = |limit: &Duration| [0, 1, 2, 4, 16].map(|steps| *limit + precision(*limit) * steps);
    let mut guesses = expected.iter().flat_map(near);
    let mut held = Duration::ZERO;
    while smallest.trial.size - held > precision(smallest.trial.size) {
        let broken = smallest.trial.size;
        let guess = guesses.find(|guess| held < *guess && *guess < broken);
        let size = guess.unwrap_or(whole_millis((held + broken) / 2));
        match attempt(size)? {
            Some(witness) => smallest = witness,
            None => held = size,
        }
    }
    Ok((held, smallest))
}
