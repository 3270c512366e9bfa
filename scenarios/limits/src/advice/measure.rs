//! Measures the limits of one lock.

use super::lock_limits::{Counterexample, FaultOutcome, LockLimits, ModelCheck, Safety, TokenKind};
use super::{design, evidence};
use crate::deployment;
use crate::limits::{Baseline, Conditions, Hazard, LimitSearch, NotTested, Witness};
use crate::wording::{duration, millis};
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::model::ModelSize;
use locklab_protocols::profiles;
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The settings that are reported as a lock's timeouts.
const TIMEOUTS: [&str; 4] = ["lease", "lock_delay", "keepalive", "idle_timeout"];

/// The longest fault that counts as brief.
const BRIEF: Duration = Duration::from_secs(1);

/// What to measure.
#[derive(Clone, Debug)]
pub(super) struct Scope {
    pub(super) conditions: Conditions,
    /// Whether a replica takes over. If unknown, only the failover is simulated with one.
    pub(super) replicas: Option<bool>,
    /// The kinds of fencing that the storage supports.
    pub(super) fencing: Vec<TokenKind>,
    /// Whether to measure [`LockLimits::with_fencing`].
    pub(super) with_fencing: bool,
    /// Whether to simulate only pauses and the takeover.
    pub(super) only_pauses: bool,
    pub(super) seeds: Range<u64>,
}

impl Scope {
    /// Returns the scope of all faults, with and without fencing, on one seed.
    pub(super) fn full(conditions: Conditions) -> Self {
        let fencing = Vec::new();
        Self {
            conditions,
            replicas: None,
            fencing,
            with_fencing: true,
            only_pauses: false,
            seeds: 1..2,
        }
    }
}

/// A lock with its search.
struct Subject<'a> {
    entry: &'a RegisteredLock,
    search: LimitSearch<'a>,
}

/// Where a lock's failover is simulated.
enum Failover<'a> {
    OwnServers,
    Replica(Box<Subject<'a>>),
    Skipped(FaultOutcome),
}

/// Measures a lock. If that is impossible, all its outcomes are "not tested".
pub(super) fn measure(entry: &RegisteredLock, scope: &Scope) -> LockLimits {
    let replicated = with_replica(entry).filter(|_| scope.replicas == Some(true));
    let entry = replicated.as_ref().unwrap_or(entry);
    let scope = &Scope { conditions: scope.conditions.for_lock(entry), ..scope.clone() };
    let mut limits = simulate(entry, scope);
    if let Some(row_lock) = equivalent_row_lock(entry) {
        limits = in_its_transaction(limits, &row_lock, scope);
    }
    evidence::apply(entry, &scope.conditions, &mut limits);
    limits
}

/// Returns the row lock on the same servers, for an advisory lock that ends with its transaction.
fn equivalent_row_lock(entry: &RegisteredLock) -> Option<RegisteredLock> {
    let product = entry.product()?;
    product.settings().get("until_commit").filter(|setting| setting.value == true)?;
    let on = product.deployment().map(|on| format!("-on-{}", on.name)).unwrap_or_default();
    entry.sibling(&format!("select-for-update{on}"))
}

/// A write in the locking transaction is rolled back with the lock, whichever kind of lock that is.
/// Only the row lock simulates this, so it supplies the results for data in the same database.
fn in_its_transaction(own: LockLimits, row_lock: &RegisteredLock, scope: &Scope) -> LockLimits {
    let row = simulate(row_lock, scope);
    if !row.fenced {
        return LockLimits { token: row.token, with_fencing: row.with_fencing, ..own };
    }
    let caveat = "Results assume that your code accesses data only in the locking transaction, at \
                  `READ COMMITTED`, and after it has the lock.";
    let LockLimits { lock, about, runs_on, .. } = own;
    LockLimits { lock, about, runs_on, caveats: vec![caveat.to_owned()], ..row }
}

/// Returns the limits of the simulation alone.
pub(super) fn simulate(entry: &RegisteredLock, scope: &Scope) -> LockLimits {
    let mut subject = match Subject::new(entry, scope) {
        Ok(subject) => subject,
        Err(why) => return not_tested(entry, scope, &why),
    };
    let mut limits = not_tested(entry, scope, &NotTested("the job does not finish".to_owned()));
    subject.describe(&mut limits);
    limits.fault_free = subject.fault_free();
    match limits.fault_free.clone() {
        FaultOutcome::Unsafe { run, .. } => limits.pause = Safety::Unsafe { run },
        FaultOutcome::NotTested { reason } => limits.pause = Safety::NotTested { reason },
        _ if scope.only_pauses => {
            limits.pause = subject
                .pause(false)
                .unwrap_or_else(|NotTested(reason)| Safety::NotTested { reason });
            for outcome in [&mut limits.restart, &mut limits.failover, &mut limits.partition] {
                *outcome =
                    FaultOutcome::NotTested { reason: "only pauses were searched".to_owned() };
            }
        }
        FaultOutcome::Safe | FaultOutcome::NotApplicable => {
            let replicated = with_replica(entry);
            let mut failover = Failover::of(&subject, replicated.as_ref(), scope);
            let fenced = scope.fencing.contains(&limits.token);
            subject.inject(&mut failover, fenced, &mut limits);
            if !fenced && scope.with_fencing && limits.token != TokenKind::None {
                let mut fenced = limits.clone();
                subject.inject(&mut failover, true, &mut fenced);
                limits.with_fencing = Some(fenced.safety());
            }
        }
    }
    limits
}

fn not_tested(entry: &RegisteredLock, scope: &Scope, NotTested(reason): &NotTested) -> LockLimits {
    let outcome = || FaultOutcome::NotTested { reason: reason.clone() };
    LockLimits {
        lock: entry.name().to_owned(),
        about: entry.about().to_owned(),
        runs_on: entry.description().runs_on.iter().map(ToString::to_string).collect(),
        servers: 0,
        per_operation: is_per_operation(entry),
        timeouts_ms: BTreeMap::new(),
        lease_is_assumed: scope.conditions.lease.is_none() && lacks_default_lease(entry),
        lease_is_fixed: false,
        job_ms: scope.conditions.job.map_or(0, millis),
        token: TokenKind::None,
        fenced: false,
        fault_free: outcome(),
        pause: Safety::NotTested { reason: reason.clone() },
        takeover_ms: None,
        restart: outcome(),
        failover: outcome(),
        partition: outcome(),
        rollout: FaultOutcome::NotApplicable,
        with_fencing: None,
        validated: false,
        validation: entry.product().map(|_| evidence::UNKNOWN.to_owned()),
        caveats: caveats(entry),
    }
}

/// Returns a product's caveats, and says where the settings that they mention belong.
fn caveats(entry: &RegisteredLock) -> Vec<String> {
    let caveats = entry.product().map(|product| product.caveats(&entry.stated_settings()));
    let locate = |caveat: &str| match caveat.contains(" = ") {
        true => format!("{caveat} That setting goes in the `[lock]` table of a scenario file."),
        false => caveat.to_owned(),
    };
    let added = entry.product().and_then(|product| design::caveat(&product.profile().name));
    caveats.into_iter().flatten().chain(added).map(locate).collect()
}

/// Returns false for a product that only places a long-lived worker.
pub(super) fn is_per_operation(entry: &RegisteredLock) -> bool {
    entry.product().is_none_or(|product| product.profile().per_operation)
}

/// Returns true for a product whose user must choose the lease.
pub(super) fn lacks_default_lease(entry: &RegisteredLock) -> bool {
    entry.has_lease() && entry.product().is_some_and(|p| p.default_lease().is_none())
}

/// Returns the same product on a primary with a replica, if it has a profile for that.
fn with_replica(entry: &RegisteredLock) -> Option<RegisteredLock> {
    let product = entry.product().filter(|product| product.deployment().is_none())?;
    entry.sibling(&format!("{}-on-replica", product.name()))
}

impl<'a> Failover<'a> {
    fn of(subject: &Subject<'_>, replicated: Option<&'a RegisteredLock>, scope: &Scope) -> Self {
        let Subject { entry, search } = subject;
        let runs_on = entry.description().runs_on;
        let mut hosted = profiles::deployments().iter().filter(|on| on.replicated);
        let can_have_replica =
            hosted.any(|on| on.runs_on.iter().any(|server| runs_on.contains(&server.as_str())));
        // An algorithm has exactly the servers that it declares.
        let is_deployed = entry.product().is_none_or(|product| product.deployment().is_some());
        let skipped = |reason: String| Self::Skipped(FaultOutcome::NotTested { reason });
        if search.is_exposed_to(Hazard::Failover) {
            Self::OwnServers
        } else if !can_have_replica || !scope.replicas.unwrap_or(!is_deployed) {
            Self::Skipped(FaultOutcome::NotApplicable)
        } else {
            match replicated.map(|replicated| Subject::new(replicated, scope)) {
                Some(Ok(subject)) => Self::Replica(Box::new(subject)),
                Some(Err(NotTested(reason))) => skipped(reason),
                None => skipped("it cannot be simulated with a replica".to_owned()),
            }
        }
    }
}

impl<'a> Subject<'a> {
    fn new(entry: &'a RegisteredLock, scope: &Scope) -> Result<Self, NotTested> {
        Ok(Self { entry, search: LimitSearch::new(entry, &scope.conditions, scope.seeds.clone())? })
    }

    /// Records what does not depend on any fault.
    fn describe(&mut self, limits: &mut LockLimits) {
        let is_database = self.is_database();
        let search = &mut self.search;
        let timeout = |key: &str| Some((key.to_owned(), millis(search.timeout(key)?)));
        limits.timeouts_ms = TIMEOUTS.into_iter().filter_map(timeout).collect();
        limits.lease_is_fixed = search.timeout("lease").is_some() && !search.semantics().renews;
        limits.servers = search.servers() as u64;
        limits.job_ms = millis(search.job());
        limits.takeover_ms = search.takeover().map(millis);
        search.set_fenced(true);
        // A number that is not promised to increase is not a fencing token.
        let has_token = search.semantics().fenced && search.promise(Hazard::Pause).is_some();
        limits.token = match (has_token, is_database) {
            (false, _) => TokenKind::None,
            (true, false) => TokenKind::Token,
            (true, true) => TokenKind::Transaction,
        };
        search.set_fenced(false);
    }

    fn is_database(&self) -> bool {
        ["counter", "standby"].iter().all(|key| self.entry.description().has(key))
    }

    fn fault_free(&self) -> FaultOutcome {
        match self.search.baseline() {
            Ok(Baseline::Completes) => FaultOutcome::Safe,
            Ok(Baseline::Overlaps(witness)) => FaultOutcome::Unsafe {
                run: counterexample(self.entry, &witness),
                only_if_long: false,
            },
            Ok(Baseline::Aborts) => {
                let job = duration(millis(self.search.job()));
                let reason = format!("no work gets done: a job of {job} outlasts its lease");
                FaultOutcome::NotTested { reason }
            }
            Err(NotTested(reason)) => FaultOutcome::NotTested { reason },
        }
    }

    /// Records the outcome of every fault.
    fn inject(&mut self, failover: &mut Failover<'_>, fenced: bool, limits: &mut LockLimits) {
        self.search.set_fenced(fenced);
        limits.fenced = fenced;
        limits.pause =
            self.pause(fenced).unwrap_or_else(|NotTested(reason)| Safety::NotTested { reason });
        limits.restart = self.outcome(Hazard::Restart, fenced);
        limits.partition = self.outcome(Hazard::Partition, fenced);
        if self.search.is_exposed_to(Hazard::Rollout) {
            limits.rollout = self.outcome(Hazard::Rollout, fenced);
        }
        limits.failover = match failover {
            Failover::OwnServers => self.outcome(Hazard::Failover, fenced),
            Failover::Skipped(outcome) => outcome.clone(),
            Failover::Replica(replicated) => {
                replicated.search.set_fenced(fenced);
                for caveat in caveats(replicated.entry) {
                    if !limits.caveats.contains(&caveat) {
                        limits.caveats.push(caveat);
                    }
                }
                replicated.outcome(Hazard::Failover, fenced)
            }
        };
    }

    fn pause(&self, fenced: bool) -> Result<Safety, NotTested> {
        let limit = self.search.pause_limit()?;
        let beyond = limit.witness.map(|witness| counterexample(self.entry, &witness));
        Ok(match (limit.tolerated, beyond) {
            (Some(Duration::ZERO), Some(run)) => Safety::Unsafe { run },
            (Some(tolerated), beyond) => Safety::SafeUpTo { pause_ms: millis(tolerated), beyond },
            (None, _) => {
                let promise = self.search.promise(Hazard::Pause);
                let assumptions = promise.iter().flat_map(|promise| &promise.assumes);
                let assumptions = assumptions.map(ToString::to_string).collect();
                Safety::Safe { assumptions, model_check: self.model_check(fenced) }
            }
        })
    }

    fn outcome(&self, hazard: Hazard, fenced: bool) -> FaultOutcome {
        match self.search.violation(hazard) {
            Ok(Some(witness)) => {
                let only_if_long = !fenced && witness.trial.needs_longer_than(BRIEF);
                FaultOutcome::Unsafe { run: counterexample(self.entry, &witness), only_if_long }
            }
            // A database with a replica promises nothing where a fault might promote the replica. That
            // is a failover, which has its own outcome. Otherwise the primary acts as a single server.
            Ok(None)
                if self.is_database()
                    && self.search.servers() == 2
                    && hazard != Hazard::Failover =>
            {
                FaultOutcome::Safe
            }
            // "Any timing" is more than a search can show, so it also takes the lock's promise.
            Ok(None) if fenced && self.search.promise(hazard).is_none() => {
                let fault = format!("{hazard:?}").to_lowercase();
                let reason = format!("its tokens are not promised to increase across a {fault}");
                FaultOutcome::NotTested { reason }
            }
            // Two servers have no majority, so only the lock's design can rule out a split brain.
            Ok(None)
                if hazard == Hazard::Failover
                    && self.search.servers() == 2
                    && self.search.promise(hazard).is_none() =>
            {
                let reason = "it promises nothing across a failover".to_owned();
                FaultOutcome::NotTested { reason }
            }
            Ok(None) => FaultOutcome::Safe,
            Err(NotTested(reason)) => FaultOutcome::NotTested { reason },
        }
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

pub(super) fn counterexample(lock: &RegisteredLock, witness: &Witness) -> Counterexample {
    let effect = match witness.guarantee {
        Guarantee::NoLostUpdate => "an update is lost",
        _ => "two clients hold the lock",
    };
    Counterexample {
        description: format!("{effect} when {}", witness.trial.describe()),
        scenario: witness.trial.name(),
        replay: deployment::replay(lock, witness),
    }
}
