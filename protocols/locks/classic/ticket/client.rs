//! The client: it retries an acquire until it is granted, and a release until it is acknowledged.

use super::{TicketMessage, TicketRequest, TicketServer};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The time without an answer after which a request is repeated.
pub(crate) const REPEAT: Duration = Duration::from_millis(100);

/// The timer of a client: its request for this lock, with this number, has no answer yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Repeat(LockId, u64);

/// The state of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Phase {
    Waiting,
    Held,
    Returning,
}

/// A client of the ticket lock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TicketClient {
    me: Owner,
    serial: u64,
    requests: BTreeMap<LockId, (TicketRequest, Phase)>,
}

impl TicketClient {
    pub(crate) fn new(id: ClientId) -> Self {
        Self { me: Owner::first(id), serial: 0, requests: BTreeMap::new() }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.requests.contains_key(&lock) {
            fx.notify(LockEvent::Refused { lock, definite: true });
            return;
        }
        self.serial += 1;
        let request = TicketRequest { owner: self.me, serial: self.serial, lock };
        self.requests.insert(lock, (request, Phase::Waiting));
        Self::ask(request, Phase::Waiting, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some((request, phase)) = self.requests.get_mut(&lock) else {
            fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            return;
        };
        *phase = Phase::Returning;
        Self::ask(*request, Phase::Returning, fx);
    }

    /// Sends a request, and again until its answer comes.
    fn ask(request: TicketRequest, phase: Phase, fx: &mut Effects<Self>) {
        let message = match phase {
            Phase::Waiting => TicketMessage::Take(request),
            Phase::Held => return,
            Phase::Returning => TicketMessage::Return(request),
        };
        fx.send(ServerId(1), message);
        fx.arm(Repeat(request.lock, request.serial), Clock::Monotonic, REPEAT);
    }

    /// Sends what the client waits for an answer to once more, if there is something at this lock.
    pub(crate) fn ask_again(&self, lock: LockId, fx: &mut Effects<Self>) {
        if let Some((request, phase)) = self.requests.get(&lock) {
            Self::ask(*request, *phase, fx);
        }
    }

    /// Describes a request that should have moved on, given that no message is in flight.
    pub(super) fn unfinished_work(&self, server: &TicketServer) -> Option<String> {
        let me = self.me;
        let mut owned = server.lines().0.keys().filter(|lock| server.owner(**lock) == Some(me));
        let is_held = |lock| matches!(self.requests.get(lock), Some((_, Phase::Held)));
        if let Some(lock) = owned.find(|lock| !is_held(*lock)) {
            return Some(format!("the server keeps {lock} for {me}, which does not hold it"));
        }
        let (lock, _) = self.requests.iter().find(|(lock, (request, phase))| {
            let mut line = server.lines().0.get(lock).into_iter().flat_map(|it| &it.tickets);
            *phase == Phase::Returning || !line.any(|ticket| ticket.request == *request)
        })?;
        Some(format!("the server has not handled the request of {me} about {lock}"))
    }

    fn served(&mut self, request: TicketRequest, token: Token, fx: &mut Effects<Self>) {
        let lock = request.lock;
        match self.requests.get_mut(&lock) {
            Some((current, phase)) if *current == request => {
                if *phase == Phase::Waiting {
                    *phase = Phase::Held;
                    fx.disarm(Repeat(lock, request.serial));
                    fx.notify(LockEvent::Granted { lock, token: Some(token) });
                }
            }
            // One that is over: its place is needed.
            _ if request.owner == self.me => {
                fx.send(ServerId(1), TicketMessage::Return(request));
            }
            _ => fx.send(ServerId(1), TicketMessage::Abandon(request)),
        }
    }

    fn returned(&mut self, request: TicketRequest, fx: &mut Effects<Self>) {
        let lock = request.lock;
        if self.requests.get(&lock) == Some(&(request, Phase::Returning)) {
            self.requests.remove(&lock);
            fx.disarm(Repeat(lock, request.serial));
            fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
        }
    }
}

impl Node for TicketClient {
    type Message = TicketMessage;
    type Timer = Repeat;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: TicketMessage::Serve(request, token), .. } => {
                self.served(request, token, fx);
            }
            Input::Message { body: TicketMessage::Returned(request), .. } => {
                self.returned(request, fx)
            }
            Input::Fired(Repeat(lock, serial)) => {
                let request = self.requests.get(&lock).copied();
                if let Some((request, phase)) = request.filter(|(one, _)| one.serial == serial) {
                    Self::ask(request, phase, fx);
                }
            }
            _ => {}
        }
    }
}
