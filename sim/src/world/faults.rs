//! The simulator as a host of the fault engine.

use super::node::Busy;
use super::{Next, World};
use crate::fault::{
    DiskLoss, FaultAction, FaultSpec, LinkFault, LinkSelector, NodeFault, PartitionShape, Targets,
};
use crate::fault_engine::{self, Engine, Host, ScheduledAction};
use crate::links::LinkRule;
use crate::node_set::NodeSet;
use crate::outcome::TraceEvent;
use crate::target::Target;
use locklab_contract::contract::{Clock, Event, HostEvent, LeaseEvent, OperatorAct, Trigger};
use locklab_contract::id::NodeId;
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::convert::Infallible;

impl World {
    /// Describes a fault, with the nodes that its roles select now in place of those roles.
    fn describe_fault(&self, kind: &FaultSpec) -> String {
        let mut groups = kind.targets();
        let is_indirect =
            |it: &Target| it.is_role() || matches!(it, Target::Minority | Target::Majority);
        groups.retain(|group| group.0.iter().any(is_indirect));
        // "the leader" is part of "a minority with the leader".
        groups.sort_by_key(|group| Reverse(group.prose().len()));
        let text = groups.into_iter().fold(kind.to_string(), |text, group| {
            match self.name_nodes(&self.aim(group, self.faults.subject)) {
                Some(names) => text.replace(&group.prose(), &names),
                None => text,
            }
        });
        text + &self.describe_sides(kind).unwrap_or_default()
    }

    /// Names the two sides of a predefined partition, if it has exactly two.
    fn describe_sides(&self, kind: &FaultSpec) -> Option<String> {
        let FaultAction::ToLinks(LinkSelector::Shape(shape), _) = kind.does() else { return None };
        let [(one, other)] = &self.apart(shape)[..] else { return None };
        Some(format!("; {} cannot reach {}", self.name_nodes(one)?, self.name_nodes(other)?))
    }

    /// Returns `s1` or `{s1, s2}`, or `None` for an empty set.
    fn name_nodes(&self, nodes: &NodeSet) -> Option<String> {
        let names: Vec<_> = nodes.slots().map(|at| self.nodes[at].id.to_string()).collect();
        match names.as_slice() {
            [] => None,
            [name] => Some(name.clone()),
            _ => Some(format!("{{{}}}", names.join(", "))),
        }
    }

    /// Schedules the faults that have a fixed time.
    pub(super) fn begin_faults(&mut self) {
        fault_engine::begin(self);
    }

    /// Executes a scheduled action of the fault engine.
    pub(super) fn fault_is_due(&mut self, due: ScheduledAction) {
        let Ok(()) = fault_engine::come_due(self, due);
    }

    /// Injects the faults that this event triggers.
    pub(super) fn event_happened(&mut self, trigger: Trigger, slot: usize) {
        let Ok(()) = fault_engine::happened(self, trigger, slot);
    }

    /// Injects the faults whose trigger is an unreported result of a server's step.
    pub(super) fn check_owners(&mut self) {
        let seen = self.server_watch.look(&*self.system);
        for (trigger, node) in seen {
            if let Some(slot) = self.slot(node) {
                self.event_happened(trigger, slot);
            }
        }
    }

    pub(super) fn crash(&mut self, slot: usize, fault: usize, disk: DiskLoss) {
        self.note_data_loss(slot, fault, disk);
        // An expiry can survive on the disk although the crash discards its report.
        let is_expiry = |event: &Event| matches!(event, Event::Lease(LeaseEvent::Expired { .. }));
        if self.is_server(slot) && self.nodes[slot].pending.events.iter().any(is_expiry) {
            self.sweep(slot);
        }
        let node = &self.nodes[slot];
        let (id, up) = (node.id, node.up);
        let mut closed = Vec::new();
        if up {
            self.record_orphans(slot);
            self.clear_queue(slot);
            let node = &mut self.nodes[slot];
            if let Some(Event::Storage(event)) = node.pending.events.front() {
                self.interrupted_write = Some(*event);
            }
            node.die(&mut *self.system);
            if disk == DiskLoss::Kept {
                closed = self.system.closed_connections(id);
            }
            self.system.crash(id);
            self.faults.record_hit(fault);
        }
        self.nodes[slot].has_power &= disk == DiskLoss::Kept;
        self.nodes[slot].has_unsynced_writes &= disk == DiskLoss::Kept;
        match disk {
            DiskLoss::Kept => {}
            DiskLoss::UnsyncedLost => self.system.lose_unsynced(id),
            DiskLoss::Wiped => self.system.wipe(id),
        }
        if up {
            self.observe(slot, Event::Host(HostEvent::Crashed));
            if self.is_server(slot) {
                self.sweep(slot);
            }
            if let NodeId::Client(client) = id {
                for event in self.owners.client_died(&*self.system, client) {
                    self.observe(slot, event);
                }
            }
        }
        for (to, body) in closed {
            self.send(slot, to, body);
        }
        self.drop_connections(slot);
    }

    /// Counts each timer whose due time changed as an effect of the fault.
    fn clocks_changed(&mut self, slot: usize, fault: usize, what: NodeFault) {
        let hits = self.rearm(slot, what.changes_pace_of());
        self.faults.record_hits(fault, hits);
    }
}

impl Host for World {
    type Error = Infallible;

    fn engine(&self) -> &Engine {
        &self.faults
    }

    fn engine_mut(&mut self) -> &mut Engine {
        &mut self.faults
    }

    fn now(&self) -> Time {
        self.now
    }

    fn later(&mut self, at: Time, due: ScheduledAction) {
        self.queue.push(at, Next::Fault(due));
    }

    fn aim(&self, targets: &Targets, subject: Option<usize>) -> NodeSet {
        self.aim_context(subject).aim(targets)
    }

    fn apart(&self, shape: PartitionShape) -> Vec<(NodeSet, NodeSet)> {
        self.aim_context(None).apart(shape)
    }

    fn is_disturbed(&self) -> bool {
        self.links.disturbed()
    }

    fn begins(&mut self, fault: usize, touched: &NodeSet) {
        let plan = self.plan.clone();
        let kind = &plan.faults[fault].kind;
        self.observer.watched.injected(kind.name(), self.observer.standing());
        let nodes = touched.slots().map(|slot| self.nodes[slot].id).collect();
        if self.observer.is_tracing() {
            let what = self.describe_fault(kind);
            self.trace(|| TraceEvent::FaultBegins { fault, nodes, what, is_panic: false });
        }
    }

    fn ends(&mut self, fault: usize) {
        self.trace(|| TraceEvent::FaultEnds { fault });
    }

    fn report(&mut self, slot: usize, event: HostEvent) {
        if event == HostEvent::Healed {
            self.heal_connections();
        }
        self.observe(slot, Event::Host(event));
    }

    fn reset_connections(&mut self, of: &NodeSet, heard_by: &NodeSet) -> u64 {
        let mut closed = 0;
        for from in of.slots().collect::<Vec<_>>() {
            for (to, body) in self.system.closed_connections(self.nodes[from].id) {
                // A middlebox sends the reset, so faults on the link do not delay it.
                if let Some(to) = self.slot(to).filter(|to| heard_by.contains(*to)) {
                    self.dispatch(from, to, body, self.now);
                    closed += 1;
                } else {
                    self.system.discard_message(body);
                }
            }
        }
        closed + self.reset_ends(of, heard_by)
    }

    fn put_rule(&mut self, rule: LinkRule) {
        if matches!(rule.policy, LinkFault::Cut) {
            self.cut_in_flight(rule.fault, &rule.from, &rule.to);
        }
        self.links.rules.push(rule);
    }

    fn lift_rules(&mut self, strike: u64) {
        self.links.rules.retain(|rule| rule.strike != strike);
        self.report_held_back();
    }

    fn begin_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), Infallible> {
        let now = self.now;
        if let Some(deadlines) = &mut self.deadlines {
            deadlines.excuse(slot);
        }
        let node = &mut self.nodes[slot];
        // A crashed process cannot be paused.
        if matches!(what, NodeFault::Paused) && !node.up {
            return Ok(());
        }
        let stood = !node.faults.paused.is_empty();
        node.faults.add(fault, what);
        match what {
            NodeFault::Paused => {
                let withheld = node.pending.effects.len() as u64;
                if !stood {
                    self.observe(slot, Event::Host(HostEvent::Paused));
                }
                // The remaining effects of the interrupted step.
                self.faults.record_hits(fault, withheld);
            }
            NodeFault::Crashed(disk) => self.crash(slot, fault, disk),
            NodeFault::ClockRate(percent) => {
                node.clocks.set_rate(now, percent);
                self.clocks_changed(slot, fault, what);
            }
            NodeFault::ClockFrozen => {
                node.clocks.freeze(now);
                self.clocks_changed(slot, fault, what);
            }
            NodeFault::Operated(act) => {
                let mut messages = self.system.operated(self.nodes[slot].id, act);
                if act == OperatorAct::DeleteLocks {
                    messages.extend(self.delete_orphans(slot));
                }
                for (to, body) in messages {
                    // The operator is local to the servers, so link faults do not apply.
                    if let Some(to) = self.slot(to) {
                        self.dispatch(slot, to, body, now);
                        self.faults.record_hit(fault);
                    } else {
                        self.system.discard_message(body);
                    }
                }
            }
            NodeFault::Slow(_)
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Cancels(_) => {}
        }
        Ok(())
    }

    fn end_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), Infallible> {
        let now = self.now;
        let node = &mut self.nodes[slot];
        let stood = !node.faults.paused.is_empty();
        node.faults.remove(fault, what);
        match what {
            NodeFault::Paused => {
                if stood && node.faults.paused.is_empty() {
                    self.observe(slot, Event::Host(HostEvent::Resumed));
                }
            }
            NodeFault::Crashed(_) => {
                if !node.up && node.faults.down.is_empty() {
                    self.start(slot);
                    self.report_held_back();
                }
            }
            NodeFault::ClockRate(_) => {
                node.clocks.set_rate(now, 100);
                self.rearm(slot, what.changes_pace_of());
            }
            NodeFault::ClockFrozen => {
                node.clocks.thaw(now);
                self.rearm(slot, what.changes_pace_of());
            }
            NodeFault::DiskStalled => {
                if node.faults.stalled.is_empty() && node.busy == Some(Busy::StalledDisk) {
                    node.busy = None;
                }
            }
            // The fault has ended, so the rest of the delayed step completes at once.
            NodeFault::Slow(_) => {
                if node.faults.slow.is_empty() && matches!(node.busy, Some(Busy::SlowStep(_))) {
                    node.busy = None;
                }
            }
            NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::DiskLies
            | NodeFault::Operated(_)
            | NodeFault::Cancels(_) => {}
        }
        self.run_until_blocked(slot);
        Ok(())
    }

    fn set_clock(&mut self, slot: usize, fault: usize, by: SignedDuration) {
        self.nodes[slot].clocks.jump(self.now, by);
        let hits = self.rearm(slot, &[Clock::Wall]);
        self.faults.record_hits(fault, hits);
    }
}
