//! Tracks server-side lock ownership as the servers take steps.

use locklab_core::account::Account;
use locklab_core::contract::{Event, LeaseEvent, ServerView};
use locklab_core::id::{ClientId, LockId, Owner};

/// Up to so many locks the account of all of them is looked at after every step of a server;
/// with more, of those that the step reports, and of all at every [`LOOKS_EVERY`]-th step.
const LOOKS_ALWAYS: u32 = 4;

/// The number of steps between two looks at the account of all locks, when there are many.
const LOOKS_EVERY: u64 = 1024;

/// The cost of such a look that a step bears, at the most. An account may ask each server what it
/// thinks of each other one, for each lock.
const COST_OF_A_STEP: u64 = 64;

/// Tracks server-side ownership, and reports its changes.
#[derive(Debug, Default)]
pub struct OwnerTracker {
    account: Account,
    /// The event that a server tells of a lease while faults strike at it.
    told: Option<LeaseEvent>,
}

impl OwnerTracker {
    /// Returns true if all locks must be checked after this server step. Their owners may have
    /// changed without a report.
    pub fn is_due(locks: u32, servers: usize, step: u64) -> bool {
        let cost = u64::from(locks) * (servers * servers) as u64;
        locks <= LOOKS_ALWAYS || step.is_multiple_of(LOOKS_EVERY.max(cost / COST_OF_A_STEP))
    }

    /// Records the lease event that a server is reporting, or `None` when it has finished.
    pub fn tells(&mut self, told: Option<LeaseEvent>) {
        self.told = told;
    }

    /// Returns the ownership changes of the lock that a server reported on. `is_pending` returns
    /// whether some server has yet to report an event, because it is waiting for its disk or is
    /// paused in the middle of a step.
    pub fn hear(
        &mut self,
        servers: &dyn ServerView,
        told: LeaseEvent,
        is_pending: impl Fn(&Event) -> bool,
    ) -> Vec<Event> {
        let mut changes = Vec::new();
        let ran_out = ran_out(Some(told), is_pending);
        self.account.hear(servers, told, &ran_out, &mut |event| changes.push(event));
        changes
    }

    /// Returns the ownership changes caused by a client's crash.
    pub fn client_died(&mut self, servers: &dyn ServerView, client: ClientId) -> Vec<Event> {
        let mut changes = Vec::new();
        self.account.peer_died(servers, client, &mut |event| changes.push(event));
        changes
    }

    /// Returns the owners as of the last check. Most steps leave them
    /// [up to date](Account::is_up_to_date).
    pub fn account(&self) -> &Account {
        &self.account
    }

    /// Checks all locks, and returns their ownership changes.
    pub fn look(
        &mut self,
        servers: &dyn ServerView,
        locks: u32,
        is_pending: impl Fn(&Event) -> bool,
    ) -> Vec<Event> {
        let mut changes = Vec::new();
        let ran_out = ran_out(self.told, is_pending);
        self.account.look_at_all(servers, locks, &ran_out, &mut |event| changes.push(event));
        changes
    }
}

/// Tells if the lease of an owner ran out on a server, by what was told or is still to be told.
fn ran_out(
    told: Option<LeaseEvent>,
    is_pending: impl Fn(&Event) -> bool,
) -> impl Fn(LockId, Owner) -> bool {
    move |lock, owner| {
        let expired = LeaseEvent::Expired { lock, owner };
        told == Some(expired) || is_pending(&Event::Lease(expired))
    }
}
