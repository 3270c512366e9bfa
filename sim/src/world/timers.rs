//! A node's active timers, by handle.

use crate::queue::ArrivalOrder;
use locklab_core::contract::{Clock, Reading};
use locklab_core::system::TimerHandle;
use locklab_core::time::Time;

/// The number of handles that a node may have given out before any is taken back.
const FEW_HANDLES: usize = 64;

/// A timer that runs.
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
    /// The arming of which there is an entry in the queue, and when that comes.
    pub(super) queued: Option<(u64, Time)>,
}

/// The timers of a node that run.
#[derive(Default)]
pub(super) struct Timers {
    /// A place for each handle that the node has used.
    armed: Vec<Option<Armed>>,
    /// The handles that were in use when the others were last taken back.
    in_use: usize,
    /// The times since then that a timer was named which did not run: each may have been a new one.
    named: usize,
}

impl Timers {
    pub(super) fn get_mut(&mut self, timer: TimerHandle) -> Option<&mut Armed> {
        self.armed.get_mut(timer.index())?.as_mut()
    }

    /// Arms a timer. One that ran already keeps its entry in the queue.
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

    /// Returns, by their indices, which handles are in use: those of the timers that run, and these. The others are
    /// taken back.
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
