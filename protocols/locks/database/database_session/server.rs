//! The server: sessions and their statements, on top of an in-memory lock manager.

use super::connection::keep_alive;
use super::disk::{DatabaseDisk, TableChange};
use super::lock_manager::{Backend, LockRequest, SessionWaiter};
use super::state::{DatabaseServer, SessionTimer};
use super::{DatabaseLockKind, DatabaseMessage, DeadlockCheck, Statement, StatementResult};
use locklab_contract::contract::{Disconnect, KeepAlive};
use locklab_contract::prelude::*;

impl DatabaseServer {
    fn execute(&mut self, number: u64, statement: Statement, fx: &mut Effects<Self>) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        connection.is_busy = true;
        let is_rollback = connection.result.take().is_some_and(|of| self.settings.rolls_back(of));
        if !self.waits_for_session(number, statement, is_rollback, fx) {
            self.run(number, statement, is_rollback, fx);
        }
    }

    pub(super) fn run(
        &mut self,
        number: u64,
        statement: Statement,
        is_rollback: bool,
        fx: &mut Effects<Self>,
    ) {
        let Some(connection) = self.connections.get(&number) else { return };
        let owner = connection.request.owner;
        let backend = self.session_of(number);
        let waiter = |mode| SessionWaiter { connection: number, backend, owner, mode };
        match statement {
            Statement::Lock(lock) => self.lock(lock, waiter(Mode::Exclusive), fx),
            Statement::Share(lock) => self.lock(lock, waiter(Mode::READ), fx),
            Statement::Unlock(lock) => {
                let freed = self.locks.give_back(lock, backend, owner, self.settings.downgrades());
                let is_free = |freed: &Owner| !self.locks.owners(lock).contains(freed);
                if let Some(freed) = freed.filter(is_free) {
                    fx.notify(LeaseEvent::Released { lock, owner: freed, by: owner });
                }
                self.answer(number, StatementResult::Unlocked(freed.is_some()), fx);
                self.serve(lock, fx);
            }
            Statement::Commit(lock) if self.settings.replicates_commits() && !is_rollback => {
                // The counter stands for whatever the transaction wrote.
                self.next_token(lock, fx);
                self.answer_written(number, StatementResult::Committed, fx);
            }
            Statement::Commit(_) => self.complete(number, StatementResult::Committed, fx),
        }
    }

    /// Completes a statement whose writes are durable. A commit frees its transaction's locks.
    pub(super) fn complete(
        &mut self,
        number: u64,
        result: StatementResult,
        fx: &mut Effects<Self>,
    ) {
        let Some(connection) = self.connections.get(&number) else { return };
        if let (StatementResult::Committed, Some(session)) = (result, connection.backend) {
            self.free_all(session, Some(connection.request.owner), fx);
        }
        self.answer(number, result, fx);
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
        let mut token = self.tokens.0.get(&lock).copied().unwrap_or_default().next();
        // A row lock's token identifies its transaction. A crash ends the open transaction even if
        // the disk loses its token, so a restarted server skips one. Tokens then repeat only if an
        // earlier transaction was lost too.
        let is_row_lock = self.settings.kind == DatabaseLockKind::SelectForUpdate;
        if is_row_lock && self.life.0 > 1 && self.recovered.insert(lock) {
            token = token.next();
        }
        self.tokens.apply((lock, token));
        fx.write(TableChange::Token(lock, token));
        fx.sync();
        self.stream((lock, token), fx);
        Some(token)
    }

    /// Ends a statement that waits for a lock.
    fn fail(&mut self, number: u64, result: StatementResult, fx: &mut Effects<Self>) {
        // A timer may fire after the wait has ended.
        let Some(lock) = self.locks.give_up(number) else { return };
        self.answer(number, result, fx);
        self.serve(lock, fx);
    }

    /// Ends the current statement with a result. A pooled session whose transaction ends with it
    /// returns to the pool when `statement_time` has passed, and the response is sent then.
    fn answer(&mut self, number: u64, result: StatementResult, fx: &mut Effects<Self>) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        if connection.closed {
            return self.end(number, fx);
        }
        // A failed transaction keeps its locks, and so its session, until the client rolls back.
        let has_locks = || connection.backend.is_some_and(|session| self.locks.holds_any(session));
        let stays = !self.settings.is_pooled()
            || (self.settings.in_transaction()
                && result != StatementResult::Committed
                && (!self.settings.rolls_back(result) || has_locks()));
        fx.disarm(SessionTimer::LockTimeout(number));
        fx.disarm(SessionTimer::DeadlockCheck(number));
        match (connection.backend.filter(|_| !stays), self.settings.statement_time) {
            (None, _) => {}
            (Some(_), Duration::ZERO) => self.idle.extend(connection.backend.take()),
            (Some(session), busy) => {
                connection.pending = Some(result);
                return fx.arm(SessionTimer::Reusable(session.0), Clock::Monotonic, busy);
            }
        }
        self.respond(number, result, fx);
    }

    /// Grants a free lock to the next waiter.
    pub(super) fn serve(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        match self.locks.candidates(lock) {
            0 => {}
            several if several > 1 && self.settings.random_order => {
                self.drawn_for.push_back(lock);
                fx.draw(u32::try_from(several).unwrap_or(u32::MAX));
            }
            _ => self.serve_at(lock, 0, fx),
        }
    }

    /// Grants a lock to the waiter at this queue position, and to the readers that follow a reader.
    fn serve_at(&mut self, lock: LockId, place: usize, fx: &mut Effects<Self>) {
        while let Some(next) = self.locks.grant(lock, place) {
            if self.connections.get(&next.connection).is_some_and(|one| one.closed) {
                // The session notices that its client is gone when it sends the result.
                self.locks.give_back(lock, next.backend, next.owner, false);
                self.end(next.connection, fx);
            } else {
                self.granted(lock, next, fx);
            }
        }
    }

    /// Frees the locks of a session: `by` its client, or because it ended.
    pub(super) fn free_all(&mut self, session: Backend, by: Option<Owner>, fx: &mut Effects<Self>) {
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
}

impl Node for DatabaseServer {
    type Message = DatabaseMessage;
    type Timer = SessionTimer;
    type Disk = DatabaseDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(life) => {
                self.life = life;
                // The previous process may have crashed before it synced a role or a token.
                let has_written = self.settings.is_pair() || self.tokens != Default::default();
                if life > Incarnation(1) && has_written {
                    fx.sync();
                }
                self.take_part(fx);
            }
            Input::Message { from, body } => match body {
                DatabaseMessage::Connect(request) => self.connect(request, fx),
                DatabaseMessage::Execute(id, statement) => {
                    if let Some(number) = self.open(from, id, fx) {
                        self.execute(number, statement, fx);
                    }
                }
                DatabaseMessage::Closed(id) if id.life == self.life => {
                    self.disconnect(id.number, fx);
                }
                DatabaseMessage::Terminate(id) if id.life == self.life => {
                    self.terminate(id.number, fx)
                }
                DatabaseMessage::Pair(theirs, body) => self.on_peer_message(theirs, body, fx),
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
            Input::Fired(SessionTimer::Idle(number)) => self.end_if_idle(number, fx),
            Input::Fired(SessionTimer::Reusable(session)) => self.reuse(Backend(session), fx),
            Input::Fired(SessionTimer::SemiSync(position)) => self.stop_waiting(position, fx),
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

    fn disconnected(&mut self, end: Disconnect, fx: &mut Effects<Self>) {
        let ended = self.connections.iter().find(|(_, one)| {
            (end.peer, end.connection) == (one.request.owner.client.into(), one.request.socket())
        });
        if let Some((&number, _)) = ended {
            self.disconnect(number, fx);
        }
    }

    fn keep_alive(&self) -> Option<KeepAlive> {
        self.settings.keepalive.map(keep_alive)
    }

    fn closed_connections(&self) -> Vec<(NodeId, DatabaseMessage)> {
        let closed = self.connections.iter().map(|(number, connection)| {
            let client = connection.request.owner.client;
            (client.into(), DatabaseMessage::Closed(self.id(*number, connection.request)))
        });
        closed.collect()
    }
}
