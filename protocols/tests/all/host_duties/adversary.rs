//! A host that does its duty as badly as it may.
//!
//! It keeps every message that was not lost and every timer that was ever armed, and delivers and
//! fires them in any order and any number of times. It fulfils these duties of the contract: one
//! step at a time, effects in their order, and the answer to a question is the next input.

use locklab_contract::contract::{Effect, EffectList, Event, Machine};
use locklab_contract::prelude::*;
use proptest::sample::Index;

/// A move of the adversary.
#[derive(Clone, Debug)]
pub(crate) enum Move {
    /// A message arrives.
    Deliver(Index),
    /// A message arrives, and is still on its way.
    DeliverCopy(Index),
    /// A message is lost.
    Drop(Index),
    /// A timer of a server fires that was armed at some time in this life.
    FireServer(Index),
    /// The same, of a client.
    FireClient(Index),
    /// The application of a client does what it does next.
    Command(Index),
    /// A server crashes and restarts.
    RestartServer(Index),
    /// A client crashes and restarts.
    RestartClient(Index),
    /// All wall clocks show this, whatever they showed before.
    SetClocks(u64),
}

/// The state of an application: it waits for something, or does something next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Hears {
    /// It asks next.
    Idle,
    /// It waits for `Granted` or `Refused`.
    Asked,
    /// It gives the lock back next.
    Holds,
    /// It waits for `Released`.
    Gave,
}

const LOCK: LockId = LockId(1);

/// A message on its way: sender, receiver, content.
type Envelope<P> = (NodeId, NodeId, <P as Protocol>::Message);

pub(crate) struct Adversary<P: Protocol> {
    protocol: P,
    servers: Vec<Machine<P::Server>>,
    clients: Vec<Machine<P::Client>>,
    hears: Vec<Hears>,
    in_flight: Vec<Envelope<P>>,
    server_timers: Vec<(ServerId, <P::Server as Node>::Timer)>,
    client_timers: Vec<(ClientId, <P::Client as Node>::Timer)>,
    now: Reading,
    tokens: Vec<Token>,
    facts: Facts,
}

impl<P: Protocol> Adversary<P> {
    /// Returns an adversary with all nodes up.
    pub(crate) fn new(protocol: P) -> Self {
        let servers = protocol.servers();
        let mut adversary = Self {
            protocol,
            servers: (0..servers).map(|_| Machine::default()).collect(),
            clients: (0..3).map(|_| Machine::default()).collect(),
            hears: vec![Hears::Idle; 3],
            in_flight: Vec::new(),
            server_timers: Vec::new(),
            client_timers: Vec::new(),
            now: Reading(0),
            tokens: Vec::new(),
            facts: Facts::default(),
        };
        (0..servers).for_each(|index| adversary.start_server(ServerId::at(index)));
        (0..3).for_each(|index| adversary.start_client(ClientId::at(index)));
        adversary
    }

    pub(crate) fn play(&mut self, a_move: &Move) {
        match a_move {
            Move::Deliver(index) if !self.in_flight.is_empty() => {
                let envelope = self.in_flight.swap_remove(index.index(self.in_flight.len()));
                self.deliver(envelope);
            }
            Move::DeliverCopy(_) if self.protocol.needs_connections() => {}
            Move::DeliverCopy(index) if !self.in_flight.is_empty() => {
                self.deliver(index.get(&self.in_flight).clone());
            }
            Move::Drop(index) if !self.in_flight.is_empty() => {
                self.in_flight.swap_remove(index.index(self.in_flight.len()));
            }
            Move::FireServer(index) if !self.server_timers.is_empty() => {
                let (id, timer) = index.get(&self.server_timers).clone();
                self.step_server(id, Input::Fired(timer));
            }
            Move::FireClient(index) if !self.client_timers.is_empty() => {
                let (id, timer) = index.get(&self.client_timers).clone();
                self.step_client(id, Input::Fired(timer));
            }
            Move::Command(index) => self.command(ClientId::at(index.index(self.clients.len()))),
            Move::RestartServer(index) if !self.servers.is_empty() => {
                let id = ServerId::at(index.index(self.servers.len()));
                self.server_timers.retain(|(of, _)| *of != id);
                self.servers[id.index()].crash();
                self.servers[id.index()].lose_unsynced();
                self.start_server(id);
            }
            Move::RestartClient(index) => {
                let id = ClientId::at(index.index(self.clients.len()));
                self.client_timers.retain(|(of, _)| *of != id);
                self.hears[id.index()] = Hears::Idle;
                self.clients[id.index()].crash();
                self.start_client(id);
            }
            Move::SetClocks(nanos) => self.now = Reading(*nanos),
            _ => {}
        }
    }

    /// Delivers messages, oldest first, until none is in flight.
    pub(crate) fn settle(&mut self) {
        while !self.in_flight.is_empty() {
            let envelope = self.in_flight.remove(0);
            self.deliver(envelope);
        }
    }

    /// Fires the client timer of this name that was armed last, even if it was disarmed since.
    pub(crate) fn fire_client(&mut self, name: &str) {
        let mut timers = self.client_timers.iter().rev();
        let named = timers.find(|(_, timer)| format!("{timer:?}").starts_with(name));
        let (id, timer) = named.unwrap_or_else(|| panic!("{name} was never armed")).clone();
        self.step_client(id, Input::Fired(timer));
    }

    pub(crate) fn holds(&self, id: ClientId) -> bool {
        self.hears[id.index()] == Hears::Holds
    }

    pub(crate) fn assert_one_owner(&self) {
        let owners = self.protocol.owners(Servers::new(&self.servers), LOCK);
        assert!(owners.len() <= 1, "{LOCK} has the owners {owners:?}");
    }

    pub(crate) fn assert_unique_tokens(&self) {
        let unique: BTreeSet<_> = self.tokens.iter().collect();
        assert_eq!(unique.len(), self.tokens.len(), "tokens are {:?}", self.tokens);
    }

    fn start_server(&mut self, id: ServerId) {
        let life = self.servers[id.index()].start(|disk| self.protocol.server(id, disk));
        self.step_server(id, Input::Started(life));
    }

    fn start_client(&mut self, id: ClientId) {
        let clients = self.clients.len();
        let life = self.clients[id.index()].start(|disk| self.protocol.peer(id, clients, disk));
        self.step_client(id, Input::Started(life));
    }

    pub(crate) fn command(&mut self, id: ClientId) {
        let hears = &mut self.hears[id.index()];
        let command = match hears {
            Hears::Idle => {
                *hears = Hears::Asked;
                let locks = LockSet::from(LOCK);
                Command::Acquire { locks }
            }
            Hears::Holds => {
                *hears = Hears::Gave;
                Command::Release { lock: LOCK }
            }
            Hears::Asked | Hears::Gave => return,
        };
        self.step_client(id, Input::Command(command));
    }

    fn deliver(&mut self, (from, to, body): Envelope<P>) {
        match to {
            NodeId::Server(id) => self.step_server(id, Input::Message { from, body }),
            NodeId::Client(id) => self.step_client(id, Input::Message { from, body }),
            NodeId::Storage => {}
        }
    }

    fn step_server(&mut self, id: ServerId, input: InputOf<P::Server>) {
        let mut fx = Effects::<P::Server>::default();
        let Some(server) = self.servers[id.index()].node_mut() else {
            return;
        };
        server.step(input, &mut fx);
        let servers = Servers::new(&self.servers);
        if let AgreementResult::Broken(reason) =
            self.protocol.agreement(servers, id, &mut self.facts)
        {
            panic!("{reason}");
        }
        let effects: Vec<_> = take(&mut fx);
        for effect in effects {
            match effect {
                Effect::Send { to, body } => self.in_flight.push((id.into(), to, body)),
                Effect::Arm { timer, .. } => self.server_timers.push((id, timer)),
                Effect::Write(change) => self.servers[id.index()].write(change),
                Effect::Sync => self.servers[id.index()].sync(),
                Effect::ReadClock(clock) => self.step_server(id, Input::Clock(clock, self.now)),
                _ => {}
            }
        }
    }

    fn step_client(&mut self, id: ClientId, input: InputOf<P::Client>) {
        let mut fx = Effects::<P::Client>::default();
        let Some(client) = self.clients[id.index()].node_mut() else {
            return;
        };
        client.step(input, &mut fx);
        let effects: Vec<_> = take(&mut fx);
        for effect in effects {
            match effect {
                Effect::Send { to, body } => self.in_flight.push((id.into(), to, body)),
                Effect::Arm { timer, .. } => self.client_timers.push((id, timer)),
                Effect::Notify(Event::Lock(event)) => self.hear(id, event),
                Effect::ReadClock(clock) => self.step_client(id, Input::Clock(clock, self.now)),
                _ => {}
            }
        }
    }

    /// Checks that a client keeps its word: one answer to each question, and `Lost` only for a lock
    /// that is held.
    fn hear(&mut self, id: ClientId, event: LockEvent) {
        let hears = &mut self.hears[id.index()];
        *hears = match (*hears, event) {
            (Hears::Asked, LockEvent::Granted { token, .. }) => {
                self.tokens.extend(token);
                Hears::Holds
            }
            (Hears::Asked, LockEvent::Refused { .. })
            | (Hears::Gave, LockEvent::Released { .. })
            | (Hears::Holds, LockEvent::Lost { .. }) => Hears::Idle,
            (hears, event) => panic!("{id} says {event:?} to an application that {hears:?}"),
        };
    }
}

fn take<M, T, C>(fx: &mut EffectList<M, T, C>) -> Vec<Effect<M, T, C>> {
    fx.drain().collect()
}
