//! Fault targets: nodes selected by number, or by their role at injection time.

use crate::names;
use locklab_contract::id::{ClientId, NodeId, ServerId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// The nodes that a fault affects, selected by number or by role.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Target {
    /// The client that was most recently granted a lock and still believes that it holds it.
    Holder,
    /// The client that has waited longest for a lock.
    NextWaiter,
    /// The node at which the trigger event occurred.
    Subject,
    /// The servers that believe they are leaders.
    Leader,
    /// The storage.
    Storage,
    /// One server. `s1` is short for `server 1`.
    Server(ServerId),
    /// One client. `c1` is short for `client 1`.
    Client(ClientId),
    /// A minority of the servers: the highest-numbered ones.
    Minority,
    /// A majority of the servers: the lowest-numbered ones.
    Majority,
    /// All servers.
    Servers,
    /// All clients.
    Clients,
    /// Every node.
    All,
    /// The servers that are not leaders.
    Followers,
    /// The leaders, and as many other servers as fit in a minority.
    LeaderMinority,
    /// The servers that are not in `leader-minority`.
    OtherMajority,
    /// The leaders, and as many other servers as are needed for a majority.
    LeaderMajority,
    /// The servers that are not in `leader-majority`.
    OtherMinority,
    /// A minority of the clients: the highest-numbered ones.
    ClientMinority,
    /// A majority of the clients: the lowest-numbered ones. This is a quorum in a peer-to-peer
    /// lock.
    ClientMajority,
}

impl Target {
    /// Returns true if the nodes that it selects change during a run.
    pub fn is_role(self) -> bool {
        match self {
            Self::Holder
            | Self::NextWaiter
            | Self::Subject
            | Self::Leader
            | Self::Followers
            | Self::LeaderMinority
            | Self::OtherMajority
            | Self::LeaderMajority
            | Self::OtherMinority => true,
            Self::Storage
            | Self::Server(_)
            | Self::Client(_)
            | Self::Minority
            | Self::Majority
            | Self::Servers
            | Self::Clients
            | Self::All
            | Self::ClientMinority
            | Self::ClientMajority => false,
        }
    }
}

/// The names of all targets in scenario files.
pub const NAMES: [&str; 19] = [
    "holder",
    "next-waiter",
    "subject",
    "leader",
    "storage",
    "server N",
    "client N",
    "minority",
    "majority",
    "servers",
    "clients",
    "all",
    "followers",
    "leader-minority",
    "other-majority",
    "leader-majority",
    "other-minority",
    "client-minority",
    "client-majority",
];

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(match text {
            "holder" => Self::Holder,
            "next-waiter" => Self::NextWaiter,
            "subject" => Self::Subject,
            "leader" => Self::Leader,
            "storage" => Self::Storage,
            "minority" => Self::Minority,
            "majority" => Self::Majority,
            "servers" => Self::Servers,
            "clients" => Self::Clients,
            "all" => Self::All,
            "followers" => Self::Followers,
            "leader-minority" => Self::LeaderMinority,
            "other-majority" => Self::OtherMajority,
            "leader-majority" => Self::LeaderMajority,
            "other-minority" => Self::OtherMinority,
            "client-minority" => Self::ClientMinority,
            "client-majority" => Self::ClientMajority,
            _ => match text.split_once(' ').or_else(|| split_short_name(text)) {
                Some(("server", number)) => Self::Server(ServerId(parse_number(text, number)?)),
                Some(("client", number)) => Self::Client(ClientId(parse_number(text, number)?)),
                _ => return Err(names::unknown("target", text, NAMES)),
            },
        })
    }
}

/// Splits a node name as stories print it, such as `s1` or `c1`, into its role and number.
fn split_short_name(text: &str) -> Option<(&str, &str)> {
    [("s", "server"), ("c", "client")].into_iter().find_map(|(short, role)| {
        Some((role, text.strip_prefix(short).filter(|number| number.parse::<u32>().is_ok())?))
    })
}

fn parse_number(text: &str, number: &str) -> Result<u32, String> {
    match number.parse() {
        Ok(0) => Err(format!("`{text}` is not a node; numbers start at 1")),
        Err(_) => Err(format!("`{text}` is not a node: invalid number")),
        Ok(number) => Ok(number),
    }
}

impl From<NodeId> for Target {
    fn from(node: NodeId) -> Self {
        match node {
            NodeId::Server(id) => Self::Server(id),
            NodeId::Client(id) => Self::Client(id),
            NodeId::Storage => Self::Storage,
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Server(id) => return write!(f, "server {}", id.0),
            Self::Client(id) => return write!(f, "client {}", id.0),
            Self::Holder => "holder",
            Self::NextWaiter => "next-waiter",
            Self::Subject => "subject",
            Self::Leader => "leader",
            Self::Storage => "storage",
            Self::Minority => "minority",
            Self::Majority => "majority",
            Self::Servers => "servers",
            Self::Clients => "clients",
            Self::All => "all",
            Self::Followers => "followers",
            Self::LeaderMinority => "leader-minority",
            Self::OtherMajority => "other-majority",
            Self::LeaderMajority => "leader-majority",
            Self::OtherMinority => "other-minority",
            Self::ClientMinority => "client-minority",
            Self::ClientMajority => "client-majority",
        })
    }
}

/// One or more targets, written as a string or a list of strings. The default is all nodes. A node
/// fault is injected only if every target selects at least one node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Targets(pub Vec<Target>);

impl Default for Targets {
    fn default() -> Self {
        Self(vec![Target::All])
    }
}

impl From<Target> for Targets {
    fn from(target: Target) -> Self {
        Self(vec![target])
    }
}

impl Target {
    /// Describes the target for a sentence, with node names as in stories.
    pub(crate) fn prose(self) -> String {
        let text = match self {
            Self::Server(id) => return id.to_string(),
            Self::Client(id) => return id.to_string(),
            Self::Holder => "the holder",
            Self::NextWaiter => "the next waiter",
            Self::Subject => "the node that triggered the fault",
            Self::Leader => "the leader",
            Self::Storage => "the storage",
            Self::Minority => "a minority of servers",
            Self::Majority => "a majority of servers",
            Self::Servers => "all servers",
            Self::Clients => "all clients",
            Self::All => "all nodes",
            Self::Followers => "the followers",
            Self::LeaderMinority => "a minority with the leader",
            Self::OtherMajority => "a majority without the leader",
            Self::LeaderMajority => "a majority with the leader",
            Self::OtherMinority => "a minority without the leader",
            Self::ClientMinority => "a minority of clients",
            Self::ClientMajority => "a majority of clients",
        };
        text.to_owned()
    }
}

impl Targets {
    /// Describes the targets for a sentence: `the holder`, or `{s4, s5}`.
    pub(crate) fn prose(&self) -> String {
        let all: Vec<String> = self.0.iter().map(|target| target.prose()).collect();
        if let [one] = all.as_slice() { one.clone() } else { format!("{{{}}}", all.join(", ")) }
    }
}

impl fmt::Display for Targets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, target) in self.0.iter().enumerate() {
            let comma = if position == 0 { "" } else { ", " };
            write!(f, "{comma}{target}")?;
        }
        Ok(())
    }
}

impl Serialize for Targets {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [one] => to.collect_str(one),
            several => to.collect_seq(several.iter().map(Target::to_string)),
        }
    }
}

impl<'de> Deserialize<'de> for Targets {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Targets;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a target such as \"holder\", or a list of targets")
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Targets, E> {
                text.parse().map(|target: Target| Targets::from(target)).map_err(E::custom)
            }

            fn visit_seq<A: serde::de::SeqAccess<'de>>(
                self,
                mut list: A,
            ) -> Result<Targets, A::Error> {
                let mut targets = Vec::new();
                while let Some(text) = list.next_element::<String>()? {
                    targets.push(text.parse().map_err(serde::de::Error::custom)?);
                }
                if targets.is_empty() {
                    return Err(serde::de::Error::custom("a list of targets must not be empty"));
                }
                Ok(Targets(targets))
            }
        }

        from.deserialize_any(Visitor)
    }
}
