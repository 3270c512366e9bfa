//! Injects the faults of a case at their times.

use super::{Driver, Entry};
use crate::application_test::description::application::{Application, ENDPOINT_FAILURE_PATH};
use crate::application_test::description::ticks::{duration, ticks};
use crate::application_test::running::{Fault, LONG_PERIOD};
use crate::campaign::fault::{Action, seconds};
use crate::campaign::injector::{Injection, Injector, Message};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_sim::fault::LinkFault;
use locklab_sim::links::LinkRule;
use locklab_sim::rng::SimRng;
use locklab_virtual_time::NodeId;
use std::net::SocketAddrV4;

pub(super) fn injector(application: &Application, seed: u64) -> Injector {
    let slots = 0..application.slot(application.workers.len());
    let names = slots.map(|slot| application.node_name(slot)).collect();
    Injector::new(names, application.slot(0), duration(1), seed)
}

/// When a fault stops waiting for reads of the clock, which a changed program may never make.
fn end_of_watch(fault: &Fault) -> Time {
    fault.start() + duration(LONG_PERIOD)
}

impl Driver<'_> {
    pub(super) fn arm_faults(&mut self) {
        self.armed.clone_from(&self.case.faults);
        self.injector = injector(self.application, self.case.seed);
    }

    /// When the next fault begins or ends.
    pub(super) fn next_change(&self) -> Option<Time> {
        self.armed
            .iter()
            .map(Fault::start)
            .chain(self.watching.iter().map(end_of_watch))
            .chain(self.injector.next_timer())
            .chain(self.shutdowns.iter().map(|it| it.due))
            .min()
    }

    pub(super) fn fire_timers(&mut self) -> Result<(), RealError> {
        while let Some(due) = self.armed.iter().position(|fault| fault.start() <= self.now()) {
            if self.armed.len() == self.case.faults.len() {
                self.steps_before_faults = self.machines.control().steps();
            }
            let fault = self.armed.remove(due);
            self.set_servers_idle(false);
            if fault.after_clock_reads == 0 { self.inject(&fault) } else { self.watch_clock(fault) }
        }
        let now = self.now();
        self.watching.retain(|fault| end_of_watch(fault) > now);
        for (slot, text) in self.injector.fire_timers(self.machines.control())? {
            self.record(Entry::Fault(slot, text.to_owned()));
        }
        self.continue_shutdowns()
    }

    fn watch_clock(&mut self, fault: Fault) {
        let node = NodeId(self.application.slot(fault.worker));
        self.machines.world().watch_wall_clock(node, fault.after_clock_reads);
        self.watching.retain(|other| other.worker != fault.worker);
        self.watching.push(fault);
    }

    /// Injects the fault that has waited for this read, unless it has given up.
    pub(super) fn clock_read(&mut self, slot: usize) {
        let is_own = |fault: &Fault| self.application.slot(fault.worker) == slot;
        if let Some(position) = self.watching.iter().position(is_own) {
            let fault = self.watching.remove(position);
            self.inject(&fault);
        }
    }

    /// Drops a worker's packets, and reports the first as a hit of the fault `worker`.
    pub(super) fn hold_back(&mut self, worker: usize) {
        let slot = self.application.slot(worker);
        self.machines.control().put_rule(LinkRule {
            strike: worker as u64,
            fault: worker,
            from: self.injector.nodes(|node| node == slot),
            to: self.injector.nodes(|node| node != slot),
            policy: LinkFault::Cut,
            rng: SimRng::new(0, &worker),
        });
    }

    fn inject(&mut self, fault: &Fault) {
        let &Fault {
            worker, peer, is_request, action, backoff, sent_ns, after_clock_reads, ..
        } = fault;
        let service = self.application.service_of(peer);
        let leader = self.leaders.iter().copied().find(|it| service.contains(it)).unwrap_or(peer);
        let (client, message) =
            (self.application.slot(worker), Some(Message { is_request, peer: Some(peer) }));
        let message = match is_request && fault.follows_message() {
            true => (action != Action::Reset).then_some(Message { is_request, peer: None }),
            false => message,
        };
        let message = message.filter(|_| after_clock_reads == 0);
        let mut fault = Injection { action, client, service, leader, message, backoff };
        let (victim, mut text) = (fault.victim(), self.injector.describe(&fault));
        if action == Action::Stop {
            text =
                text.replacen("SIGTERM", self.application.spec(worker).stop_signal().as_str(), 1);
        }
        if after_clock_reads > 0 {
            text += ", just after it has read its clock";
        }
        if let Action::Late(size) = action {
            fault.action = Action::Pause(size + ticks(Time(sent_ns).since(self.now())));
            let [pause, delay] = [fault.action.size(), size].map(|it| seconds(duration(it)));
            // Silence does not tell an idle worker from one that is in the middle of a job.
            text = if self.history.workers[worker].processes.iter().any(|it| it.has_begun) {
                self.history.pauses.insert(sent_ns, fault.action);
                format!("is paused for {pause}, which delays its next request by {delay}")
            } else {
                format!("is paused for {pause}, so its work starts {delay} late")
            };
        }
        if !self.injector.can_inject(&fault)
            || matches!(action, Action::Deploy(_)) && self.successor(worker).is_none()
        {
            return;
        }
        if action.stops_server() && self.application.topology.is_volatile(victim) {
            self.history.erased_server.get_or_insert(victim);
            text += ", and loses all its data";
        }
        self.record(Entry::Fault(victim, text));
        if action.stops_client() {
            // Its assertions and the shared directory are not on the machine's own disk.
            self.machines.world().sync_disk(NodeId(client));
        }
        self.injector.inject(self.machines.control(), fault);
        match action {
            Action::Crash | Action::PowerOff => self.crash_worker(worker),
            Action::Stop => self.stop_worker(worker),
            Action::Error => self.fail_request(peer, Time(sent_ns)),
            Action::Deploy(overlap) => self.deploy(worker, duration(overlap)),
            // Cron follows the wall clock of its machine.
            Action::JumpClock(by) => {
                let due = &mut self.history.workers[worker].due;
                due.0 = due.0.saturating_add_signed(i64::from(by) * -1_000_000);
            }
            _ => {}
        }
    }

    /// Tells an endpoint to fail the first request that it gets from this time on.
    fn fail_request(&mut self, slot: usize, from: Time) {
        let Some(endpoint) = self.application.endpoint_at(slot) else { return };
        let from = self.machines.wall_time() + from.since(self.now());
        let request = format!("GET {ENDPOINT_FAILURE_PATH}{} HTTP/1.0\r\n\r\n", from.as_nanos());
        let (operator, address) = (
            NodeId(self.operator()),
            SocketAddrV4::new(NodeId(slot).address(), endpoint.port.get()),
        );
        self.machines.world().request_to(operator, address, request.as_bytes());
    }

    pub(super) fn are_servers_running(&self) -> bool {
        (0..self.application.slot(0)).all(|slot| self.injector.is_running(slot))
    }

    pub(super) fn server_ready(&mut self, slot: usize) {
        self.injector.server_ready(slot, self.now());
    }

    /// When packets flow again after the last fault, if every server restarts at once.
    pub(super) fn end_of_faults(&self) -> Time {
        self.case.faults.iter().map(|it| it.start() + it.outage()).fold(self.now(), Time::max)
    }
}
