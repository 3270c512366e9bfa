//! Nodes: state machines with a single transition function.

use super::{Effects, Mode};
use crate::id::{Incarnation, LockId, NodeId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

/// A node of a protocol.
///
/// Its state is exact: ordered collections, no floating point, every field in the derived `Hash`,
/// for the model checker takes two states with equal hashes for one.
pub trait Node: Clone + Eq + Hash + Debug + Send + Sync + 'static {
    /// The messages between the nodes of this protocol.
    type Message: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// The timers of this node: a closed enum. A node has one timer of each value.
    type Timer: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// The state that this node keeps over a crash; `()` for a node that keeps nothing.
    type Disk: Disk;

    /// Takes one input and leaves the effects that follow from it, in order.
    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>);

    /// Asks the servers whether a lock that this client believes to hold is still its own, for an application that is
    /// about to act. The answer is a [`Confirmed`](super::LockEvent::Confirmed) or a [`Lost`](super::LockEvent::Lost). Only
    /// a client whose lock [says so](super::Semantics::confirms) is asked.
    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let _ = (lock, fx);
    }

    /// Returns the messages by which the operating system closes the connections of this process when it
    /// dies and its machine runs on. There are none for a node that has no connections, as most here.
    fn closed_connections(&self) -> Vec<(NodeId, Self::Message)> {
        Vec::new()
    }

    /// Returns the messages by which an operator does this to what the servers keep for this client. They pass the
    /// client by: it finds out as its protocol has it. There are none where no operator can do it.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, Self::Message)> {
        let _ = act;
        Vec::new()
    }
}

/// Something that an operator does with the tools of the servers to what they keep for a client, whose process
/// lives on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperatorAct {
    /// Ends its session, as `etcdctl lease revoke` does.
    EndSession,
    /// Deletes the locks that it holds, as `kubectl delete lease` does.
    DeleteLocks,
}

/// The state that a node keeps on disk: the fold of the changes that it wrote.
///
/// So a write costs as much as it changes, and to lose unsynced writes is to lose a suffix.
pub trait Disk: Clone + Eq + Hash + Debug + Default + Send + Sync + 'static {
    /// One write.
    type Change: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;

    /// Applies one write to the state.
    fn apply(&mut self, change: Self::Change);
}

/// The disk of a node that keeps nothing.
impl Disk for () {
    type Change = Never;

    fn apply(&mut self, change: Never) {
        match change {}
    }
}

/// A value that never exists: the timers of a node without timers, the changes of a node without
/// a disk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Never {}

/// The change type of a node's disk.
pub type DiskChange<N> = <<N as Node>::Disk as Disk>::Change;

/// The inputs of a node.
pub type InputOf<N> = Input<<N as Node>::Message, <N as Node>::Timer>;

/// Something that happens to a node, and the only thing that it learns from.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Input<M, T> {
    /// The node starts or restarts; always its first input.
    Started(Incarnation),
    /// A message arrives.
    Message {
        /// The sender.
        from: NodeId,
        /// The content, in the protocol's own type.
        body: M,
    },
    /// A timer fires: in time, late, or without having been armed.
    Fired(T),
    /// The application commands something; only clients receive this.
    Command(Command),
    /// The answer to [`Effects::read_clock`].
    Clock(Clock, Reading),
    /// The answer to [`Effects::draw`]: a number below the one that was asked for.
    Drawn(u32),
}

/// A command of an application to its client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Takes all of these locks, or none. The answer is a [`Granted`](super::LockEvent::Granted)
    /// for each of them in one step, or a [`Refused`](super::LockEvent::Refused) for each of them.
    ///
    /// More than one lock is asked for only where [`Protocol::takes_sets`](super::Protocol).
    Acquire {
        /// The locks.
        locks: LockSet,
    },
    /// Gives this lock back. The application no longer relies on it.
    Release {
        /// The lock.
        lock: LockId,
    },
}

/// A set of locks, in their global order, and the mode in which they are wanted.
///
/// Protocols send such sets and keep them on disk. So where nobody asks for a mode, their hash, their
/// encoding and their text are those of the locks alone.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "Vec<LockId>", into = "Vec<LockId>")]
pub struct LockSet(Vec<LockId>, Mode);

impl Debug for LockSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_tuple("LockSet");
        text.field(&self.0);
        if self.1 != Mode::Exclusive {
            text.field(&self.1);
        }
        text.finish()
    }
}

impl Hash for LockSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
        if self.1 != Mode::Exclusive {
            self.1.hash(state);
        }
    }
}

/// Another mode than the exclusive one follows the locks: the number 0, which no lock has, and its own.
impl From<LockSet> for Vec<LockId> {
    fn from(LockSet(mut locks, mode): LockSet) -> Self {
        if mode != Mode::Exclusive {
            locks.extend([LockId(0), LockId(mode as u32)]);
        }
        locks
    }
}

impl From<Vec<LockId>> for LockSet {
    fn from(mut locks: Vec<LockId>) -> Self {
        let mode = match locks[..] {
            [.., LockId(0), LockId(number)] => Mode::ALL.get(number as usize).copied(),
            _ => None,
        };
        if mode.is_some() {
            locks.truncate(locks.len() - 2);
        }
        Self(locks, mode.unwrap_or_default())
    }
}

impl LockSet {
    /// Returns the same locks, wanted in this mode. Only a lock that is
    /// [shared](super::Sharing::Modes) is asked for in another mode than the exclusive one.
    #[must_use]
    pub fn in_mode(self, mode: Mode) -> Self {
        Self(self.0, mode)
    }

    /// Returns the mode in which they are wanted.
    pub fn mode(&self) -> Mode {
        self.1
    }

    /// Returns the only lock of a set of one.
    ///
    /// # Panics
    ///
    /// If there are more: the host asked for a set where [`Protocol::takes_sets`](super::Protocol)
    /// is false.
    pub fn only(&self) -> LockId {
        assert_eq!(self.0.len(), 1, "this protocol takes one lock at a time");
        self.0[0]
    }

    /// Returns the locks, in their global order.
    pub fn iter(&self) -> impl Iterator<Item = LockId> + '_ {
        self.0.iter().copied()
    }
}

impl From<LockId> for LockSet {
    fn from(lock: LockId) -> Self {
        Self(vec![lock], Mode::Exclusive)
    }
}

impl FromIterator<LockId> for LockSet {
    fn from_iter<I: IntoIterator<Item = LockId>>(locks: I) -> Self {
        let mut locks: Vec<LockId> = locks.into_iter().collect();
        locks.sort_unstable();
        locks.dedup();
        Self(locks, Mode::Exclusive)
    }
}

/// The clocks of a node.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Clock {
    /// Counts on at a nearly true rate, never jumps, and means nothing to other nodes.
    Monotonic,
    /// Tells the time of day; it may be set.
    Wall,
}

/// The reading of a clock, in nanoseconds of its own count.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Reading(pub u64);

impl std::ops::Add<std::time::Duration> for Reading {
    type Output = Self;

    fn add(self, duration: std::time::Duration) -> Self {
        Self(self.0.saturating_add(crate::time::nanos(duration)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stable_hash::StableHasher;

    #[test]
    fn a_set_of_locks_is_encoded_with_its_mode_and_as_before_without_one() {
        let locks = vec![LockId(1), LockId(3)];
        let plain: LockSet = locks.iter().copied().collect();
        let encoded = |set: &LockSet| serde_json::to_string(set).expect("numbers");
        assert_eq!(encoded(&plain), "[1,3]");
        assert_eq!(format!("{plain:?}"), "LockSet([LockId(1), LockId(3)])");
        assert_eq!(StableHasher::hash_of(&plain), StableHasher::hash_of(&locks));
        for mode in Mode::ALL {
            let set = plain.clone().in_mode(mode);
            assert_eq!(serde_json::from_str::<LockSet>(&encoded(&set)).expect("a set"), set);
            let same = StableHasher::hash_of(&set) == StableHasher::hash_of(&plain);
            assert_eq!(same, mode == Mode::Exclusive);
        }
    }
}
