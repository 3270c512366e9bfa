//! Tracks server-side lock ownership as the servers take steps.

use locklab_core::account::Account;
use locklab_core::contract::{Event, LeaseEvent, ServerView};
use locklab_core::id::{ClientId, LockId, Owner};

/// With up to this many locks, all owners are checked after every server step. With more, a step
/// checks the locks that it reports, and every [`CHECK_INTERVAL`]-th step checks all.
const MAX_LOCKS_ALWAYS_CHECKED: u32 = 4;

/// The minimum number of steps between two checks of all locks, when there are many locks.
const CHECK_INTERVAL: u64 = 1024;

/// The maximum amortised cost of that check per step. For each lock, it may query each server's
/// view of every other server.
const COST_OF_A_STEP: u64 = 64;

/// Tracks server-side ownership, and reports its changes.
#[derive(Debug, Default)]
pub struct OwnerTracker {
    account: Account,
    /// The lease event that a server is reporting while the faults that it triggers are injected.
    told: Option<LeaseEvent>,
}

impl OwnerTracker {
    /// Returns true if all locks must be checked after this server step. Their owners may have
    /// changed without a report.
    pub fn is_due(locks: u32, servers: usize, step: u64) -> bool {
        let cost = u64::from(locks) * (servers * servers) as u64;
        locks <= MAX_LOCKS_ALWAYS_CHECKED
            || step.is_multiple_of(CHECK_INTERVAL.max(cost / COST_OF_A_STEP))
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

/// Returns true if a server has reported, or is about to report, that an owner's lease expired.
fn ran_out(
    told: Option<LeaseEvent>,
    is_pending: impl Fn(&Event) -> bool,
) -> impl Fn(LockId, Owner) -> bool {
    move |lock, owner| {
        let expired = LeaseEvent::Expired { lock, owner };
        told == Some(expired) || is_pending(&Event::Lease(expired))
    }
}
