//! The coordinator's durable log: the commits that some participant has not acknowledged.
//!
//! With presumed abort (Mohan, Lindsay, Obermarck 1986), an attempt that is not in the log was
//! aborted or has ended. An abort therefore needs no write, and a commit is forgotten once no
//! participant can query it.

use super::message::{AttemptId, Tokens, TwoPhaseRequest};
use locklab_contract::contract::Disk;
use locklab_contract::id::LockId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A decision to commit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Commit {
    /// The request that is granted by it.
    pub request: TwoPhaseRequest,
    /// The locks, each with the largest token that was voted for it.
    pub tokens: Tokens,
}

impl Commit {
    /// Returns the locks that are committed.
    pub(crate) fn locks(&self) -> Vec<LockId> {
        self.tokens.keys().copied().collect()
    }
}

/// The log of a coordinator.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct CoordinatorLog {
    commits: BTreeMap<AttemptId, Commit>,
}

/// A write to the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum LogChange {
    /// The attempt is committed.
    Commit(AttemptId, Commit),
    /// All participants have acknowledged the commit of the attempt.
    Forget(AttemptId),
}

impl CoordinatorLog {
    /// Returns the commit of an attempt, if it is not forgotten.
    pub(crate) fn get(&self, attempt: AttemptId) -> Option<&Commit> {
        self.commits.get(&attempt)
    }

    /// Returns all commits that are not forgotten, oldest first.
    pub fn commits(&self) -> &BTreeMap<AttemptId, Commit> {
        &self.commits
    }
}

impl Disk for CoordinatorLog {
    type Change = LogChange;

    fn apply(&mut self, change: LogChange) {
        match change {
            LogChange::Commit(attempt, commit) => {
                self.commits.insert(attempt, commit);
            }
            LogChange::Forget(attempt) => {
                self.commits.remove(&attempt);
            }
        }
    }
}
