//! The client: it polls a record until it may take it over, and then renews it periodically.

mod heartbeats;
mod release;
mod stale_reads;
mod state_lock;

use self::stale_reads::StaleReads;
use self::state_lock::StateLocks;
use super::handshake::Handshakes;
use super::{
    ConditionalWrite, LeaseRecipe, LeaseRecord, RecordHolder, RecordLock, RecordMessage,
    WriteCondition,
};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};

/// The timers of a client, each for one lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RecordTimer {
    /// The next poll, resend or renewal is due.
    Next(LockId),
    /// The record has looked unchanged for a whole lease, since it was first read at this version.
    Stale(LockId, u64),
    /// The write of this version was not renewed in time.
    Over(LockId, u64),
    /// The release has timed out.
    ReleaseTimeout(LockId),
    /// The heartbeat period of Amazon's client has passed.
    Heartbeat(LockId),
}

/// The state of a client for a lock that it wants or holds. A number is a version of the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RecordStage {
    /// It waits.
    Watches {
        /// The version at which it last saw the record change.
        seen: Option<u64>,
        /// True once it has seen no change for a whole lease.
        stale: bool,
    },
    /// It writes itself as the holder over this version.
    Takes(u64),
    /// It holds the lock.
    Holds {
        /// The newest version that it knows to be its own.
        version: u64,
        /// The version in the [`RecordTimer::Over`] that ends its lease.
        rests_on: u64,
        /// True while a renewal has no answer yet.
        renews: bool,
    },
    /// It clears the holder of this version; true if it has resent that write.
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
    /// The locks whose lease ended before the write that began it was answered.
    expired: BTreeSet<LockId>,
    /// The locks whose [`RecordTimer::Heartbeat`] is running.
    sleeping: BTreeSet<LockId>,
    /// What a client-go candidate last read, without the version.
    observed: BTreeMap<LockId, LeaseRecord>,
    /// The `leaseTransitions` of each Lease that client-go leads.
    transitions: BTreeMap<LockId, u64>,
    /// The writes of client-go that wait for a clock reading.
    unstamped: VecDeque<(LockId, ConditionalWrite)>,
    /// The locks for which Amazon's client is creating an item, rather than replacing one.
    creating: BTreeSet<LockId>,
    state_locks: StateLocks,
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
            sleeping: BTreeSet::new(),
            observed: BTreeMap::new(),
            transitions: BTreeMap::new(),
            unstamped: VecDeque::new(),
            creating: BTreeSet::new(),
            state_locks: StateLocks::default(),
            is_reset: false,
            handshakes: Handshakes::default(),
        }
    }

    /// Returns what it wants or holds.
    #[cfg(test)]
    pub(crate) fn locks(&self) -> &BTreeMap<LockId, RecordStage> {
        &self.locks
    }

    /// Returns what it writes into the record of a lock.
    fn holder(&self, lock: LockId) -> RecordHolder {
        let acquire = self.acquires.get(&lock).copied().unwrap_or_default();
        RecordHolder { owner: self.me, acquire, lease: self.settings.stored_lease() }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.locks.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.watch(lock, fx);
    }

    /// Begins to watch a record.
    fn watch(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.locks.insert(lock, RecordStage::Watches { seen: None, stale: false });
        self.next(lock, fx);
    }

    /// Sends the request of the current stage, and schedules the next one.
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
        let Some(write) = self.writes(lock, stage) else {
            fx.send(ServerId(1), RecordMessage::Read(lock));
            return fx.arm(RecordTimer::Next(lock), Clock::Monotonic, self.settings.poll());
        };
        if self.settings.recipe == LeaseRecipe::KubernetesLease && write.holder.is_some() {
            self.unstamped.push_back((lock, write));
            fx.read_clock(Clock::Wall);
        } else {
            fx.send(ServerId(1), RecordMessage::Write(lock, write));
        }
        fx.arm(RecordTimer::Next(lock), Clock::Monotonic, self.settings.repeat());
    }

    /// Sends a write of client-go, with the wall clock as its `renewTime`.
    fn send_stamped(&mut self, now: Reading, fx: &mut Effects<Self>) {
        let Some((lock, write)) = self.unstamped.pop_front() else { return };
        let renew_time = Duration::from_nanos(now.0).as_secs();
        fx.send(ServerId(1), RecordMessage::Write(lock, ConditionalWrite { renew_time, ..write }));
    }

    /// Returns the write of a stage, if it has one. Replies to other writes are outdated.
    fn writes(&self, lock: LockId, stage: RecordStage) -> Option<ConditionalWrite> {
        let me = self.holder(lock);
        let as_holder = match self.settings.recipe {
            LeaseRecipe::KubernetesLease => WriteCondition::Version,
            LeaseRecipe::DynamoDb => WriteCondition::HeldBy(me),
        };
        let (over, holder, condition) = match stage {
            RecordStage::Watches { .. } => return None,
            RecordStage::Takes(over) if self.creating.contains(&lock) => {
                (over, Some(me), WriteCondition::Absent)
            }
            RecordStage::Takes(over) => (over, Some(me), WriteCondition::Version),
            RecordStage::Holds { version, .. } => (version, Some(me), as_holder),
            RecordStage::Returns(over, _) => (over, None, as_holder),
        };
        let transitions = self.transitions.get(&lock).copied().unwrap_or_default();
        Some(ConditionalWrite { over, holder, condition, transitions, renew_time: 0 })
    }

    /// Begins a renewal. Resending it restarts no timer, because any copy may be the one that applies.
    fn begin_renewal(&mut self, lock: LockId, version: u64, rests_on: u64, fx: &mut Effects<Self>) {
        self.locks.insert(lock, RecordStage::Holds { version, rests_on, renews: true });
        self.count(lock, version, rests_on, fx);
        if self.settings.recipe == LeaseRecipe::DynamoDb {
            self.sleep(lock, self.settings.heartbeat().into(), fx);
        }
    }

    /// Starts client-go's renew deadline, or the lease that Amazon's client counts from this write.
    fn count(&self, lock: LockId, version: u64, rests_on: u64, fx: &mut Effects<Self>) {
        let of = match self.settings.recipe {
            LeaseRecipe::KubernetesLease => rests_on,
            LeaseRecipe::DynamoDb => version + 1,
        };
        fx.arm(RecordTimer::Over(lock, of), Clock::Monotonic, self.settings.deadline());
    }

    /// Writes itself into the record as its holder.
    fn take(&mut self, lock: LockId, record: LeaseRecord, fx: &mut Effects<Self>) {
        let version = record.version;
        self.observed.remove(&lock);
        if self.settings.recipe == LeaseRecipe::DynamoDb {
            self.change_identity(lock);
            self.expired.remove(&lock);
            match record.holder {
                None => self.creating.insert(lock),
                Some(_) => self.creating.remove(&lock),
            };
            self.count(lock, version, version, fx);
        }
        self.distinguish_write(lock, version);
        self.locks.insert(lock, RecordStage::Takes(version));
        self.next(lock, fx);
    }

    /// Reports the grant, after the write over version `over` has produced `record`.
    fn grant(&mut self, lock: LockId, over: u64, record: LeaseRecord, fx: &mut Effects<Self>) {
        let LeaseRecord { version, transitions, .. } = record;
        self.locks.insert(lock, RecordStage::Holds { version, rests_on: over + 1, renews: false });
        self.creating.remove(&lock);
        if self.settings.recipe == LeaseRecipe::KubernetesLease {
            self.transitions.insert(lock, transitions);
        }
        self.await_renewal(lock, true, fx);
        let token = self.settings.counter.then_some(Token(transitions));
        fx.notify(LockEvent::Granted { lock, token });
    }

    fn await_renewal(&mut self, lock: LockId, is_first: bool, fx: &mut Effects<Self>) {
        self.abdicating.remove(&lock);
        match self.settings.recipe {
            LeaseRecipe::KubernetesLease => {
                fx.arm(RecordTimer::Next(lock), Clock::Monotonic, self.settings.heartbeat());
            }
            LeaseRecipe::DynamoDb => self.await_heartbeat(lock, is_first, fx),
        }
    }

    /// Handles the reply to a read, or to a write together with whether that succeeded.
    fn receive(
        &mut self,
        lock: LockId,
        record: LeaseRecord,
        answered: Option<(ConditionalWrite, bool)>,
        fx: &mut Effects<Self>,
    ) {
        let Some(stage) = self.locks.get(&lock).copied() else { return };
        let write = answered.map(|(write, _)| ConditionalWrite { renew_time: 0, ..write });
        let is_done = answered.is_some_and(|(_, is_done)| is_done);
        if write != self.writes(lock, stage) {
            return;
        }
        let is_mine = record.holder == Some(self.holder(lock));
        if write.is_some() && self.settings.recipe == LeaseRecipe::KubernetesLease {
            self.write_answered(lock, record.version, is_mine);
        }
        match stage {
            RecordStage::Watches { seen, stale } => self.see(lock, record, seen, stale, fx),
            RecordStage::Takes(over) if is_done => self.grant(lock, over, record, fx),
            RecordStage::Takes(_) => {
                self.locks.insert(lock, RecordStage::Watches { seen: None, stale: false });
                self.see(lock, record, None, false, fx);
            }
            RecordStage::Holds { version, rests_on, .. } if is_done => {
                fx.disarm(RecordTimer::Over(lock, rests_on));
                let version = version + 1;
                let stage = RecordStage::Holds { version, rests_on: version, renews: false };
                self.locks.insert(lock, stage);
                self.await_renewal(lock, false, fx);
            }
            RecordStage::Holds { rests_on, .. } => {
                let is_free = is_mine || record.holder.is_none();
                self.fail_to_renew(lock, record.version, rests_on, is_free, fx);
            }
            RecordStage::Returns(_, repeated) => {
                self.release_answered(lock, record, is_done, repeated, fx);
            }
        }
    }

    /// Takes the record over if it is free or stale. client-go also resumes a Lease with its own
    /// name, whereas Amazon's client treats its own unconfirmed item like any other.
    fn see(
        &mut self,
        lock: LockId,
        record: LeaseRecord,
        seen: Option<u64>,
        stale: bool,
        fx: &mut Effects<Self>,
    ) {
        let version = record.version;
        let is_client_go = self.settings.recipe == LeaseRecipe::KubernetesLease;
        let holder = record.holder.filter(|holder| !(is_client_go && *holder == self.holder(lock)));
        let has_changed = if is_client_go {
            // It compares the contents, so renewals within one second look the same.
            let contents = LeaseRecord { version: 0, ..record };
            self.observed.insert(lock, contents) != Some(contents) || seen.is_none()
        } else {
            seen != Some(version)
        };
        match holder {
            Some(holder) if has_changed => {
                let stage = RecordStage::Watches { seen: Some(version), stale: false };
                self.locks.insert(lock, stage);
                fx.arm(RecordTimer::Stale(lock, version), Clock::Monotonic, holder.lease);
            }
            Some(_) if !stale => {}
            // The API server rejects a `leaseDurationSeconds` of zero.
            _ if self.settings.stored_lease().is_zero() => {}
            _ => self.take(lock, record, fx),
        }
    }

    /// Handles a renewal whose condition failed. client-go continues if the record is its own or was deleted, and
    /// otherwise waits for its deadline. Amazon's client stops its heartbeats, even if the conflict was its own
    /// renewal whose reply was lost, and counts the lock as held until the lease ends.
    fn fail_to_renew(
        &mut self,
        lock: LockId,
        version: u64,
        rests_on: u64,
        is_free: bool,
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

    /// Handles the deadline for renewing the version `rests_on`.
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
            _ if !self.settings.reports_loss => self.stop_heartbeats(lock, fx),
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
        self.expired.remove(&lock);
        self.transitions.remove(&lock);
        self.handshakes.cancel(lock);
        self.stop_heartbeats(lock, fx);
    }

    fn fire(&mut self, timer: RecordTimer, fx: &mut Effects<Self>) {
        match timer {
            RecordTimer::Next(lock) => {
                self.release_unanswered(lock, fx);
                self.next(lock, fx);
            }
            RecordTimer::Heartbeat(lock) => self.wake(lock, fx),
            RecordTimer::ReleaseTimeout(lock) => {
                // An abdicating client also clears the record, but its application has asked for no release.
                if let Some(RecordStage::Returns(..)) = self.locks.get(&lock)
                    && !self.abdicating.contains_key(&lock)
                {
                    self.forget(lock, fx);
                    fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
                }
            }
            RecordTimer::Stale(lock, version) => {
                if let Some(RecordStage::Watches { seen, stale }) = self.locks.get_mut(&lock)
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
                Some(_) if self.settings.recipe == LeaseRecipe::DynamoDb => {
                    self.expire_unanswered(lock, version.saturating_sub(1), fx);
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
        if self.settings.never_expires {
            return self.step_state_lock(input, fx);
        }
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RecordMessage::Record(lock, record, answered), .. } => {
                self.is_reset = false;
                self.receive(lock, record, answered, fx);
            }
            Input::Message { body: RecordMessage::Reset, .. } => self.is_reset = true,
            Input::Message { body: RecordMessage::Connected(lock, attempt), .. } => {
                self.is_reset = false;
                let holds = matches!(self.locks.get(&lock), Some(RecordStage::Holds { .. }));
                if self.handshakes.complete(lock, attempt) && holds {
                    self.next(lock, fx);
                }
            }
            Input::Clock(_, now) => self.send_stamped(now, fx),
            Input::Fired(timer) => self.fire(timer, fx),
            _ => {}
        }
    }

    /// The database has no sessions, but an operator can delete the records that name this client.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, RecordMessage)> {
        let held = self.locks.iter().filter(|(_, stage)| match stage {
            RecordStage::Watches { .. } => false,
            RecordStage::Holds { .. } => true,
            RecordStage::Takes(_) | RecordStage::Returns(..) => self.settings.never_expires,
        });
        let locks: BTreeSet<_> =
            held.map(|(lock, _)| lock).chain(&self.state_locks.stranded).collect();
        let locks = locks.into_iter().filter(|_| act == OperatorAct::DeleteLocks);
        locks.map(|lock| (ServerId(1).into(), RecordMessage::Delete(*lock))).collect()
    }
}
