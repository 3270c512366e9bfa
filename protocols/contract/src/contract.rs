//! The interface between a lock and the host that runs it.
//!
//! A lock is a set of nodes, and each node is a state machine: [`Node::step`] takes one [`Input`]
//! and produces an ordered list of [`Effect`]s. A node has no other access to the network, clocks
//! or randomness. The same code therefore runs in the simulator, in the model checker and as a real
//! process.
//!
//! A [`Protocol`] is a configuration value that builds the nodes. Its *servers* store the locks.
//! Its *clients* talk to them on behalf of an [application](crate::application), which runs in the
//! client's process, issues [`Command`]s and receives [`LockEvent`]s. The resource that the lock
//! protects is on a [storage](crate::storage) node. [`System`](crate::system::System) combines them
//! all.
//!
//! The documentation of `locklab::contract` lists what a host guarantees, and has a complete lock.
//!
//! # Design
//!
//! When only a process dies, its machine closes its connections; a machine that loses power does
//! not. Each host delivers `Node::closed_connections` in the first case. Likewise, a client's node
//! describes what an operator would send to end its session or delete its lock (`Node::operated`),
//! and the host delivers that regardless of link faults.
//!
//! All locks share one mode compatibility table, that of the VMS lock manager. An application
//! announces its mode separately from the acquire, so the events and messages of a plain lock do
//! not mention modes.

mod connection;
mod default_promises;
mod effects;
mod erased;
mod event;
mod facts;
mod fencing;
mod guarantee;
mod machine;
mod mode;
mod no_server;
mod node;
mod opaque;
mod portable;
mod promise;
mod protocol;
#[cfg(test)]
pub(crate) mod scripted;
mod server_view;
mod session_event;
pub mod specification;
mod wire;

pub use connection::{Disconnect, DisconnectReason, KeepAlive};
pub use default_promises::Promises;
pub use effects::{Effect, EffectList, Effects, Span, TimerExpiry};
pub(crate) use erased::TypedServers;
pub use erased::{
    DecodeError, EncodedValue, Erased, ErasedChange, ErasedDisk, ErasedNode, Side, Value,
};
pub use event::{
    Completion, Doubt, Event, HostEvent, LeaseEvent, LockAttempt, LockEvent, Milestone,
    Observation, QueueEntry, SlotEvent, StorageEvent, Trigger, WorkEvent,
};
pub use facts::{FactKey, Facts};
pub use fencing::Fencing;
pub use guarantee::Guarantee;
pub use machine::Machine;
pub use mode::{Mode, Sharing};
pub use no_server::NoServer;
pub use node::{
    Clock, Command, Disk, DiskChange, Input, InputOf, LockSet, Never, Node, OperatorAct, Reading,
};
pub use opaque::{Opaque, OpaqueState, forgo_node_copies};
pub use portable::{Portable, Serializable};
pub use promise::{Assumption, Pace, Promise};
pub use protocol::{
    AGED, AGED_LOCKS, AgreementResult, Protocol, Role, Semantics, ServerStates, Servers,
};
pub use server_view::ServerView;
pub use session_event::SessionEvent;
pub use wire::{Codec, Postcard, Wire};
