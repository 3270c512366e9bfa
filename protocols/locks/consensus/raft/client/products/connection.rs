//! How a client reconnects when its server does not respond.
//!
//! The reference client tries the next server after every request timeout. Real clients are
//! slower, and can lose a session that the reference client keeps:
//!
//! - kazoo sleeps after each round of failed connections, twice as long each time (`kazoo/retry.py`).
//!   See [`reconnect_backoff`](crate::raft::RaftSettings::reconnect_backoff).
//! - etcd's client sends all keep-alives on one stream, which it replaces only after an error
//!   (`client/v3/lease.go`). See [`pins_renewals`](crate::raft::RaftSettings::pins_renewals).
//! - A new connection carries no renewal until the server has answered its handshake, and Consul's
//!   client sends one renewal at a time. See [`handshakes`](crate::raft::RaftSettings::handshakes).
//! - ZooKeeper's Java client keeps pinging on a silent connection until its read timeout. See
//!   [`read_timeout_percent`](crate::raft::RaftSettings::read_timeout_percent). It then sleeps
//!   before it reconnects. See [`reconnect_delay`](crate::raft::RaftSettings::reconnect_delay).

use super::{Fx, RaftClient, RaftClientTimer, Retry};
use crate::raft::message::{Query, RaftMessage};
use locklab_contract::contract::Clock;
use locklab_contract::id::{LockId, ServerId};
use locklab_contract::margin::percent;
use std::time::Duration;

/// The first sleep between two rounds of connection attempts (kazoo's `delay`).
const FIRST_SLEEP: Duration = Duration::from_millis(100);

/// The sleep that follows about the fourth round without a response.
const LONG_SILENCE: Duration = Duration::from_millis(600);

/// The percentage by which a sleep varies in either direction (kazoo's `max_jitter`).
const JITTER_PERCENT: u32 = 40;

/// A request that the leader answers, and that renews nothing. No real query has this number.
pub(in crate::raft) const HANDSHAKE: RaftMessage =
    RaftMessage::Query(Query { number: 0, lock: LockId(1) });

/// The state of a client's connection to the servers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::raft) struct Connection {
    /// The server that receives all renewals, if they are pinned to one.
    pub(in crate::raft) stream: Option<ServerId>,
    /// The number of servers that have failed to respond in this round.
    failures: usize,
    /// The previous sleep, or zero if a server has responded since.
    slept: Duration,
    /// Set while renewals wait for a response to the [`HANDSHAKE`].
    pub(in crate::raft) is_down: bool,
    /// Set until the read timeout.
    pub(in crate::raft) is_kept: bool,
}

impl RaftClient {
    /// Records a response from a server.
    pub(in crate::raft) fn connected(&mut self, server: ServerId, fx: &mut Fx) {
        let Connection { is_down: was_down, is_kept, .. } = self.products.connection;
        let stream =
            self.products.connection.stream.or(self.settings.pins_renewals.then_some(server));
        self.products.connection = Connection { stream, is_kept, ..Connection::default() };
        if was_down {
            self.keep_connection(fx);
            self.send_attempt(server, fx);
        }
    }

    /// Returns true if an expired read timeout would delay the next renewal.
    pub(super) fn may_reconnect(&self) -> bool {
        self.products.connection.is_kept
            && !self.settings.reconnect_delay.is_zero()
            && !self.products.outage.is_unrenewed
            && self.session().is_some()
    }

    /// Closes a connection that was silent for too long, or on which the client itself was paused.
    pub(super) fn read_timed_out(&mut self, fx: &mut Fx) {
        if self.may_reconnect() {
            self.retry = Retry::AfterSleep;
            // If only the client was paused, the handshake succeeds at once.
            self.has_response = self.attempts.unanswered.is_none();
            let sleep = Duration::ZERO..=self.settings.reconnect_delay;
            fx.arm(RaftClientTimer::Retry, Clock::Monotonic, sleep);
        }
        self.products.connection.is_kept = false;
        self.products.is_attached = false;
    }

    /// Handles the closing of a connection that worked. Curator gives up its session a whole
    /// timeout after this moment, whenever the last reply came (`ConnectionStateManager`).
    pub(in crate::raft) fn suspended(&mut self, fx: &mut Fx) {
        let applies = self.settings.keeps_waiting && self.session().is_some();
        if let Some(timeout) = self.settings.abandons_after().filter(|_| applies) {
            fx.arm(RaftClientTimer::Validity(self.attempts.relied_on), Clock::Monotonic, timeout);
        }
    }

    /// Returns true if the read timeout has closed the connection, so that late pongs are lost.
    pub(super) fn has_timed_out(&self) -> bool {
        self.products.connection.is_down && self.settings.read_timeout_percent > 0
    }

    /// Restarts the read timeout, if the client has one.
    pub(in crate::raft) fn keep_connection(&mut self, fx: &mut Fx) {
        let timeout = percent(self.settings.lease, self.settings.read_timeout_percent, 100);
        if self.settings.handshakes && !timeout.is_zero() {
            self.products.connection.is_kept = true;
            fx.arm(RaftClientTimer::ReadTimeout, Clock::Monotonic, timeout);
        }
    }

    /// Handles a redirect on behalf of the pinned stream. A real server forwards a renewal to its
    /// leader, and ends the stream if it has none or if its process dies.
    pub(in crate::raft) fn redirect_stream(
        &mut self,
        from: ServerId,
        leader: Option<ServerId>,
        fx: &mut Fx,
    ) {
        match (self.products.connection.stream, leader) {
            (Some(stream), Some(leader)) if stream == from => {
                // The response shows that a pinned stream is still open.
                self.products.connection.is_down = false;
                self.send_attempt(leader, fx);
            }
            (Some(stream), None) if stream == from => self.products.connection.stream = None,
            (None, Some(_)) if self.settings.pins_renewals => {
                self.products.connection.stream = Some(from)
            }
            _ => {}
        }
    }

    /// Records that a server did not respond. Returns true if the client now sleeps.
    pub(in crate::raft) fn backs_off(&mut self, fx: &mut Fx) -> bool {
        if self.settings.reconnect_backoff.is_none() {
            return false;
        }
        self.products.connection.failures = (self.products.connection.failures + 1) % self.servers;
        if self.products.connection.failures == 0 {
            self.retry = Retry::AfterSleep;
            fx.draw(2 * JITTER_PERCENT + 1);
        }
        self.is_asleep()
    }

    /// Starts the sleep. The jitter of each sleep carries over to the next.
    pub(super) fn sleep(&mut self, jitter: u32, fx: &mut Fx) {
        let Some(longest) = self.settings.reconnect_backoff else { return };
        let slept = self.products.connection.slept;
        let base = if slept.is_zero() { FIRST_SLEEP } else { slept * 2 }.min(longest);
        self.products.connection.slept = percent(base, 100 - JITTER_PERCENT + jitter, 100);
        // After a long silence, the next attempt to connect may hang before it fails.
        let hangs = self.settings.handshakes && base >= LONG_SILENCE;
        let slept = self.products.connection.slept;
        let latest = if hangs { slept + self.settings.lease / 2 } else { slept };
        fx.arm(RaftClientTimer::Retry, Clock::Monotonic, slept..=latest);
    }

    /// Returns true while the client has no connection, and so sends and receives nothing.
    pub(in crate::raft) fn is_asleep(&self) -> bool {
        self.retry == Retry::AfterSleep
    }

    /// Sends a message, unless the client has no connection.
    pub(in crate::raft) fn transmit(&self, to: ServerId, message: RaftMessage, fx: &mut Fx) {
        if !self.is_asleep() {
            fx.send(to, message);
        }
    }
}
