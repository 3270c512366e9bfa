//! Connects the fault engine to the host and its environment.

use super::Host;
use crate::RealError;
use crate::environment::ClockChange;
use locklab_contract::contract::HostEvent;
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{Cut, FaultSpec, NodeFault, PartitionShape, Targets};
use locklab_sim::fault_engine::{self, Engine, ScheduledAction};
use locklab_sim::links::LinkRule;
use locklab_sim::outcome::TraceEvent;

impl fault_engine::Host for Host<'_> {
    type Error = RealError;

    fn engine(&self) -> &Engine {
        &self.engine
    }

    fn engine_mut(&mut self) -> &mut Engine {
        &mut self.engine
    }

    fn now(&self) -> Time {
        self.time()
    }

    fn later(&mut self, at: Time, due: ScheduledAction) {
        let number = self.number();
        self.agenda.insert((at, number), due);
    }

    fn aim(&self, targets: &Targets, subject: Option<usize>) -> NodeSet {
        let seen = self.seen_servers();
        self.aim_context(&seen, subject).aim(targets)
    }

    fn apart(&self, shape: PartitionShape) -> Vec<(NodeSet, NodeSet)> {
        let seen = self.seen_servers();
        self.aim_context(&seen, None).apart(shape)
    }

    fn is_disturbed(&self) -> bool {
        self.links.disturbed()
    }

    fn begins(&mut self, fault: usize, touched: &NodeSet) {
        let nodes: Vec<_> = touched.slots().map(|slot| self.node(slot)).collect();
        let (now, what) = (self.time(), self.plan.faults[fault].kind.to_string());
        let begins = || TraceEvent::FaultBegins {
            fault,
            nodes: nodes.clone(),
            what: what.clone(),
            is_panic: false,
        };
        for view in &mut self.views {
            view.observer().cover_fault(self.plan.faults[fault].kind.name());
            view.observer().record(now, begins);
        }
        self.trouble(touched);
    }

    fn ends(&mut self, fault: usize) {
        let now = self.time();
        let ends = || TraceEvent::FaultEnds { fault };
        self.views.iter_mut().for_each(|view| view.observer().record(now, ends));
    }

    fn report(&mut self, slot: usize, event: HostEvent) {
        // No fault waits for an event of the host, so nothing can fail.
        let _nothing_waits = self.see(slot, event);
    }

    fn put_rule(&mut self, rule: LinkRule) {
        let LinkRule { strike, fault, from, to, policy, rng } = &rule;
        let (strike, fault, policy, rng) = (*strike, *fault, *policy, rng.clone());
        // A cut has one rule per direction, but resets each connection once.
        if let FaultSpec::Cut(Cut { reset: Some(told), .. }) = &self.plan.faults[fault].kind
            && self.resets.insert(strike)
        {
            self.environment.reset_connections(fault, from, to, *told);
        }
        self.environment.put_rule(LinkRule {
            strike,
            fault,
            from: from.clone(),
            to: to.clone(),
            policy,
            rng,
        });
        self.put_on_links(rule);
    }

    fn lift_rules(&mut self, strike: u64) {
        self.environment.lift_rules(strike);
        self.links.rules.retain(|rule| rule.strike != strike);
    }

    fn begin_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), RealError> {
        match slot.checked_sub(self.servers.len()) {
            None => self.begin_at_server(slot, fault, what),
            Some(client) if client < self.clients.len() => {
                self.begin_at_client(slot, client, fault, what)
            }
            Some(_) => self.begin_at_storage(slot, fault, what),
        }
    }

    fn end_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), RealError> {
        match slot.checked_sub(self.servers.len()) {
            None => self.end_at_server(slot, fault, what),
            Some(client) if client < self.clients.len() => {
                self.end_at_client(slot, client, fault, what)
            }
            Some(_) => self.end_at_storage(slot, fault, what),
        }
    }

    fn set_clock(&mut self, slot: usize, fault: usize, by: SignedDuration) {
        self.change_clock(slot, fault, ClockChange::Jump(by));
    }
}
