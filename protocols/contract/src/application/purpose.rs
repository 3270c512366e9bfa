//! What the lock is used for, so that reports can describe a violation by its impact, such as a
//! customer being charged twice.

use crate::contract::Guarantee;
use serde::{Deserialize, Serialize};

/// The purpose of the work under a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    /// One payment is due for each version of the data. The application checks that it holds the
    /// lock, charges the customer, and then records the charge. The charge bypasses the storage, so
    /// fencing cannot prevent it.
    Payment,
    /// Leader election: the holder does work that only one process may do at a time.
    Leader,
    /// One client rebuilds a stale cache entry for all clients.
    Cache,
}

impl Purpose {
    /// Returns the impact of each violated guarantee on this kind of work.
    pub(super) fn harms(self) -> &'static [(Guarantee, &'static str)] {
        match self {
            Self::Payment => &[
                (Guarantee::NoDoubleRun, "charged twice"),
                (Guarantee::NoLostUpdate, "lost a payment record"),
            ],
            Self::Leader => &[
                (Guarantee::MutualExclusion, "had two leaders at once"),
                (Guarantee::NoLostUpdate, "let a former leader undo its successor's work"),
            ],
            Self::Cache => &[
                (Guarantee::MutualExclusion, "rebuilt the cache concurrently"),
                (Guarantee::NoLostUpdate, "overwrote a newer value with a stale one"),
            ],
        }
    }
}
