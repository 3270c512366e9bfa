//! Handles for messages, timers and disk writes, and the tables that store their values.

use hashbrown::HashTable;
use std::hash::{Hash, Hasher};

/// A message that a [system](super::AnySystem) keeps until it is delivered or discarded.
#[derive(PartialEq, Eq, Debug)]
pub struct MessageHandle {
    pub(super) index: u32,
    pub(super) of_lock: bool,
}

impl MessageHandle {
    /// Returns true for a message of the lock protocol, and false for one to or from the storage.
    pub fn is_of_lock(&self) -> bool {
        self.of_lock
    }
}

/// A timer of one node. Equal timers of a node have the same handle, until they are
/// [forgotten](super::AnySystem::forget_timers).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimerHandle(u32);

impl TimerHandle {
    /// Returns its index among the timers of its node. Indices start at 0 and are reused.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// A disk write that a [system](super::AnySystem) keeps until it is made or discarded.
#[derive(PartialEq, Eq, Debug)]
pub struct ChangeHandle(pub(super) u32);

/// Stores values by index, and reuses the indices of removed values.
pub(super) struct Slab<T> {
    /// Each entry is a value, or the index of the next free entry.
    places: Vec<Result<T, u32>>,
    /// The index of the first free entry, or the length of `places` if none is free.
    free: u32,
}

impl<T> Slab<T> {
    pub(super) fn new() -> Self {
        Self { places: Vec::new(), free: 0 }
    }

    #[inline]
    pub(super) fn insert(&mut self, value: T) -> u32 {
        let index = self.free;
        if index as usize == self.places.len() {
            self.grow();
        }
        let place = &mut self.places[index as usize];
        let Err(next) = *place else { unreachable!("the place is free") };
        (*place, self.free) = (Ok(value), next);
        index
    }

    #[cold]
    fn grow(&mut self) {
        self.places.reserve(8);
        self.places.push(Err(self.free.checked_add(1).expect("fewer than 2^32 values wait")));
    }

    /// Counts the values.
    pub(super) fn count(&self) -> usize {
        self.places.iter().flatten().count()
    }

    pub(super) fn get(&self, index: u32) -> &T {
        self.places[index as usize].as_ref().unwrap_or_else(|_| gone())
    }

    #[inline]
    pub(super) fn remove(&mut self, index: u32) -> T {
        let next = std::mem::replace(&mut self.free, index);
        std::mem::replace(&mut self.places[index as usize], Err(next)).unwrap_or_else(|_| gone())
    }
}

#[cold]
fn gone() -> ! {
    panic!("a handle refers to no value")
}

/// The interned timers of one node.
pub(super) struct TimerTable<T> {
    timers: Slab<T>,
    by_hash: HashIndex,
}

impl<T: Eq + Hash> TimerTable<T> {
    pub(super) fn new() -> Self {
        Self { timers: Slab::new(), by_hash: HashIndex::new() }
    }

    pub(super) fn handle(&mut self, timer: T) -> TimerHandle {
        let mut hasher = TimerHasher(0);
        timer.hash(&mut hasher);
        let hash = hasher.finish();
        match self.by_hash.0.find(hash, |(_, known)| *self.get(*known) == timer) {
            Some((_, known)) => *known,
            None => self.by_hash.insert(hash, TimerHandle(self.timers.insert(timer))),
        }
    }

    pub(super) fn get(&self, handle: TimerHandle) -> &T {
        self.timers.get(handle.0)
    }

    pub(super) fn retain(&mut self, is_used: &dyn Fn(TimerHandle) -> bool) {
        self.by_hash.retain(is_used, &mut |handle| drop(self.timers.remove(handle.0)));
    }
}

/// A fast hasher for timers, which nearly every step looks up. A timer consists of a few small
/// numbers, and each costs one multiplication, as in rustc's FxHash.
struct TimerHasher(u64);

impl Hasher for TimerHasher {
    #[inline]
    fn finish(&self) -> u64 {
        // The high bits are the best mixed, but the table selects a bucket by the low bits.
        self.0.rotate_left(26)
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.0 =
                self.0.wrapping_add(u64::from_le_bytes(word)).wrapping_mul(0xf135_7aea_2e62_a9c5);
        }
    }
}

/// The handles, indexed by the hashes of their timers. This is the non-generic part of a
/// [`TimerTable`]. Its order decides which handles are reused, which no run can observe.
struct HashIndex(HashTable<(u64, TimerHandle)>);

impl HashIndex {
    /// Creates an index with capacity for the timers of one or two critical sections.
    fn new() -> Self {
        Self(HashTable::with_capacity(14))
    }

    fn insert(&mut self, hash: u64, handle: TimerHandle) -> TimerHandle {
        self.0.insert_unique(hash, (hash, handle), |(hash, _)| *hash);
        handle
    }

    fn retain(
        &mut self,
        is_used: &dyn Fn(TimerHandle) -> bool,
        forget: &mut dyn FnMut(TimerHandle),
    ) {
        self.0.retain(|(_, handle)| {
            let is_used = is_used(*handle);
            if !is_used {
                forget(*handle);
            }
            is_used
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_is_reused_after_its_value_is_removed() {
        let mut slab = Slab::new();
        let (first, second) = (slab.insert('a'), slab.insert('b'));
        assert_eq!((first, second, *slab.get(second)), (0, 1, 'b'));
        assert_eq!(slab.remove(first), 'a');
        assert_eq!((slab.insert('c'), slab.insert('d')), (0, 2));
        assert_eq!(slab.count(), 3);
    }

    #[test]
    fn equal_timers_have_one_handle_until_it_is_forgotten() {
        let mut table = TimerTable::new();
        let (lease, retry) = (table.handle("lease"), table.handle("retry"));
        assert_eq!((lease.index(), retry.index(), table.handle("lease")), (0, 1, lease));
        table.retain(&|handle| handle == retry);
        assert_eq!((table.handle("retry"), table.handle("election")), (retry, lease));
        assert_eq!((*table.get(lease), table.handle("lease").index()), ("election", 2));
    }
}
