//! Reductions: ways to visit fewer states without changing any verdict.
//!
//! Each reduction applies only to configurations for which its argument holds
//! ([`Reductions::applicable`]). Where an argument rests on the code under test, the search
//! verifies the assumption and starts again without the reduction if it is false. The tests
//! compare every reduction with the unreduced search, on correct and on mutated locks.
//!
//! | Reduction | Argument |
//! | --- | --- |
//! | Symmetry | `symmetry` |
//! | Storage independence | `reduction::storage` |
//! | Partial order | `reduction::partial_order` |
//! | Dead messages | `reduction::dead_messages` |
//! | Spent budgets | Below |
//!
//! # Spent budgets
//!
//! A state counts the retries, crashes and other bounded events on the path to it. No node or
//! monitor can read these counts, and a higher count only disables steps. A state is therefore
//! skipped if the search has already seen the same state with no count higher: that state has all
//! of its successors, at no greater depth.

pub(crate) mod dead_messages;
pub(crate) mod partial_order;
pub(crate) mod storage;

use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::model::{MAX_IN_FLIGHT, ModelConfig};
use std::fmt;

/// The reductions that a search may use. The default is all of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reductions {
    /// Expands one of the states that differ only by a permutation of symmetric nodes.
    pub symmetry: bool,
    /// Searches the lock without the storage. Guarantees about the data then follow from
    /// `token-order` by the [fencing theorem](crate::fencing).
    pub storage: bool,
    /// Postpones a client's invisible steps until another step depends on them.
    pub partial_order: bool,
    /// Discards messages that their receiver will always ignore.
    pub dead_messages: bool,
    /// Skips a state that was already reached with less of the bounds used.
    pub budgets: bool,
}

impl Default for Reductions {
    fn default() -> Self {
        Self::ALL
    }
}

impl Reductions {
    /// Every reduction.
    pub const ALL: Self = Self {
        symmetry: true,
        storage: true,
        partial_order: true,
        dead_messages: true,
        budgets: true,
    };

    /// The unreduced search.
    pub const NONE: Self = Self {
        symmetry: false,
        storage: false,
        partial_order: false,
        dead_messages: false,
        budgets: false,
    };

    /// Only the symmetry that a configuration declares.
    pub const SYMMETRY: Self = Self { symmetry: true, ..Self::NONE };

    /// Returns those of these reductions that are sound for a configuration.
    #[must_use]
    pub fn applicable<P: Protocol>(self, config: &ModelConfig<P>) -> Self {
        let bounds = &config.bounds;
        // Liveness is a property of every state, so none may be skipped or altered.
        let safety = !config.watch.contains(&Guarantee::Progress);
        // A tight limit makes all steps compete for room, and is often all that bounds a search.
        let roomy = usize::from(bounds.in_flight) >= MAX_IN_FLIGHT;
        let asynchronous = bounds.delays.is_none();
        let has_groups = config.symmetric_nodes.iter().any(|group| group.len() > 1);
        Self {
            symmetry: self.symmetry && has_groups && asynchronous && safety,
            storage: self.storage && roomy && storage::applies(config),
            partial_order: self.partial_order
                && (roomy && asynchronous && safety)
                && partial_order::applies(config),
            dead_messages: self.dead_messages
                && (roomy && safety)
                && (bounds.may_lose() || !asynchronous),
            budgets: self.budgets,
        }
    }
}

impl fmt::Display for Reductions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = [
            (self.symmetry, "symmetry"),
            (self.storage, "storage independence"),
            (self.partial_order, "partial order"),
            (self.dead_messages, "dead messages"),
            (self.budgets, "spent budgets"),
        ];
        let used: Vec<&str> = all.iter().filter(|(on, _)| *on).map(|(_, name)| *name).collect();
        if used.is_empty() { f.pad("none") } else { f.pad(&used.join(", ")) }
    }
}
