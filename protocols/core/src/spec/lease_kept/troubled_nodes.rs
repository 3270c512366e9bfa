//! Tracks which nodes are affected by faults, and when each last recovered.

use super::super::table::Table;
use locklab_contract::contract::HostEvent;
use locklab_contract::id::{ClientId, NodeId};
use locklab_contract::time::Time;
use std::time::Duration;

/// The nodes that are in trouble: paused, down, or touched by a fault.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct TroubledNodes {
    clients: Table<Trouble>,
    servers: Table<Trouble>,
    storage: Trouble,
    /// The nodes that are in trouble.
    all: Count,
    /// The servers that are down.
    down: Count,
}

/// The trouble of one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Trouble {
    /// The number of faults that touch it.
    faults: u32,
    paused: bool,
    down: bool,
    /// The time at which it was last out of trouble again.
    until: Option<Time>,
}

/// The number of nodes in some state, and the time at which a node last left that state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Count {
    many: u32,
    until: Option<Time>,
}

impl Trouble {
    fn any(self) -> bool {
        self.faults > 0 || self.paused || self.down
    }
}

impl Count {
    fn change(&mut self, at: Time, before: bool, now: bool) {
        if now && !before {
            self.many += 1;
        }
        if before && !now {
            self.many -= 1;
            self.until = self.until.max(Some(at));
        }
    }

    fn calm_for(self, at: Time) -> Duration {
        calm_for(self.many > 0, self.until, at)
    }
}

/// Returns the time since the last trouble; [`Duration::MAX`] if there never was any.
fn calm_for(any: bool, until: Option<Time>, at: Time) -> Duration {
    match until {
        _ if any => Duration::ZERO,
        Some(until) => at.since(until.min(at)),
        None => Duration::MAX,
    }
}

impl TroubledNodes {
    fn trouble(&mut self, node: NodeId) -> &mut Trouble {
        match node {
            NodeId::Client(client) => self.clients.at(client.index()),
            NodeId::Server(server) => self.servers.at(server.index()),
            NodeId::Storage => &mut self.storage,
        }
    }

    /// Records that a fault affects a node until this time, even after it has ended.
    pub(super) fn prolong(&mut self, node: NodeId, until: Time) {
        let trouble = self.trouble(node);
        trouble.until = trouble.until.max(Some(until));
        self.all.until = self.all.until.max(Some(until));
    }

    /// Records an event of the host at a node.
    pub(super) fn observe(&mut self, at: Time, node: NodeId, event: HostEvent) {
        let trouble = self.trouble(node);
        let before = *trouble;
        match event {
            HostEvent::Started(_) => trouble.down = false,
            HostEvent::Crashed => {
                trouble.down = true;
                trouble.paused = false;
            }
            HostEvent::Paused => trouble.paused = true,
            HostEvent::Resumed => trouble.paused = false,
            HostEvent::FaultStarted => trouble.faults += 1,
            HostEvent::FaultEnded => trouble.faults = trouble.faults.saturating_sub(1),
            HostEvent::Healed => {}
        }
        if before.any() && !trouble.any() {
            trouble.until = trouble.until.max(Some(at));
        }
        let after = *trouble;
        self.all.change(at, before.any(), after.any());
        if let NodeId::Server(_) = node {
            self.down.change(at, before.down, after.down);
        }
    }

    /// Returns the time for which a client has been without trouble.
    pub(super) fn of(&self, client: ClientId, at: Time) -> Duration {
        let trouble = self.clients.get(client.index());
        let trouble = trouble.copied().unwrap_or_default();
        calm_for(trouble.any(), trouble.until, at)
    }

    /// Returns the time for which all nodes have been without trouble.
    pub(super) fn of_all(&self, at: Time) -> Duration {
        self.all.calm_for(at)
    }

    /// Returns true if some server is down.
    pub(super) fn a_server_is_down(&self) -> bool {
        self.down.many > 0
    }

    /// Returns the time at which the last server that was down came back; `None` if one is down, or
    /// none ever was.
    pub(super) fn servers_up_since(&self) -> Option<Time> {
        self.down.until.filter(|_| self.down.many == 0)
    }
}
