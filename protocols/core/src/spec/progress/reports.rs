//! What the servers have reported about owners, for explaining a violation.

use crate::spec::table::Table;
use locklab_contract::contract::{Event, HostEvent, Observation};
use locklab_contract::id::{LockId, NodeId};
use locklab_contract::time::Time;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

/// The reports of the servers on who owns the locks.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct ServerReports {
    /// The servers that are up.
    up: BTreeSet<NodeId>,
    /// The time at which the last of them went down, if none is up.
    pub(super) silent: Option<Time>,
    /// The locks whose owners they have told.
    told: Table<bool>,
    /// True if clients tell it: a lock whose nodes are all alike has no servers.
    by_clients: bool,
}

/// Only the words for a break depend on the reports, so they do not tell one run from another.
impl Hash for ServerReports {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl ServerReports {
    pub(super) fn observe(&mut self, at: Time, seen: &Observation) {
        match (&seen.event, seen.node) {
            (Event::Owners { lock, .. }, node) => {
                *self.told.at(lock.index()) = true;
                self.by_clients = matches!(node, NodeId::Client(_));
            }
            (Event::Host(HostEvent::Started(_)), server @ NodeId::Server(_)) => {
                self.up.insert(server);
                self.silent = None;
            }
            (Event::Host(HostEvent::Crashed), server @ NodeId::Server(_)) => {
                self.up.remove(&server);
                self.silent = self.up.is_empty().then_some(at);
            }
            _ => {}
        }
    }

    /// Describes who owns a lock, by whom it is known.
    pub(super) fn describe(&self, lock: LockId, owned: &str) -> String {
        match self.silent {
            _ if self.told.get(lock.index()) != Some(&true) => {
                "no server has reported an owner".to_owned()
            }
            Some(since) => {
                format!("all servers have been down since {since}; they last reported that {owned}")
            }
            None if self.by_clients => format!("the peers' lock tables show that {owned}"),
            None => format!("the servers report that {owned}"),
        }
    }
}
