//! Interning: each component of a state is stored once and identified by a small number.
//!
//! Most states differ in only one or two nodes. A state therefore holds just the numbers of its
//! components, and is a few words long to copy and compare. SPIN calls this collapse compression
//! (Holzmann, "State Compression in SPIN", 1997).
//!
//! Numbers are assigned in insertion order and are valid only within one search. Values are never
//! removed, and reads take no lock.

use hashbrown::HashTable;
use locklab_contract::stable_hash::StableHasher;
use std::hash::Hash;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

/// The number of separately locked shards in a table, to reduce contention.
const SHARDS: usize = 32;

/// The capacity of the first chunks.
const FIRST_CHUNK: usize = 16;

/// The number of chunks of each capacity, which then doubles. The last chunk is initialised as a
/// whole, so more chunks waste less memory.
const CHUNKS_OF_A_SIZE: usize = 8;

/// The number of chunks needed to cover the range of IDs.
const CHUNKS: usize = 26 * CHUNKS_OF_A_SIZE;

/// Stores each distinct value once, and identifies it by a number.
#[derive(Debug)]
pub(crate) struct Interner<T> {
    chunks: [OnceLock<Box<[OnceLock<T>]>>; CHUNKS],
    length: AtomicU32,
    index: [Mutex<HashTable<IndexEntry>>; SHARDS],
}

/// The number of a value, with enough of its hash that a table can grow without hashing the values
/// again.
#[derive(Debug)]
struct IndexEntry {
    number: u32,
    short_hash: u32,
}

/// Repeats a short hash, because a table uses both the highest and the lowest bits.
fn widen(short_hash: u32) -> u64 {
    u64::from(short_hash) << 32 | u64::from(short_hash)
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Self {
            chunks: [const { OnceLock::new() }; CHUNKS],
            length: AtomicU32::new(0),
            index: std::array::from_fn(|_| Mutex::default()),
        }
    }
}

/// Returns the index of the chunk that holds a number, and its offset in that chunk.
fn place(number: u32) -> (usize, usize) {
    let position = number as usize + FIRST_CHUNK * CHUNKS_OF_A_SIZE;
    let capacity_bits = position.ilog2() - CHUNKS_OF_A_SIZE.ilog2();
    let doublings = (capacity_bits - FIRST_CHUNK.ilog2()) as usize;
    let among_equals = (position >> capacity_bits) - CHUNKS_OF_A_SIZE;
    (doublings * CHUNKS_OF_A_SIZE + among_equals, position % (1 << capacity_bits))
}

/// Creates the empty slots of the chunk with this index.
fn new_chunk<T: Default>(chunk: usize) -> Box<[T]> {
    std::iter::repeat_with(T::default).take(FIRST_CHUNK << (chunk / CHUNKS_OF_A_SIZE)).collect()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn shard(hash: u64) -> usize {
    (hash >> 32) as usize % SHARDS
}

impl<T: Hash + Eq> Interner<T> {
    /// The value with this number.
    ///
    /// # Panics
    ///
    /// Panics if this interner did not assign the number.
    pub(crate) fn get(&self, number: u32) -> &T {
        let (chunk, place) = place(number);
        let chunk = self.chunks[chunk].get().expect("a number of this interner");
        chunk[place].get().expect("a number of this interner")
    }

    /// Returns the number of this value, and assigns one if the value is new.
    pub(crate) fn intern(&self, value: T) -> u32 {
        let hash = StableHasher::hash_of(&value);
        let mut index = lock(&self.index[shard(hash)]);
        let short_hash = hash as u32;
        let is_equal =
            |entry: &IndexEntry| entry.short_hash == short_hash && *self.get(entry.number) == value;
        if let Some(entry) = index.find(widen(short_hash), is_equal) {
            return entry.number;
        }
        let number = self.length.fetch_add(1, Ordering::Relaxed);
        let (chunk, place) = place(number);
        let chunk = self.chunks[chunk].get_or_init(|| new_chunk(chunk));
        assert!(chunk[place].set(value).is_ok(), "a number is given once");
        let entry = IndexEntry { number, short_hash };
        index.insert_unique(widen(short_hash), entry, |entry| widen(entry.short_hash));
        number
    }

    /// All values, in the order of their numbers.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        (0..self.length.load(Ordering::Relaxed)).map(|number| self.get(number))
    }

    /// The number of values.
    pub(crate) fn len(&self) -> usize {
        self.length.load(Ordering::Relaxed) as usize
    }
}

/// A concurrent map between numbers, in which each key can be set only once.
#[derive(Debug)]
pub(crate) struct NumberMap {
    chunks: [OnceLock<Box<[AtomicU32]>>; CHUNKS],
}

impl Default for NumberMap {
    fn default() -> Self {
        Self { chunks: [const { OnceLock::new() }; CHUNKS] }
    }
}

impl NumberMap {
    /// Returns the value for `number`, if it is set.
    pub(crate) fn get(&self, number: u32) -> Option<u32> {
        let (chunk, place) = place(number);
        self.chunks[chunk].get()?[place].load(Ordering::Acquire).checked_sub(1)
    }

    /// Maps `number` to `given`. Returns false if it is already mapped to a different value.
    pub(crate) fn set(&self, number: u32, given: u32) -> bool {
        let (chunk, place) = place(number);
        let chunk = self.chunks[chunk].get_or_init(|| new_chunk(chunk));
        let (release, acquire) = (Ordering::Release, Ordering::Acquire);
        match chunk[place].compare_exchange(0, given + 1, release, acquire) {
            Ok(_) => true,
            Err(known) => known == given + 1,
        }
    }
}

/// A concurrent cache of computed results.
#[derive(Debug)]
pub(crate) struct Cache<K, V> {
    shards: [Mutex<HashTable<(K, V)>>; SHARDS],
}

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Self { shards: std::array::from_fn(|_| Mutex::default()) }
    }
}

impl<K: Hash + Eq + Copy, V: Copy> Cache<K, V> {
    /// Returns all keys with their results, in no particular order.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (K, V)> + '_ {
        self.shards.iter().flat_map(|shard| lock(shard).iter().copied().collect::<Vec<_>>())
    }

    /// The result for a key: cached, or else computed. Two threads may compute the same at once; the
    /// results are equal.
    pub(crate) fn get_or_compute(&self, key: K, compute: impl FnOnce() -> V) -> V {
        let hash = StableHasher::hash_of(&key);
        let shard = &self.shards[shard(hash)];
        if let Some((_, known)) = lock(shard).find(hash, |(known, _)| *known == key) {
            return *known;
        }
        let result = compute();
        let mut shard = lock(shard);
        if shard.find(hash, |(known, _)| *known == key).is_none() {
            let rehash = |(key, _): &(K, V)| StableHasher::hash_of(key);
            shard.insert_unique(hash, (key, result), rehash);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_get_the_same_id() {
        let interner = Interner::default();
        let numbers: Vec<u32> = (0..1000_u64).map(|value| interner.intern(value)).collect();
        let again: Vec<u32> = (0..1000_u64).map(|value| interner.intern(value)).collect();
        assert_eq!(numbers, again);
        assert_eq!(interner.len(), 1000);
        assert!((0..1000).all(|value| *interner.get(numbers[value]) == value as u64));
        assert!(interner.values().copied().eq(0..1000));
    }

    #[test]
    fn numbers_fill_the_chunks_in_order() {
        let slots = (0..40)
            .flat_map(|chunk| (0..new_chunk::<u8>(chunk).len()).map(move |offset| (chunk, offset)));
        for (number, slot) in (0..).zip(slots) {
            assert_eq!(place(number), slot);
        }
        assert!(place(u32::MAX).0 < CHUNKS);
    }

    #[test]
    fn a_mapped_number_cannot_be_remapped() {
        let map = NumberMap::default();
        assert_eq!(map.get(7), None);
        assert!(map.set(7, 3) && map.set(7, 3) && map.set(700, 0));
        assert!(!map.set(7, 4));
        assert_eq!((map.get(7), map.get(700), map.get(8)), (Some(3), Some(0), None));
    }

    #[test]
    fn concurrent_threads_get_the_same_ids() {
        let interner = Interner::default();
        let all = || (0..5000_u64).map(|value| interner.intern(value)).collect::<Vec<u32>>();
        let (here, there) = std::thread::scope(|scope| {
            let there = scope.spawn(all);
            (all(), there.join().expect("the other thread"))
        });
        assert_eq!(here, there);
        assert_eq!(interner.len(), 5000);
    }

    #[test]
    fn a_cached_value_is_not_recomputed() {
        let cache = Cache::default();
        assert_eq!(cache.get_or_compute((1_u32, 2_u32), || 3), 3);
        assert_eq!(cache.get_or_compute((1, 2), || unreachable!()), 3);
        assert_eq!(cache.get_or_compute((2, 1), || 4), 4);
    }
}
