//! Tracks the modes in which clients hold a shared lock.
//!
//! An application [declares](WorkEvent::Chooses) the mode that it requests, and holds the lock in
//! that mode once granted. The servers [report](Event::Modes) the modes of the owners that they
//! record.

use locklab_contract::contract::{
    Event, HostEvent, LockEvent, Mode, Observation, Sharing, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// The mode in which a client last said that it asks for a lock, and the one in which it was granted it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Chosen {
    asks: Mode,
    holds: Mode,
}

/// How a lock is shared, and the modes of its clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Modes {
    pub(super) sharing: Sharing,
    of: BTreeMap<(ClientId, LockId), Chosen>,
}

/// A plain lock adds nothing: it is as if there were no modes.
impl Hash for Modes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if self.sharing != Sharing::Alone {
            (self.sharing, &self.of).hash(state);
        }
    }
}

impl Modes {
    pub(super) fn new(sharing: Sharing) -> Self {
        Self { sharing, of: BTreeMap::new() }
    }

    /// Returns the mode in which a client asks for a lock.
    pub(super) fn asked(&self, client: ClientId, lock: LockId) -> Mode {
        self.of.get(&(client, lock)).map_or(Mode::Exclusive, |chosen| chosen.asks)
    }

    /// Returns the mode in which a client holds a lock that it was granted.
    pub(super) fn held(&self, client: ClientId, lock: LockId) -> Mode {
        self.of.get(&(client, lock)).map_or(Mode::Exclusive, |chosen| chosen.holds)
    }

    /// Returns true if a holder is not in the way of a client that asks for the same lock.
    pub(super) fn go_together(&self, asks: ClientId, holds: ClientId, lock: LockId) -> bool {
        self.asked(asks, lock).goes_with(self.held(holds, lock))
    }

    /// Updates the modes by one observation.
    pub(super) fn observe(&mut self, seen: &Observation) {
        let NodeId::Client(client) = seen.node else { return };
        match &seen.event {
            Event::Work(WorkEvent::Chooses { lock, mode }) => {
                self.of.entry((client, *lock)).or_default().asks = *mode;
            }
            Event::Lock(LockEvent::Granted { lock, .. }) => {
                if let Some(chosen) = self.of.get_mut(&(client, *lock)) {
                    chosen.holds = chosen.asks;
                }
            }
            Event::Host(HostEvent::Crashed) => self.of.retain(|(of, _), _| *of != client),
            _ => {}
        }
    }
}

/// Returns true if a grant in this mode, which leaves the lock with this many owners, excludes other
/// clients. Only such a grant exercises exclusion.
pub(super) fn keeps_out(sharing: Sharing, mode: Mode, owners: usize) -> bool {
    match sharing {
        Sharing::Alone => true,
        Sharing::Modes => mode == Mode::Exclusive,
        Sharing::Permits(permits) => owners >= permits as usize,
    }
}
