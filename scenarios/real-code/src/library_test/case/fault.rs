//! The faults of a case, and what triggers them.

use super::Ticks;
use serde::{Deserialize, Serialize};

/// A fault. It is not injected if its phase ends before the trigger.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in super::super) struct Fault {
    pub(in super::super) phase: Phase,
    pub(in super::super) trigger: Trigger,
    pub(in super::super) action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in super::super) enum Phase {
    Acquire,
    Hold,
    Release,
}

/// A point in a phase. Messages are those of the session's client, counted from 1.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in super::super) enum Trigger {
    After(Ticks),
    /// While this request is in flight.
    Request(u32),
    /// While this reply is in flight.
    Reply(u32),
    /// When another server has become the leader.
    Election,
}

/// What happens to the session's client, or to a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Action {
    Crash,
    /// The client's machine dies, and its peers are not told.
    PowerOff,
    /// The message is lost, and the client's connections are reset.
    Reset,
    /// The pending call is cancelled.
    Cancel,
    /// The hold ends early, so that its release races with a renewal. This disturbs nothing.
    Release,
    Pause(Ticks),
    /// The message is delayed, and with it the rest of its connection. Others are unaffected.
    Delay(Ticks),
    /// Every message of the client takes [`SLOW_LATENCY`](super::SLOW_LATENCY) longer.
    Slow(Ticks),
    /// The client is partitioned from all servers.
    Cut(Ticks),
    /// The client's packets reach the servers, but theirs do not reach it.
    CutReplies(Ticks),
    /// This percentage of the packets between the client and the servers is lost.
    Loss(u32, Ticks),
    /// Half of those packets take up to [`BRIEF`](super::BRIEF) longer, so that connections
    /// overtake each other.
    Reorder(Ticks),
    /// The client's wall clock jumps by this much, and stays wrong until all sessions have ended.
    JumpClock(i32),
    /// It jumps by this much and back, again and again.
    StrobeClock(i32, Ticks),
    /// It stops advancing.
    FreezeClock(Ticks),
    /// Both clocks of the client run at this percentage of their speed.
    ClockRate(u32, Ticks),
    RestartServer(Server, Ticks),
    PauseServer(Server, Ticks),
    /// The server and the session's client are partitioned from all other nodes.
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
            | Self::Cancel
            | Self::Release
            | Self::JumpClock(_)
            | Self::JumpServerClock(..)
            | Self::Flush(_)
            | Self::Maintain(_) => None,
            Self::Pause(ticks)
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

    /// Faults of one kind tend to expose the same bugs.
    pub(crate) fn kind(self) -> &'static str {
        match self {
            Self::Crash | Self::PowerOff => "crash",
            Self::Reset => "reset",
            Self::Cancel => "cancel",
            Self::Release => "release",
            Self::Pause(_) => "pause",
            Self::Delay(_) | Self::Slow(_) | Self::Reorder(_) => "delay",
            Self::Cut(_) | Self::CutReplies(_) | Self::Loss(..) => "partition",
            Self::ClockRate(..) => "clock",
            _ if self.sets_wall_clock() => "clock",
            _ => "server",
        }
    }
}
