//! The client: it watches a row until it can take it, then keeps it by rewriting it periodically.

use crate::{Claim, Row, RowLock, RowMessage};
use locklab::prelude::*;
use locklab::serde::{Deserialize, Serialize};

/// The interval at which a client polls, or retries a write that got no response.
pub(crate) const POLL: Duration = Duration::from_millis(200);

/// The timers of a client, per lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab::serde")]
pub enum RowTimer {
    /// Time to poll, retry a write or send the next heartbeat.
    Next(LockId),
    /// The row has had this version for a full lease.
    Stale(LockId, u64),
    /// The validity that is based on this version of the row has expired.
    Over(LockId, u64),
}

/// A client's state for one lock. The numbers are versions of the row.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum State {
    /// Waiting; this is the last version that it saw.
    Watches(Option<u64>),
    /// Writing itself as the owner, conditional on this version.
    Takes(u64),
    /// Holding the lock at this version; true while a heartbeat is unacknowledged.
    Holds(u64, bool),
    /// Releasing the lock, conditional on this version; true if the write has been retried.
    Returns(u64, bool),
}

/// A client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RowClient {
    settings: RowLock,
    me: Owner,
    locks: BTreeMap<LockId, State>,
    /// The latest claim on each lock.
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

    /// Sends the request that the current state needs, and schedules the next one.
    fn next(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let claim = self.claims.get(&lock).copied();
        let Some(state) = self.locks.get_mut(&lock) else { return };
        let (message, again) = match *state {
            State::Watches(_) => (RowMessage::Read(lock), POLL),
            State::Takes(version) => (RowMessage::Write(lock, version, claim), POLL),
            State::Holds(version, renews) => {
                if !renews {
                    // The new validity starts now, not at the response or at a retry, because this
                    // write may succeed and its response be lost.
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

    /// Starts the validity of the hold that is based on this version.
    fn counts_from_now(&self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        fx.arm(RowTimer::Over(lock, version), Clock::Monotonic, self.settings.validity());
    }

    /// Writes itself as the owner, conditional on this version.
    fn take(&mut self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        let number = self.claims.get(&lock).map_or(1, |claim| claim.number + 1);
        self.claims.insert(lock, Claim { owner: self.me, number });
        self.locks.insert(lock, State::Takes(version));
        self.counts_from_now(lock, version + 1, fx);
        self.next(lock, fx);
    }

    /// Handles the current content of the row.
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
                // A heartbeat that was in flight has changed the row.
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
            Input::Fired(RowTimer::Stale(lock, version))
                if self.locks.get(&lock) == Some(&State::Watches(Some(version))) =>
            {
                self.take(lock, version, fx);
            }
            Input::Fired(RowTimer::Over(lock, version)) => match self.locks.get(&lock) {
                Some(State::Holds(held, _)) if *held == version => self.lose(lock, fx),
                // The validity has already expired. If the write succeeded, the next read shows it.
                Some(State::Takes(over)) if over + 1 == version => {
                    self.locks.insert(lock, State::Watches(None));
                }
                _ => {}
            },
            _ => {}
        }
    }
}
