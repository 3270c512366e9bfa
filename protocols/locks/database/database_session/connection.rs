//! The client's end of its connection: connecting, retransmission, keep-alive and resets.

use super::{ConnectionId, ConnectionRequest, DatabaseClient, DatabaseMessage};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The first retransmission timeout. It doubles each time, as on Linux.
const FIRST_BACKOFF: Duration = Duration::from_millis(200);

/// The longest retransmission timeout. Linux goes up to 2 minutes.
pub(super) const MAX_BACKOFF: Duration = Duration::from_millis(1_600);

/// The number of retransmissions after which the timeout is [`MAX_BACKOFF`].
pub(super) const MAX_DOUBLINGS: u32 = 3;

/// The time after which Linux abandons unacknowledged data (`tcp_retries2`).
pub(super) const RETRANSMISSION_LIMIT: Duration = Duration::from_secs(924);

/// The number of unanswered keep-alive probes after which the client drops its connection.
const PROBES: u32 = 10;

/// Returns the retransmission timeout after this many retransmissions.
pub(super) fn backoff(repeats: u32) -> Duration {
    (FIRST_BACKOFF * (1 << repeats)).min(MAX_BACKOFF)
}

/// Returns the last part of a client's keep-alive time, during which it sends probes: 10 s of
/// SQL Server's 40 s, and at most the 675 s of Linux.
pub(super) fn probing_time(keepalive: Duration) -> Duration {
    (keepalive / 4).min(Duration::from_secs(675))
}

/// The client's only timer: for a retransmission, a keep-alive probe or a client timeout.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RepeatStatement;

/// The state of the client's connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Link {
    /// There is none, or it was closed.
    Down,
    /// The client has requested one.
    Connecting,
    /// It is open.
    Open(ConnectionId),
}

/// The client timeout of the statement in flight.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Deadline {
    /// It has none.
    None,
    /// This much is left when the timer fires.
    Remaining(Duration),
    /// It has passed. The acquire has failed, and the result is discarded.
    Passed,
}

type Fx = Effects<DatabaseClient>;

impl DatabaseClient {
    /// Sends the next statement, on a new connection if there is none.
    pub(super) fn begin(&mut self, fx: &mut Fx) {
        (self.acknowledged, self.silence) = (false, Duration::ZERO);
        match self.link {
            _ if self.waiting.is_empty() => return self.wait(fx),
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
        self.transmit(fx);
    }

    /// Returns true if the server has acknowledged everything that the client sent.
    fn is_quiet(&self) -> bool {
        self.acknowledged || self.waiting.is_empty()
    }

    /// Sends the connection request or the statement, and schedules its retransmission.
    fn transmit(&mut self, fx: &mut Fx) {
        let Some(statement) = self.waiting.front().copied() else { return };
        let message = match self.link {
            Link::Down => return,
            Link::Connecting => DatabaseMessage::Connect(self.request()),
            Link::Open(id) => DatabaseMessage::Execute(id, self.statements, statement),
        };
        fx.send(self.server, message);
        let after = self.schedule(backoff(self.repeats));
        let may_be_early = self.link == Link::Connecting && !self.settings.is_pair();
        let earliest = self.settings.min_reconnect.filter(|_| may_be_early).unwrap_or(after);
        fx.arm(RepeatStatement, Clock::Monotonic, earliest.min(after)..=after);
    }

    /// Sends nothing until the next keep-alive probe or the client timeout, if there is either.
    fn wait(&mut self, fx: &mut Fx) {
        let probe = self.connection().and(self.settings.client_keepalive).map(|keepalive| {
            let probing = probing_time(keepalive);
            (keepalive - probing).saturating_sub(self.silence).max(probing / PROBES)
        });
        let timeout = match self.deadline {
            Deadline::Remaining(remaining) => Some(remaining),
            Deadline::None | Deadline::Passed => None,
        };
        match probe.or(timeout) {
            Some(after) => fx.arm(RepeatStatement, Clock::Monotonic, self.schedule(after)),
            None => fx.disarm(RepeatStatement),
        }
    }

    /// Returns the timer's duration, at most `after`, and counts it against both timeouts.
    fn schedule(&mut self, mut after: Duration) -> Duration {
        if let Deadline::Remaining(remaining) = &mut self.deadline {
            after = after.min(*remaining);
            *remaining -= after;
        }
        if self.connection().and(self.settings.client_keepalive).is_some() {
            self.silence += after;
        }
        after
    }

    pub(super) fn on_timer(&mut self, fx: &mut Fx) {
        if let (Deadline::Remaining(Duration::ZERO), Some(lock)) =
            (self.deadline, self.awaited_lock())
        {
            self.deadline = Deadline::Passed;
            fx.notify(LockEvent::Refused { lock, definite: false });
        }
        if let Some((connection, keepalive)) = self.connection().zip(self.settings.client_keepalive)
        {
            let is_quiet = self.is_quiet();
            if self.silence >= keepalive || (!is_quiet && self.silence >= RETRANSMISSION_LIMIT) {
                fx.send(self.server, DatabaseMessage::Closed(connection));
                return self.closed(connection, false, fx);
            }
            if is_quiet && self.silence >= keepalive - probing_time(keepalive) {
                fx.send(self.server, DatabaseMessage::Probe(connection));
            }
        }
        if self.is_quiet() {
            return self.wait(fx);
        }
        if self.link == Link::Connecting && self.settings.is_pair() {
            self.switch_server();
        }
        self.repeats = (self.repeats + 1).min(MAX_DOUBLINGS);
        self.transmit(fx);
    }

    pub(super) fn receive(&mut self, from: ServerId, body: &DatabaseMessage, fx: &mut Fx) {
        let is_connecting = self.link == Link::Connecting;
        let is_awaited = |request| is_connecting && request == self.request();
        let open = self.connection().filter(|_| from == self.server);
        match *body {
            // This can come from the server that it tried before. If the client closed that
            // connection, its next attempt there would be given the same one.
            DatabaseMessage::Accepted(request, connection) if is_awaited(request) => {
                (self.server, self.link, self.statements) = (from, Link::Open(connection), 0);
                self.begin(fx);
            }
            // It switches at once only the first time, because both servers may be standbys.
            DatabaseMessage::ReadOnly(request)
                if is_awaited(request) && from == self.server && self.repeats == 0 =>
            {
                self.switch_server();
                self.repeats = 1;
                self.transmit(fx);
            }
            // The probe may belong to the connection that is being accepted.
            DatabaseMessage::Probe(_) if is_connecting => {}
            DatabaseMessage::Closed(connection) if open == Some(connection) => {
                self.closed(connection, true, fx);
            }
            DatabaseMessage::Accepted(_, connection)
            | DatabaseMessage::Result(connection, ..)
            | DatabaseMessage::Working(connection, _)
            | DatabaseMessage::Probe(connection)
            | DatabaseMessage::Alive(connection) => {
                if open == Some(connection) {
                    self.receive_on(connection, body, fx);
                } else {
                    // The kernel resets a connection that it does not know.
                    fx.send(from, DatabaseMessage::Closed(connection));
                }
            }
            _ => {}
        }
    }

    /// Handles a message on the open connection.
    fn receive_on(&mut self, connection: ConnectionId, body: &DatabaseMessage, fx: &mut Fx) {
        let was_quiet = self.is_quiet();
        match *body {
            DatabaseMessage::Result(_, number, result) if number == self.statements => {
                if was_quiet {
                    fx.send(self.server, DatabaseMessage::Received(connection, number));
                }
                return self.result(connection, result, fx);
            }
            DatabaseMessage::Working(_, number) if number == self.statements && !was_quiet => {
                (self.acknowledged, self.repeats) = (true, 0);
            }
            DatabaseMessage::Probe(_) => fx.send(self.server, DatabaseMessage::Alive(connection)),
            DatabaseMessage::Alive(_) => {}
            _ => return,
        }
        self.silence = Duration::ZERO;
        let is_timing = matches!(self.deadline, Deadline::Remaining(_));
        let timer_changes = !was_quiet || self.settings.client_keepalive.is_some();
        if self.is_quiet() && timer_changes && !is_timing {
            self.wait(fx);
        }
    }

    fn switch_server(&mut self) {
        self.server = ServerId(3 - self.server.0);
    }

    fn request(&self) -> ConnectionRequest {
        ConnectionRequest { owner: self.me, number: self.connections }
    }
}
