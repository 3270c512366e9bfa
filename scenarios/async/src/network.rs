//! Applies a scenario's network and link faults to madsim's network.
//!
//! madsim can clog a single link, but it has one latency range and one loss rate for all links.
//! Faults that need more are [rejected](super::unsupported) before a run.
//!
//! madsim counts only the messages that pass, so the hits of the other faults are inferred. Those
//! of `loss` are the expected number of drops. A cut counts as hit if the nodes at both ends of a
//! link are using the network.

use locklab_contract::text::percent::Percent;
use locklab_driver::environment::Notice;
use locklab_sim::fault::LinkFault;
use locklab_sim::links::LinkRule;
use locklab_sim::network::Network;
use madsim::net::NetSim;
use madsim::task::NodeId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The links between the servers and clients.
pub(super) struct SimulatedNetwork {
    simulator: Arc<NetSim>,
    base: Network,
    /// The madsim node in each slot.
    nodes: Vec<NodeId>,
    servers: usize,
    rules: Vec<ActiveRule>,
    clogged: BTreeSet<(usize, usize)>,
    /// The number of messages whose hits have been counted.
    counted: u64,
}

struct ActiveRule {
    injection: u64,
    fault: usize,
    policy: LinkFault,
    links: Vec<(usize, usize)>,
    /// The hits that have not been reported, including a fraction of one.
    hits: f64,
}

impl ActiveRule {
    fn drops_everything(&self) -> bool {
        match self.policy {
            LinkFault::Loss { percent } => fraction(percent) >= 1.0,
            policy => matches!(policy, LinkFault::Cut),
        }
    }
}

fn fraction(percent: u32) -> f64 {
    Percent::from_field(percent).ppm() as f64 / Percent::ALL.ppm() as f64
}

impl SimulatedNetwork {
    /// `base` takes effect with the first [`configure`](Self::configure).
    pub(super) fn new(
        simulator: Arc<NetSim>,
        base: Network,
        nodes: Vec<NodeId>,
        servers: usize,
    ) -> Self {
        let (rules, clogged) = (Vec::new(), BTreeSet::new());
        Self { simulator, base, nodes, servers, rules, clogged, counted: 0 }
    }

    /// The number of messages that madsim has passed.
    pub(super) fn messages(&self) -> u64 {
        self.simulator.stat().msg_count
    }

    pub(super) fn has_cuts(&self) -> bool {
        !self.clogged.is_empty()
    }

    pub(super) fn has_delay_or_loss(&self) -> bool {
        self.rules.iter().any(|rule| !matches!(rule.policy, LinkFault::Cut))
    }

    pub(super) fn add_rule(&mut self, rule: &LinkRule) {
        // The last slot is the storage, which is not a madsim node.
        let slots = || 0..self.nodes.len();
        let links = slots().flat_map(|from| slots().map(move |to| (from, to)));
        let links: Vec<_> = links
            .filter(|&(from, to)| from != to && rule.from.contains(from) && rule.to.contains(to))
            .collect();
        if !links.is_empty() {
            let LinkRule { strike: injection, fault, policy, .. } = *rule;
            self.counted = self.messages();
            self.rules.push(ActiveRule { injection, fault, policy, links, hits: 0.0 });
            self.configure();
        }
    }

    pub(super) fn remove_rules(&mut self, injection: u64) {
        self.rules.retain(|rule| rule.injection != injection);
        self.configure();
    }

    /// Sets madsim's controls to the base network with all active rules.
    pub(super) fn configure(&mut self) {
        let (mut least, mut most) = (self.base.delay.plain(), self.base.delay.longest());
        let mut delivered = 1.0 - fraction(self.base.loss_percent);
        let mut clogged = BTreeSet::new();
        for rule in &self.rules {
            match rule.policy {
                LinkFault::Cut => clogged.extend(&rule.links),
                LinkFault::Loss { percent } => delivered *= 1.0 - fraction(percent),
                LinkFault::Delay(by) => (least, most) = (least + by.plain(), most + by.longest()),
                LinkFault::Duplicate { .. }
                | LinkFault::Reorder { .. }
                | LinkFault::RenewalLoss => {
                    unreachable!("scenarios with this fault are rejected")
                }
            }
        }
        self.simulator.update_config(|config| {
            config.send_latency = least..most + Duration::from_nanos(1);
            config.packet_loss_rate = 1.0 - delivered;
        });
        for &(from, to) in self.clogged.difference(&clogged) {
            self.simulator.unclog_link(self.nodes[from], self.nodes[to]);
        }
        for &(from, to) in clogged.difference(&self.clogged) {
            self.simulator.clog_link(self.nodes[from], self.nodes[to]);
        }
        self.clogged = clogged;
    }

    /// Counts a hit for each cut between a server and another node that `is_communicating`.
    pub(super) fn count_blocked_links(&mut self, is_communicating: impl Fn(usize) -> bool) {
        let is_used = |&(from, to): &(usize, usize)| {
            from.min(to) < self.servers && is_communicating(from) && is_communicating(to)
        };
        for rule in self.rules.iter_mut().filter(|rule| rule.drops_everything()) {
            rule.hits += f64::from(rule.links.iter().any(is_used));
        }
    }

    /// Reports the hits since the last call.
    pub(super) fn report_hits(&mut self, notices: &mut Vec<Notice>) {
        if self.rules.is_empty() {
            return;
        }
        let messages = self.messages();
        let passed = (messages - std::mem::replace(&mut self.counted, messages)) as f64;
        for rule in &mut self.rules {
            rule.hits += match rule.policy {
                _ if rule.drops_everything() => 0.0,
                LinkFault::Loss { percent } => {
                    passed * fraction(percent) / (1.0 - fraction(percent))
                }
                _ => passed,
            };
            if rule.hits >= 1.0 {
                notices.push(Notice::Hits { fault: rule.fault, count: rule.hits as u64 });
                rule.hits = rule.hits.fract();
            }
        }
    }
}
