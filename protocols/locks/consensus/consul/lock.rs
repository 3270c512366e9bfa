//! Consul's lock: a key that a session holds, as `consul lock` and `api.Lock` of the Go client take it.
//!
//! A client creates a session with a time to live, and acquires a key with it (hashicorp/consul, `api/lock.go`).
//! There is no queue: whoever is refused asks again, and who comes first is chance. When a session is invalidated,
//! its keys are released, and for the *lock delay* nobody gets them.
//!
//! # What is modelled
//!
//! The time to live is a lower bound: the leader ends a session after twice of it (`agent/consul/session_ttl.go`), and
//! a new leader counts from the beginning. The client renews twice in it. It has no deadline of its own: `api.Lock` does
//! not look at what becomes of the renewals, and its holder is told when a server says that the key is not its own any
//! more (`monitorLock` in `api/lock.go`). What is over the time to live covers a pause, and the lock delay more of it.
//!
//! The log knows nothing of the delay: the leader looks at it before it puts a request into the log
//! (`agent/consul/kvs_endpoint.go`), and one that went there right before the end of the session has the lock at once.
//! `api.Lock` reads the key first and asks only when it is free; who acquires the key by itself, again and again, as
//! clients do here, meets it.
//!
//! The token is the index of the grant in the log, as `ModifyIndex` is. With `counter` it is `LockIndex`, which begins
//! anew where a key is deleted with its session (`deletes_key`). Agents and their gossip are not modelled: a health check
//! that fails is a fault that ends the session.

use super::raft::models::of_service;
use super::raft::service::{Belief, SessionRules};
use super::raft::{Raft, RaftSettings};
use locklab_core::contract::{Clock, Sharing};
use locklab_core::family::{CompiledFamily, Draw, DrawnValues, Family, ListedLock};
use locklab_core::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// The rules of Consul about sessions.
const RULES: SessionRules = SessionRules {
    name: "consul",
    belief: Belief::UntilTold,
    renewals: 2,
    // Only `/session/renew` does.
    grant_renews: false,
    leases: 2,
    expiry: Clock::Monotonic,
    leader_late: Duration::ZERO,
    client_late: Duration::ZERO,
    reentrant: false,
    same_token: false,
    sets: false,
    sharing: Sharing::Alone,
};

/// The family of this lock, which has no other member.
#[derive(Debug)]
pub struct Locks;

/// The lock as it comes: with a lock delay of 15 s, and clients that only try.
fn usual() -> Raft {
    let Raft { servers, settings } = Raft::serving(&RULES);
    let (lock_delay, acquire_timeout) = (Duration::from_secs(15), Duration::ZERO);
    Raft { servers, settings: RaftSettings { lock_delay, acquire_timeout, ..settings } }
}

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("consul");

#[cfg(test)]
locklab_conformance::suite!(Locks, "consul");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let about = "Consul's lock: a key that a session holds, with a lock delay";
        vec![ListedLock { about, usual: usual() }]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["consul"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&["counter", "deletes_key", "lock_delay", "stale_reads"])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, String>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, (String, String)> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        // A client that finds the lock taken is refused, and asks again.
        let mut configs = of_service(&usual(), size);
        configs.iter_mut().for_each(|config| config.bounds.acquires = 2);
        configs
    }

    fn draws() -> Vec<Draw> {
        let mut draws = Raft::service_draws();
        draws.push(Draw {
            key: "lock_delay",
            percent: 50,
            from: DrawnValues::OneOf(&["0s", "1s", "4s", "15s"]),
        });
        draws
    }

    fn drawn_servers() -> &'static [usize] {
        &[3, 3, 5]
    }

    fn turns() -> usize {
        2
    }
}
