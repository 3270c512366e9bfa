//! A system behind a trait object: the only code that is compiled per lock for simulation.
//!
//! A host only stores messages and timers and hands them back, so it does not need their types. The
//! values stay here and the host holds [handles](super::MessageHandle). Handles need no allocation
//! and a step is one virtual call, so the simulator is compiled once and runs as fast as a generic
//! one.

use super::handles::{ChangeHandle, MessageHandle, Slab, TimerHandle, TimerTable};
use super::pending::{HostInput, PendingEffect, PendingEffects};
use super::sink::EffectSink;
use super::{
    Buffers, ChangeOf, Isolation, Packet, PacketOf, System, SystemConfig, SystemTimer, TimerOf,
};
use crate::account::Account;
use crate::application::Workload;
use crate::contract::{
    AgreementResult, Disconnect, Effect, EffectList, Facts, Fencing, Input, KeepAlive, Mode,
    OperatorAct, Promise, Protocol, Role, Semantics, ServerView,
};
use crate::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId};
use crate::stable_hash::StableHasher;
use crate::storage::Storage;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

/// A type-erased [`System`], with the messages, timers and writes that its nodes have produced.
///
/// A node is identified by its id and, for timers, by its `slot`: its index in [`System::nodes`].
pub trait AnySystem: ServerView {
    /// See [`System::start`].
    fn start(&mut self, node: NodeId) -> Incarnation;

    /// Feeds an input to `hash`, hands it to a node, and appends the effects to `pending`; see [`System::step`].
    fn step(
        &mut self,
        node: NodeId,
        slot: usize,
        input: HostInput,
        hash: &mut StableHasher,
        pending: &mut PendingEffects,
    );

    /// See [`Account::is_up_to_date`]. It runs after nearly every server step, so it takes only one
    /// virtual call.
    fn is_accounted_for(&self, account: &Account, locks: u32) -> bool;

    /// See [`System::write`].
    fn write(&mut self, node: NodeId, change: ChangeHandle);

    /// See [`System::sync`].
    fn sync(&mut self, node: NodeId);

    /// See [`System::crash`].
    fn crash(&mut self, node: NodeId);

    /// See [`System::lose_unsynced`].
    fn lose_unsynced(&mut self, node: NodeId);

    /// See [`System::wipe`].
    fn wipe(&mut self, node: NodeId);

    /// See [`System::closed_connections`].
    fn closed_connections(&mut self, node: NodeId) -> Vec<(NodeId, MessageHandle)>;

    /// See [`System::uses_disk`].
    fn uses_disk(&self, _: NodeId) -> bool {
        true
    }

    /// See [`System::storage`].
    fn storage(&self) -> Option<&Storage> {
        None
    }

    /// See [`System::operated`].
    fn operated(&mut self, node: NodeId, act: OperatorAct) -> Vec<(NodeId, MessageHandle)>;

    /// Returns a message for debug output.
    fn message(&self, message: &MessageHandle) -> &dyn Debug;

    /// See [`Protocol::is_renewal`].
    fn is_renewal(&self, message: &MessageHandle) -> bool;

    /// See [`Protocol::is_heartbeat`].
    fn is_heartbeat(&self, _: &MessageHandle) -> bool {
        false
    }

    /// See [`Protocol::needs_connections`].
    fn needs_connections(&self) -> bool;

    /// See [`Protocol::connection`].
    fn connection(&self, message: &MessageHandle) -> u64;

    /// See [`System::keep_alive`].
    fn keep_alive(&self, node: NodeId) -> Option<KeepAlive>;

    /// Returns the notice that a connection has ended, as a message.
    fn disconnect(&mut self, end: Disconnect) -> MessageHandle;

    /// See [`Protocol::imitates_sockets`].
    fn imitates_sockets(&self) -> bool {
        false
    }

    /// See [`Protocol::ordering`].
    fn ordering(&self, _: &MessageHandle) -> Option<u64> {
        None
    }

    /// See [`Protocol::refusal`].
    fn refusal(&mut self, _: &MessageHandle) -> Option<MessageHandle> {
        None
    }

    /// Returns true if two messages are equal.
    fn are_equal(&self, one: &MessageHandle, other: &MessageHandle) -> bool;

    /// Returns a second copy of a message.
    fn duplicate(&mut self, message: &MessageHandle) -> MessageHandle;

    /// Drops a message that will never be delivered.
    fn discard_message(&mut self, message: MessageHandle);

    /// Drops a write that will never be made.
    fn discard_change(&mut self, change: ChangeHandle);

    /// Returns a timer for debug output.
    fn timer(&self, slot: usize, timer: TimerHandle) -> &dyn Debug;

    /// Compares two timers of a node by their values.
    fn compare_timers(&self, slot: usize, a: TimerHandle, b: TimerHandle) -> std::cmp::Ordering;

    /// Drops a node's unused timers. Their handles may be reused.
    fn forget_timers(&mut self, slot: usize, is_used: &dyn Fn(TimerHandle) -> bool);

    /// Feeds a message to a hasher.
    fn hash_message(&self, message: &MessageHandle, hasher: &mut dyn Hasher);

    /// Feeds the states and disks of all nodes to a hasher.
    fn hash_nodes(&self, hasher: &mut dyn Hasher);

    /// Feeds the state of a running server to a hasher.
    fn hash_server(&self, _: ServerId, _: &mut dyn Hasher) {}

    /// Returns the number of stored messages and writes.
    fn kept(&self) -> usize;

    /// See [`Protocol::promises`].
    fn promises(&self) -> Vec<Promise> {
        Vec::new()
    }

    /// Returns one of the `held` locks that a client would still trust after an isolation, given its
    /// timers with their remaining times. The client itself does not change.
    fn kept_lock(
        &self,
        _: ClientId,
        _timers: &[(TimerHandle, Duration)],
        _held: Vec<LockId>,
        _: Isolation,
    ) -> Option<LockId> {
        None
    }
}

/// Builds systems for a protocol. Generic code is compiled in the crate that names its types, with
/// that crate's optimisation level: see [`CompiledFamily`](crate::family::CompiledFamily).
pub trait SystemBuilder: Send + Sync {
    /// Builds a system with all nodes down; see [`SystemConfig`].
    fn build(
        &self,
        clients: usize,
        workload: Arc<Workload>,
        fencing: Fencing,
    ) -> Box<dyn AnySystem>;
}

impl<P: Protocol> SystemBuilder for P {
    fn build(
        &self,
        clients: usize,
        workload: Arc<Workload>,
        fencing: Fencing,
    ) -> Box<dyn AnySystem> {
        let config = SystemConfig { protocol: self.clone(), clients, workload, fencing };
        let mut timers = Vec::new();
        timers.resize_with(self.servers() + clients + 1, TimerTable::new);
        Box::new(TypedSystem {
            system: System::new(&config),
            config,
            buffers: Buffers::default(),
            messages: Slab::new(),
            changes: Slab::new(),
            timers,
        })
    }
}

/// A system, with the values that its handles refer to.
struct TypedSystem<P: Protocol> {
    config: SystemConfig<P>,
    system: System<P>,
    buffers: Buffers<P>,
    messages: Slab<PacketOf<P>>,
    changes: Slab<ChangeOf<P>>,
    /// The timers of each node, indexed by slot.
    timers: Vec<TimerTable<TimerOf<P>>>,
}

#[inline]
fn keep<M>(messages: &mut Slab<Packet<M>>, message: Packet<M>) -> MessageHandle {
    MessageHandle { of_lock: matches!(message, Packet::Lock(_)), index: messages.insert(message) }
}

/// Stores the values in one node's effects, and queues the effects with handles in their place.
struct HandleSink<'a, P: Protocol> {
    messages: &'a mut Slab<PacketOf<P>>,
    changes: &'a mut Slab<ChangeOf<P>>,
    timers: &'a mut TimerTable<TimerOf<P>>,
    pending: &'a mut PendingEffects,
}

impl<P: Protocol> EffectSink<P> for HandleSink<'_, P> {
    fn take<M, T, C>(
        &mut self,
        effects: &mut EffectList<M, T, C>,
        packet: impl Fn(M) -> PacketOf<P>,
        timer: impl Fn(T) -> TimerOf<P>,
        change: impl Fn(C) -> ChangeOf<P>,
    ) {
        for effect in effects.drain() {
            self.pending.effects.push_back(match effect {
                Effect::Send { to, body } => {
                    PendingEffect::Send(to, keep(self.messages, packet(body)))
                }
                Effect::Arm { timer: own, clock, when } => {
                    PendingEffect::Arm(self.timers.handle(timer(own)), clock, when)
                }
                Effect::Disarm(own) => PendingEffect::Disarm(self.timers.handle(timer(own))),
                Effect::Write(own) => {
                    PendingEffect::Write(ChangeHandle(self.changes.insert(change(own))))
                }
                Effect::Sync => PendingEffect::Sync,
                Effect::Close(peer, connection) => PendingEffect::Close(peer, connection),
                Effect::ReadClock(clock) => PendingEffect::ReadClock(clock),
                Effect::Draw(choices) => PendingEffect::Draw(choices),
                Effect::Notify(event) => {
                    self.pending.events.push_back(event);
                    PendingEffect::Notify
                }
            });
        }
    }
}

impl<P: Protocol> TypedSystem<P> {
    fn keep_all(&mut self, sent: Vec<(NodeId, PacketOf<P>)>) -> Vec<(NodeId, MessageHandle)> {
        let mut handles = Vec::new();
        for (to, body) in sent {
            handles.push((to, keep(&mut self.messages, body)));
        }
        handles
    }
}

impl<P: Protocol> AnySystem for TypedSystem<P> {
    fn start(&mut self, node: NodeId) -> Incarnation {
        self.system.start(node, &self.config)
    }

    fn step(
        &mut self,
        node: NodeId,
        slot: usize,
        input: HostInput,
        hash: &mut StableHasher,
        pending: &mut PendingEffects,
    ) {
        let Self { system, buffers, messages, changes, timers, .. } = self;
        let timers = &mut timers[slot];
        let input = match input {
            HostInput::Started(incarnation) => Input::Started(incarnation),
            HostInput::Message(from, body) => {
                Input::Message { from, body: messages.remove(body.index) }
            }
            HostInput::Fired(timer) => Input::Fired(timers.get(timer).clone()),
            HostInput::Clock(clock, reading) => Input::Clock(clock, reading),
            HostInput::Drawn(drawn) => Input::Drawn(drawn),
        };
        input.hash(hash);
        system.step_into(
            node,
            input,
            buffers,
            &mut HandleSink::<P> { messages, changes, timers, pending },
        );
    }

    fn is_accounted_for(&self, account: &Account, locks: u32) -> bool {
        account.is_up_to_date(self, locks)
    }

    fn write(&mut self, node: NodeId, change: ChangeHandle) {
        self.system.write(node, self.changes.remove(change.0));
    }

    fn sync(&mut self, node: NodeId) {
        self.system.sync(node);
    }

    fn crash(&mut self, node: NodeId) {
        // A step that panics leaves its effects in the buffers.
        self.buffers = Buffers::default();
        self.system.crash(node);
    }

    fn lose_unsynced(&mut self, node: NodeId) {
        self.system.lose_unsynced(node);
    }

    fn wipe(&mut self, node: NodeId) {
        self.system.wipe(node);
    }

    fn closed_connections(&mut self, node: NodeId) -> Vec<(NodeId, MessageHandle)> {
        self.keep_all(self.system.closed_connections(node))
    }

    fn uses_disk(&self, node: NodeId) -> bool {
        self.system.uses_disk(node)
    }

    fn operated(&mut self, node: NodeId, act: OperatorAct) -> Vec<(NodeId, MessageHandle)> {
        self.keep_all(self.system.operated(node, act))
    }

    fn message(&self, message: &MessageHandle) -> &dyn Debug {
        self.messages.get(message.index)
    }

    fn is_renewal(&self, message: &MessageHandle) -> bool {
        match self.messages.get(message.index) {
            Packet::Lock(message) => self.config.protocol.is_renewal(message),
            Packet::Storage(_) | Packet::Disconnected(_) => false,
        }
    }

    fn is_heartbeat(&self, message: &MessageHandle) -> bool {
        match self.messages.get(message.index) {
            Packet::Lock(message) => self.config.protocol.is_heartbeat(message),
            Packet::Storage(_) | Packet::Disconnected(_) => false,
        }
    }

    fn needs_connections(&self) -> bool {
        self.config.protocol.needs_connections()
    }

    fn connection(&self, message: &MessageHandle) -> u64 {
        let Packet::Lock(message) = self.messages.get(message.index) else { return 0 };
        self.config.protocol.connection(message)
    }

    fn keep_alive(&self, node: NodeId) -> Option<KeepAlive> {
        self.system.keep_alive(node)
    }

    fn disconnect(&mut self, end: Disconnect) -> MessageHandle {
        keep(&mut self.messages, Packet::Disconnected(end))
    }

    fn imitates_sockets(&self) -> bool {
        self.config.protocol.imitates_sockets()
    }

    fn ordering(&self, message: &MessageHandle) -> Option<u64> {
        match self.messages.get(message.index) {
            Packet::Lock(message) => self.config.protocol.ordering(message),
            Packet::Storage(_) | Packet::Disconnected(_) => None,
        }
    }

    fn refusal(&mut self, request: &MessageHandle) -> Option<MessageHandle> {
        let Packet::Lock(request) = self.messages.get(request.index) else { return None };
        let refusal = self.config.protocol.refusal(request)?;
        Some(keep(&mut self.messages, Packet::Lock(refusal)))
    }

    fn are_equal(&self, one: &MessageHandle, other: &MessageHandle) -> bool {
        self.messages.get(one.index) == self.messages.get(other.index)
    }

    fn duplicate(&mut self, message: &MessageHandle) -> MessageHandle {
        let copy = self.messages.get(message.index).clone();
        keep(&mut self.messages, copy)
    }

    fn discard_message(&mut self, message: MessageHandle) {
        self.messages.remove(message.index);
    }

    fn discard_change(&mut self, change: ChangeHandle) {
        self.changes.remove(change.0);
    }

    fn timer(&self, slot: usize, timer: TimerHandle) -> &dyn Debug {
        self.timers[slot].get(timer)
    }

    fn compare_timers(&self, slot: usize, a: TimerHandle, b: TimerHandle) -> std::cmp::Ordering {
        self.timers[slot].get(a).cmp(self.timers[slot].get(b))
    }

    fn forget_timers(&mut self, slot: usize, is_used: &dyn Fn(TimerHandle) -> bool) {
        self.timers[slot].retain(is_used);
    }

    fn hash_message(&self, message: &MessageHandle, mut hasher: &mut dyn Hasher) {
        self.messages.get(message.index).hash(&mut hasher);
    }

    fn hash_nodes(&self, mut hasher: &mut dyn Hasher) {
        self.system.hash(&mut hasher);
    }

    fn storage(&self) -> Option<&Storage> {
        self.system.storage()
    }

    fn hash_server(&self, id: ServerId, mut hasher: &mut dyn Hasher) {
        self.system.servers().get(id).hash(&mut hasher);
    }

    fn kept(&self) -> usize {
        self.messages.count() + self.changes.count()
    }

    fn promises(&self) -> Vec<Promise> {
        self.config.protocol.promises()
    }

    fn kept_lock(
        &self,
        client: ClientId,
        timers: &[(TimerHandle, Duration)],
        held: Vec<LockId>,
        isolation: Isolation,
    ) -> Option<LockId> {
        let table = &self.timers[self.system.servers.len() + client.index()];
        let timers = timers.iter().filter_map(|(timer, due)| match table.get(*timer) {
            SystemTimer::Client(timer) => Some((timer.clone(), *due)),
            _ => None,
        });
        let client = self.system.clients[client.index()].node()?.client().clone();
        isolation.kept_lock(client, timers.collect(), held)
    }
}

impl<P: Protocol> ServerView for TypedSystem<P> {
    fn servers(&self) -> usize {
        self.config.protocol.servers()
    }

    fn semantics(&self) -> Semantics {
        self.config.protocol.semantics()
    }

    fn has_account(&self) -> bool {
        self.config.protocol.has_account(self.system.servers())
    }

    fn owners(&self, lock: LockId) -> Vec<Owner> {
        self.config.protocol.owners(self.system.servers(), lock)
    }

    fn mode(&self, lock: LockId, owner: Owner) -> Mode {
        self.config.protocol.mode(self.system.servers(), lock, owner)
    }

    fn agreement(&self, stepped: ServerId, facts: &mut Facts) -> AgreementResult {
        self.config.protocol.agreement(self.system.servers(), stepped, facts)
    }

    fn in_role(&self, role: Role) -> Vec<ServerId> {
        self.config.protocol.in_role(role, self.system.servers())
    }

    fn sessions(&self) -> Vec<(ClientId, u64)> {
        self.config.protocol.sessions(self.system.servers())
    }

    fn configured_lease(&self) -> Option<Duration> {
        self.config.protocol.configured_lease()
    }
}
