//! Retransmission and keep-alive, and the timeouts with which they end a connection.

use super::ends::{EndId, Stall, State};
use crate::outcome::{Fate, TraceEvent};
use crate::tcp;
use crate::world::{Next, World};
use locklab_contract::contract::DisconnectReason;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;

impl World {
    /// Starts to retransmit what an end sent at this time, unless it does so already or is closed.
    #[cold]
    pub(super) fn stall(&mut self, id: EndId, since: Time) {
        let end = &self.connections[id];
        if end.stall.is_none() && end.state != State::Closed {
            self.back_off(id, since, 0, since);
        }
    }

    /// Sets the timer that follows a transmission at the time `last`.
    fn back_off(&mut self, id: EndId, since: Time, retransmissions: u32, last: Time) {
        let doublings = if self.connections.are_healed { 0 } else { retransmissions };
        let next = last + tcp::backoff(self.connections[id].state != State::Connecting, doublings);
        let timer = self.connections.next_generation();
        let due = next.min(self.gives_up_at(id, since)).max(self.now);
        self.connections[id].stall = Some(Stall { since, retransmissions, due, timer });
        self.queue.push(due, Next::Retransmit { end: id, timer });
    }

    /// Tells the monitors about the connections of the lock that a fault still holds up after its
    /// end: by a delayed message, behind which all others wait, or by a backoff.
    pub(in crate::world) fn report_held_back(&mut self) {
        // The heal ends every backoff.
        let is_healed = self.now >= Time::ZERO + self.plan.heal_at;
        for id in self.connections.ids() {
            let end = &self.connections[id];
            let (from, to) = self.connections.slots(id);
            let is_open =
                self.nodes[to].has_power && self.links.blocking(from, to).next().is_none();
            let backoff = end.stall.filter(|_| end.has_unsent() && is_open && !is_healed);
            // A message that is only as slow as usual excuses nothing.
            let usual = self.now + self.links.quality(from, to).delay.usual();
            let arrival = Some(end.last_arrival).filter(|at| end.in_flight > 0 && *at > usual);
            let nodes = [self.nodes[from].id, self.nodes[to].id];
            if let Some(due) = backoff.map(|Stall { due, .. }| due).max(arrival)
                && !nodes.contains(&NodeId::Storage)
            {
                nodes.into_iter().for_each(|node| self.observer.held_back(node, due));
            }
        }
    }

    fn gives_up_at(&self, id: EndId, since: Time) -> Time {
        let end = &self.connections[id];
        let limit = match end.state {
            State::Connecting => tcp::CONNECT_TIMEOUT,
            State::Orphaned => tcp::ORPHAN_TIMEOUT,
            State::Open | State::Closed => tcp::SEND_TIMEOUT,
        };
        since + end.keep_alive.map_or(limit, |it| it.silence_after(it.probes).min(limit))
    }

    /// Handles the timer of a stalled end, unless it is stale.
    pub(in crate::world) fn retransmit(&mut self, id: EndId, timer: u64) {
        let Some(stall) = self.connections[id].stall.filter(|it| it.timer == timer) else { return };
        if self.now >= self.gives_up_at(id, stall.since) {
            self.notify_of_end(id, DisconnectReason::TimedOut);
            return self.abort(id);
        }
        if self.connections[id].state == State::Connecting && self.shake_hands(id) {
            self.back_off(id, self.now, 0, self.now);
        } else {
            self.back_off(id, stall.since, stall.retransmissions + 1, self.now);
        }
        let end = &self.connections[id];
        if end.state == State::Connecting {
            return;
        }
        if end.has_unsent() {
            if let Some(delay) = self.packet_delay(id) {
                self.launch(id, delay);
            }
        } else {
            self.ask_for_acknowledgement(id);
        }
    }

    /// Sends a packet to which the peer's machine responds with an acknowledgement or a reset.
    fn ask_for_acknowledgement(&mut self, id: EndId) {
        let (_, to) = self.connections.slots(id);
        if self.packet_delay(id).is_none() || !self.nodes[to].has_power {
            return;
        }
        if self.connections[id.peer()].state == State::Closed {
            self.reset(id.peer());
        } else {
            self.acknowledge(id);
        }
    }

    /// Makes every stalled end retransmit now, and without backoff from now on. A retransmission
    /// also overtakes what a fault has delayed.
    pub(in crate::world) fn heal_connections(&mut self) {
        self.connections.are_healed = true;
        for id in self.connections.ids() {
            let ((from, to), end) = (self.connections.slots(id), &self.connections[id]);
            let resent = self.now + tcp::backoff(true, 0);
            let is_late = end.last_arrival > resent + self.links.quality(from, to).delay.plain();
            if is_late && end.in_flight > 0 && end.state != State::Closed {
                let was_stalled = end.stall.is_some();
                self.lose_flight(id);
                // A delay alone ends no connection, so it does not count towards the timeout.
                if let Some(stall) = self.connections[id].stall.as_mut().filter(|_| !was_stalled) {
                    stall.since = self.now;
                }
            }
            if let Some(Stall { timer, .. }) = self.connections[id].stall {
                self.queue.push(self.now, Next::Retransmit { end: id, timer });
            }
        }
    }

    /// Sets the timer for the first keep-alive probe after the peer was heard at this time.
    pub(super) fn schedule_probe(&mut self, id: EndId, heard: Time) {
        if let Some(keep_alive) = self.connections[id].keep_alive {
            let timer = self.connections.next_generation();
            self.connections[id].probe_timer = timer;
            let at = (heard + keep_alive.idle).max(self.now);
            self.queue.push(at, Next::Probe { end: id, timer });
        }
    }

    /// Handles a keep-alive timer. A paused peer answers only when it resumes, as if its machine were frozen.
    pub(in crate::world) fn probe(&mut self, id: EndId, timer: u64) {
        let end = &self.connections[id];
        let is_current = end.state == State::Open && end.probe_timer == timer;
        let Some(keep_alive) = end.keep_alive.filter(|_| is_current) else { return };
        let (_, to) = self.connections.slots(id);
        let is_paused = !self.nodes[to].faults.paused.is_empty();
        if std::mem::replace(&mut self.connections[id].has_waiting_probe, false) && !is_paused {
            self.ask_for_acknowledgement(id);
        }
        let heard = self.connections[id].last_heard;
        let silence = self.now.since(heard);
        if silence < keep_alive.idle {
            return self.schedule_probe(id, heard);
        }
        if silence >= keep_alive.silence_after(keep_alive.probes) {
            self.notify_of_end(id, DisconnectReason::TimedOut);
            return self.reset(id);
        }
        self.queue.push(self.after(keep_alive.interval), Next::Probe { end: id, timer });
        if is_paused {
            self.connections[id].has_waiting_probe = true;
            self.faults.record_hit_on_all(&self.nodes[to].faults.paused);
        } else {
            self.ask_for_acknowledgement(id);
        }
        if self.connections[id].last_heard > heard
            && self.observer.traces_sending(self.now, Fate::Arrives(self.now))
        {
            self.trace_keep_alive(id);
        }
    }

    /// Shows the response to a probe as a message that takes no time.
    fn trace_keep_alive(&mut self, id: EndId) {
        let (own, peer) = self.connections.slots(id);
        let (from, to, sent) = (self.nodes[peer].id, self.nodes[own].id, self.now);
        let message = "KeepAlive".to_owned();
        self.trace_sent(peer, to, message.clone(), Fate::Arrives(sent));
        self.trace(|| TraceEvent::Delivered { from, to, message, sent });
    }
}
