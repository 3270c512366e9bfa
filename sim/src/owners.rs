//! Tracks server-side lock ownership as the servers take steps.

use locklab_contract::account::Account;
use locklab_contract::contract::{Event, LeaseEvent, ServerView};
use locklab_contract::id::{ClientId, LockId, Owner};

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
    reported: Option<LeaseEvent>,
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
    pub(crate) fn set_reported(&mut self, reported: Option<LeaseEvent>) {
        self.reported = reported;
    }

    /// Returns the ownership changes of the lock that a server reported on. `is_pending` returns
    /// whether some server has yet to report an event, because it is waiting for its disk or is
    /// paused in the middle of a step.
    pub fn on_lease_event(
        &mut self,
        servers: &dyn ServerView,
        reported: LeaseEvent,
        is_pending: impl Fn(&Event) -> bool,
    ) -> Vec<Event> {
        let mut changes = Vec::new();
        let ran_out = ran_out(Some(reported), is_pending);
        self.account.on_lease_event(servers, reported, &ran_out, &mut |event| changes.push(event));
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
    pub(crate) fn account(&self) -> &Account {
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
        let ran_out = ran_out(self.reported, is_pending);
        self.account.look_at_all(servers, locks, &ran_out, &mut |event| changes.push(event));
        changes
    }
}

/// Returns true if a server has reported, or is about to report, that an owner's lease expired.
fn ran_out(
    reported: Option<LeaseEvent>,
    is_pending: impl Fn(&Event) -> bool,
) -> impl Fn(LockId, Owner) -> bool {
    move |lock, owner| {
        let expired = LeaseEvent::Expired { lock, owner };
        reported == Some(expired) || is_pending(&Event::Lease(expired))
    }
}
