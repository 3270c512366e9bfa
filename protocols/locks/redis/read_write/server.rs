//! The server: a hash for each held lock, behind Redisson's scripts.

use super::batch::Batch;
use super::{ReadWrite, ReadWriteMessage};
use crate::common::Retransmissions;
use crate::common::keys::KeyExpiry;
use crate::common::message::{RedisAnswer, RedisCommand, RedisRequest, RedisValue};
use locklab_contract::contract::AGED;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The hold of one owner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SharedHold {
    /// The number of the request that was granted.
    pub serial: u32,
    /// The end of its own timeout; `None` once that is over.
    pub end: Option<KeyExpiry>,
    /// The number of this timeout at this server, which tells its timer from those of earlier ones.
    number: u64,
    /// Set if the server counts more holds than the owner will release. It survives a simulated
    /// restart, but is not part of the encoding.
    #[serde(skip)]
    is_leaked: bool,
}

/// A lock that is held.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct SharedLock {
    /// The mode in which all have it.
    pub mode: Mode,
    /// The hold of each owner.
    pub holds: BTreeMap<Owner, SharedHold>,
}

/// All locks that somebody has: the server's disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct SharedLocks {
    locks: BTreeMap<LockId, SharedLock>,
    /// The number of timeouts so far.
    timeouts: u64,
}

impl SharedLocks {
    /// Returns the disk of a server that has counted timeouts for years.
    pub(super) fn aged() -> Self {
        Self { timeouts: AGED, ..Self::default() }
    }

    /// Returns a lock, if somebody has it.
    pub(crate) fn get(&self, lock: LockId) -> Option<&SharedLock> {
        self.locks.get(&lock)
    }

    /// Iterates over the locks that somebody has, in their order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (LockId, &SharedLock)> {
        self.locks.iter().map(|(lock, shared)| (*lock, shared))
    }
}

impl Disk for SharedLocks {
    /// A lock as it is now; nobody has one without holds.
    type Change = (LockId, SharedLock);

    fn apply(&mut self, (lock, shared): (LockId, SharedLock)) {
        let numbers = shared.holds.values().map(|hold| hold.number);
        self.timeouts = numbers.fold(self.timeouts, u64::max);
        if shared.holds.is_empty() {
            self.locks.remove(&lock);
        } else {
            self.locks.insert(lock, shared);
        }
    }
}

/// The timer of a server: the timeout of this number, at this lock, is over.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct HoldExpiry(LockId, u64);

/// The timer that serves a [`Batch`]. Timeouts are numbered from 1.
const SERVE: HoldExpiry = HoldExpiry(LockId(1), 0);

/// The server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReadWriteServer {
    expiry: Clock,
    in_memory: bool,
    locks: SharedLocks,
    retransmissions: Retransmissions,
    /// `None` if requests are served as they arrive.
    batch: Option<Batch>,
    lease: Duration,
    counts_holds: bool,
    skips_expired_readers: bool,
    rechecks_expiry: bool,
    /// A timeout that waits for a reading of the wall clock, which is the next input.
    due: Option<HoldExpiry>,
    /// A request that waits for a reading of the wall clock, which is the next input.
    asked: Option<(NodeId, RedisRequest, Mode)>,
}

impl ReadWriteServer {
    pub(super) fn new(lock: &ReadWrite, disk: &SharedLocks) -> Self {
        let (expiry, in_memory) = (lock.settings.expiry, lock.in_memory);
        let retransmissions = Retransmissions::new(&lock.settings);
        Self {
            expiry,
            in_memory,
            locks: disk.clone(),
            retransmissions,
            batch: lock.reorders_clients.then(Batch::default),
            lease: lock.settings.lease,
            counts_holds: lock.settings.leaks_holds(),
            skips_expired_readers: lock.skips_expired_readers,
            rechecks_expiry: lock.settings.rechecks_expiry(),
            due: None,
            asked: None,
        }
    }

    /// Returns the locks that somebody has, as they are in memory.
    pub(crate) fn locks(&self) -> &SharedLocks {
        &self.locks
    }

    /// Serves the batch, starting with the client at this position.
    fn begin_batch(&mut self, first: u32, fx: &mut Effects<Self>) {
        self.batch.iter_mut().for_each(|batch| batch.first = first);
        match self.expiry {
            Clock::Wall => fx.read_clock(Clock::Wall),
            Clock::Monotonic => self.execute_batch(None, fx),
        }
    }

    fn execute_batch(&mut self, now: Option<Reading>, fx: &mut Effects<Self>) {
        let batch = self.batch.as_mut().map(std::mem::take).unwrap_or_default();
        for (from, request, mode) in batch.into_requests() {
            self.execute(from, request, mode, now, fx);
        }
    }

    fn execute(
        &mut self,
        from: NodeId,
        request: RedisRequest,
        mode: Mode,
        now: Option<Reading>,
        fx: &mut Effects<Self>,
    ) {
        if let Some(answer) = self.retransmissions.response_to(&request) {
            return fx.send(from, ReadWriteMessage::Reply(request.reply(answer)));
        }
        let RedisRequest { lock, value, command } = request;
        if let Some(now) = now {
            self.expire_until(lock, now, fx);
        }
        let end = |lease| now.map_or(KeyExpiry::After(lease), |now| KeyExpiry::At(now + lease));
        let answer = match command {
            RedisCommand::SetNxPx { lease, .. } => {
                self.take(lock, value, mode, lease, end(lease), fx)
            }
            RedisCommand::PexpireIfMine { lease, renewal } => {
                let mine = self.renew(lock, value, lease, end(lease), fx);
                RedisAnswer::Prolonged { renewal, mine }
            }
            RedisCommand::DelIfMine
                if self.hold(lock, value.owner).is_some_and(|it| it.is_leaked) =>
            {
                // Another hold remains, and the lease restarts.
                RedisAnswer::Deleted(self.renew(lock, value, self.lease, end(self.lease), fx))
            }
            RedisCommand::DelIfMine => RedisAnswer::Deleted(self.free(lock, value, fx)),
            RedisCommand::Del if request.is_eviction() => return self.evict(lock, fx),
            // Its clients use scripts only.
            RedisCommand::Setnx | RedisCommand::Expire { .. } | RedisCommand::Del => return,
        };
        self.retransmissions.record(&request, answer);
        fx.send(from, ReadWriteMessage::Reply(request.reply(answer)));
    }

    /// Gives a lock to an owner, if its mode goes with that of those who have it.
    fn take(
        &mut self,
        lock: LockId,
        value: RedisValue,
        mode: Mode,
        lease: Duration,
        end: KeyExpiry,
        fx: &mut Effects<Self>,
    ) -> RedisAnswer {
        let RedisValue { owner, serial } = value;
        match self.hold(lock, owner) {
            Some(hold) if hold.serial == serial => return RedisAnswer::Taken { token: None },
            Some(_) if self.counts_holds => {
                return self.reenter(lock, value, mode, lease, end, fx);
            }
            // A late copy of a request that its owner gave up.
            Some(hold) if hold.serial > serial => return RedisAnswer::Held,
            // The owner gave up the older request, or it would not ask.
            Some(hold) => _ = self.free(lock, RedisValue { serial: hold.serial, ..value }, fx),
            None => {}
        }
        let mut shared = self.shared(lock);
        if !shared.holds.is_empty() && !mode.goes_with(shared.mode) {
            return RedisAnswer::Held;
        }
        shared.mode = mode;
        let number = self.locks.timeouts + 1;
        shared.holds.insert(owner, SharedHold { serial, end: Some(end), number, is_leaked: false });
        fx.notify(LeaseEvent::Granted { lock, owner, lease: Some(lease) });
        arm(HoldExpiry(lock, number), end, fx);
        self.change(lock, shared, fx);
        RedisAnswer::Taken { token: None }
    }

    /// Counts another hold of an owner. For a writer, Redisson adds a lease to the remaining time.
    fn reenter(
        &mut self,
        lock: LockId,
        RedisValue { owner, serial }: RedisValue,
        mode: Mode,
        lease: Duration,
        end: KeyExpiry,
        fx: &mut Effects<Self>,
    ) -> RedisAnswer {
        let mut shared = self.shared(lock);
        let Some(hold) = shared.holds.get_mut(&owner).filter(|_| shared.mode == mode) else {
            return RedisAnswer::Held;
        };
        let end = match hold.end.filter(|_| mode != Mode::READ) {
            Some(KeyExpiry::At(reading)) => KeyExpiry::At(reading + lease),
            Some(KeyExpiry::After(span)) => KeyExpiry::After(span + lease),
            None => end,
        };
        let number = self.locks.timeouts + 1;
        fx.disarm(HoldExpiry(lock, hold.number));
        let serial = serial.max(hold.serial);
        *hold = SharedHold { serial, end: Some(end), number, is_leaked: true };
        fx.notify(LeaseEvent::Renewed { lock, owner, lease: Some(lease) });
        arm(HoldExpiry(lock, number), end, fx);
        self.change(lock, shared, fx);
        RedisAnswer::Taken { token: None }
    }

    /// Prolongs the timeout of an owner, and those of all others that are not over: Redisson's script
    /// does so. Returns false if it is no owner.
    fn renew(
        &mut self,
        lock: LockId,
        value: RedisValue,
        lease: Duration,
        end: KeyExpiry,
        fx: &mut Effects<Self>,
    ) -> bool {
        if !self.is_mine(lock, value) {
            return false;
        }
        let mut shared = self.shared(lock);
        let restored = (!self.skips_expired_readers).then_some(value.owner);
        let prolonged = shared.holds.iter_mut();
        let prolonged =
            prolonged.filter(|(owner, hold)| Some(**owner) == restored || hold.end.is_some());
        for (number, (owner, hold)) in (self.locks.timeouts + 1..).zip(prolonged) {
            fx.disarm(HoldExpiry(lock, hold.number));
            hold.number = number;
            hold.end = Some(end);
            fx.notify(LeaseEvent::Renewed { lock, owner: *owner, lease: Some(lease) });
            arm(HoldExpiry(lock, number), end, fx);
        }
        self.change(lock, shared, fx);
        true
    }

    /// Frees the hold of an owner. Returns false if it has none.
    fn free(&mut self, lock: LockId, value: RedisValue, fx: &mut Effects<Self>) -> bool {
        if !self.is_mine(lock, value) {
            return false;
        }
        let (mut shared, owner) = (self.shared(lock), value.owner);
        if let Some(hold) = shared.holds.remove(&owner) {
            fx.disarm(HoldExpiry(lock, hold.number));
        }
        fx.notify(LeaseEvent::Released { lock, owner, by: owner });
        self.change(lock, shared, fx);
        self.expire_if_over(lock, fx);
        true
    }

    /// Deletes the hash of a lock, with the holds of all its owners.
    fn evict(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        for (owner, hold) in self.shared(lock).holds {
            fx.disarm(HoldExpiry(lock, hold.number));
            fx.notify(LeaseEvent::Expired { lock, owner });
        }
        self.change(lock, SharedLock::default(), fx);
    }

    /// Ends the timeouts at a lock that are over by the wall clock, though their timers are still to come.
    fn expire_until(&mut self, lock: LockId, now: Reading, fx: &mut Effects<Self>) {
        let mut shared = self.shared(lock);
        let over =
            |hold: &&mut SharedHold| matches!(hold.end, Some(KeyExpiry::At(end)) if end <= now);
        let over = shared.holds.values_mut().filter(over).map(|hold| hold.end = None).count();
        if over > 0 {
            self.change(lock, shared, fx);
            self.expire_if_over(lock, fx);
        }
    }

    /// Ends a timeout whose timer has fired, unless the clock has been set back since.
    fn recheck(&mut self, timer: HoldExpiry, now: Reading, fx: &mut Effects<Self>) {
        let hold = self.shared(timer.0).holds.into_values().find(|hold| hold.number == timer.1);
        match hold.and_then(|hold| hold.end) {
            Some(end @ KeyExpiry::At(reading)) if reading > now => arm(timer, end, fx),
            _ => self.expire(timer, fx),
        }
    }

    /// Ends one timeout. That of an earlier renewal is stale and does nothing.
    fn expire(&mut self, HoldExpiry(lock, number): HoldExpiry, fx: &mut Effects<Self>) {
        let mut shared = self.shared(lock);
        let mut holds = shared.holds.values_mut();
        if let Some(hold) = holds.find(|hold| hold.number == number && hold.end.is_some()) {
            hold.end = None;
            self.change(lock, shared, fx);
            self.expire_if_over(lock, fx);
        }
    }

    /// Ends the lease of all owners of a lock once the timeouts of all are over.
    fn expire_if_over(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let shared = self.shared(lock);
        if shared.holds.values().all(|hold| hold.end.is_none()) && !shared.holds.is_empty() {
            for owner in shared.holds.keys().copied() {
                fx.notify(LeaseEvent::Expired { lock, owner });
            }
            self.change(lock, SharedLock::default(), fx);
        }
    }

    fn shared(&self, lock: LockId) -> SharedLock {
        self.locks.get(lock).cloned().unwrap_or_default()
    }

    fn hold(&self, lock: LockId, owner: Owner) -> Option<SharedHold> {
        self.locks.get(lock)?.holds.get(&owner).copied()
    }

    fn is_mine(&self, lock: LockId, value: RedisValue) -> bool {
        self.hold(lock, value.owner).is_some_and(|hold| hold.serial == value.serial)
    }

    fn change(&mut self, lock: LockId, shared: SharedLock, fx: &mut Effects<Self>) {
        self.locks.apply((lock, shared.clone()));
        if !self.in_memory {
            fx.write((lock, shared));
            fx.sync();
        }
    }
}

fn arm(timer: HoldExpiry, end: KeyExpiry, fx: &mut Effects<ReadWriteServer>) {
    match end {
        KeyExpiry::At(reading) => fx.arm_at(timer, Clock::Wall, reading),
        KeyExpiry::After(span) => fx.arm(timer, Clock::Monotonic, span),
    }
}

impl Node for ReadWriteServer {
    type Message = ReadWriteMessage;
    type Timer = HoldExpiry;
    type Disk = SharedLocks;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(_) => {
                fx.sync();
                for (lock, shared) in self.locks.iter() {
                    for hold in shared.holds.values() {
                        if let Some(end) = hold.end {
                            arm(HoldExpiry(lock, hold.number), end, fx);
                        }
                    }
                }
                // A crash may have come between the end of the last timeout and freeing the lock.
                let locks: Vec<LockId> = self.locks.iter().map(|(lock, _)| lock).collect();
                locks.into_iter().for_each(|lock| self.expire_if_over(lock, fx));
            }
            Input::Message { from, body: ReadWriteMessage::Request(request, mode) } => {
                if let Some(batch) = &mut self.batch {
                    if batch.push(from, request, mode) {
                        fx.arm(SERVE, Clock::Monotonic, Duration::ZERO);
                    }
                    return;
                }
                match self.expiry {
                    Clock::Wall => {
                        self.asked = Some((from, request, mode));
                        fx.read_clock(Clock::Wall);
                    }
                    Clock::Monotonic => self.execute(from, request, mode, None, fx),
                }
            }
            Input::Clock(Clock::Wall, now) => {
                if let Some(timer) = self.due.take() {
                    return self.recheck(timer, now, fx);
                }
                if let Some((from, request, mode)) = self.asked.take() {
                    self.execute(from, request, mode, Some(now), fx);
                }
                self.execute_batch(Some(now), fx);
            }
            Input::Fired(SERVE) => match self.batch.as_ref().map_or(0, Batch::clients) {
                0 | 1 => self.begin_batch(0, fx),
                clients => fx.draw(clients),
            },
            Input::Drawn(first) => self.begin_batch(first, fx),
            Input::Fired(timer) if self.rechecks_expiry => {
                self.due = Some(timer);
                fx.read_clock(Clock::Wall);
            }
            Input::Fired(timer) => self.expire(timer, fx),
            _ => {}
        }
    }

    fn closed_connections(&self) -> Vec<(NodeId, ReadWriteMessage)> {
        let resets = self.retransmissions.resets().filter(|_| self.counts_holds);
        resets.map(|(client, reset)| (client, ReadWriteMessage::Reply(reset))).collect()
    }
}
