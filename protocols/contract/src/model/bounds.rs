//! Bounds of a search.
//!
//! A lock that polls and retries has infinitely many states, so every search is bounded. The bounds
//! are printed with each verdict, along with the number of steps that each bound pruned. If none
//! were pruned, the verdict also holds without the bounds.

use crate::id::NodeId;
use std::fmt;

/// Limits on how often each kind of step occurs on one path through the model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Bounds {
    /// The number of acquires by each application.
    pub acquires: u8,
    /// The total number of retries by clients and applications. A retry is a timer that sends a
    /// message and reports no event.
    pub retries: u8,
    /// The number of times that clients give up, with a denied acquire or a release of unknown
    /// outcome. A client that does not give up waits forever.
    pub failures: u8,
    /// The number of lease expiries; `u8::MAX` for no limit.
    pub expiries: u8,
    /// The number of server timers that only send messages, such as heartbeats, without reporting
    /// an event or writing to disk; `u8::MAX` for no limit.
    pub server_timers: u8,
    /// The number of duplicated messages.
    pub duplicates: u8,
    /// The number of dropped messages; `u8::MAX` for no limit. A message that is never delivered is
    /// equivalent to a lost one, so drops add no behaviour. They make losses visible in a story,
    /// and free capacity when few messages may be in flight.
    pub drops: u8,
    /// The number of crashes. A crash can occur between two steps, or between any two effects of a
    /// step.
    pub crashes: u8,
    /// The nodes that may crash.
    pub crashing: CrashingNodes,
    /// How many of the crashes lose unsynced writes.
    pub power_failures: u8,
    /// Whether each link delivers messages in order, like a connection, instead of in any order. An
    /// ordered link loses nothing, but may stall for any length of time.
    pub in_order: bool,
    /// The capacity of each ordered link; `u8::MAX` for no limit. Sending on a full link drops its
    /// oldest message.
    pub link_room: u8,
    /// The number of messages in flight at once, at most [`MAX_IN_FLIGHT`].
    pub in_flight: u8,
    /// Whether a zero-length timer fires within the step that arms it, so that the node cannot be
    /// paused in between. Messages can still be delayed indefinitely.
    pub prompt: bool,
    /// The number of late messages, or `None` if every message may be late; `Some(u8::MAX)` leaves
    /// the limit to [`faults`](Self::faults).
    ///
    /// With a limit, the other messages arrive in the order in which they were sent, before the
    /// next timer fires, and those to and from the storage arrive last. A late message arrives at
    /// any later time, or never. [`in_order`](Self::in_order) and symmetry are then ignored.
    pub delays: Option<u8>,
    /// The total number of faults of all kinds; `u8::MAX` for no limit. A fault is a late, lost or
    /// duplicated message, a crash, a retry of a storage request, or the firing of any timer of the
    /// lock: a retry, a renewal, a timeout, an expiry. Pauses are free.
    pub faults: u8,
    /// The number of acquires by all applications together; `u8::MAX` for no limit.
    pub total_acquires: u8,
    /// The number of the lock's timers that fire without sending, writing or reporting anything,
    /// such as a follower's first election timeout; `u8::MAX` for no limit.
    pub silent_timers: u8,
    /// Whether a node crashes only between steps, and only while all messages in flight are late.
    /// It has an effect only if [`delays`](Self::delays) are limited.
    pub crashes_when_idle: bool,
}

/// The nodes that may crash in a search.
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

/// The maximum number of messages in flight in one state.
pub const MAX_IN_FLIGHT: usize = 24;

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
            in_flight: MAX_IN_FLIGHT as u8,
            prompt: false,
            delays: None,
            faults: u8::MAX,
            total_acquires: u8::MAX,
            silent_timers: u8::MAX,
            crashes_when_idle: false,
        }
    }
}

impl Bounds {
    /// Returns true if this node may crash.
    pub fn may_die(&self, node: NodeId) -> bool {
        let dies = match self.crashing {
            CrashingNodes::All => true,
            CrashingNodes::Servers => matches!(node, NodeId::Server(_)),
            CrashingNodes::Clients => matches!(node, NodeId::Client(_)),
        };
        self.crashes > 0 && dies
    }

    /// Returns true if any message can be treated as lost, because it may be delayed forever
    /// without blocking others.
    pub fn may_lose(&self) -> bool {
        self.delays.is_none() && (!self.in_order || self.link_room == 1)
    }
}

/// Formats a limit, such as "no retries", "1 retry" or "unlimited retries".
fn limit(number: u8, one: &str, several: &str) -> String {
    match number {
        0 => format!("no {several}"),
        1 => format!("1 {one}"),
        u8::MAX => format!("unlimited {several}"),
        number => format!("{number} {several}"),
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (crash, crashes) = match self.crashing {
            CrashingNodes::All => ("crash", "crashes"),
            CrashingNodes::Servers => ("server crash", "server crashes"),
            CrashingNodes::Clients => ("client crash", "client crashes"),
        };
        let mut kinds = vec![
            (self.failures, "failed call", "failed calls"),
            (self.retries, "retry", "retries"),
            (self.expiries, "lease expiry", "lease expiries"),
            (self.server_timers, "server retry", "server retries"),
            (self.duplicates, "duplicate", "duplicates"),
            (self.drops, "drop", "drops"),
            (self.crashes, crash, crashes),
        ];
        if self.crashes > 0 {
            let (one, several) = ("crash that loses power", "crashes that lose power");
            kinds.push((self.power_failures, one, several));
        }
        kinds.extend(self.delays.map(|delays| (delays, "late message", "late messages")));
        if self.silent_timers < u8::MAX {
            kinds.push((self.silent_timers, "silent timer", "silent timers"));
        }
        let mut parts = vec![format!("{} per client", limit(self.acquires, "acquire", "acquires"))];
        if self.total_acquires < u8::MAX {
            parts[0] += &format!(" and {} in total", self.total_acquires);
        }
        if self.faults < u8::MAX {
            parts.push(format!("{} in total", limit(self.faults, "fault", "faults")));
            // The total already limits these, but the text must still say which nodes crash.
            let names_nodes = |one| one == crash && self.crashing != CrashingNodes::All;
            kinds.retain(|(number, one, _)| *number < self.faults || names_nodes(*one));
            kinds.iter_mut().for_each(|(number, ..)| *number = self.faults.min(*number));
        }
        parts.extend(kinds.into_iter().map(|(number, one, several)| limit(number, one, several)));
        parts.push(format!("{} in flight", limit(self.in_flight, "message", "messages")));
        match (self.delays, self.in_order, self.link_room) {
            (Some(_), ..) => parts.push("messages that are not late arrive at once".to_owned()),
            (None, false, _) => {}
            (None, true, u8::MAX) => parts.push("ordered links".to_owned()),
            (None, true, room) => {
                parts.push(format!(
                    "ordered links that hold {}",
                    limit(room, "message", "messages")
                ));
            }
        }
        if self.crashes_when_idle && self.delays.is_some() {
            parts.push("crashes only while the system is idle".to_owned());
        }
        if self.prompt {
            parts.push("zero-length timers fire at once".to_owned());
        }
        f.write_str(&parts.join(", "))
    }
}
