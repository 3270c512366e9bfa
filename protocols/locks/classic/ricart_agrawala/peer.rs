//! A peer, which requests locks and responds to the requests of all other peers.

use super::PeerMessage;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The time without an agreement after which a request is repeated.
pub(super) const REPEAT: Duration = Duration::from_millis(100);

/// The timer of a client: its request for this lock, with this timestamp, still lacks an agreement.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct PeerTimer(LockId, u64);

/// The logical clock of each lock: the disk of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct LogicalClocks(pub BTreeMap<LockId, u64>);

impl Disk for LogicalClocks {
    type Change = (LockId, u64);

    fn apply(&mut self, (lock, clock): (LockId, u64)) {
        self.0.insert(lock, clock);
    }
}

/// A client's own request for a lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerRequest {
    /// Its timestamp.
    pub timestamp: u64,
    /// The clients that have not agreed yet; none while it holds the lock.
    pub missing: BTreeSet<ClientId>,
}

/// A client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Peer {
    me: Owner,
    clients: usize,
    clocks: LogicalClocks,
    requests: BTreeMap<LockId, PeerRequest>,
    /// The later requests of others, to which it agrees when it is done.
    deferred: BTreeMap<(LockId, ClientId), u64>,
}

impl Peer {
    pub(super) fn new(id: ClientId, clients: usize, disk: &LogicalClocks) -> Self {
        Self {
            me: Owner::first(id),
            clients,
            clocks: disk.clone(),
            requests: BTreeMap::new(),
            deferred: BTreeMap::new(),
        }
    }

    /// Describes an agreement that it should have by now, given that no message is in flight. Only
    /// a peer with an earlier request may withhold one.
    pub(super) fn unfinished_work(&self, peers: &[&Self]) -> Option<String> {
        let me = self.me.client;
        self.requests.iter().find_map(|(lock, mine)| {
            let is_earlier = |peer: &Self| {
                let theirs = peer.requests.get(lock);
                theirs.is_some_and(|it| (it.timestamp, peer.me.client) < (mine.timestamp, me))
            };
            let mut missing = peers.iter().filter(|peer| mine.missing.contains(&peer.me.client));
            let other = missing.find(|peer| !is_earlier(peer))?.me.client;
            Some(format!("{me} waits for {other}, which has no earlier request for {lock}"))
        })
    }

    fn others(&self) -> impl Iterator<Item = ClientId> + use<> {
        let me = self.me.client;
        (0..self.clients).map(ClientId::at).filter(move |other| *other != me)
    }

    fn clock(&self, lock: LockId) -> u64 {
        self.clocks.0.get(&lock).copied().unwrap_or_default()
    }

    /// Sets the clock, durably before anybody hears of it.
    fn set_clock(&mut self, lock: LockId, clock: u64, fx: &mut Effects<Self>) {
        if clock > self.clock(lock) {
            self.clocks.apply((lock, clock));
            fx.write((lock, clock));
            fx.sync();
        }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.requests.contains_key(&lock) {
            fx.notify(LockEvent::Refused { lock, definite: true });
            return;
        }
        let timestamp = self.clock(lock) + 1;
        self.set_clock(lock, timestamp, fx);
        self.requests.insert(lock, PeerRequest { timestamp, missing: self.others().collect() });
        self.ask(lock, fx);
    }

    /// Asks those that have not agreed yet, or has the lock if all have.
    fn ask(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(PeerRequest { timestamp, missing }) = self.requests.get(&lock) else { return };
        let timestamp = *timestamp;
        if missing.is_empty() {
            // Each timestamp is one of a client's own, so that no two grants have the same token.
            let token = Token(timestamp * self.clients as u64 + self.me.client.index() as u64);
            fx.notify(LeaseEvent::Granted { lock, owner: self.me, lease: None });
            fx.notify(LockEvent::Granted { lock, token: Some(token) });
            return;
        }
        for other in missing {
            fx.send(*other, PeerMessage::Request(lock, timestamp));
        }
        fx.arm(PeerTimer(lock, timestamp), Clock::Monotonic, REPEAT);
    }

    /// Agrees to another client's request, or later, if its own one is earlier.
    fn asked(&mut self, from: ClientId, lock: LockId, timestamp: u64, fx: &mut Effects<Self>) {
        self.set_clock(lock, timestamp, fx);
        let me = self.me.client;
        let mine = self.requests.get(&lock);
        if mine.is_some_and(|mine| (mine.timestamp, me) < (timestamp, from)) {
            let newest = self.deferred.entry((lock, from)).or_default();
            *newest = timestamp.max(*newest);
        } else {
            fx.send(from, PeerMessage::Agree(lock, timestamp));
        }
    }

    fn agreed(&mut self, from: ClientId, lock: LockId, timestamp: u64, fx: &mut Effects<Self>) {
        let Some(mine) = self.requests.get_mut(&lock) else { return };
        if mine.timestamp == timestamp && mine.missing.remove(&from) && mine.missing.is_empty() {
            fx.disarm(PeerTimer(lock, timestamp));
            self.ask(lock, fx);
        }
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(mine) = self.requests.remove(&lock) else {
            fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            return;
        };
        fx.disarm(PeerTimer(lock, mine.timestamp));
        if mine.missing.is_empty() {
            fx.notify(LeaseEvent::Released { lock, owner: self.me, by: self.me });
        }
        fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
        for other in self.others() {
            if let Some(timestamp) = self.deferred.remove(&(lock, other)) {
                fx.send(other, PeerMessage::Agree(lock, timestamp));
            }
        }
    }
}

impl Node for Peer {
    type Message = PeerMessage;
    type Timer = PeerTimer;
    type Disk = LogicalClocks;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => {
                self.me.incarnation = incarnation;
                // The previous process may have crashed between writing its clock and syncing it.
                if incarnation > Incarnation(1) {
                    fx.sync();
                }
            }
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Client(from), body } => match body {
                PeerMessage::Request(lock, timestamp) => self.asked(from, lock, timestamp, fx),
                PeerMessage::Agree(lock, timestamp) => self.agreed(from, lock, timestamp, fx),
            },
            Input::Fired(PeerTimer(lock, timestamp)) => {
                let mine = self.requests.get(&lock);
                let waits =
                    |mine: &PeerRequest| mine.timestamp == timestamp && !mine.missing.is_empty();
                if mine.is_some_and(waits) {
                    self.ask(lock, fx);
                }
            }
            _ => {}
        }
    }
}
