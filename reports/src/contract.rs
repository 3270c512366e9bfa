//! The interface between a lock and the host that runs it.
//!
//! A lock is a set of nodes, and each node is a state machine: [`Node::step`] takes one [`Input`]
//! and produces an ordered list of [`Effects`]. A node has no other access to the network, clocks
//! or randomness. The same code therefore runs in the simulator, in the model checker and as a real
//! process.
//!
//! A [`Protocol`] is a configuration value that builds the nodes. Its *servers* store the locks.
//! Its *clients* talk to them on behalf of an [application](crate::application), which runs in the
//! client's process, issues [`Command`]s and receives [`LockEvent`]s. The resource that the lock
//! protects is on a *storage* node.
//!
//! # Time and randomness
//!
//! A node observes time through timers. Each timer runs on either the monotonic clock or the wall
//! clock; a wall-clock timer fires early if the clock jumps forward and late if it jumps back. For
//! randomness, a node gives a timer a range or requests a [random value](Effects::draw), and the
//! host samples it. A protocol that needs clock readings, for example to persist an absolute expiry
//! time, calls [`Effects::read_clock`] and receives [`Input::Clock`] as its next input. There is no
//! other way to read a clock.
//!
//! # What a host guarantees
//!
//! 1. A node takes one step at a time, and its effects are applied in order. After a `sync`, every
//!    earlier write is durable before any later effect leaves the node. A crash may occur between
//!    any two effects, in which case only the earlier ones take place.
//! 2. A resumed node receives its overdue timers in deadline order and its queued messages in
//!    arrival order, interleaved *arbitrarily*. A vote or grant may therefore arrive before the
//!    timer that invalidated it. Safety must not depend on the order of timers either, because the
//!    model checker does not preserve it.
//! 3. A restarted node is built by its [`Protocol`] solely from what remains on its [`Disk`]. Its
//!    first input is [`Input::Started`], with a new incarnation number.
//! 4. Arming an armed timer replaces it. Protocols must tolerate late and spurious firings: a host
//!    may deliver a timer that has just been disarmed or replaced.
//! 5. Check-then-act takes two steps. A pause may occur between an application's check that it
//!    holds the lock and its write.
//! 6. The results of [`Effects::read_clock`] and [`Effects::draw`] are the node's next inputs, in
//!    request order. A crash or a pause may occur before they are delivered.
//! 7. Datagrams may be lost, duplicated and reordered. On a simulated connection, messages arrive in
//!    order and once, possibly long after a partition, unless the connection [ends](Node::disconnected).
//!
//! # A complete example
//!
//! This minimal lock has one server, which grants the lock to the first client that requests it
//! until that client releases it. It declares no [promises](Protocol::promises), so it is tested
//! for the basic ones. A comparison also shows two flaws that those allow: a crashed owner keeps the
//! lock forever, and the server reuses tokens after a crash.
//!
//! ```
//! use locklab::prelude::*;
//!
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! enum Message {
//!     Acquire(LockId, Owner),
//!     Grant(LockId, Token),
//!     Release(LockId, Owner),
//! }
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
//! struct Server {
//!     /// The queue of each lock. Its first entry is the owner.
//!     queues: BTreeMap<LockId, Vec<Owner>>,
//!     last_token: Token,
//! }
//!
//! impl Server {
//!     fn owner(&self, lock: LockId) -> Option<Owner> {
//!         self.queues.get(&lock)?.first().copied()
//!     }
//!
//!     fn grant_to_first(&mut self, lock: LockId, fx: &mut Effects<Self>) {
//!         if let Some(owner) = self.owner(lock) {
//!             self.last_token = self.last_token.next();
//!             fx.send(owner.client, Message::Grant(lock, self.last_token));
//!         }
//!     }
//! }
//!
//! impl Node for Server {
//!     type Message = Message;
//!     type Timer = Never;
//!     type Disk = ();
//!
//!     fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
//!         let Input::Message { body, .. } = input else { return };
//!         match body {
//!             Message::Acquire(lock, owner) => {
//!                 let queue = self.queues.entry(lock).or_default();
//!                 queue.push(owner);
//!                 if queue.len() == 1 {
//!                     self.grant_to_first(lock, fx);
//!                 }
//!             }
//!             Message::Release(lock, owner) if self.owner(lock) == Some(owner) => {
//!                 self.queues.entry(lock).or_default().remove(0);
//!                 self.grant_to_first(lock, fx);
//!             }
//!             _ => {}
//!         }
//!     }
//! }
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug)]
//! struct Client {
//!     me: Owner,
//! }
//!
//! impl Node for Client {
//!     type Message = Message;
//!     type Timer = Never;
//!     type Disk = ();
//!
//!     fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
//!         match input {
//!             Input::Started(incarnation) => self.me.incarnation = incarnation,
//!             Input::Command(Command::Acquire { locks }) => {
//!                 fx.send(ServerId(1), Message::Acquire(locks.only(), self.me));
//!             }
//!             Input::Message { body: Message::Grant(lock, token), .. } => {
//!                 fx.notify(LockEvent::Granted { lock, token: Some(token) });
//!             }
//!             Input::Command(Command::Release { lock }) => {
//!                 fx.send(ServerId(1), Message::Release(lock, self.me));
//!                 fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
//!             }
//!             _ => {}
//!         }
//!     }
//! }
//!
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//! struct Toy;
//!
//! impl Protocol for Toy {
//!     type Message = Message;
//!     type Server = Server;
//!     type Client = Client;
//!
//!     fn name(&self) -> &'static str {
//!         "toy"
//!     }
//!
//!     fn server(&self, _: ServerId, _: &()) -> Server {
//!         Server::default()
//!     }
//!
//!     fn client(&self, id: ClientId, _: &()) -> Client {
//!         Client { me: Owner::first(id) }
//!     }
//!
//!     fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
//!         servers.live().filter_map(|(_, server)| server.owner(lock)).collect()
//!     }
//! }
//! ```

pub use locklab_contract::contract::{
    AgreementResult, Assumption, Clock, Codec, Command, Completion, Disconnect, DisconnectReason,
    Disk, DiskChange, Effects, Facts, Fencing, Guarantee, Input, InputOf, KeepAlive, LeaseEvent,
    LockEvent, LockSet, Mode, Never, Node, Opaque, OpaqueState, OperatorAct, Pace, Postcard,
    Promise, Promises, Protocol, Reading, Role, Semantics, Servers, Sharing, Side, SlotEvent, Span,
    Wire,
};
