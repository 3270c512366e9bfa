//! ZooKeeper's lock recipe, and Curator's `InterProcessMutex`.
//!
//! To lock, a client creates an *ephemeral sequential* node under the lock's path. The lowest
//! number owns the lock, and every other client watches its predecessor (apache/zookeeper,
//! `recipes.mdx`). A session's nodes are deleted when it ends. The lock is therefore a FIFO queue.
//!
//! | Lock | When its server is unreachable |
//! | --- | --- |
//! | `zookeeper` | the holder keeps working, even after its session expires, because it has no listener |
//! | `curator` | the holder stops when Curator reports `SUSPENDED`, after two thirds of the session timeout |
//! | `curator-read-write` | as for `curator` |
//!
//! The last is Curator's `InterProcessReadWriteLock`. Readers and writers share one queue: a reader
//! waits for earlier writers, and a writer for all earlier nodes, so writers never starve. A writer
//! may also acquire the read lock, and other readers can join once it releases the write lock. A
//! reader that requests the write lock deadlocks on itself.
//!
//! Curator recommends stopping on `SUSPENDED` but leaves it to the application. The profile
//! `interprocessmutex` has no listener.
//!
//! # What is modelled
//!
//! The nodes under a path are a lock's queue in the [lock table](super::raft::lock_table). The
//! leader measures session timeouts on its monotonic clock, rounded up to a tick, and a new leader
//! resets them (`SessionTrackerImpl`, `ExpiryQueue`). The token is the grant's transaction id,
//! which increases like `czxid`. With `counter` it is a sequence number, which resets when the
//! parent node is deleted.
//!
//! ZooKeeper uses Zab rather than Raft, but the outcome for locks is the same: both have one leader
//! at a time, commit on a majority, and elect leaders that have all committed entries. Stale
//! follower reads can delay a client but never grant it the lock, because its own node is part of
//! what it reads. They can, however, tell a former holder that it still owns the lock
//! (`stale_reads`).
//!
//! A client stays with one server, which answers its pings and forwards its requests. That server
//! takes `syncLimit` ticks (`leader_timeout`) to notice that it has lost its leader. A short session
//! can expire in that time without the client noticing, so `curator` promises nothing under
//! partitions.

use super::raft::models::{of_service, service_with_faults};
use super::raft::service::{Belief, SessionRules};
use super::raft::{Raft, RaftSettings};
use locklab_contract::contract::{Clock, Sharing};
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// The rules of ZooKeeper about sessions, and those of a client that follows the recipe and no more.
const RULES: SessionRules = SessionRules {
    name: "zookeeper",
    belief: Belief::UntilUsed,
    renewals: 3,
    // Only the client's own requests do, such as listing the children before it takes the lock.
    grant_renews: false,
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

/// Since 3.9.3, the Java client expires its own session after four thirds of the timeout without a
/// reply (`ClientCnxn.expirationTimeout`).
const CLIENT_EXPIRY_PERCENT: u32 = 133;

/// Curator does so one session timeout after the connection was lost (`ConnectionStateManager`).
const CURATOR_EXPIRY_PERCENT: u32 = 100;

/// The default `maxSessionTimeout`: 20 ticks of 2 s (`ZooKeeperServer`).
const MAX_SESSION: Duration = Duration::from_secs(40);

/// The Java client's `readTimeout` is two thirds of the session timeout (`ClientCnxn`).
const READ_TIMEOUT_PERCENT: u32 = 67;

/// It sleeps for up to this long before it reconnects (`ClientCnxn.startConnect`).
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// `syncLimit` in the sample configuration: 5 ticks of 2 s.
const SYNC_LIMIT: Duration = Duration::from_secs(10);

/// Returns a lock with what all ZooKeeper clients have in common.
fn service(rules: &'static SessionRules, abandon_percent: u32) -> Raft {
    let Raft { servers, settings } = Raft::serving(rules);
    let settings = RaftSettings {
        abandon_percent,
        max_session: Some(MAX_SESSION),
        client_sets_lease: true,
        rechecks_grant: true,
        rechecks_every_grant: true,
        leader_timeout: Some(SYNC_LIMIT),
        sticky_sessions: true,
        try_lock_queues: true,
        ..settings
    };
    Raft { servers, settings }
}

/// Returns the recipe with the Java client. Unlike Curator, it does not delete the nodes of an
/// abandoned session from the next one.
fn recipe() -> Raft {
    let Raft { servers, settings } = service(&RULES, CLIENT_EXPIRY_PERCENT);
    let settings = RaftSettings {
        handshakes: true,
        read_timeout_percent: READ_TIMEOUT_PERCENT,
        reconnect_delay: RECONNECT_DELAY,
        ends_old_session: false,
        reports_loss: false,
        ..settings
    };
    Raft { servers, settings }
}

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
        vec![
            ListedLock {
                about: "the ZooKeeper lock recipe: a queue of ephemeral nodes",
                usual: recipe(),
            },
            ListedLock {
                about: "Curator on ZooKeeper; the holder stops on SUSPENDED",
                usual: service(&CURATOR_RULES, CURATOR_EXPIRY_PERCENT),
            },
            ListedLock {
                about: "Curator's read-write lock; readers never overtake a waiting writer",
                usual: service(&READ_WRITE_RULES, CURATOR_EXPIRY_PERCENT),
            },
        ]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["zookeeper"]
    }

    fn unused(protocol: &Raft) -> Vec<&'static str> {
        let mut unused = Raft::lacks_all_but(&[
            "abandon_percent",
            "acquire_timeout",
            "counter",
            "handshakes",
            "hides_loss",
            "keeps_waiting",
            "leader_timeout",
            "listener_delay",
            "max_session",
            "query_every",
            "read_timeout_percent",
            "reap_every",
            "rechecks_every_grant",
            "rechecks_grant",
            "reconnect_backoff",
            "reconnect_delay",
            "stale_reads",
        ]);
        if protocol.settings.service.rules().belief == Belief::UntilUsed {
            // The recipe has no listener.
            unused.extend(["listener_delay", "reports_loss"]);
        }
        unused
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, InvalidSetting>> {
        Some(protocol.on(servers))
    }

    fn settled(mut protocol: Raft) -> Result<Raft, InvalidSetting> {
        let settings = &mut protocol.settings;
        settings.lease = settings.lease.min(settings.max_session.unwrap_or(Duration::MAX));
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        let services = [&RULES, &CURATOR_RULES, &READ_WRITE_RULES];
        let of = |lock: Raft| {
            [of_service(&lock, size), service_with_faults(&lock, &Self::unused(&lock), size)]
        };
        services.map(Raft::serving).into_iter().flat_map(of).flatten().collect()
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
