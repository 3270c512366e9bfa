//! The fencing modes of the storage.

use serde::{Deserialize, Serialize};

/// Which operations the storage fences.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Fencing {
    /// No fencing: the storage accepts every operation.
    None,
    /// Writes are fenced; reads are always served.
    Writes,
    /// Reads and writes are fenced; a read also raises the highest token seen.
    #[default]
    ReadsAndWrites,
}
