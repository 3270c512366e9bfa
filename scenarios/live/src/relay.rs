//! The relay, which forwards every message between nodes and applies link faults.
//!
//! Nodes know only the relay's ports, one for each receiver. The relay uses the simulator's
//! [`Links`] to drop, duplicate or delay each message. A cut also drops the messages in flight.

use super::codec::encode_packet;
use super::frame::{self, Envelope, FrameError};
use super::mailbox::{
    ConnectionLimiter, Deliver, Outgoing, Port, Refuse, Transport, receive_frames,
};
use locklab_contract::contract::{EncodedValue, Erased, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::system::{Packet, PacketOf};
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::Epoch;
use locklab_sim::fault::LinkFault;
use locklab_sim::links::{LinkRule, Links};
use locklab_sim::network::Network;
use locklab_sim::rng::SimRng;
use locklab_sim::tcp;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use tokio::sync::Notify;

/// So many bytes of messages are on their way at once, at the most.
const MAX_PENDING: usize = 256 * 1024 * 1024;

/// The relay, as its many tasks share it.
#[derive(Clone, Debug)]
pub(super) struct Relay {
    inner: Rc<RefCell<Inner>>,
    woken: Rc<Notify>,
    epoch: Rc<Cell<Epoch>>,
}

#[derive(Debug)]
struct Inner {
    run: u64,
    protocol: Erased,
    nodes: Vec<NodeId>,
    links: Links,
    rngs: Vec<SimRng>,
    hits: Vec<u64>,
    /// The in_flight that are on their way: by the moment of arrival, and a number, so that no two
    /// are the same.
    waiting: BTreeMap<(Time, u64), MessageInFlight>,
    /// The length of these in_flight together, in bytes.
    bytes: usize,
    /// The number of in_flight for which there was no room.
    lost: u64,
    in_flight: u64,
    transport: Transport,
    outgoing: Outgoing<usize>,
    /// The number of refusals, and the reason for the last one.
    refused: Option<(u64, FrameError)>,
}

#[derive(Debug)]
struct MessageInFlight {
    from: usize,
    to: usize,
    payload: Vec<u8>,
    /// Whether it was dropped, and is sent again when its time comes.
    is_held: bool,
}

impl Inner {
    /// Decides the fate of a message. If its lock needs connections, it arrives exactly once.
    fn route(&mut self, now: Time, from: usize, to: usize, payload: &[u8]) {
        let (hits, is_reliable) = (&mut self.hits, self.protocol.needs_connections());
        let fate = self.links.fate(from, to, &mut self.rngs[from], |fault| hits[fault] += 1);
        let delays = match fate {
            Ok(_) if self.loses_renewal(from, to, payload) => return,
            Ok((delay, copy)) => [Some(delay), copy.filter(|_| !is_reliable)],
            Err(_) => [is_reliable.then(|| tcp::backoff(true, 0)), None],
        };
        for delay in delays.into_iter().flatten() {
            if self.bytes + payload.len() > MAX_PENDING {
                self.lost += 1;
                continue;
            }
            self.bytes += payload.len();
            self.in_flight += 1;
            let (payload, is_held) = (payload.to_vec(), fate.is_err());
            let message = MessageInFlight { from, to, payload, is_held };
            self.waiting.insert((now + delay, self.in_flight), message);
        }
    }

    /// Returns true if a message is a renewal, and a fault takes renewals away on its link.
    fn loses_renewal(&mut self, from: usize, to: usize, payload: &[u8]) -> bool {
        let mut losses = self.links.renewal_losses(from, to).peekable();
        if losses.peek().is_none() || !is_renewal(&self.protocol, payload) {
            return false;
        }
        losses.for_each(|fault| self.hits[fault] += 1);
        true
    }
}

/// Returns true if there is a message in a payload that makes a lease or a session count anew.
fn is_renewal(protocol: &Erased, payload: &[u8]) -> bool {
    let body = frame::open::<EncodedValue>(payload).map(|envelope| envelope.body);
    let Ok(Packet::Lock(message)) = body else { return false };
    protocol.message(&message).is_ok_and(|message| protocol.is_renewal(&message))
}

impl Relay {
    pub(super) fn new(
        protocol: &Erased,
        nodes: &[NodeId],
        network: &Network,
        faults: usize,
        run: u64,
        seed: u64,
        transport: Transport,
    ) -> Self {
        let inner = Inner {
            run,
            protocol: protocol.clone(),
            nodes: nodes.to_vec(),
            links: Links::new(network, nodes),
            rngs: nodes.iter().map(|node| SimRng::new(seed, &("network", *node))).collect(),
            hits: vec![0; faults],
            waiting: BTreeMap::new(),
            bytes: 0,
            lost: 0,
            in_flight: 0,
            transport,
            outgoing: Outgoing::new(transport),
            refused: None,
        };
        let epoch = Rc::new(Cell::new(Epoch::now()));
        Self { inner: Rc::new(RefCell::new(inner)), woken: Rc::default(), epoch }
    }

    /// The run begins.
    pub(super) fn begin(&self, epoch: Epoch) {
        self.epoch.set(epoch);
    }

    /// Opens the ports, one for each node, and begins to work.
    pub(super) async fn open(&self) -> io::Result<Vec<(NodeId, SocketAddr)>> {
        let (nodes, run, transport) = {
            let inner = self.inner.borrow();
            (inner.nodes.clone(), inner.run, inner.transport)
        };
        let mut ports = Vec::new();
        // Each node may have a connection to the port of each other.
        let limiter = ConnectionLimiter::of_process(nodes.len() * nodes.len());
        for node in nodes {
            let port = Port::any(transport).await?;
            ports.push((node, port.address()?));
            let (relay, counts) = (self.clone(), self.clone());
            let deliver: Deliver = Rc::new(move |payload: Vec<u8>| {
                let taken = relay.take(node, payload);
                Box::pin(async move { taken })
            });
            let refuse: Refuse = Rc::new(move |refusal: FrameError| {
                let refused = &mut counts.inner.borrow_mut().refused;
                let times = refused.as_ref().map_or(0, |(times, _)| *times);
                *refused = Some((times + 1, refusal));
            });
            tokio::task::spawn_local(receive_frames(port, limiter.clone(), run, deliver, refuse));
        }
        tokio::task::spawn_local(self.clone().send_on());
        Ok(ports)
    }

    /// A node is to be reached there.
    pub(super) fn reach(&self, slot: usize, address: SocketAddr) {
        self.inner.borrow_mut().outgoing.reach(slot, address);
    }

    fn take(&self, port: NodeId, payload: Vec<u8>) -> Result<(), FrameError> {
        let (from, to) = frame::addresses(&payload)?;
        let inner = &mut *self.inner.borrow_mut();
        let slot = |node| inner.nodes.iter().position(|known| *known == node);
        let (Some(sender), Some(receiver)) = (slot(from), slot(to).filter(|_| to == port)) else {
            return Err(FrameError::Misaddressed { from, to });
        };
        let now = self.epoch.get().time();
        inner.route(now, sender, receiver, &payload);
        self.woken.notify_one();
        Ok(())
    }

    /// Sends a message in the name of a node that cannot any more.
    pub(super) fn say(&self, from: NodeId, to: NodeId, body: &PacketOf<Erased>) {
        let (_, payload) = self.enveloped(from, to, body);
        self.take(to, payload).expect("both are nodes of this run");
    }

    /// The same, whatever becomes of other messages on that link now.
    pub(super) fn say_past_faults(&self, from: NodeId, to: NodeId, body: &PacketOf<Erased>) {
        let (sent, payload) = self.enveloped(from, to, body);
        let inner = &mut *self.inner.borrow_mut();
        let slot = |node| inner.nodes.iter().position(|known| *known == node);
        let (Some(from), Some(to)) = (slot(from), slot(to)) else { return };
        inner.bytes += payload.len();
        inner.in_flight += 1;
        inner
            .waiting
            .insert((sent, inner.in_flight), MessageInFlight { from, to, payload, is_held: false });
        self.woken.notify_one();
    }

    /// Returns a message as it goes over the wire, and the moment at which it was sent: now.
    fn enveloped(&self, from: NodeId, to: NodeId, body: &PacketOf<Erased>) -> (Time, Vec<u8>) {
        let sent = self.epoch.get().time();
        let envelope = Envelope { from, to, sent, body: encode_packet(body) };
        (sent, postcard::to_vec(&envelope).expect("a message can be written down"))
    }

    async fn send_on(self) {
        loop {
            let now = self.epoch.get().time();
            let next = {
                let inner = &mut *self.inner.borrow_mut();
                while let Some(entry) = inner.waiting.first_entry().filter(|e| e.key().0 <= now) {
                    let MessageInFlight { from, to, payload, is_held } = entry.remove();
                    inner.bytes -= payload.len();
                    match is_held {
                        true => inner.route(now, from, to, &payload),
                        false => inner.outgoing.send(&to, frame::frame(inner.run, &payload)),
                    }
                }
                inner.waiting.first_key_value().map(|((at, _), _)| at.since(now))
            };
            match next {
                None => self.woken.notified().await,
                Some(wait) => {
                    tokio::select! {
                        () = self.woken.notified() => {}
                        () = tokio::time::sleep(wait) => {}
                    }
                }
            }
        }
    }

    /// Puts a rule on links; a cut takes what is on its way on them.
    pub(super) fn put(&self, rule: LinkRule) {
        let inner = &mut *self.inner.borrow_mut();
        if matches!(rule.policy, LinkFault::Cut) && !inner.protocol.needs_connections() {
            let LinkRule { fault, from, to, .. } = &rule;
            let cut =
                |message: &MessageInFlight| from.contains(message.from) && to.contains(message.to);
            let before = inner.waiting.len();
            inner.waiting.retain(|_, message| !cut(message));
            inner.hits[*fault] += (before - inner.waiting.len()) as u64;
            inner.bytes = inner.waiting.values().map(|message| message.payload.len()).sum();
        }
        inner.links.rules.push(rule);
    }

    /// Takes the rules of a strike off again.
    pub(super) fn lift(&self, strike: u64) {
        self.inner.borrow_mut().links.rules.retain(|rule| rule.strike != strike);
    }

    /// Returns true if messages get lost or doubled without any fault.
    pub(super) fn disturbed(&self) -> bool {
        self.inner.borrow().links.disturbed()
    }

    /// The number of times that each fault was felt on a link.
    pub(super) fn hits(&self) -> Vec<u64> {
        self.inner.borrow().hits.clone()
    }

    /// The number of messages that were lost because too many were on their way.
    pub(super) fn lost(&self) -> u64 {
        self.inner.borrow().lost
    }

    /// The number of refusals, and the reason for the last one.
    pub(super) fn refused(&self) -> Option<(u64, FrameError)> {
        self.inner.borrow().refused.clone()
    }
}
