//! Log indices, which also serve as session ids and tokens.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The position of an entry in the log; the first is 1.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Index(pub u64);

impl Index {
    /// Returns the next index.
    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the index before; 0 stays 0.
    pub(crate) fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
