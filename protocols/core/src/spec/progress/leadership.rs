//! Progress of a leader election: time without a leader, and needless loss of leadership.

use crate::spec::run_state::RunState;
use crate::spec::table::Table;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;
use std::time::Duration;

/// Tracks when each lock last had a leader, and whether any fault is active.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Leadership {
    last_led: Table<Time>,
    /// The number of pairs of a node and an active fault. A lossy network counts as a fault.
    active_faults: u64,
    /// The time at which a fault last ended.
    last_fault: Option<Time>,
    /// True if the servers report who owns a lock. The servers behind a real library do not.
    owners_are_known: bool,
}

impl Leadership {
    /// Handles an event. Returns true if it may have ended a term.
    pub(super) fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) -> bool {
        match (&seen.event, seen.node) {
            (Event::Host(HostEvent::FaultStarted), _) => self.active_faults += 1,
            (Event::Host(HostEvent::FaultEnded), _) => {
                self.active_faults = self.active_faults.saturating_sub(1);
                self.last_fault = Some(at);
            }
            (Event::Owners { .. }, _) => self.owners_are_known = true,
            (
                Event::Lock(LockEvent::Lost { .. })
                | Event::Work(WorkEvent::Releases { .. } | WorkEvent::Acquires { .. })
                | Event::Host(HostEvent::Crashed),
                NodeId::Client(client),
            ) if run.leads(client) => {
                for (lock, _) in run.locks().filter(|(id, _)| run.holder(client, *id).is_some()) {
                    *self.last_led.at(lock.index()) = at;
                }
                return true;
            }
            _ => {}
        }
        false
    }

    /// Returns the time since which a lock has had no leader; `None` while it has one.
    pub(super) fn vacant_since(&self, lock: LockId, run: &RunState) -> Option<Time> {
        let last_led = self.last_led.get(lock.index()).copied().unwrap_or_default();
        (!run.has_leader(lock)).then_some(last_led)
    }

    /// Returns true if no fault has been active for `period`.
    pub(super) fn is_fault_free(&self, now: Time, period: Duration) -> bool {
        self.active_faults == 0 && self.last_fault.is_none_or(|ended| ended + period < now)
    }

    /// Returns the leader that this event deposes, with its lock.
    pub(super) fn deposed(&self, seen: &Observation, run: &RunState) -> Option<(ClientId, LockId)> {
        let (client, lock) = match (&seen.event, seen.node) {
            // A client may learn only now of a loss that an earlier fault caused.
            (Event::Lock(LockEvent::Lost { lock }), NodeId::Client(client))
                if run.owns(run.life(client), *lock) || !self.owners_are_known =>
            {
                (run.holder(client, *lock)?.client, *lock)
            }
            (Event::Owners { lock, owners }, _) => {
                let mut before = run.owners(*lock).iter().map(|(owner, _)| *owner);
                let deposed = before.find(|owner| {
                    !owners.contains(owner)
                        && run.lives(*owner)
                        && run.holder(owner.client, *lock).is_some()
                });
                (deposed?.client, *lock)
            }
            _ => return None,
        };
        run.leads(client).then_some((client, lock))
    }
}
