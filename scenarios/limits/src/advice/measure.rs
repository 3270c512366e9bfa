//! Measures the limits of one lock.

use super::lock_limits::{FaultOutcome, LockLimits, Safety, TokenKind};
use super::requirements::Loss;
use super::searched::{Searched, wait_ms};
use super::{design, evidence};
use crate::wording::millis;
use locklab_protocols::profiles;
use locklab_scenarios::questions::{Evidence, Goals, Question, Setup, Subject, Task};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::runs_are_stopped;
use rayon::prelude::*;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The default job under a lease that is not renewed, and under any other lock.
const SHORT_JOB: Duration = Duration::from_secs(1);
const LONG_JOB: Duration = Duration::from_secs(3600);

/// The setting that makes a workload roll out new versions.
pub(super) const ROLLOUT_EVERY: &str = "rollout_every";

/// What to measure. The lock's deployment has the lease, the job and the network.
#[derive(Clone, Debug)]
pub(super) struct Scope {
    /// Whether a replica takes over. If unknown, only the failover is simulated with one.
    pub(super) replicas: Option<bool>,
    /// The kinds of fencing that the storage supports.
    pub(super) fencing: Vec<TokenKind>,
    /// A loss after which the wait is measured.
    pub(super) loss: Option<Loss>,
    pub(super) depth: Depth,
    pub(super) seeds: Range<u64>,
}

/// How much is simulated. Whatever is left out gets the best possible result.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Depth {
    /// Only pauses.
    Pauses,
    /// Also jobs without a fault, and the takeover.
    Takeover,
    /// Every fault.
    Full,
}

impl Default for Scope {
    fn default() -> Self {
        Self { replicas: None, fencing: Vec::new(), loss: None, depth: Depth::Full, seeds: 1..2 }
    }
}

/// Measures a lock. If that is impossible, all its outcomes are "not tested".
pub(super) fn measure(entry: &RegisteredLock, scope: &Scope) -> LockLimits {
    let replicated = with_replica(entry).filter(|_| scope.replicas == Some(true));
    let entry = replicated.as_ref().unwrap_or(entry);
    let mut limits = simulate(entry, scope);
    if let Some(row_lock) = equivalent_row_lock(entry) {
        limits = in_its_transaction(limits, &row_lock, scope);
    }
    evidence::apply(entry, &mut limits);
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

/// Returns the longest job of a lock's limits. Unless its deployment states it, that is a second
/// under a lease that is not renewed, and an hour otherwise.
pub(crate) fn default_job(entry: &RegisteredLock) -> Duration {
    let semantics = entry.build(&Scenario::default()).semantics();
    let is_fixed = entry.has_lease() && !semantics.renews && !semantics.keeps_until_released;
    entry.deployment().job().unwrap_or(if is_fixed { SHORT_JOB } else { LONG_JOB })
}

/// Searches rows of a lock, and passes the results on. Fails if the lock rejects its deployment.
pub(super) fn search<T>(
    entry: &RegisteredLock,
    scope: &Scope,
    rows: &[(Question, Goals)],
    read: impl FnOnce(Searched<'_>) -> T,
) -> Result<T, String> {
    // A pod starts its next job without asking any server, so its jobs add up to a long one.
    let least = if entry.description().has(ROLLOUT_EVERY) { LONG_JOB } else { Duration::ZERO };
    let mut setup = Setup::of(entry, Scenario::default()).with_job(default_job(entry).max(least));
    if entry.product().is_some() {
        setup = setup.with_own_timeouts();
    }
    entry.settings(setup.base()).map_err(|error| error.to_string())?;
    let subject = &Subject::new(entry, &setup);
    let effort = if entry.is_real_library() { Task::SLOW_EFFORT * 2 } else { Task::EFFORT };
    let of_row = |(row, goals): &(Question, Goals)| {
        let task = |seed| Task { seed, effort, goals: *goals };
        let found = scope
            .seeds
            .clone()
            .map(|seed| subject.search(*row, task(seed), &|| !runs_are_stopped()));
        found.fold(subject.untested(*row), Evidence::and)
    };
    let rows: Vec<Evidence> = rows.par_iter().with_max_len(1).map(of_row).collect();
    Ok(read(Searched { entry, subject, rows: &rows }))
}

/// Returns the limits of the simulation alone.
pub(super) fn simulate(entry: &RegisteredLock, scope: &Scope) -> LockLimits {
    use Question::*;
    let mut rows = vec![(HolderPauses, Goals::Safety)];
    if scope.depth >= Depth::Takeover {
        rows.extend([(NoFault, Goals::All), (HolderCrashes, Goals::Waits)]);
    }
    if scope.depth == Depth::Full {
        rows.extend([ServerRestarts, HolderPartitioned].map(|row| (row, Goals::Safety)));
    }
    let read = |found: Searched<'_>| {
        let mut limits = found.pause_limits();
        if scope.depth == Depth::Pauses {
            limits.takeover_ms = Some(0);
        }
        if limits.fault_free == FaultOutcome::Safe {
            found.add_outcomes(scope, &mut limits);
        }
        limits
    };
    search(entry, scope, &rows, read).unwrap_or_else(|why| not_tested(entry, &why))
}

pub(super) fn not_tested(entry: &RegisteredLock, reason: &str) -> LockLimits {
    let outcome = || FaultOutcome::NotTested { reason: reason.to_owned() };
    LockLimits {
        lock: entry.name().to_owned(),
        about: entry.about().to_owned(),
        runs_on: entry.description().runs_on.iter().map(ToString::to_string).collect(),
        servers: 0,
        per_operation: is_per_operation(entry),
        timeouts_ms: BTreeMap::new(),
        lease_is_assumed: entry.stated_lease().is_none() && lacks_default_lease(entry),
        lease_is_fixed: false,
        job_ms: entry.deployment().job().map_or(0, millis),
        token: TokenKind::None,
        fenced: false,
        fault_free: outcome(),
        pause: Safety::NotTested { reason: reason.to_owned() },
        takeover_ms: None,
        restart: outcome(),
        failover: outcome(),
        partition: outcome(),
        rollout: FaultOutcome::NotApplicable,
        outlives_server: None,
        outlives_region: None,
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

/// The results of losing a server, on the lock's own servers or with a replica.
#[derive(Clone)]
pub(super) struct Failover {
    /// The outcomes without fencing and with it.
    pub(super) outcomes: [FaultOutcome; 2],
    /// Whether the lock is still granted after the loss that was asked for.
    pub(super) outlives: Option<bool>,
    pub(super) caveats: Vec<String>,
}

impl Failover {
    pub(super) fn of(entry: &RegisteredLock, servers: usize, scope: &Scope) -> Self {
        if scope.depth < Depth::Full {
            return Self { outlives: None, ..Self::skipped(FaultOutcome::NotApplicable, scope) };
        }
        let runs_on = entry.description().runs_on;
        let mut hosted = profiles::deployments().iter().filter(|on| on.replicated);
        let can_have_replica =
            hosted.any(|on| on.runs_on.iter().any(|server| runs_on.contains(&server.as_str())));
        // An algorithm has exactly the servers that it declares.
        let is_deployed = entry.product().is_none_or(|product| product.deployment().is_some());
        let found = match with_replica(entry) {
            _ if servers > 1 => Self::search(entry, scope),
            _ if !can_have_replica || !scope.replicas.unwrap_or(!is_deployed) => {
                return Self::skipped(FaultOutcome::NotApplicable, scope);
            }
            Some(replicated) => Self::search(&replicated, scope),
            None => Err("it cannot be simulated with a replica".to_owned()),
        };
        found.unwrap_or_else(|reason| Self::skipped(FaultOutcome::NotTested { reason }, scope))
    }

    fn skipped(outcome: FaultOutcome, scope: &Scope) -> Self {
        let outlives = scope.loss.map(|_| false);
        Self { outcomes: [outcome.clone(), outcome], outlives, caveats: Vec::new() }
    }

    fn search(entry: &RegisteredLock, scope: &Scope) -> Result<Self, String> {
        let mut rows = vec![(Question::ServerLost, Goals::Safety)];
        // A replica also takes over from a primary that is only cut off.
        let has_replica = entry.build(&Scenario::default()).servers() == 2;
        rows.extend(has_replica.then_some((Question::ServersPartitioned, Goals::Safety)));
        let failovers = rows.len();
        rows.extend(scope.loss.map(|loss| match loss {
            Loss::Server => (Question::ServerLost, Goals::Waits),
            Loss::Region => (Question::RegionLost, Goals::Waits),
        }));
        search(entry, scope, &rows, |found| {
            let (failovers, waits) = found.rows.split_at(failovers);
            let outcomes = [false, true].map(|fenced| {
                let mut all = failovers.iter().map(|row| found.outcome(row, fenced));
                let worst = all.clone().find(|it| matches!(it, FaultOutcome::Unsafe { .. }));
                worst.or(all.next()).expect("one row is searched")
            });
            let is_served = |it: &Evidence| wait_ms(it).is_some();
            Self { outcomes, outlives: waits.first().map(is_served), caveats: caveats(entry) }
        })
    }
}
