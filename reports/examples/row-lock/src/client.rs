//! The client: watches a row until it may take it, then keeps it by writing it again and again.

use crate::{Claim, Row, RowLock, RowMessage};
use locklab::prelude::*;
use locklab::serde::{Deserialize, Serialize};

/// The time after which a client looks again, or repeats a write that has no answer.
pub(crate) const POLL: Duration = Duration::from_millis(200);

/// The timers of a client, each for one lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab::serde")]
pub enum RowTimer {
    /// It is time to look again, to repeat a write, or for the next heartbeat.
    Next(LockId),
    /// The row had this version for a whole lease.
    Stale(LockId, u64),
    /// The hold that rests on this version of the row is over.
    Over(LockId, u64),
}

/// The state of a lock at a client. A number is a version of the row.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum State {
    /// Waits, and has last seen this version.
    Watches(Option<u64>),
    /// Writes itself as the owner, over this version.
    Takes(u64),
    /// Holds the lock, as of this version; true while a heartbeat has no answer yet.
    Holds(u64, bool),
    /// Gives the lock back, over this version; true if it has written that more than once.
    Returns(u64, bool),
}

/// A client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RowClient {
    settings: RowLock,
    me: Owner,
    locks: BTreeMap<LockId, State>,
    /// The newest claim on each lock.
    claims: BTreeMap<LockId, Claim>,
}

impl RowClient {
    pub(crate) fn new(settings: RowLock, id: ClientId) -> Self {
        let me = Owner::first(id);
        Self { settings, me, locks: BTreeMap::new(), claims: BTreeMap::new() }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.locks.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.locks.insert(lock, State::Watches(None));
        self.next(lock, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(State::Holds(version, _)) = self.locks.get(&lock).copied() else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        self.locks.insert(lock, State::Returns(version, false));
        self.next(lock, fx);
    }

    /// Does what is to be done now, and again later.
    fn next(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let claim = self.claims.get(&lock).copied();
        let Some(state) = self.locks.get_mut(&lock) else { return };
        let (message, again) = match *state {
            State::Watches(_) => (RowMessage::Read(lock), POLL),
            State::Takes(version) => (RowMessage::Write(lock, version, claim), POLL),
            State::Holds(version, renews) => {
                if !renews {
                    // The new hold counts from now: not from the answer, nor from a copy that is sent later, for this
                    // one may be written and its answer lost.
                    *state = State::Holds(version, true);
                    self.counts_from_now(lock, version + 1, fx);
                }
                (RowMessage::Write(lock, version, claim), self.settings.lease / 5)
            }
            State::Returns(version, _) => {
                *state = State::Returns(version, true);
                (RowMessage::Write(lock, version, None), POLL)
            }
        };
        fx.send(ServerId(1), message);
        fx.arm(RowTimer::Next(lock), Clock::Monotonic, again);
    }

    /// From now on, a hold that rests on this version lasts for as long as the margin allows.
    fn counts_from_now(&self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        fx.arm(RowTimer::Over(lock, version), Clock::Monotonic, self.settings.validity());
    }

    /// Writes itself as the owner over this version.
    fn take(&mut self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        let number = self.claims.get(&lock).map_or(1, |claim| claim.number + 1);
        self.claims.insert(lock, Claim { owner: self.me, number });
        self.locks.insert(lock, State::Takes(version));
        self.counts_from_now(lock, version + 1, fx);
        self.next(lock, fx);
    }

    /// Sees the row as it is now.
    fn sees(&mut self, lock: LockId, row: Row, fx: &mut Effects<Self>) {
        let is_mine = row.claim.is_some() && row.claim == self.claims.get(&lock).copied();
        match self.locks.get(&lock).copied() {
            None => {}
            Some(State::Watches(seen)) => {
                if row.claim.is_none_or(|claim| claim.owner.client == self.me.client) {
                    self.take(lock, row.version, fx);
                } else if seen.is_none_or(|seen| seen < row.version) {
                    self.locks.insert(lock, State::Watches(Some(row.version)));
                    fx.arm(
                        RowTimer::Stale(lock, row.version),
                        Clock::Monotonic,
                        self.settings.lease,
                    );
                }
            }
            Some(State::Takes(version)) if row.version > version => {
                if is_mine && row.version == version + 1 {
                    self.locks.insert(lock, State::Holds(row.version, false));
                    fx.arm(RowTimer::Next(lock), Clock::Monotonic, self.settings.lease / 5);
                    fx.notify(LockEvent::Granted { lock, token: Some(Token(row.version)) });
                } else {
                    self.locks.insert(lock, State::Watches(None));
                    self.sees(lock, row, fx);
                }
            }
            Some(State::Holds(version, _)) if row.version > version => {
                if is_mine && row.version == version + 1 {
                    self.locks.insert(lock, State::Holds(row.version, false));
                    fx.disarm(RowTimer::Over(lock, version));
                } else {
                    self.lose(lock, fx);
                }
            }
            Some(State::Returns(version, repeated)) if row.version > version => {
                // A heartbeat that was under way has changed the row.
                if is_mine {
                    self.locks.insert(lock, State::Returns(row.version, repeated));
                    return self.next(lock, fx);
                }
                self.forget(lock, fx);
                let outcome = match row.claim {
                    None if row.version == version + 1 => Completion::Done,
                    _ if repeated => Completion::Unknown,
                    _ => Completion::Failed,
                };
                fx.notify(LockEvent::Released { lock, outcome });
            }
            Some(State::Takes(_) | State::Holds(..) | State::Returns(..)) => {}
        }
    }

    fn lose(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.forget(lock, fx);
        fx.notify(LockEvent::Lost { lock });
    }

    fn forget(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.locks.remove(&lock);
        fx.disarm(RowTimer::Next(lock));
    }
}

impl Node for RowClient {
    type Message = RowMessage;
    type Timer = RowTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RowMessage::Row(lock, row), .. } => self.sees(lock, row, fx),
            Input::Fired(RowTimer::Next(lock)) => self.next(lock, fx),
            Input::Fired(RowTimer::Stale(lock, version)) => {
                if self.locks.get(&lock) == Some(&State::Watches(Some(version))) {
                    self.take(lock, version, fx);
                }
            }
            Input::Fired(RowTimer::Over(lock, version)) => match self.locks.get(&lock) {
                Some(State::Holds(held, _)) if *held == version => self.lose(lock, fx),
                // Too late to begin with: the row may be its own, which it will see.
                Some(State::Takes(over)) if over + 1 == version => {
                    self.locks.insert(lock, State::Watches(None));
                }
                _ => {}
            },
            _ => {}
        }
    }
}
