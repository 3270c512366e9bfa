//! Finding the leader: redirects, timeouts and retransmission.

use super::products::watch::Watch;
use super::{Fx, PendingRequest, RaftClient, RaftClientTimer, Retry};
use crate::raft::lock_table::Sequence;
use locklab_contract::contract::Clock;
use locklab_contract::id::ServerId;

impl RaftClient {
    /// Handles the answer of a server that does not lead.
    pub(super) fn redirected(&mut self, from: ServerId, leader: Option<ServerId>, fx: &mut Fx) {
        self.redirect_stream(from, leader, fx);
        self.redirect_monitors(from, fx);
        if leader.is_none() {
            self.limit_releases(fx);
        }
        if from != self.leader {
            return;
        }
        // A server that has crashed or has no leader closes its connections.
        self.products.is_attached &= leader.is_some();
        if leader.is_none() && std::mem::take(&mut self.products.connection.is_kept) {
            self.suspended(fx);
        }
        match leader {
            // Servers that are not up to date may send a client in circles.
            Some(leader) if self.redirections < self.servers => {
                self.redirections += 1;
                self.move_to(leader);
                self.repeat_attempt(fx);
                self.send_all(fx);
            }
            // No server leads, or not yet. A new leader makes itself known within a heartbeat, and
            // a renewal must not wait for longer: nor for each question that is answered like that.
            _ if self.retry == Retry::AfterTimeout => {
                self.retry = Retry::Soon;
                self.has_response = false;
                fx.arm(RaftClientTimer::Retry, Clock::Monotonic, self.settings.heartbeat);
            }
            _ => {}
        }
    }

    /// Returns true if anything waits for an answer.
    fn is_waiting(&self) -> bool {
        let unanswered = |pending: &PendingRequest| {
            !matches!(pending, PendingRequest::Waits(_) | PendingRequest::GivenUp(_))
        };
        self.attempts.unanswered.is_some()
            || self.is_querying
            || self.pending.values().any(unanswered)
            || self.products.watches.values().any(Watch::awaits_response)
    }

    pub(super) fn retry_later(&mut self, fx: &mut Fx) {
        if self.retry == Retry::Never {
            self.retry = Retry::AfterTimeout;
            self.has_response = false;
            fx.arm(RaftClientTimer::Retry, Clock::Monotonic, self.settings.request_timeout);
        }
    }

    /// Retransmits the pending requests, to the next server if this one has not responded at all.
    pub(super) fn retry(&mut self, fx: &mut Fx) {
        let slept = self.is_asleep();
        self.retry = Retry::Never;
        self.redirections = 0;
        if !self.is_waiting() {
            return;
        }
        if !self.has_response {
            self.products.connection.is_down = self.settings.handshakes
                && self.session().is_some()
                && !self.products.connection.is_kept;
            self.move_to(ServerId::at((self.leader.index() + 1) % self.servers));
            if !slept && self.backs_off(fx) {
                return;
            }
        }
        self.retry_later(fx);
        if self.attempts.unanswered.is_some() {
            self.attempt(fx);
        }
        self.send_all(fx);
    }

    pub(super) fn send_all(&mut self, fx: &mut Fx) {
        let unanswered: Vec<Sequence> = self.pending.keys().copied().collect();
        for sequence in unanswered {
            self.send(sequence, fx);
        }
        if self.is_querying {
            self.query(fx);
        }
        self.resend_watches(true, fx);
    }
}
