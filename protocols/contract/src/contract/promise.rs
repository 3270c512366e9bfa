//! Promises: the guarantees that a protocol claims, with their assumptions.
//!
//! Assumptions are data, so they can be checked against a scenario. If the scenario satisfies them,
//! a violation is a bug in the protocol or in Locklab. Otherwise it shows a limit of the protocol.

use super::fencing::Fencing;
use super::guarantee::Guarantee;
use std::fmt;
use std::time::Duration;

/// A guarantee, and the assumptions under which it holds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Promise {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// All of these must be satisfied. If empty, the guarantee is unconditional.
    pub assumes: Vec<Assumption>,
}

impl Promise {
    /// Promises `guarantee` under all of `assumes`.
    pub fn of<const N: usize>(guarantee: Guarantee, assumes: [Assumption; N]) -> Self {
        Self { guarantee, assumes: assumes.to_vec() }
    }

    /// Narrows the promise for a lock that is a stored record. If an operator deletes the record of
    /// a held lock, the servers still have one owner at a time and fencing still works, but two
    /// clients may act as holders.
    #[must_use]
    pub fn unless_deleted(mut self) -> Self {
        let is_fenced = self.assumes.iter().any(|one| matches!(one, Assumption::FencingAtLeast(_)));
        let is_about_holders = matches!(
            self.guarantee,
            Guarantee::MutualExclusion
                | Guarantee::NoLostUpdate
                | Guarantee::LeaseKept
                | Guarantee::Linearizable
                | Guarantee::NoDoubleRun
        );
        if is_about_holders && !is_fenced {
            self.assumes.push(Assumption::NoLockDeleted);
        }
        self
    }

    /// Promises progress under all of `assumes`, provided that the progress bound allows for
    /// `pace`.
    pub fn progress(pace: Pace, assumes: &[&[Assumption]]) -> Self {
        let mut assumes = assumes.concat();
        assumes.push(Assumption::TimeFor(pace));
        Self { guarantee: Guarantee::Progress, assumes }
    }
}

/// A condition on the environment that a promise depends on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Assumption {
    /// No client is paused or slowed for longer than this.
    ClientPauseAtMost(Duration),
    /// No server is paused, slowed or blocked on its disk for longer than this.
    ServerPauseAtMost(Duration),
    /// No sync takes longer than this, apart from temporary faults.
    SyncAtMost(Duration),
    /// No message is in flight for longer than this.
    DelayAtMost(Duration),
    /// 99.9 % of messages take no longer than this, apart from temporary faults. On connections,
    /// the mean wait for the retransmission of lost packets counts too.
    UsualDelayAtMost(Duration),
    /// Every clock's drift is within this percentage.
    ClockRateWithinPercent(u32),
    /// The clocks that the protocol uses jump by at most this much in total. A frozen clock counts
    /// as a jump of the same length.
    ClocksJumpAtMost(Duration),
    /// No server loses a synced write.
    DisksKeepSyncedWrites,
    /// No server loses any write, synced or not (no power failures).
    DisksKeepUnsyncedWrites,
    /// No server crashes.
    ServersStayUp,
    /// At most this many servers stay down permanently.
    ServersGoneAtMost(u32),
    /// No client crashes.
    ClientsStayUp,
    /// No client stays down permanently.
    ClientsComeBack,
    /// No client loses a synced write.
    ClientDisksKeepSyncedWrites,
    /// Client clocks jump by at most this much in total. Server clocks are unconstrained.
    ClientClocksJumpAtMost(Duration),
    /// Server clocks jump by at most this much in total. Client clocks are unconstrained.
    ServerClocksJumpAtMost(Duration),
    /// No link is cut.
    NoPartition,
    /// No connection is reset.
    NoReset,
    /// No message is lost.
    NoLoss,
    /// No link loses more than this percentage of its messages, apart from temporary faults.
    UsualLossAtMostPercent(u32),
    /// No message is delivered twice.
    NoDuplication,
    /// The storage loses no write that it acknowledged, and no token that it has seen.
    StorageKeepsWrites,
    /// The storage does not stay down permanently.
    StorageComesBack,
    /// The storage fences at least these operations.
    FencingAtLeast(Fencing),
    /// No client holds a lock for longer than this.
    HoldAtMost(Duration),
    /// No client holds a lock while it waits for another.
    OneLockAtATime,
    /// At most this percentage of critical sections are read-only. Readers share some locks, and a
    /// writer must wait for all of them.
    ReadsAtMostPercent(u32),
    /// No more than this many clients contend, so that retrying at random is fair enough.
    ClientsAtMost(u32),
    /// The progress bound is long enough for a lock with this pace.
    TimeFor(Pace),
    /// The progress bound is long enough for a lock that declares no pace, and clients keep
    /// requesting every lock. Only the default promises of liveness assume this.
    TimeForUndeclaredPace {
        /// The recovery time that follows from the lock's lease. Without a known lease, no scenario
        /// satisfies the assumption.
        recovery: Option<Duration>,
    },
    /// Servers can keep up when each client sends a request at this interval. Otherwise their
    /// queues grow without bound.
    TimeForQuestions(Duration),
    /// A server typically processes a message within this time. Otherwise server-to-server traffic
    /// overloads it.
    ServiceTimeAtMost(Duration),
    /// No operator terminates a client's session.
    NoSessionEnded,
    /// No operator deletes a lock that is held.
    NoLockDeleted,
    /// Partitions and message loss last no longer than this in total, so that TCP does not give up.
    OutageAtMost(Duration),
    /// No link loses a message or is cut. Unlike with [`NoLoss`](Self::NoLoss), nodes may crash.
    LosslessLinks,
}

/// How quickly a lock is freed and handed over. Together with the workload and the network, it
/// determines how long it takes to serve every waiting client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Pace {
    /// Time until a lock is freed if its owner has crashed or does not know that it owns the lock.
    pub recovery: Duration,
    /// The number of sequential messages in a handover from one client to the next.
    pub messages: u32,
    /// The retransmission timeout.
    pub repeat: Duration,
    /// How long a client polls or queues before its application must retry.
    pub patience: Duration,
    /// Whether clients queue. Otherwise the next owner is effectively random among those that poll.
    pub line: bool,
    /// The maximum polling interval; `None` if a client that leaves the queue has no fair chance of
    /// acquiring the lock.
    pub poll: Option<Duration>,
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClientPauseAtMost(max) => write!(f, "no client pauses for over {max:?}"),
            Self::ServerPauseAtMost(max) => write!(f, "no server pauses for over {max:?}"),
            Self::SyncAtMost(max) => write!(f, "no sync takes over {max:?}"),
            Self::DelayAtMost(max) => write!(f, "no message takes over {max:?}"),
            Self::UsualDelayAtMost(max) => {
                write!(f, "the typical message delay is at most {max:?}")
            }
            Self::ClockRateWithinPercent(max) => write!(f, "clock drift is within {max} %"),
            Self::ClocksJumpAtMost(Duration::ZERO) => f.write_str("no clock jumps"),
            Self::ClocksJumpAtMost(max) => write!(f, "clocks jump by no more than {max:?}"),
            Self::DisksKeepSyncedWrites => f.write_str("no synced write is lost"),
            Self::DisksKeepUnsyncedWrites => f.write_str("no write is lost"),
            Self::ServersStayUp => f.write_str("no server crashes"),
            Self::ServersGoneAtMost(0) => f.write_str("no server stays down permanently"),
            Self::ServersGoneAtMost(max) => {
                write!(f, "at most {max} servers stay down permanently")
            }
            Self::ClientsStayUp => f.write_str("no client crashes"),
            Self::ClientsComeBack => f.write_str("no client stays down permanently"),
            Self::ClientDisksKeepSyncedWrites => {
                f.write_str("no client loses a write that it synced")
            }
            Self::ServerClocksJumpAtMost(Duration::ZERO) => f.write_str("no server clock jumps"),
            Self::ServerClocksJumpAtMost(max) => {
                write!(f, "server clocks jump by no more than {max:?}")
            }
            Self::ClientClocksJumpAtMost(Duration::ZERO) => f.write_str("no client clock jumps"),
            Self::ClientClocksJumpAtMost(max) => {
                write!(f, "client clocks jump by no more than {max:?}")
            }
            Self::NoPartition => f.write_str("no link is cut"),
            Self::NoReset => f.write_str("no connection is reset"),
            Self::NoLoss => f.write_str("no message is lost"),
            Self::UsualLossAtMostPercent(max) => {
                write!(f, "the base loss rate of each link is at most {max} %")
            }
            Self::NoDuplication => f.write_str("no message is duplicated"),
            Self::StorageKeepsWrites => f.write_str("the storage loses no write"),
            Self::StorageComesBack => f.write_str("the storage does not stay down permanently"),
            Self::FencingAtLeast(Fencing::None) => f.write_str("any storage"),
            Self::FencingAtLeast(Fencing::Writes) => f.write_str("the storage fences writes"),
            Self::FencingAtLeast(Fencing::ReadsAndWrites) => {
                f.write_str("the storage fences reads and writes")
            }
            Self::HoldAtMost(max) => write!(f, "no lock is held for over {max:?}"),
            Self::OneLockAtATime => {
                f.write_str("no client holds a lock while it waits for another")
            }
            Self::ReadsAtMostPercent(0) => f.write_str("every critical section writes"),
            Self::ReadsAtMostPercent(max) => {
                write!(f, "at most {max} % of critical sections are read-only")
            }
            Self::ClientsAtMost(max) => write!(f, "at most {max} clients contend"),
            Self::TimeFor(pace) => write!(f, "the progress bound allows for {pace}"),
            Self::TimeForUndeclaredPace { .. } => f.write_str(
                "the progress bound allows for three leases and half a minute, and for each \
                 client's turn",
            ),
            Self::TimeForQuestions(every) => {
                write!(f, "servers can handle one request per client every {every:?}")
            }
            Self::ServiceTimeAtMost(max) => {
                write!(f, "a server processes a message within {max:?}")
            }
            Self::NoSessionEnded => f.write_str("no operator terminates a session"),
            Self::NoLockDeleted => f.write_str("no operator deletes a lock"),
            Self::OutageAtMost(max) => write!(f, "no link is down for over {max:?}"),
            Self::LosslessLinks => f.write_str("no link drops a message"),
        }
    }
}

impl fmt::Display for Pace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { recovery, messages, repeat, patience, line, poll } = self;
        write!(
            f,
            "recovery in {recovery:?} and handoffs of {messages} messages, retried after \
             {repeat:?}"
        )?;
        match (line, poll) {
            (false, Some(poll)) => write!(f, ", polling every {poll:?} for {patience:?}"),
            _ if *patience == Duration::MAX => f.write_str(", queueing without a timeout"),
            _ => write!(f, ", queueing for up to {patience:?}"),
        }
    }
}
