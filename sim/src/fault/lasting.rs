//! The duration of a fault.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The duration of a fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum FaultDuration {
    /// Until all faults are healed.
    #[default]
    UntilHeal,
    /// This long, or until all faults are healed if that is sooner.
    For(Duration),
    /// Permanent. Only a crash, a cut or a partition can outlast the heal.
    ForEver,
}

impl FaultDuration {
    /// A duration of zero.
    pub(super) const fn at_once() -> Self {
        Self::For(Duration::ZERO)
    }

    /// Returns the phrase that ends the description of a fault with this duration.
    pub(super) fn words(self) -> String {
        match self {
            Self::UntilHeal => " until faults are healed".to_owned(),
            Self::For(duration) => format!(" for {}", super::prose::duration(duration)),
            Self::ForEver => " permanently".to_owned(),
        }
    }
}

impl fmt::Display for FaultDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UntilHeal => f.write_str("heal"),
            Self::For(duration) => humantime::format_duration(*duration).fmt(f),
            Self::ForEver => f.write_str("ever"),
        }
    }
}

impl Serialize for FaultDuration {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for FaultDuration {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match String::deserialize(from)?.as_str() {
            "heal" => Ok(Self::UntilHeal),
            "ever" => Ok(Self::ForEver),
            text => locklab_contract::text::parse_duration(text)
                .map(Self::For)
                .map_err(|error| serde::de::Error::custom(format!("{error}. A fault can also last until all faults are healed (`heal`) or forever (`ever`)"))),
        }
    }
}
