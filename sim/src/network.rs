//! The network model: message delay and loss.
//!
//! Percentage fields encode fractions. Read them with [`percent::Percent::from_field`].

mod delay;
mod topology;

pub use delay::Delay;
pub use topology::{KnownTopology, RoundTrips, Topology};

use crate::target::Targets;
use locklab_core::text::percent;
use serde::{Deserialize, Serialize};

/// The behaviour of the links when no fault is on them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Network {
    /// The time that a message takes, where no topology says otherwise.
    pub delay: Delay,
    /// The places of the nodes, and how long messages take between them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topology: Option<Topology>,
    /// The percentage of messages that are lost, such as 2, 0.5 or "2%".
    #[serde(skip_serializing_if = "is_zero", with = "percent")]
    pub loss_percent: u32,
    /// The percentage of messages that are duplicated, such as 2, 0.5 or "2%".
    #[serde(skip_serializing_if = "is_zero", with = "percent")]
    pub duplicate_percent: u32,
    /// Links that are different; the last one that fits counts.
    #[serde(rename = "link", skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
}

/// Links that are different from the rest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The senders, by number or group; roles that change make no link.
    #[serde(default)]
    pub from: Targets,
    /// The receivers.
    #[serde(default)]
    pub to: Targets,
    /// The time that a message takes.
    pub delay: Delay,
    /// The percentage of messages that are lost, such as 2, 0.5 or "2%".
    #[serde(default, skip_serializing_if = "is_zero", with = "percent")]
    pub loss_percent: u32,
    /// The percentage of messages that are duplicated, such as 2, 0.5 or "2%".
    #[serde(default, skip_serializing_if = "is_zero", with = "percent")]
    pub duplicate_percent: u32,
}

fn is_zero(percent: &u32) -> bool {
    *percent == 0
}
