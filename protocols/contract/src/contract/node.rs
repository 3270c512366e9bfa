//! Nodes: state machines with a single transition function.

use super::{Disconnect, Effects, KeepAlive, Mode};
use crate::id::{Incarnation, LockId, NodeId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};

/// A node of a protocol.
///
/// Its state must be deterministic and fully hashed: use ordered collections, avoid floating point,
/// and include every field in the derived `Hash`. The model checker treats states with equal hashes
/// as identical.
pub trait Node: Clone + Eq + Hash + Debug + Send + Sync + 'static {
    /// The messages between the nodes of this protocol.
    type Message: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// The node's timers, usually an enum. At most one timer per value is armed.
    type Timer: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// The state that survives a crash; `()` for a node without persistent state.
    type Disk: Disk;

    /// Handles one input and appends the resulting effects, in order.
    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>);

    /// Queries the servers to verify that this client still owns a lock, before the application
    /// acts. The client must report [`Confirmed`](super::LockEvent::Confirmed) or
    /// [`Lost`](super::LockEvent::Lost). Called only if the lock [supports
    /// it](super::Semantics::confirms).
    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let _ = (lock, fx);
    }

    /// Handles the end of a simulated connection, on which messages may have been lost. A node
    /// may ignore this, because its next send opens a new connection.
    fn disconnected(&mut self, end: Disconnect, fx: &mut Effects<Self>) {
        let _ = (end, fx);
    }

    /// Returns the keep-alive setting of this node's simulated connections. Without one, it never
    /// notices that the peer of an idle connection has vanished.
    fn keep_alive(&self) -> Option<KeepAlive> {
        None
    }

    /// Returns the messages that represent the operating system closing this process's connections
    /// when the process crashes but its machine stays up. Empty for a node without connections.
    fn closed_connections(&self) -> Vec<(NodeId, Self::Message)> {
        Vec::new()
    }

    /// Returns false if this server's writes model state that the operating system keeps across a
    /// process crash, such as socket buffers, and never reach a disk. A disk stall does not block
    /// such a server.
    fn uses_disk(&self) -> bool {
        true
    }

    /// Returns the messages that an operator would send to the servers to perform this action on
    /// this client's state. They bypass the client, which finds out through its protocol. Empty if
    /// the action is not supported.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, Self::Message)> {
        let _ = act;
        Vec::new()
    }

    /// Returns the first rule of the server's [specification](super::specification) that a step breaks.
    /// Called only if the lock [declares](super::Protocol::specification) one.
    fn broken_rule(_: &super::specification::Step<'_, Self>) -> Option<&'static str> {
        None
    }

    /// Returns true if its steps are checked, and one of them has broken a rule. The checker's
    /// wrapper of a server implements this; a lock keeps the default.
    fn has_broken_a_rule(&self) -> bool {
        false
    }

    /// Stops checking its steps. Only the checker's wrapper of a server implements this.
    fn stop_checking_rules(&mut self) {}

    /// Returns false if a server that was just created from this disk does not match it. Called
    /// only if the lock [declares](super::Protocol::specification) a specification.
    fn is_recovered_from(&self, _: &Self::Disk) -> bool {
        true
    }
}

/// An administrative action on a running client's server-side state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperatorAct {
    /// Terminates its session, as `etcdctl lease revoke` does.
    EndSession,
    /// Deletes the locks that it holds, as `kubectl delete lease` does.
    DeleteLocks,
}

/// A node's persistent state, built by applying its writes in order.
///
/// A write costs only as much as it changes, and losing unsynced writes drops a suffix of the
/// sequence.
pub trait Disk: Clone + Eq + Hash + Debug + Default + Send + Sync + 'static {
    /// One write.
    type Change: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;

    /// Applies one write to the state.
    fn apply(&mut self, change: Self::Change);
}

/// The disk of a node without persistent state.
impl Disk for () {
    type Change = Never;

    fn apply(&mut self, change: Never) {
        match change {}
    }
}

/// A write-ahead log: each write appends a record.
impl<R: Clone + Ord + Hash + Debug + Send + Sync + 'static> Disk for Vec<R> {
    type Change = R;

    fn apply(&mut self, record: R) {
        self.push(record);
    }
}

/// An uninhabited type, for nodes without timers or disk writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Never {}

/// The change type of a node's disk.
pub type DiskChange<N> = <<N as Node>::Disk as Disk>::Change;

/// The inputs of a node.
pub type InputOf<N> = Input<<N as Node>::Message, <N as Node>::Timer>;

/// An input to a node. Inputs are a node's only source of information.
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
    /// A timer fires. It may be late, or may no longer be armed.
    Fired(T),
    /// A command from the application; only clients receive this.
    Command(Command),
    /// The result of [`Effects::read_clock`].
    Clock(Clock, Reading),
    /// The result of [`Effects::draw`]: a number below the requested bound.
    Drawn(u32),
}

/// A command from an application to its client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Acquires all of these locks or none. In a single step, the client must report either
    /// [`Granted`](super::LockEvent::Granted) or [`Refused`](super::LockEvent::Refused) for all of
    /// them.
    ///
    /// The set has more than one lock only if [`Protocol::takes_sets`](super::Protocol) is true.
    Acquire {
        /// The locks.
        locks: LockSet,
    },
    /// Releases this lock. The application no longer relies on it.
    Release {
        /// The lock.
        lock: LockId,
    },
}

/// A set of locks in their global order, with the requested mode.
///
/// Protocols send and persist these sets. For the default (exclusive) mode, the hash, encoding and
/// text are those of the locks alone.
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

/// A non-exclusive mode is encoded after the locks as two extra ids: 0, which no lock has, and the
/// number of the mode.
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
    /// Returns the same locks with this mode. Only locks with [modes](super::Sharing::Modes) are
    /// requested in a non-exclusive mode.
    #[must_use]
    pub fn in_mode(self, mode: Mode) -> Self {
        Self(self.0, mode)
    }

    /// Returns the requested mode.
    pub fn mode(&self) -> Mode {
        self.1
    }

    /// Returns the only lock in the set.
    ///
    /// # Panics
    ///
    /// Panics if the set has several locks, which happens only if
    /// [`Protocol::takes_sets`](super::Protocol) is true.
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
    /// Never jumps and advances at nearly the real rate. Its readings are meaningless on other
    /// nodes.
    Monotonic,
    /// The time of day, which can jump.
    Wall,
}

/// A clock reading, in nanoseconds.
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
    fn a_lock_set_encodes_its_mode_unless_it_is_exclusive() {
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
