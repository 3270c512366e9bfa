//! The order in which a resumed node processes the messages and timers that accumulated during its
//! pause.
//!
//! # Design
//!
//! No runtime specifies whether a resumed process sees due timers or queued messages first. If
//! timers always came first, a lock that fails to recheck its clock would pass. The order is
//! therefore random by default.

use crate::rng::SimRng;
use serde::{Deserialize, Serialize};

/// How due timers and queued messages are interleaved when a node resumes after a pause, a slow
/// step or a disk stall.
///
/// Timers always keep their deadline order, and messages their arrival order. The
/// [contract](locklab_contract::contract) allows any interleaving.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum AfterPause {
    /// A random number of messages goes before each timer.
    #[default]
    AnyOrder,
    /// All timers, then all messages.
    TimersFirst,
    /// All messages, then the timers that are still armed.
    MessagesFirst,
}

impl AfterPause {
    /// Returns how many queued messages go before the next due timer. "None" and "all" each get a
    /// third of the probability, because they find the most bugs and would otherwise be rare.
    pub fn messages_before_timer(self, waiting: u32, rng: &mut SimRng) -> u32 {
        match self {
            Self::TimersFirst => 0,
            Self::MessagesFirst => waiting,
            Self::AnyOrder => match rng.below(3) {
                0 => 0,
                1 => waiting,
                _ => u32::try_from(rng.below(u64::from(waiting) + 1)).unwrap_or(waiting),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn every_interleaving_is_sampled_and_the_extremes_often() {
        let mut rng = SimRng::new(7, &"test");
        let mut counts = BTreeMap::<u32, u32>::new();
        for _ in 0..3_000 {
            *counts.entry(AfterPause::AnyOrder.messages_before_timer(5, &mut rng)).or_default() +=
                1;
        }
        assert_eq!(counts.keys().copied().collect::<Vec<_>>(), [0, 1, 2, 3, 4, 5]);
        assert!(counts[&0] > 1_000 && counts[&5] > 1_000, "{counts:?}");
    }
}
