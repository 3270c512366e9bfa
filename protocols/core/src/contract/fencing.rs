//! The fencing modes of the storage.

use serde::{Deserialize, Serialize};

/// The operations that carry a token which the storage checks.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Fencing {
    /// None: the storage accepts every operation.
    None,
    /// Writes carry it; reads are always answered.
    Writes,
    /// Reads and writes carry it; a read registers its token.
    #[default]
    ReadsAndWrites,
}
