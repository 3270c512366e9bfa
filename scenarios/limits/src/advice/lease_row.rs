//! The result for one lease, as reports store it.

use crate::wording::duration;
use serde::{Deserialize, Serialize};

/// The benefit and the cost of one lease with one lock. All times are in milliseconds.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseRow {
    /// The lock.
    pub protocol: String,
    /// The lease.
    pub lease: u64,
    /// The longest pause, at the worst timing, during which no other client is granted the lock.
    pub tolerates: LeaseTime,
    /// The shortest pause that gave two holders, if any did.
    pub breaks_at: Option<u64>,
    /// The longest time from the failure of the holder's machine to the next grant.
    pub wait: LeaseTime,
    /// The longest job that the row covers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<u64>,
    /// The command that replays a run just beyond the tolerated pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay: Option<String>,
}

/// A measured time.
#[derive(
    Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseTime {
    /// A number of milliseconds.
    Millis(u64),
    /// Unbounded.
    ForEver,
    /// No run measured it.
    #[default]
    NotTested,
}

impl LeaseTime {
    /// Returns the time in milliseconds, if it is finite.
    pub fn millis(self) -> Option<u64> {
        match self {
            Self::Millis(time) => Some(time),
            Self::ForEver | Self::NotTested => None,
        }
    }

    /// Formats the time.
    pub fn words(self) -> String {
        match self {
            Self::Millis(0) => "nothing".to_owned(),
            Self::Millis(millis) => duration(millis),
            Self::ForEver => "forever".to_owned(),
            Self::NotTested => "not tested".to_owned(),
        }
    }
}
