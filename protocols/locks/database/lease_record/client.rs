//! The client: watches a record until it may take it over, then keeps it by writing it again and again.

mod stale_reads;

use self::stale_reads::StaleReads;
use super::handshake::Handshakes;
use super::{ConditionalWrite, LeaseRecipe, LeaseRecord, RecordHolder, RecordLock, RecordMessage};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The timers of a client, each for one lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RecordTimer {
    /// It is time to look again, to repeat a write, or for the next renewal.
    Next(LockId),
    /// The record had this version for a whole lease.
    Stale(LockId, u64),
    /// Nothing renewed the hold that rests on this version in time.
    Over(LockId, u64),
    /// The release has timed out.
    ReleaseTimeout(LockId),
}

/// The state of a client for a lock that it wants or holds. A number is a version of the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RecordStage {
    /// It waits.
    Watches {
        /// The version that it has last seen.
        seen: Option<u64>,
        /// True once it has seen that version for a whole lease.
        stale: bool,
    },
    /// It writes itself as the holder over this version.
    Takes(u64),
    /// It holds the lock.
    Holds {
        /// The newest version that it knows to be its own.
        version: u64,
        /// The version on which its hold rests.
        rests_on: u64,
        /// True while a renewal has no answer yet.
        renews: bool,
    },
    /// It writes that nobody is the holder over this version; true if it has written that more than once.
    Returns(u64, bool),
}

/// A client of a lock that is a record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RecordClient {
    settings: RecordLock,
    me: Owner,
    locks: BTreeMap<LockId, RecordStage>,
    /// The number of acquires of each lock, which client-go does not count.
    acquires: BTreeMap<LockId, u64>,
    stale_reads: StaleReads,
    /// The locks that it is giving up because renewal failed, each with the version in its
    /// [`RecordTimer::Over`]. The application still believes that it holds them.
    abdicating: BTreeMap<LockId, u64>,
    /// The locks whose record it has seen with another holder. A release leaves those alone, even
    /// without [`RecordLock::release_checks_holder`].
    deposed: BTreeSet<LockId>,
    /// The locks that it began to release while a renewal was unanswered.
    overdue: BTreeSet<LockId>,
    /// The locks whose lease ended before the acquiring write was answered.
    expired: BTreeSet<LockId>,
    /// Set if its connection was reset and the database has not replied since.
    is_reset: bool,
    handshakes: Handshakes,
}

impl RecordClient {
    pub(super) fn new(settings: RecordLock, id: ClientId) -> Self {
        let me = Owner::first(id);
        Self {
            settings,
            me,
            locks: BTreeMap::new(),
            acquires: BTreeMap::new(),
            stale_reads: StaleReads::default(),
            abdicating: BTreeMap::new(),
            deposed: BTreeSet::new(),
            overdue: BTreeSet::new(),
            expired: BTreeSet::new(),
            is_reset: false,
            handshakes: Handshakes::default(),
        }
    }

    /// Returns what it wants or holds.
    pub fn locks(&self) -> &BTreeMap<LockId, RecordStage> {
        &self.locks
    }

    /// Returns what it writes into the record of a lock.
    fn holder(&self, lock: LockId) -> RecordHolder {
        let acquire = self.acquires.get(&lock).copied().unwrap_or_default();
        RecordHolder { owner: self.me, acquire, lease: self.settings.lease }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.locks.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        if self.settings.recipe == LeaseRecipe::DynamoDb {
            self.change_identity(lock);
        }
        self.watch(lock, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.abdicating.contains_key(&lock) {
            self.step_down(lock, fx);
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        }
        let Some(RecordStage::Holds { version, rests_on, renews }) = self.locks.get(&lock).copied()
        else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        fx.disarm(RecordTimer::Over(lock, rests_on));
        if !self.settings.release_on_cancel {
            self.step_down(lock, fx);
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        }
        if renews && self.believes_it_leads(lock) {
            self.overdue.insert(lock);
        }
        self.locks.insert(lock, RecordStage::Returns(version, false));
        if let Some(timeout) = self.settings.release_timeout {
            fx.arm(RecordTimer::ReleaseTimeout(lock), Clock::Monotonic, timeout);
        }
        self.next(lock, fx);
    }

    /// Begins to watch a record.
    fn watch(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.locks.insert(lock, RecordStage::Watches { seen: None, stale: false });
        self.next(lock, fx);
    }

    /// Does what is to be done now, and again later.
    fn next(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(stage) = self.locks.get(&lock).copied() else { return };
        if let RecordStage::Holds { version, rests_on, renews: false } = stage {
            self.begin_renewal(lock, version, rests_on, fx);
        }
        if let (RecordStage::Holds { renews, .. }, Some(timeout)) =
            (stage, self.settings.connect_timeout)
        {
            if !renews {
                self.handshakes.begin(lock);
            }
            if self.handshakes.proceed(lock, timeout, fx) {
                return;
            }
        }
        let (message, again) = match self.writes(lock, stage) {
            None => (RecordMessage::Read(lock), self.settings.poll()),
            Some(write) => (RecordMessage::Write(lock, write), self.settings.repeat().into()),
        };
        fx.send(ServerId(1), message);
        fx.arm(RecordTimer::Next(lock), Clock::Monotonic, again);
    }

    /// Returns what it writes at a stage, if it writes there. The answer to anything else comes too late to matter.
    fn writes(&self, lock: LockId, stage: RecordStage) -> Option<ConditionalWrite> {
        let (over, holder) = match stage {
            RecordStage::Watches { .. } => return None,
            RecordStage::Takes(over) => (over, Some(self.holder(lock))),
            RecordStage::Holds { version, .. } => (version, Some(self.holder(lock))),
            RecordStage::Returns(over, _) => (over, None),
        };
        Some(ConditionalWrite { over, holder })
    }

    /// Begins a renewal of the hold that rests on a version. Its copies do not count anew: any of them may be the one
    /// that takes effect.
    fn begin_renewal(&mut self, lock: LockId, version: u64, rests_on: u64, fx: &mut Effects<Self>) {
        self.locks.insert(lock, RecordStage::Holds { version, rests_on, renews: true });
        self.count(lock, version, rests_on, fx);
    }

    /// Counts from now on: client-go the time that is left to renew a hold, Amazon's client the lease that the write over
    /// this version begins.
    fn count(&self, lock: LockId, version: u64, rests_on: u64, fx: &mut Effects<Self>) {
        let of = match self.settings.recipe {
            LeaseRecipe::KubernetesLease => rests_on,
            LeaseRecipe::DynamoDb => version + 1,
        };
        fx.arm(RecordTimer::Over(lock, of), Clock::Monotonic, self.settings.deadline());
    }

    /// Writes itself as the holder over this version.
    fn take(&mut self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        self.distinguish_write(lock, version);
        self.locks.insert(lock, RecordStage::Takes(version));
        if self.settings.recipe == LeaseRecipe::DynamoDb && !self.settings.never_expires {
            self.count(lock, version, version, fx);
        }
        self.next(lock, fx);
    }

    /// Rests on a version from now on, until the next renewal.
    fn hold(&mut self, lock: LockId, version: u64, fx: &mut Effects<Self>) {
        let stage = RecordStage::Holds { version, rests_on: version, renews: false };
        self.locks.insert(lock, stage);
        self.abdicating.remove(&lock);
        // Amazon's client sends no heartbeats for an expired lock.
        if self.settings.never_expires || self.expired.remove(&lock) {
            return fx.disarm(RecordTimer::Next(lock));
        }
        fx.arm(RecordTimer::Next(lock), Clock::Monotonic, self.settings.heartbeat());
    }

    /// Hears of the record as it is now, in answer to a read, or to a write that was done or not.
    fn hear(
        &mut self,
        lock: LockId,
        record: LeaseRecord,
        answered: Option<(ConditionalWrite, bool)>,
        fx: &mut Effects<Self>,
    ) {
        let Some(stage) = self.locks.get(&lock).copied() else { return };
        if answered.map(|(write, _)| write) != self.writes(lock, stage) {
            return;
        }
        let is_done = answered.is_some_and(|(_, is_done)| is_done);
        let LeaseRecord { version, transitions, holder } = record;
        let is_mine = holder == Some(self.holder(lock));
        if answered.is_some() {
            self.write_answered(lock, version, is_mine);
        }
        // Without a lease, a record that an earlier copy of this write created would stay forever.
        let is_done = is_done
            || (self.settings.never_expires && is_mine && matches!(stage, RecordStage::Takes(_)));
        match stage {
            RecordStage::Watches { seen, stale } => self.see(lock, record, (seen, stale), fx),
            RecordStage::Takes(over) if is_done => {
                self.hold(lock, over + 1, fx);
                let token = self.settings.counter.then_some(Token(transitions));
                fx.notify(LockEvent::Granted { lock, token });
            }
            RecordStage::Takes(_) => {
                self.expired.remove(&lock);
                self.locks.insert(lock, RecordStage::Watches { seen: None, stale: false });
                self.see(lock, record, (None, false), fx);
            }
            RecordStage::Holds { version: known, rests_on, .. } if is_done => {
                fx.disarm(RecordTimer::Over(lock, rests_on));
                self.hold(lock, known + 1, fx);
            }
            RecordStage::Holds { rests_on, .. } => {
                let is_free = is_mine || holder.is_none();
                self.fail_to_renew(lock, version, (rests_on, is_free), fx);
            }
            // A renewal that was under way has changed the record.
            RecordStage::Returns(_, repeated) if !is_done && is_mine => {
                self.locks.insert(lock, RecordStage::Returns(version, repeated));
                self.next(lock, fx);
            }
            RecordStage::Returns(_, repeated)
                if !is_done && holder.is_some() && self.clears_successor(lock, repeated) =>
            {
                self.deposed.insert(lock);
                self.locks.insert(lock, RecordStage::Returns(version, repeated));
                self.next(lock, fx);
            }
            RecordStage::Returns(..) if self.abdicating.contains_key(&lock) => self.lose(lock, fx),
            RecordStage::Returns(_, repeated) => {
                self.forget(lock, fx);
                let outcome = match is_done {
                    true => Completion::Done,
                    false if repeated => Completion::Unknown,
                    false => Completion::Failed,
                };
                fx.notify(LockEvent::Released { lock, outcome });
            }
        }
    }

    /// Sees the record while it waits: takes it over if it is free or stale. client-go goes on where it
    /// finds its own name; Amazon's client does not know an item again that it wrote without hearing so.
    fn see(
        &mut self,
        lock: LockId,
        record: LeaseRecord,
        (seen, stale): (Option<u64>, bool),
        fx: &mut Effects<Self>,
    ) {
        let version = record.version;
        let goes_on = self.settings.recipe == LeaseRecipe::KubernetesLease;
        let holder = record.holder.filter(|holder| !(goes_on && *holder == self.holder(lock)));
        match holder {
            Some(holder) if seen != Some(version) => {
                let stage = RecordStage::Watches { seen: Some(version), stale: false };
                self.locks.insert(lock, stage);
                fx.arm(RecordTimer::Stale(lock, version), Clock::Monotonic, holder.lease);
            }
            Some(_) if !stale => {}
            _ => self.take(lock, version, fx),
        }
    }

    /// Handles a renewal whose condition failed. client-go continues if the record is its own or was deleted, and
    /// otherwise waits for its deadline. Amazon's client stops its heartbeats, even if the conflict was its own
    /// renewal whose reply was lost, and counts the lock as held until the lease ends.
    fn fail_to_renew(
        &mut self,
        lock: LockId,
        version: u64,
        (rests_on, is_free): (u64, bool),
        fx: &mut Effects<Self>,
    ) {
        match self.settings.recipe {
            LeaseRecipe::KubernetesLease if is_free => {
                let stage = RecordStage::Holds { version, rests_on, renews: true };
                self.locks.insert(lock, stage);
                self.next(lock, fx);
            }
            LeaseRecipe::KubernetesLease if self.believes_it_leads(lock) => {
                self.deposed.insert(lock);
            }
            LeaseRecipe::KubernetesLease => {}
            LeaseRecipe::DynamoDb => fx.disarm(RecordTimer::Next(lock)),
        }
    }

    /// Returns true if a release that found another holder goes on to clear the record. A repeated
    /// release may have succeeded already, so it does this only if renewals were failing too.
    fn clears_successor(&self, lock: LockId, repeated: bool) -> bool {
        let is_cut_off = self.overdue.contains(&lock) || self.abdicating.contains_key(&lock);
        self.believes_it_leads(lock) && (!repeated || is_cut_off)
    }

    /// Returns true if a release would skip the check of the record's holder.
    fn believes_it_leads(&self, lock: LockId) -> bool {
        self.settings.releases_on_failure()
            && !self.settings.release_checks_holder
            && !self.deposed.contains(&lock)
    }

    fn step_down(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.settings.new_identity {
            self.change_identity(lock);
        }
        self.forget(lock, fx);
    }

    fn lose(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.step_down(lock, fx);
        fx.notify(LockEvent::Lost { lock });
    }

    /// Handles the deadline of a hold that rests on the version `rests_on`.
    fn give_up(&mut self, lock: LockId, rests_on: u64, fx: &mut Effects<Self>) {
        match self.locks.get(&lock).copied() {
            Some(RecordStage::Holds { version, .. }) if self.settings.releases_on_failure() => {
                self.abdicating.insert(lock, rests_on);
                self.locks.insert(lock, RecordStage::Returns(version, false));
                let timeout = self.settings.deadline();
                fx.arm(RecordTimer::Over(lock, rests_on), Clock::Monotonic, timeout);
                self.next(lock, fx);
            }
            _ if !self.settings.cancel_delay.is_zero() && !self.abdicating.contains_key(&lock) => {
                self.abdicating.insert(lock, rests_on);
                let delay = self.settings.cancel_delay;
                fx.arm(RecordTimer::Over(lock, rests_on), Clock::Monotonic, delay);
            }
            // The heartbeats stop, but the application still holds the lock and will try to release it.
            _ if !self.settings.reports_loss => fx.disarm(RecordTimer::Next(lock)),
            _ => self.lose(lock, fx),
        }
    }

    fn forget(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if let Some(RecordStage::Returns(_, true)) = self.locks.remove(&lock) {
            fx.disarm(RecordTimer::ReleaseTimeout(lock));
        }
        self.abdicating.remove(&lock);
        self.deposed.remove(&lock);
        self.overdue.remove(&lock);
        self.handshakes.cancel(lock);
        fx.disarm(RecordTimer::Next(lock));
    }

    /// Notes that a release got no reply, and starts the library's time limit at the first repeat.
    fn release_unanswered(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(RecordStage::Returns(_, repeated)) = self.locks.get_mut(&lock) else { return };
        let was_repeated = std::mem::replace(repeated, true);
        let limit = self.settings.release_limit(self.is_reset);
        let Some(limit) = limit.filter(|_| !self.abdicating.contains_key(&lock)) else { return };
        let timer = RecordTimer::ReleaseTimeout(lock);
        match limit.saturating_sub(self.settings.repeat()) {
            Duration::ZERO => self.fire(timer, fx),
            remaining if !was_repeated => fx.arm(timer, Clock::Monotonic, remaining),
            _ => {}
        }
    }

    fn fire(&mut self, timer: RecordTimer, fx: &mut Effects<Self>) {
        match timer {
            RecordTimer::Next(lock) => {
                self.release_unanswered(lock, fx);
                self.next(lock, fx);
            }
            RecordTimer::ReleaseTimeout(lock) => {
                if let Some(RecordStage::Returns(..)) = self.locks.get(&lock) {
                    self.forget(lock, fx);
                    fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
                }
            }
            RecordTimer::Stale(lock, version) => {
                if let Some(RecordStage::Watches { seen, stale }) = self.locks.get_mut(&lock)
                    && !self.settings.never_expires
                    && *seen == Some(version)
                {
                    *stale = true;
                }
            }
            RecordTimer::Over(lock, version) => match self.locks.get(&lock) {
                Some(RecordStage::Holds { rests_on, .. }) if *rests_on == version => {
                    self.give_up(lock, version, fx);
                }
                Some(_) if self.abdicating.get(&lock) == Some(&version) => self.lose(lock, fx),
                // `acquireLock` does not check the lease, and neither does this application.
                Some(RecordStage::Takes(over))
                    if over + 1 == version && !self.settings.reports_loss =>
                {
                    self.expired.insert(lock);
                }
                // The application would discard the grant. The next write names another acquire, so
                // that a late reply to this one cannot be mistaken for its reply.
                Some(RecordStage::Takes(over)) if over + 1 == version => {
                    self.change_identity(lock);
                    self.watch(lock, fx);
                }
                _ => {}
            },
        }
    }
}

impl Node for RecordClient {
    type Message = RecordMessage;
    type Timer = RecordTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RecordMessage::Record(lock, record, answered), .. } => {
                self.is_reset = false;
                self.hear(lock, record, answered, fx);
            }
            Input::Message { body: RecordMessage::Reset, .. } => self.is_reset = true,
            Input::Message { body: RecordMessage::Connected(lock, attempt), .. } => {
                self.is_reset = false;
                let holds = matches!(self.locks.get(&lock), Some(RecordStage::Holds { .. }));
                if self.handshakes.complete(lock, attempt) && holds {
                    self.next(lock, fx);
                }
            }
            Input::Fired(timer) => self.fire(timer, fx),
            _ => {}
        }
    }

    /// The database knows no sessions; but anybody can delete a record.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, RecordMessage)> {
        let holds = |(lock, stage): (&LockId, &RecordStage)| {
            matches!(stage, RecordStage::Holds { .. })
                .then_some((ServerId(1).into(), RecordMessage::Delete(*lock)))
        };
        match act {
            OperatorAct::EndSession => Vec::new(),
            OperatorAct::DeleteLocks => self.locks.iter().filter_map(holds).collect(),
        }
    }
}
