//! Resolves the products that a user has to the locks that `choose` considers.

use crate::error::CliError;
use locklab_limits::advice::{Requirements, WorkloadKind, compared_locks};
use locklab_protocols::profiles::{self, Product};
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_sim::names::{nearest, unknown};
use std::collections::BTreeSet;

type Locks = Vec<&'static RegisteredLock>;

/// PostgreSQL's advisory lock that ends with its transaction.
const TRANSACTION_LOCK: &str = "pg-advisory-xact-lock";

/// Words that people put around a product's name.
const FILLERS: [&str; 8] = ["amazon", "aws", "apache", "hashicorp", "microsoft", "ms", "and", "or"];

/// Returns the locks for a user who has these products. If there are none, returns every main
/// product on its stock server that suits the workload.
pub(super) fn candidates(have: &[String], needs: &Requirements) -> Result<Locks, CliError> {
    let mut locks = Locks::new();
    for lock in have.iter().map(|name| selected_by(name)).collect::<Result<Vec<_>, _>>()?.concat() {
        if deployment(lock).is_some_and(|on| on.replicated) && needs.replicas == Some(false) {
            let name = lock.name();
            return Err(CliError::Asked(format!("`{name}` has a replica; remove `--replicas no`")));
        }
        if locks.iter().all(|known| known.name() != lock.name()) {
            locks.push(lock);
        }
    }
    if have.is_empty() {
        let is_leader = needs.workload == Some(WorkloadKind::Leader);
        let suits = |product: &Product| {
            product.deployment().is_none() && (is_leader || product.profile().per_operation)
        };
        locks.extend(compared_locks().filter(|lock| lock.product().is_none_or(suits)));
    }
    // Without a row to lock, PostgreSQL offers the same protection under an advisory key.
    let has = |name: &str| locks.iter().any(|lock| lock.name() == name);
    if needs.same_database && has("postgres") && !has(TRANSACTION_LOCK) {
        locks.extend(program::locks().entry(TRANSACTION_LOCK));
    }
    Ok(locks)
}

/// Returns true if one of these products is a deployment that always has a replica.
pub(super) fn imply_a_replica(have: &[String]) -> bool {
    let mut locks = have.iter().flat_map(|name| selected_by(name)).flatten();
    locks.any(|lock| deployment(lock).is_some_and(|on| on.replicated))
}

/// Returns the servers that the main products run on.
pub(super) fn servers() -> BTreeSet<&'static str> {
    compared_locks().flat_map(|lock| lock.description().runs_on).copied().collect()
}

/// Returns the locks that typed text selects. Vendors and versions are ignored, as in "Apache
/// ZooKeeper 3.9", and the text can list several products.
pub(super) fn selected_by(text: &str) -> Result<Locks, CliError> {
    if text.contains(':') {
        return Ok(vec![crate::options::named::lock(text)?]);
    }
    let is_version =
        |word: &str| word.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit());
    let lower = text.to_lowercase();
    let words =
        lower.split_whitespace().filter(|word| !FILLERS.contains(word) && !is_version(word));
    let words: Vec<&str> = words.collect();
    let mut rest = &words[..];
    if let Some(locks) = named(text) {
        return Ok(locks);
    }
    let mut locks = Locks::new();
    while !rest.is_empty() || locks.is_empty() {
        let longest = (1..=rest.len()).rev().find_map(|n| Some((n, named(&rest[..n].join(" "))?)));
        let Some((count, selected)) = longest else {
            let explained = profiles::why_not_modelled(text);
            let word = rest.first().copied().unwrap_or(text);
            let explained = explained.or_else(|| profiles::why_not_modelled(word));
            let explained = explained.or_else(|| profiles::why_not_modelled(unmodelled(word)?));
            let mut names = servers();
            names.extend(nearest(word, profiles::names()));
            return Err(CliError::Asked(
                explained.unwrap_or_else(|| unknown("product", word, names)),
            ));
        };
        locks.extend(selected);
        rest = &rest[count..];
    }
    Ok(locks)
}

/// Returns the product without a profile that a word abbreviates or misspells, such as `mongodb`
/// for "mongo", unless a supported product is closer.
fn unmodelled(word: &str) -> Option<&'static str> {
    let products = program::locks().entries().iter().chain(program::locks().products());
    let products = products.filter_map(RegisteredLock::product);
    let others = products.flat_map(|product| product.profile().closest_to.keys());
    nearest(word, profiles::names().chain(servers()).chain(others.map(String::as_str)))
}

/// Returns all main products on a server or a deployment, or one product or algorithm.
fn named(name: &str) -> Option<Locks> {
    let typed = profiles::normalize(name);
    let lock = program::locks().entry(&typed).ok();
    let hosted =
        lock.and_then(deployment).filter(|on| on.name == typed || on.aliases.contains(&typed));
    // An alias such as `valkey` or `k8s` names a server too.
    let description = lock.map(RegisteredLock::description);
    let aliases = description.iter().filter(|lock| lock.name != typed);
    let aliases = aliases.flat_map(|lock| [lock.name].into_iter().chain(lock.also_called.clone()));
    let servers = servers();
    let server = [typed.as_str()].into_iter().chain(aliases).find(|name| servers.contains(name));
    let fits = |lock: &&RegisteredLock| {
        let is_on_server =
            server.is_some_and(|server| lock.description().runs_on.contains(&server));
        deployment(lock) == hosted && (hosted.is_some() || is_on_server)
    };
    let fitting: Locks = compared_locks().filter(fits).collect();
    if fitting.is_empty() { lock.map(|lock| vec![lock]) } else { Some(fitting) }
}

fn deployment(lock: &RegisteredLock) -> Option<&'static profiles::Deployment> {
    lock.product()?.deployment()
}
