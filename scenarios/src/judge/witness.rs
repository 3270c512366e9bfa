//! Witness seeds: an expected violation is confirmed however few seeds were requested.
//!
//! If the requested seeds miss an expected violation, the lowest seed in [`WITNESS_SEEDS`] that shows it
//! is its witness. That run counts only towards the verdict on this one guarantee. It was selected for
//! its outcome, so it is excluded from the violation rate and from all metrics.

use super::{Cause, Cell, Totals};
use crate::scenario::ExpectedVerdict;
use locklab_contract::contract::Guarantee;
use std::ops::Range;

/// The seeds among which every expected violation in the catalogue has a witness.
pub const WITNESS_SEEDS: Range<u64> = 1..21;

/// A run outside the requested seeds that violates a guarantee.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Witness {
    seed: u64,
    guarantee: Guarantee,
    reason: String,
    cause: Cause,
}

impl Cell {
    /// Returns true if a violation is expected, and all requested runs finished without one.
    pub fn needs_witness(&self) -> bool {
        self.expected == Some(ExpectedVerdict::Broken)
            && self.broken_runs == 0
            && self.missing_runs == 0
    }
}

impl Totals {
    /// Returns the first violation of a guarantee in these runs, as a witness for other runs.
    pub fn witness(&self, guarantee: Guarantee) -> Option<Witness> {
        let counts = self.guarantees.get(&guarantee)?;
        let (seed, reason) = counts.first_broken.clone()?;
        Some(Witness { seed, guarantee, reason, cause: counts.first_cause })
    }

    /// Returns true if only a witness violates the guarantee.
    pub(super) fn has_witness(&self, guarantee: Guarantee) -> bool {
        let first = self.guarantees.get(&guarantee).and_then(|counts| counts.first_broken.as_ref());
        first.is_some_and(|(seed, _)| !self.measures.runs.contains_key(seed))
    }

    /// Adds a witness, unless its guarantee is already violated.
    pub fn add_witness(&mut self, Witness { seed, guarantee, reason, cause }: Witness) {
        let counts = self.guarantees.entry(guarantee).or_default();
        if counts.broken == 0 {
            (counts.broken, counts.first_broken) = (1, Some((seed, reason)));
            counts.first_cause = cause;
        }
    }

    /// Removes the witnesses, so that these runs can be merged with those of other seeds.
    pub fn take_witnesses(&mut self) -> Vec<Witness> {
        let witnessed = self.guarantees.keys().filter(|guarantee| self.has_witness(**guarantee));
        let witnesses: Vec<Witness> = witnessed.filter_map(|one| self.witness(*one)).collect();
        for witness in &witnesses {
            let counts = self.guarantees.entry(witness.guarantee).or_default();
            (counts.broken, counts.first_broken) = (0, None);
            counts.first_cause = Cause::default();
        }
        witnesses
    }
}
