//! The server: sessions and their statements, on top of an in-memory lock manager.

use super::disk::{DatabaseDisk, TableChange};
use super::lock_manager::{Backend, LockManager, LockRequest, SessionWaiter};
use super::state::{DatabaseServer, ServedConnection, SessionTimer};
use super::{
    ConnectionId, ConnectionRequest, DatabaseMessage, DeadlockCheck, Statement, StatementResult,
    TransactionPooler,
};
use locklab_core::prelude::*;

/// The number of probes without an answer after which a client is given up.
const PROBES: u32 = 4;

/// The number of sessions among which a pooler goes round.
const LEAST_POOLED: u64 = 3;

impl DatabaseServer {
    fn id(&self, number: u64) -> ConnectionId {
        ConnectionId { life: self.life, number }
    }

    fn connect(&mut self, request: ConnectionRequest, fx: &mut Effects<Self>) {
        if !self.is_primary() {
            return fx.send(request.owner.client, DatabaseMessage::ReadOnly(request));
        }
        let mut known = self.connections.iter();
        let known = known.find(|(_, one)| one.request == request).map(|(number, _)| *number);
        let number = known.unwrap_or_else(|| {
            self.accepted += 1;
            let connection = ServedConnection {
                request,
                statement: 0,
                result: None,
                backend: (!self.settings.is_pooled()).then_some(Backend(self.accepted)),
                unanswered: 0,
            };
            self.connections.insert(self.accepted, connection);
            self.watch(self.accepted, fx);
            self.restart_idle_timer(self.accepted, fx);
            self.accepted
        });
        fx.send(request.owner.client, DatabaseMessage::Accepted(request, self.id(number)));
    }

    /// Asks some time later if the client is still there.
    fn watch(&self, number: u64, fx: &mut Effects<Self>) {
        if let Some(keepalive) = self.settings.keepalive {
            fx.arm(SessionTimer::Probe(number), Clock::Monotonic, keepalive / PROBES);
        }
    }

    fn restart_idle_timer(&self, number: u64, fx: &mut Effects<Self>) {
        if let Some(timeout) = self.settings.idle_timeout {
            fx.arm(SessionTimer::Idle(number), Clock::Monotonic, timeout);
        }
    }

    /// Ends a session, unless a statement is running; its result restarts the timer.
    fn end_if_idle(&mut self, number: u64, fx: &mut Effects<Self>) {
        let is_idle = |one: &ServedConnection| one.statement == 0 || one.result.is_some();
        if self.connections.get(&number).is_some_and(is_idle) {
            self.terminate(self.id(number), fx);
        }
    }

    fn probe(&mut self, number: u64, fx: &mut Effects<Self>) {
        let id = self.id(number);
        let Some(connection) = self.connections.get_mut(&number) else { return };
        let client = connection.request.owner.client;
        if connection.unanswered == PROBES - 1 {
            self.end(number, fx);
            return fx.send(client, DatabaseMessage::Closed(id));
        }
        connection.unanswered += 1;
        fx.send(client, DatabaseMessage::Probe(id));
        self.watch(number, fx);
    }

    fn execute(&mut self, number: u64, place: u64, statement: Statement, fx: &mut Effects<Self>) {
        let id = self.id(number);
        let Some(connection) = self.connections.get_mut(&number) else { return };
        let client = connection.request.owner.client;
        if place <= connection.statement {
            // A copy: the client has not heard the result, or it is on its way.
            match connection.result.filter(|_| place == connection.statement) {
                Some(result) => fx.send(client, DatabaseMessage::Result(id, place, result)),
                None if self.settings.is_pair() => {
                    fx.send(client, DatabaseMessage::Working(id, place));
                }
                None => {}
            }
            return;
        }
        connection.statement = place;
        connection.result = None;
        let owner = connection.request.owner;
        let backend = self.session_of(number);
        let waiter = |mode| SessionWaiter { connection: number, backend, owner, mode };
        match statement {
            Statement::Lock(lock) => self.lock(lock, waiter(Mode::Exclusive), fx),
            Statement::Share(lock) => self.lock(lock, waiter(Mode::READ), fx),
            Statement::Unlock(lock) => {
                let freed = self.locks.give_back(lock, backend, owner);
                let is_free = |freed: &Owner| !self.locks.owners(lock).contains(freed);
                if let Some(freed) = freed.filter(is_free) {
                    fx.notify(LeaseEvent::Released { lock, owner: freed, by: owner });
                }
                self.answer(number, StatementResult::Unlocked(freed.is_some()), fx);
                self.serve(lock, fx);
            }
            Statement::Commit(_) => {
                self.free_all(backend, Some(owner), fx);
                self.answer(number, StatementResult::Committed, fx);
            }
        }
    }

    /// Returns the session that executes a connection's statement: its own, or one of the pool.
    fn session_of(&mut self, number: u64) -> Backend {
        let known = self.connections.get(&number).and_then(|connection| connection.backend);
        let backend = known.or_else(|| self.of_the_pool()).unwrap_or_else(|| {
            self.pooled += 1;
            Backend(self.pooled)
        });
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.backend = Some(backend);
        }
        backend
    }

    /// Returns the session that the pooler gives next, if one is idle.
    fn of_the_pool(&mut self) -> Option<Backend> {
        match self.settings.transaction_pooler {
            TransactionPooler::RoundRobin if self.pooled < LEAST_POOLED => None,
            TransactionPooler::RoundRobin => self.idle.pop_front(),
            TransactionPooler::LastUsed | TransactionPooler::None => self.idle.pop_back(),
        }
    }

    fn lock(&mut self, lock: LockId, waiter: SessionWaiter, fx: &mut Effects<Self>) {
        let SessionWaiter { connection, backend, owner, mode } = waiter;
        let was_owner = self.locks.owners(lock).contains(&owner);
        match self.locks.request(lock, waiter) {
            LockRequest::Granted => self.granted(lock, waiter, fx),
            LockRequest::HeldBefore => {
                if !was_owner {
                    fx.notify(LeaseEvent::Granted { lock, owner, lease: None });
                }
                if self.settings.counter && self.settings.in_transaction() {
                    let token = self.next_token(lock, fx);
                    return self.answer_written(connection, StatementResult::Locked(token), fx);
                }
                let token = self.tokens.0.get(&lock).copied();
                let token = token.filter(|_| self.settings.counter && mode != Mode::READ);
                self.answer(connection, StatementResult::Locked(token), fx);
            }
            LockRequest::Waits if self.settings.acquire_timeout.is_zero() => {
                self.fail(connection, StatementResult::TimedOut, fx);
            }
            LockRequest::Waits => match self.settings.deadlock_check() {
                DeadlockCheck::AtOnce if self.locks.waits_for_itself(backend) => {
                    self.fail(connection, StatementResult::Deadlocked, fx);
                }
                check => {
                    let timeout = self.settings.acquire_timeout;
                    fx.arm(SessionTimer::LockTimeout(connection), Clock::Monotonic, timeout);
                    if let DeadlockCheck::After(patience) = check {
                        let timer = SessionTimer::DeadlockCheck(connection);
                        fx.arm(timer, Clock::Monotonic, patience);
                    }
                }
            },
        }
    }

    fn granted(&mut self, lock: LockId, to: SessionWaiter, fx: &mut Effects<Self>) {
        // A reader writes nothing that a token could protect.
        let is_counted = self.settings.counter && to.mode != Mode::READ;
        let token = if is_counted { self.next_token(lock, fx) } else { None };
        fx.notify(LeaseEvent::Granted { lock, owner: to.owner, lease: None });
        match token {
            None => self.answer(to.connection, StatementResult::Locked(token), fx),
            Some(_) => self.answer_written(to.connection, StatementResult::Locked(token), fx),
        }
    }

    fn next_token(&mut self, lock: LockId, fx: &mut Effects<Self>) -> Option<Token> {
        let token = self.tokens.0.get(&lock).copied().unwrap_or_default().next();
        self.tokens.apply((lock, token));
        fx.write(TableChange::Token(lock, token));
        fx.sync();
        self.stream((lock, token), fx);
        Some(token)
    }

    /// Ends a statement that waits for a lock.
    fn fail(&mut self, number: u64, result: StatementResult, fx: &mut Effects<Self>) {
        // Nothing, if it does not wait: a timer may fire late.
        let Some(lock) = self.locks.give_up(number) else { return };
        self.answer(number, result, fx);
        self.serve(lock, fx);
    }

    /// Answers the statement at hand, and returns the session to the pool if the transaction is over with it.
    pub(super) fn answer(&mut self, number: u64, result: StatementResult, fx: &mut Effects<Self>) {
        let id = self.id(number);
        let Some(connection) = self.connections.get_mut(&number) else { return };
        connection.result = Some(result);
        let to = connection.request.owner.client;
        // A failed transaction keeps its locks, and so its session, until the client rolls back.
        let has_locks = || connection.backend.is_some_and(|session| self.locks.holds_any(session));
        let goes_on = self.settings.in_transaction()
            && result != StatementResult::Committed
            && (!self.settings.rolls_back(result) || has_locks());
        if let Some(session) = connection.backend.take_if(|_| self.settings.is_pooled() && !goes_on)
        {
            match self.settings.statement_time {
                Duration::ZERO => self.idle.push_back(session),
                busy => fx.arm(SessionTimer::Reusable(session.0), Clock::Monotonic, busy),
            }
        }
        fx.disarm(SessionTimer::LockTimeout(number));
        fx.disarm(SessionTimer::DeadlockCheck(number));
        fx.send(to, DatabaseMessage::Result(id, connection.statement, result));
        self.restart_idle_timer(number, fx);
    }

    /// Gives a lock that is free to the next statement that waits for it.
    fn serve(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        match self.locks.candidates(lock) {
            0 => {}
            several if several > 1 && self.settings.random_order => {
                self.drawn_for.push_back(lock);
                fx.draw(u32::try_from(several).unwrap_or(u32::MAX));
            }
            _ => self.serve_at(lock, 0, fx),
        }
    }

    /// Gives a lock to the statement at this place in the line, and to the readers right behind a reader.
    fn serve_at(&mut self, lock: LockId, place: usize, fx: &mut Effects<Self>) {
        while let Some(next) = self.locks.grant(lock, place) {
            self.granted(lock, next, fx);
        }
    }

    /// Frees the locks of a session: `by` its client, or because it ended.
    fn free_all(&mut self, session: Backend, by: Option<Owner>, fx: &mut Effects<Self>) {
        let freed = self.locks.free_all(session);
        for (lock, owners) in &freed {
            for owner in owners.iter().copied() {
                fx.notify(match by {
                    Some(by) => LeaseEvent::Released { lock: *lock, owner, by },
                    None => LeaseEvent::Expired { lock: *lock, owner },
                });
            }
        }
        freed.into_iter().for_each(|(lock, _)| self.serve(lock, fx));
    }

    /// Ends a connection, and with it the session, unless that belongs to a pool. A transaction is rolled back.
    fn end(&mut self, number: u64, fx: &mut Effects<Self>) {
        let Some(connection) = self.connections.remove(&number) else { return };
        let awaited = self.locks.give_up(number);
        fx.disarm(SessionTimer::LockTimeout(number));
        fx.disarm(SessionTimer::DeadlockCheck(number));
        fx.disarm(SessionTimer::Probe(number));
        if let Some(session) = connection.backend {
            let pooled = self.settings.is_pooled();
            if !pooled || self.settings.in_transaction() {
                self.free_all(session, None, fx);
            }
            self.idle.extend(connection.backend.filter(|_| pooled));
        }
        awaited.into_iter().for_each(|lock| self.serve(lock, fx));
    }

    /// Ends a connection on behalf of an operator, and says so to the client, whose driver may not listen.
    fn terminate(&mut self, id: ConnectionId, fx: &mut Effects<Self>) {
        if let Some(connection) = self.connections.get(&id.number) {
            let client = connection.request.owner.client;
            self.end(id.number, fx);
            fx.send(client, DatabaseMessage::Closed(id));
        }
    }

    /// Forgets all clients and their locks: it gives none any more.
    pub(super) fn forget_connections(&mut self, fx: &mut Effects<Self>) {
        for number in std::mem::take(&mut self.connections).into_keys() {
            fx.disarm(SessionTimer::LockTimeout(number));
            fx.disarm(SessionTimer::DeadlockCheck(number));
            fx.disarm(SessionTimer::Probe(number));
        }
        self.locks = LockManager::default();
        self.drawn_for.clear();
    }

    /// Returns the number of a connection that is open, and takes note that its client is there.
    fn heard(&mut self, from: NodeId, id: ConnectionId, fx: &mut Effects<Self>) -> Option<u64> {
        let connection = self.connections.get_mut(&id.number).filter(|_| id.life == self.life);
        match connection {
            Some(connection) => connection.unanswered = 0,
            None => {
                fx.send(from, DatabaseMessage::Closed(id));
                return None;
            }
        }
        Some(id.number)
    }
}

impl Node for DatabaseServer {
    type Message = DatabaseMessage;
    type Timer = SessionTimer;
    type Disk = DatabaseDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(life) => {
                self.life = life;
                self.take_part(fx);
            }
            Input::Message { from, body } => match body {
                DatabaseMessage::Connect(request) => self.connect(request, fx),
                DatabaseMessage::Execute(id, place, statement) => {
                    if let Some(number) = self.heard(from, id, fx) {
                        self.execute(number, place, statement, fx);
                    }
                }
                DatabaseMessage::Alive(id) => {
                    self.heard(from, id, fx);
                }
                DatabaseMessage::Closed(id) if id.life == self.life => self.end(id.number, fx),
                DatabaseMessage::Terminate(id) if id.life == self.life => self.terminate(id, fx),
                DatabaseMessage::Pair(theirs, body) => self.hear_other(theirs, body, fx),
                _ => {}
            },
            Input::Fired(SessionTimer::LockTimeout(number)) => {
                self.fail(number, StatementResult::TimedOut, fx);
            }
            Input::Fired(SessionTimer::DeadlockCheck(number)) => {
                let session = self.connections.get(&number).and_then(|one| one.backend);
                if session.is_some_and(|session| self.locks.waits_for_itself(session)) {
                    self.fail(number, StatementResult::Deadlocked, fx);
                }
            }
            Input::Fired(SessionTimer::Probe(number)) => self.probe(number, fx),
            Input::Fired(SessionTimer::Idle(number)) => self.end_if_idle(number, fx),
            Input::Fired(SessionTimer::Reusable(session)) => self.idle.push_back(Backend(session)),
            Input::Fired(SessionTimer::Heartbeat) => self.beat(fx),
            Input::Fired(SessionTimer::Silence(heard)) => self.take_over(heard, fx),
            Input::Drawn(place) => {
                if let Some(lock) = self.drawn_for.pop_front() {
                    self.serve_at(lock, place as usize, fx);
                }
            }
            _ => {}
        }
    }

    fn closed_connections(&self) -> Vec<(NodeId, DatabaseMessage)> {
        let closed = self.connections.iter().map(|(number, connection)| {
            let client = connection.request.owner.client;
            (client.into(), DatabaseMessage::Closed(self.id(*number)))
        });
        closed.collect()
    }
}
