//! A TCP proxy between adapters and servers, which applies link faults.
//!
//! It forwards bytes without parsing them, and translates each message fault to its effect on TCP:
//!
//! | Fault | Effect on a connection |
//! | --- | --- |
//! | a cut, both ways or one way | bytes wait until it heals, as the kernel would retransmit them |
//! | a delay, a reordering | bytes arrive later, in order |
//! | a loss | bytes are delayed by the retransmission timeout |
//! | a duplicate | nothing: the kernel drops the second copy |
//! | a reset | the connection breaks, and one or both ends are notified |
//!
//! It runs on its own thread, so that it never delays the host's timestamps.

mod pump;

use locklab_contract::id::NodeId;
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{LinkFault, ResetEnds};
use locklab_sim::links::{LinkRule, Links};
use locklab_sim::network::{Delay, Network};
use locklab_sim::outcome::Fate;
use locklab_sim::rng::SimRng;
use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// The time after which the kernel sends lost bytes again: the least that Linux waits (`TCP_RTO_MIN`).
const SENT_AGAIN: Duration = Duration::from_millis(200);

/// The two ends of a link, by their positions: who connects, and who is connected to.
pub(super) type LinkEnds = (usize, usize);

/// The proxy of a run.
#[derive(Debug)]
pub(super) struct Proxy {
    shared: Arc<Shared>,
    opens: mpsc::UnboundedSender<(LinkEnds, TcpListener)>,
}

/// The state that the tasks of the proxy and its host share.
#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    /// Tells whoever waits that something about the links changed.
    changed: watch::Sender<u64>,
}

#[derive(Debug)]
struct State {
    links: Links,
    rng: SimRng,
    /// The port that each link leads to.
    leads_to: BTreeMap<LinkEnds, u16>,
    /// How often the connections of each link were reset, and who was told of the last time.
    resets: BTreeMap<LinkEnds, (u64, ResetEnds)>,
    /// The number of open connections of each link.
    open: BTreeMap<LinkEnds, u64>,
    /// By fault.
    hits: BTreeMap<usize, u64>,
}

/// The fate of some bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Forwarding {
    /// They go on after so long.
    After(Duration),
    /// They wait until something changes.
    Waits,
}

impl Proxy {
    /// Starts a proxy between these nodes.
    pub(super) fn start(nodes: &[NodeId], seed: u64) -> io::Result<Self> {
        // The loopback interface has its own delays, which are real.
        let network = Network { delay: Delay::Constant(Duration::ZERO), ..Network::default() };
        let state = State {
            links: Links::new(&network, nodes),
            rng: SimRng::new(seed, &"proxy"),
            leads_to: BTreeMap::new(),
            resets: BTreeMap::new(),
            open: BTreeMap::new(),
            hits: BTreeMap::new(),
        };
        let shared = Arc::new(Shared { state: Mutex::new(state), changed: watch::Sender::new(0) });
        let (opens, opened) = mpsc::unbounded_channel();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let works = shared.clone();
        std::thread::Builder::new()
            .name("proxy".to_owned())
            .spawn(move || runtime.block_on(pump::work(works, opened)))?;
        Ok(Self { shared, opens })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.shared.state()
    }

    /// Opens a link to a port, and returns its own port.
    pub(super) fn open(&self, link: LinkEnds, port: u16) -> io::Result<u16> {
        let listener = TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
        listener.set_nonblocking(true)?;
        let own = listener.local_addr()?.port();
        self.state().leads_to.insert(link, port);
        self.opens.send((link, listener)).map_err(io::Error::other)?;
        Ok(own)
    }

    /// From now on new connections of a link lead to this port.
    pub(super) fn lead(&self, link: LinkEnds, port: u16) {
        self.state().leads_to.insert(link, port);
    }

    /// Puts a rule on links.
    pub(super) fn put(&self, rule: LinkRule) {
        // The kernel drops copies, so nobody feels them.
        if !matches!(rule.policy, LinkFault::Duplicate { .. }) {
            self.state().links.rules.push(rule);
            self.shared.tell();
        }
    }

    /// Takes the rules of a strike off again.
    pub(super) fn lift(&self, strike: u64) {
        self.state().links.rules.retain(|rule| rule.strike != strike);
        self.shared.tell();
    }

    /// Breaks all connections between two groups.
    pub(super) fn reset(&self, fault: usize, from: &NodeSet, to: &NodeSet, told: ResetEnds) {
        let state = &mut *self.state();
        for (link, open) in state.open.iter().filter(|(_, open)| **open > 0) {
            let (one, other) = *link;
            let told = match (
                from.contains(one) && to.contains(other),
                from.contains(other) && to.contains(one),
            ) {
                (true, _) => told,
                (false, true) => told.reversed(),
                (false, false) => continue,
            };
            state
                .resets
                .insert(*link, (state.resets.get(link).map_or(1, |(times, _)| times + 1), told));
            *state.hits.entry(fault).or_default() += open;
        }
        self.shared.tell();
    }

    /// How often each fault has had an effect since the last call.
    pub(super) fn take_hits(&self) -> BTreeMap<usize, u64> {
        std::mem::take(&mut self.state().hits)
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn tell(&self) {
        self.changed.send_modify(|number| *number += 1);
    }
}

impl State {
    /// Decides what becomes of bytes that come now. `again` says that it was asked of them before.
    fn forwarding(&mut self, from: usize, to: usize, again: bool) -> Forwarding {
        let Self { links, rng, hits, .. } = self;
        let fate =
            links.fate(from, to, rng, |fault| *hits.entry(fault).or_default() += u64::from(!again));
        match fate {
            Ok((delay, _)) => Forwarding::After(delay),
            Err(Fate::Cut) => Forwarding::Waits,
            Err(_) => Forwarding::After(SENT_AGAIN),
        }
    }
}

#[cfg(test)]
mod tests;
