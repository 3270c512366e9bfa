//! The states and steps of the theorem's model.

use super::client::{Client, LOCK};
use super::view::{Status, view};
use super::{FencingModel, Premise};
use locklab_contract::contract::{
    Effect, Effects, Event, Fencing, Input, InputOf, LockEvent, Machine, Node, StorageEvent,
};
use locklab_contract::id::{ClientId, Incarnation, NodeId, Token, Version};
use locklab_contract::storage::{
    Request, Resource, Storage, StorageMessage, StorageOperation, StorageReply,
};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// The history of one grant, as the proof describes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct GrantRecord {
    /// Its token.
    pub token: u64,
    /// The versions that the storage has served to its read, as a bit set.
    pub served: u64,
    /// The versions on which its holder has based a write request, as a bit set.
    pub requested: u64,
    /// Whether the storage has applied its write.
    pub applied: bool,
}

/// A state in the terms of `proofs/fencing.smt2`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Abstraction {
    /// The last token that the lock has granted.
    pub issued: u64,
    /// The highest token that the storage has accepted.
    pub fence: u64,
    /// The version of the resource.
    pub version: u64,
    /// Whether an update has been lost.
    pub lost: bool,
    /// All grants so far, in order.
    pub grants: Vec<GrantRecord>,
}

/// A message in flight, with the index of the grant that it belongs to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) message: StorageMessage,
    pub(super) grant: usize,
    /// For a request: how the storage would treat it now, and after a power failure.
    pub(super) status: [Status; 2],
}

/// Where a message is kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Client(usize),
    Straggler(usize),
}

/// The outcome of a delivered request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    Replied,
    ReplyLost,
    /// The reply becomes a straggler.
    ReplyLate,
    /// The storage crashes after this many effects, and restarts.
    Crash {
        after: usize,
        power: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Grant { client: usize, repeats: bool },
    Fire(usize),
    NotifyLoss(usize),
    CrashClient(usize),
    CrashStorage { power: bool },
    Deliver(Source, Fate),
    Drop(usize),
}

/// A step of the theorem's model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FencingAction {
    pub(super) step: Step,
    /// True if a copy of the request that the client stops sending stays in flight.
    pub(super) leaves_copy: bool,
}

/// A state of the theorem's model. States are equal if they differ only by the names of clients
/// and by an order-preserving renumbering of tokens and versions.
#[derive(Clone, Debug)]
pub struct FencingState {
    pub(super) clients: Vec<Arc<Client>>,
    /// The request that each client is retransmitting.
    pub(super) requests: Vec<Option<Sent>>,
    pub(super) stragglers: Vec<Sent>,
    storage: Arc<Machine<Storage>>,
    /// The storage as it would restart after a power failure.
    pub(super) durable: Arc<Storage>,
    pub(super) grants: Vec<GrantRecord>,
    /// The highest version in any reply.
    pub(super) revealed: Version,
    /// The highest token of an accepted request.
    pub(super) accepted: Token,
    /// The reply of the last step, for stories.
    pub(super) reply: Option<StorageReply>,
    pub(super) violation: Option<String>,
    view: Vec<u64>,
}

impl PartialEq for FencingState {
    fn eq(&self, other: &Self) -> bool {
        self.view == other.view
    }
}

impl Hash for FencingState {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.view.hash(state);
    }
}

/// Returns a version as a bit. Breadth-first search reaches every state with far fewer than 64.
fn bit(version: Version) -> u64 {
    1 << version.0.min(63)
}

impl FencingModel {
    fn fencing(&self) -> Fencing {
        match self.omitted {
            Some(Premise::FencedReads) => Fencing::Writes,
            _ => Fencing::ReadsAndWrites,
        }
    }
}

impl FencingState {
    pub(super) fn new(model: &FencingModel) -> Self {
        let mut storage = Machine::default();
        storage.start(|disk| Storage::new(model.fencing(), disk));
        let client = |index| Arc::new(Client::start(ClientId::at(index), Incarnation(1)));
        let mut state = Self {
            clients: (0..model.clients).map(client).collect(),
            requests: vec![None; model.clients],
            stragglers: Vec::new(),
            durable: Arc::new(Storage::new(model.fencing(), &storage.disk())),
            storage: Arc::new(storage),
            grants: Vec::new(),
            revealed: Version::default(),
            accepted: Token::default(),
            reply: None,
            violation: None,
            view: Vec::new(),
        };
        state.view = view(&state);
        state
    }

    /// Returns the state in the terms of the proof.
    pub fn abstraction(&self) -> Abstraction {
        let Resource { version, newest } = self.resource();
        let (lost, grants) = (self.violation.is_some(), self.grants.clone());
        Abstraction { issued: self.issued(), fence: newest.0, version: version.0, lost, grants }
    }

    pub(super) fn issued(&self) -> u64 {
        self.grants.last().map_or(0, |grant| grant.token)
    }

    fn running(&self) -> &Storage {
        self.storage.node().expect("the storage restarts within the step in which it crashes")
    }

    pub(super) fn resource(&self) -> Resource {
        self.running().resource(LOCK)
    }

    pub(super) fn sent(&self, source: Source) -> Option<Sent> {
        match source {
            Source::Client(client) => self.requests[client],
            Source::Straggler(index) => self.stragglers.get(index).copied(),
        }
    }

    pub(super) fn actions(&self, model: &FencingModel, actions: &mut Vec<FencingAction>) {
        let has_room = self.stragglers.len() < model.stragglers;
        let mut add = |step, may_leave_copy: bool| {
            actions.push(FencingAction { step, leaves_copy: false });
            if may_leave_copy && has_room {
                actions.push(FencingAction { step, leaves_copy: true });
            }
        };
        for (index, client) in self.clients.iter().enumerate() {
            if client.grant.is_none() {
                add(Step::Grant { client: index, repeats: false }, false);
                if model.omitted == Some(Premise::IncreasingTokens) && self.issued() > 0 {
                    add(Step::Grant { client: index, repeats: true }, false);
                }
            } else {
                add(Step::NotifyLoss(index), client.request.is_some());
            }
            if client.timer.is_some() {
                add(Step::Fire(index), false);
            }
            add(Step::CrashClient(index), client.request.is_some());
        }
        let clients = (0..self.clients.len()).map(Source::Client);
        for source in clients.chain((0..self.stragglers.len()).map(Source::Straggler)) {
            let Some(sent) = self.sent(source) else { continue };
            add(Step::Deliver(source, Fate::Replied), matches!(source, Source::Client(_)));
            if let Source::Straggler(index) = source {
                add(Step::Drop(index), false);
            }
            if has_room && matches!(sent.message, StorageMessage::Request(_)) {
                add(Step::Deliver(source, Fate::ReplyLate), false);
            }
            if let Status::New { disk_effects } = sent.status[0] {
                add(Step::Deliver(source, Fate::ReplyLost), false);
                for after in 1..=usize::from(disk_effects) {
                    add(Step::Deliver(source, Fate::Crash { after, power: false }), false);
                    add(Step::Deliver(source, Fate::Crash { after, power: true }), false);
                }
            }
        }
        add(Step::CrashStorage { power: false }, false);
        add(Step::CrashStorage { power: true }, false);
    }

    pub(super) fn after(&self, model: &FencingModel, action: FencingAction) -> Option<Self> {
        let mut next = Self { reply: None, ..self.clone() };
        match action.step {
            Step::Grant { client, repeats } => {
                let token = next.issued() + u64::from(!repeats);
                let grant = next.grants.len();
                next.grants.push(GrantRecord { token, ..GrantRecord::default() });
                next.client(client).acquire(grant, Token(token));
            }
            Step::Fire(client) => next.client(client).fire(),
            Step::NotifyLoss(client) => next.client(client).notify(LockEvent::Lost { lock: LOCK }),
            Step::CrashClient(client) => next.client(client).restart(),
            Step::CrashStorage { power } => next.restart_storage(model, power),
            Step::Deliver(source, fate) => next.deliver(model, self.sent(source)?, fate),
            Step::Drop(index) => _ = next.stragglers.remove(index),
        }
        next.collect_requests(action.leaves_copy);
        if !Arc::ptr_eq(&next.storage, &self.storage) {
            next.after_storage_step(model);
        }
        next.view = view(&next);
        Some(next)
    }

    fn client(&mut self, index: usize) -> &mut Client {
        Arc::make_mut(&mut self.clients[index])
    }

    fn status(&self, message: StorageMessage) -> [Status; 2] {
        [Status::of(self.running(), message), Status::of(&self.durable, message)]
    }

    /// Brings the requests in flight up to date with what the clients are sending.
    fn collect_requests(&mut self, leaves_copy: bool) {
        for index in 0..self.clients.len() {
            let client = &self.clients[index];
            let (message, grant) = (client.request.map(StorageMessage::Request), client.grant);
            if message == self.requests[index].map(|sent| sent.message) {
                continue;
            }
            let sent = |(message, grant)| Sent { message, grant, status: self.status(message) };
            let new = message.zip(grant).map(sent);
            let old = std::mem::replace(&mut self.requests[index], new);
            self.stragglers.extend(old.filter(|_| leaves_copy));
            if let Some(Sent { message: StorageMessage::Request(request), grant, .. }) = new
                && let StorageOperation::Write { based_on } = request.operation
            {
                self.grants[grant].requested |= bit(based_on);
            }
        }
    }

    fn after_storage_step(&mut self, model: &FencingModel) {
        let mut disk = Machine::clone(&self.storage);
        disk.lose_unsynced();
        self.durable = Arc::new(Storage::new(model.fencing(), &disk.disk()));
        let (mut requests, mut stragglers) = (self.requests.clone(), self.stragglers.clone());
        for sent in requests.iter_mut().flatten().chain(&mut stragglers) {
            sent.status = self.status(sent.message);
        }
        (self.requests, self.stragglers) = (requests, stragglers);
        let (version, revealed) = (self.resource().version.0, self.revealed.0);
        if version < revealed {
            self.violation.get_or_insert(format!(
                "the storage has lost version {revealed}, which it had acknowledged"
            ));
        }
    }

    fn restart_storage(&mut self, model: &FencingModel, power: bool) {
        let machine = Arc::make_mut(&mut self.storage);
        machine.crash();
        if power {
            machine.lose_unsynced();
        }
        let incarnation = machine.start(|disk| Storage::new(model.fencing(), disk));
        if model.omitted != Some(Premise::SyncOnRestart) {
            self.step_storage(model, Input::Started(incarnation), usize::MAX);
        }
    }

    /// Steps the storage and applies up to `limit` effects. Returns the event of the whole step,
    /// and the reply if it was sent.
    fn step_storage(
        &mut self,
        model: &FencingModel,
        input: InputOf<Storage>,
        limit: usize,
    ) -> (Option<StorageEvent>, Option<StorageMessage>) {
        let machine = Arc::make_mut(&mut self.storage);
        let mut effects = Effects::<Storage>::default();
        if let Some(storage) = machine.node_mut() {
            storage.step(input, &mut effects);
        }
        let event = effects.as_slice().iter().find_map(|effect| match effect {
            Effect::Notify(Event::Storage(event)) => Some(*event),
            _ => None,
        });
        let forgets = model.omitted == Some(Premise::DurableFence)
            && matches!(event, Some(StorageEvent::Read { .. }));
        let mut reply = None;
        for effect in effects.drain().take(limit) {
            match effect {
                Effect::Write(change) if !forgets => machine.write(change),
                Effect::Sync => machine.sync(),
                Effect::Send { body, .. } => reply = Some(body),
                _ => {}
            }
        }
        (event, reply)
    }

    fn deliver(&mut self, model: &FencingModel, sent: Sent, fate: Fate) {
        let request = match sent.message {
            StorageMessage::Request(request) => request,
            StorageMessage::Reply { owner, .. } => {
                return self.client(owner.client.index()).receive(sent.message);
            }
        };
        let (before, client) = (self.resource(), request.owner.client);
        let input = Input::Message { from: NodeId::Client(client), body: sent.message };
        let limit = if let Fate::Crash { after, .. } = fate { after } else { usize::MAX };
        let (event, reply) = self.step_storage(model, input, limit);
        if let Fate::Crash { power, .. } = fate {
            self.restart_storage(model, power);
        }
        if let Some(event) = event.filter(|_| reply.is_some() || self.resource() != before) {
            self.executed(model, request, sent.grant, event, before);
        }
        let Some(message @ StorageMessage::Reply { reply, .. }) = reply else { return };
        self.reply = Some(reply);
        if let StorageReply::Value(version) | StorageReply::Written(version) = reply {
            self.revealed = self.revealed.max(version);
        }
        match fate {
            Fate::Replied => self.client(client.index()).receive(message),
            Fate::ReplyLate => {
                self.stragglers.push(Sent { message, status: self.status(message), ..sent });
            }
            Fate::ReplyLost | Fate::Crash { .. } => {}
        }
    }

    /// Records and checks a request that took effect. Its fields are taken as the client sent them.
    fn executed(
        &mut self,
        model: &FencingModel,
        request: Request,
        grant: usize,
        event: StorageEvent,
        before: Resource,
    ) {
        let (client, token) = (request.owner.client, request.token.unwrap_or_default());
        match (event, request.operation) {
            (StorageEvent::Rejected { .. }, _) => return,
            (StorageEvent::Read { version, .. }, _) => self.grants[grant].served |= bit(version),
            (StorageEvent::Written { .. }, operation) => {
                self.grants[grant].applied = true;
                if operation != (StorageOperation::Write { based_on: before.version }) {
                    let version = before.version.0;
                    self.violation =
                        Some(format!("{client} overwrote version {version} without reading it"));
                }
            }
        }
        // With a premise omitted, the story continues until an update is actually lost.
        if token < self.accepted && model.omitted.is_none() {
            let newer = self.accepted;
            self.violation.get_or_insert(format!(
                "the storage accepted {client}'s token {token} after token {newer}"
            ));
        }
        self.accepted = self.accepted.max(token);
    }
}
