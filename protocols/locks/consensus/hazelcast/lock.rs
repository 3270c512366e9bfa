//! Hazelcast's `FencedLock`, of its CP subsystem.
//!
//! A member or client has a session with a CP group, which the group keeps for `session-time-to-live-seconds` (300 s)
//! after each heartbeat (every 5 s). Locks, sessions and the line of waiters are in a Raft log. Each hold has a *fence*, a
//! number that grows, for others to check; an owner that takes the lock again gets the same one (hazelcast/hazelcast,
//! `cp/internal/datastructures/lock`).
//!
//! # What is modelled
//!
//! The lock table of [`raft`](super::raft) does the same: sessions, a line, idempotent requests, a token from the log.
//! Two rules set it apart. A session ends by the leader's *wall* clock (`RaftSessionManager`), so a clock that jumps
//! forward takes locks from owners that are well. And the owner looks at nothing: it hears that its session is over when
//! it uses the lock the next time (`LockOwnershipLostException`).
//!
//! With a lease of 10 s, the usual one here, a heartbeat comes every second, for one in sixty would be a log of nothing
//! else. A new leader adds 5 s to what is left of each session; here it gives all of it again. The old `ILock`, which left
//! Hazelcast with version 4, had no log: after a split each side gave the lock to somebody
//! ([`ilock`](super::ilock)).

use super::raft::Raft;
use super::raft::models::of_service;
use super::raft::service::{Belief, SessionRules};
use locklab_core::contract::{Clock, Sharing};
use locklab_core::family::{CompiledFamily, Draw, Family, ListedLock};
use locklab_core::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// The rules of Hazelcast about sessions.
const RULES: SessionRules = SessionRules {
    name: "hazelcast",
    belief: Belief::UntilUsed,
    renewals: 10,
    // A waiter is served without a word from it. Whoever finds the lock free is treated so too, which is the worse case.
    grant_renews: false,
    leases: 1,
    expiry: Clock::Wall,
    leader_late: Duration::from_secs(1),
    client_late: Duration::ZERO,
    reentrant: true,
    same_token: true,
    sets: false,
    sharing: Sharing::Alone,
};

/// The family of this lock, which has no other member.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("hazelcast");

#[cfg(test)]
locklab_conformance::suite!(Locks, "hazelcast");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let about = "Hazelcast's FencedLock: sessions expire by the leader's wall clock";
        vec![ListedLock { about, usual: Raft::serving(&RULES) }]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["hazelcast"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&["acquire_timeout", "query_every"])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, String>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, (String, String)> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        of_service(&Raft::serving(&RULES), size)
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
