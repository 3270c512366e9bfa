//! Bounds of a search.
//!
//! A lock that polls and retries has infinitely many states, so every search is bounded. The bounds
//! are printed with each verdict, along with the number of steps that each bound pruned. If none
//! were pruned, the verdict also holds without the bounds.

use crate::id::NodeId;
use std::fmt;

/// Limits on how often everything happens in one run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Bounds {
    /// The number of times that each application asks for a lock.
    pub acquires: u8,
    /// The number of times that clients and applications together repeat a request or try again: a
    /// timer that sends something and reports nothing.
    pub retries: u8,
    /// The number of times that clients give up: an acquire that is refused, a release whose
    /// outcome is unknown. A client that does not give up waits for ever.
    pub failures: u8,
    /// The number of leases that the servers end; `u8::MAX` for any number.
    pub expiries: u8,
    /// The number of times that timers of servers send something, report nothing and write nothing
    /// to disk (heartbeats, elections); `u8::MAX` for any number.
    pub server_timers: u8,
    /// The number of messages that are delivered and stay in the network, to be delivered again.
    pub duplicates: u8,
    /// The number of messages that are dropped. A message that is never delivered is as good as
    /// lost, so this adds no behaviour to that of 0; it only makes losses show in a story, and
    /// makes room where few messages may be in flight. `u8::MAX` for any number.
    pub drops: u8,
    /// The number of processes that die, each between any two effects of a step or between two steps.
    pub crashes: u8,
    /// The nodes whose processes die.
    pub crashing: CrashingNodes,
    /// Of these, how many take what was not synced with them.
    pub power_failures: u8,
    /// If set, the messages from one node to another arrive in the order in which they were sent,
    /// as on one connection; else in any order. A connection loses nothing, but may stand still for
    /// any time.
    pub in_order: bool,
    /// The number of messages that each link holds at once, where links keep an order. The next one
    /// pushes out the oldest, which is lost. `u8::MAX` for links that push nothing out.
    pub link_room: u8,
    /// The number of messages on their way at once, at most [`MOST_IN_FLIGHT`].
    pub in_flight: u8,
    /// If set, what is due at once happens before anything else: a timer of no length fires within
    /// the step that arms it, so that no node stands still there. (A message may still take for
    /// ever.)
    pub prompt: bool,
}

/// The nodes whose processes may die in a search.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum CrashingNodes {
    /// Servers, clients and the storage.
    #[default]
    All,
    /// Servers of the lock.
    Servers,
    /// Clients with their applications.
    Clients,
}

/// The most messages that a state has room for.
pub const MOST_IN_FLIGHT: usize = 24;

impl Default for Bounds {
    /// Returns bounds of two sections for each client, and a network that delays and reorders
    /// messages in any way.
    fn default() -> Self {
        Self {
            acquires: 2,
            retries: 0,
            failures: 0,
            expiries: u8::MAX,
            server_timers: 0,
            duplicates: 0,
            drops: 0,
            crashes: 0,
            crashing: CrashingNodes::All,
            power_failures: 0,
            in_order: false,
            link_room: u8::MAX,
            in_flight: MOST_IN_FLIGHT as u8,
            prompt: false,
        }
    }
}

impl Bounds {
    /// Returns true if the process of this node may die.
    pub fn may_die(&self, node: NodeId) -> bool {
        let dies = match self.crashing {
            CrashingNodes::All => true,
            CrashingNodes::Servers => matches!(node, NodeId::Server(_)),
            CrashingNodes::Clients => matches!(node, NodeId::Client(_)),
        };
        self.crashes > 0 && dies
    }

    /// Returns true if a message that was sent may as well not have been: where it may take for
    /// ever and holds up no other.
    pub fn may_lose(&self) -> bool {
        !self.in_order || self.link_room == 1
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let some = |number: u8, what: &str| match number {
            u8::MAX => format!("any number of {what}"),
            number => format!("{number} {what}"),
        };
        let crashes = match self.crashing {
            CrashingNodes::All => "crashes",
            CrashingNodes::Servers => "crashes of servers",
            CrashingNodes::Clients => "crashes of clients",
        };
        let mut parts = vec![
            format!("{} acquires a client", self.acquires),
            some(self.failures, "failures"),
            some(self.retries, "retries"),
            some(self.expiries, "expiries"),
            some(self.server_timers, "timers of servers that only repeat"),
            some(self.duplicates, "duplicates"),
            some(self.drops, "drops"),
            format!("{} {crashes} ({} of them power failures)", self.crashes, self.power_failures),
            format!("{} messages in flight", self.in_flight),
        ];
        match (self.in_order, self.link_room) {
            (false, _) => {}
            (true, u8::MAX) => parts.push("each link in order".to_owned()),
            (true, room) => parts.push(format!("each link in order, with room for {room}")),
        }
        if self.prompt {
            parts.push("what is due at once is done at once".to_owned());
        }
        f.write_str(&parts.join(", "))
    }
}
