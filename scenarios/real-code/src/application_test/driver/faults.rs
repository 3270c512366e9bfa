//! Injects and heals the faults of a case.

use super::{Driver, Entry};
use crate::RealError;
use crate::application_test::case::{Fault, duration, seconds, size};
use crate::library_test::case::{Action, Server};
use locklab_host::environment::ClockChange;
use locklab_protocols::time::Time;
use locklab_sim::aim::NodeSet;
use locklab_sim::chance::Chance;
use locklab_sim::fault::{LinkFault, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::network::Delay;
use locklab_sim::text::SignedDuration;
use std::time::Duration;

/// The time that a restarted server may take to become ready.
const SERVER_START_TIMEOUT: Duration = Duration::from_secs(120);

/// Covers the instant at which a message is sent.
const INSTANT: Duration = Duration::from_nanos(2);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timer {
    /// Injects the fault with this index.
    Inject(usize),
    /// Ends the fault with this index, whose victim is in this slot.
    Heal(usize, usize),
    /// The server in this slot should have become ready by now.
    Overdue(usize),
}

impl Driver<'_> {
    pub(super) fn arm_faults(&mut self) {
        let faults = self.case.faults.iter().enumerate();
        self.timers.extend(faults.map(|(index, fault)| (fault.start(), Timer::Inject(index))));
    }

    pub(super) fn fire_timers(&mut self) -> Result<(), RealError> {
        while let Some(due) = self.timers.iter().position(|(at, _)| *at <= self.machines.now()) {
            match self.timers.remove(due).1 {
                Timer::Inject(index) => self.inject(index),
                Timer::Heal(index, slot) => self.heal(index, slot)?,
                Timer::Overdue(slot) => {
                    let how = "did not become ready after a restart".to_owned();
                    return Err(RealError::Server { name: self.application.node_name(slot), how });
                }
            }
        }
        Ok(())
    }

    /// Drops a worker's packets, and reports the first as a hit of the fault `worker`.
    pub(super) fn hold_back(&mut self, worker: usize) {
        let slot = self.application.slot(worker);
        self.put_rule(
            worker,
            (self.nodes(|it| it == slot), self.nodes(|it| it != slot)),
            LinkFault::Cut,
        );
    }

    fn nodes(&self, is_member: impl Fn(usize) -> bool) -> NodeSet {
        NodeSet::new((0..=self.application.slot(self.history.workers.len())).map(is_member))
    }

    fn put_rule(&mut self, fault: usize, (from, to): (NodeSet, NodeSet), policy: LinkFault) {
        let (strike, chance) = (fault as u64, Chance::new(self.case.seed, &fault));
        self.machines.control().put_rule(LinkRule { strike, fault, from, to, policy, chance });
    }

    /// Partitions some nodes from the others.
    fn cut(&mut self, fault: usize, is_inside: impl Fn(usize) -> bool) {
        let (inside, outside) = (self.nodes(&is_inside), self.nodes(|it| !is_inside(it)));
        self.put_rule(fault, (inside.clone(), outside.clone()), LinkFault::Cut);
        self.put_rule(fault, (outside, inside), LinkFault::Cut);
    }

    fn victim(&self, fault: &Fault) -> usize {
        match fault.action.server() {
            None => self.application.slot(fault.worker),
            Some(Server::At(slot)) => slot,
            Some(_) => {
                let cluster = self.application.topology.cluster_of(fault.peer);
                self.leaders.iter().copied().find(|it| cluster.contains(it)).unwrap_or(fault.peer)
            }
        }
    }

    fn inject(&mut self, index: usize) {
        let fault = self.case.faults[index].clone();
        let (slot, worker) = (self.victim(&fault), self.application.slot(fault.worker));
        if self.unavailable.contains(&slot) {
            return;
        }
        let (own, others) = (self.nodes(|it| it == slot), self.nodes(|it| it != slot));
        let (length, mut end) = (seconds(size(fault.action)), fault.end());
        let (peer, message) = (
            self.application.node_name(fault.peer),
            if fault.is_request { "request" } else { "reply" },
        );
        let text = match fault.action {
            Action::Crash => {
                self.crash_worker(fault.worker);
                "crashes".to_owned()
            }
            Action::Reset => {
                let peer_node = self.nodes(|it| it == fault.peer);
                self.machines.control().reset_connections(index, &own, &peer_node, ResetEnds::Both);
                format!("loses a {message}: its connections to {peer} are reset")
            }
            Action::Pause(_) | Action::PauseServer(..) => {
                self.unavailable.insert(slot);
                self.machines.control().pause(slot);
                format!("is paused for {length}")
            }
            Action::Delay(ticks) => {
                let other = self.nodes(|it| it == fault.peer);
                let link = if fault.is_request { (own, other) } else { (other, own) };
                self.put_rule(index, link, LinkFault::Delay(Delay::Constant(duration(ticks))));
                end = self.now() + INSTANT;
                format!("has a {message} delayed by {length}")
            }
            Action::Cut(_) => {
                self.cut(index, |it| it == slot);
                format!("is partitioned for {length}")
            }
            Action::CutReplies(_) => {
                self.put_rule(index, (others, own), LinkFault::Cut);
                format!("receives no packets for {length}")
            }
            Action::JumpClock(by) => {
                let jump = SignedDuration { back: by < 0, by: duration(by.unsigned_abs()) };
                let _always_succeeds =
                    self.machines.control().change_clock(slot, ClockChange::Jump(jump));
                format!(
                    "has its wall clock set {} by {length}",
                    if by < 0 { "back" } else { "forward" }
                )
            }
            Action::RestartServer(..) => {
                self.unavailable.insert(slot);
                self.machines.control().kill(slot);
                format!("crashes for {length}")
            }
            Action::IsolateServer(..) => {
                self.isolate(index, slot, worker);
                format!(
                    "and {} are partitioned from the other servers and workers for {length}",
                    self.application.node_name(worker)
                )
            }
            // The other faults concern the calls of a library.
            _ => return,
        };
        self.timers.push((end, Timer::Heal(index, slot)));
        self.record(Entry::Fault(slot, text));
    }

    /// Partitions a server and a worker from the rest of its cluster and the other workers.
    fn isolate(&mut self, index: usize, slot: usize, worker: usize) {
        // The other recipes' servers stay reachable from both sides.
        let cluster = self.application.topology.cluster_of(slot);
        let first_worker = self.application.slot(0);
        let is_inside = |it| it == slot || it == worker;
        let inside = self.nodes(is_inside);
        let outside =
            self.nodes(|it| !is_inside(it) && (cluster.contains(&it) || it >= first_worker));
        self.put_rule(index, (inside.clone(), outside.clone()), LinkFault::Cut);
        self.put_rule(index, (outside, inside), LinkFault::Cut);
    }

    fn heal(&mut self, index: usize, slot: usize) -> Result<(), RealError> {
        let backoff = self.case.faults[index].backoff;
        self.machines.lift_rules(index as u64, backoff);
        let text = match self.case.faults[index].action {
            Action::Pause(_) | Action::PauseServer(..) => {
                self.unavailable.remove(&slot);
                self.machines.control().resume(slot);
                "resumes"
            }
            _ if backoff => "is no longer partitioned; TCP resumes at its next retransmission",
            Action::Cut(_) | Action::CutReplies(_) | Action::IsolateServer(..) => {
                "is no longer partitioned"
            }
            Action::RestartServer(..) => {
                self.machines.control().restart_server(slot)?;
                self.timers.push((self.now() + SERVER_START_TIMEOUT, Timer::Overdue(slot)));
                "restarts"
            }
            _ => return Ok(()),
        };
        self.hurry_restarts();
        self.record(Entry::Fault(slot, text.to_owned()));
        Ok(())
    }

    pub(super) fn server_ready(&mut self, slot: usize) {
        self.timers.retain(|(_, timer)| *timer != Timer::Overdue(slot));
        self.unavailable.remove(&slot);
        self.hurry_restarts();
    }

    /// When packets flow again after the last fault, if every server restarts at once.
    pub(super) fn end_of_faults(&self) -> Time {
        self.case.faults.iter().map(|it| it.start() + it.outage()).fold(self.now(), Time::max)
    }
}
