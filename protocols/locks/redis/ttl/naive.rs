//! `ttl-naive`: SETNX, then EXPIRE, then DEL.
//!
//! This is the classic pattern behind the Redis documentation of `SETNX`, and it is still copied:
//!
//! ```text
//! if SETNX lock 1 == 1 then
//!     EXPIRE lock 10
//!     ... the critical section ...
//!     DEL lock
//! ```
//!
//! The client makes these blocking calls in order. It waits for the response to `EXPIRE` but
//! ignores it, and then starts the critical section. It has no deadline, and never compares values.
//!
//! # Promises
//!
//! Mutual exclusion holds in benign conditions: critical sections much shorter than the lease,
//! short pauses and delays, and no lost or duplicated messages. Progress also requires that no
//! process crashes.
//!
//! # Known flaws
//!
//! - A client that crashes between `SETNX` and `EXPIRE` leaves a key that never expires. The lock
//!   is not granted again until an operator deletes it (Redis, `SETNX` and "Distributed locks with
//!   Redis").
//! - A lost response to `SETNX` has the same effect: the next attempt mistakes the client's own key
//!   for another client's.
//! - `DEL` frees the lock even if another client owns it. After a critical section that outlasts
//!   the lease, it frees the next owner's lock and admits a third client ("Distributed locks with
//!   Redis", on why the value must be compared). `EXPIRE` likewise extends another client's lease.
//! - The holder never learns that its lease has expired, and there is no fencing token.

#[cfg(test)]
mod tests;

use super::TtlClient;
use crate::common::message::{
    RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest, RedisValue,
};
use crate::common::{Fx, RedisClientTimer, RedisSettings, doubled_twice};
use locklab_contract::prelude::*;

/// The command that a pass has reached.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Line {
    Setnx,
    Sleep,
    Expire,
    Section,
    Del,
}

/// A pass through the code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Pass {
    line: Line,
    serial: u32,
    /// The serial number of its first request.
    first: u32,
    copies: u32,
    refusals: u32,
    /// Set if a copy of `SETNX` may still be in flight.
    doubtful: bool,
    /// Set if `acquire_timeout` has passed during a request, whose denial then ends the acquire.
    is_overdue: bool,
}

/// The widely copied recipe, as a state machine. It ignores the drift. A `DEL` is sent once, unless
/// a `reply_timeout` makes the repeats stand for TCP retransmissions.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct NaiveClient {
    settings: RedisSettings,
    me: Owner,
    serial: u32,
    passes: BTreeMap<LockId, Pass>,
    /// Set if the server has reset the connection and has not replied since.
    is_reset: bool,
}

impl NaiveClient {
    pub(super) fn new(settings: RedisSettings, id: ClientId) -> Self {
        Self { settings, me: Owner::first(id), serial: 0, passes: BTreeMap::new(), is_reset: false }
    }

    pub(super) fn step(&mut self, input: InputOf<TtlClient>, fx: &mut Effects<TtlClient>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RedisMessage::Reply(reply), .. } => self.on_reply(&reply, fx),
            Input::Fired(timer) => self.fire(timer, fx),
            Input::Message { body: RedisMessage::Request(_), .. }
            | Input::Clock(..)
            | Input::Drawn(_) => {}
        }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        if self.passes.contains_key(&lock) {
            let definite = true;
            fx.notify(LockEvent::Refused { lock, definite });
            return;
        }
        let first = self.serial + 1;
        let pass = Pass {
            line: Line::Sleep,
            serial: first,
            first,
            copies: 0,
            refusals: 0,
            doubtful: false,
            is_overdue: false,
        };
        self.passes.insert(lock, pass);
        let timeout = self.settings.acquire_timeout;
        fx.arm(RedisClientTimer::GiveUp(lock, first), Clock::Monotonic, timeout);
        self.setnx(lock, fx);
    }

    fn setnx(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        self.serial += 1;
        let serial = self.serial;
        if let Some(pass) = self.passes.get_mut(&lock) {
            pass.serial = serial;
            pass.copies = 0;
            self.go(lock, Line::Setnx, fx);
        }
    }

    /// Goes to a line of the code, and sends its command.
    fn go(&mut self, lock: LockId, line: Line, fx: &mut Fx<RedisMessage>) {
        let Some(pass) = self.passes.get_mut(&lock) else {
            return;
        };
        pass.line = line;
        pass.copies += 1;
        let serial = pass.serial;
        let lease = self.settings.lease;
        let (command, timer, timeout) = match line {
            Line::Setnx => (
                RedisCommand::Setnx,
                RedisClientTimer::Repeat(lock, serial),
                self.settings.request_timeout,
            ),
            Line::Expire => (
                RedisCommand::Expire { lease },
                RedisClientTimer::Repeat(lock, serial),
                self.settings.request_timeout,
            ),
            Line::Del => (
                RedisCommand::Del,
                RedisClientTimer::ReleaseOver(lock, serial),
                self.settings.release_limit(self.is_reset),
            ),
            Line::Sleep | Line::Section => return,
        };
        let value = self.value(serial);
        send(lock, value, command, fx);
        fx.arm(timer, Clock::Monotonic, timeout);
        if line == Line::Del {
            self.retransmit_later(lock, serial, fx);
        }
    }

    /// Schedules a retransmission of `DEL`, if the connection is open and the server discards duplicates.
    fn retransmit_later(&self, lock: LockId, serial: u32, fx: &mut Fx<RedisMessage>) {
        if self.settings.reply_timeout.is_some() && !self.is_reset {
            let timer = RedisClientTimer::Repeat(lock, serial);
            fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
        }
    }

    fn on_reply(&mut self, reply: &RedisReply, fx: &mut Fx<RedisMessage>) {
        self.is_reset = reply.answer == RedisAnswer::Reset;
        let lock = reply.lock;
        let pass = self.passes.get(&lock).copied();
        let pass = pass.filter(|pass| self.value(pass.serial) == reply.value);
        let repeat = RedisClientTimer::Repeat(lock, reply.value.serial);
        match (reply.answer, pass.map(|pass| pass.line)) {
            (RedisAnswer::Taken { .. }, Some(Line::Setnx)) => self.go(lock, Line::Expire, fx),
            // The client gave up before: it deletes the key, even if another one owns it by then.
            (RedisAnswer::Taken { .. }, None | Some(Line::Sleep))
                if reply.value.owner == self.me =>
            {
                send(lock, reply.value, RedisCommand::Del, fx);
            }
            (RedisAnswer::Held, Some(Line::Setnx)) => {
                fx.disarm(repeat);
                self.sleep(lock, fx);
            }
            (RedisAnswer::Expiring(_), Some(Line::Expire)) => {
                fx.disarm(repeat);
                self.enter(lock, fx);
            }
            // The driver raises an error, and a key that was set gets no expiry.
            (RedisAnswer::Reset | RedisAnswer::Refused, Some(Line::Setnx | Line::Expire)) => {
                fx.disarm(repeat);
                self.passes.remove(&lock);
                fx.notify(LockEvent::Refused { lock, definite: false });
            }
            (RedisAnswer::Reset | RedisAnswer::Refused, Some(Line::Del)) => {
                self.fire(RedisClientTimer::ReleaseOver(lock, reply.value.serial), fx);
            }
            (RedisAnswer::Deleted(done), Some(Line::Del)) => {
                self.passes.remove(&lock);
                fx.disarm(RedisClientTimer::ReleaseOver(lock, reply.value.serial));
                let outcome = if done { Completion::Done } else { Completion::Failed };
                fx.notify(LockEvent::Released { lock, outcome });
            }
            _ => {}
        }
    }

    fn enter(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        if let Some(pass) = self.passes.get_mut(&lock) {
            pass.line = Line::Section;
            fx.disarm(RedisClientTimer::GiveUp(lock, pass.first));
            let token = None;
            fx.notify(LockEvent::Granted { lock, token });
        }
    }

    fn sleep(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        if let Some(pass) = self.passes.get_mut(&lock) {
            pass.line = Line::Sleep;
            pass.doubtful |= pass.copies > 1;
            if pass.is_overdue {
                let pass = *pass;
                return self.give_up(lock, pass, fx);
            }
            let backoff = doubled_twice(self.settings.retry, pass.refusals);
            pass.refusals += 1;
            let timer = RedisClientTimer::Retry(lock, pass.serial);
            fx.arm(timer, Clock::Monotonic, backoff);
        }
    }

    fn fire(&mut self, timer: RedisClientTimer, fx: &mut Fx<RedisMessage>) {
        let (RedisClientTimer::Repeat(lock, serial)
        | RedisClientTimer::Retry(lock, serial)
        | RedisClientTimer::GiveUp(lock, serial)
        | RedisClientTimer::ReleaseOver(lock, serial)
        | RedisClientTimer::Validity(lock, serial, _)
        | RedisClientTimer::Renew(lock, serial)) = timer;
        let Some(pass) = self.passes.get(&lock).copied() else {
            return;
        };
        let current = pass.serial == serial;
        match (timer, pass.line) {
            (RedisClientTimer::Repeat(..), line @ (Line::Setnx | Line::Expire)) if current => {
                self.go(lock, line, fx);
            }
            (RedisClientTimer::Repeat(..), Line::Del) if current => {
                send(lock, self.value(serial), RedisCommand::Del, fx);
                self.retransmit_later(lock, serial, fx);
            }
            (RedisClientTimer::Retry(..), Line::Sleep) if current => self.setnx(lock, fx),
            (RedisClientTimer::GiveUp(..), Line::Setnx | Line::Expire)
                if pass.first == serial && self.settings.awaits_reply(pass.copies) =>
            {
                self.passes.insert(lock, Pass { is_overdue: true, ..pass });
                fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
            }
            (RedisClientTimer::GiveUp(..), Line::Setnx | Line::Sleep | Line::Expire)
                if pass.first == serial =>
            {
                self.give_up(lock, pass, fx);
            }
            (RedisClientTimer::ReleaseOver(..), Line::Del) if current => {
                self.passes.remove(&lock);
                let outcome = Completion::Unknown;
                fx.notify(LockEvent::Released { lock, outcome });
            }
            _ => {}
        }
    }

    /// Gives up an acquire. After `SETNX` returned 1, the client is sure that the key is its own,
    /// and deletes it.
    fn give_up(&mut self, lock: LockId, pass: Pass, fx: &mut Fx<RedisMessage>) {
        self.passes.remove(&lock);
        fx.disarm(RedisClientTimer::Repeat(lock, pass.serial));
        fx.disarm(RedisClientTimer::Retry(lock, pass.serial));
        if pass.line == Line::Expire {
            send(lock, self.value(pass.serial), RedisCommand::Del, fx);
        }
        let definite = pass.line == Line::Sleep && !pass.doubtful;
        fx.notify(LockEvent::Refused { lock, definite });
    }

    fn release(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        match self.passes.get(&lock).map(|pass| pass.line) {
            Some(Line::Section) => self.go(lock, Line::Del, fx),
            Some(_) => {}
            None => {
                let outcome = Completion::Failed;
                fx.notify(LockEvent::Released { lock, outcome });
            }
        }
    }

    pub(super) fn evictions(&self) -> impl Iterator<Item = RedisRequest> {
        let held = self.passes.iter().filter(|(_, pass)| pass.line == Line::Section);
        held.map(|(lock, _)| RedisRequest::eviction(*lock, self.me))
    }

    fn value(&self, serial: u32) -> RedisValue {
        RedisValue { owner: self.me, serial }
    }
}

fn send(lock: LockId, value: RedisValue, command: RedisCommand, fx: &mut Fx<RedisMessage>) {
    let request = RedisRequest { lock, value, command };
    fx.send(ServerId(1), RedisMessage::Request(request));
}

/// Returns the assumptions under which none of this goes wrong: a section, with all its pauses and
/// round trips, and the delay of the `DEL` take less than the lease.
fn calm(settings: &RedisSettings) -> Vec<Assumption> {
    let lease = settings.lease;
    let mut assumes = vec![
        Assumption::HoldAtMost(lease / 4),
        Assumption::ClientPauseAtMost(lease / 100),
        Assumption::ServerPauseAtMost(lease / 100),
        Assumption::DelayAtMost(lease / 40),
        Assumption::NoLoss,
        Assumption::NoDuplication,
        Assumption::NoPartition,
    ];
    assumes.extend(settings.true_clocks(10));
    assumes.extend(settings.memory());
    assumes
}

/// Returns the promises of the lock.
pub(super) fn promises(settings: &RedisSettings) -> Vec<Promise> {
    let calm = calm(settings);
    let mut progress = settings.progress(Duration::ZERO);
    for promise in &mut progress {
        promise.assumes.extend_from_slice(&calm);
        promise.assumes.extend([Assumption::ClientsStayUp, Assumption::ServersStayUp]);
    }
    let mut promises = vec![
        Promise::of(Guarantee::GrantExclusion, []),
        Promise { guarantee: Guarantee::MutualExclusion, assumes: calm.clone() },
        Promise { guarantee: Guarantee::NoLostUpdate, assumes: calm },
    ];
    promises.extend(progress);
    promises
}
