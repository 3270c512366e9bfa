//! The network model: message delay and loss, and the kind of link.
//!
//! Percentage fields encode fractions. Read them with [`percent::Percent::from_field`].

mod delay;
mod topology;

pub use delay::Delay;
pub use topology::{KnownTopology, RoundTrips, Topology, TopologyError};

use crate::target::Targets;
use locklab_contract::text::percent;
use serde::{Deserialize, Serialize};

/// The behaviour of the network without faults.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Network {
    /// Which links are connections.
    pub transport: Transport,
    /// The one-way message delay, unless a topology is set.
    pub delay: Delay,
    /// The locations of the nodes and the latency between them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topology: Option<Topology>,
    /// The percentage of messages that are lost, such as 2, 0.5 or "2%".
    #[serde(skip_serializing_if = "is_zero", with = "percent")]
    pub loss_percent: u32,
    /// The percentage of messages that are duplicated, such as 2, 0.5 or "2%".
    #[serde(skip_serializing_if = "is_zero", with = "percent")]
    pub duplicate_percent: u32,
    /// Per-link overrides. The last matching entry applies.
    #[serde(rename = "link", skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
}

/// Which links of a simulated lock are connections, and which carry datagrams.
///
/// A partition or a loss discards a datagram. A connection sends it again, and delivers it late.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Transport {
    /// Connections for products and for the storage, and datagrams for other locks.
    #[default]
    Native,
    /// Connections everywhere.
    Connections,
    /// Datagrams everywhere, except for a lock that needs connections.
    Datagrams,
}

/// Settings that override the network's defaults on some links.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The senders, by number or group. Roles that change during a run are not allowed.
    #[serde(default)]
    pub from: Targets,
    /// The receivers.
    #[serde(default)]
    pub to: Targets,
    /// The one-way message delay.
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
