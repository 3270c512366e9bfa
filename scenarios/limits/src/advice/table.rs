//! The limits of products and algorithms side by side.

use super::lock_limits::LockLimits;
use super::measure::{Scope, measure};
use super::requirements::Loss;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{KnownLocks, Overrides};
use rayon::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The three algorithm families, each with a member that renews its lease and has a token.
const FAMILIES: [(&str, &str); 3] =
    [("TTL", "ttl-watchdog"), ("Two-phase commit", "two-phase"), ("Raft", "raft")];

/// The lease of all three families, unless the user gives one.
const EQUAL_LEASE: Duration = Duration::from_secs(10);

/// The limits of several locks, without fencing and at the worst timing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LimitTable {
    /// The locks, each with its product's default timeouts unless a lease was given.
    pub products: Vec<LockLimits>,
    /// The algorithm families, at equal leases.
    pub algorithms: Vec<AlgorithmLimits>,
}

/// The limits of an algorithm family.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AlgorithmLimits {
    /// The family's name.
    pub family: String,
    /// The limits of the lock that represents it.
    pub limits: LockLimits,
    /// Whether the lock is still granted after its lead server has failed permanently.
    pub outlives_a_server: bool,
}

/// Returns the locks that are compared unless others are named: the main products on each of their
/// deployments, and the program's own locks.
pub fn compared_locks() -> impl Iterator<Item = &'static RegisteredLock> {
    let (all, built_in) = (program::locks(), KnownLocks::builtin());
    all.entries().iter().chain(all.products()).filter(move |lock| match lock.product() {
        Some(product) => product.profile().compared,
        None => built_in.get(lock.name()).is_none(),
    })
}

impl LimitTable {
    /// Says which version of a product its limits describe.
    pub fn version_note(lock: &RegisteredLock) -> Option<String> {
        let (name, version) = (lock.name(), super::evidence::version(lock.product()?)?);
        Some(format!("note: {name}: These limits are for {version}; other versions can differ."))
    }

    /// Measures the named locks. If there are none, measures the main products on their stock
    /// servers, and the algorithm families.
    pub fn measure(named: &[&'static RegisteredLock], overrides: &Overrides) -> Self {
        let deployment = Deployment::from(overrides.clone());
        if named.is_empty() {
            return Self::of_all(&deployment);
        }
        let products =
            named.par_iter().map(|it| measure(&it.deployed(&deployment), &Scope::default()));
        Self { products: products.collect(), algorithms: Vec::new() }
    }

    /// Measures the main products on their stock servers, and the algorithm families.
    pub fn of_all(deployment: &Deployment) -> Self {
        let is_stock = |lock: &&RegisteredLock| {
            lock.product().is_none_or(|product| product.deployment().is_none())
        };
        let mut locks = Vec::from_iter(compared_locks().filter(is_stock));
        locks.sort_by_key(|lock| (lock.description().runs_on.first(), lock.name()));
        let (products, algorithms) = rayon::join(
            || {
                locks
                    .par_iter()
                    .map(|lock| measure(&lock.deployed(deployment), &Scope::default()))
                    .collect()
            },
            || {
                FAMILIES
                    .par_iter()
                    .filter_map(|(family, lock)| AlgorithmLimits::of(family, lock, deployment))
                    .collect()
            },
        );
        Self { products, algorithms }
    }

    /// Measures each lock in its deployment.
    pub fn of_locks(locks: &[&RegisteredLock]) -> Self {
        let products = locks.par_iter().map(|lock| measure(lock, &Scope::default()));
        Self { products: products.collect(), algorithms: Vec::new() }
    }
}

impl AlgorithmLimits {
    fn of(family: &str, lock: &str, deployment: &Deployment) -> Option<Self> {
        let entry = &program::locks().entry(lock).ok()?.deployed(deployment);
        let lease = entry.stated_lease().unwrap_or(EQUAL_LEASE);
        let scope = Scope { replicas: Some(false), loss: Some(Loss::Server), ..Scope::default() };
        let limits = measure(&entry.deployed(&deployment.with_lease(lease)), &scope);
        let outlives_a_server = limits.outlives_server?;
        Some(Self { family: family.to_owned(), limits, outlives_a_server })
    }
}
