//! Retransmission, keep-alive and the timeouts that end a connection.

use super::end::{End, Owner, State};
use super::{Body, Effect, EndId, Tcp};
use crate::{NodeId, Time};
use locklab_contract::time::nanos;
use locklab_sim::tcp::{
    self, ACCEPT_TIMEOUT, CONNECT_TIMEOUT, FIN_TIMEOUT, MAX_RTO, ORPHAN_TIMEOUT, SEND_TIMEOUT,
};
use std::collections::VecDeque;

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Action {
    GiveUp,
    /// Give up and send RST.
    Abort,
    Retransmit,
    Probe,
}

impl Tcp {
    pub(crate) fn on_timer(&mut self, id: EndId, now: Time) {
        let action = self.update(id, |end, effects| {
            end.timer = end.timer.filter(|&at| at > now);
            let action = end.next_action().filter(|(at, _)| *at <= now.0).map(|(_, action)| action);
            match action {
                Some(Action::GiveUp) => end.fail(libc::ETIMEDOUT, effects),
                Some(Action::Abort) => end.abort(libc::ETIMEDOUT, effects),
                Some(Action::Retransmit) => {
                    end.retransmissions += 1;
                    end.retransmit(now, effects);
                }
                Some(Action::Probe) => {
                    end.keep_alive_probes += 1;
                    end.last_transmission = now;
                    end.send(Body::Probe, false, effects);
                }
                None => {}
            }
            action
        });
        if action.flatten() == Some(Action::GiveUp) {
            self.leave_half_open(id.peer(), now);
        }
    }

    /// Retransmits whatever has not been acknowledged, without waiting for its timer.
    pub(crate) fn retransmit_between(
        &mut self,
        filter: impl Fn(NodeId, NodeId) -> bool,
        now: Time,
    ) {
        for id in self.find(|end| end.awaits_ack() && filter(end.node, end.peer_node)) {
            self.update(id, |end, effects| end.retransmit(now, effects));
        }
    }
}

impl End {
    /// Asks for a timer call, unless an earlier one is coming anyway.
    pub(super) fn arm_timer(&mut self, effects: &mut VecDeque<Effect>) {
        if let Some((at, _)) = self.next_action()
            && self.timer.is_none_or(|timer| at < timer.0)
        {
            self.timer = Some(Time(at));
            effects.push_back(Effect::SetTimer(self.id, Time(at)));
        }
    }

    fn awaits_ack(&self) -> bool {
        matches!(self.state, State::SynSent | State::SynReceived) || !self.outbox.is_empty()
    }

    fn user_timeout(&self) -> Option<u64> {
        let millis = self.options.user_timeout_millis;
        (millis > 0).then(|| u64::from(millis) * MILLISECOND)
    }

    /// What happens next if nothing arrives, and when.
    fn next_action(&self) -> Option<(u64, Action)> {
        if self.awaits_ack() {
            Some(self.next_retransmission())
        } else if self.state == State::Failed {
            None
        } else if self.owner == Owner::Nobody {
            Some((self.last_heard.0 + nanos(FIN_TIMEOUT), Action::GiveUp))
        } else {
            self.options.keep_alive.then(|| self.next_keep_alive())
        }
    }

    fn next_retransmission(&self) -> (u64, Action) {
        let backoff = nanos(tcp::backoff(self.is_established(), self.retransmissions));
        let (since, next) = (self.waiting_since.0, self.last_transmission.0 + backoff);
        // A peer that answers window probes may keep its window closed.
        let silent_since = if self.in_flight == 0 { since.max(self.last_heard.0) } else { since };
        let give_up = match (self.state, self.user_timeout(), self.owner) {
            (State::SynReceived, ..) => since + nanos(ACCEPT_TIMEOUT),
            (State::SynSent, user, _) => since + user.unwrap_or(nanos(CONNECT_TIMEOUT)),
            (_, Some(user), _) => since + user,
            // A closed socket gives up in place of a retransmission, even if it was closed late.
            (.., Owner::Nobody) if backoff == nanos(MAX_RTO) => next,
            (.., Owner::Nobody) => next.max(silent_since + nanos(ORPHAN_TIMEOUT)),
            _ => silent_since + nanos(SEND_TIMEOUT),
        };
        (next, Action::Retransmit).min((give_up, Action::GiveUp))
    }

    fn next_keep_alive(&self) -> (u64, Action) {
        let (options, heard) = (self.options, self.last_heard.0);
        if self.keep_alive_probes == 0 {
            return (heard + u64::from(options.keep_idle_seconds) * SECOND, Action::Probe);
        }
        let at = self.last_transmission.0 + u64::from(options.keep_interval_seconds) * SECOND;
        // A user timeout replaces the limit on the number of probes.
        let is_dead = match self.user_timeout() {
            Some(timeout) => at >= heard + timeout,
            None => self.keep_alive_probes >= options.keep_count,
        };
        (at, if is_dead { Action::Abort } else { Action::Probe })
    }

    fn retransmit(&mut self, now: Time, effects: &mut VecDeque<Effect>) {
        self.last_transmission = now;
        match self.state {
            State::SynSent => self.send(Body::Syn, true, effects),
            State::SynReceived => self.send(Body::SynAck, true, effects),
            _ if self.in_flight == 0 => self.send(Body::Probe, true, effects),
            _ => {
                for chunk in self.outbox.iter().take(self.in_flight) {
                    self.send(Body::Data(chunk.clone()), true, effects);
                }
            }
        }
    }
}
