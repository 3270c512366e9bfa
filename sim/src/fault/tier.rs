//! How common a fault is in production.

use locklab_core::schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How often a danger is met.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(crate = "locklab_core::schemars")]
pub enum Tier {
    /// Nothing goes wrong.
    Calm,
    /// It happens every day somewhere.
    Everyday,
    /// It happens, and nobody plans it.
    Rare,
    /// Something that should be there for ever is gone.
    Disaster,
}

impl Tier {
    /// All tiers, the most frequent first.
    pub const ALL: [Self; 4] = [Self::Calm, Self::Everyday, Self::Rare, Self::Disaster];

    /// It, in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::Calm => "no faults",
            Self::Everyday => "common",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }

    /// Its name in a report.
    pub fn name(self) -> &'static str {
        match self {
            Self::Calm => "calm",
            Self::Everyday => "everyday",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }
}
