//! What the name of a generated scenario says about it.
//!
//! Only the name survives shrinking and replay, so it alone decides.

use super::Scenario;
use locklab_contract::stable_hash::StableHasher;

/// One generated scenario in this many [checks steps](Scenario::checks_steps).
const STEP_CHECK_EVERY: u64 = 16;

impl Scenario {
    /// Returns true if a search generated it. Its faults need not take effect.
    pub(crate) fn is_generated(&self) -> bool {
        let kind = self.name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '-');
        kind != self.name
            && ["random", "directed", "continued", "partitions", "mutated"].contains(&kind)
    }

    /// Returns true if its runs check the servers' steps against their specification, which makes
    /// them several times slower.
    pub(crate) fn checks_steps(&self) -> bool {
        self.is_generated() && StableHasher::hash_of(&self.name).is_multiple_of(STEP_CHECK_EVERY)
    }
}
