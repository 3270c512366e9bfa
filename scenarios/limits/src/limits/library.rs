//! The limit search for a real library, which reveals only its messages.
//!
//! A run without faults gives the [boundaries](super::boundaries) at which faults are injected. A
//! rival then contends for the lock, so that a grant that arrives too late meets another holder.

use super::answer::{Limit, NotTested, Witness};
use super::boundaries::{BoundaryKind, Section};
use super::plan::whole_millis;
use super::search::{LONG_JOB, SHORT_JOB, witness};
use super::trial::{HOLDER, Injection, MAX_TIME, Timing, Trial};
use super::{Conditions, Hazard};
use locklab_contract::contract::{Event, Guarantee, LockEvent, Semantics};
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, RunOutcome, runs_are_stopped};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The longest fault for a lock without a lease. Linux abandons a connection after 15.4 minutes
/// without an acknowledgement.
const LONGEST_WITHOUT_LEASE: Duration = Duration::from_secs(1020);

/// A time by which Linux's keep-alive probes have ended an idle connection to a dead machine.
const KEEPALIVE: Duration = Duration::from_secs(8100);

/// The longest interval between two TCP retransmissions.
const MAX_BACKOFF: Duration = Duration::from_secs(120);

/// The number of seeds that are tried in order to connect the holder to another member of a cluster.
const PLACEMENT_SEEDS: usize = 9;

/// A place and time for a fault.
#[derive(Clone, Copy, Debug)]
struct Aim {
    /// The holder's part of the trial.
    timing: Timing,
    /// When the fault begins, from the start of the run.
    at: Duration,
    kind: BoundaryKind,
    is_in_release: bool,
    /// The first seed of its runs, which decides the server that the holder uses.
    seed: u64,
}

/// The search for the limits of a real library on its servers.
#[derive(Debug)]
pub struct LibrarySearch<'a> {
    entry: &'a RegisteredLock,
    conditions: Conditions,
    semantics: Semantics,
    servers: usize,
    /// For each observed seed on servers with a leader, whether the holder used that leader.
    uses_leader: BTreeSet<bool>,
    lease: Duration,
    job: Duration,
    seeds: Range<u64>,
    aims: Vec<Aim>,
    takeover: Option<Duration>,
    /// The number of runs so far, and how many of them had no verdict.
    runs: Cell<(u64, u64)>,
}

impl<'a> LibrarySearch<'a> {
    /// Observes the library without faults, and measures its takeover time.
    ///
    /// # Errors
    ///
    /// If the lock is not granted, or the runs are interrupted.
    pub fn new(
        entry: &'a RegisteredLock,
        conditions: &Conditions,
        seeds: Range<u64>,
    ) -> Result<Self, NotTested> {
        let lease = conditions.lease.map(whole_millis);
        let conditions = Conditions { lease, product_timeouts: false, ..conditions.clone() };
        let scenario = conditions.configure(Scenario::default(), &Deployment::default());
        let lock = entry.build(&scenario);
        let semantics = lock.semantics();
        let is_fixed = !semantics.renews && !semantics.keeps_until_released;
        let job = conditions.job.unwrap_or(if is_fixed { SHORT_JOB } else { LONG_JOB });
        let mut search = Self {
            entry,
            conditions,
            semantics,
            servers: lock.servers(),
            uses_leader: BTreeSet::new(),
            lease: scenario.lock.lease_or_default(),
            job: whole_millis(job.min(MAX_TIME)),
            seeds,
            aims: Vec::new(),
            takeover: None,
            runs: Cell::default(),
        };
        // A job that outlasts the observation shows no release, so a short one is observed too.
        let seed = search.seeds.start;
        if !search.observe(search.job, seed)? {
            let first = search.aims.len();
            search.observe(SHORT_JOB.min(search.lease / 2), seed)?;
            let short = search.aims.split_off(first);
            search.aims.extend(short.into_iter().filter(|aim| aim.is_in_release));
        }
        search.observe_other_member()?;
        search.takeover = search.measure_takeover()?;
        Ok(search)
    }

    fn is_cluster(&self) -> bool {
        self.servers > 2 && !self.uses_leader.is_empty()
    }

    /// Adds aims for a holder on a follower if it has used the leader so far, or the reverse.
    fn observe_other_member(&mut self) -> Result<(), NotTested> {
        let known = self.aims.len();
        // Some clients choose their server before the snapshot, and each power of two gets a new one.
        let next = (self.seeds.start + 1..).take(PLACEMENT_SEEDS);
        for seed in next.chain((4..).take(PLACEMENT_SEEDS).map(|power| 1 << power)) {
            if !self.is_cluster() || self.uses_leader.len() > 1 {
                break;
            }
            self.observe(self.job, seed)?;
            if self.uses_leader.len() == 1 {
                self.aims.truncate(known);
            }
        }
        Ok(())
    }

    /// On a cluster, keeps only the aims just after the grant and just before the first renewal.
    pub(super) fn thinned(mut self) -> Self {
        if self.is_cluster() {
            let placements = self.aims.chunk_by(|one, next| one.seed == next.seed);
            let idle =
                placements.map(|aims| aims.iter().filter(|aim| aim.kind == BoundaryKind::Idle));
            self.aims = idle.flat_map(|aims| aims.take(2)).copied().collect();
        }
        self
    }

    /// Names the members of a cluster through which the holder was seen to work.
    pub(super) fn placements(&self) -> Vec<&'static str> {
        let roles = self.uses_leader.iter().filter(|_| self.is_cluster());
        roles.map(|leads| if *leads { "the leader" } else { "a follower" }).collect()
    }

    /// Adds the aims of a job of this length. Returns true if they include its release.
    fn observe(&mut self, job: Duration, seed: u64) -> Result<bool, NotTested> {
        // A short job runs twice, so that the second acquire finds its connections open. That takes
        // too long if the library leaves its lock to expire.
        let (mut timing, mut section) =
            self.section(job, (job <= self.lease).then_some(SECOND), seed)?;
        if section.granted.is_none() && timing.idle.is_some() {
            (timing, section) = self.section(job, None, seed)?;
        }
        let granted = section.granted.ok_or(NotTested("the lock is never granted".to_owned()))?;
        if job == self.job {
            self.uses_leader.extend(section.leader.map(|leader| section.server == Some(leader)));
        }
        let server = section.server.filter(|_| self.is_cluster());
        let timing = Timing { rival: Some(whole_millis(granted)), server, ..timing };
        if let Some(released) = section.released {
            // The holder's write takes one round trip, and its last check precedes that.
            let at = released.saturating_sub(self.conditions.delays().1 * 2);
            self.aims.push(Aim {
                timing,
                at,
                kind: BoundaryKind::Idle,
                is_in_release: false,
                seed,
            });
        }
        self.aims.extend(section.boundaries().into_iter().map(|boundary| Aim {
            timing: Timing { request: Some(whole_millis(boundary.offset)), ..timing },
            at: section.requested + boundary.offset,
            kind: boundary.kind,
            is_in_release: boundary.is_in_release,
            seed,
        }));
        Ok(section.released.is_some())
    }

    /// Traces the holder's last critical section in a run without faults.
    fn section(
        &self,
        job: Duration,
        idle: Option<Duration>,
        seed: u64,
    ) -> Result<(Timing, Section), NotTested> {
        let until = self.lease.min(job) * if idle.is_some() { 2 } else { 1 };
        let until = until + self.conditions.recovery();
        let timing = Timing { job, idle, until: Some(until), ..Timing::default() };
        let mut section = Section::default();
        let trial = self.trial(Injection::Nothing, Duration::ZERO, timing);
        self.trace(&trial, seed, |entry| section.record(entry))?;
        Ok((timing, section))
    }

    /// Cuts the power of the holder's machine just after its grant, and times the next grant.
    fn measure_takeover(&self) -> Result<Option<Duration>, NotTested> {
        let timing = Timing { request: None, ..self.aims[0].timing };
        let granted = timing.rival.unwrap_or_default();
        let patience = match self.semantics.keeps_until_released {
            true => KEEPALIVE,
            false => self.lease * 7 / 2 + SECOND * 15,
        };
        let offset = Some((timing.job / 2).min(SECOND / 10));
        let timing = Timing { offset, until: Some(granted + patience), ..timing };
        let (mut failed, mut takeover) = (None, None);
        self.trace(
            &self.trial(Injection::HolderLoss, patience, timing),
            self.seeds.start,
            |entry| {
                let now = entry.at.since(Time::ZERO);
                match entry.what {
                    TraceEvent::FaultBegins { fault: 0, .. } => failed = Some(now),
                    TraceEvent::Seen(seen) if seen.node != NodeId::Client(HOLDER) => {
                        let is_grant = matches!(seen.event, Event::Lock(LockEvent::Granted { .. }));
                        takeover =
                            takeover.or(failed.filter(|_| is_grant).map(|failed| now - failed));
                    }
                    _ => {}
                }
            },
        )?;
        Ok(takeover)
    }

    /// Returns the longest job that the results cover.
    pub(crate) fn job(&self) -> Duration {
        self.job
    }

    /// Returns the time from the failure of the holder's machine to the next grant, if any.
    pub(crate) fn takeover(&self) -> Option<Duration> {
        self.takeover
    }

    /// Returns the number of runs so far.
    pub(crate) fn runs(&self) -> u64 {
        self.runs.get().0
    }

    /// Returns a time after which a silent holder has lost its lock.
    fn horizon(&self) -> Duration {
        match self.semantics.keeps_until_released {
            true => LONGEST_WITHOUT_LEASE,
            false => self.takeover.unwrap_or(self.lease * 3).max(self.lease) * 11 / 10 + SECOND,
        }
    }

    /// Returns the time that a lease that is not renewed has left at the end of the job.
    fn slack(&self) -> Option<Duration> {
        let is_fixed = !self.semantics.renews && !self.semantics.keeps_until_released;
        is_fixed.then(|| self.lease.saturating_sub(self.job))
    }

    /// Finds the smallest fault that causes a violation at any boundary. Without a witness, the
    /// result is the largest size that was tried.
    ///
    /// # Errors
    ///
    /// If the hazard does not apply, over a quarter of the runs have no verdict, or the runs are
    /// interrupted.
    pub fn limit(&self, hazard: Hazard) -> Result<Limit, NotTested> {
        let (runs, open) = self.runs.get();
        let limit = match hazard {
            Hazard::Pause => self.pause_limit()?,
            _ => self.outage_limit(hazard)?,
        };
        let (runs, open) = (self.runs.get().0 - runs, self.runs.get().1 - open);
        if limit.witness.is_none() && open * 4 > runs {
            return Err(NotTested(format!("{open} of {runs} runs had no verdict")));
        }
        Ok(limit)
    }

    fn pause_limit(&self) -> Result<Limit, NotTested> {
        // A client that waits for a reply does the same whichever message is on the wire.
        let aims = self.aims.iter().filter(|aim| aim.kind != BoundaryKind::Reply);
        let (idle, busy): (Vec<&Aim>, _) = aims.partition(|aim| aim.kind == BoundaryKind::Idle);
        let mut limit = smallest(self.horizon(), 100, &[idle, busy].concat(), |aim, size| {
            self.attempt(Injection::Pause, size, aim)
        })?;
        if limit.witness.is_none() && !self.semantics.keeps_until_released {
            return Err(NotTested("no trial made its lease expire".to_owned()));
        }
        limit.tolerated = limit.tolerated.map(|held| held.min(self.slack().unwrap_or(held)));
        Ok(limit)
    }

    fn outage_limit(&self, hazard: Hazard) -> Result<Limit, NotTested> {
        let horizon = self.horizon();
        let window = if self.semantics.keeps_until_released { SECOND * 30 } else { horizon };
        let faults: Vec<(Injection, Duration)> = match hazard {
            Hazard::Partition => {
                // A library that rejects an expired grant still accepts one that is nearly expired.
                let late = self.slack().map(|slack| slack + (self.job / 2).min(SECOND / 2));
                [horizon].into_iter().chain(late).map(|size| (Injection::HolderCut, size)).collect()
            }
            Hazard::Restart => {
                let brief = (self.job / 10).min(SECOND);
                let outages =
                    [brief, window, window * 3].map(|size| (Injection::FullRestart, size));
                let member = self.is_cluster().then_some((Injection::MemberRestart, window));
                outages.into_iter().chain(member).collect()
            }
            Hazard::Failover if self.servers > 1 => {
                let leader = (!self.uses_leader.is_empty()).then_some(Injection::LeaderLoss);
                leader.into_iter().chain([Injection::ServerLoss]).map(|it| (it, window)).collect()
            }
            _ => return Err(NotTested("the fault does not apply to this lock".to_owned())),
        };
        // A server failure aborts a whole exchange, so its replies need no separate trials.
        let fits = |aim: &&Aim| {
            hazard == Hazard::Partition || aim.kind != BoundaryKind::Reply && !aim.is_in_release
        };
        // Most violations begin near the grant, so those boundaries come first.
        let mut aims: Vec<&Aim> = self.aims.iter().filter(fits).collect();
        aims.sort_by_key(|aim| aim.at.abs_diff(aim.timing.rival.unwrap_or_default()));
        let mut worst =
            Limit { tolerated: faults.iter().map(|(_, size)| *size).max(), witness: None };
        for &(injection, size) in &faults {
            if worst.witness.as_ref().is_some_and(|found| found.trial.injection == injection) {
                continue;
            }
            let size = size.min(worst.tolerated.unwrap_or(size));
            // For a failover or a brief outage, only safety matters, so the size is not bisected.
            let parts = if hazard == Hazard::Failover || size <= SECOND { 0 } else { 8 };
            let limit =
                smallest(size, parts, &aims, |aim, size| self.attempt(injection, size, aim))?;
            if limit.witness.is_some() {
                worst = limit;
            }
        }
        Ok(worst)
    }

    fn attempt(
        &self,
        injection: Injection,
        size: Duration,
        aim: &Aim,
    ) -> Result<Option<Witness>, NotTested> {
        let (size, round_trip) = (whole_millis(size), self.conditions.delays().1 * 2);
        let end = aim.at + size;
        let window = if self.semantics.keeps_until_released { SECOND * 10 } else { self.horizon() };
        let rest = aim.timing.job.min(window) + SECOND + round_trip * 10;
        // The rival may be asleep, so another waiter arrives just when the lock can be free.
        let (late, recovery) = match injection {
            Injection::Pause => (end.saturating_sub(SECOND / 50), Duration::ZERO),
            Injection::HolderCut => (end + SECOND / 5, size.min(MAX_BACKOFF)),
            Injection::MemberRestart => (aim.at + self.horizon(), self.conditions.recovery()),
            Injection::FullRestart => (end + SECOND / 5, self.conditions.recovery()),
            _ => (aim.at + self.slack().unwrap_or(size), Duration::ZERO),
        };
        let late = late.max(aim.timing.rival.unwrap_or_default());
        let (late, until) = (Some(whole_millis(late)), Some(whole_millis(end + recovery + rest)));
        let trial = self.trial(injection, size, Timing { late, until, ..aim.timing });
        // A library's odd seeds leave TCP to its backoff, and its even seeds retransmit at once.
        let least = if injection == Injection::HolderCut { 2 } else { 1 };
        for seed in (aim.seed..).take(self.seeds.clone().count().max(least)) {
            if let Some(witness) = witness(&trial, &self.run(&trial, seed, Recording::Nothing)?) {
                return Ok(Some(witness));
            }
        }
        Ok(None)
    }

    fn trial(&self, injection: Injection, size: Duration, timing: Timing) -> Trial {
        let conditions = Conditions { job: None, ..self.conditions.clone() };
        let timing = Timing {
            offset: timing.offset.map(whole_millis),
            until: timing.until.map(whole_millis),
            ..timing
        };
        Trial { injection, size: whole_millis(size), timing, conditions }
    }

    fn trace(
        &self,
        trial: &Trial,
        seed: u64,
        mut listen: impl FnMut(TraceEntry),
    ) -> Result<(), NotTested> {
        let mut listen = |entry| {
            listen(entry);
            ControlFlow::Continue(())
        };
        let run = self.run(trial, seed, Recording::Streamed(&mut listen))?;
        match run.verdicts.get(&Guarantee::MutualExclusion) {
            Some(Verdict::Unknown { reason }) => Err(NotTested(reason.to_string())),
            _ => Ok(()),
        }
    }

    fn run(
        &self,
        trial: &Trial,
        seed: u64,
        record: Recording<'_>,
    ) -> Result<RunOutcome, NotTested> {
        let scenario = trial.scenario();
        let run = self.entry.build(&scenario).run(&scenario, seed, record);
        if runs_are_stopped() {
            return Err(NotTested("the search was interrupted".to_owned()));
        }
        let verdict = run.verdicts.get(&Guarantee::MutualExclusion);
        let is_open = matches!(verdict, Some(Verdict::Unknown { .. }) | None)
            || run.hits.first().is_some_and(|fault| fault.injected.is_none());
        let (runs, open) = self.runs.get();
        self.runs.set((runs + 1, open + u64::from(is_open)));
        Ok(run)
    }
}

/// Finds the smallest violation of at most this size among all aims, to one part in `parts`. With
/// no parts, any violation makes the limit zero.
fn smallest<A>(
    size: Duration,
    parts: u32,
    aims: &[A],
    attempt: impl Fn(&A, Duration) -> Result<Option<Witness>, NotTested>,
) -> Result<Limit, NotTested> {
    let mut limit = Limit { tolerated: Some(size), witness: None };
    for aim in aims {
        let Some(held) = limit.tolerated.filter(|held| !held.is_zero()) else { break };
        limit = match attempt(aim, held)? {
            None => limit,
            witness if parts == 0 => Limit { tolerated: Some(Duration::ZERO), witness },
            Some(witness) => bisect(witness, parts, |size| attempt(aim, size))?,
        };
    }
    Ok(limit)
}

/// Narrows a violation down to one part in `parts` of its size.
fn bisect(
    mut smallest: Witness,
    parts: u32,
    attempt: impl Fn(Duration) -> Result<Option<Witness>, NotTested>,
) -> Result<Limit, NotTested> {
    let mut held = Duration::ZERO;
    while smallest.trial.size - held > (smallest.trial.size / parts).max(SECOND / 20) {
        let size = whole_millis((held + smallest.trial.size) / 2);
        match attempt(size)? {
            Some(witness) => smallest = witness,
            None => held = size,
        }
    }
    Ok(Limit { tolerated: Some(held), witness: Some(smallest) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An aim is the smallest number of seconds at which its fault causes a violation.
    fn tolerated(parts: u32, aims: &[u64]) -> u64 {
        let attempt = |least: &u64, size| {
            let (timing, conditions) = Default::default();
            let trial = Trial { injection: Injection::HolderCut, size, timing, conditions };
            let witness = Witness { trial, seed: 1, guarantee: Guarantee::MutualExclusion };
            Ok(Some(witness).filter(|_| size.as_secs() >= *least))
        };
        smallest(SECOND * 64, parts, aims, attempt).unwrap().tolerated.unwrap().as_secs()
    }

    #[test]
    fn the_limit_is_the_minimum_over_all_aims() {
        assert_eq!(
            [[60, 5, 30], [5, 60, 30], [99, 99, 99]].map(|it| tolerated(8, &it)),
            [4, 4, 64]
        );
        assert_eq!(tolerated(0, &[99, 60]), 0);
    }
}
