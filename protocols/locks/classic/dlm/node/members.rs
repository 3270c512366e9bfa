//! Cluster membership, with failure detection.
//!
//! Nodes exchange heartbeats. An unresponsive node is excluded from the next view, provided that
//! the view has a majority. Its locks are then released, and other nodes take over its resources.
//! The node may only be partitioned, so a node that gets no response from a majority stops itself,
//! as if a *watchdog* had reset its machine. The others wait for that before they grant anything:
//! first *fence*, then recover. This is Pacemaker's diskless fencing (`sbd` with only a watchdog),
//! in which the others wait for twice the watchdog timeout.

use super::{DlmNode, DlmTimer};
use crate::dlm::{DlmBody, DlmView};
use locklab_contract::prelude::*;

/// The number of beats in the time after which a node is dead.
const BEATS: u32 = 4;

/// The beats of a node, and the answers of the others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Heartbeats {
    /// The number of its beats.
    beats: u64,
    /// The newest beat that most nodes answered.
    confirmed: u64,
    /// The beat with which it entered the view.
    entered: u64,
    /// True while it may use what it is granted: most nodes have answered in this view, or since it was
    /// last so.
    valid: bool,
    /// The nodes that answered the newest beat.
    answered: BTreeSet<ClientId>,
    /// The number of beats that each node has left without an answer.
    silent: BTreeMap<ClientId, u32>,
}

impl DlmNode {
    /// Returns the nodes in the view, this one included.
    pub(super) fn members(&self) -> impl Iterator<Item = ClientId> + '_ {
        (0..self.nodes).map(ClientId::at).filter(|node| !self.view.absent.contains(node))
    }

    pub(super) fn others(&self) -> Vec<ClientId> {
        self.members().filter(|other| *other != self.me.client).collect()
    }

    /// Returns the node that has this name in its part: names are spread over the nodes in the view.
    pub(super) fn of_name(&self, lock: LockId) -> ClientId {
        let absent = self.view.absent.len();
        let place = lock.index() % self.nodes.saturating_sub(absent).max(1);
        if absent == 0 {
            ClientId::at(place)
        } else {
            self.members().nth(place).unwrap_or(self.me.client)
        }
    }

    fn is_majority(&self, nodes: usize) -> bool {
        nodes > self.nodes / 2
    }

    /// Sends a beat, and has the watchdog count from it.
    pub(super) fn send_beat(&mut self, fx: &mut Effects<Self>) {
        let dead_after = self.rules.dead_after;
        if dead_after.is_zero() {
            return;
        }
        self.heartbeats.beats += 1;
        self.heartbeats.answered.clear();
        let number = self.heartbeats.beats;
        fx.arm(DlmTimer::Watchdog(number), Clock::Monotonic, dead_after);
        fx.arm(DlmTimer::Beat, Clock::Monotonic, dead_after / BEATS);
        for other in self.others() {
            *self.heartbeats.silent.entry(other).or_default() += 1;
            self.send(other, DlmBody::Beat(number), fx);
        }
        self.is_alive(self.me.client, number, fx);
    }

    /// Begins a view without those that are dead, if there are any and most nodes are left; and beats.
    pub(super) fn beat(&mut self, fx: &mut Effects<Self>) {
        let silent =
            |node: &ClientId| self.heartbeats.silent.get(node).is_some_and(|beats| *beats >= BEATS);
        let dead: Vec<ClientId> = self.others().into_iter().filter(silent).collect();
        if !dead.is_empty() && self.is_majority(self.members().count() - dead.len()) {
            let absent = self.view.absent.iter().copied().chain(dead).collect();
            return self.found_view(absent, fx);
        }
        self.send_beat(fx);
    }

    /// Hears that a node is alive, and in the same view, since the beat of this number.
    pub(super) fn is_alive(&mut self, node: ClientId, number: u64, fx: &mut Effects<Self>) {
        self.heartbeats.silent.remove(&node);
        if number != self.heartbeats.beats || !self.heartbeats.answered.insert(node) {
            return;
        }
        if self.is_majority(self.heartbeats.answered.len()) {
            self.confirm(number, fx);
        }
    }

    /// Learns that most nodes were in this view after it sent the beat of this number.
    fn confirm(&mut self, number: u64, fx: &mut Effects<Self>) {
        for older in self.heartbeats.confirmed..number {
            fx.disarm(DlmTimer::Watchdog(older));
        }
        let entered = self.has_entered();
        self.heartbeats.confirmed = number;
        if !entered {
            self.resume_if_complete(fx);
        }
        if !std::mem::replace(&mut self.heartbeats.valid, true) {
            self.pursue_all(fx);
        }
    }

    /// Returns true if most nodes have answered in this view. Until then they may have left it already, with all
    /// that they reported: whoever stood still hears of a view long after it was over.
    pub(super) fn has_entered(&self) -> bool {
        self.heartbeats.confirmed >= self.heartbeats.entered
    }

    /// Returns true if the node may use what it is granted.
    pub(super) fn is_valid(&self) -> bool {
        self.heartbeats.valid || self.rules.dead_after.is_zero()
    }

    /// Enters a new view with a beat. What was granted to it and not used counts no more: its master may have
    /// been left behind as well.
    pub(super) fn begin_pulse(&mut self, fx: &mut Effects<Self>) {
        if !self.is_valid() {
            self.claims.values_mut().for_each(|claim| claim.held = None);
        }
        if self.claims.values().all(|claim| claim.held.is_none()) {
            self.heartbeats.valid = false;
        }
        self.heartbeats.silent.clear();
        self.send_beat(fx);
    }

    /// Has it grant nothing before most nodes have answered the newest beat.
    pub(super) fn await_entry(&mut self) {
        self.heartbeats.entered = self.heartbeats.beats;
    }

    /// Stops if most nodes have not answered since the last beat that they did answer.
    pub(super) fn watch(&mut self, number: u64, fx: &mut Effects<Self>) {
        if number == self.heartbeats.confirmed && self.heartbeats.valid {
            self.stop(fx);
        }
    }

    /// Gives up all locks, as a machine does that is reset, and comes back in a new view.
    pub(super) fn stop(&mut self, fx: &mut Effects<Self>) {
        if self.claims.values().any(|claim| claim.used) {
            // An application that loses a lock no longer waits for the next.
            for (lock, claim) in &mut self.claims {
                if claim.wanted.take().is_some() {
                    fx.notify(LockEvent::Refused { lock: *lock, definite: true });
                }
            }
        }
        for lock in self.claims.keys().copied().collect::<Vec<_>>() {
            self.lose(lock, fx);
        }
        self.claims.retain(|_, claim| claim.wanted.is_some());
        for claim in self.claims.values_mut() {
            (claim.held, claim.asked, claim.blocks) = (None, None, None);
        }
        let absent = self.view.absent.iter().copied().filter(|node| *node != self.me.client);
        self.found_view(absent.collect(), fx);
        self.pursue_all(fx);
    }

    /// Begins a new view.
    pub(super) fn found_view(&mut self, absent: BTreeSet<ClientId>, fx: &mut Effects<Self>) {
        let number = self.view.number.saturating_add(1);
        self.enter(DlmView { number, founder: Some(self.me), absent }, fx);
    }

    /// Waits until those have stopped that are not in the view. Each wait has a number of its own, for an
    /// earlier one may have been shorter.
    pub(super) fn fence(&mut self, fx: &mut Effects<Self>) {
        let number = self.heartbeats.beats;
        self.fencing = Some(number);
        fx.arm(DlmTimer::Fenced(number), Clock::Monotonic, self.rules.fence_delay);
    }

    pub(super) fn others_have_stopped(&mut self, number: u64, fx: &mut Effects<Self>) {
        if self.fencing == Some(number) {
            self.fencing = None;
            self.resume(fx);
        }
    }
}
