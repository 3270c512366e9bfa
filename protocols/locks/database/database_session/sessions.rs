//! The server's end of its connections: accepting, responding and closing.

use super::lock_manager::{Backend, LockManager};
use super::state::{DatabaseServer, ServedConnection, SessionTimer};
use super::{ConnectionId, ConnectionRequest, DatabaseMessage, StatementResult};
use locklab_contract::prelude::*;

type Fx = Effects<DatabaseServer>;

impl DatabaseServer {
    pub(super) fn id(&self, number: u64, request: ConnectionRequest) -> ConnectionId {
        ConnectionId { life: self.life, number, socket: request.socket() }
    }

    pub(super) fn connect(&mut self, request: ConnectionRequest, fx: &mut Fx) {
        if !self.is_primary() {
            return fx.send(request.owner.client, DatabaseMessage::ReadOnly(request));
        }
        let mut known = self.connections.iter();
        let known = known.find(|(_, one)| one.request == request).map(|(number, _)| *number);
        let number = known.unwrap_or_else(|| {
            self.accepted += 1;
            let connection = ServedConnection {
                request,
                is_busy: false,
                result: None,
                backend: (!self.settings.is_pooled()).then_some(Backend(self.accepted)),
                pending: None,
                closed: false,
            };
            self.connections.insert(self.accepted, connection);
            self.restart_idle_timer(self.accepted, fx);
            self.accepted
        });
        fx.send(request.owner.client, DatabaseMessage::Accepted(request, self.id(number, request)));
    }

    /// Returns the number of an open connection. The client learns that any other is closed.
    pub(super) fn open(&self, from: NodeId, id: ConnectionId, fx: &mut Fx) -> Option<u64> {
        let connection = self.connections.get(&id.number);
        if connection.is_none_or(|one| id.life != self.life || one.closed) {
            fx.send(from, DatabaseMessage::Closed(id));
            return None;
        }
        Some(id.number)
    }

    /// Sends the result of a connection's statement.
    pub(super) fn respond(&mut self, number: u64, result: StatementResult, fx: &mut Fx) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        (connection.is_busy, connection.result) = (false, Some(result));
        let request = connection.request;
        fx.send(request.owner.client, DatabaseMessage::Result(self.id(number, request), result));
        self.restart_idle_timer(number, fx);
    }

    fn restart_idle_timer(&self, number: u64, fx: &mut Fx) {
        if let Some(timeout) = self.settings.idle_timeout {
            fx.arm(SessionTimer::Idle(number), Clock::Monotonic, timeout);
        }
    }

    /// Ends a session, unless a statement is running; its result restarts the timer.
    pub(super) fn end_if_idle(&mut self, number: u64, fx: &mut Fx) {
        if self.connections.get(&number).is_some_and(|one| !one.is_busy) {
            self.terminate(number, fx);
        }
    }

    /// Handles the loss of a connection. A blocked session that does not watch its socket keeps its
    /// place in the queue and its other locks until its wait ends.
    pub(super) fn disconnect(&mut self, number: u64, fx: &mut Fx) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        if self.locks.is_waiting(number) && !self.settings.notices_dead_waiters() {
            connection.closed = true;
        } else {
            self.end(number, fx);
        }
    }

    /// Ends a connection and its session. Behind a pooler, a connection has a session only during
    /// a statement or transaction, and the pooler then closes that session too.
    pub(super) fn end(&mut self, number: u64, fx: &mut Fx) {
        let Some(connection) = self.connections.remove(&number) else { return };
        let awaited = self.locks.give_up(number);
        disarm(number, fx);
        if let Some(session) = connection.backend {
            self.free_all(session, None, fx);
        }
        awaited.into_iter().for_each(|lock| self.serve(lock, fx));
    }

    /// Ends a session on the server's initiative, and closes its connection.
    pub(super) fn terminate(&mut self, number: u64, fx: &mut Fx) {
        if let Some(&ServedConnection { request, .. }) = self.connections.get(&number) {
            fx.send(request.owner.client, DatabaseMessage::Closed(self.id(number, request)));
            self.end(number, fx);
        }
    }

    /// Discards all connections and locks, when a primary steps down.
    pub(super) fn forget_connections(&mut self, fx: &mut Fx) {
        for number in std::mem::take(&mut self.connections).into_keys() {
            disarm(number, fx);
        }
        self.locks = LockManager::default();
        self.drawn_for.clear();
    }
}

/// Stops the timers of a connection that has ended.
fn disarm(number: u64, fx: &mut Fx) {
    fx.disarm(SessionTimer::LockTimeout(number));
    fx.disarm(SessionTimer::DeadlockCheck(number));
}
