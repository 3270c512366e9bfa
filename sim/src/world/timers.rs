//! The timers of a node that run.
//!
//! Nearly every step arms or stops one, so they are in a hash table. Its own order is never seen.

use crate::queue::ArrivalOrder;
use hashbrown::HashTable;
use locklab_protocols::contract::{Clock, Reading};
use locklab_protocols::stable_hash::StableHasher;
use locklab_protocols::time::Time;
use std::collections::BinaryHeap;
use std::hash::Hash;

/// A timer that runs.
///
/// Most timers never fire: they are armed anew before that. So one that is put off keeps its entry
/// in the queue, and is queued again, at the place that it took when it was put off, when that
/// entry comes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Armed {
    /// Tells this arming from earlier and later ones of the same timer.
    pub(super) generation: u64,
    pub(super) clock: Clock,
    pub(super) deadline: Reading,
    /// The moment at which it is due, and its place among what is due then; `None` if its clock
    /// stands still.
    pub(super) due: Option<(Time, ArrivalOrder)>,
    /// The arming of which there is an entry in the queue, and when that comes.
    pub(super) queued: Option<(u64, Time)>,
}

/// The timers of a node that run, by their names.
pub(super) struct Timers<T>(HashTable<(T, Armed)>);

impl<T: Clone + Hash + Ord> Timers<T> {
    pub(super) fn new() -> Self {
        Self(HashTable::new())
    }

    pub(super) fn get_mut(&mut self, timer: &T) -> Option<&mut Armed> {
        let found = self.0.find_mut(StableHasher::hash_of(timer), |(known, _)| known == timer);
        found.map(|(_, armed)| armed)
    }

    /// Arms a timer. One that ran already keeps its entry in the queue.
    pub(super) fn arm(&mut self, timer: &T, armed: Armed) -> &mut Armed {
        let hash = StableHasher::hash_of;
        let entry =
            self.0.entry(hash(timer), |(known, _)| known == timer, |(known, _)| hash(known));
        let (_, known) = entry.or_insert_with(|| (timer.clone(), armed)).into_mut();
        *known = Armed { queued: known.queued, ..armed };
        known
    }

    pub(super) fn remove(&mut self, timer: &T) {
        if let Ok(entry) =
            self.0.find_entry(StableHasher::hash_of(timer), |(known, _)| known == timer)
        {
            entry.remove();
        }
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns those that run by one of these clocks, in order.
    pub(super) fn by_clocks(&self, clocks: &[Clock]) -> Vec<T> {
        // A heap, because `sort` is many times as much code, and this is compiled for each lock.
        let mut timers = BinaryHeap::new();
        for (timer, armed) in &self.0 {
            if clocks.contains(&armed.clock) {
                timers.push(timer.clone());
            }
        }
        timers.into_sorted_vec()
    }
}
