//! A node's active timers, by handle.

use crate::queue::ArrivalOrder;
use locklab_contract::contract::{Clock, Reading};
use locklab_contract::system::TimerHandle;
use locklab_contract::time::Time;

/// The number of handles that a node may use before any are reclaimed.
const FEW_HANDLES: usize = 16;

/// An armed timer.
///
/// Most timers are rearmed before they fire. A postponed timer therefore keeps its queue entry.
/// When that entry comes due, the timer is queued again, at the position that it reserved when it
/// was postponed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Armed {
    pub(super) timer: TimerHandle,
    /// Identifies this arming within the run, so that a stale queue entry is harmless after its
    /// handle has been reused.
    pub(super) generation: u64,
    pub(super) clock: Clock,
    pub(super) deadline: Reading,
    /// Its deadline, and its position among the events at that time; `None` if its clock is frozen.
    pub(super) due: Option<(Time, ArrivalOrder)>,
    /// The generation and the time of its queue entry, if it has one.
    pub(super) queued: Option<(u64, Time)>,
}

/// The armed timers of a node.
#[derive(Default)]
pub(super) struct Timers {
    /// One entry for each handle that the node has used.
    armed: Vec<Option<Armed>>,
    /// The number of handles that were in use after the last reclamation.
    in_use: usize,
    /// The number of times since then that a timer was armed or disarmed while not running. Each
    /// may have allocated a handle.
    named: usize,
}

impl Timers {
    pub(super) fn get_mut(&mut self, timer: TimerHandle) -> Option<&mut Armed> {
        self.armed.get_mut(timer.index())?.as_mut()
    }

    /// Arms a timer. If it was already armed, it keeps its queue entry.
    pub(super) fn arm(&mut self, armed: Armed) -> &mut Armed {
        let place = self.place(armed.timer);
        let queued = place.as_ref().and_then(|known| known.queued);
        place.insert(Armed { queued, ..armed })
    }

    pub(super) fn remove(&mut self, timer: TimerHandle) {
        *self.place(timer) = None;
    }

    fn place(&mut self, timer: TimerHandle) -> &mut Option<Armed> {
        if timer.index() >= self.armed.len() {
            self.armed.resize((timer.index() + 1).next_multiple_of(8), None);
        }
        let place = &mut self.armed[timer.index()];
        self.named += usize::from(place.is_none());
        place
    }

    pub(super) fn clear(&mut self) {
        self.armed.fill(None);
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &Armed> {
        self.armed.iter().flatten()
    }

    /// Returns true if enough timers have finished that their handles are worth reclaiming. A timer
    /// that contains a request number is a new timer each time.
    pub(super) fn should_reclaim_handles(&self) -> bool {
        self.armed.len() > FEW_HANDLES && self.named > self.in_use.max(self.armed.len() / 2)
    }

    /// Returns a flag for each handle index, set for the armed timers and for `others`. The caller
    /// reclaims the remaining handles.
    pub(super) fn keep(&mut self, others: impl Iterator<Item = TimerHandle>) -> Vec<bool> {
        let mut is_used: Vec<bool> = self.armed.iter().map(Option::is_some).collect();
        for timer in others {
            is_used.resize(is_used.len().max(timer.index() + 1), false);
            is_used[timer.index()] = true;
        }
        (self.in_use, self.named) = (is_used.iter().filter(|used| **used).count(), 0);
        is_used
    }
}
