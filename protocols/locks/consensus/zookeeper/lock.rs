//! ZooKeeper's lock recipe, and Curator's `InterProcessMutex`.
//!
//! A client has a session. To lock, it creates an *ephemeral sequential* node under the name of the lock: the lowest
//! number owns it, and everybody else watches the node before its own (apache/zookeeper, `recipes.mdx`). When a
//! session ends, its nodes are gone. So the lock has one queue, first come, first served.
//!
//! | lock | when its server is out of reach |
//! | --- | --- |
//! | `zookeeper` | the holder goes on, also when its session has expired: only listeners are told, and it has none |
//! | `curator` | the holder stops when Curator reports `SUSPENDED`: after two thirds of the session timeout in silence |
//! | `curator-read-write` | the same |
//!
//! The last one is Curator's `InterProcessReadWriteLock`. Readers and writers make their nodes under one name: a reader
//! waits for the writers before it, a writer for everybody before it. So no writer starves, whatever readers do. A writer
//! may take the lock to read, too, and others read beside it once it has stopped writing; a reader that wants to write
//! waits for itself.
//!
//! Curator recommends the second to everybody, and leaves it to the application: without a listener for
//! connection states, an `InterProcessMutex` is a `zookeeper` that may be taken again by its owner.
//!
//! # What is modelled
//!
//! The nodes under a name are the queue of a lock in the [lock table](super::raft::lock_table). The leader counts
//! session timeouts by its own monotonic clock, rounds each up to a tick, and a new one gives each session its full
//! time again (`SessionTrackerImpl`, `ExpiryQueue`). The token is the transaction id of the grant, which grows as
//! `czxid` does; with `counter` it is a sequence number, which begins anew when the parent node is deleted.
//!
//! ZooKeeper orders its transactions by Zab and not by Raft. Who gets the lock comes out the same: both have one leader
//! at a time, a majority that has each entry before it counts, and a new leader that knows them all. Reads that are stale
//! at a follower delay a client and never give it the lock, because its own node is in what it reads; but they
//! may tell a holder that it still is one (`stale_reads`).
//!
//! One difference is left. Clients ask the leader here, and any server there; a follower answers pings by itself, and
//! takes up to `syncLimit` ticks (10 s with the sample configuration) to notice that it has lost its leader. So long a
//! careful client hears nothing wrong, and a shorter session may expire meanwhile: `curator` promises nothing where
//! links are cut.

use super::raft::Raft;
use super::raft::models::of_service;
use super::raft::service::{Belief, SessionRules};
use locklab_core::contract::{Clock, Sharing};
use locklab_core::family::{CompiledFamily, Draw, Family, ListedLock};
use locklab_core::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// The rules of ZooKeeper about sessions, and those of a client that follows the recipe and no more.
const RULES: SessionRules = SessionRules {
    name: "zookeeper",
    belief: Belief::UntilUsed,
    renewals: 3,
    // Every request does, and a waiter that is woken lists the children before it takes the lock for its own.
    grant_renews: true,
    leases: 1,
    expiry: Clock::Monotonic,
    leader_late: Duration::from_secs(2),
    client_late: Duration::ZERO,
    reentrant: false,
    same_token: false,
    sets: false,
    sharing: Sharing::Alone,
};

/// The same with Curator, and a listener that stops the holder at `SUSPENDED`.
const CURATOR_RULES: SessionRules =
    SessionRules { name: "curator", belief: Belief::SinceAnswer(66), reentrant: true, ..RULES };

/// The same with a lock that readers have together.
const READ_WRITE_RULES: SessionRules =
    SessionRules { name: "curator-read-write", sharing: Sharing::Modes, ..CURATOR_RULES };

/// The family: the recipe, Curator's careful client, and its read-write lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("zookeeper");

#[cfg(test)]
locklab_conformance::suite!(Locks, "zookeeper");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let lock = |rules, about| ListedLock { about, usual: Raft::serving(rules) };
        vec![
            lock(&RULES, "the ZooKeeper lock recipe: a queue of ephemeral nodes"),
            lock(&CURATOR_RULES, "Curator on ZooKeeper; the holder stops on SUSPENDED"),
            lock(
                &READ_WRITE_RULES,
                "Curator's read-write lock; readers never overtake a waiting writer",
            ),
        ]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["zookeeper"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&[
            "acquire_timeout",
            "counter",
            "query_every",
            "reap_every",
            "stale_reads",
        ])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, String>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, (String, String)> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        let services = [&RULES, &CURATOR_RULES, &READ_WRITE_RULES];
        services.iter().flat_map(|rules| of_service(&Raft::serving(rules), size)).collect()
    }

    fn draws() -> Vec<Draw> {
        Raft::service_draws()
    }

    fn drawn_servers() -> &'static [usize] {
        &[3, 3, 5]
    }

    fn turns() -> usize {
        2
    }
}
