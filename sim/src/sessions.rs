//! Cluster-level events that no node reports: a new leader, or a session that opens or ends.
//!
//! Adding them to the observation stream would change every trace hash. Instead, the host inspects
//! server state after each step, and only while a fault is waiting for such an event.

use locklab_contract::contract::{Role, ServerView, Trigger};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use std::collections::BTreeSet;

/// The leaders and sessions at the last check.
#[derive(Debug, Default)]
pub struct ServerTracker {
    leaders: BTreeSet<ServerId>,
    sessions: BTreeSet<(ClientId, u64)>,
}

impl ServerTracker {
    /// Returns the events since the last check, each with the node that it is attributed to. While
    /// the servers cannot list the sessions, the last known ones remain.
    pub fn look(&mut self, servers: &dyn ServerView) -> Vec<(Trigger, NodeId)> {
        let leaders: BTreeSet<ServerId> = servers.in_role(Role::Leader).into_iter().collect();
        let begins = leaders.difference(&self.leaders);
        let mut seen: Vec<(Trigger, NodeId)> =
            begins.map(|leader| (Trigger::Leads, NodeId::Server(*leader))).collect();
        self.leaders = leaders;
        if servers.has_account() {
            let sessions: BTreeSet<(ClientId, u64)> = servers.sessions().into_iter().collect();
            let at_client =
                |trigger| move |(client, _): &(ClientId, u64)| (trigger, NodeId::Client(*client));
            seen.extend(self.sessions.difference(&sessions).map(at_client(Trigger::SessionEnded)));
            seen.extend(sessions.difference(&self.sessions).map(at_client(Trigger::SessionOpened)));
            self.sessions = sessions;
        }
        seen
    }
}
