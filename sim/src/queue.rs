//! The event queue.
//!
//! Events scheduled for the same time run in insertion order. The queue has three parts: a timing
//! wheel with 0.25 ms buckets for roughly the next second, which holds messages and most timers; a
//! heap for later events; and a small heap for the current bucket, the only place where events are
//! sorted. Payloads live in a slab, so a large message is moved twice rather than on every
//! comparison. Buckets are linked lists through the slab, so the wheel does not allocate and stays
//! in cache.

use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::num::NonZeroU64;

/// The width of a bucket is two to this power, in nanoseconds.
const WIDTH_POWER: u32 = 18;

/// The number of buckets. Their bitmap has 64 words, so one more word can index the nonempty ones.
const BUCKETS: u64 = 64 * 64;

/// The time, the insertion order and the slot. It is reversed, so that a max-heap yields the earliest.
type Key = Reverse<(Time, u64, u32)>;

/// A position in insertion order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ArrivalOrder(u64);

/// The end of a bucket's list.
const END: u32 = u32::MAX;

/// A queue of events, ordered by time.
#[derive(Clone, Debug)]
pub struct Queue<T> {
    order: Wheel,
    slots: Vec<Option<T>>,
    free: Vec<u32>,
    sequence: u64,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self { order: Wheel::new(), slots: Vec::new(), free: Vec::new(), sequence: 0 }
    }
}

impl<T> Queue<T> {
    /// Adds an event.
    #[inline(always)]
    pub fn push(&mut self, at: Time, what: T) {
        let place = self.take_place();
        self.push_in_place(at, place, what);
    }

    /// Reserves a position in insertion order for an event that is added later.
    pub fn take_place(&mut self) -> ArrivalOrder {
        self.sequence += 1;
        ArrivalOrder(self.sequence - 1)
    }

    /// Adds an event at a reserved position.
    #[inline(always)]
    pub fn push_in_place(&mut self, at: Time, place: ArrivalOrder, what: T) {
        let slot = self.free.pop().unwrap_or_else(|| self.new_slot());
        self.slots[slot as usize] = Some(what);
        self.order.push(at, place.0, slot);
    }

    #[cold]
    fn new_slot(&mut self) -> u32 {
        let slot = u32::try_from(self.slots.len()).expect("fewer than 2^32 events wait");
        self.slots.push(None);
        self.order.links.push((Time::ZERO, 0, END));
        slot
    }

    /// Removes and returns the next event, with its time.
    #[inline(always)]
    pub fn pop(&mut self) -> Option<(Time, T)> {
        let (at, slot) = self.order.pop()?;
        self.free.push(slot);
        let what = self.slots[slot as usize].take().expect("a slot is filled while it is queued");
        Some((at, what))
    }

    /// Returns the number of queued events.
    pub(crate) fn waiting(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Iterates over the queued events in an arbitrary but deterministic order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().flatten()
    }

    /// Iterates mutably over the queued events.
    pub(crate) fn waiting_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.slots.iter_mut().flatten()
    }
}

/// The order of the slots, independent of their contents.
#[derive(Clone, Debug)]
struct Wheel {
    /// The events in the current bucket, and any that were scheduled for an earlier time.
    at_hand: BinaryHeap<Key>,
    /// The number of the current bucket, counted from time zero.
    bucket: u64,
    /// The list heads of the next `BUCKETS - 1` buckets, indexed by bucket number modulo `BUCKETS`.
    heads: Vec<u32>,
    /// For each slot in those buckets: its time, its insertion order, and the next slot in its
    /// bucket.
    links: Vec<(Time, u64, u32)>,
    /// A bitmap of the nonempty buckets.
    filled: [u64; BUCKETS as usize / 64],
    /// A bitmap of the nonzero words of `filled`.
    filled_words: u64,
    /// The events beyond the range of the wheel.
    later: BinaryHeap<Key>,
}

impl Wheel {
    fn new() -> Self {
        Self {
            at_hand: BinaryHeap::new(),
            bucket: 0,
            heads: vec![END; BUCKETS as usize],
            links: Vec::new(),
            filled: [0; _],
            filled_words: 0,
            later: BinaryHeap::new(),
        }
    }

    fn push(&mut self, at: Time, place: u64, slot: u32) {
        let key = Reverse((at, place, slot));
        let bucket = at.0 >> WIDTH_POWER;
        if bucket <= self.bucket {
            self.at_hand.push(key);
        } else if bucket < self.bucket + BUCKETS {
            let position = (bucket % BUCKETS) as usize;
            self.filled[position / 64] |= 1 << (position % 64);
            self.filled_words |= 1 << (position / 64);
            let next = std::mem::replace(&mut self.heads[position], slot);
            self.links[slot as usize] = (at, place, next);
        } else {
            self.later.push(key);
        }
    }

    #[inline(always)]
    fn pop(&mut self) -> Option<(Time, u32)> {
        if self.at_hand.is_empty() {
            let mut slot = self.turn()?;
            while slot != END {
                let (at, place, next) = self.links[slot as usize];
                // Most buckets hold a single event, which needs no sorting.
                if next == END && self.at_hand.is_empty() {
                    return Some((at, slot));
                }
                self.at_hand.push(Reverse((at, place, slot)));
                slot = next;
            }
        }
        self.at_hand.pop().map(|Reverse((at, _, slot))| (at, slot))
    }

    /// Advances to the next nonempty bucket, and detaches and returns the head of its list. Returns
    /// `None` if the queue is empty.
    #[inline(always)]
    fn turn(&mut self) -> Option<u32> {
        self.bucket = match self.next_filled() {
            Some(bucket) => bucket,
            None => self.later.peek()?.0.0.0 >> WIDTH_POWER,
        };
        while let Some(&Reverse((at, place, slot))) = self.later.peek()
            && at.0 >> WIDTH_POWER < self.bucket + BUCKETS
        {
            self.later.pop();
            self.push(at, place, slot);
        }
        let position = (self.bucket % BUCKETS) as usize;
        self.filled[position / 64] &= !(1 << (position % 64));
        if self.filled[position / 64] == 0 {
            self.filled_words &= !(1 << (position / 64));
        }
        Some(std::mem::replace(&mut self.heads[position], END))
    }

    /// Returns the number of the first nonempty bucket after the current one.
    fn next_filled(&self) -> Option<u64> {
        let next = self.bucket + 1;
        let near = self.filled[(next / 64 % 64) as usize] >> (next % 64);
        if near != 0 {
            return Some(next + u64::from(near.trailing_zeros()));
        }
        // Search the following words, and finally this word again, because the wheel wraps around.
        let after = next / 64 + 1;
        let words = self.filled_words.rotate_right((after % 64) as u32);
        let word = after + u64::from(NonZeroU64::new(words)?.trailing_zeros());
        Some(word * 64 + u64::from(self.filled[(word % 64) as usize].trailing_zeros()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::SimRng;

    #[test]
    fn events_are_ordered_by_time_and_then_by_insertion() {
        let mut queue = Queue::default();
        for (at, name) in [(5, 'd'), (1, 'a'), (5, 'e'), (1, 'b'), (2, 'c')] {
            queue.push(Time(at), name);
        }
        let order: String = std::iter::from_fn(|| queue.pop().map(|(_, name)| name)).collect();
        assert_eq!(order, "abcde");
    }

    #[test]
    fn an_event_pushed_at_a_reserved_position_keeps_that_order() {
        let mut queue = Queue::default();
        queue.push(Time(5), 'b');
        let place = queue.take_place();
        queue.push(Time(5), 'd');
        queue.push(Time(1), 'a');
        let mut order = String::new();
        order.extend(queue.pop().map(|(_, name)| name));
        queue.push_in_place(Time(5), place, 'c');
        order.extend(std::iter::from_fn(|| queue.pop().map(|(_, name)| name)));
        assert_eq!(order, "abcd");
    }

    /// The queue pops events in the same order as a plain heap, for delays from zero to beyond the
    /// range of the wheel.
    #[test]
    fn the_wheel_agrees_with_a_heap() {
        for seed in 0..20 {
            let mut rng = SimRng::new(seed, &"queue");
            let mut queue = Queue::default();
            let mut heap = BinaryHeap::new();
            let mut now = Time::ZERO;
            for number in 0..20_000_u64 {
                if rng.below(100) < 52 {
                    let power = rng.below(35);
                    let at = Time(now.0 + rng.below(1 << power));
                    queue.push(at, number);
                    heap.push(Reverse((at, number)));
                } else {
                    let expected = heap.pop().map(|Reverse(next)| next);
                    assert_eq!(queue.pop(), expected);
                    now = expected.map_or(now, |(at, _)| at);
                }
            }
            while let Some(Reverse(next)) = heap.pop() {
                assert_eq!(queue.pop(), Some(next));
            }
            assert_eq!(queue.pop(), None);
        }
    }
}
