//! The network of a case: latency, partitions, and traps that catch the Nth message of a client.

use locklab_sim::chance::Chance;
use locklab_virtual_time::{Network, Packet, PacketKind};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const LATENCY: Duration = Duration::from_micros(250);
const MAX_JITTERED_LATENCY: Duration = Duration::from_millis(2);

/// Waits for a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trap {
    /// The session, and the index of its fault.
    pub(super) fault: (usize, usize),
    pub(super) client: usize,
    pub(super) is_request: bool,
    /// The number of matching messages up to and including the one to catch.
    pub(super) remaining: u32,
    /// The extra delay of that message. `None` drops it.
    pub(super) delay: Option<Duration>,
}

#[derive(Debug)]
pub(super) struct CaseNetwork {
    servers: usize,
    jitter: Option<Chance>,
    /// The clients that are partitioned from the servers.
    pub(super) cut: BTreeSet<usize>,
    /// The extra latency of the clients whose network is slow.
    pub(super) slow: BTreeMap<usize, Duration>,
    pub(super) traps: Vec<Trap>,
    /// The traps that have caught their message.
    pub(super) sprung: Vec<Trap>,
}

impl CaseNetwork {
    /// With a seed, latencies are random.
    pub(super) fn new(servers: usize, jitter: Option<u64>) -> Self {
        let jitter = jitter.map(|seed| Chance::new(seed, &"latency"));
        let (cut, slow) = (BTreeSet::new(), BTreeMap::new());
        Self { servers, jitter, cut, slow, traps: Vec::new(), sprung: Vec::new() }
    }
}

impl Network for CaseNetwork {
    fn transit(&mut self, packet: Packet) -> Option<Duration> {
        let (from, to) = (packet.from.0, packet.to.0);
        let Some(client) = from.max(to).checked_sub(self.servers) else { return Some(LATENCY) };
        // A reset is never retransmitted, so losing it would leave a connection half-open forever.
        if self.cut.contains(&client) && packet.kind != PacketKind::Reset {
            return None;
        }
        let jittered = self.jitter.as_mut().map(|it| it.duration(LATENCY, MAX_JITTERED_LATENCY));
        let extra = self.slow.get(&client).copied().unwrap_or_default();
        let mut delay = Some(jittered.unwrap_or(LATENCY) + extra);
        if packet.kind == PacketKind::Data && !packet.retransmission {
            let is_sprung = |trap: &mut Trap| {
                let is_match = trap.client == client && trap.is_request == (from > to);
                trap.remaining = trap.remaining.saturating_sub(is_match.into());
                is_match && trap.remaining == 0
            };
            for trap in self.traps.extract_if(.., is_sprung) {
                delay = delay.zip(trap.delay).map(|(latency, extra)| latency + extra);
                self.sprung.push(trap);
            }
        }
        delay
    }
}
