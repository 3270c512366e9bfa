//! `require`: guarantees that must hold for every lock, whether or not the lock promises them.

use super::{ExpectedVerdict, Scenario};
use locklab_contract::contract::Guarantee;

/// The key in [`Scenario::expect`] that stores the requirements. No lock can have this name.
pub(super) const EVERY_LOCK: &str = "*";

impl Scenario {
    /// Requires a guarantee to hold for every lock. This replaces what was expected of the
    /// guarantee for individual locks.
    #[must_use]
    pub fn require(mut self, guarantee: Guarantee) -> Self {
        self.expect.entry(EVERY_LOCK.to_owned()).or_default();
        for expected in self.expect.values_mut() {
            expected.guarantees.insert(guarantee, ExpectedVerdict::Held);
        }
        self
    }

    /// The guarantees that must hold for every lock, unless `[expect.LOCK]` makes an exception.
    pub fn required(&self) -> impl Iterator<Item = Guarantee> + '_ {
        self.expect.get(EVERY_LOCK).into_iter().flat_map(|all| all.guarantees.keys().copied())
    }

    /// Removes all requirements.
    pub fn clear_required(&mut self) {
        self.expect.remove(EVERY_LOCK);
    }

    /// The expected verdict on a guarantee, if the scenario specifies one. An entry for this lock
    /// and guarantee takes precedence over `require`, which takes precedence over `promised`.
    pub fn exception(
        &self,
        protocol: &str,
        guarantee: Guarantee,
        promised: bool,
    ) -> Option<ExpectedVerdict> {
        let of = |name: &str, promised| self.expect.get(name)?.of(guarantee, promised);
        of(protocol, false).or_else(|| of(EVERY_LOCK, false)).or_else(|| of(protocol, promised))
    }
}
