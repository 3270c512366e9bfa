//! Implements the fault engine's host for live runs, using signals, link rules and control messages
//! for clocks and disks.

use super::LiveError;
use super::cluster::{Cluster, ClusterEvent};
use super::journal::{ControlMessage, DiskState};
use super::replay::Outside;
use locklab_contract::contract::{HostEvent, OperatorAct};
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use locklab_sim::aim::{AimContext, NodeSet};
use locklab_sim::fault::{DiskLoss, FaultAction, FaultSpec, NodeFault, PartitionShape, Targets};
use locklab_sim::fault_engine::{Engine, Host, ScheduledAction};
use locklab_sim::links::LinkRule;

impl Host for Cluster {
    type Error = LiveError;

    fn engine(&self) -> &Engine {
        &self.faults
    }

    fn engine_mut(&mut self) -> &mut Engine {
        &mut self.faults
    }

    fn now(&self) -> Time {
        self.epoch.time()
    }

    fn later(&mut self, at: Time, due: ScheduledAction) {
        self.dues += 1;
        self.agenda.insert((at, self.dues), due);
    }

    fn aim(&self, targets: &Targets, subject: Option<usize>) -> NodeSet {
        self.aim_context(subject).aim(targets)
    }

    fn apart(&self, shape: PartitionShape) -> Vec<(NodeSet, NodeSet)> {
        self.aim_context(None).apart(shape)
    }

    fn is_disturbed(&self) -> bool {
        self.relay.disturbed()
    }

    fn begins(&mut self, fault: usize, touched: &NodeSet) {
        let nodes = touched.slots().map(|slot| self.managed[slot].id).collect();
        let what = self.plan.faults[fault].kind.to_string();
        self.happened.push((self.epoch.time(), ClusterEvent::FaultBegins(fault, nodes, what)));
    }

    fn ends(&mut self, fault: usize) {
        self.happened.push((self.epoch.time(), ClusterEvent::FaultEnds(fault)));
    }

    fn report(&mut self, slot: usize, event: HostEvent) {
        self.record(slot, Outside::Event(event));
    }

    fn reset_connections(&mut self, of: &NodeSet, heard_by: &NodeSet) -> u64 {
        let mut closed = 0;
        for slot in of.slots() {
            let from = self.managed[slot].id;
            for (to, body) in self.replay.closed_connections(slot) {
                if heard_by.slots().any(|slot| self.managed[slot].id == to) {
                    self.relay.say_past_faults(from, to, &body);
                    closed += 1;
                }
            }
        }
        closed
    }

    fn put_rule(&mut self, rule: LinkRule) {
        self.relay.put(rule);
    }

    fn lift_rules(&mut self, strike: u64) {
        self.relay.lift(strike);
    }

    fn begin_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), LiveError> {
        match what {
            NodeFault::Paused => self.pause(slot, fault),
            NodeFault::Crashed(disk) => {
                self.managed[slot].faults.add(fault, what);
                if self.kill(slot, disk)? {
                    self.faults.record_hit(fault);
                }
            }
            NodeFault::Slow(_) => {
                self.add(slot, fault, what);
                self.tell_slow(slot);
            }
            NodeFault::ClockRate(percent) => {
                self.add(slot, fault, what);
                self.managed[slot].clocks.set_rate(self.epoch.moment(), percent);
                self.tell_clocks(slot);
            }
            NodeFault::ClockFrozen => {
                self.add(slot, fault, what);
                self.managed[slot].clocks.freeze(self.epoch.moment());
                self.tell_clocks(slot);
            }
            NodeFault::ClockSet(_) | NodeFault::ClockStrobes { .. } => self.add(slot, fault, what),
            NodeFault::DiskStalled | NodeFault::DiskLies => {
                self.add(slot, fault, what);
                self.tell_disk(slot);
            }
            NodeFault::Operated(act) => self.operate(slot, fault, act),
            NodeFault::Cancels(_) => {}
        }
        Ok(())
    }

    fn end_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), LiveError> {
        if what == NodeFault::Paused {
            self.end_pause(slot, fault);
        } else {
            self.managed[slot].faults.remove(fault, what);
        }
        match what {
            NodeFault::Crashed(_) => return self.restart(slot),
            NodeFault::Slow(_) => self.tell_slow(slot),
            NodeFault::ClockRate(_) => {
                self.managed[slot].clocks.set_rate(self.epoch.moment(), 100);
                self.tell_clocks(slot);
            }
            NodeFault::ClockFrozen => {
                self.managed[slot].clocks.thaw(self.epoch.moment());
                self.tell_clocks(slot);
            }
            NodeFault::DiskStalled | NodeFault::DiskLies => self.tell_disk(slot),
            NodeFault::Paused
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::Operated(_)
            | NodeFault::Cancels(_) => {}
        }
        self.record(slot, Outside::Ends(fault, what));
        Ok(())
    }

    fn set_clock(&mut self, slot: usize, fault: usize, by: SignedDuration) {
        self.managed[slot].clocks.jump(self.epoch.moment(), by);
        self.record(slot, Outside::ClockSet(fault));
        self.tell_clocks(slot);
    }
}

impl Cluster {
    fn aim_context(&self, subject: Option<usize>) -> AimContext<'_> {
        let servers = (&self.replay.setting().protocol, self.replay.servers());
        AimContext::new(&servers, self.plan.clients, &self.online.roles, subject)
    }

    /// A fault is upon a node, which feels it from now on.
    fn add(&mut self, slot: usize, fault: usize, what: NodeFault) {
        self.record(slot, Outside::Begins(fault, what));
        self.managed[slot].faults.add(fault, what);
    }

    /// Tells the servers what an operator would, past every fault of a link.
    fn operate(&mut self, slot: usize, fault: usize, act: OperatorAct) {
        let from = self.managed[slot].id;
        for (to, body) in self.replay.operated(slot, act) {
            self.relay.say_past_faults(from, to, &body);
            self.faults.record_hit(fault);
        }
    }

    /// Stops a process, if it is up.
    pub(super) fn pause(&mut self, slot: usize, fault: usize) {
        let managed = &mut self.managed[slot];
        let Some(process) = managed.process.as_mut().filter(|_| self.replay.is_up(slot)) else {
            return;
        };
        let stands = !managed.faults.paused.is_empty();
        if stands || process.stop() {
            if !stands {
                self.record(slot, Outside::Event(HostEvent::Paused));
            }
            self.add(slot, fault, NodeFault::Paused);
        }
    }

    /// A node that stood still goes on, if no other pause is upon it.
    pub(super) fn end_pause(&mut self, slot: usize, fault: usize) {
        if let Some(stood) = self.managed[slot].end_pause(fault) {
            self.record(slot, Outside::Event(HostEvent::Resumed));
            for fault in stood {
                self.record(slot, Outside::WentOn(fault));
            }
            if let Some(process) = &mut self.managed[slot].process {
                process.go_on();
            }
        }
    }

    fn tell_clocks(&mut self, slot: usize) {
        let clocks = self.managed[slot].clocks;
        self.say(slot, &ControlMessage::Clocks(clocks));
    }

    fn tell_disk(&mut self, slot: usize) {
        let disk = DiskState::of(&self.managed[slot].faults);
        self.say(slot, &ControlMessage::Disk(disk));
    }

    fn tell_slow(&mut self, slot: usize) {
        let slow = self.managed[slot].faults.step_time().unwrap_or_default();
        self.say(slot, &ControlMessage::Slow(slow));
    }
}

/// Says so if a kind of fault is felt through the host's own layer and not through the machine.
pub(super) fn is_emulated(kind: &FaultSpec) -> Option<&'static str> {
    match kind.does() {
        FaultAction::ToNodes(_, NodeFault::Slow(_)) => {
            Some("slow: the node sleeps before each step")
        }
        FaultAction::ToNodes(
            _,
            NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::ClockRate(_)
            | NodeFault::ClockFrozen,
        ) => Some("clocks: skew is applied on top of the system clocks"),
        FaultAction::ToNodes(_, NodeFault::DiskStalled | NodeFault::DiskLies) => {
            Some("disks: the host withholds the write or the fsync")
        }
        FaultAction::ToNodes(_, NodeFault::Operated(_)) => {
            Some("operators: the host sends the servers the equivalent admin command")
        }
        FaultAction::ToNodes(_, NodeFault::Crashed(DiskLoss::UnsyncedLost)) => {
            Some("power failure: the file is truncated to the last fsync")
        }
        FaultAction::ToNodes(
            _,
            NodeFault::Paused
            | NodeFault::Crashed(DiskLoss::Kept | DiskLoss::Wiped)
            | NodeFault::Cancels(_),
        )
        | FaultAction::ToLinks(..) => None,
    }
}
