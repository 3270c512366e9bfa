//! Handles external interference with a run's nodes, such as the OOM killer or a manual signal.
//!
//! It is recorded as an additional fault. A killed node has crashed and is restarted. A stopped
//! node is paused until it is continued or faults are healed. Promises are evaluated against the
//! scenario including these faults.

use super::{Cluster, ClusterEvent};
use crate::LiveError;
use crate::process::Process;
use crate::replay::Outside;
use locklab_contract::contract::HostEvent;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_real::supervision::control::End;
use locklab_sim::fault::{
    Crash, DiskLoss, Fault, FaultDuration, FaultSpec, NodeFault, Pause, StrikeTime, Target,
};
use locklab_sim::outcome::Hits;
use std::time::Duration;

/// So often a node is started again that something else killed. After that it stays dead: whatever
/// kills it does not give up.
const MAX_RESTARTS: u32 = 50;

/// The name of the kind of these faults, beside those of plans.
pub(crate) const UNPLANNED: &str = "unplanned";

/// A fault that no plan has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Unplanned {
    node: NodeId,
    /// True if it was killed, and false if it was stopped.
    killed: bool,
    since: Time,
    /// The moment at which the node was up again, or went on.
    until: Option<Time>,
}

impl Unplanned {
    /// The same as a fault of a scenario whose faults all end at `heal`.
    pub(crate) fn as_planned(&self, heal: Time) -> Fault {
        // To the millisecond: nobody wants to read more, and no more is known.
        let millis = |time: Duration| Duration::from_millis(time.as_millis() as u64 + 1);
        let lasts = self.until.map(|until| FaultDuration::For(millis(until.since(self.since))));
        let target = Target::from(self.node).into();
        let kind = if self.killed {
            // Nobody promises to bear a crash after the end of all faults.
            let lasting = lasts.filter(|_| self.since < heal).unwrap_or(FaultDuration::ForEver);
            FaultSpec::Crash(Crash { target, lasting, disk: DiskLoss::Kept, flush: false })
        } else {
            FaultSpec::Pause(Pause { target, lasting: lasts.unwrap_or(FaultDuration::UntilHeal) })
        };
        Fault { when: StrikeTime::At(millis(self.since.since(Time::ZERO))), kind }
    }

    /// The effect of it: its node felt it once.
    pub(crate) fn hits(&self) -> Hits {
        let (injected, ended) = (Some(self.since), self.until);
        Hits { kind: UNPLANNED, injected, ended, count: 1, ..Hits::default() }
    }
}

impl Cluster {
    /// A node ended that the host did not kill. Whatever has killed it, it comes back.
    ///
    /// # Errors
    ///
    /// If it ended by itself, or cannot be started again.
    pub(super) fn ended(&mut self, slot: usize) -> Result<(), LiveError> {
        let signal = match self.managed[slot].process.as_mut().map(Process::end) {
            Some(End::Killed(signal)) => signal,
            Some(End::ByItself(how)) => return Err(self.died(slot, &how)),
            None => return Ok(()),
        };
        let how = format!("was killed by {signal}");
        if self.replay.is_up(slot) {
            self.take_down(slot, true, &how);
            let crashed = Outside::Event(HostEvent::Crashed);
            self.happened.push((self.epoch.time(), ClusterEvent::Outside(slot, crashed)));
        }
        self.note_unplanned(slot, how);
        let managed = &mut self.managed[slot];
        managed.dies();
        managed.killed += 1;
        if managed.killed > MAX_RESTARTS {
            managed.faults.add(self.plan.faults.len(), NodeFault::Crashed(DiskLoss::Kept));
        }
        self.is_dead(slot)
    }

    /// Looks whether something else stopped a node, or let one go on.
    pub(super) fn look_after_nodes(&mut self) {
        for slot in 0..self.managed.len() {
            let managed = &mut self.managed[slot];
            let Some(process) = managed.process.as_mut().filter(|_| !managed.dies) else {
                continue;
            };
            match (process.stands(), managed.faults.paused.last().copied()) {
                // Before its start and after the end of all faults no node stands still.
                (true, None) if self.online.healed || !self.replay.is_up(slot) => {
                    process.go_on();
                    self.note_unplanned(slot, "was stopped".to_owned());
                }
                (true, None) => {
                    let fault = self.take_down(slot, false, "was stopped");
                    self.note_unplanned(slot, "was stopped".to_owned());
                    self.pause(slot, fault);
                }
                (false, Some(fault)) if fault >= self.plan.faults.len() => {
                    self.goes_on(slot, fault)
                }
                // The plan has it that it stands still.
                (false, Some(_)) => {
                    process.stop();
                }
                (true, Some(_)) | (false, None) => {}
            }
        }
    }

    /// All faults end, those of nobody's plan too.
    pub(super) fn end_unplanned(&mut self) {
        for slot in 0..self.managed.len() {
            let mut pauses = self.managed[slot].faults.paused.iter().copied();
            if let Some(fault) = pauses.find(|fault| *fault >= self.plan.faults.len()) {
                self.goes_on(slot, fault);
            }
        }
    }

    /// Something ends that struck a node: it is up again after it was `killed`, or no longer stands
    /// still.
    pub(super) fn is_over(&mut self, slot: usize, killed: bool, at: Time) {
        let node = self.managed[slot].id;
        let open =
            |one: &Unplanned| one.node == node && one.killed == killed && one.until.is_none();
        if let Some(unplanned) = self.unplanned.iter().rposition(open) {
            self.unplanned[unplanned].until = Some(at);
            self.happened.push((at, ClusterEvent::FaultEnds(self.plan.faults.len() + unplanned)));
        }
    }

    fn goes_on(&mut self, slot: usize, fault: usize) {
        self.end_pause(slot, fault);
        self.record(slot, Outside::Ends(fault, NodeFault::Paused));
        self.is_over(slot, false, self.epoch.time());
    }

    /// Takes down that something strikes a node, and returns the number of the fault.
    fn take_down(&mut self, slot: usize, killed: bool, how: &str) -> usize {
        let (node, since) = (self.managed[slot].id, self.epoch.time());
        let fault = self.plan.faults.len() + self.unplanned.len();
        self.unplanned.push(Unplanned { node, killed, since, until: None });
        let what = format!("{node} {how} from outside this run");
        self.happened.push((since, ClusterEvent::FaultBegins(fault, vec![node], what)));
        fault
    }

    fn note_unplanned(&mut self, slot: usize, how: String) {
        *self.struck_by_others.entry((slot, how)).or_default() += 1;
    }
}
