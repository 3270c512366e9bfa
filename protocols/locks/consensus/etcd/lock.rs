//! etcd's mutex: `concurrency.Mutex` in the Go client, with a holder that watches `Session.Done()`.
//!
//! A client has a *session*: a lease that it keeps alive. To lock, it creates a key under the
//! lock's prefix, attached to that lease. The key with the lowest create revision owns the lock,
//! and every other client waits for its predecessor to be deleted (etcd-io/etcd,
//! `client/v3/concurrency/{mutex,session}.go`), so the lock is a FIFO queue. The simulated token is
//! the revision at the grant (`Header().Revision`). The create revision also increases, but the two
//! cannot be compared with each other.
//!
//! # What is modelled
//!
//! The keys under a prefix are a lock's queue in the [lock table](super::raft::lock_table), and the
//! lease is the session. Only the leader expires leases. It checks them every 500 ms, and a new
//! leader resets each to its full TTL (`server/lease/lessor.go`). The client measures the full
//! lease from when a response *arrives* and checks it every second (`client/v3/lease.go`), which
//! leaves no margin for clock drift, response latency or a write in flight. A holder that does not
//! watch `Session.Done()`, such as a command under `etcdctl lock`, keeps working, while its
//! client stops sending keep-alives for good (`deadlineLoop`).

use super::raft::Raft;
use super::raft::models::{of_service, service_with_faults};
use super::raft::service::{Belief, SessionRules};
use locklab_contract::contract::{Clock, Sharing};
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// The rules of etcd about sessions.
const RULES: SessionRules = SessionRules {
    name: "etcd",
    belief: Belief::SinceAnswer(100),
    renewals: 3,
    // Only a keep-alive renews a lease.
    grant_renews: false,
    leases: 1,
    expiry: Clock::Monotonic,
    leader_late: Duration::from_millis(500),
    client_late: Duration::from_secs(1),
    reentrant: false,
    same_token: false,
    sets: false,
    sharing: Sharing::Alone,
};

/// The period of `sendKeepAliveLoop`, which sends the keep-alives that are due.
const KEEP_ALIVE_TICK: Duration = Duration::from_millis(500);

/// The family of this lock, which has no other member.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("etcd");

#[cfg(test)]
locklab_conformance::suite!(Locks, "etcd");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let about = "etcd's mutex: leased keys, queued by create revision";
        let mut usual = Raft::serving(&RULES).abandoning_at(100);
        usual.settings.client_sets_lease = true;
        usual.settings.renewal_tick = KEEP_ALIVE_TICK;
        usual.settings.rechecks_grant = true;
        usual.settings.try_lock_queues = true;
        vec![ListedLock { about, usual }]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["etcd"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&[
            "abandon_percent",
            "acquire_timeout",
            "checkpoint_every",
            "handshakes",
            "hides_loss",
            "keeps_waiting",
            "pins_renewals",
            "query_every",
            "rechecks_grant",
            "release_timeout",
            "stale_reads",
        ])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, InvalidSetting>> {
        Some(protocol.on(servers))
    }

    fn settled(mut protocol: Raft) -> Result<Raft, InvalidSetting> {
        // etcd raises a TTL to one and a half election timeouts, rounded up to whole seconds.
        let seconds = (protocol.settings.election_timeout * 3 / 2).as_millis().div_ceil(1000);
        protocol.settings.lease = protocol.settings.lease.max(Duration::from_secs(seconds as u64));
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
