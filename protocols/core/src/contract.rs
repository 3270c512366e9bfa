//! The contract between a lock and whatever runs it.
//!
//! A lock is a set of nodes, and a node is a value with one transition: [`Node::step`] takes one
//! [`Input`] and leaves an ordered list of [`Effect`]s. Nothing else goes in or out: no socket, no
//! clock, no random number. The same node therefore runs in a simulator, in a model checker and
//! on a real network, and what one of them finds is true of the code that the others run.
//!
//! A [`Protocol`] is a configuration value that builds the nodes. Its *servers* keep the locks;
//! its *clients* speak to them on behalf of an [application](crate::application), which lives in
//! the client's process, hears [`LockEvent`]s and gives [`Command`]s. The resource that the lock
//! guards lives on a [storage](crate::storage) node. [`System`](crate::system::System) puts all of
//! them together.
//!
//! # Time and chance
//!
//! A node learns of time only by its timers. It says which of its clocks a timer runs on: the
//! monotonic one, or the wall clock, on which a timer fires early when the clock jumps forward
//! and late when it jumps back. Chance enters as the range of a timer, or as a
//! [draw](Effects::draw), and the host samples it. A protocol that must compare readings (an
//! absolute expiry that it writes to disk, say) asks with [`Effects::read_clock`] and hears
//! [`Input::Clock`] next; there is no other way to read a clock.
//!
//! # Duties of a host
//!
//! 1. One step at a time. The effects of a step are applied in their order. After a `sync`, every
//!    earlier write is durable before any later effect leaves the node. A crash may fall between
//!    any two effects: those before it happened, those after it did not.
//! 2. A node that stood still is handed what came meanwhile: the timers in the order in which they
//!    fell due, the messages in the order in which they came, and both mixed in *any* way. Votes or
//!    a grant may so come before the timer that ended their validity long ago. Nor may a protocol
//!    depend on the order of the timers for its safety: the model checker does not grant it.
//! 3. A restarted node is built by its [`Protocol`] from what is left of its [`Disk`], and from
//!    nothing else. Its first input is [`Input::Started`], with an incarnation that this node
//!    never had before.
//! 4. Arming a timer that is armed replaces it. A late fire is harmless, and so is a spurious
//!    one: a host may deliver a timer that has just been disarmed or replaced.
//! 5. Check, then act, is two steps: between an application's check that it still holds the lock
//!    and its write leaving the process, a pause may fall.
//! 6. The answers to [`Effects::read_clock`] and [`Effects::draw`] are the very next inputs of
//!    the node, in the order of the questions. A crash may fall before them, a pause too.
//!
//! # A whole lock
//!
//! The smallest lock that is one: a server that grants it to the first client that asks, until
//! that client returns it. It is no good (a dead owner keeps it for ever; it repeats its tokens
//! after a crash), and the suite says so.
//!
//! ```
//! use locklab_core::prelude::*;
//!
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! struct Toy;
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! enum Message { Ask(LockId, Owner), Grant(LockId, Token), Return(LockId, Owner) }
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
//! struct Server { owners: BTreeMap<LockId, Owner>, waiting: Vec<(LockId, Owner)>, grants: Token }
//! #[derive(Clone, PartialEq, Eq, Hash, Debug)]
//! struct Client { me: Owner }
//!
//! impl Node for Server {
//!     type Message = Message; type Timer = Never; type Disk = ();
//!     fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
//!         match input {
//!             Input::Message { body: Message::Ask(lock, owner), .. } => self.waiting.push((lock, owner)),
//!             Input::Message { body: Message::Return(lock, owner), .. } =>
//!                 if self.owners.get(&lock) == Some(&owner) { self.owners.remove(&lock); },
//!             _ => {}
//!         }
//!         let (free, waiting) = self.waiting.drain(..).partition(|(lock, _)| !self.owners.contains_key(lock));
//!         self.waiting = waiting;
//!         for (lock, owner) in Vec::<(LockId, Owner)>::into_iter(free) {
//!             if self.owners.contains_key(&lock) { self.waiting.push((lock, owner)); continue; }
//!             self.owners.insert(lock, owner);
//!             self.grants = self.grants.next();
//!             fx.send(owner.client, Message::Grant(lock, self.grants));
//!         }
//!     }
//! }
//! impl Node for Client {
//!     type Message = Message; type Timer = Never; type Disk = ();
//!     fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
//!         match input {
//!             Input::Started(incarnation) => self.me.incarnation = incarnation,
//!             Input::Command(Command::Acquire { locks }) => fx.send(ServerId(1), Message::Ask(locks.only(), self.me)),
//!             Input::Command(Command::Release { lock }) => {
//!                 fx.send(ServerId(1), Message::Return(lock, self.me));
//!                 fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
//!             }
//!             Input::Message { body: Message::Grant(lock, token), .. } =>
//!                 fx.notify(LockEvent::Granted { lock, token: Some(token) }),
//!             _ => {}
//!         }
//!     }
//! }
//! impl Protocol for Toy {
//!     type Message = Message; type Server = Server; type Client = Client;
//!     fn name(&self) -> &'static str { "toy" }
//!     fn server(&self, _: ServerId, _: &()) -> Server { Server::default() }
//!     fn client(&self, id: ClientId, _: &()) -> Client { Client { me: Owner::first(id) } }
//!     fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
//!         servers.live().filter_map(|(_, server)| server.owners.get(&lock).copied()).collect()
//!     }
//! }
//! ```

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
mod portable;
mod promise;
mod protocol;
#[cfg(test)]
pub(crate) mod scripted;
mod server_view;
mod session_event;

pub use effects::{Effect, EffectList, Effects, Span, TimerExpiry};
pub(crate) use erased::TypedServers;
pub use erased::{EncodedValue, Erased, ErasedChange, ErasedDisk, ErasedNode, Side, Value};
pub use event::{
    Completion, Doubt, Event, HostEvent, LeaseEvent, LockAttempt, LockEvent, Milestone,
    Observation, QueueEntry, SlotEvent, StorageEvent, Trigger, WorkEvent,
};
pub use facts::{FactKey, Facts};
pub use fencing::Fencing;
pub use guarantee::Guarantee;
pub(crate) use guarantee::with_guarantees;
pub use machine::Machine;
pub use mode::{Mode, Sharing};
pub use no_server::NoServer;
pub use node::{
    Clock, Command, Disk, DiskChange, Input, InputOf, LockSet, Never, Node, OperatorAct, Reading,
};
pub use portable::{Portable, Serializable};
pub use promise::{Assumption, Pace, Promise};
pub use protocol::{
    AGED, AGED_LOCKS, AgreementResult, Protocol, Role, Semantics, ServerStates, Servers,
};
pub use server_view::ServerView;
pub use session_event::SessionEvent;
