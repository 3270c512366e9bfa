//! The client: the locks that its application holds, and the statements that it executes in turn.

use super::connection::{DatabaseClientTimer, Deadline, Link, keep_alive};
use super::{ConnectionId, DatabaseLock, DatabaseMessage, Statement, StatementResult};
use locklab_contract::contract::{Disconnect, DisconnectReason, KeepAlive};
use locklab_contract::prelude::*;
use std::collections::VecDeque;

/// A lock that the application relies on.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Hold {
    /// The connection on which it was granted; it may be closed by now.
    connection: ConnectionId,
    /// The number of times that the application took it.
    times: u32,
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
    pub(super) settings: DatabaseLock,
    pub(super) me: Owner,
    /// The server that it uses.
    pub(super) server: ServerId,
    pub(super) link: Link,
    /// The number of connections that it has requested.
    pub(super) connections: u64,
    /// The statements to execute; the first one is in flight.
    pub(super) waiting: VecDeque<Statement>,
    pub(super) deadline: Deadline,
    transaction: Transaction,
    held: BTreeMap<LockId, Hold>,
}

impl DatabaseClient {
    pub(super) fn new(settings: DatabaseLock, id: ClientId) -> Self {
        Self {
            settings,
            me: Owner::first(id),
            server: ServerId::at(id.index() % usize::from(settings.nodes.max(1))),
            link: Link::Down,
            connections: 0,
            waiting: VecDeque::new(),
            deadline: Deadline::None,
            transaction: Transaction::Empty,
            held: BTreeMap::new(),
        }
    }

    /// Returns the locks that the application relies on.
    #[cfg(test)]
    pub(crate) fn held(&self) -> impl Iterator<Item = LockId> + '_ {
        self.held.keys().copied()
    }

    /// Returns the connection, if one is open.
    pub(crate) fn connection(&self) -> Option<ConnectionId> {
        match self.link {
            Link::Open(connection) => Some(connection),
            Link::Down | Link::Connecting(_) => None,
        }
    }

    fn acquire(&mut self, locks: &LockSet, fx: &mut Effects<Self>) {
        let lock = locks.only();
        let [alone, shared] = [Statement::Lock(lock), Statement::Share(lock)];
        if self.waiting.contains(&alone) || self.waiting.contains(&shared) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        let mut used = self.held.values().map(|hold| hold.connection);
        let closed = used.find(|connection| self.link != Link::Open(*connection));
        if let Some(closed) = closed.filter(|_| self.settings.in_transaction()) {
            // A transaction cannot continue on a new connection.
            fx.notify(LockEvent::Refused { lock, definite: true });
            return self.lose_all(closed, fx);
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
            // The connection is gone, and the lock with it; the application finds out only now.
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

    /// Returns the lock that the statement in flight requests.
    pub(super) fn awaited_lock(&self) -> Option<LockId> {
        match self.waiting.front()? {
            Statement::Lock(lock) | Statement::Share(lock) => Some(*lock),
            Statement::Unlock(_) | Statement::Commit(_) => None,
        }
    }

    /// Handles the result of the statement in flight.
    pub(super) fn result(
        &mut self,
        connection: ConnectionId,
        result: StatementResult,
        fx: &mut Effects<Self>,
    ) {
        let Some(statement) = self.waiting.pop_front() else { return };
        let is_rollback = self.track_transaction(statement, result);
        match (statement, result) {
            _ if is_rollback || self.deadline == Deadline::Passed => {}
            (Statement::Lock(lock) | Statement::Share(lock), StatementResult::Locked(token)) => {
                self.granted(lock, connection, token, fx);
            }
            (Statement::Lock(lock) | Statement::Share(lock), _) => {
                fx.notify(LockEvent::Refused { lock, definite: true });
            }
            (Statement::Unlock(lock), StatementResult::Unlocked(false)) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            }
            (Statement::Unlock(lock) | Statement::Commit(lock), _) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
        }
        if self.settings.rolls_back(result) && !self.settings.hides_rollback {
            self.lose_all(connection, fx);
        }
        self.take_deadline(fx);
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

    /// Notifies the application that all locks of a connection are lost.
    fn lose_all(&mut self, connection: ConnectionId, fx: &mut Effects<Self>) {
        self.held.retain(|lock, hold| {
            let is_lost = hold.connection == connection;
            if is_lost {
                fx.notify(LockEvent::Lost { lock: *lock });
            }
            !is_lost
        });
    }

    /// Fails the statements of a connection that has ended. Its locks are gone only if the server
    /// closed it.
    pub(super) fn closed(
        &mut self,
        connection: ConnectionId,
        by_server: bool,
        fx: &mut Effects<Self>,
    ) {
        self.link = Link::Down;
        fx.close(self.server, connection.socket);
        let transaction = std::mem::replace(&mut self.transaction, Transaction::Empty);
        // The error of a blocked statement tells the application that its transaction has ended.
        let is_blocked = self.settings.in_transaction() && self.awaited_lock().is_some();
        if self.settings.watches_connection || is_blocked {
            self.lose_all(connection, fx);
        }
        let deadline = self.take_deadline(fx);
        let is_abandoned = deadline == Deadline::Passed || transaction == Transaction::RollingBack;
        let definite = by_server && !self.settings.is_pooled();
        let statements = std::mem::take(&mut self.waiting).into_iter().enumerate();
        for (position, statement) in statements.skip(usize::from(is_abandoned)) {
            // The server may have executed the first statement; the others were never sent.
            let outcome = if position == 0 { Completion::Unknown } else { Completion::Failed };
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
    type Timer = DatabaseClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(&locks, fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Server(from), body } => self.receive(from, &body, fx),
            Input::Fired(timer) => self.on_timer(timer, fx),
            _ => {}
        }
    }

    fn disconnected(&mut self, end: Disconnect, fx: &mut Effects<Self>) {
        let has_ended =
            |it: &ConnectionId| (end.peer, end.connection) == (self.server.into(), it.socket);
        if let Some(connection) = self.connection().filter(has_ended) {
            self.closed(connection, end.reason != DisconnectReason::TimedOut, fx);
        }
    }

    fn keep_alive(&self) -> Option<KeepAlive> {
        self.settings.client_keepalive.map(keep_alive)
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
