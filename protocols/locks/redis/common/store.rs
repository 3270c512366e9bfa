//! A key table with its timers and its disk: leases expire, and changes are persisted.
//!
//! With a lock delay ([`RedisSettings::lock_delay`]), an expired lease leaves a block, which
//! expires later. A block has the same durability and uses the same clock as a key.

use super::keys::{Key, KeyExpiry, Keys, KeysChange, LockDelay};
use super::message::{RedisAnswer, RedisRequest};
use super::settings::{RedisSettings, SyncPolicy};
use locklab_contract::contract::{Clock, Disk, EffectList, LeaseEvent, Reading};
use locklab_contract::id::LockId;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The time after which a server with [`SyncPolicy::EverySecond`] syncs its writes.
const FLUSH_EVERY: Duration = Duration::from_secs(1);

/// The timers of a key table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum StoreTimer {
    /// The lease of this number on a lock ends.
    Expire(LockId, u64),
    /// The block of this number on a lock ends.
    Unblock(LockId, u64),
    /// The writes since the last sync are to be synced.
    Flush,
}

/// A key table with its timers and its disk, for servers of any message, timer and change type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Store {
    expiry: Clock,
    persist: SyncPolicy,
    lock_delay: Duration,
    keys: Keys,
    /// Set while writes wait for the next flush.
    dirty: bool,
    /// The lease, if the server counts holds.
    counted_lease: Option<Duration>,
    rechecks_expiry: bool,
    /// An expiry that waits for a reading of the wall clock, which is the next input.
    due: Option<(LockId, u64)>,
}

impl Store {
    pub(crate) fn new(settings: &RedisSettings, disk: &Keys) -> Self {
        Self {
            expiry: settings.expiry,
            persist: settings.persist,
            lock_delay: settings.lock_delay,
            keys: disk.clone(),
            dirty: false,
            counted_lease: settings.leaks_holds().then_some(settings.lease),
            rechecks_expiry: settings.rechecks_expiry(),
            due: None,
        }
    }

    pub(crate) fn keys(&self) -> &Keys {
        &self.keys
    }

    /// Starts from the disk. Leases continue, and unsynced writes of the previous incarnation
    /// become durable before anything relies on them.
    pub(crate) fn start<M, T: From<StoreTimer>, C>(&mut self, fx: &mut EffectList<M, T, C>) {
        match self.persist {
            SyncPolicy::Always => fx.sync(),
            SyncPolicy::EverySecond => self.flush_soon(fx),
            SyncPolicy::Never => {}
        }
        self.run(fx);
    }

    /// Arms the timers of all leases and blocks.
    pub(crate) fn run<M, T: From<StoreTimer>, C>(&self, fx: &mut EffectList<M, T, C>) {
        for (timer, end) in self.ends() {
            arm(timer, end, fx);
        }
    }

    /// Iterates over the timers of all leases and blocks, each with its end.
    fn ends(&self) -> impl Iterator<Item = (StoreTimer, KeyExpiry)> + '_ {
        let leases = self.keys.iter().filter_map(|(lock, key)| lease_end(lock, key));
        leases.chain(self.keys.blocks().map(|(lock, block)| block_end(lock, block)))
    }

    /// Returns the timer of the lease or block on one lock, with its end.
    fn end_of(&self, lock: LockId) -> Option<(StoreTimer, KeyExpiry)> {
        let lease = self.keys.get(lock).and_then(|key| lease_end(lock, key));
        lease.or_else(|| self.keys.block(lock).map(|block| block_end(lock, block)))
    }

    fn flush_soon<M, T: From<StoreTimer>, C>(&mut self, fx: &mut EffectList<M, T, C>) {
        if !self.dirty {
            self.dirty = true;
            fx.arm(StoreTimer::Flush.into(), Clock::Monotonic, FLUSH_EVERY);
        }
    }

    /// Returns true if this request needs a reading of the wall clock: Redis keeps the end of a
    /// lease as a time of day, which means the same after a restart.
    pub(crate) fn needs_reading(&self, request: &RedisRequest) -> bool {
        self.expiry == Clock::Wall && self.lease(request).is_some()
    }

    /// Returns the length of the lease that this request would begin now, if it would begin one.
    fn lease(&self, request: &RedisRequest) -> Option<Duration> {
        let nested = self.counted_lease.filter(|_| self.keys.nested(request).is_some());
        self.keys.lease(request).or(nested)
    }

    /// Executes a request in one step. `now` is the reading of the wall clock, if one is needed. As
    /// in Redis, a lease that has expired by that reading ends first, even if its timer has not
    /// fired. Observers see a change immediately, because ownership follows the memory. The client
    /// sees it once it is durable.
    ///
    /// Returns the answer, and the change for servers that keep a copy.
    pub(crate) fn execute<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        request: &RedisRequest,
        now: Option<Reading>,
        fx: &mut EffectList<M, T, C>,
    ) -> (RedisAnswer, Option<KeysChange>) {
        let is_over = |key: &&Key| match (key.end, now) {
            (Some(KeyExpiry::At(end)), Some(now)) => end <= now,
            _ => false,
        };
        if let Some(number) = self.keys.get(request.lock).filter(is_over).map(|key| key.number) {
            self.expire(request.lock, number, fx);
        }
        let end = self.lease(request).map(|lease| match now {
            Some(now) => KeyExpiry::At(now + lease),
            None => KeyExpiry::After(lease),
        });
        let nested = self.counted_lease.and_then(|lease| self.keys.count_hold(request, lease, end));
        let decision = nested.unwrap_or_else(|| self.keys.decide(request, end));
        if let Some((change, event)) = decision.change {
            fx.notify(event);
            self.apply(change, fx);
        }
        (decision.answer, decision.change.map(|(change, _)| change))
    }

    /// Handles a timer, and returns the change that it made.
    pub(crate) fn fire<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        timer: StoreTimer,
        fx: &mut EffectList<M, T, C>,
    ) -> Option<KeysChange> {
        match timer {
            StoreTimer::Expire(lock, number) if self.rechecks_expiry => {
                self.due = Some((lock, number));
                fx.read_clock(Clock::Wall);
                None
            }
            StoreTimer::Expire(lock, number) => self.expire(lock, number, fx),
            StoreTimer::Unblock(lock, number) => self.unblock(lock, number, fx),
            StoreTimer::Flush => {
                self.flush(fx);
                None
            }
        }
    }

    /// Handles the clock reading that an expiry timer requested, if any, and returns the change. If
    /// the clock has been set back since the timer came due, the lease continues.
    pub(crate) fn recheck<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        now: Reading,
        fx: &mut EffectList<M, T, C>,
    ) -> Option<KeysChange> {
        let (lock, number) = self.due.take()?;
        match self.end_of(lock)? {
            (timer, end @ KeyExpiry::At(reading)) if reading > now => {
                arm(timer, end, fx);
                None
            }
            _ => self.expire(lock, number, fx),
        }
    }

    /// Ends a lease that ran out. The timer of an earlier lease is stale and does nothing.
    fn expire<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        lock: LockId,
        number: u64,
        fx: &mut EffectList<M, T, C>,
    ) -> Option<KeysChange> {
        let key = self.keys.get(lock).filter(|key| key.number == number)?;
        let owner = key.value.owner;
        let change = self.keys.end_lease(lock, key, self.lock_delay);
        // The lease has expired regardless of the disk. In a quorum, that can matter while this
        // server still syncs.
        fx.notify(LeaseEvent::Expired { lock, owner });
        self.apply(change, fx);
        Some(change)
    }

    /// Frees a lock after the lock delay.
    fn unblock<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        lock: LockId,
        number: u64,
        fx: &mut EffectList<M, T, C>,
    ) -> Option<KeysChange> {
        self.keys.block(lock).filter(|block| block.number == number)?;
        let change = KeysChange::Delete(lock);
        self.apply(change, fx);
        Some(change)
    }

    /// Applies a change to the keys in memory and on disk, and arms the timer that goes with it.
    pub(crate) fn apply<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        change: KeysChange,
        fx: &mut EffectList<M, T, C>,
    ) {
        if let Some((timer, _)) = self.end_of(change.lock()) {
            fx.disarm(timer.into());
        }
        self.keys.apply(change);
        if let Some((timer, end)) = self.end_of(change.lock()) {
            arm(timer, end, fx);
        }
        self.persist(change.into(), fx);
    }

    /// Replaces all keys by those of another server; `record` is the write that does so on disk.
    pub(crate) fn replace<M, T: From<StoreTimer>, C: From<KeysChange>>(
        &mut self,
        keys: Keys,
        record: C,
        fx: &mut EffectList<M, T, C>,
    ) {
        for (timer, _) in self.ends() {
            fx.disarm(timer.into());
        }
        self.keys = keys;
        self.run(fx);
        self.persist(record, fx);
    }

    fn persist<M, T: From<StoreTimer>, C>(&mut self, record: C, fx: &mut EffectList<M, T, C>) {
        match self.persist {
            SyncPolicy::Always => {
                fx.write(record);
                fx.sync();
            }
            SyncPolicy::EverySecond => {
                fx.write(record);
                self.flush_soon(fx);
            }
            SyncPolicy::Never => {}
        }
    }

    /// Makes the writes since the last flush durable.
    fn flush<M, T, C>(&mut self, fx: &mut EffectList<M, T, C>) {
        if self.dirty {
            self.dirty = false;
            fx.sync();
        }
    }
}

fn lease_end(lock: LockId, key: &Key) -> Option<(StoreTimer, KeyExpiry)> {
    Some((StoreTimer::Expire(lock, key.number), key.end?))
}

fn block_end(lock: LockId, block: &LockDelay) -> (StoreTimer, KeyExpiry) {
    (StoreTimer::Unblock(lock, block.number), block.end)
}

fn arm<M, T: From<StoreTimer>, C>(timer: StoreTimer, end: KeyExpiry, fx: &mut EffectList<M, T, C>) {
    match end {
        KeyExpiry::At(reading) => fx.arm_at(timer.into(), Clock::Wall, reading),
        KeyExpiry::After(span) => fx.arm(timer.into(), Clock::Monotonic, span),
    }
}
