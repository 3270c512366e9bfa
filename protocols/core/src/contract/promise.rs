//! The promises of a protocol, and their assumptions.
//!
//! A promise is a guarantee with the assumptions that it needs, in a form that a program can hold
//! against a fault plan: inside them a break is the protocol's fault (or ours), outside them it is
//! the finding that the plan was made for.

use super::fencing::Fencing;
use super::guarantee::Guarantee;
use std::fmt;
use std::time::Duration;

/// A guarantee, and what must be true of the world for it to hold.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Promise {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// Under all of these assumptions; none means always.
    pub assumes: Vec<Assumption>,
}

impl Promise {
    /// Promises `guarantee` under all of `assumes`.
    pub fn of<const N: usize>(guarantee: Guarantee, assumes: [Assumption; N]) -> Self {
        Self { guarantee, assumes: assumes.to_vec() }
    }

    /// Narrows the promise for a lock that is a stored record. If an operator deletes the record under its holder,
    /// the servers still have one owner at a time and a fence still works, but the holder is no longer alone.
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

    /// Promises progress at a pace under all of `assumes`, where there is time for it.
    pub fn progress(pace: Pace, assumes: &[&[Assumption]]) -> Self {
        let mut assumes = assumes.concat();
        assumes.push(Assumption::TimeFor(pace));
        Self { guarantee: Guarantee::Progress, assumes }
    }
}

/// Something that must be true of the world for a promise to bind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Assumption {
    /// No client stands still (pause, slowness) for longer than this.
    ClientPauseAtMost(Duration),
    /// No server stands still (pause, slowness, disk stall) for longer than this.
    ServerPauseAtMost(Duration),
    /// No sync takes longer than this, but for faults that end.
    SyncAtMost(Duration),
    /// No message is on its way for longer than this.
    DelayAtMost(Duration),
    /// All but one message in a thousand take no longer than this, but for faults that end.
    UsualDelayAtMost(Duration),
    /// The rate of every clock is true within this many percent.
    ClockRateWithinPercent(u32),
    /// The clocks that the protocol uses are set by no more than this, all jumps together; a clock that
    /// stands still falls behind by as much.
    ClocksJumpAtMost(Duration),
    /// No server loses anything that it wrote to its disk.
    DisksKeepSyncedWrites,
    /// No server loses anything that its process wrote, synced or not (no power failure).
    DisksKeepUnsyncedWrites,
    /// No server crashes.
    ServersStayUp,
    /// No more than so many servers stay down for ever.
    ServersGoneAtMost(u32),
    /// No client crashes.
    ClientsStayUp,
    /// No client stays down for ever.
    ClientsComeBack,
    /// No client loses anything that it wrote to its disk and synced.
    ClientDisksKeepSyncedWrites,
    /// The clocks of clients are set by no more than this, all jumps together; those of servers by
    /// whatever they like.
    ClientClocksJumpAtMost(Duration),
    /// No link is cut.
    NoPartition,
    /// Nothing between two nodes closes a connection.
    NoReset,
    /// No message is lost.
    NoLoss,
    /// No link loses more than this percentage of its messages, but for faults that end.
    UsualLossAtMostPercent(u32),
    /// No message is delivered twice.
    NoDuplication,
    /// The storage loses no write that it acknowledged, and no token that it has seen.
    StorageKeepsWrites,
    /// The storage does not stay down for ever.
    StorageComesBack,
    /// The storage checks tokens at least so.
    FencingAtLeast(Fencing),
    /// No client holds a lock for longer than this.
    HoldAtMost(Duration),
    /// No client holds a lock while it waits for another.
    OneLockAtATime,
    /// No more than this percentage of sections only read: readers share some locks, and a writer waits
    /// for all of them.
    ReadsAtMostPercent(u32),
    /// No more than this many clients contend, so that retrying at random is fair enough.
    ClientsAtMost(u32),
    /// Progress is demanded within no less time than a lock needs that hands over so quickly.
    TimeFor(Pace),
    /// Servers have time for what clients ask, each at such intervals. Else the line before them only grows.
    TimeForQuestions(Duration),
    /// A message usually takes a server no longer. Else what servers say to each other is too much for them.
    ServiceTimeAtMost(Duration),
    /// No operator ends the session of a client.
    NoSessionEnded,
    /// No operator deletes a lock that is held.
    NoLockDeleted,
}

/// How quickly a lock comes free and changes hands. With the number of clients, their sections and the
/// network it gives the time in which every client that waits has its turn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Pace {
    /// The time after which a lock is free whose owner is gone, or does not know that it owns it.
    pub recovery: Duration,
    /// The number of messages, one after the other, by which a lock comes from one client to the next.
    pub messages: u32,
    /// The time after which a message that was lost is sent again.
    pub repeat: Duration,
    /// The time for which a client asks, or stands in line, before its application must ask anew.
    pub patience: Duration,
    /// True if clients stand in line; otherwise chance picks the next owner among those that ask.
    pub line: bool,
    /// The longest wait of a client between two questions, where chance picks; `None` if a client that
    /// leaves the line has no fair chance.
    pub poll: Option<Duration>,
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClientPauseAtMost(most) => write!(f, "no client pauses for over {most:?}"),
            Self::ServerPauseAtMost(most) => write!(f, "no server pauses for over {most:?}"),
            Self::SyncAtMost(most) => write!(f, "no sync takes over {most:?}"),
            Self::DelayAtMost(most) => write!(f, "no message takes over {most:?}"),
            Self::UsualDelayAtMost(most) => {
                write!(f, "no message usually takes over {most:?}")
            }
            Self::ClockRateWithinPercent(percent) => {
                write!(f, "clock rates are true within {percent} %")
            }
            Self::ClocksJumpAtMost(Duration::ZERO) => f.write_str("no clock jumps"),
            Self::ClocksJumpAtMost(most) => write!(f, "clocks jump by no more than {most:?}"),
            Self::DisksKeepSyncedWrites => f.write_str("no synced write is lost"),
            Self::DisksKeepUnsyncedWrites => f.write_str("no write is lost"),
            Self::ServersStayUp => f.write_str("no server crashes"),
            Self::ServersGoneAtMost(0) => f.write_str("no server stays down for ever"),
            Self::ServersGoneAtMost(most) => write!(f, "at most {most} servers stay down for ever"),
            Self::ClientsStayUp => f.write_str("no client crashes"),
            Self::ClientsComeBack => f.write_str("no client stays down for ever"),
            Self::ClientDisksKeepSyncedWrites => {
                f.write_str("no client loses a write that it synced")
            }
            Self::ClientClocksJumpAtMost(Duration::ZERO) => {
                f.write_str("no clock of a client jumps")
            }
            Self::ClientClocksJumpAtMost(most) => {
                write!(f, "clocks of clients jump by no more than {most:?}")
            }
            Self::NoPartition => f.write_str("no link is cut"),
            Self::NoReset => f.write_str("no connection is reset"),
            Self::NoLoss => f.write_str("no message is lost"),
            Self::UsualLossAtMostPercent(most) => {
                write!(f, "no link usually loses over {most} % of its messages")
            }
            Self::NoDuplication => f.write_str("no message is doubled"),
            Self::StorageKeepsWrites => f.write_str("the storage forgets nothing"),
            Self::StorageComesBack => f.write_str("the storage does not stay down for ever"),
            Self::FencingAtLeast(Fencing::None) => f.write_str("any storage"),
            Self::FencingAtLeast(Fencing::Writes) => f.write_str("the storage fences writes"),
            Self::FencingAtLeast(Fencing::ReadsAndWrites) => {
                f.write_str("the storage fences reads and writes")
            }
            Self::HoldAtMost(most) => write!(f, "no lock is held for over {most:?}"),
            Self::OneLockAtATime => {
                f.write_str("no client holds a lock while it waits for another")
            }
            Self::ReadsAtMostPercent(0) => f.write_str("every section writes"),
            Self::ReadsAtMostPercent(most) => write!(f, "at most {most} % of sections only read"),
            Self::ClientsAtMost(most) => write!(f, "at most {most} clients contend"),
            Self::TimeFor(pace) => write!(f, "there is time for {pace}"),
            Self::TimeForQuestions(every) => {
                write!(f, "servers have time for a question of each client every {every:?}")
            }
            Self::ServiceTimeAtMost(most) => write!(f, "a message takes a server at most {most:?}"),
            Self::NoSessionEnded => f.write_str("no operator ends a session"),
            Self::NoLockDeleted => f.write_str("no operator deletes a lock"),
        }
    }
}

impl fmt::Display for Pace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { recovery, messages, repeat, patience, line, poll } = self;
        write!(
            f,
            "recovery in {recovery:?} and turns of {messages} messages, repeated after {repeat:?}"
        )?;
        match (line, poll) {
            (false, Some(poll)) => write!(f, ", by chance every {poll:?} for {patience:?}"),
            _ if *patience == Duration::MAX => f.write_str(", in a line that nobody leaves"),
            _ => write!(f, ", in a line for {patience:?}"),
        }
    }
}
