//! The server's end of its connections: accepting, retransmission, keep-alive and closing.

use super::connection::{MAX_DOUBLINGS, backoff};
use super::lock_manager::{Backend, LockManager};
use super::state::{DatabaseServer, ServedConnection, SessionTimer};
use super::{ConnectionId, ConnectionRequest, DatabaseMessage, StatementResult};
use locklab_contract::prelude::*;

/// The number of probe intervals without a response after which a client is dropped.
const PROBES: u32 = 4;

type Fx = Effects<DatabaseServer>;

impl DatabaseServer {
    pub(super) fn id(&self, number: u64) -> ConnectionId {
        ConnectionId { life: self.life, number }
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
                statement: 0,
                result: None,
                backend: (!self.settings.is_pooled()).then_some(Backend(self.accepted)),
                unanswered: 0,
                pending: None,
                resends: None,
                closed: false,
            };
            self.connections.insert(self.accepted, connection);
            self.schedule_probe(self.accepted, fx);
            self.restart_idle_timer(self.accepted, fx);
            self.accepted
        });
        fx.send(request.owner.client, DatabaseMessage::Accepted(request, self.id(number)));
    }

    /// Returns the number of an open connection, and records that its client is alive. Resets any
    /// other connection.
    pub(super) fn heard(&mut self, from: NodeId, id: ConnectionId, fx: &mut Fx) -> Option<u64> {
        let connection = self.connections.get_mut(&id.number);
        let Some(connection) = connection.filter(|one| id.life == self.life && !one.closed) else {
            fx.send(from, DatabaseMessage::Closed(id));
            return None;
        };
        connection.unanswered = 0;
        Some(id.number)
    }

    pub(super) fn answer_probe(&mut self, from: NodeId, id: ConnectionId, fx: &mut Fx) {
        if self.heard(from, id, fx).is_some() {
            fx.send(from, DatabaseMessage::Alive(id));
        }
    }

    /// Responds to a retransmitted statement with its result, or else with an acknowledgment.
    pub(super) fn acknowledge(&mut self, number: u64, place: u64, fx: &mut Fx) {
        let id = self.id(number);
        let connection = self.connections.get_mut(&number);
        let Some(connection) = connection.filter(|one| one.statement == place) else { return };
        let response = if let Some(result) = connection.result {
            DatabaseMessage::Result(id, place, result)
        } else {
            connection.resends = Some(0);
            DatabaseMessage::Working(id, place)
        };
        fx.send(connection.request.owner.client, response);
    }

    /// Sends the result of a connection's statement.
    pub(super) fn respond(&mut self, number: u64, result: StatementResult, fx: &mut Fx) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        connection.result = Some(result);
        self.send_result(number, fx);
        self.restart_idle_timer(number, fx);
    }

    /// Retransmits a result until the client acknowledges it.
    pub(super) fn resend(&mut self, number: u64, fx: &mut Fx) {
        let connection = self.connections.get_mut(&number).filter(|one| one.result.is_some());
        let Some(resends) = connection.and_then(|one| one.resends.as_mut()) else { return };
        *resends = (*resends + 1).min(MAX_DOUBLINGS);
        self.send_result(number, fx);
    }

    fn send_result(&self, number: u64, fx: &mut Fx) {
        let Some(connection) = self.connections.get(&number) else { return };
        let Some(result) = connection.result else { return };
        let message = DatabaseMessage::Result(self.id(number), connection.statement, result);
        fx.send(connection.request.owner.client, message);
        if let Some(resends) = connection.resends {
            fx.arm(SessionTimer::Resend(number), Clock::Monotonic, backoff(resends));
        }
    }

    pub(super) fn stop_resending(&mut self, number: u64, place: u64, fx: &mut Fx) {
        let connection = self.connections.get_mut(&number).filter(|one| one.statement == place);
        if connection.and_then(|one| one.resends.take()).is_some() {
            fx.disarm(SessionTimer::Resend(number));
        }
    }

    fn schedule_probe(&self, number: u64, fx: &mut Fx) {
        if let Some(keepalive) = self.settings.keepalive {
            fx.arm(SessionTimer::Probe(number), Clock::Monotonic, keepalive / PROBES);
        }
    }

    pub(super) fn probe(&mut self, number: u64, fx: &mut Fx) {
        let id = self.id(number);
        let Some(connection) = self.connections.get_mut(&number) else { return };
        let client = connection.request.owner.client;
        if connection.unanswered == PROBES - 1 {
            fx.send(client, DatabaseMessage::Closed(id));
            return self.disconnect(number, fx);
        }
        connection.unanswered += 1;
        fx.send(client, DatabaseMessage::Probe(id));
        self.schedule_probe(number, fx);
    }

    fn restart_idle_timer(&self, number: u64, fx: &mut Fx) {
        if let Some(timeout) = self.settings.idle_timeout {
            fx.arm(SessionTimer::Idle(number), Clock::Monotonic, timeout);
        }
    }

    /// Ends a session, unless a statement is running; its result restarts the timer.
    pub(super) fn end_if_idle(&mut self, number: u64, fx: &mut Fx) {
        let is_idle = |one: &ServedConnection| one.statement == 0 || one.result.is_some();
        if self.connections.get(&number).is_some_and(is_idle) {
            self.terminate(self.id(number), fx);
        }
    }

    /// Handles the loss of a connection. A blocked session that does not watch its socket keeps its
    /// place in the queue and its other locks until its wait ends.
    pub(super) fn disconnect(&mut self, number: u64, fx: &mut Fx) {
        let Some(connection) = self.connections.get_mut(&number) else { return };
        if self.locks.is_waiting(number) && !self.settings.notices_dead_waiters() {
            connection.closed = true;
            fx.disarm(SessionTimer::Probe(number));
        } else {
            self.end(number, fx);
        }
    }

    /// Ends a connection and its session. Behind a pooler, a connection has a session only during
    /// a statement or transaction, and the pooler then closes that session too.
    pub(super) fn end(&mut self, number: u64, fx: &mut Fx) {
        let Some(connection) = self.connections.remove(&number) else { return };
        let awaited = self.locks.give_up(number);
        disarm(number, &connection, fx);
        if let Some(session) = connection.backend {
            self.free_all(session, None, fx);
        }
        awaited.into_iter().for_each(|lock| self.serve(lock, fx));
    }

    /// Ends a session on the server's initiative, and closes its connection.
    pub(super) fn terminate(&mut self, id: ConnectionId, fx: &mut Fx) {
        if let Some(connection) = self.connections.get(&id.number) {
            fx.send(connection.request.owner.client, DatabaseMessage::Closed(id));
            self.end(id.number, fx);
        }
    }

    /// Discards all connections and locks, when a primary steps down.
    pub(super) fn forget_connections(&mut self, fx: &mut Fx) {
        for (number, connection) in std::mem::take(&mut self.connections) {
            disarm(number, &connection, fx);
        }
        self.locks = LockManager::default();
        self.drawn_for.clear();
    }
}

/// Stops the timers of a connection that has ended.
fn disarm(number: u64, connection: &ServedConnection, fx: &mut Fx) {
    fx.disarm(SessionTimer::LockTimeout(number));
    fx.disarm(SessionTimer::DeadlockCheck(number));
    fx.disarm(SessionTimer::Probe(number));
    if connection.resends.is_some() {
        fx.disarm(SessionTimer::Resend(number));
    }
}
