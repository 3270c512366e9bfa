//! Seeded random draws for the attacks on the advice.

use locklab::proptest::prelude::Rng;
use locklab::proptest::test_runner::{RngAlgorithm, TestRng};

pub(crate) struct Random(TestRng);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4)))
    }

    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0.next_u64() % bound.max(1)
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(crate) fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len() as u64) as usize]
    }

    /// Returns a number between the bounds whose logarithm is uniform.
    pub(crate) fn log_uniform(&mut self, min: u64, max: u64) -> u64 {
        let share = self.below(1_000_001) as f64 / 1e6;
        ((min as f64 * (max as f64 / min as f64).powf(share)) as u64).min(max)
    }
}
