//! Ranks locks against a user's requirements.

use super::answer::{Answer, failover_loss};
use super::evidence::shortest_fault_ms;
use super::lock_limits::{FaultOutcome, LockLimits, ModelCheck, Safety, TokenKind};
use super::measure::{Depth, Scope, is_per_operation, lacks_default_lease, measure};
use super::notes::{describe, notes, without_failover};
use super::requirements::{Loss, Requirements, WorkloadKind};
use crate::limits::measured;
use crate::wording::{duration, list, millis};
use locklab_contract::contract::Sharing;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::questions::Setup;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{Overrides, Scenario};
use rayon::prelude::*;
use serde::Serialize;
use std::cmp::Reverse;
use std::ops::Range;
use std::time::Duration;

const SCHEMA: &str = "locklab/choice/1";

/// A takeover that needs longer than this, in milliseconds, is an outage.
const SLOW_TAKEOVER: u64 = 600_000;

/// The locks that fit some requirements, and why the others do not.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Choice {
    schema: &'static str,
    version: &'static str,
    /// The requirements, in a few sentences.
    pub requirements: String,
    /// The names of the locks that fit, best first. Empty if none does.
    pub recommended: Vec<String>,
    /// Every lock that was considered, with the recommended ones first.
    pub candidates: Vec<Candidate>,
    /// Advice that applies to all of them.
    pub notes: Vec<String>,
    /// What was asked for and not done; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
    /// The short answer.
    #[serde(skip)]
    pub answer: Answer,
}

/// The verdict on one lock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Candidate {
    /// Whether it fits.
    pub recommended: bool,
    /// Whether it protects the data, given the user's longest pause.
    pub safety: Safety,
    /// By how much its pause limit exceeds the user's longest pause, if it has a limit that does.
    pub margin_ms: Option<u64>,
    /// The verdict with its conditions, in a few sentences.
    pub reason: String,
    /// Its name and measurements.
    #[serde(flatten)]
    pub limits: LockLimits,
}

impl Choice {
    /// Measures these locks, with each search on all `seeds`, and ranks them.
    pub fn of(needs: &Requirements, locks: &[&'static RegisteredLock], seeds: Range<u64>) -> Self {
        let needs = &with_implied_workload(needs, locks);
        let measure = |lock| Ranked::of(lock, needs, seeds.clone(), Depth::Full);
        Self::among(needs, locks.par_iter().copied().enumerate().map(measure).collect())
    }

    /// Like [`of`](Self::of), with the same answer, but omits candidates that it does not depend on.
    ///
    /// A shallow search gives the best rank that a lock can have. It is searched further only while
    /// that rank would put it into the answer.
    pub fn in_short(
        needs: &Requirements,
        locks: &[&'static RegisteredLock],
        seeds: Range<u64>,
    ) -> Self {
        let needs = &with_implied_workload(needs, locks);
        let measure = |lock, depth| Ranked::of(lock, needs, seeds.clone(), depth);
        // Fenced locks tolerate every pause, so pauses cannot rank them.
        let may_fence = needs.correctness && (needs.checks_tokens || needs.same_database);
        let first = if may_fence { Depth::Takeover } else { Depth::Pauses };
        let mut ranked: Vec<_> =
            locks.par_iter().copied().enumerate().map(|lock| measure(lock, first)).collect();
        loop {
            ranked.sort_by_key(|it| it.rank);
            let candidates = Vec::from_iter(ranked.iter().map(|it| it.candidate.clone()));
            let named = Answer::depends_on(needs, &candidates);
            let open = ranked.par_iter_mut().filter(|it| {
                it.depth < Depth::Full && named.contains(&it.candidate.limits.lock.as_str())
            });
            let deepen = |it: &mut Ranked| {
                let depth = if it.depth == Depth::Pauses { Depth::Takeover } else { Depth::Full };
                *it = measure((it.rank.2, it.entry), depth);
            };
            if open.map(deepen).count() == 0 {
                ranked.retain(|it| it.depth == Depth::Full);
                return Self::among(needs, ranked);
            }
        }
    }

    fn among(needs: &Requirements, mut ranked: Vec<Ranked>) -> Self {
        ranked.sort_by_key(|it| it.rank);
        let mut candidates: Vec<Candidate> = Vec::new();
        for Ranked { candidate, .. } in ranked {
            if candidates.iter().all(|known| known.limits.lock != candidate.limits.lock) {
                candidates.push(candidate);
            }
        }
        let recommended = candidates.iter().filter(|candidate| candidate.recommended);
        Self {
            gaps: Vec::new(),
            schema: SCHEMA,
            version: env!("CARGO_PKG_VERSION"),
            requirements: describe(needs),
            recommended: recommended.map(|candidate| candidate.limits.lock.clone()).collect(),
            notes: notes(needs, &candidates),
            answer: Answer::of(needs, &candidates),
            candidates,
        }
    }

    /// Returns it as JSON.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a choice is serializable") + "\n"
    }
}

/// Products that can only elect a leader imply that workload, unless data is at stake.
fn with_implied_workload(needs: &Requirements, locks: &[&RegisteredLock]) -> Requirements {
    let is_leader = !needs.correctness && !locks.iter().any(|lock| is_per_operation(lock));
    let workload = needs.workload.or(is_leader.then_some(WorkloadKind::Leader));
    Requirements { workload, ..needs.clone() }
}

/// A lock's penalties, the pause that it tolerates, and two numbers that break ties.
type Merits = ([bool; 5], Reverse<u64>, u64, u64);

/// A candidate with its place.
struct Ranked {
    entry: &'static RegisteredLock,
    candidate: Candidate,
    /// The better lock sorts first. Equal ones keep the order of the list of locks.
    rank: (bool, Merits, usize),
    depth: Depth,
}

impl Ranked {
    fn of(
        (index, entry): (usize, &'static RegisteredLock),
        needs: &Requirements,
        seeds: Range<u64>,
        depth: Depth,
    ) -> Self {
        let candidate = Candidate::of(entry, needs, seeds, depth);
        let rank = (!candidate.recommended, candidate.rank(entry, needs), index);
        Self { entry, candidate, rank, depth }
    }
}

impl Candidate {
    fn of(
        entry: &'static RegisteredLock,
        needs: &Requirements,
        seeds: Range<u64>,
        depth: Depth,
    ) -> Self {
        let fencing = [
            (needs.checks_tokens, TokenKind::Token),
            (needs.same_database, TokenKind::Transaction),
        ];
        let fencing = fencing.into_iter().filter(|(is_there, _)| needs.correctness && *is_there);
        let fitted_lease = fitted_lease(entry, needs);
        let lease = needs.system.lease.or(fitted_lease);
        let deployment =
            entry.deployment().or(&Overrides { lease, hold: needs.job(), ..needs.system });
        let has_regions = Setup::new(Scenario::default(), &deployment).has_regions();
        let scope = Scope {
            replicas: needs.replicas,
            fencing: fencing.map(|(_, kind)| kind).collect(),
            loss: needs.survives.or(has_regions.then_some(Loss::Region)),
            depth,
            seeds,
        };
        let mut limits = measure(&entry.deployed(&deployment), &scope);
        limits.lease_is_assumed |= fitted_lease.is_some();

        let pause = millis(needs.pause);
        // No lock keeps the commits that a failover loses, so that loss is stated separately.
        let safety = match failover_loss(&limits) {
            Some(_) => without_failover(&limits).safety(),
            None => limits.safety(),
        };
        let (safety, margin_ms) = match safety {
            safety @ Safety::SafeUpTo { pause_ms, .. } if pause_ms >= pause => {
                (safety, Some(pause_ms - pause))
            }
            Safety::SafeUpTo { beyond: Some(run), .. } => (Safety::Unsafe { run }, None),
            Safety::SafeUpTo { pause_ms, beyond: None } => {
                let reason = format!("no pause over {} was tried", duration(pause_ms));
                (Safety::NotTested { reason }, None)
            }
            safety => (safety, None),
        };
        let mut candidate =
            Self { recommended: false, safety, margin_ms, reason: String::new(), limits };
        (candidate.recommended, candidate.reason) = match candidate.misfit(entry, needs) {
            Some(reason) => (false, reason),
            None if needs.correctness => candidate.for_correctness(needs),
            None => candidate.for_efficiency(needs),
        };
        candidate
    }

    /// Returns why the lock is the wrong kind of lock, whatever its limits.
    fn misfit(&self, entry: &RegisteredLock, needs: &Requirements) -> Option<String> {
        let sharing = entry.build(&Scenario::default()).semantics().sharing;
        let is_fenced = self.limits.fenced || matches!(self.safety, Safety::Safe { .. });
        let reason = if !matches!(sharing, Sharing::Alone | Sharing::Modes) {
            "It is a semaphore, which admits several holders."
        } else if !self.limits.per_operation && needs.workload != Some(WorkloadKind::Leader) {
            "It keeps one long-lived worker, and cannot be acquired per operation \
             (see `--workload leader`)."
        } else if self.limits.token == TokenKind::Transaction
            && needs.workload == Some(WorkloadKind::Leader)
        {
            "It would keep one transaction open, and its writes uncommitted, for as long as the \
             leader runs."
        } else if needs.survives == Some(Loss::Server) && self.limits.outlives_server == Some(false)
        {
            "It stops granting when a server is lost."
        } else if needs.survives == Some(Loss::Region) && self.limits.outlives_region == Some(false)
        {
            "It stops granting when a region is lost."
        } else if !needs.correctness || is_fenced || self.limits.fault_free != FaultOutcome::Safe {
            return None;
        } else if self.limits.token == TokenKind::Transaction {
            "It protects only data that is written in the locking transaction (see \
             `--same-database`)."
        } else if needs.checks_tokens && self.limits.token == TokenKind::None {
            "It has no fencing token for the storage to check."
        } else {
            return None;
        };
        Some(format!(
            "{reason}{}",
            self.unsafety(needs).map_or(String::new(), |why| format!(" {why}"))
        ))
    }

    /// Explains why the lock is not safe, if it is not.
    fn unsafety(&self, needs: &Requirements) -> Option<String> {
        let run = match &self.safety {
            Safety::Safe { .. } | Safety::SafeUpTo { .. } => return None,
            Safety::NotTested { reason } => return Some(format!("Not tested: {reason}.")),
            Safety::Unsafe { run } => run,
        };
        let mut text = format!("Unsafe: {}.", run.description);
        if let Some(limit) = self.limits.tolerated_pause_ms().filter(|ms| *ms < millis(needs.pause))
        {
            let (limit, pause) = (duration(limit), duration(millis(needs.pause)));
            text += &format!(" It tolerates pauses of {limit}, less than your {pause}.");
        }
        Some(text)
    }

    fn for_correctness(&self, needs: &Requirements) -> (bool, String) {
        let safety = match &self.safety {
            Safety::Safe { .. } if !self.limits.fenced => {
                "No violation found: the lock does not expire, so a paused holder keeps it."
                    .to_owned()
            }
            Safety::Safe { assumptions, model_check } => {
                let mut assumptions = assumptions.clone();
                if self.limits.token == TokenKind::Transaction {
                    assumptions.retain(|assumption| !assumption.contains("storage fences"));
                    assumptions.insert(0, "the data is written in the locking transaction".into());
                }
                let provided = match list(assumptions).as_str() {
                    "" => String::new(),
                    all => format!(", provided that {all}"),
                };
                let evidence = model_check.as_ref().map_or_else(
                    || "The model checker does not cover this".to_owned(),
                    |ModelCheck { command, guarantee }| {
                        format!(
                            "`{command}` model-checks {guarantee} for its algorithm, within bounds"
                        )
                    },
                );
                format!("Safe at any timing{provided}. {evidence}.")
            }
            Safety::SafeUpTo { pause_ms, .. } => {
                let (limit, setup) = (duration(*pause_ms), self.setup());
                let reason = format!(
                    "No violation found for pauses of up to {limit}, with {setup}. A longer pause or \
                     a delayed write can lose an update, because nothing rejects a former holder."
                );
                return (false, reason);
            }
            _ => return (false, self.unsafety(needs).unwrap_or_default()),
        };
        (true, format!("{safety} {}", self.takeover()))
    }

    fn for_efficiency(&self, needs: &Requirements) -> (bool, String) {
        let pause = match &self.limits.pause {
            Safety::Unsafe { run } => return (false, format!("Unsafe: {}.", run.description)),
            Safety::NotTested { reason } => return (false, format!("Not tested: {reason}.")),
            Safety::SafeUpTo { pause_ms, .. } => {
                Some(format!("a pause over {}", duration(*pause_ms)))
            }
            Safety::Safe { .. } => None,
        };
        let faults =
            self.limits.outcomes().into_iter().filter_map(|(name, outcome)| match outcome {
                FaultOutcome::Unsafe { .. } => Some(match shortest_fault_ms(&self.limits, name) {
                    Some(size) => format!("a {name} of {}", duration(size)),
                    None => format!("a {name}"),
                }),
                _ => None,
            });
        let duplicates = match list(pause.into_iter().chain(faults)).as_str() {
            "" => "no tested fault causes duplicate work".to_owned(),
            causes => format!("work can be done twice after {}", causes.replace(" and ", " or ")),
        };
        let job = self.assumed_job(needs).map_or(String::new(), |job| format!("Fits only {job}. "));
        let (setup, takeover) = (self.setup(), self.takeover());
        (true, format!("{job}With {setup}, {duplicates}. {takeover}"))
    }

    /// States the job length as a condition, if a short one was assumed for this lock alone.
    fn assumed_job(&self, needs: &Requirements) -> Option<String> {
        (needs.job().is_none() && self.limits.lease_is_fixed).then(|| {
            let job = duration(self.limits.job_ms);
            format!("if no job takes over {job} (an assumption; pass yours with `--hold`)")
        })
    }

    /// Names the lease and the job that a limit depends on.
    fn setup(&self) -> String {
        let jobs = format!("jobs of up to {}", duration(self.limits.job_ms));
        match self.limits.timeouts_ms.get("lease") {
            Some(lease) => format!("a lease of {} and {jobs}", duration(*lease)),
            None => jobs,
        }
    }

    pub(super) fn takeover(&self) -> String {
        let takeover = self.limits.takeover_ms.map_or_else(
            || "no other client takes over".to_owned(),
            |time| format!("another client takes over after about {}", duration(time)),
        );
        let region = match self.limits.outlives_region {
            Some(true) => " It keeps granting when a region is lost.",
            Some(false) => " It stops granting when a region is lost.",
            None => "",
        };
        format!("If the holder's machine fails, {takeover}.{region}")
    }

    /// Returns a key by which the better lock sorts first.
    fn rank(&self, entry: &RegisteredLock, needs: &Requirements) -> Merits {
        let limits = &self.limits;
        let takeover = limits.takeover_ms.unwrap_or(u64::MAX);
        let tolerated = limits.tolerated_pause_ms().unwrap_or(0);
        let stops = limits.outlives_region == Some(false);
        if needs.correctness {
            let needs_no_service = limits.fenced && limits.token == TokenKind::Transaction;
            let is_unfenced = needs.checks_tokens && !limits.fenced;
            let stays_leaderless =
                needs.workload == Some(WorkloadKind::Leader) && takeover > SLOW_TAKEOVER;
            // A token that the user must extract from the library is easier to get wrong.
            let needs_own_token =
                limits.caveats.iter().any(|caveat| caveat.contains("fencing token"))
                    && limits.token == TokenKind::Token;
            return (
                [!needs_no_service, is_unfenced, stops, stays_leaderless, needs_own_token],
                Reverse(tolerated),
                u64::from(measured::of(&limits.lock).is_none()),
                takeover,
            );
        }
        let penalties = [
            needs.workload == Some(WorkloadKind::Scheduled) && !is_for_schedules(entry),
            stops,
            takeover > SLOW_TAKEOVER,
            matches!(limits.rollout, FaultOutcome::Unsafe { .. }),
            tolerated < millis(needs.pause),
        ];
        (penalties, Reverse(tolerated.min(millis(needs.pause))), limits.servers, takeover)
    }
}

/// Returns true if the lock can stay held after its job, which stops a late instance from running
/// the job again.
fn is_for_schedules(entry: &RegisteredLock) -> bool {
    entry.description().has("lock_at_least")
}

/// Returns a lease for a scheduled job whose lock has no default: twice the job and the pause.
fn fitted_lease(entry: &RegisteredLock, needs: &Requirements) -> Option<Duration> {
    let applies = needs.workload == Some(WorkloadKind::Scheduled)
        && needs.system.lease.or(entry.stated_lease()).is_none()
        && is_for_schedules(entry)
        && lacks_default_lease(entry);
    let seconds = needs.job()?.saturating_add(needs.pause).as_secs().max(1);
    applies.then(|| Duration::from_secs(seconds.saturating_mul(2)))
}
