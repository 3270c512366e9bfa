//! A lease on a majority of three acceptors. The ballot of a grant is its fencing token.

use super::has;
use locklab::prelude::*;
use locklab::schemars::JsonSchema;
use locklab::serde::{Deserialize, Serialize};
use locklab_contract::contract::Pace;
use locklab_contract::family::{Family, ListedLock};

const RESEND: Duration = Duration::from_millis(500);
const BACKOFF: Duration = Duration::from_millis(200);

macro_rules! data {
    ($($item:item)*) => {$(
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[serde(crate = "locklab::serde")]
        $item
    )*};
}

data! {
    #[derive(JsonSchema)]
    #[schemars(crate = "locklab::schemars")]
    pub(super) struct QuorumLease {
        /// How long an acceptor keeps a vote.
        #[serde(with = "locklab_contract::text::duration")]
        #[schemars(with = "String", extend("least" = "100ms", "most" = "1h"))]
        lease: Duration,
    }
    pub(super) enum Message {
        Ask { lock: LockId, owner: Owner, ballot: u64, round: u32 },
        Yes { lock: LockId, owner: Owner, ballot: u64, round: u32 },
        No { lock: LockId, ballot: u64, highest: u64 },
        Free { lock: LockId, owner: Owner, ballot: u64 },
    }
    #[derive(Default, Copy)]
    pub(super) struct Vote { ballot: u64, owner: Option<Owner> }
    #[derive(Default)]
    pub(super) struct Votes(BTreeMap<LockId, Vote>);
    pub(super) enum Timer { Retry(LockId), Send(LockId), Over(LockId, u64, u32) }
    pub(super) struct Expiry(LockId, u64, u32);
}

impl Disk for Votes {
    type Change = (LockId, Vote);
    fn apply(&mut self, (lock, vote): Self::Change) {
        self.0.insert(lock, vote);
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Acceptor {
    lease: Duration,
    votes: Votes,
    rounds: BTreeMap<LockId, u32>,
}

impl Acceptor {
    fn vote(&self, lock: LockId) -> Vote {
        self.votes.0.get(&lock).copied().unwrap_or_default()
    }

    fn expiry(&self, lock: LockId) -> Expiry {
        Expiry(lock, self.vote(lock).ballot, self.rounds.get(&lock).copied().unwrap_or(0))
    }

    fn arm(&self, lock: LockId, fx: &mut Effects<Self>) {
        let clock = if has("wall-clock") { Clock::Wall } else { Clock::Monotonic };
        fx.arm(self.expiry(lock), clock, self.lease);
    }

    fn store(&mut self, lock: LockId, vote: Vote, fx: &mut Effects<Self>) {
        fx.disarm(self.expiry(lock));
        self.rounds.remove(&lock);
        self.votes.apply((lock, vote));
        fx.write((lock, if has("forget-owner") { Vote { owner: None, ..vote } } else { vote }));
        if !has("no-sync") {
            fx.sync();
        }
    }
}

impl Node for Acceptor {
    type Message = Message;
    type Timer = Expiry;
    type Disk = Votes;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let lease = Some(self.lease);
        match input {
            Input::Started(_) if !has("no-rearm") => {
                for (&lock, _) in self.votes.0.iter().filter(|(_, vote)| vote.owner.is_some()) {
                    self.arm(lock, fx);
                }
            }
            Input::Message { from, body: Message::Ask { lock, owner, ballot, round } } => {
                let (old, new) = (self.vote(lock), Vote { ballot, owner: Some(owner) });
                let newer = ballot > old.ballot || has("equal-ballot") && ballot == old.ballot;
                if old == new {
                    fx.disarm(self.expiry(lock));
                    fx.notify(LeaseEvent::Renewed { lock, owner, lease });
                } else if newer && old.owner.is_none_or(|it| it == owner) {
                    self.store(lock, new, fx);
                    if old.owner.is_some() {
                        fx.notify(LeaseEvent::Renewed { lock, owner, lease });
                    } else {
                        fx.notify(LeaseEvent::Granted { lock, owner, lease });
                    }
                } else {
                    return fx.send(from, Message::No { lock, ballot, highest: old.ballot });
                }
                let latest = self.rounds.entry(lock).or_default();
                *latest = round.max(*latest);
                self.arm(lock, fx);
                fx.send(from, Message::Yes { lock, owner, ballot, round });
            }
            Input::Message { body: Message::Free { lock, owner, ballot }, .. } => {
                let old = self.vote(lock);
                if old.owner == Some(owner) && (old.ballot <= ballot || has("stale-free")) {
                    self.store(lock, Vote { owner: None, ballot: ballot.max(old.ballot) }, fx);
                    fx.notify(LeaseEvent::Released { lock, owner, by: owner });
                } else if old.owner.is_none() && old.ballot < ballot {
                    self.store(lock, Vote { owner: None, ballot }, fx);
                }
            }
            Input::Fired(timer) if timer == self.expiry(timer.0) => {
                let (lock, old) = (timer.0, self.vote(timer.0));
                if let Some(owner) = old.owner {
                    self.store(lock, Vote { owner: None, ..old }, fx);
                    fx.notify(LeaseEvent::Expired { lock, owner });
                }
            }
            _ => {}
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Attempt {
    ballot: u64,
    round: u32,
    /// The latest round that a majority has accepted.
    held: Option<u32>,
    yes: Vec<NodeId>,
    no: BTreeSet<NodeId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Proposer {
    lease: Duration,
    me: Owner,
    highest: BTreeMap<LockId, u64>,
    /// `None` during a backoff.
    wanted: BTreeMap<LockId, Option<Attempt>>,
}

fn broadcast(message: Message, fx: &mut Effects<Proposer>) {
    for server in 1..=3 {
        fx.send(ServerId(server), message.clone());
    }
}

impl Proposer {
    fn begin(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let highest = self.highest.entry(lock).or_default();
        *highest += 1;
        self.wanted.insert(lock, Some(Attempt { ballot: *highest, ..Attempt::default() }));
        self.ask(lock, true, fx);
    }

    fn ask(&self, lock: LockId, first: bool, fx: &mut Effects<Self>) {
        let Some(&Some(Attempt { ballot, round, .. })) = self.wanted.get(&lock) else { return };
        if first && !has("late-timer") {
            fx.arm(Timer::Over(lock, ballot, round), Clock::Monotonic, self.lease * 3 / 4);
        }
        broadcast(Message::Ask { lock, owner: self.me, ballot, round }, fx);
        fx.arm(Timer::Send(lock), Clock::Monotonic, RESEND);
    }

    fn end(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(Some(Attempt { ballot, round, held, .. })) = self.wanted.remove(&lock) else {
            return;
        };
        fx.disarm(Timer::Send(lock));
        fx.disarm(Timer::Over(lock, ballot, round));
        fx.disarm(Timer::Over(lock, ballot, held.unwrap_or(round)));
        broadcast(Message::Free { lock, owner: self.me, ballot }, fx);
    }

    fn fail(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if matches!(self.wanted.get(&lock), Some(Some(Attempt { held: Some(_), .. }))) {
            fx.notify(LockEvent::Lost { lock });
            return self.end(lock, fx);
        }
        self.end(lock, fx);
        self.wanted.insert(lock, None);
        // Skip ahead, so that other waiters' ballots do not outrun this one.
        *self.highest.entry(lock).or_default() += 1;
        fx.arm(Timer::Retry(lock), Clock::Monotonic, BACKOFF / 10..=BACKOFF);
    }
}

impl Node for Proposer {
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => {
                self.me.incarnation = incarnation;
            }
            Input::Command(Command::Acquire { locks })
                if self.wanted.contains_key(&locks.only()) =>
            {
                fx.notify(LockEvent::Refused { lock: locks.only(), definite: true });
            }
            Input::Command(Command::Acquire { locks }) => self.begin(locks.only(), fx),
            Input::Command(Command::Release { lock }) => {
                self.end(lock, fx);
                fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
            }
            Input::Message { from, body: Message::Yes { lock, owner, ballot, round } } => {
                let Some(Some(it)) = self.wanted.get_mut(&lock) else { return };
                let repeated = it.yes.contains(&from) && !has("count-votes");
                if (owner, ballot, round) != (self.me, it.ballot, it.round)
                    || repeated
                    || it.held == Some(round)
                {
                    return;
                }
                it.yes.push(from);
                if it.yes.len() < 2 {
                    return;
                }
                it.yes.clear();
                it.no.clear();
                if has("late-timer") {
                    fx.arm(Timer::Over(lock, ballot, round), Clock::Monotonic, self.lease * 3 / 4);
                }
                fx.arm(Timer::Send(lock), Clock::Monotonic, self.lease / 4);
                match it.held.replace(round) {
                    Some(old) => fx.disarm(Timer::Over(lock, ballot, old)),
                    None => fx.notify(LockEvent::Granted { lock, token: Some(Token(ballot)) }),
                }
            }
            Input::Message { from, body: Message::No { lock, ballot, highest } } => {
                let known = self.highest.entry(lock).or_default();
                *known = highest.max(*known);
                let Some(Some(it)) = self.wanted.get_mut(&lock) else { return };
                if it.ballot == ballot
                    && it.held.is_none()
                    && it.no.insert(from)
                    && it.no.len() == 2
                {
                    self.fail(lock, fx);
                }
            }
            Input::Fired(Timer::Retry(lock)) if self.wanted.get(&lock) == Some(&None) => {
                self.begin(lock, fx)
            }
            Input::Fired(Timer::Send(lock)) => {
                let Some(Some(it)) = self.wanted.get_mut(&lock) else { return };
                if !it.no.is_empty() {
                    return self.fail(lock, fx);
                }
                let renews = it.held == Some(it.round);
                it.round += u32::from(renews);
                self.ask(lock, renews, fx);
            }
            Input::Fired(Timer::Over(lock, ballot, round)) => {
                let Some(Some(it)) = self.wanted.get(&lock) else { return };
                if it.ballot == ballot && round >= it.held.unwrap_or(0) {
                    self.fail(lock, fx);
                }
            }
            _ => {}
        }
    }
}

impl Family for QuorumLease {
    type Protocol = Self;

    fn locks() -> Vec<ListedLock<Self>> {
        vec![ListedLock {
            about: "a lease on a majority",
            usual: Self { lease: Duration::from_secs(10) },
        }]
    }
}

impl Protocol for QuorumLease {
    type Message = Message;
    type Server = Acceptor;
    type Client = Proposer;

    fn name(&self) -> &'static str {
        "quorum-lease"
    }

    fn servers(&self) -> usize {
        3
    }

    fn server(&self, _: ServerId, disk: &Votes) -> Acceptor {
        Acceptor { lease: self.lease, votes: disk.clone(), rounds: BTreeMap::new() }
    }

    fn client(&self, id: ClientId, (): &()) -> Proposer {
        Proposer {
            lease: self.lease,
            me: Owner::first(id),
            highest: BTreeMap::new(),
            wanted: BTreeMap::new(),
        }
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let votes: Vec<_> = servers.live().filter_map(|(_, it)| it.vote(lock).owner).collect();
        votes
            .iter()
            .copied()
            .find(|a| votes.iter().filter(|b| a == *b).count() >= 2)
            .into_iter()
            .collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics { fenced: true, renews: true, ..Semantics::default() }
    }

    fn promises(&self) -> Vec<Promise> {
        use Assumption::*;
        let (disks, clocks) = (DisksKeepSyncedWrites, ClockRateWithinPercent(5));
        let pace = Pace {
            recovery: self.lease * 2,
            messages: 4,
            repeat: RESEND,
            patience: Duration::MAX,
            line: false,
            poll: Some(BACKOFF),
        };
        let mut promises = vec![
            Promise::of(Guarantee::GrantExclusion, [disks]),
            Promise::of(
                Guarantee::MutualExclusion,
                [disks, clocks, ClientPauseAtMost(self.lease / 10)],
            ),
            Promise::of(Guarantee::TokenOrder, [disks]),
            Promise::of(
                Guarantee::NoLostUpdate,
                [disks, StorageKeepsWrites, FencingAtLeast(Fencing::ReadsAndWrites)],
            ),
        ];
        promises.push(Promise::progress(
            pace,
            &[&[
                disks,
                clocks,
                ServersGoneAtMost(1),
                StorageComesBack,
                HoldAtMost(Duration::from_secs(60)),
                UsualDelayAtMost(self.lease / 8),
                SyncAtMost(self.lease / 8),
                // A release is sent only once, and waiters do not queue.
                UsualLossAtMostPercent(0),
                ClientsAtMost(4),
                TimeForQuestions(BACKOFF / 10),
            ]],
        ));
        promises
    }
}
