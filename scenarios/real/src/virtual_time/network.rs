//! Applies a scenario's network and its link faults to the packets of a world.

use locklab_contract::id::NodeId;
use locklab_driver::environment::{Notice, Trap};
use locklab_sim::Plan;
use locklab_sim::fault::LinkFault;
use locklab_sim::links::Links;
use locklab_sim::rng::SimRng;
use locklab_virtual_time::{Network, Packet, PacketKind};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The latency of the operator's links, and of all links while the programs start.
const LOCAL_LATENCY: Duration = Duration::from_micros(100);

/// The links between the servers and clients of a world.
#[derive(Debug)]
pub(super) struct ScenarioNetwork {
    pub(super) links: Links,
    /// False while the programs start: the scenario's delays and losses apply only to the run.
    pub(super) is_active: bool,
    /// The number of packets during the run.
    pub(super) packets: u64,
    /// The number of those that carried new data.
    pub(super) messages: u64,
    pub(super) traps: Vec<Trap>,
    /// The ids of the traps that have caught their message.
    pub(super) sprung: Vec<(usize, usize)>,
    /// The nodes to which the operator has tried to connect.
    pub(super) dialled: BTreeSet<usize>,
    /// The first slot after the clients. Of the nodes from there on, only the operator's is in use.
    operator: usize,
    seed: u64,
    /// One random stream per link, so that traffic on one link does not change another's delays.
    streams: BTreeMap<(usize, usize), SimRng>,
    hits: BTreeMap<usize, u64>,
}

impl ScenarioNetwork {
    /// `nodes` ends with the storage, whose slot is the operator's in a world.
    pub(super) fn new(plan: &Plan, nodes: &[NodeId], seed: u64) -> Self {
        Self {
            links: Links::new(&plan.network, nodes),
            is_active: false,
            packets: 0,
            messages: 0,
            traps: Vec::new(),
            sprung: Vec::new(),
            dialled: BTreeSet::new(),
            operator: nodes.len() - 1,
            seed,
            streams: BTreeMap::new(),
            hits: BTreeMap::new(),
        }
    }

    pub(super) fn record_hits(&mut self, fault: usize, count: u64) {
        *self.hits.entry(fault).or_default() += count;
    }

    /// Whether a fault drops every packet from one slot to another.
    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        from.max(to) < self.operator
            && self.links.rules.iter().any(|rule| {
                matches!(rule.policy, LinkFault::Cut | LinkFault::Loss { percent: 100.. })
                    && rule.from.contains(from)
                    && rule.to.contains(to)
            })
    }

    /// Counts a message against the traps. Returns its extra delay, or `None` if one drops it.
    fn spring_traps(&mut self, from: usize, to: usize) -> Option<Duration> {
        let is_sprung = |trap: &mut Trap| {
            let is_match = trap.slot == if trap.is_request { from } else { to };
            trap.remaining = trap.remaining.saturating_sub(is_match.into());
            is_match && trap.remaining == 0
        };
        let sprung: Vec<Trap> = self.traps.extract_if(.., is_sprung).collect();
        self.sprung.extend(sprung.iter().map(|trap| trap.id));
        sprung.iter().map(|trap| trap.delay).sum()
    }

    /// Takes the hits since the last call.
    pub(super) fn take_hits(&mut self) -> impl Iterator<Item = Notice> + use<> {
        let hits = std::mem::take(&mut self.hits).into_iter();
        hits.map(|(fault, count)| Notice::Hits { fault, count })
    }
}

impl Network for ScenarioNetwork {
    fn transit(&mut self, packet: Packet) -> Option<Duration> {
        let (from, to) = (packet.from.0, packet.to.0);
        if from == self.operator && to < from && packet.kind == PacketKind::Handshake {
            self.dialled.insert(to);
        }
        if !self.is_active || from.max(to) >= self.operator {
            return Some(LOCAL_LATENCY);
        }
        self.packets += 1;
        let is_message = packet.kind == PacketKind::Data && !packet.retransmission;
        self.messages += u64::from(is_message);
        let new_stream = || SimRng::new(self.seed, &("tcp", from as u64, to as u64));
        let stream = self.streams.entry((from, to)).or_insert_with(new_stream);
        let hit = |fault| *self.hits.entry(fault).or_default() += 1;
        // TCP discards a duplicate, so only the first copy matters.
        let (delay, _duplicate) = self.links.fate(from, to, stream, hit).ok()?;
        if is_message { Some(delay + self.spring_traps(from, to)?) } else { Some(delay) }
    }
}
