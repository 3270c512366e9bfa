//! How common a fault is in production.

use locklab_contract::schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How common a fault is in production.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(crate = "locklab_contract::schemars")]
pub enum Tier {
    /// No faults.
    Calm,
    /// Common: it happens daily in a large deployment.
    Everyday,
    /// Rare: it happens, but is seldom planned for.
    Rare,
    /// Disaster: data or a machine is lost permanently.
    Disaster,
}

impl Tier {
    /// All tiers, the most frequent first.
    pub const ALL: [Self; 4] = [Self::Calm, Self::Everyday, Self::Rare, Self::Disaster];

    /// Returns its label in text output.
    pub fn words(self) -> &'static str {
        match self {
            Self::Calm => "no faults",
            Self::Everyday => "common",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }

    /// Returns its value in JSON reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Calm => "calm",
            Self::Everyday => "everyday",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }
}
