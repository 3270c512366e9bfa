//! Reads a lock's limits from the results of its searches.

use super::lock_limits::{Counterexample, FaultOutcome, LockLimits, ModelCheck, Safety, TokenKind};
use super::measure::{Depth, Failover, ROLLOUT_EVERY, Scope, not_tested, search};
use super::requirements::Loss;
use crate::deployment;
use crate::wording::{duration, millis};
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::model::ModelSize;
use locklab_scenarios::program;
use locklab_scenarios::questions::{
    Evidence, Goals, Harm, Question, SafetyEvidence, Stall, Subject,
};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::LEASE;

/// The longest fault that counts as brief, in milliseconds.
const BRIEF_MS: u64 = 1_000;

/// The settings that are reported as a lock's timeouts.
const TIMEOUTS: [&str; 4] = [LEASE, "lock_delay", "keepalive", "idle_timeout"];

/// A lock with the results of its searches.
pub(super) struct Searched<'a> {
    pub(super) entry: &'a RegisteredLock,
    pub(super) subject: &'a Subject<'a>,
    pub(super) rows: &'a [Evidence],
}

/// Returns the longest wait of a row, unless it does not end.
pub(super) fn wait_ms(evidence: &Evidence) -> Option<u64> {
    if let Stall::Millis(wait) = evidence.stall.as_ref()?.result { Some(wait) } else { None }
}

impl Searched<'_> {
    fn row(&self, row: Question) -> Option<&Evidence> {
        self.rows.iter().find(|evidence| evidence.row == row)
    }

    /// Returns the limits with the outcome without faults, the pause limit and the takeover.
    pub(super) fn pause_limits(&self) -> LockLimits {
        let (entry, subject) = (self.entry, self.subject);
        let mut limits = not_tested(entry, "only pauses were searched");
        let timeout = |key: &str| Some((key.to_owned(), subject.timeout_ms(key)?));
        limits.timeouts_ms = TIMEOUTS.into_iter().filter_map(timeout).collect();
        let semantics = subject.lock().semantics();
        limits.lease_is_fixed = subject.timeout_ms(LEASE).is_some() && !semantics.renews;
        limits.servers = subject.lock().servers() as u64;
        limits.job_ms = entry.deployment().job().map_or(subject.max_job_ms(), millis);
        limits.takeover_ms = self.row(Question::HolderCrashes).and_then(wait_ms);
        // A number that is not promised to increase is not a fencing token.
        let has_token = semantics.fenced && self.is_promised(Question::HolderPauses, true);
        limits.token = match (has_token, self.is_database()) {
            (false, _) => TokenKind::None,
            (true, false) => TokenKind::Token,
            (true, true) => TokenKind::Transaction,
        };
        limits.fault_free = self.fault_free(limits.job_ms);
        limits.pause = match limits.fault_free.clone() {
            FaultOutcome::Unsafe { run, .. } => Safety::Unsafe { run },
            FaultOutcome::NotTested { reason } => Safety::NotTested { reason },
            FaultOutcome::Safe | FaultOutcome::NotApplicable => self.pause(false),
        };
        if limits.fault_free != FaultOutcome::Safe {
            let outcome = FaultOutcome::NotTested { reason: "the job does not finish".to_owned() };
            [limits.restart, limits.failover, limits.partition] = [(); 3].map(|()| outcome.clone());
        }
        limits
    }

    fn is_database(&self) -> bool {
        ["counter", "standby"].iter().all(|key| self.entry.description().has(key))
    }

    fn is_promised(&self, row: Question, fenced: bool) -> bool {
        self.subject.promise_for(row, guarantee(fenced), fenced).is_some()
    }

    fn fault_free(&self, job_ms: u64) -> FaultOutcome {
        let Some(calm) = self.row(Question::NoFault) else { return FaultOutcome::Safe };
        let is_within_job = self.subject.shortened_job_ms().is_none();
        if let Some(run) = self.counterexample(&calm.unfenced).filter(|_| is_within_job) {
            return FaultOutcome::Unsafe { run, only_if_long: false };
        }
        let reason = match calm.survival.as_ref().and_then(|it| it.up_to) {
            Some(0) => "the lock is never granted".to_owned(),
            Some(_) if self.subject.setup().stated_job_ms().is_some() => {
                format!("no work gets done: a job of {} outlasts its lease", duration(job_ms))
            }
            _ if wait_ms(calm).is_none() => "the lock never passes to a second client".to_owned(),
            _ => return FaultOutcome::Safe,
        };
        FaultOutcome::NotTested { reason }
    }

    /// Records the outcome of every other fault, with the fencing that the storage supports.
    pub(super) fn add_outcomes(&self, scope: &Scope, limits: &mut LockLimits) {
        let failover = Failover::of(self.entry, self.subject.lock().servers(), scope);
        let new = failover.caveats.iter().filter(|it| !limits.caveats.contains(it));
        limits.caveats.extend(Vec::from_iter(new.cloned()));
        limits.outlives_server = failover.outlives.filter(|_| scope.loss == Some(Loss::Server));
        limits.outlives_region = failover.outlives.filter(|_| scope.loss == Some(Loss::Region));
        limits.rollout = self.rollout(scope).unwrap_or(FaultOutcome::NotApplicable);
        let with = |fenced: bool| {
            let outcome = |row| {
                self.row(row).map_or(FaultOutcome::NotApplicable, |it| self.outcome(it, fenced))
            };
            LockLimits {
                fenced,
                pause: self.pause(fenced),
                restart: outcome(Question::ServerRestarts),
                partition: outcome(Question::HolderPartitioned),
                failover: failover.outcomes[usize::from(fenced)].clone(),
                ..limits.clone()
            }
        };
        let fenced = scope.fencing.contains(&limits.token);
        let with_fencing =
            (!fenced && limits.token != TokenKind::None).then(|| with(true).safety());
        *limits = LockLimits { with_fencing, ..with(fenced) };
    }

    /// Returns the outcome of a rollout, if an orchestrator places the holder.
    fn rollout(&self, scope: &Scope) -> Option<FaultOutcome> {
        (self.entry.description().has(ROLLOUT_EVERY) && scope.depth == Depth::Full).then_some(())?;
        let settings = self.entry.preset().map(|it| format!("{it},")).unwrap_or_default();
        let name = format!("{}:{settings}{ROLLOUT_EVERY}=20s", self.entry.description().name);
        let entry = program::locks().entry(&name).ok()?.deployed(self.entry.deployment());
        let read = |found: Searched<'_>| match found.counterexample(&found.rows[0].unfenced) {
            Some(run) if found.subject.first_overlap_ms().is_some() => {
                let description =
                    "two clients hold the lock when a new version is rolled out".to_owned();
                FaultOutcome::Unsafe {
                    run: Counterexample { description, ..run },
                    only_if_long: false,
                }
            }
            // The model starts the next pod at once, but no real one could overtake the last write.
            _ => FaultOutcome::Safe,
        };
        search(&entry, scope, &[(Question::NoFault, Goals::Safety)], read).ok()
    }

    fn pause(&self, fenced: bool) -> Safety {
        let untested = |reason: &str| Safety::NotTested { reason: reason.to_owned() };
        let Some(evidence) = self.row(Question::HolderPauses) else {
            return untested("no pause was tried");
        };
        match safety(evidence, fenced).and_then(|it| self.counterexample(it)) {
            Some(run @ Counterexample { tolerated_ms: Some(pause_ms @ 1..), .. }) => {
                Safety::SafeUpTo { pause_ms, beyond: Some(run) }
            }
            Some(run) => Safety::Unsafe { run },
            None if let Some(reason) = why_open(evidence) => untested(reason),
            None if let Some(promise) =
                self.subject.promise_for(evidence.row, guarantee(fenced), fenced) =>
            {
                let assumptions = promise.assumes.iter().map(ToString::to_string).collect();
                Safety::Safe { assumptions, model_check: self.model_check(fenced) }
            }
            None if self.subject.timeout_ms(LEASE).is_some() => {
                untested("no run made its lease expire")
            }
            None => Safety::SafeUpTo { pause_ms: evidence.reach.unwrap_or(0), beyond: None },
        }
    }

    pub(super) fn outcome(&self, evidence: &Evidence, fenced: bool) -> FaultOutcome {
        let (row, servers) = (evidence.row, self.subject.lock().servers());
        let is_failover = matches!(row, Question::ServerLost | Question::ServersPartitioned);
        // A database with a replica promises nothing where a fault might promote the replica. That is
        // a failover, which has its own outcome. Otherwise the primary acts as a single server.
        let is_primary = self.is_database() && servers == 2 && !is_failover;
        let own = safety(evidence, fenced).filter(|_| !(is_primary && fenced));
        let reason = match own.and_then(|it| self.counterexample(it)) {
            Some(run) => {
                let only_if_long = !fenced && run.tolerated_ms > Some(BRIEF_MS);
                return FaultOutcome::Unsafe { run, only_if_long };
            }
            None if evidence.runs == 0 => return FaultOutcome::NotApplicable,
            None if let Some(reason) = why_open(evidence) => reason.to_owned(),
            None if is_primary => return FaultOutcome::Safe,
            // "Any timing" is more than a search can show, so it also takes the lock's promise.
            None if fenced && !self.is_promised(row, true) => {
                format!("its tokens are not promised to increase when {}", row.clause())
            }
            // Two servers have no majority, so only the lock's design can rule out a split brain.
            None if is_failover && servers == 2 && !self.is_promised(row, fenced) => {
                "it promises nothing across a failover".to_owned()
            }
            None => return FaultOutcome::Safe,
        };
        FaultOutcome::NotTested { reason }
    }

    fn counterexample(&self, safety: &SafetyEvidence) -> Option<Counterexample> {
        let (harm, limit) = safety.harm.as_ref().zip(safety.limit.as_ref())?;
        Some(Counterexample {
            description: format!("{} when {}", effect(harm.result), limit.faults),
            scenario: harm.run.scenario.clone(),
            replay: deployment::replay(self.entry, &harm.run),
            tolerated_ms: Some(limit.tolerated),
        })
    }

    /// Returns the model check of the guarantee that the lock's safety rests on, if there is one.
    fn model_check(&self, fenced: bool) -> Option<ModelCheck> {
        let name = self.entry.product().map_or(self.entry.name(), |product| product.algorithm());
        let algorithm = program::locks().entry(name).ok()?.description();
        let models = (algorithm.models)(ModelSize::default());
        let is_checked = |guarantee: &&Guarantee| {
            models.iter().any(|model| {
                model.setting.protocol.name() == name
                    && model.watch.contains(guarantee)
                    && !model.breaks.contains(guarantee)
            })
        };
        let guarantees: &[Guarantee] = match fenced {
            true => &[Guarantee::NoLostUpdate, Guarantee::FencedWrites, Guarantee::TokenOrder],
            false => &[Guarantee::MutualExclusion],
        };
        let guarantee = guarantees.iter().find(is_checked)?.name().to_owned();
        Some(ModelCheck { command: format!("{} check {name}", program::call()), guarantee })
    }
}

fn safety(evidence: &Evidence, fenced: bool) -> Option<&SafetyEvidence> {
    if fenced { evidence.fenced.as_ref() } else { Some(&evidence.unfenced) }
}

/// Returns the guarantee that a lock's safety rests on.
fn guarantee(fenced: bool) -> Guarantee {
    if fenced { Guarantee::NoLostUpdate } else { Guarantee::MutualExclusion }
}

/// Returns why a search without a violation shows nothing, if that is so.
fn why_open(evidence: &Evidence) -> Option<&'static str> {
    match evidence.affected_runs {
        0 => Some("the fault had no effect in any run"),
        _ => (evidence.inconclusive_runs > 0).then_some("some runs ended without a verdict"),
    }
}

/// Describes a harm in a clause.
pub(crate) fn effect(harm: Harm) -> &'static str {
    match harm {
        Harm::LostUpdate => "an update is lost",
        Harm::TwoHolders => "two clients hold the lock",
        Harm::BadTokens => "tokens repeat or decrease",
        Harm::LockedOut => "the storage rejects the rightful holder",
    }
}
