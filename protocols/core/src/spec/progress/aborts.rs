//! Grants that lead to no finished work, because the lock is lost first.

use crate::spec::run_state::RunState;
use locklab_contract::contract::{Event, LockEvent, Observation, WorkEvent};
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;

/// Tracks how the critical sections after the heal end.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Aborts {
    /// True once a critical section has run to its end.
    finished: bool,
    /// The number of locks that were granted after the heal and then lost.
    count: u64,
    /// The time of the latest of these losses.
    latest: Option<Time>,
}

impl Aborts {
    /// Handles an event after the heal.
    pub(super) fn observe(&mut self, at: Time, healed: Time, seen: &Observation, run: &RunState) {
        let NodeId::Client(client) = seen.node else { return };
        match seen.event {
            Event::Lock(LockEvent::Lost { lock })
                if run.holder(client, lock).is_some_and(|holder| holder.since >= healed) =>
            {
                self.count += 1;
                self.latest = Some(at);
            }
            Event::Work(WorkEvent::Checked { .. } | WorkEvent::Acknowledged { .. }) => {
                self.finished = true;
            }
            // A reader finishes without a write. A release at the moment of a loss is only cleanup.
            Event::Work(WorkEvent::Releases { .. }) => self.finished |= self.latest != Some(at),
            _ => {}
        }
    }

    /// Returns the number of aborts and the time of the last, if no critical section finished.
    pub(super) fn without_success(&self) -> Option<(u64, Time)> {
        self.latest.filter(|_| !self.finished).map(|latest| (self.count, latest))
    }
}
