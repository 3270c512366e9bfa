//! The statements that travel over a connection, if [`retransmit_every`] is set.
//!
//! [`retransmit_every`]: super::ShedLock::retransmit_every

use super::JobRun;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// Identifies a statement, so that an instance can discard a late response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobStatementId {
    /// The job.
    pub lock: LockId,
    /// The run that sent the statement.
    pub run: JobRun,
    /// Increases with each statement of an instance for this job.
    pub sequence: u64,
}

/// A statement. Its times are the application's, or `None` if the database's clock is used.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum JobStatement {
    /// Opens a connection, or tests an idle one.
    Connect,
    /// Locks the row if it is free.
    Lock(Option<JobTimes>),
    /// Restarts the lease if the row is still locked for this run.
    Extend(Option<JobTimes>),
    /// Frees the row if it is locked for this run.
    Unlock(Option<JobTimes>),
}

/// The two clock readings in a statement. They differ by the time that it waited for a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobTimes {
    /// The time from which the lease counts (`LockConfiguration.createdAt`).
    pub started: Reading,
    /// The time that is compared with `lock_until`.
    pub now: Reading,
}

impl From<Reading> for JobTimes {
    fn from(now: Reading) -> Self {
        Self { started: now, now }
    }
}

impl JobStatement {
    /// Returns the statement as it is sent at `now`, after a wait for a connection.
    pub(super) fn sent_at(mut self, now: Option<Reading>) -> Self {
        if let Self::Lock(times) | Self::Extend(times) | Self::Unlock(times) = &mut self {
            *times = times.zip(now).map(|(times, now)| JobTimes { now, ..times });
        }
        self
    }
}
