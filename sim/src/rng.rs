//! Independent random number streams.
//!
//! Each source of randomness (a node's network, timers and workload, or a fault) has its own
//! stream, derived from the seed and the source's name. Removing a fault from a plan therefore does
//! not change the other sources' values. The generator is xoshiro256++ (Blackman and Vigna 2019):
//! its output is specified, and its 32-byte state keeps thousands of streams cheap. Sampling is
//! implemented here so that a dependency update cannot change a run.

use locklab_contract::stable_hash::StableHasher;
use locklab_contract::text::percent::Percent;
use locklab_contract::time::nanos;
use rand_xoshiro::Xoshiro256PlusPlus;
use rand_xoshiro::rand_core::{Rng, SeedableRng};
use std::hash::Hash;
use std::time::Duration;

/// A random number stream.
#[derive(Clone, Debug)]
pub struct SimRng(Xoshiro256PlusPlus);

impl SimRng {
    /// Creates the stream of the named source for this seed.
    pub fn new(seed: u64, source: &impl Hash) -> Self {
        let mut mixed = StableHasher::hash_of(&(seed, source));
        let mut key = [0; 32];
        for word in key.as_chunks_mut().0 {
            mixed = StableHasher::hash_of(&mixed);
            *word = mixed.to_le_bytes();
        }
        Self(Xoshiro256PlusPlus::from_seed(key))
    }

    /// Returns a uniformly distributed `u64`.
    #[inline]
    pub fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a uniformly distributed number below `bound` (Lemire 2019), or 0 if `bound` is 0.
    #[inline]
    pub fn below(&mut self, bound: u64) -> u64 {
        let mut product = u128::from(self.number()) * u128::from(bound);
        // Computing the remainder is expensive, and is rarely needed.
        if (product as u64) < bound {
            let threshold = bound.wrapping_neg() % bound;
            while (product as u64) < threshold {
                product = u128::from(self.number()) * u128::from(bound);
            }
        }
        (product >> 64) as u64
    }

    /// Returns a number in this inclusive range.
    #[inline]
    pub fn between(&mut self, min: u64, max: u64) -> u64 {
        match max.saturating_sub(min).checked_add(1) {
            Some(width) => min + self.below(width),
            None => self.number(),
        }
    }

    /// Returns a duration in this inclusive range.
    #[inline(always)]
    pub fn duration(&mut self, min: Duration, max: Duration) -> Duration {
        let (min, max) = (nanos(min), nanos(max));
        if min >= max {
            return Duration::from_nanos(min);
        }
        Duration::from_nanos(self.between(min, max))
    }

    /// Returns true with the probability in a [percentage field](Percent::from_field).
    #[inline(always)]
    pub fn percent(&mut self, percent: u32) -> bool {
        percent != 0 && self.happens(Percent::from_field(percent))
    }

    #[inline(never)]
    fn happens(&mut self, exact: Percent) -> bool {
        match exact.is_whole() {
            // Recorded seeds depend on this draw for whole percentages.
            true => self.below(100) < u64::from(exact.ceil()),
            false => self.below(Percent::ALL.ppm()) < exact.ppm(),
        }
    }

    /// Returns a number in (0, 1], in steps of 2^-53.
    pub fn unit(&mut self) -> f64 {
        ((self.number() >> 11) + 1) as f64 / (1_u64 << 53) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_match_their_pinned_values_and_differ_by_name() {
        let draw = |seed, name: &str| SimRng::new(seed, &name).number();
        assert_eq!(draw(1, "network"), draw(1, "network"));
        assert_ne!(draw(1, "network"), draw(1, "timers"));
        assert_ne!(draw(1, "network"), draw(2, "network"));
        assert_eq!(draw(1, "network"), PINNED);
    }

    /// A change here invalidates every recorded seed.
    const PINNED: u64 = 2_997_911_991_307_450_864;

    #[test]
    fn every_number_below_a_bound_is_sampled() {
        let mut rng = SimRng::new(7, &"test");
        let mut counts = [0_u32; 5];
        for _ in 0..5000 {
            counts[rng.below(5) as usize] += 1;
        }
        assert!(counts.iter().all(|count| (900..1100).contains(count)), "{counts:?}");
    }

    #[test]
    fn zero_percent_never_happens_and_a_hundred_always_does() {
        let mut rng = SimRng::new(7, &"test");
        assert!((0..1000).all(|_| !rng.percent(0)));
        assert!((0..1000).all(|_| rng.percent(100)));
        let half = Percent::from_ppm(5_000).to_field();
        let hits = (0..100_000).filter(|_| rng.percent(half)).count();
        assert!((400..600).contains(&hits), "{hits}");
    }
}
