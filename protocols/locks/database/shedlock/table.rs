//! The table: one row for each job.

use super::statement::{JobStatement, JobStatementId, JobTimes};
use super::{JobMessage, JobRun, ShedLock};
use locklab_contract::prelude::*;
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
    /// The settings of the instances that have none of their own.
    shared: ShedLock,
    own: BTreeMap<NodeId, ShedLock>,
    table: JobTable,
    /// The statements for which it looks at its clock, in this order.
    asks_the_time: VecDeque<JobMessage>,
}

impl JobTableServer {
    pub(super) fn new(shared: ShedLock, disk: &JobTable) -> Self {
        Self { shared, own: BTreeMap::new(), table: disk.clone(), asks_the_time: VecDeque::new() }
    }

    pub(super) fn register(&mut self, client: ClientId, settings: ShedLock) {
        self.own.insert(client.into(), settings);
    }

    /// Returns the settings of an instance, which stand for the parameters of its statements.
    fn settings(&self, instance: impl Into<NodeId>) -> ShedLock {
        *self.own.get(&instance.into()).unwrap_or(&self.shared)
    }

    /// Returns the row of a job, if it was ever run.
    pub(crate) fn row(&self, lock: LockId) -> Option<JobRow> {
        self.table.0.get(&lock).copied()
    }

    /// Returns the rows, in the order of their jobs.
    #[cfg(test)]
    pub(crate) fn rows(&self) -> impl Iterator<Item = (LockId, JobRow)> + '_ {
        self.table.0.iter().map(|(lock, row)| (*lock, *row))
    }

    fn write(&mut self, lock: LockId, row: JobRow, fx: &mut Effects<Self>) {
        self.table.apply((lock, row));
        fx.write((lock, row));
        fx.sync();
    }

    /// Locks a row whose time is over: `INSERT`, or `UPDATE ... WHERE lock_until <= :now`.
    fn lock(&mut self, lock: LockId, run: JobRun, at: JobTimes, fx: &mut Effects<Self>) -> bool {
        let (before, lease) = (self.row(lock), self.settings(run.owner.client).lease);
        let is_free = before.is_none_or(|row| row.until <= at.now);
        if is_free {
            let until = at.started + lease;
            self.write(lock, JobRow { run: Some(run), since: at.started, until }, fx);
            if let Some(JobRun { owner, .. }) = before.and_then(|row| row.run) {
                fx.notify(LeaseEvent::Expired { lock, owner });
            }
            fx.notify(LeaseEvent::Granted { lock, owner: run.owner, lease: Some(lease) });
        }
        is_free
    }

    /// Frees a row, but not before the shortest time is over: `UPDATE ... WHERE locked_by = :me`.
    fn unlock(&mut self, lock: LockId, run: JobRun, now: Reading, fx: &mut Effects<Self>) -> bool {
        let before = self.row(lock).filter(|row| row.run == Some(run));
        if let Some(row) = before {
            let until = now.max(row.since + self.settings(run.owner.client).lock_at_least);
            self.write(lock, JobRow { run: None, until, ..row }, fx);
            fx.notify(LeaseEvent::Released { lock, owner: run.owner, by: run.owner });
        }
        before.is_some()
    }

    /// Restarts a lease that has not expired: `UPDATE ... WHERE locked_by = :me AND lock_until > :now`.
    /// After the clock was set back, this shortens the lease.
    fn extend(&mut self, lock: LockId, run: JobRun, at: JobTimes, fx: &mut Effects<Self>) -> bool {
        let held = self.row(lock).filter(|row| row.run == Some(run) && row.until > at.now);
        if let Some(row) = held {
            let lease = self.settings(run.owner.client).lease;
            self.write(lock, JobRow { until: at.started + lease, ..row }, fx);
            fx.notify(LeaseEvent::Renewed { lock, owner: run.owner, lease: Some(lease) });
        }
        held.is_some()
    }

    /// Deletes a row. To later statements, a missing row is the same as one that was never locked.
    fn delete(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(JobRun { owner, .. }) = self.row(lock).and_then(|row| row.run) else { return };
        let never = Reading::default();
        self.write(lock, JobRow { run: None, since: never, until: never }, fx);
        fx.notify(LeaseEvent::Expired { lock, owner });
    }

    /// Executes a statement that arrived on a job's connection.
    fn serve(
        &mut self,
        id: JobStatementId,
        statement: JobStatement,
        own: Reading,
        fx: &mut Effects<Self>,
    ) {
        let JobStatementId { lock, run, .. } = id;
        let or_own = |times: Option<JobTimes>| times.unwrap_or(own.into());
        let done = match statement {
            JobStatement::Connect => false,
            JobStatement::Lock(times) => self.lock(lock, run, or_own(times), fx),
            JobStatement::Extend(times) => self.extend(lock, run, or_own(times), fx),
            JobStatement::Unlock(times) => self.unlock(lock, run, or_own(times).now, fx),
        };
        fx.send(run.owner.client, JobMessage::Response(id, done));
    }

    /// Executes a statement at the time that it carries, or else at the database's time `own`.
    fn execute(&mut self, statement: JobMessage, own: Reading, fx: &mut Effects<Self>) {
        match statement {
            JobMessage::Lock(lock, run, now) => {
                let done = self.lock(lock, run, now.unwrap_or(own).into(), fx);
                fx.send(run.owner.client, JobMessage::Locked(lock, run, done));
            }
            JobMessage::Unlock(lock, run, now) => {
                let done = self.unlock(lock, run, now.unwrap_or(own), fx);
                fx.send(run.owner.client, JobMessage::Unlocked(lock, run, done));
            }
            JobMessage::Extend(lock, run, now) => {
                let done = self.extend(lock, run, now.unwrap_or(own).into(), fx);
                fx.send(run.owner.client, JobMessage::Extended(lock, run, done));
            }
            JobMessage::Request(id, statement) => self.serve(id, statement, own, fx),
            JobMessage::Delete(lock) => self.delete(lock, fx),
            JobMessage::Locked(..)
            | JobMessage::Unlocked(..)
            | JobMessage::Extended(..)
            | JobMessage::Response(..) => {}
        }
    }
}

impl Node for JobTableServer {
    type Message = JobMessage;
    type Timer = Never;
    type Disk = JobTable;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Message { from, body } if self.settings(from).database_time => {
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
