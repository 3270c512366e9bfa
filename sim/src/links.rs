//! Links between nodes: whether, how often and when a message arrives.
//!
//! Rules installed by faults are applied first (cuts, then loss, then duplication and delay),
//! followed by the link's base settings.

use crate::fault::{LinkFault, Target, Targets};
use crate::network::{Delay, Network, Topology};
use crate::node_set::NodeSet;
use crate::outcome::Fate;
use crate::rng::SimRng;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::text::percent::Percent;
use std::collections::BTreeMap;
use std::time::Duration;

/// The delay of a message and of its duplicate, if any; or why it is not delivered.
pub type Fates = Result<(Duration, Option<Duration>), Fate>;

/// A fault's policy on the links between two groups.
#[derive(Debug)]
pub struct LinkRule {
    /// The injection that installed it.
    pub strike: u64,
    /// The position of the fault in the plan.
    pub fault: usize,
    /// The senders of the messages.
    pub from: NodeSet,
    /// The receivers of the messages.
    pub to: NodeSet,
    /// What happens to the messages.
    pub policy: LinkFault,
    /// Its random number stream.
    pub rng: SimRng,
}

/// The behaviour of a link without faults.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkQuality {
    /// The one-way message delay.
    pub delay: Delay,
    /// The percentage of messages that are lost.
    pub loss_percent: u32,
    /// The percentage of messages that are duplicated.
    pub duplicate_percent: u32,
}

/// The message delays between nodes, based on their locations.
#[derive(Debug)]
struct Distances {
    /// The index of each node's location.
    places: Vec<usize>,
    /// The delay for each pair of locations, indexed by source and then destination.
    delays: Vec<Vec<Delay>>,
}

impl Distances {
    fn new(topology: &Topology, ids: &[NodeId]) -> Self {
        let names: Vec<&str> = ids.iter().map(|id| topology.place(*id)).collect();
        let mut numbers: BTreeMap<&str, usize> = names.iter().map(|name| (*name, 0)).collect();
        numbers.values_mut().zip(0..).for_each(|(number, next)| *number = next);
        let from = |from: &str| numbers.keys().map(|to| topology.delay(from, to)).collect();
        Self {
            delays: numbers.keys().map(|name| from(name)).collect(),
            places: names.iter().map(|name| numbers[name]).collect(),
        }
    }

    fn delay(&self, from: usize, to: usize) -> Delay {
        self.delays[self.places[from]][self.places[to]]
    }
}

/// All links, with their base settings and the rules that faults have installed.
#[derive(Debug)]
pub struct Links {
    usual: LinkQuality,
    distances: Option<Distances>,
    special: Vec<(NodeSet, NodeSet, LinkQuality)>,
    /// The rules that faults have installed, in injection order.
    pub rules: Vec<LinkRule>,
}

impl Links {
    /// Creates fault-free links between these nodes.
    pub fn new(network: &Network, ids: &[NodeId]) -> Self {
        let usual = LinkQuality {
            delay: network.delay,
            loss_percent: network.loss_percent,
            duplicate_percent: network.duplicate_percent,
        };
        let special = network.links.iter().map(|link| {
            let quality = LinkQuality {
                delay: link.delay,
                loss_percent: link.loss_percent,
                duplicate_percent: link.duplicate_percent,
            };
            (fixed(&link.from, ids), fixed(&link.to, ids), quality)
        });
        let distances = network.topology.as_ref().map(|topology| Distances::new(topology, ids));
        Self { usual, distances, special: special.collect(), rules: Vec::new() }
    }

    /// Returns true if some link loses or duplicates messages without any fault.
    pub fn disturbed(&self) -> bool {
        let qualities = self.special.iter().map(|(.., quality)| quality).chain([&self.usual]);
        qualities
            .into_iter()
            .any(|quality| quality.loss_percent > 0 || quality.duplicate_percent > 0)
    }

    /// Returns the behaviour of a link without faults.
    #[inline(always)]
    pub(crate) fn quality(&self, from: usize, to: usize) -> LinkQuality {
        let fits = |(senders, receivers, _): &&(NodeSet, NodeSet, LinkQuality)| {
            senders.contains(from) && receivers.contains(to)
        };
        if let Some((.., quality)) = self.special.iter().rfind(fits) {
            return *quality;
        }
        match &self.distances {
            None => self.usual,
            Some(distances) => LinkQuality { delay: distances.delay(from, to), ..self.usual },
        }
    }

    /// Returns the faults that drop every message on a link.
    #[inline]
    pub(crate) fn blocking(&self, from: usize, to: usize) -> impl Iterator<Item = usize> + '_ {
        let blocks = move |rule: &&LinkRule| {
            let drops_all = match rule.policy {
                LinkFault::Loss { percent } => Percent::from_field(percent) >= Percent::ALL,
                policy => matches!(policy, LinkFault::Cut),
            };
            drops_all && rule.from.contains(from) && rule.to.contains(to)
        };
        self.rules.iter().filter(blocks).map(|rule| rule.fault)
    }

    /// Returns the faults that drop renewals on a link.
    #[inline]
    pub fn renewal_losses(&self, from: usize, to: usize) -> impl Iterator<Item = usize> + '_ {
        let takes = move |rule: &&LinkRule| {
            matches!(rule.policy, LinkFault::RenewalLoss)
                && rule.from.contains(from)
                && rule.to.contains(to)
        };
        self.rules.iter().filter(takes).map(|rule| rule.fault)
    }

    /// Returns false if [`Self::fate`] cannot make a message arrive this late or this often.
    pub(crate) fn can_deliver(&self, from: usize, to: usize, arrives: &[Duration]) -> bool {
        let quality = self.quality(from, to);
        let mut longest = quality.delay.longest();
        let (mut loses, mut duplicates) = (quality.loss_percent > 0, quality.duplicate_percent > 0);
        for rule in self.rules.iter().filter(|it| it.from.contains(from) && it.to.contains(to)) {
            match rule.policy {
                LinkFault::Cut => return true,
                LinkFault::Loss { .. } => loses = true,
                LinkFault::Duplicate { .. } => duplicates = true,
                LinkFault::RenewalLoss => {}
                LinkFault::Delay(by) => longest = longest.saturating_add(by.longest()),
                LinkFault::Reorder { by, .. } => longest = longest.saturating_add(by),
            }
        }
        let is_in_time = arrives.iter().all(|delay| *delay <= longest);
        is_in_time && (loses || !arrives.is_empty()) && (duplicates || arrives.len() < 2)
    }

    /// Decides whether and when a message that is sent now arrives. `rng` is the sender's random
    /// number stream, and `record_hit` is called for each fault that affects the message.
    #[inline(always)]
    pub fn fate(
        &mut self,
        from: usize,
        to: usize,
        rng: &mut SimRng,
        mut record_hit: impl FnMut(usize),
    ) -> Fates {
        let quality = self.quality(from, to);
        let mut delay = quality.delay.sample(rng);
        let lost = rng.percent(quality.loss_percent);
        let mut copy = rng.percent(quality.duplicate_percent).then(|| quality.delay.sample(rng));
        let mut fate = if lost { Some(Fate::Lost) } else { None };
        for rule in &mut self.rules {
            if !rule.from.contains(from) || !rule.to.contains(to) {
                continue;
            }
            let hits = match rule.policy {
                LinkFault::Cut => {
                    fate = Some(Fate::Cut);
                    true
                }
                LinkFault::Loss { percent } => {
                    let lost = rule.rng.percent(percent);
                    if lost {
                        fate = fate.or(Some(Fate::Lost));
                    }
                    lost
                }
                LinkFault::Duplicate { percent } => {
                    let doubled = rule.rng.percent(percent);
                    if doubled {
                        copy = Some(quality.delay.sample(&mut rule.rng));
                    }
                    doubled
                }
                // Only the sender knows which messages are renewals; see `renewal_losses`.
                LinkFault::RenewalLoss => false,
                LinkFault::Delay(by) => {
                    delay += by.sample(&mut rule.rng);
                    true
                }
                LinkFault::Reorder { percent, by } => {
                    let held_back = rule.rng.percent(percent);
                    if held_back {
                        delay += rule.rng.duration(Duration::ZERO, by);
                    }
                    held_back
                }
            };
            if hits {
                record_hit(rule.fault);
            }
        }
        fate.map_or(Ok((delay, copy)), Err)
    }
}

/// Resolves the targets that are fixed for the whole run. Roles select no nodes.
fn fixed(targets: &Targets, ids: &[NodeId]) -> NodeSet {
    let servers = ids.iter().filter(|id| matches!(id, NodeId::Server(_))).count();
    let server = |id: NodeId, is: &dyn Fn(ServerId) -> bool| match id {
        NodeId::Server(id) => is(id),
        NodeId::Client(_) | NodeId::Storage => false,
    };
    let clients = ids.iter().filter(|id| matches!(id, NodeId::Client(_))).count();
    let names = |target: Target, id: NodeId| match target {
        Target::All => true,
        Target::Servers => server(id, &|_| true),
        Target::Clients => matches!(id, NodeId::Client(_)),
        Target::Storage => id == NodeId::Storage,
        Target::Server(number) => id == NodeId::Server(number),
        Target::Client(number) => id == NodeId::Client(number),
        Target::Majority => server(id, &|id| id.index() <= servers / 2),
        Target::Minority => server(id, &|id| id.index() > servers / 2),
        Target::ClientMajority => matches!(id, NodeId::Client(id) if id.index() <= clients / 2),
        Target::ClientMinority => matches!(id, NodeId::Client(id) if id.index() > clients / 2),
        Target::Holder
        | Target::NextWaiter
        | Target::Subject
        | Target::Leader
        | Target::Followers
        | Target::LeaderMinority
        | Target::OtherMajority
        | Target::LeaderMajority
        | Target::OtherMinority => false,
    };
    NodeSet::new(ids.iter().map(|id| targets.0.iter().any(|target| names(*target, *id))))
}
