//! The client: one connection, which executes one statement at a time.

use super::{
    ConnectionId, ConnectionRequest, DatabaseLock, DatabaseMessage, Statement, StatementResult,
};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};

/// The time after which a message without an answer is sent again; doubled with each time, as Linux does.
pub(super) const REPEAT: Duration = Duration::from_millis(200);

/// The longest of these times. Linux goes on to 2 minutes; nobody learns anything from waiting for that.
pub(super) const MOST_PATIENT_REPEAT: Duration = Duration::from_millis(1_600);

/// The number of repeats after which the time between them is the longest.
const MOST_REPEATS: u32 = 3;

/// It is time to say again what has no answer yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RepeatStatement;

/// The state of the client's connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Link {
    /// There is none, or it was closed.
    Down,
    /// The client has asked for one.
    Connecting,
    /// It is open.
    Open(ConnectionId),
}

/// A lock that the application relies on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Hold {
    /// The connection on which it was granted; it may be closed by now.
    connection: ConnectionId,
    /// The number of times that the application took it.
    times: u32,
}

/// The client timeout of the statement in flight.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Deadline {
    /// It has none.
    None,
    /// This much is left after the next repeat.
    Remaining(Duration),
    /// It has passed. The application was refused, and the result is discarded.
    Passed,
}

/// The state of the transaction on the client's connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Transaction {
    /// There is none, or it holds no lock.
    Empty,
    /// It holds a lock.
    Locking,
    /// It has failed. The statement in flight ends it, and the application does not wait for that.
    RollingBack,
}

/// A client of a database.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct DatabaseClient {
    settings: DatabaseLock,
    me: Owner,
    /// The server that it speaks to.
    server: ServerId,
    link: Link,
    /// The number of connections that it has asked for.
    connections: u64,
    /// The number of statements on this connection.
    statements: u64,
    /// The number of times that the message at hand was repeated, as far as that matters.
    repeats: u32,
    /// The statements that are to be executed; the first one is on its way.
    waiting: VecDeque<Statement>,
    deadline: Deadline,
    transaction: Transaction,
    held: BTreeMap<LockId, Hold>,
    /// The connections that it abandoned, until their servers acknowledge the close.
    closing: BTreeSet<(ServerId, ConnectionId)>,
}

impl DatabaseClient {
    pub(super) fn new(settings: DatabaseLock, id: ClientId) -> Self {
        Self {
            settings,
            me: Owner::first(id),
            server: ServerId::at(id.index() % usize::from(settings.nodes.max(1))),
            link: Link::Down,
            connections: 0,
            statements: 0,
            repeats: 0,
            waiting: VecDeque::new(),
            deadline: Deadline::None,
            transaction: Transaction::Empty,
            held: BTreeMap::new(),
            closing: BTreeSet::new(),
        }
    }

    /// Returns the locks that the application relies on.
    pub fn held(&self) -> impl Iterator<Item = LockId> + '_ {
        self.held.keys().copied()
    }

    /// Returns the connection, if one is open.
    pub fn connection(&self) -> Option<ConnectionId> {
        match self.link {
            Link::Open(connection) => Some(connection),
            Link::Down | Link::Connecting => None,
        }
    }

    fn acquire(&mut self, locks: &LockSet, fx: &mut Effects<Self>) {
        let lock = locks.only();
        let [alone, shared] = [Statement::Lock(lock), Statement::Share(lock)];
        if self.waiting.contains(&alone) || self.waiting.contains(&shared) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.execute(if locks.mode() == Mode::READ { shared } else { alone }, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let here = self.connection();
        let Some(hold) = self.held.get_mut(&lock) else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        hold.times -= 1;
        let (is_lost, is_last) = (Some(hold.connection) != here, hold.times == 0);
        if is_last {
            self.held.remove(&lock);
        }
        if is_lost {
            // The connection is gone, and the lock with it; only now the application hears of it.
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        }
        if !self.settings.in_transaction() {
            return self.execute(Statement::Unlock(lock), fx);
        }
        let needs = |hold: &Hold| Some(hold.connection) == here;
        if self.held.values().any(needs) || !self.waiting.is_empty() {
            // The row stays locked until the transaction ends, which the application does not wait for.
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
        }
        self.execute(Statement::Commit(lock), fx);
    }

    fn execute(&mut self, statement: Statement, fx: &mut Effects<Self>) {
        self.waiting.push_back(statement);
        if self.waiting.len() == 1 {
            self.begin(fx);
        }
    }

    /// Sends the first of the statements that wait, on a new connection if there is none.
    fn begin(&mut self, fx: &mut Effects<Self>) {
        match self.link {
            _ if self.waiting.is_empty() => return self.idle(fx),
            Link::Down => {
                self.connections += 1;
                self.link = Link::Connecting;
            }
            Link::Connecting => {}
            Link::Open(_) => {
                self.statements += 1;
                let timeout = self.awaited_lock().and(self.settings.client_timeout);
                self.deadline = timeout.map_or(Deadline::None, Deadline::Remaining);
            }
        }
        self.repeats = 0;
        self.say(fx);
    }

    /// Stops the repeat timer, unless a close is unacknowledged.
    fn idle(&self, fx: &mut Effects<Self>) {
        if self.closing.is_empty() {
            fx.disarm(RepeatStatement);
        } else {
            fx.arm(RepeatStatement, Clock::Monotonic, MOST_PATIENT_REPEAT);
        }
    }

    /// Retransmits the close of each abandoned connection, as TCP does. Otherwise its session would
    /// keep its locks after a partition heals. A server that has ended it answers `Alive` with `Closed`.
    fn close_again(&self, fx: &mut Effects<Self>) {
        for &(server, connection) in &self.closing {
            fx.send(server, DatabaseMessage::Closed(connection));
            fx.send(server, DatabaseMessage::Alive(connection));
        }
    }

    /// Returns the lock that the statement in flight requests.
    fn awaited_lock(&self) -> Option<LockId> {
        match self.waiting.front()? {
            Statement::Lock(lock) | Statement::Share(lock) => Some(*lock),
            Statement::Unlock(_) | Statement::Commit(_) => None,
        }
    }

    /// Says what has no answer yet.
    fn say(&mut self, fx: &mut Effects<Self>) {
        let Some(statement) = self.waiting.front().copied() else { return };
        let message = match self.link {
            Link::Down => return,
            Link::Connecting => DatabaseMessage::Connect(self.request()),
            Link::Open(id) => DatabaseMessage::Execute(id, self.statements, statement),
        };
        fx.send(self.server, message);
        let mut after = (REPEAT * (1 << self.repeats)).min(MOST_PATIENT_REPEAT);
        if let Deadline::Remaining(remaining) = &mut self.deadline {
            after = after.min(*remaining);
            *remaining -= after;
        }
        // A client timeout and a failover are both timed by the repeats, which must then be exact.
        let may_be_early = self.deadline == Deadline::None && !self.settings.is_pair();
        let earliest = self.settings.min_reconnect.filter(|_| may_be_early).unwrap_or(after);
        fx.arm(RepeatStatement, Clock::Monotonic, earliest.min(after)..=after);
    }

    /// Says it again. A client of two servers asks the other one if this one gives no connection, and gives up a connection
    /// on which it has heard nothing for a while (`tcp_user_timeout`).
    fn repeat(&mut self, fx: &mut Effects<Self>) {
        self.close_again(fx);
        if self.waiting.is_empty() && !self.closing.is_empty() {
            return self.idle(fx);
        }
        if let (Deadline::Remaining(Duration::ZERO), Some(lock)) =
            (self.deadline, self.awaited_lock())
        {
            self.deadline = Deadline::Passed;
            fx.notify(LockEvent::Refused { lock, definite: false });
        }
        if self.settings.is_pair() {
            match self.link {
                Link::Open(connection) if self.repeats == MOST_REPEATS => {
                    fx.send(self.server, DatabaseMessage::Closed(connection));
                    self.closing.insert((self.server, connection));
                    self.turn();
                    return self.closed(connection, false, fx);
                }
                Link::Connecting => self.turn(),
                Link::Open(_) | Link::Down => {}
            }
        }
        self.repeats = (self.repeats + 1).min(MOST_REPEATS);
        self.say(fx);
    }

    /// Tells a server with which it does not speak any more that nobody uses this connection. One that it still waits for
    /// it takes instead: it would ask there again, and be given the very connection that it had closed.
    fn has_gone_on(&mut self, from: ServerId, body: &DatabaseMessage, fx: &mut Effects<Self>) {
        if let DatabaseMessage::Accepted(request, connection) = *body
            && self.link == Link::Connecting
            && request == self.request()
        {
            self.server = from;
            return self.accepted(request, connection, fx);
        }
        if let DatabaseMessage::Accepted(_, connection) | DatabaseMessage::Probe(connection) = body
        {
            fx.send(from, DatabaseMessage::Closed(*connection));
        }
    }

    /// Makes the other one of two servers the one that it speaks to.
    fn turn(&mut self) {
        self.server = ServerId(3 - self.server.0);
    }

    /// Goes on to the other server, once; after that it takes its time, for both may follow just now.
    fn redirected(&mut self, request: ConnectionRequest, fx: &mut Effects<Self>) {
        if self.link == Link::Connecting && request == self.request() && self.repeats == 0 {
            self.turn();
            self.repeats = 1;
            self.say(fx);
        }
    }

    fn request(&self) -> ConnectionRequest {
        ConnectionRequest { owner: self.me, number: self.connections }
    }

    fn accepted(
        &mut self,
        request: ConnectionRequest,
        connection: ConnectionId,
        fx: &mut Effects<Self>,
    ) {
        if self.link == Link::Connecting && request == self.request() {
            self.link = Link::Open(connection);
            self.statements = 0;
            self.close_again(fx);
            self.begin(fx);
        } else if self.link != Link::Open(connection) {
            // Nobody here knows it: it is one of a former life, or was given up.
            fx.send(self.server, DatabaseMessage::Closed(connection));
        }
    }

    fn result(
        &mut self,
        connection: ConnectionId,
        number: u64,
        result: StatementResult,
        fx: &mut Effects<Self>,
    ) {
        if self.link != Link::Open(connection) || number != self.statements {
            return;
        }
        let Some(statement) = self.waiting.pop_front() else { return };
        let is_rollback = self.track_transaction(statement, result);
        match (statement, result) {
            _ if is_rollback => {}
            _ if self.deadline == Deadline::Passed => {
                if self.settings.rolls_back(result) {
                    self.lose_all(connection, fx);
                }
            }
            (Statement::Lock(lock) | Statement::Share(lock), StatementResult::Locked(token)) => {
                self.granted(lock, connection, token, fx);
            }
            (Statement::Lock(lock) | Statement::Share(lock), _) => {
                fx.notify(LockEvent::Refused { lock, definite: true });
                if self.settings.rolls_back(result) {
                    // A statement that fails ends the transaction, and with it all its locks.
                    self.lose_all(connection, fx);
                }
            }
            (Statement::Unlock(lock), StatementResult::Unlocked(false)) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            }
            (Statement::Unlock(lock) | Statement::Commit(lock), _) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
        }
        self.deadline = Deadline::None;
        self.begin(fx);
    }

    /// Updates the transaction's state, and rolls back a failed one that holds locks. Returns true
    /// if the statement was such a rollback.
    fn track_transaction(&mut self, statement: Statement, result: StatementResult) -> bool {
        let before = self.transaction;
        self.transaction = match (statement, result) {
            (_, StatementResult::Locked(_)) if self.settings.in_transaction() => {
                Transaction::Locking
            }
            (_, StatementResult::Committed) => Transaction::Empty,
            (Statement::Lock(lock) | Statement::Share(lock), _)
                if before == Transaction::Locking && self.settings.rolls_back(result) =>
            {
                self.waiting.push_front(Statement::Commit(lock));
                Transaction::RollingBack
            }
            _ => before,
        };
        before == Transaction::RollingBack
    }

    fn granted(
        &mut self,
        lock: LockId,
        connection: ConnectionId,
        token: Option<Token>,
        fx: &mut Effects<Self>,
    ) {
        let hold = self.held.entry(lock).or_insert(Hold { connection, times: 0 });
        if hold.connection != connection {
            *hold = Hold { connection, times: 0 };
        }
        hold.times += 1;
        fx.notify(LockEvent::Granted { lock, token });
    }

    /// Tells the application that all locks of a connection are lost.
    fn lose_all(&mut self, connection: ConnectionId, fx: &mut Effects<Self>) {
        self.held.retain(|lock, hold| {
            let is_lost = hold.connection == connection;
            if is_lost {
                fx.notify(LockEvent::Lost { lock: *lock });
            }
            !is_lost
        });
    }

    /// The connection was closed from the other side. What the database was asked for fails, and the locks are gone.
    fn closed(&mut self, connection: ConnectionId, is_sure: bool, fx: &mut Effects<Self>) {
        if self.link != Link::Open(connection) {
            return;
        }
        self.link = Link::Down;
        self.idle(fx);
        let transaction = std::mem::replace(&mut self.transaction, Transaction::Empty);
        // The error of a blocked statement tells the application that its transaction has ended.
        let is_blocked = transaction == Transaction::Locking && self.awaited_lock().is_some();
        if self.settings.watches_connection || is_blocked {
            self.lose_all(connection, fx);
        }
        let deadline = std::mem::replace(&mut self.deadline, Deadline::None);
        if deadline == Deadline::Passed || transaction == Transaction::RollingBack {
            self.waiting.pop_front();
        }
        let definite = is_sure && !self.settings.is_pooled();
        let outcome = if is_sure { Completion::Failed } else { Completion::Unknown };
        for statement in std::mem::take(&mut self.waiting) {
            fx.notify(match statement {
                Statement::Lock(lock) | Statement::Share(lock) => {
                    LockEvent::Refused { lock, definite }
                }
                Statement::Unlock(lock) | Statement::Commit(lock) => {
                    LockEvent::Released { lock, outcome }
                }
            });
        }
    }
}

impl Node for DatabaseClient {
    type Message = DatabaseMessage;
    type Timer = RepeatStatement;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(&locks, fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Server(from), body: DatabaseMessage::Closed(id) }
                if self.closing.contains(&(from, id)) =>
            {
                self.closing.remove(&(from, id));
            }
            Input::Message { from: NodeId::Server(from), body } if from != self.server => {
                self.has_gone_on(from, &body, fx);
            }
            Input::Message { body, .. } => match body {
                DatabaseMessage::Accepted(request, connection) => {
                    self.accepted(request, connection, fx);
                }
                DatabaseMessage::Result(connection, number, result) => {
                    self.result(connection, number, result, fx);
                }
                DatabaseMessage::Probe(connection) => {
                    let is_open = self.link == Link::Open(connection);
                    let answer =
                        if is_open { DatabaseMessage::Alive } else { DatabaseMessage::Closed };
                    fx.send(self.server, answer(connection));
                }
                DatabaseMessage::Closed(connection) => self.closed(connection, true, fx),
                // The server is there, and the statement waits for its lock.
                DatabaseMessage::Working(connection, number)
                    if self.link == Link::Open(connection) && number == self.statements =>
                {
                    self.repeats = self.repeats.min(MOST_REPEATS - 1);
                }
                DatabaseMessage::ReadOnly(request) => self.redirected(request, fx),
                _ => {}
            },
            Input::Fired(RepeatStatement) => self.repeat(fx),
            _ => {}
        }
    }

    fn closed_connections(&self) -> Vec<(NodeId, DatabaseMessage)> {
        let closed = |connection| (self.server.into(), DatabaseMessage::Closed(connection));
        self.connection().map(closed).into_iter().collect()
    }

    /// Behind a pooler no session is a client's own.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, DatabaseMessage)> {
        let ends = act == OperatorAct::EndSession && !self.settings.is_pooled();
        let end = |connection| (self.server.into(), DatabaseMessage::Terminate(connection));
        self.connection().filter(|_| ends).map(end).into_iter().collect()
    }
}
