//! The client's end of its connection: connecting, sending statements, and timeouts.

use super::{ConnectionId, ConnectionRequest, DatabaseClient, DatabaseMessage};
use locklab_contract::contract::KeepAlive;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The time after which a client first repeats its attempt to connect. It doubles each time.
const FIRST_BACKOFF: Duration = Duration::from_millis(200);

/// The longest time between two attempts to connect.
pub(super) const MAX_BACKOFF: Duration = Duration::from_millis(1_600);

/// The number of attempts after which the wait is [`MAX_BACKOFF`].
const MAX_DOUBLINGS: u32 = 3;

/// Returns the probes with which one end drops a silent peer after `total`. They take the last
/// seventh of that time, as in SQL Server, and at most the 675 s of Linux.
pub(super) fn keep_alive(total: Duration) -> KeepAlive {
    let (probes, probing) = (9, (total / 7).min(Duration::from_secs(675)));
    KeepAlive { idle: total - probing, interval: probing / probes, probes }
}

/// The timers of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DatabaseClientTimer {
    /// The next attempt to connect.
    Connect,
    /// The client timeout of the statement in flight.
    Timeout,
}

/// The state of the client's connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Link {
    /// There is none, or it was closed.
    Down,
    /// The client has requested one, and has doubled its wait this often.
    Connecting(u32),
    /// It is open.
    Open(ConnectionId),
}

/// The client timeout of the statement in flight.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Deadline {
    /// It has none.
    None,
    Running,
    /// It has passed. The acquire has failed, and the result is discarded.
    Passed,
}

type Fx = Effects<DatabaseClient>;

impl DatabaseClient {
    /// Sends the next statement, on a new connection if there is none.
    pub(super) fn begin(&mut self, fx: &mut Fx) {
        let Some(statement) = self.waiting.front().copied() else { return };
        match self.link {
            Link::Down => {
                self.connections += 1;
                self.connect(0, fx);
            }
            Link::Connecting(_) => {}
            Link::Open(id) => {
                fx.send(self.server, DatabaseMessage::Execute(id, statement));
                if let Some(timeout) = self.awaited_lock().and(self.settings.client_timeout) {
                    self.deadline = Deadline::Running;
                    fx.arm(DatabaseClientTimer::Timeout, Clock::Monotonic, timeout);
                }
            }
        }
    }

    /// Requests a connection, and schedules the next attempt.
    fn connect(&mut self, doublings: u32, fx: &mut Fx) {
        self.link = Link::Connecting(doublings);
        fx.send(self.server, DatabaseMessage::Connect(self.request()));
        let latest = FIRST_BACKOFF * (1 << doublings);
        let earliest = self.settings.min_reconnect.filter(|_| !self.settings.is_pair());
        let earliest = earliest.unwrap_or(latest).min(latest);
        fx.arm(DatabaseClientTimer::Connect, Clock::Monotonic, earliest..=latest);
    }

    pub(super) fn on_timer(&mut self, timer: DatabaseClientTimer, fx: &mut Fx) {
        match (timer, self.link, self.awaited_lock()) {
            (DatabaseClientTimer::Connect, Link::Connecting(doublings), _) => {
                if self.settings.is_pair() {
                    self.switch_server();
                }
                self.connect((doublings + 1).min(MAX_DOUBLINGS), fx);
            }
            (DatabaseClientTimer::Timeout, _, Some(lock)) if self.deadline == Deadline::Running => {
                self.deadline = Deadline::Passed;
                fx.notify(LockEvent::Refused { lock, definite: false });
            }
            _ => {}
        }
    }

    /// Ends the client timeout, and returns its last state.
    pub(super) fn take_deadline(&mut self, fx: &mut Fx) -> Deadline {
        if self.deadline == Deadline::Running {
            fx.disarm(DatabaseClientTimer::Timeout);
        }
        std::mem::replace(&mut self.deadline, Deadline::None)
    }

    pub(super) fn receive(&mut self, from: ServerId, body: &DatabaseMessage, fx: &mut Fx) {
        let is_connecting = matches!(self.link, Link::Connecting(_));
        let is_awaited = |request| is_connecting && request == self.request();
        let open = self.connection().filter(|_| from == self.server);
        match *body {
            // This can come from the server that it tried before. If the client closed that
            // connection, its next attempt there would be given the same one.
            DatabaseMessage::Accepted(request, connection) if is_awaited(request) => {
                (self.server, self.link) = (from, Link::Open(connection));
                fx.disarm(DatabaseClientTimer::Connect);
                self.begin(fx);
            }
            // It switches at once only the first time, because both servers may be standbys.
            DatabaseMessage::ReadOnly(request)
                if is_awaited(request)
                    && from == self.server
                    && self.link == Link::Connecting(0) =>
            {
                self.switch_server();
                self.connect(1, fx);
            }
            DatabaseMessage::Closed(connection) if open == Some(connection) => {
                self.closed(connection, true, fx);
            }
            DatabaseMessage::Result(connection, result) if open == Some(connection) => {
                self.result(connection, result, fx);
            }
            DatabaseMessage::Accepted(_, connection) | DatabaseMessage::Result(connection, _)
                if open != Some(connection) =>
            {
                fx.send(from, DatabaseMessage::Closed(connection));
            }
            _ => {}
        }
    }

    fn switch_server(&mut self) {
        self.server = ServerId(3 - self.server.0);
    }

    fn request(&self) -> ConnectionRequest {
        ConnectionRequest { owner: self.me, number: self.connections }
    }
}
