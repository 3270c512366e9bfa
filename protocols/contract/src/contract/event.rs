//! The event stream from which monitors, traces, metrics and stories are computed.
//!
//! Nodes report events with [`Effects::notify`](super::Effects::notify). The host adds events that
//! no single node can observe, such as pauses, crashes and changes of server-side ownership.

#[cfg(test)]
mod tests;

use super::Mode;
use super::session_event::SessionEvent;
use crate::id::{Incarnation, LockId, NodeId, Owner, ServerId, Token, Version};
use std::time::Duration;

/// An event observed at one node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Event {
    /// A client reports to its application.
    Lock(LockEvent),
    /// A server changes its record of a lock.
    Lease(LeaseEvent),
    /// A server reaches a stage of a distributed decision.
    Milestone(Milestone),
    /// All waits at this server, reported when they change.
    Queue(Vec<QueueEntry>),
    /// All locks that are in doubt at this server, reported when they change.
    Doubts(Vec<Doubt>),
    /// The storage applies or rejects an operation.
    Storage(StorageEvent),
    /// An application takes a step.
    Work(WorkEvent),
    /// The host does something to a node, such as pausing it.
    Host(HostEvent),
    /// The owners of a lock according to all running servers, reported when they change.
    Owners {
        /// The lock.
        lock: LockId,
        /// Its owners, sorted. Conflicting owners violate `grant-exclusion`.
        owners: Vec<Owner>,
    },
    /// A lease expired: the servers dropped an owner in a step that reported
    /// [`LeaseEvent::Expired`] for it.
    LeaseEnded {
        /// The lock.
        lock: LockId,
        /// The owner whose lease it was.
        owner: Owner,
    },
    /// The owners' modes according to the servers, reported just before a change of owners. Only
    /// for locks with [modes](super::Sharing::Modes).
    Modes {
        /// The lock.
        lock: LockId,
        /// Its owners with their modes, sorted.
        owners: Vec<(Owner, Mode)>,
    },
    /// A shard of the locks moves from one server to another.
    Slot(SlotEvent),
    /// A server reports on a session lease, which is not tied to one lock.
    Session(SessionEvent),
}

/// A client's report to its application about a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockEvent {
    /// The lock was acquired.
    Granted {
        /// The lock.
        lock: LockId,
        /// Its fencing token, where the protocol has one.
        token: Option<Token>,
    },
    /// The lock was not acquired.
    Refused {
        /// The lock.
        lock: LockId,
        /// Whether the acquire definitely had no effect. If false, it may still take effect later.
        definite: bool,
    },
    /// The lock was lost without being released.
    Lost {
        /// The lock.
        lock: LockId,
    },
    /// A release has completed.
    Released {
        /// The lock.
        lock: LockId,
        /// The outcome of the release.
        outcome: Completion,
    },
    /// The servers confirmed that the client still held the lock; see
    /// [`Node::ask_owner`](super::Node::ask_owner).
    Confirmed {
        /// The lock.
        lock: LockId,
    },
}

/// The outcome of an operation, as far as the client knows it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Completion {
    /// It took effect.
    Done,
    /// It definitely had no effect, such as the release of a lock that had another owner.
    Failed,
    /// It may have taken effect, or may still do so.
    Unknown,
}

/// A change to one server's record of a lock. A server must report every such change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LeaseEvent {
    /// The server grants the lock to an owner.
    Granted {
        /// The lock.
        lock: LockId,
        /// The new owner.
        owner: Owner,
        /// The lease duration; `None` if the grant never expires.
        lease: Option<Duration>,
    },
    /// The server renews a lease for its full duration, starting now.
    Renewed {
        /// The lock.
        lock: LockId,
        /// The owner.
        owner: Owner,
        /// The lease duration; `None` if the grant never expires.
        lease: Option<Duration>,
    },
    /// The server frees the lock in response to a release.
    Released {
        /// The lock.
        lock: LockId,
        /// The previous owner.
        owner: Owner,
        /// The sender of the release. It can differ from the owner if the server does not check.
        by: Owner,
    },
    /// The server frees the lock because the lease expired on its clock.
    Expired {
        /// The lock.
        lock: LockId,
        /// The previous owner.
        owner: Owner,
    },
    /// The server's record of the lock becomes or stops being authoritative because its role
    /// changed, for example when a replica is promoted or a primary steps down.
    Replaced {
        /// The lock.
        lock: LockId,
    },
}

impl LeaseEvent {
    /// Returns the lock that the event is about.
    pub fn lock(&self) -> LockId {
        match self {
            Self::Granted { lock, .. }
            | Self::Renewed { lock, .. }
            | Self::Released { lock, .. }
            | Self::Expired { lock, .. }
            | Self::Replaced { lock } => *lock,
        }
    }
}

/// A stage of a distributed decision, such as a two-phase commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Milestone {
    /// The server starts collecting votes.
    Began,
    /// The server has persisted what it is about to vote for.
    Prepared,
    /// The server has sent its vote.
    Voted,
    /// The decision is durable, and no other node has been notified yet.
    Decided,
    /// The server does not know the outcome of a decision and queries it.
    InDoubt,
}

/// A server's report about a shard that is moving.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SlotEvent {
    /// The server transfers the shard and stops serving its locks.
    Given {
        /// The shard number.
        slot: u32,
        /// The receiving server.
        to: ServerId,
    },
    /// The server has taken over the shard, including the wait queues of its locks.
    Taken {
        /// The shard number.
        slot: u32,
    },
}

/// One attempt by an owner to acquire locks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LockAttempt {
    /// The owner.
    pub owner: Owner,
    /// The number of the attempt, unique among those of its owner.
    pub attempt: u64,
}

/// An edge in a server's wait-for graph.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct QueueEntry {
    /// The waiting attempt.
    pub waiter: LockAttempt,
    /// The lock that it waits for.
    pub lock: LockId,
    /// The attempt that holds the lock, and keeps it until it has acquired all its locks.
    pub holder: LockAttempt,
}

/// A lock that a server reserves for an owner until it learns the outcome of a decision.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Doubt {
    /// The lock.
    pub lock: LockId,
    /// The owner for which it is kept.
    pub owner: Owner,
    /// The server that decides.
    pub decides: ServerId,
}

/// The result of an operation on the protected data.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum StorageEvent {
    /// A read was served.
    Read {
        /// The resource's lock.
        lock: LockId,
        /// The reader.
        owner: Owner,
        /// The token that the storage checked; `None` if reads are not fenced.
        token: Option<Token>,
        /// The version that was read.
        version: Version,
    },
    /// A write was applied and is durable.
    Written {
        /// The resource's lock.
        lock: LockId,
        /// The writer.
        owner: Owner,
        /// The write's token; `None` for a grant without a token.
        token: Option<Token>,
        /// The version that the writer had read.
        based_on: Version,
        /// The version that the write created.
        version: Version,
    },
    /// An operation was rejected because its token is stale.
    Rejected {
        /// The resource's lock.
        lock: LockId,
        /// The owner that sent the operation.
        owner: Owner,
        /// Its token.
        token: Token,
        /// The highest token that the storage has seen.
        newest: Token,
        /// True for a write, false for a read.
        write: bool,
    },
}

/// An action of an application.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum WorkEvent {
    /// The application requests a lock.
    Acquires {
        /// The lock.
        lock: LockId,
    },
    /// The application releases a lock and stops relying on it.
    Releases {
        /// The lock.
        lock: LockId,
    },
    /// The application has just checked that it still holds the lock and is about to write.
    Checked {
        /// The lock.
        lock: LockId,
    },
    /// The application received the storage's acknowledgement of its write.
    Acknowledged {
        /// The resource's lock.
        lock: LockId,
        /// The version that the write created.
        version: Version,
    },
    /// The application selects the mode for its subsequent requests for a lock. The default is
    /// exclusive.
    Chooses {
        /// The lock.
        lock: LockId,
        /// The mode.
        mode: Mode,
    },
    /// A critical section of an open-loop workload has arrived.
    Arrived {
        /// Time since the arrival, on the client's clock. A paused process notices arrivals late.
        late: Duration,
    },
    /// The application starts the oldest queued critical section.
    Begins,
    /// A scheduled job is due on the client's wall clock.
    Due {
        /// The lock that guards the job.
        lock: LockId,
        /// The job's due time, in periods of the schedule. It is the same on all clients.
        number: u64,
    },
    /// The application runs a job that must run only once.
    Runs {
        /// The lock that guards the job.
        lock: LockId,
        /// Identifies the job: as in [`Due`](Self::Due) for a scheduled job, or the version of the
        /// data for a payment.
        number: u64,
    },
    /// The application abandons its request and leaves the job to the current holder.
    Skips {
        /// The lock.
        lock: LockId,
    },
    /// The application was notified that a lock is lost, and continues to work (`works_on`).
    ContinuesAfterLoss {
        /// The lock.
        lock: LockId,
    },
    /// The application stops the work that it continued without the lock.
    StopsAfterLoss {
        /// The lock.
        lock: LockId,
    },
}

/// Something that the host does to a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum HostEvent {
    /// The node starts or restarts.
    Started(Incarnation),
    /// The node crashes and loses its memory.
    Crashed,
    /// The node is paused. Time advances and its messages queue up.
    Paused,
    /// The node resumes after a pause.
    Resumed,
    /// A fault starts to affect the node, its clock, its disk or one of its links.
    FaultStarted,
    /// Such a fault ends. There is one for each [`FaultStarted`](Self::FaultStarted).
    FaultEnded,
    /// All faults of the run are healed. Reported once, at the storage.
    Healed,
}

/// Writes the names that trace files use.
impl std::fmt::Debug for HostEvent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Started(incarnation) => return write!(f, "Started({incarnation:?})"),
            Self::Crashed => "Crashed",
            Self::Paused => "Paused",
            Self::Resumed => "Resumed",
            Self::FaultStarted => "Afflicted",
            Self::FaultEnded => "Relieved",
            Self::Healed => "Healed",
        })
    }
}

/// An event and the node at which it occurred.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Observation {
    /// The node at which it occurred.
    pub node: NodeId,
    /// The event itself.
    pub event: Event,
}

macro_rules! event_from {
    ($($variant:ident($inner:ty)),*) => {
        $(impl From<$inner> for Event {
            fn from(event: $inner) -> Self {
                Self::$variant(event)
            }
        })*
    };
}

event_from!(
    Lock(LockEvent),
    Lease(LeaseEvent),
    Milestone(Milestone),
    Slot(SlotEvent),
    Session(SessionEvent),
    Storage(StorageEvent),
    Work(WorkEvent),
    Host(HostEvent)
);

impl Event {
    /// Returns the fault trigger that matches this event, if any.
    pub fn trigger(&self) -> Option<Trigger> {
        Some(match self {
            Self::Lock(LockEvent::Granted { .. }) => Trigger::Granted,
            Self::Lock(LockEvent::Refused { .. }) => Trigger::Refused,
            Self::Lock(LockEvent::Lost { .. }) => Trigger::Lost,
            Self::Lock(LockEvent::Released { .. }) => Trigger::Released,
            Self::Lease(LeaseEvent::Granted { .. }) => Trigger::LeaseGranted,
            Self::Lease(LeaseEvent::Renewed { .. }) => Trigger::Renewed,
            Self::Lease(LeaseEvent::Expired { .. }) => Trigger::Expired,
            Self::Milestone(Milestone::Began) => Trigger::Began,
            Self::Milestone(Milestone::Prepared) => Trigger::Prepared,
            Self::Milestone(Milestone::Voted) => Trigger::Voted,
            Self::Milestone(Milestone::Decided) => Trigger::Decided,
            Self::Milestone(Milestone::InDoubt) => Trigger::InDoubt,
            Self::Storage(StorageEvent::Read { .. }) => Trigger::Read,
            Self::Storage(StorageEvent::Written { .. }) => Trigger::Written,
            Self::Storage(StorageEvent::Rejected { .. }) => Trigger::Rejected,
            Self::Work(WorkEvent::Acquires { .. }) => Trigger::Acquires,
            Self::Work(WorkEvent::Checked { .. }) => Trigger::Checked,
            _ => return None,
        })
    }
}

/// An event that can trigger a fault.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Trigger {
    /// An application requests a lock.
    Acquires,
    /// A client reports a grant to its application.
    Granted,
    /// A client reports a denial to its application.
    Refused,
    /// A client reports a lost lock to its application.
    Lost,
    /// A client reports a completed release to its application.
    Released,
    /// A server grants a lock to an owner.
    LeaseGranted,
    /// A server renews a lease.
    Renewed,
    /// A server expires a lease.
    Expired,
    /// The server starts collecting votes.
    Began,
    /// The server has persisted what it is about to vote for.
    Prepared,
    /// A server has voted.
    Voted,
    /// The decision is durable, and no other node has been notified yet.
    Decided,
    /// The server does not know the outcome of a decision and queries it.
    InDoubt,
    /// The storage serves a read.
    Read,
    /// An application checked that it holds its lock and is about to write.
    Checked,
    /// The storage applies a write.
    Written,
    /// The storage rejects an operation with a stale token.
    Rejected,
    /// A server starts to consider itself the leader.
    Leads,
    /// The servers open a session. The event is attributed to the session's client.
    SessionOpened,
    /// The servers end a session. The event is attributed to the session's client, which may not
    /// know yet.
    SessionEnded,
}

impl Trigger {
    /// Returns true if the event occurs at a server: a lease event, a milestone or a new leader.
    pub fn is_reported_by_servers(self) -> bool {
        match self {
            Self::Leads
            | Self::LeaseGranted
            | Self::Renewed
            | Self::Expired
            | Self::Began
            | Self::Prepared
            | Self::Voted
            | Self::Decided
            | Self::InDoubt => true,
            Self::Acquires
            | Self::Granted
            | Self::Refused
            | Self::Lost
            | Self::Released
            | Self::Checked
            | Self::Read
            | Self::Written
            | Self::Rejected
            | Self::SessionOpened
            | Self::SessionEnded => false,
        }
    }

    /// Returns true if the host derives the event from server state because no node reports it.
    pub fn is_seen_in_states(self) -> bool {
        Self::SEEN_IN_STATES.contains(&self)
    }

    /// The triggers that nodes report.
    pub const REPORTED: &'static [Self] = Self::ALL.split_at(17).0;

    /// The triggers that the host derives from server state.
    pub const SEEN_IN_STATES: &'static [Self] = Self::ALL.split_at(17).1;

    /// Every trigger.
    pub const ALL: [Self; 20] = [
        Self::Acquires,
        Self::Granted,
        Self::Refused,
        Self::Lost,
        Self::Released,
        Self::LeaseGranted,
        Self::Renewed,
        Self::Expired,
        Self::Began,
        Self::Prepared,
        Self::Voted,
        Self::Decided,
        Self::InDoubt,
        Self::Read,
        Self::Checked,
        Self::Written,
        Self::Rejected,
        Self::Leads,
        Self::SessionOpened,
        Self::SessionEnded,
    ];

    /// Returns the name in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Acquires => "acquires",
            Self::Granted => "granted",
            Self::Refused => "refused",
            Self::Lost => "lost",
            Self::Released => "released",
            Self::LeaseGranted => "lease-granted",
            Self::Renewed => "renewed",
            Self::Expired => "expired",
            Self::Began => "began",
            Self::Prepared => "prepared",
            Self::Voted => "voted",
            Self::Decided => "decided",
            Self::InDoubt => "in-doubt",
            Self::Read => "read",
            Self::Checked => "checked",
            Self::Written => "written",
            Self::Rejected => "rejected",
            Self::Leads => "leads",
            Self::SessionOpened => "session-opened",
            Self::SessionEnded => "session-ended",
        }
    }
}
