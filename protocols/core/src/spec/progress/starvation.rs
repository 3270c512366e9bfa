//! Starvation of clients that skip a job instead of waiting for its lock.
//!
//! Such a client never waits for long, so its waits say nothing about progress. Instead, a lock is
//! starved if it has no holder and keeps refusing every client for longer than the bound.

use crate::spec::run_state::RunState;
use crate::spec::table::Table;
use locklab_contract::contract::{Event, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;

/// Tracks refusals after the heal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Starvation {
    /// True if jobs are scheduled. Each job then needs one particular lock; otherwise a client that
    /// skips a lock takes any other (`SKIP LOCKED`), and all locks count as one.
    scheduled: bool,
    /// True once any lock has had a holder after the heal.
    had_holder: bool,
    /// For each lock, the start of the current series of refusals.
    refused_since: Table<Option<Time>>,
}

impl Starvation {
    /// Handles an event after the heal. If a client skips a lock that nobody holds, returns that lock
    /// and the time since which it has refused every client.
    pub(super) fn observe(
        &mut self,
        at: Time,
        healed: Time,
        seen: &Observation,
        run: &RunState,
    ) -> Option<(LockId, Time)> {
        let NodeId::Client(client) = seen.node else { return None };
        match seen.event {
            Event::Work(WorkEvent::Due { .. }) => self.scheduled = true,
            Event::Lock(LockEvent::Granted { lock, .. }) => self.reset(lock),
            Event::Work(WorkEvent::Skips { lock }) if !run.holders(lock).is_empty() => {
                self.reset(lock);
            }
            // Another client's acquire is still in flight, and may be the one that was granted.
            Event::Work(WorkEvent::Skips { lock })
                if self.scheduled && another_client_waits(run, client, lock) => {}
            Event::Work(WorkEvent::Skips { lock }) => {
                let start = if self.had_holder { at } else { healed };
                return Some((lock, *self.series(lock).get_or_insert(start)));
            }
            _ => {}
        }
        None
    }

    fn reset(&mut self, lock: LockId) {
        self.had_holder = true;
        *self.series(lock) = None;
    }

    fn series(&mut self, lock: LockId) -> &mut Option<Time> {
        self.refused_since.at(if self.scheduled { lock.index() } else { 0 })
    }
}

fn another_client_waits(run: &RunState, client: ClientId, lock: LockId) -> bool {
    let mut others = run.clients().filter(|(other, _)| *other != client);
    others.any(|(_, other)| other.waits.iter().any(|wait| wait.lock == lock))
}
