//! Counts the critical sections that were aborted because their lock was lost.

use locklab_contract::contract::{Event, HostEvent, LockEvent, WorkEvent};

/// The state of one client's current critical section.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum SectionState {
    /// There is none, or its work is done.
    #[default]
    Idle,
    Working,
    /// It was counted as aborted, but may still finish (`works_on`).
    Lost,
}

impl SectionState {
    /// Handles an event at the client, and updates the run's count of aborts.
    pub(crate) fn observe(&mut self, event: &Event, aborted: &mut u64) {
        *self = match (event, *self) {
            (Event::Lock(LockEvent::Granted { .. }), _) => Self::Working,
            (Event::Lock(LockEvent::Lost { .. }), Self::Working) => {
                *aborted += 1;
                Self::Lost
            }
            (Event::Work(WorkEvent::Acknowledged { .. }), Self::Lost) => {
                *aborted -= 1;
                Self::Idle
            }
            (
                Event::Work(WorkEvent::Checked { .. } | WorkEvent::Releases { .. })
                | Event::Host(HostEvent::Crashed),
                _,
            ) => Self::Idle,
            _ => return,
        };
    }
}
