//! The faults of both workloads.

use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A duration in the unit of a case: a thousandth of a library's lease, or a millisecond for an
/// application. A library's case thus keeps its meaning when it is confirmed with a longer lease.
pub(crate) type Ticks = u32;

/// A delay or pause up to this long is too short to trigger a library's timeouts.
pub(crate) const BRIEF: Ticks = 20;

/// The latency of a slow network, in each direction.
pub(crate) const SLOW_LATENCY: Ticks = 15;

pub(crate) fn seconds(duration: Duration) -> String {
    format!("{} s", duration.as_millis() as f64 / 1000.0)
}

/// What happens to a client, or to a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Action {
    Crash,
    /// The client's machine dies, and its peers are not told.
    PowerOff,
    /// The message is lost, and the client's connections to that service are reset.
    Reset,
    /// An application's endpoint answers one request with HTTP 503, and does not carry it out.
    Error,
    /// A server answers one request with an error, does not carry it out, and keeps the connection.
    Reject,
    /// The pending call is cancelled.
    Cancel,
    /// The hold ends early, so that its release races with a renewal. This disturbs nothing.
    Release,
    /// A worker gets `SIGTERM`, and `SIGKILL` after its grace period.
    Stop,
    /// A worker's successor starts on another machine. After this overlap, the worker is stopped.
    Deploy(Ticks),
    /// An idle worker wakes up or starts this much later than it is due.
    Late(Ticks),
    Pause(Ticks),
    /// The message is delayed, and with it the rest of its connection. Others are unaffected.
    Delay(Ticks),
    /// Every message of the client takes [`SLOW_LATENCY`] longer.
    Slow(Ticks),
    /// The client is partitioned from all other nodes.
    Cut(Ticks),
    /// The client's packets reach the servers, but theirs do not reach it.
    CutReplies(Ticks),
    /// This percentage of the packets between the client and the servers is lost.
    Loss(u32, Ticks),
    /// Half of those packets take up to [`BRIEF`] longer, so that connections
    /// overtake each other.
    Reorder(Ticks),
    /// The client's wall clock jumps by this much.
    JumpClock(i32),
    /// It jumps by this much and back, again and again.
    StrobeClock(i32, Ticks),
    /// It stops advancing.
    FreezeClock(Ticks),
    /// Both clocks of the client run at this percentage of their speed.
    ClockRate(u32, Ticks),
    RestartServer(Server, Ticks),
    PauseServer(Server, Ticks),
    /// The server and the client are partitioned from the other clients and the rest of its service.
    IsolateServer(Server, Ticks),
    PartitionServer(Server, Links, Ticks),
    /// The server loses what it has not synced, and its peers are not told.
    PowerOffServer(Server, Ticks),
    /// The server's syncs do not return.
    StallDisk(Server, Ticks),
    JumpServerClock(Server, i32),
    /// An operator deletes the locks, or ends the sessions that hold them.
    Flush(Server),
    /// An operator does something that keeps every lock, such as flushing the script cache.
    Maintain(Server),
}

/// The target of a server fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Server {
    /// The one that leads when the fault is injected.
    Leader,
    /// The first other server.
    Follower,
    /// The one that is this many positions after the leader, in a circle.
    AfterLeader(usize),
    /// A server by its position, from 0.
    #[serde(untagged)]
    At(usize),
}

/// The links of a server that a partition cuts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Links {
    /// Those to and from all servers and clients.
    All,
    /// Those to and from the other servers. Clients reach both sides.
    Peers,
    ToPeers,
    FromPeers,
    /// Those to and from one other server. The rest reach both.
    Bridge,
}

impl Action {
    pub(crate) fn duration(mut self) -> Ticks {
        self.duration_mut().map_or(0, |ticks| *ticks)
    }

    pub(crate) fn duration_mut(&mut self) -> Option<&mut Ticks> {
        match self {
            Self::Crash
            | Self::PowerOff
            | Self::Reset
            | Self::Error
            | Self::Reject
            | Self::Cancel
            | Self::Release
            | Self::Stop
            | Self::JumpClock(_)
            | Self::JumpServerClock(..)
            | Self::Flush(_)
            | Self::Maintain(_) => None,
            Self::Pause(ticks)
            | Self::Deploy(ticks)
            | Self::Late(ticks)
            | Self::Delay(ticks)
            | Self::Slow(ticks)
            | Self::Cut(ticks)
            | Self::CutReplies(ticks)
            | Self::Loss(_, ticks)
            | Self::Reorder(ticks)
            | Self::StrobeClock(_, ticks)
            | Self::FreezeClock(ticks)
            | Self::ClockRate(_, ticks)
            | Self::RestartServer(_, ticks)
            | Self::PauseServer(_, ticks)
            | Self::IsolateServer(_, ticks)
            | Self::PartitionServer(_, _, ticks)
            | Self::PowerOffServer(_, ticks)
            | Self::StallDisk(_, ticks) => Some(ticks),
        }
    }

    /// How long it lasts, or how far it moves a clock.
    pub(crate) fn size(self) -> Ticks {
        match self {
            Self::JumpClock(by) | Self::JumpServerClock(_, by) => by.unsigned_abs(),
            _ => self.duration(),
        }
    }

    pub(crate) fn resized(mut self, size: Ticks) -> Self {
        if let Self::JumpClock(by) | Self::JumpServerClock(_, by) = &mut self {
            *by = by.signum() * i32::try_from(size).unwrap_or(i32::MAX);
        }
        self.duration_mut().into_iter().for_each(|ticks| *ticks = size);
        self
    }

    /// Such as "a pause of 2 s".
    pub(crate) fn name(self, tick: Duration) -> String {
        let name = match self {
            Self::PowerOff => "power loss",
            Self::Reset => "connection reset",
            Self::Error => "reply with HTTP 503",
            Self::Reject => "rejected request",
            Self::Stop => "graceful stop",
            Self::Deploy(_) => "rolling deploy with an overlap",
            Self::Late(size) => return format!("a start that is {} late", seconds(tick * size)),
            Self::Cancel => "cancellation",
            Self::Slow(_) | Self::Reorder(_) => "network slowdown",
            Self::Loss(..) => "packet loss",
            Self::JumpClock(_) => "clock jump",
            Self::StrobeClock(..) | Self::FreezeClock(_) | Self::ClockRate(..) => "clock fault",
            Self::RestartServer(..) => "server crash",
            Self::PauseServer(..) => "server pause",
            Self::IsolateServer(..) | Self::PartitionServer(..) => "server partition",
            Self::PowerOffServer(..) => "server power loss",
            Self::StallDisk(..) => "disk stall",
            Self::JumpServerClock(..) => "server clock jump",
            Self::Flush(_) | Self::Maintain(_) => "command of an operator",
            _ => self.kind(),
        };
        match self.size() {
            0 => format!("a {name}"),
            size if self.stops_server() => format!("a {name} for {}", seconds(tick * size)),
            size => format!("a {name} of {}", seconds(tick * size)),
        }
    }

    pub(crate) fn has_valid_percentage(self) -> bool {
        match self {
            Self::Loss(percent, _) => (1..=100).contains(&percent),
            Self::ClockRate(percent, _) => (1..=1000).contains(&percent),
            _ => true,
        }
    }

    pub(crate) fn server(self) -> Option<Server> {
        match self {
            Self::RestartServer(server, _)
            | Self::PauseServer(server, _)
            | Self::IsolateServer(server, _)
            | Self::PartitionServer(server, ..)
            | Self::PowerOffServer(server, _)
            | Self::StallDisk(server, _)
            | Self::JumpServerClock(server, _)
            | Self::Flush(server)
            | Self::Maintain(server) => Some(server),
            _ => None,
        }
    }

    /// True if only the supervisor of an application can inject it.
    pub(crate) fn needs_supervisor(self) -> bool {
        matches!(self, Self::Stop | Self::Deploy(_) | Self::Late(_) | Self::Error)
    }

    /// True if it ends the process of a client.
    pub(crate) fn stops_client(self) -> bool {
        matches!(self, Self::Crash | Self::PowerOff)
    }

    /// True if it makes a client's wall clock wrong, and leaves its monotonic clock alone.
    pub(crate) fn sets_wall_clock(self) -> bool {
        matches!(self, Self::JumpClock(_) | Self::StrobeClock(..) | Self::FreezeClock(_))
    }

    /// True if it ends the processes of a server.
    pub(crate) fn stops_server(self) -> bool {
        matches!(self, Self::RestartServer(..) | Self::PowerOffServer(..))
    }

    /// True if it can delay a request or make it fail.
    pub(crate) fn interrupts(self) -> bool {
        let is_silent =
            matches!(self, Self::JumpServerClock(..) | Self::Flush(_) | Self::Maintain(_));
        !is_silent && !self.stops_client() && self.kind() != "clock"
    }

    /// True if it can end a connection at once.
    pub(crate) fn breaks_connections(self) -> bool {
        matches!(self, Self::Reset | Self::Cancel) || self.stops_server()
    }

    /// True if it drops packets for its duration.
    pub(crate) fn is_partition(self) -> bool {
        matches!(
            self,
            Self::Cut(_)
                | Self::CutReplies(_)
                | Self::Loss(..)
                | Self::IsolateServer(..)
                | Self::PartitionServer(..)
        )
    }

    /// Its kind in a signature, which is one of [`FAULT_KINDS`](locklab_test_report::FAULT_KINDS).
    /// An early release is no fault, and has none.
    pub(crate) fn signed_kind(self) -> Option<&'static str> {
        (self != Self::Release).then(|| if self.stops_server() { "restart" } else { self.kind() })
    }

    /// Faults of one kind tend to expose the same bugs.
    pub(crate) fn kind(self) -> &'static str {
        match self {
            Self::Crash | Self::PowerOff => "crash",
            Self::Reset => "reset",
            Self::Error | Self::Reject => "error",
            Self::Cancel => "cancel",
            Self::Release => "release",
            Self::Stop => "stop",
            Self::Deploy(_) => "deploy",
            Self::Late(_) => "late",
            Self::Pause(_) => "pause",
            Self::Delay(_) | Self::Slow(_) | Self::Reorder(_) => "delay",
            Self::Cut(_) | Self::CutReplies(_) | Self::Loss(..) => "partition",
            Self::ClockRate(..) => "clock",
            _ if self.sets_wall_clock() => "clock",
            _ => "server",
        }
    }
}
