//! Counts the updates of a run, and those that were lost.
//!
//! A write is based on the version that its writer read. Every write made since that version is
//! missing from the new value and counts as lost.

use locklab_contract::id::{LockId, Version};
use std::collections::BTreeMap;

/// The writes that the storage applied.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Updates {
    /// The number of writes.
    pub made: u64,
    /// The number of writes that were overwritten without being read.
    pub lost: u64,
}

/// Counts the updates of a run.
#[derive(Debug, Default)]
pub(crate) struct UpdateCounter {
    pub(crate) counts: Updates,
    /// For each resource with lost updates, the newest version that has been counted as lost.
    lost: BTreeMap<LockId, u64>,
}

impl UpdateCounter {
    /// Counts a write that created version `made` of a resource after reading version `based_on`.
    pub(crate) fn written(&mut self, lock: LockId, based_on: Version, made: Version) {
        self.counts.made += 1;
        if based_on.0.saturating_add(1) >= made.0 {
            return;
        }
        let counted = self.lost.entry(lock).or_default();
        let unseen = made.0 - 1;
        self.counts.lost += unseen.saturating_sub(based_on.0.max(*counted));
        *counted = unseen;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(writes: &[(u32, u64, u64)]) -> Updates {
        let mut counter = UpdateCounter::default();
        for (lock, based_on, made) in writes {
            counter.written(LockId(*lock), Version(*based_on), Version(*made));
        }
        counter.counts
    }

    #[test]
    fn writes_based_on_the_latest_version_lose_no_update() {
        assert_eq!(count(&[(1, 0, 1), (2, 0, 1), (1, 1, 2)]), Updates { made: 3, lost: 0 });
    }

    #[test]
    fn a_stale_write_loses_each_unseen_update_once() {
        assert_eq!(count(&[(1, 0, 1), (1, 1, 2), (1, 0, 3)]), Updates { made: 3, lost: 2 });
        let again = [(1, 0, 1), (1, 1, 2), (1, 0, 3), (1, 0, 4), (2, 0, 1), (2, 0, 2)];
        assert_eq!(count(&again), Updates { made: 6, lost: 4 });
    }
}
