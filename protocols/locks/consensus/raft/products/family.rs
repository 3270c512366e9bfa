//! What the products' definitions share: their defaults, and which settings each one has.

use crate::raft::service::SessionRules;
use crate::raft::{LockService, Raft, RaftSettings};
use std::time::Duration;

/// The settings that not every service has.
const OPTIONAL_SETTINGS: [&str; 29] = [
    "abandon_percent",
    "acquire_timeout",
    "blocking_queries",
    "checkpoint_every",
    "counter",
    "deletes_key",
    "drift_percent",
    "election_extension",
    "handshakes",
    "heartbeat_interval",
    "hides_loss",
    "home_server",
    "keeps_waiting",
    "leader_timeout",
    "listener_delay",
    "lock_delay",
    "max_session",
    "pins_renewals",
    "query_every",
    "read_timeout_percent",
    "reap_every",
    "rechecks_every_grant",
    "rechecks_grant",
    "reconfigure_every",
    "reconnect_backoff",
    "reconnect_delay",
    "release_timeout",
    "stale_reads",
    "transfer_every",
];

impl Raft {
    /// Returns a service on three servers, with etcd's heartbeat interval and election timeout.
    pub(crate) fn serving(rules: &'static SessionRules) -> Self {
        let settings = RaftSettings {
            service: LockService::of(rules),
            election_timeout: Duration::from_secs(1),
            heartbeat: Duration::from_millis(100),
            ..RaftSettings::default()
        };
        Self { servers: 3, settings }
    }

    /// Sets [`abandon_percent`](RaftSettings::abandon_percent). Model configurations leave it
    /// unset, because the model checker can already expire a session at any step.
    pub(crate) fn abandoning_at(mut self, percent: u32) -> Self {
        self.settings.abandon_percent = percent;
        self
    }

    /// Returns the optional settings that a service does not have, given those that it has.
    pub(crate) fn lacks_all_but(own: &[&str]) -> Vec<&'static str> {
        OPTIONAL_SETTINGS.into_iter().filter(|key| !own.contains(key)).collect()
    }
}
