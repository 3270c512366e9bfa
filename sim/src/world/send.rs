//! Sends a message and decides how the network delivers it.

use super::connections::first_delay;
use super::script::Fates;
use super::{Next, World};
use crate::node_set::NodeSet;
use crate::outcome::{Fate, TraceEvent};
use locklab_contract::id::NodeId;
use locklab_contract::system::MessageHandle;
use locklab_contract::time::Time;

impl World {
    /// Hands a message to the network.
    pub(super) fn send(&mut self, from: usize, to: NodeId, body: MessageHandle) {
        self.nodes[from].last_sent = self.now;
        self.observer.measures.messages += u64::from(body.is_of_lock());
        if matches!(to, NodeId::Server(_))
            && self.is_server(from)
            && self.system.is_heartbeat(&body)
        {
            self.observer.measures.heartbeats += 2;
        }
        let Some(slot) = self.slot(to) else { return self.system.discard_message(body) };
        let fate = self.fate(from, slot);
        if fate.is_ok() && self.loses_renewal(from, slot, &body) {
            return self.drop_datagram(from, to, body, Fate::Lost);
        }
        if let Some(end) = self.end_for(from, slot, &body) {
            return self.enqueue(end, body, first_delay(fate));
        }
        let (delay, copy) = match fate {
            Ok(delays) => delays,
            Err(fate) => return self.drop_datagram(from, to, body, fate),
        };
        let leaves = self.now.max(self.nodes[from].last_sync.ends);
        let (mut at, mut earliest_copy) = (leaves + delay, leaves);
        if self.imitates_sockets
            && let Some(ordering) = self.system.ordering(&body)
        {
            at = self.orderings.arrival((from, slot, ordering), at, self.now);
            earliest_copy = at;
        }
        self.trace_datagram(from, to, &body, Fate::Arrives(at));
        if let Some(delay) = copy {
            let copy = self.system.duplicate(&body);
            self.dispatch(from, slot, copy, earliest_copy.max(leaves + delay));
        }
        self.dispatch(from, slot, body, at);
    }

    fn drop_datagram(&mut self, from: usize, to: NodeId, body: MessageHandle, fate: Fate) {
        self.trace_datagram(from, to, &body, fate);
        self.system.discard_message(body);
    }

    #[inline(always)]
    fn trace_datagram(&mut self, from: usize, to: NodeId, body: &MessageHandle, fate: Fate) {
        if self.observer.traces_sending(self.now, fate) {
            self.trace_sent(from, to, format!("{:?}", self.system.message(body)), fate);
        }
    }

    #[cold]
    pub(super) fn trace_sent(&mut self, from: usize, to: NodeId, message: String, fate: Fate) {
        let from = self.nodes[from].id;
        self.trace(|| TraceEvent::Sent { from, to, message, fate });
    }

    #[inline(always)]
    pub(super) fn dispatch(&mut self, from: usize, to: usize, body: MessageHandle, at: Time) {
        let sent = self.now;
        self.queue.push(at, Next::Arrival { from, to, body, sent, cut: false });
    }

    /// Drops a message for a node that is down. A server's machine refuses a client's request.
    #[cold]
    pub(super) fn refuse(&mut self, from: usize, to: usize, body: MessageHandle) {
        let sender = self.nodes[from].id;
        if self.imitates_sockets
            && self.nodes[to].has_power
            && self.is_server(to)
            && matches!(sender, NodeId::Client(_))
            && let Some(refusal) = self.system.refusal(&body)
        {
            self.send(to, sender, refusal);
        }
        self.system.discard_message(body);
    }

    /// Returns true if a message is a renewal, and a fault drops renewals on its link.
    fn loses_renewal(&mut self, from: usize, to: usize, body: &MessageHandle) -> bool {
        let mut losses = self.links.renewal_losses(from, to).peekable();
        if losses.peek().is_none() || !self.system.is_renewal(body) {
            return false;
        }
        losses.for_each(|fault| self.faults.record_hit(fault));
        true
    }

    /// Samples the delay of a message and of its duplicate, if any, or returns why it is dropped.
    #[inline(always)]
    pub(super) fn drawn_fate(&mut self, from: usize, to: usize) -> Fates {
        let faults = &mut self.faults;
        let rng = &mut self.nodes[from].network_rng;
        self.links.fate(from, to, rng, |fault| faults.record_hit(fault))
    }

    /// Drops the messages that are in flight on links that have just been cut.
    pub(super) fn cut_in_flight(&mut self, fault: usize, senders: &NodeSet, receivers: &NodeSet) {
        self.orderings.cut(senders, receivers);
        let mut hits =
            self.cut_connections(|from, to| senders.contains(from) && receivers.contains(to));
        for next in self.queue.waiting_mut() {
            if let Next::Arrival { from, to, cut, .. } = next
                && !*cut
                && senders.contains(*from)
                && receivers.contains(*to)
            {
                *cut = true;
                hits += 1;
            }
        }
        self.faults.record_hits(fault, hits);
    }
}
