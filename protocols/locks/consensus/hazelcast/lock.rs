//! Hazelcast's `FencedLock`, from its CP subsystem.
//!
//! A member or client has a session with a CP group, which expires `session-time-to-live-seconds`
//! (60 s) after the last heartbeat (sent every 5 s). Locks, sessions and wait queues are stored in
//! a Raft log. Each acquisition has a *fence*, an increasing token that stays the same when the
//! owner re-enters the lock (hazelcast/hazelcast, `cp/internal/datastructures/lock`).
//!
//! # What is modelled
//!
//! The lock table of [`raft`](super::raft) provides the sessions, the queue, idempotent requests
//! and log-based tokens. Two rules differ. Sessions expire on the leader's *wall* clock
//! (`RaftSessionManager`), so a forward jump revokes locks from healthy owners. The owner also does
//! not track its session, and learns of expiry only when it next uses the lock
//! (`LockOwnershipLostException`).
//!
//! A new leader adds only one heartbeat interval to each session
//! (`election_extension`). Restarted members give every session its full time, so to lose it in a
//! long outage of the whole cluster, the simulated client gives it up (`abandon_percent`). For the
//! legacy `ILock`, which was removed in version 4, see `ilock`.

use super::raft::Raft;
use super::raft::models::{of_service, service_with_faults};
use super::raft::service::{Belief, SessionRules};
use locklab_contract::contract::{Clock, Sharing};
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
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

/// The default `session-heartbeat-interval-seconds`, which a new leader adds to each session.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Five missed Raft heartbeats of 5 s (`RaftAlgorithmConfig`).
const LEADER_TIMEOUT: Duration = Duration::from_secs(25);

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
        let mut usual = Raft::serving(&RULES).abandoning_at(110);
        usual.settings.heartbeat_interval = Some(HEARTBEAT_INTERVAL);
        usual.settings.election_extension = Some(HEARTBEAT_INTERVAL);
        usual.settings.hides_loss = true;
        usual.settings.reports_loss = false;
        usual.settings.leader_timeout = Some(LEADER_TIMEOUT);
        vec![ListedLock { about, usual }]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["hazelcast"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        let mut unused = Raft::lacks_all_but(&[
            "abandon_percent",
            "acquire_timeout",
            "election_extension",
            "heartbeat_interval",
            "hides_loss",
            "leader_timeout",
            "query_every",
        ]);
        // A `FencedLock` has no listener.
        unused.push("reports_loss");
        unused
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, InvalidSetting>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, InvalidSetting> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        let lock = Raft::serving(&RULES);
        [of_service(&lock, size), service_with_faults(&lock, &Self::unused(&lock), size)].concat()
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
