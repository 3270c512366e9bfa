//! A lease on one server that declares no promises, with one quirk at a time.

use locklab::prelude::*;
use locklab_contract::family::{Family, ListedLock};
use std::sync::atomic::{AtomicU64, Ordering};

pub(super) const SOUND: u8 = 0;
/// It lists an expired owner until another client asks.
pub(super) const LAZY: u8 = 1;
/// It starts no lease timers after a restart.
pub(super) const LEAKS: u8 = 2;
/// It panics in the first step after a restart with a held lock.
pub(super) const PANICS: u8 = 3;
/// It panics if it restarts with an empty disk.
pub(super) const NEEDS_DISK: u8 = 4;
/// Its first token comes from global state.
pub(super) const RANDOM: u8 = 5;
/// It serves only after thirty ticks.
pub(super) const TICKS: u8 = 6;
/// It sends itself ever higher numbers.
pub(super) const COUNTS: u8 = 7;
/// Its client waits for a grant forever, and counts the lease from its arrival.
pub(super) const TRUSTS_LATE_GRANTS: u8 = 8;
/// Its client panics if a token is not larger than its last one.
pub(super) const CHECKS_TOKENS: u8 = 9;
/// Its client panics at its first retry, which a model without faults does not reach.
pub(super) const TIRES: u8 = 10;

const RETRY: Duration = Duration::from_millis(200);

pub(super) struct Quirky<const QUIRK: u8>;

locklab::data! {
    #[derive(Copy, locklab::schemars::JsonSchema)]
    #[schemars(crate = "locklab::schemars")]
    pub(super) struct Lease {
        /// The lease.
        #[serde(with = "locklab_contract::text::duration")]
        #[schemars(with = "String", extend("least" = "1s", "most" = "1h"))]
        pub(super) lease: Duration,
        #[schemars(skip)]
        pub(super) quirk: u8,
    }
    #[derive(Copy)]
    pub(super) struct Claim { lock: LockId, owner: Owner, attempt: u64 }
    pub(super) enum Message { Ask(Claim), Grant(Claim, Token), Free(LockId, Token), Count(u64) }
    pub(super) enum Timer { Tick, Retry(LockId), Expiry(LockId) }
    pub(super) struct Server { settings: Lease, ticks: u32, last: Token, holds: BTreeMap<LockId, (Owner, Token)>, expired: BTreeSet<LockId> }
    pub(super) struct Client { settings: Lease, owner: Owner, attempts: u64, asked: BTreeMap<LockId, u64>, held: BTreeMap<LockId, Token>, last: Token }
}

impl Server {
    fn start(&mut self, is_restart: bool, fx: &mut Effects<Self>) {
        static GLOBAL: AtomicU64 = AtomicU64::new(0);
        fx.sync();
        match self.settings.quirk {
            PANICS => assert!(self.holds.is_empty(), "a lock is held"),
            NEEDS_DISK => assert!(!is_restart || self.last > Token(0), "the disk is empty"),
            RANDOM => {
                self.last = Token(u64::from(u32::MAX) - GLOBAL.fetch_add(1, Ordering::Relaxed))
            }
            TICKS => fx.arm(Timer::Tick, Clock::Monotonic, RETRY),
            COUNTS => fx.send(ServerId(1), Message::Count(0)),
            LEAKS => return,
            _ => {}
        }
        for lock in self.holds.keys() {
            fx.arm(Timer::Expiry(*lock), Clock::Monotonic, self.settings.lease);
        }
    }

    fn expire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.expired.remove(&lock)
            && let Some((owner, _)) = self.holds.remove(&lock)
        {
            fx.notify(LeaseEvent::Expired { lock, owner });
        }
    }

    fn grant(&mut self, claim: Claim, fx: &mut Effects<Self>) {
        let Claim { lock, owner, .. } = claim;
        self.expire(lock, fx);
        if self.holds.contains_key(&lock) || self.settings.quirk == TICKS && self.ticks < 30 {
            return;
        }
        self.last = self.last.next();
        self.holds.insert(lock, (owner, self.last));
        fx.write((lock, (owner, self.last)));
        fx.sync();
        fx.notify(LeaseEvent::Granted { lock, owner, lease: Some(self.settings.lease) });
        fx.arm(Timer::Expiry(lock), Clock::Monotonic, self.settings.lease);
        fx.send(owner.client, Message::Grant(claim, self.last));
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;
    type Disk = Vec<(LockId, (Owner, Token))>;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.start(incarnation.0 > 1, fx),
            Input::Fired(Timer::Tick) if self.ticks < 30 => {
                self.ticks += 1;
                fx.arm(Timer::Tick, Clock::Monotonic, RETRY);
            }
            Input::Fired(Timer::Expiry(lock)) => {
                self.expired.insert(lock);
                if self.settings.quirk != LAZY {
                    self.expire(lock, fx);
                }
            }
            Input::Message { body: Message::Ask(claim), .. } => self.grant(claim, fx),
            Input::Message { from, body: Message::Count(number) } => {
                fx.send(from, Message::Count(number + 1))
            }
            Input::Message { body: Message::Free(lock, token), .. } => {
                if let Some(&(owner, _)) = self.holds.get(&lock).filter(|hold| hold.1 == token) {
                    self.holds.remove(&lock);
                    fx.disarm(Timer::Expiry(lock));
                    fx.notify(LeaseEvent::Released { lock, owner, by: owner });
                }
            }
            _ => {}
        }
    }
}

impl Node for Client {
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.owner.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => {
                self.step(Input::Fired(Timer::Retry(locks.only())), fx)
            }
            Input::Fired(Timer::Retry(lock)) => {
                self.attempts += 1;
                let is_retry = self.asked.contains_key(&lock);
                assert!(self.settings.quirk != TIRES || !is_retry, "too many attempts");
                self.asked.insert(lock, self.attempts);
                if self.settings.quirk != TRUSTS_LATE_GRANTS {
                    fx.arm(Timer::Retry(lock), Clock::Monotonic, RETRY..=RETRY * 2);
                }
                fx.send(
                    ServerId(1),
                    Message::Ask(Claim { lock, owner: self.owner, attempt: self.attempts }),
                );
            }
            Input::Message {
                body: Message::Grant(Claim { lock, owner, attempt }, token), ..
            } if owner == self.owner && self.asked.get(&lock) == Some(&attempt) => {
                if self.settings.quirk == CHECKS_TOKENS {
                    assert!(token > std::mem::replace(&mut self.last, token), "an old token");
                }
                self.asked.remove(&lock);
                self.held.insert(lock, token);
                fx.disarm(Timer::Retry(lock));
                fx.arm(Timer::Expiry(lock), Clock::Monotonic, self.settings.lease / 2);
                fx.notify(LockEvent::Granted { lock, token: Some(token) });
            }
            Input::Fired(Timer::Expiry(lock)) if self.held.remove(&lock).is_some() => {
                fx.notify(LockEvent::Lost { lock })
            }
            Input::Command(Command::Release { lock }) => {
                if let Some(token) = self.held.remove(&lock) {
                    fx.send(ServerId(1), Message::Free(lock, token));
                }
                fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
            }
            _ => {}
        }
    }
}

impl<const QUIRK: u8> Family for Quirky<QUIRK> {
    type Protocol = Lease;

    fn locks() -> Vec<ListedLock<Lease>> {
        vec![ListedLock {
            about: "a lease",
            usual: Lease { lease: Duration::from_secs(10), quirk: QUIRK },
        }]
    }
}

impl Protocol for Lease {
    type Message = Message;
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        "quirky"
    }

    fn server(&self, _: ServerId, grants: &Vec<(LockId, (Owner, Token))>) -> Server {
        let last = grants.last().map_or(Token(0), |(_, (_, token))| *token);
        Server {
            settings: *self,
            ticks: 0,
            last,
            holds: grants.iter().copied().collect(),
            expired: BTreeSet::new(),
        }
    }

    fn client(&self, id: ClientId, (): &()) -> Client {
        Client {
            settings: *self,
            owner: Owner::first(id),
            attempts: 0,
            asked: BTreeMap::new(),
            held: BTreeMap::new(),
            last: Token(0),
        }
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| Some(server.holds.get(&lock)?.0)).collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics { fenced: true, ..Semantics::default() }
    }
}
