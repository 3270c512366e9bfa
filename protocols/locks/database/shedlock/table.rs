//! The table: one row for each job.

use super::{JobMessage, JobRun, ShedLock};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The row of a job.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobRow {
    /// The run for which it is locked; none once that is done.
    pub run: Option<JobRun>,
    /// The time of day at which it was locked: `locked_at`.
    pub since: Reading,
    /// The time of day from which the next run may lock it: `lock_until`.
    pub until: Reading,
}

/// All rows: the server's disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct JobTable(BTreeMap<LockId, JobRow>);

impl Disk for JobTable {
    type Change = (LockId, JobRow);

    fn apply(&mut self, (lock, row): (LockId, JobRow)) {
        self.0.insert(lock, row);
    }
}

/// The server of the table.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct JobTableServer {
    settings: ShedLock,
    table: JobTable,
    /// The statements for which it looks at its clock, in this order.
    asks_the_time: VecDeque<JobMessage>,
    /// After a restart that reset the connections, the first run for which each instance has tried
    /// to lock each job. That statement may have waited since before the restart.
    first_runs: Option<BTreeMap<(LockId, Owner), u64>>,
    /// The last run of each instance that locked each job, if statements are retransmitted. A copy
    /// gets the original reply, even after another instance has taken over.
    granted: BTreeMap<(LockId, Owner), u64>,
}

impl JobTableServer {
    pub(super) fn new(settings: ShedLock, disk: &JobTable) -> Self {
        Self {
            settings,
            table: disk.clone(),
            asks_the_time: VecDeque::new(),
            first_runs: None,
            granted: BTreeMap::new(),
        }
    }

    /// Returns the row of a job, if it was ever run.
    pub fn row(&self, lock: LockId) -> Option<JobRow> {
        self.table.0.get(&lock).copied()
    }

    /// Returns the rows, in the order of their jobs.
    pub fn rows(&self) -> impl Iterator<Item = (LockId, JobRow)> + '_ {
        self.table.0.iter().map(|(lock, row)| (*lock, *row))
    }

    fn write(&mut self, lock: LockId, row: JobRow, fx: &mut Effects<Self>) {
        self.table.apply((lock, row));
        fx.write((lock, row));
        fx.sync();
    }

    /// Locks a row whose time is over: `INSERT`, or `UPDATE ... WHERE lock_until <= :now`.
    fn lock(&mut self, lock: LockId, run: JobRun, now: Reading, fx: &mut Effects<Self>) {
        let before = self.row(lock);
        let is_free = before.is_none_or(|row| row.until <= now);
        if is_free {
            let until = now + self.settings.lease;
            self.write(lock, JobRow { run: Some(run), since: now, until }, fx);
            if let Some(JobRun { owner, .. }) = before.and_then(|row| row.run) {
                fx.notify(LeaseEvent::Expired { lock, owner });
            }
            let lease = Some(self.settings.lease);
            fx.notify(LeaseEvent::Granted { lock, owner: run.owner, lease });
        }
        if is_free && self.settings.retransmit_every.is_some() {
            self.granted.insert((lock, run.owner), run.number);
        }
        let is_retransmission = self.settings.retransmit_every.is_some()
            && (before.is_some_and(|row| row.run == Some(run))
                || self.granted.get(&(lock, run.owner)) == Some(&run.number));
        fx.send(run.owner.client, JobMessage::Locked(lock, run, is_free || is_retransmission));
    }

    /// Frees a row, but not before the shortest time is over: `UPDATE ... WHERE locked_by = :me`.
    fn unlock(&mut self, lock: LockId, run: JobRun, now: Reading, fx: &mut Effects<Self>) {
        let before = self.row(lock).filter(|row| row.run == Some(run));
        if let Some(row) = before {
            let until = now.max(row.since + self.settings.lock_at_least);
            self.write(lock, JobRow { run: None, until, ..row }, fx);
            fx.notify(LeaseEvent::Released { lock, owner: run.owner, by: run.owner });
        }
        fx.send(run.owner.client, JobMessage::Unlocked(lock, run, before.is_some()));
    }

    /// Restarts a lease that has not expired: `UPDATE ... WHERE locked_by = :me AND lock_until > :now`.
    fn extend(&mut self, lock: LockId, run: JobRun, now: Reading, fx: &mut Effects<Self>) {
        let held = self.row(lock).filter(|row| row.run == Some(run) && row.until > now);
        if let Some(row) = held {
            let lease = self.settings.lease;
            // A reordered extension must not shorten the lease.
            self.write(lock, JobRow { until: row.until.max(now + lease), ..row }, fx);
            fx.notify(LeaseEvent::Renewed { lock, owner: run.owner, lease: Some(lease) });
        }
        fx.send(run.owner.client, JobMessage::Extended(lock, run, held.is_some()));
    }

    /// Deletes a row. To later statements, a missing row is the same as one that was never locked.
    fn delete(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(JobRun { owner, .. }) = self.row(lock).and_then(|row| row.run) else { return };
        let never = Reading::default();
        self.write(lock, JobRow { run: None, since: never, until: never }, fx);
        fx.notify(LeaseEvent::Expired { lock, owner });
    }

    /// Returns true if a lock statement arrives on a connection from before the restart.
    fn is_reset(&mut self, lock: LockId, run: JobRun) -> bool {
        let Some(first_runs) = &mut self.first_runs else { return false };
        run.number <= *first_runs.entry((lock, run.owner)).or_insert(run.number)
    }

    /// Executes a statement: at the time that it says, or at that of the database.
    fn execute(&mut self, statement: JobMessage, own: Reading, fx: &mut Effects<Self>) {
        match statement {
            JobMessage::Lock(lock, run, _) if self.is_reset(lock, run) => {
                fx.send(run.owner.client, JobMessage::Reset(lock, run));
            }
            JobMessage::Lock(lock, run, now) => self.lock(lock, run, now.unwrap_or(own), fx),
            JobMessage::Unlock(lock, run, now) => self.unlock(lock, run, now.unwrap_or(own), fx),
            JobMessage::Extend(lock, run, now) => self.extend(lock, run, now.unwrap_or(own), fx),
            JobMessage::Delete(lock) => self.delete(lock, fx),
            JobMessage::Locked(..)
            | JobMessage::Unlocked(..)
            | JobMessage::Extended(..)
            | JobMessage::Reset(..) => {}
        }
    }
}

impl Node for JobTableServer {
    type Message = JobMessage;
    type Timer = Never;
    type Disk = JobTable;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) if incarnation > Incarnation(1) => {
                let resets = self.settings.retransmit_every.and(self.settings.connection_timeout);
                self.first_runs = resets.map(|_| BTreeMap::new());
            }
            Input::Message { body, .. } if self.settings.database_time => {
                self.asks_the_time.push_back(body);
                fx.read_clock(Clock::Wall);
            }
            Input::Message { body, .. } => self.execute(body, Reading::default(), fx),
            Input::Clock(_, now) => {
                if let Some(statement) = self.asks_the_time.pop_front() {
                    self.execute(statement, now, fx);
                }
            }
            _ => {}
        }
    }
}
