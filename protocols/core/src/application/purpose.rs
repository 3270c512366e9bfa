//! What the lock is used for, so that reports can describe a violation by its impact, such as a
//! customer being charged twice.

use crate::contract::Guarantee;
use serde::{Deserialize, Serialize};

/// The purpose of the work under a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    /// A payment is due for each state of the data. The application charges right after it has checked that it holds
    /// the lock, outside the storage, where no fence can refuse it; then it writes down that it has.
    Payment,
    /// A leader does what only one may do at a time.
    Leader,
    /// A value of a cache is old, and one client makes it anew for all.
    Cache,
}

impl Purpose {
    /// Returns what a broken guarantee means for whoever depends on such work.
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
