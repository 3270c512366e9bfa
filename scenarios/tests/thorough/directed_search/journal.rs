//! A custom lock with optional bugs: one server with a durable journal, and clients that poll it.

use locklab_contract::contract::{Assumption, Pace, Promise};
use locklab_contract::prelude::*;

const POLL: Duration = Duration::from_millis(100);

/// The server compacts its journal after this many grants.
const COMPACT_EVERY: u64 = 25;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Bug {
    /// Compaction syncs the deletion of the old counter, but not the new one. The next sync hides it.
    CompactionIsNotSynced,
    /// The same mistake, but only in a compaction that is repeated because a crash interrupted it.
    RepeatedCompactionIsNotSynced,
    /// After a restart, the server never serves client 3.
    DropsRequestsOfThirdClient,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Journal {
    pub(super) bug: Option<Bug>,
}

/// An owner and the number of its request.
type Request = (Owner, u64);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Message {
    Acquire(LockId, Request),
    Granted(LockId, Request, Token),
    Release(LockId, Request),
    Released(LockId, Request),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Table {
    holds: BTreeMap<LockId, (Request, Token)>,
    released: BTreeMap<(LockId, Owner), u64>,
    counter: Token,
    is_compacting: bool,
}

impl Disk for Table {
    type Change = Self;

    fn apply(&mut self, table: Self) {
        *self = table;
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Compact;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Server {
    bug: Option<Bug>,
    table: Table,
    has_restarted: bool,
}

impl Server {
    fn compact(&mut self, fx: &mut Effects<Self>) {
        let is_repeated = std::mem::take(&mut self.table.is_compacting);
        let is_buggy = self.bug == Some(Bug::CompactionIsNotSynced)
            || self.bug == Some(Bug::RepeatedCompactionIsNotSynced) && is_repeated;
        let counter = if is_buggy { Token::default() } else { self.table.counter };
        fx.write(Table { counter, is_compacting: true, ..self.table.clone() });
        fx.sync();
        fx.write(self.table.clone());
        if !is_buggy {
            fx.sync();
        }
    }

    fn acquire(&mut self, lock: LockId, request: Request, fx: &mut Effects<Self>) {
        let (owner, number) = request;
        let drops = self.bug == Some(Bug::DropsRequestsOfThirdClient) && self.has_restarted;
        if self.table.released.get(&(lock, owner)) >= Some(&number)
            || drops && owner.client == ClientId(3)
        {
            return;
        }
        if !self.table.holds.contains_key(&lock) {
            self.table.counter = self.table.counter.next();
            self.table.holds.insert(lock, (request, self.table.counter));
            fx.write(self.table.clone());
            fx.sync();
            if self.table.counter.0.is_multiple_of(COMPACT_EVERY) {
                fx.arm(Compact, Clock::Monotonic, Duration::ZERO);
            }
        }
        if let Some((_, token)) = self.table.holds.get(&lock).filter(|hold| hold.0 == request) {
            fx.send(owner.client, Message::Granted(lock, request, *token));
        }
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Compact;
    type Disk = Table;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => {
                self.has_restarted = incarnation.0 > 1;
                fx.sync();
                if self.table.is_compacting {
                    fx.arm(Compact, Clock::Monotonic, POLL * 3);
                }
            }
            Input::Message { body: Message::Acquire(lock, request), .. } => {
                self.acquire(lock, request, fx);
            }
            Input::Message { body: Message::Release(lock, request), .. } => {
                if self.table.holds.get(&lock).is_some_and(|hold| hold.0 == request) {
                    self.table.holds.remove(&lock);
                    self.table.released.insert((lock, request.0), request.1);
                    fx.write(self.table.clone());
                    fx.sync();
                }
                fx.send(request.0.client, Message::Released(lock, request));
            }
            Input::Fired(Compact) => self.compact(fx),
            _ => {}
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Client {
    me: Owner,
    /// The number of the latest request for each lock.
    numbers: BTreeMap<LockId, u64>,
    /// The messages that are repeated until they are answered.
    pending: BTreeMap<LockId, Message>,
}

impl Node for Client {
    type Message = Message;
    type Timer = LockId;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let (lock, message) = match input {
            Input::Started(incarnation) => return self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => {
                let number = self.numbers.entry(locks.only()).or_default();
                *number += 1;
                (locks.only(), Message::Acquire(locks.only(), (self.me, *number)))
            }
            Input::Command(Command::Release { lock }) => {
                (lock, Message::Release(lock, (self.me, self.numbers[&lock])))
            }
            Input::Fired(lock) if self.pending.contains_key(&lock) => (lock, self.pending[&lock]),
            Input::Message { body: Message::Granted(lock, request, token), .. }
                if self.pending.get(&lock) == Some(&Message::Acquire(lock, request)) =>
            {
                self.pending.remove(&lock);
                return fx.notify(LockEvent::Granted { lock, token: Some(token) });
            }
            Input::Message { body: Message::Released(lock, request), .. }
                if self.pending.get(&lock) == Some(&Message::Release(lock, request)) =>
            {
                self.pending.remove(&lock);
                return fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            _ => return,
        };
        self.pending.insert(lock, message);
        fx.send(ServerId(1), message);
        fx.arm(lock, Clock::Monotonic, POLL);
    }
}

impl Protocol for Journal {
    type Message = Message;
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        "journal"
    }

    fn server(&self, _: ServerId, disk: &Table) -> Server {
        Server { bug: self.bug, table: disk.clone(), has_restarted: false }
    }

    fn client(&self, id: ClientId, (): &()) -> Client {
        Client { me: Owner::first(id), numbers: BTreeMap::new(), pending: BTreeMap::new() }
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| Some(server.table.holds.get(&lock)?.0.0)).collect()
    }

    fn promises(&self) -> Vec<Promise> {
        let durable = Assumption::DisksKeepSyncedWrites;
        let pace = Pace {
            recovery: POLL,
            messages: 4,
            repeat: POLL,
            patience: Duration::MAX,
            line: false,
            poll: Some(POLL),
        };
        let fair = [
            durable,
            Assumption::ClientsStayUp,
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
            Assumption::OneLockAtATime,
            Assumption::ClientsAtMost(2),
        ];
        vec![Promise::of(Guarantee::TokenOrder, [durable]), Promise::progress(pace, &[&fair])]
    }

    fn semantics(&self) -> Semantics {
        Semantics { fenced: true, ..Semantics::default() }
    }
}
