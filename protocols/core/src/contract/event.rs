//! Events: the one stream that feeds monitors, traces, measures and stories.
//!
//! Nodes report events with [`Effects::notify`](super::Effects::notify); the host adds those that
//! no node can know (a pause, a crash, the owners of a lock by the account of all servers).

#[cfg(test)]
mod tests;

use super::Mode;
use super::session_event::SessionEvent;
use crate::id::{Incarnation, LockId, NodeId, Owner, ServerId, Token, Version};
use std::time::Duration;

/// Something that an observer sees at one node at one moment.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Event {
    /// A client reports to its application.
    Lock(LockEvent),
    /// A server changes its account of a lock.
    Lease(LeaseEvent),
    /// A server comes to a point on the way to a decision.
    Milestone(Milestone),
    /// All waits at this server, reported when they change.
    Queue(Vec<QueueEntry>),
    /// All locks that this server can neither give nor free, reported when they change.
    Doubts(Vec<Doubt>),
    /// The storage applies or rejects an operation.
    Storage(StorageEvent),
    /// An application works.
    Work(WorkEvent),
    /// Something happens to a node that it cannot know itself.
    Host(HostEvent),
    /// The owners of a lock by the account of all live servers together, reported when they change.
    Owners {
        /// The lock.
        lock: LockId,
        /// Its owners, sorted; more than one is a broken `grant-exclusion`.
        owners: Vec<Owner>,
    },
    /// The servers ended a lease: their account dropped an owner in a step that reported
    /// [`LeaseEvent::Expired`] for that owner.
    LeaseEnded {
        /// The lock.
        lock: LockId,
        /// The owner whose lease it was.
        owner: Owner,
    },
    /// The modes in which the owners have a lock by the same account, reported before its owners when
    /// they change, and only of a lock that is [shared](super::Sharing::Modes) so.
    Modes {
        /// The lock.
        lock: LockId,
        /// Its owners with their modes, sorted.
        owners: Vec<(Owner, Mode)>,
    },
    /// A slot, which is a part of the locks, moves from one server to another.
    Slot(SlotEvent),
    /// A server reports on a lease that is not that of one lock.
    Session(SessionEvent),
}

/// A client's report to its application about a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockEvent {
    /// The lock is yours.
    Granted {
        /// The lock.
        lock: LockId,
        /// Its fencing token, where the protocol has one.
        token: Option<Token>,
    },
    /// The lock is not yours.
    Refused {
        /// The lock.
        lock: LockId,
        /// True if the acquire certainly took no effect; if false, it may still take effect later.
        definite: bool,
    },
    /// The lock is no longer yours, though you did not release it.
    Lost {
        /// The lock.
        lock: LockId,
    },
    /// The release that you asked for is over.
    Released {
        /// The lock.
        lock: LockId,
        /// The effect that the release had.
        outcome: Completion,
    },
    /// The lock was yours when the servers were asked, see [`Node::ask_owner`](super::Node::ask_owner).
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
    /// It certainly took no effect (a release of a lock that had another owner by then).
    Failed,
    /// It may have taken effect, may do so later, or never.
    Unknown,
}

/// A change of one server's own account of a lock. A server reports every such change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LeaseEvent {
    /// The server gives the lock to an owner.
    Granted {
        /// The lock.
        lock: LockId,
        /// The new owner.
        owner: Owner,
        /// The length of the lease; `None` for a lock without end.
        lease: Option<Duration>,
    },
    /// The server prolongs a lease: the full length counts from now.
    Renewed {
        /// The lock.
        lock: LockId,
        /// The owner.
        owner: Owner,
        /// The length of the lease; `None` for a lock without end.
        lease: Option<Duration>,
    },
    /// The server frees the lock because an owner asked it to.
    Released {
        /// The lock.
        lock: LockId,
        /// The owner until now.
        owner: Owner,
        /// The owner that asked; it is another one where the server does not compare the two.
        by: Owner,
    },
    /// The server frees the lock because the lease ran out by its clock.
    Expired {
        /// The lock.
        lock: LockId,
        /// The owner until now.
        owner: Owner,
    },
    /// The server's account of the lock counts from now on, or counts no more, because its role
    /// changed: a copy was promoted, or gave way to another server's account.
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

/// A point on the way to a decision, for protocols whose servers decide together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Milestone {
    /// The server begins to gather votes.
    Began,
    /// The server has written down what it is about to vote for.
    Prepared,
    /// The vote of the server is on its way.
    Voted,
    /// The decision is made and durable, and no other node has been told.
    Decided,
    /// The server does not know how something was decided, and asks.
    InDoubt,
}

/// A server's report about a slot that moves, by the number of the slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SlotEvent {
    /// The server gives it to another, and answers nobody about its locks any more.
    Given {
        /// The slot.
        slot: u32,
        /// The other server.
        to: ServerId,
    },
    /// The server has taken it over, with the lines of its locks.
    Taken {
        /// The slot.
        slot: u32,
    },
}

/// One attempt of an owner to get locks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LockAttempt {
    /// The owner.
    pub owner: Owner,
    /// The number of the attempt, unique among those of its owner.
    pub attempt: u64,
}

/// A wait at a server: one party waits for a lock that another one has there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct QueueEntry {
    /// The party that waits.
    pub waiter: LockAttempt,
    /// The lock that it waits for.
    pub lock: LockId,
    /// The party that has the lock, and keeps it until it has all locks that it wants.
    pub holder: LockAttempt,
}

/// A lock that a server keeps for an owner until it is told what was decided.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Doubt {
    /// The lock.
    pub lock: LockId,
    /// The owner for which it is kept.
    pub owner: Owner,
    /// The server that decides.
    pub decides: ServerId,
}

/// An operation on the guarded data, as the storage dealt with it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum StorageEvent {
    /// A read was answered.
    Read {
        /// The resource's lock.
        lock: LockId,
        /// The reader.
        owner: Owner,
        /// The token that the storage checked; `None` where it checks none.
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
        /// The token that came with it; `None` for a grant without a token.
        token: Option<Token>,
        /// The version that the writer had read.
        based_on: Version,
        /// The version that it made.
        version: Version,
    },
    /// An operation was refused: its token is older than one seen before.
    Rejected {
        /// The resource's lock.
        lock: LockId,
        /// The owner that sent the operation.
        owner: Owner,
        /// Its token.
        token: Token,
        /// The newest token that the storage has seen.
        newest: Token,
        /// True for a write, false for a read.
        write: bool,
    },
}

/// Something that an application does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum WorkEvent {
    /// The application asks for a lock.
    Acquires {
        /// The lock.
        lock: LockId,
    },
    /// The application gives a lock back; from now on it does not rely on it.
    Releases {
        /// The lock.
        lock: LockId,
    },
    /// The application has just checked that it still holds the lock and is about to write.
    Checked {
        /// The lock.
        lock: LockId,
    },
    /// The application learned from the storage that its write is done.
    Acknowledged {
        /// The resource's lock.
        lock: LockId,
        /// The version that the write made.
        version: Version,
    },
    /// The application says in which mode it asks for a lock from now on. Of a lock that it never says
    /// this of, it asks exclusively.
    Chooses {
        /// The lock.
        lock: LockId,
        /// The mode.
        mode: Mode,
    },
    /// A section of an open workload has arrived at the application.
    Arrived {
        /// The time since it arrived, by the client's clock: a process that stood still notices late.
        late: Duration,
    },
    /// The application begins the section that arrived first of those that wait.
    Begins,
    /// A scheduled job is due by the client's wall clock.
    Due {
        /// The lock that the job is run under.
        lock: LockId,
        /// The number of the job, the same at all clients: the moment at which it is due, counted in intervals of
        /// the schedule.
        number: u64,
    },
    /// The application does a job, work that is to be done once.
    Runs {
        /// The lock that the job is run under.
        lock: LockId,
        /// The number of the job: of a scheduled one as in [`Due`](Self::Due), of a payment the version of the data
        /// that it builds on.
        number: u64,
    },
    /// The application does without the lock that it asked for: it leaves the job to whoever has it.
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

/// Something that happens to a node from outside.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum HostEvent {
    /// The node starts or restarts.
    Started(Incarnation),
    /// The node dies; what is in its memory is gone.
    Crashed,
    /// The node stands still, while time and its mailbox go on.
    Paused,
    /// The node goes on after a pause.
    Resumed,
    /// A fault (of the node, its clock, its disk or one of its links) begins to touch the node.
    Afflicted,
    /// Such a fault ends; there is one of these for each [`Afflicted`](Self::Afflicted).
    Relieved,
    /// All faults of the run are over from here on. Seen once, at the storage.
    Healed,
}

/// An event and the node at which it was seen.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Observation {
    /// The node at which it was seen.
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
    /// Returns the trigger by which a fault plan waits for this event; `None` if no plan can.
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

/// A moment that a fault plan can wait for.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Trigger {
    /// An application asks for a lock.
    Acquires,
    /// A client tells its application that the lock is its own.
    Granted,
    /// A client tells its application that it did not get the lock.
    Refused,
    /// A client tells its application that the lock is gone.
    Lost,
    /// A client tells its application that a release is over.
    Released,
    /// A server gives a lock to an owner.
    LeaseGranted,
    /// A server prolongs a lease.
    Renewed,
    /// A server ends a lease that ran out.
    Expired,
    /// A server begins to gather votes.
    Began,
    /// A server has written down what it is about to vote for.
    Prepared,
    /// A server has voted.
    Voted,
    /// A server has made a decision durable and has not told any other node yet.
    Decided,
    /// A server does not know how something was decided, and asks.
    InDoubt,
    /// The storage answers a read.
    Read,
    /// An application checked that it holds its lock and is about to write.
    Checked,
    /// The storage applies a write.
    Written,
    /// The storage refuses an operation with an old token.
    Rejected,
    /// A server begins to lead, by its own belief.
    Leads,
    /// The servers open a session for a client, which is where it counts as seen.
    SessionOpened,
    /// The servers end a session of a client, which is where it counts as seen, though the client may not know it yet.
    SessionEnded,
}

impl Trigger {
    /// Returns true if it is seen at a server: something about a lease, a milestone, or a new leader.
    pub fn is_told_by_servers(self) -> bool {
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

    /// Returns true if no node reports it: a host sees it by the states of the servers.
    pub fn is_seen_in_states(self) -> bool {
        Self::SEEN_IN_STATES.contains(&self)
    }

    /// Every trigger that is an event which some node reports.
    pub const REPORTED: &'static [Self] = Self::ALL.split_at(17).0;

    /// Every other one, which a host sees by itself.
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
