//! The database: records with a version, and writes that name the version that they replace.

use super::{ConditionalWrite, RecordLock, RecordMessage, WriteCondition};
use locklab_contract::contract::{AGED, AGED_LOCKS};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The client that has written itself into a record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RecordHolder {
    /// The client's incarnation: both libraries generate a name when a process starts.
    pub owner: Owner,
    /// The number of the attempt. client-go does not count attempts, so a candidate that finds its
    /// own name in a record leads again.
    pub acquire: u64,
    /// The lease that it has set for itself (`leaseDurationSeconds`, `leaseDuration`): the others wait for as long.
    pub lease: Duration,
}

/// The record of a lock.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct LeaseRecord {
    /// Grows with each write: the resource version of Kubernetes, and what the random number stands for that Amazon's
    /// client writes.
    pub version: u64,
    /// The number of times that the record got another holder: `leaseTransitions`, counted from 1.
    pub transitions: u64,
    /// The holder.
    pub holder: Option<RecordHolder>,
    /// The [`renew_time`](ConditionalWrite::renew_time) of the last write.
    pub renew_time: u64,
}

/// All records: the disk of the database.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct LeaseRecords(BTreeMap<LockId, LeaseRecord>);

impl LeaseRecords {
    /// Returns records, without a holder, that were written for years.
    pub(super) fn aged() -> Self {
        let record = LeaseRecord { version: AGED, transitions: AGED, ..LeaseRecord::default() };
        Self((0..AGED_LOCKS).map(|index| (LockId::at(index), record)).collect())
    }
}

impl Disk for LeaseRecords {
    type Change = (LockId, LeaseRecord);

    fn apply(&mut self, (lock, record): (LockId, LeaseRecord)) {
        self.0.insert(lock, record);
    }
}

/// The timer of the database: reads show this record from now on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ReadLagTimer(LockId, LeaseRecord);

/// The server of the database.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RecordServer {
    records: LeaseRecords,
    /// It knows no lease, but those who look on want to hear how long one is.
    lease: Option<Duration>,
    read_lag: Duration,
    /// The records that reads show, where these lag behind the writes.
    replica: BTreeMap<LockId, LeaseRecord>,
    /// Whether a reset connection changes how a holder releases its lock.
    resets_holders: bool,
    /// The version that each client's last release replaced, to recognise a duplicate after a
    /// successor has written. `None` if a release that seems to fail does no harm.
    releases: Option<BTreeMap<(LockId, NodeId), u64>>,
    /// Each client's last write that no version guards, and its result. The key in the value orders
    /// a client's requests: its attempt, and whether it is the delete.
    unguarded: BTreeMap<(LockId, Owner), ((u64, bool), bool)>,
}

impl RecordServer {
    pub(super) fn new(settings: &RecordLock, disk: &LeaseRecords) -> Self {
        let RecordLock { read_lag, never_expires, .. } = *settings;
        let lease = (!never_expires).then_some(settings.stored_lease());
        let resets_holders = settings.release_on_cancel;
        let releases = settings.releases_on_failure().then(BTreeMap::new);
        let (records, replica, unguarded) = (disk.clone(), BTreeMap::new(), BTreeMap::new());
        Self { records, lease, read_lag, replica, resets_holders, releases, unguarded }
    }

    /// Returns the record of a lock; that of one which nobody ever held is empty.
    pub(crate) fn record(&self, lock: LockId) -> LeaseRecord {
        self.records.0.get(&lock).copied().unwrap_or_default()
    }

    /// Returns the records that were ever written, in the order of their locks.
    pub(crate) fn records(&self) -> impl Iterator<Item = (LockId, &LeaseRecord)> {
        self.records.0.iter().map(|(lock, record)| (*lock, record))
    }

    /// Executes a write, and returns true if it succeeded.
    ///
    /// A copy of a request stands for a TCP retransmission, so it must not apply again even if its
    /// condition holds. After a restart it does, like a retry on a new connection.
    fn execute(
        &mut self,
        from: NodeId,
        lock: LockId,
        write: ConditionalWrite,
        fx: &mut Effects<Self>,
    ) -> bool {
        let ((WriteCondition::Absent, Some(sender)) | (WriteCondition::Unconditional(sender), _)) =
            (write.condition, write.holder)
        else {
            return self.write_once(from, lock, write, fx);
        };
        let request = (sender.acquire, write.holder.is_none());
        match self.unguarded.get(&(lock, sender.owner)).copied() {
            // Amazon's client needs the original reply, which has the version that it wrote.
            Some((last, was_done)) if last >= request => {
                was_done && last == request && self.lease.is_none()
            }
            _ => {
                let is_done = self.write(from, lock, write, fx);
                self.unguarded.insert((lock, sender.owner), (request, is_done));
                is_done
            }
        }
    }

    /// Like [`write`](Self::write), but a duplicate of a successful release succeeds too.
    fn write_once(
        &mut self,
        from: NodeId,
        lock: LockId,
        write: ConditionalWrite,
        fx: &mut Effects<Self>,
    ) -> bool {
        let is_done = self.is_released_by(lock, write) || self.write(from, lock, write, fx);
        let Some(releases) = self.releases.as_mut().filter(|_| write.holder.is_none()) else {
            return is_done;
        };
        if is_done {
            releases.insert((lock, from), write.over);
        }
        releases.get(&(lock, from)) == Some(&write.over)
    }

    /// Applies a write. Returns false if its condition fails.
    fn write(
        &mut self,
        from: NodeId,
        lock: LockId,
        write: ConditionalWrite,
        fx: &mut Effects<Self>,
    ) -> bool {
        let ConditionalWrite { over, holder, renew_time, .. } = write;
        let before = self.record(lock);
        let is_allowed = match write.condition {
            WriteCondition::Version => before.version == over,
            WriteCondition::HeldBy(held) => before.version == over && before.holder == Some(held),
            WriteCondition::Absent => before.holder.is_none(),
            WriteCondition::Unconditional(_) => true,
        };
        if !is_allowed {
            return false;
        }
        let is_new = holder.is_some() && holder != before.holder;
        let transitions = match before.transitions {
            0 if write.transitions > 0 => write.transitions,
            count => count + u64::from(is_new),
        };
        let record = LeaseRecord { version: before.version + 1, transitions, holder, renew_time };
        self.keep(lock, record, fx);
        let lease = self.lease;
        if let Some(RecordHolder { owner, .. }) = holder.filter(|_| !is_new) {
            fx.notify(LeaseEvent::Renewed { lock, owner, lease });
            return true;
        }
        if let Some(RecordHolder { owner, .. }) = before.holder {
            // A release does not carry its sender's incarnation.
            let by = match from {
                NodeId::Client(client) if client != owner.client => Owner::first(client),
                _ => owner,
            };
            fx.notify(match holder {
                None => LeaseEvent::Released { lock, owner, by },
                Some(_) => LeaseEvent::Expired { lock, owner },
            });
        }
        if let Some(RecordHolder { owner, .. }) = holder {
            fx.notify(LeaseEvent::Granted { lock, owner, lease });
        }
        true
    }

    /// Returns true if the record is the result of this release, so that the write is a duplicate,
    /// which TCP would discard. A deletion resets `transitions`, and so does not count.
    fn is_released_by(&self, lock: LockId, write: ConditionalWrite) -> bool {
        let LeaseRecord { version, transitions, holder, .. } = self.record(lock);
        write.holder.is_none() && holder.is_none() && version == write.over + 1 && transitions > 0
    }

    /// Makes a record durable. Reads show the one before it until their lag is over.
    fn keep(&mut self, lock: LockId, record: LeaseRecord, fx: &mut Effects<Self>) {
        if !self.read_lag.is_zero() {
            self.replica.insert(lock, self.read(lock));
            fx.arm(ReadLagTimer(lock, record), Clock::Monotonic, self.read_lag);
        }
        self.records.apply((lock, record));
        fx.write((lock, record));
        fx.sync();
    }

    /// Returns the record of a lock as a read shows it.
    fn read(&self, lock: LockId) -> LeaseRecord {
        self.replica.get(&lock).copied().unwrap_or_else(|| self.record(lock))
    }

    /// Deletes a client's record. This resets the count of holders, but not the version.
    fn delete(&mut self, client: NodeId, lock: LockId, fx: &mut Effects<Self>) {
        let before = self.record(lock);
        let held = before.holder.filter(|holder| client == holder.owner.client.into());
        let Some(RecordHolder { owner, .. }) = held else { return };
        let record = LeaseRecord { version: before.version + 1, ..LeaseRecord::default() };
        self.keep(lock, record, fx);
        fx.notify(LeaseEvent::Expired { lock, owner });
    }
}

impl Node for RecordServer {
    type Message = RecordMessage;
    type Timer = ReadLagTimer;
    type Disk = LeaseRecords;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        // The previous process may have crashed between a write and its sync.
        if matches!(input, Input::Started(Incarnation(2..))) {
            fx.sync();
        }
        if let Input::Fired(ReadLagTimer(lock, record)) = input
            && record.version > self.read(lock).version
        {
            self.replica.insert(lock, record);
        }
        let Input::Message { from, body } = input else { return };
        let (lock, answered) = match body {
            RecordMessage::Read(lock) => (lock, None),
            RecordMessage::Write(lock, write) => {
                (lock, Some((write, self.execute(from, lock, write, fx))))
            }
            RecordMessage::Delete(lock) => return self.delete(from, lock, fx),
            RecordMessage::Verify(lock, holder) => {
                let matches = self.record(lock).holder == Some(holder);
                return fx.send(from, RecordMessage::Verified(lock, holder, matches));
            }
            RecordMessage::Connect(lock, attempt) => {
                return fx.send(from, RecordMessage::Connected(lock, attempt));
            }
            RecordMessage::Record(..)
            | RecordMessage::Connected(..)
            | RecordMessage::Verified(..)
            | RecordMessage::Reset => {
                return;
            }
        };
        let record = if answered.is_some() { self.record(lock) } else { self.read(lock) };
        fx.send(from, RecordMessage::Record(lock, record, answered));
    }

    fn closed_connections(&self) -> Vec<(NodeId, RecordMessage)> {
        let holders = self.records().filter_map(|(_, record)| record.holder);
        let reset = |holder: RecordHolder| (holder.owner.client.into(), RecordMessage::Reset);
        holders.filter(|_| self.resets_holders).map(reset).collect()
    }
}
