//! The server: a queue for each lock, persisted before any response is sent.

use super::{TicketMessage, TicketRequest};
use locklab_contract::contract::{AGED, AGED_LOCKS};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// A place in the line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Ticket {
    /// The request that has it.
    pub request: TicketRequest,
    /// Its number, which grows along the line.
    pub number: Token,
}

/// The line for one lock. The first in it owns the lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Line {
    /// The tickets, in order.
    pub tickets: Vec<Ticket>,
    /// The number of the last ticket that was given out.
    last: Token,
    /// For each client the newest request that was seen: a late copy of an older one gets no place.
    newest: BTreeMap<ClientId, (Incarnation, u64)>,
}

/// All lines: the server's disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Lines(pub BTreeMap<LockId, Line>);

impl Lines {
    /// Returns the lines, all empty, of a server that has given out tickets for years.
    pub(crate) fn aged() -> Self {
        let line = Line { last: Token(AGED), ..Line::default() };
        Self((0..AGED_LOCKS).map(|index| (LockId::at(index), line.clone())).collect())
    }
}

impl Disk for Lines {
    type Change = (LockId, Line);

    fn apply(&mut self, (lock, line): (LockId, Line)) {
        self.0.insert(lock, line);
    }
}

/// The server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TicketServer {
    lines: Lines,
}

impl TicketServer {
    /// Creates a server with these lines.
    pub(crate) fn new(lines: Lines) -> Self {
        Self { lines }
    }

    /// Returns the owner of a lock.
    pub(crate) fn owner(&self, lock: LockId) -> Option<Owner> {
        Some(self.lines.0.get(&lock)?.tickets.first()?.request.owner)
    }

    /// Returns the lines, as they are in memory.
    pub(crate) fn lines(&self) -> &Lines {
        &self.lines
    }

    /// Gives a request its place. One that the client made before is given up with it: a client asks
    /// again only if it needs no answer to that, or in a new life.
    fn take(&mut self, request: TicketRequest, fx: &mut Effects<Self>) {
        let mut line = self.line(request.lock);
        let client = request.owner.client;
        let mark = (request.owner.incarnation, request.serial);
        if line.newest.get(&client).is_some_and(|newest| *newest >= mark) {
            if let Some(first) = line.tickets.first().filter(|first| first.request == request) {
                fx.send(client, TicketMessage::Serve(request, first.number));
            }
            return;
        }
        line.newest.insert(client, mark);
        line.tickets.retain(|ticket| ticket.request.owner.client != client);
        line.last = line.last.next();
        line.tickets.push(Ticket { request, number: line.last });
        self.change(request.lock, line, Some(request.owner), fx);
    }

    /// Frees the place of a request, which its owner gives back, or somebody for it (`None`).
    fn free(&mut self, request: TicketRequest, by: Option<Owner>, fx: &mut Effects<Self>) {
        let mut line = self.line(request.lock);
        if line.tickets.iter().any(|ticket| ticket.request == request) {
            line.tickets.retain(|ticket| ticket.request != request);
            self.change(request.lock, line, by, fx);
        }
    }

    fn line(&self, lock: LockId) -> Line {
        self.lines.0.get(&lock).cloned().unwrap_or_default()
    }

    /// Changes a line because of what an owner asked for. If another ticket is the first now, its
    /// request is served.
    fn change(&mut self, lock: LockId, line: Line, by: Option<Owner>, fx: &mut Effects<Self>) {
        let before = self.line(lock).tickets.first().copied();
        let now = line.tickets.first().copied();
        self.lines.apply((lock, line.clone()));
        fx.write((lock, line));
        fx.sync();
        if before == now {
            return;
        }
        if let Some(Ticket { request: TicketRequest { owner, .. }, .. }) = before {
            // A life that is over gives nothing back: the grant ended with it.
            fx.notify(match by.filter(|by| *by == owner) {
                Some(by) => LeaseEvent::Released { lock, owner, by },
                None => LeaseEvent::Expired { lock, owner },
            });
        }
        if let Some(Ticket { request, number }) = now {
            let owner = request.owner;
            fx.notify(LeaseEvent::Granted { lock, owner, lease: None });
            fx.send(owner.client, TicketMessage::Serve(request, number));
        }
    }
}

impl Node for TicketServer {
    type Message = TicketMessage;
    type Timer = Never;
    type Disk = Lines;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            // The previous process may have crashed between a write and its sync.
            Input::Started(incarnation) if incarnation > Incarnation(1) => fx.sync(),
            Input::Message { body: TicketMessage::Take(request), .. } => self.take(request, fx),
            Input::Message { body: TicketMessage::Return(request), .. } => {
                self.free(request, Some(request.owner), fx);
                fx.send(request.owner.client, TicketMessage::Returned(request));
            }
            Input::Message { body: TicketMessage::Abandon(request), .. } => {
                self.free(request, None, fx);
            }
            _ => {}
        }
    }
}
