//! Consul's lock: a key that a session holds, as `api.Lock` of the Go client acquires it.
//!
//! A client creates a session with a TTL, waits in a blocking query until the key is free, and then acquires it
//! (hashicorp/consul, `api/lock.go`). There is no queue: the waiters race. When a session is invalidated, its keys are
//! released, and no client can acquire them during the *lock delay*.
//!
//! # What is modelled
//!
//! The TTL is a lower bound: the leader expires a session after twice the TTL (`agent/consul/session_ttl.go`), and a
//! new leader restarts that timer. The client renews twice per TTL and has no deadline. The holder is notified when its
//! blocking query shows that the key is no longer its own, or fails (`monitorLock`, with `MonitorRetries` at 0).
//!
//! The leader checks the lock delay before it appends a request to the log (`agent/consul/kvs_endpoint.go`), so a request
//! appended just before a session ends gets the lock at once. `api.Lock` writes only when the key is free and avoids
//! that. With `blocking_queries = false`, clients send `?acquire=` repeatedly and can hit the gap.
//!
//! The token is the log index of the grant, as `ModifyIndex` is. With `counter` it is `LockIndex`, which restarts when a
//! key is deleted with its session (`deletes_key`). Agents and gossip are not modelled: use the fault `end-session` for
//! a failed health check.

use super::raft::models::{of_service, service_with_faults};
use super::raft::service::{Belief, SessionRules};
use super::raft::{Raft, RaftSettings};
use locklab_contract::contract::{Clock, Sharing};
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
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

/// The lock delay of a session that does not specify one.
const DEFAULT_LOCK_DELAY: Duration = Duration::from_secs(15);

/// How long a server holds a request while it has no leader (`rpc_hold_timeout`).
const RPC_HOLD_TIMEOUT: Duration = Duration::from_secs(7);

/// The family of this lock, which has no other member.
#[derive(Debug)]
pub struct Locks;

/// The default lock: a lock delay of 15 s, and no queue at the servers.
fn usual() -> Raft {
    let Raft { servers, settings } = Raft::serving(&RULES);
    let (lock_delay, acquire_timeout) = (DEFAULT_LOCK_DELAY, Duration::ZERO);
    let settings = RaftSettings { lock_delay, acquire_timeout, blocking_queries: true, ..settings };
    Raft { servers, settings }
}

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("consul");

#[cfg(test)]
locklab_conformance::suite!(Locks, "consul");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let about = "Consul's lock: a key held by a session, with a lock delay";
        let mut usual = usual();
        usual.settings.client_sets_lease = true;
        usual.settings.home_server = true;
        usual.settings.handshakes = true;
        usual.settings.release_timeout = Some(RPC_HOLD_TIMEOUT);
        vec![ListedLock { about, usual }]
    }

    fn runs_on(_: &Raft) -> &'static [&'static str] {
        &["consul"]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&[
            "blocking_queries",
            "counter",
            "deletes_key",
            "handshakes",
            "home_server",
            "lock_delay",
            "release_timeout",
            "stale_reads",
        ])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, InvalidSetting>> {
        Some(protocol.on(servers))
    }

    fn settled(mut protocol: Raft) -> Result<Raft, InvalidSetting> {
        // `api.Lock` omits a zero delay from its request, so the server applies its default.
        if protocol.settings.blocking_queries && protocol.settings.lock_delay.is_zero() {
            protocol.settings.lock_delay = DEFAULT_LOCK_DELAY;
        }
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        // Clients that may write at any time put more pressure on the servers than those that read first.
        let mut polling = usual();
        polling.settings.blocking_queries = false;
        let mut configs = of_service(&polling, size);
        configs.iter_mut().for_each(|config| config.bounds.acquires = 2);
        configs.extend(service_with_faults(&usual(), &Self::unused(&usual()), size));
        configs
    }

    fn draws() -> Vec<Draw> {
        let mut draws = Raft::service_draws();
        draws.push(Draw {
            key: "lock_delay",
            percent: 50,
            from: DrawnValues::OneOf(&["1ms", "1s", "4s", "15s"]),
        });
        draws.push(Draw {
            key: "blocking_queries",
            percent: 30,
            from: DrawnValues::OneOf(&["false"]),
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
