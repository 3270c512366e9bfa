//! Records a history during a run.

use super::history::{History, LockAction, LockOperation, OperationOutcome};
use locklab_contract::id::{LockId, Owner};
use std::collections::BTreeMap;

/// A collector of a [`History`] that is to be saved or checked later. It has the same methods as a
/// [`Recorder`](super::Recorder), which keeps no history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct HistoryLog {
    operations: Vec<LockOperation>,
    /// The open operation of each process at each lock.
    open: BTreeMap<(Owner, LockId), usize>,
}

impl HistoryLog {
    /// Records that a process calls an acquire or a release.
    pub fn called(&mut self, process: Owner, lock: LockId, action: LockAction, at: u64) {
        if action == LockAction::LeaseEnded {
            return self.lease_ended(process, lock, at);
        }
        self.open.insert((process, lock), self.operations.len());
        self.operations.push(LockOperation {
            process,
            lock,
            action,
            called: at,
            returned: None,
            outcome: OperationOutcome::Unknown,
        });
    }

    /// Records that the process's open operation on this lock returns.
    ///
    /// A return without a call is recorded as an operation without a return, which makes the
    /// history malformed and the verdict unknown.
    pub fn returned(&mut self, process: Owner, lock: LockId, outcome: OperationOutcome, at: u64) {
        match self.open.remove(&(process, lock)) {
            Some(index) => {
                self.operations[index].returned = Some(at);
                self.operations[index].outcome = outcome;
            }
            None => {
                self.called(process, lock, LockAction::Release, at);
                if let Some(index) = self.open.remove(&(process, lock)) {
                    self.operations[index].outcome = OperationOutcome::Fail;
                }
            }
        }
    }

    /// Records that the servers expire the lease of `owner`, which need not hold the lock.
    pub fn lease_ended(&mut self, owner: Owner, lock: LockId, at: u64) {
        self.operations.push(LockOperation {
            process: owner,
            lock,
            action: LockAction::LeaseEnded,
            called: at,
            returned: Some(at),
            outcome: OperationOutcome::Ok(None),
        });
    }

    /// Records a client's crash. Its open operations have an unknown outcome.
    #[cfg(test)]
    pub(crate) fn crashed(&mut self, owner: Owner, at: u64) {
        let operations = &mut self.operations;
        self.open.retain(|(process, _), index| {
            if *process == owner {
                operations[*index].returned = Some(at);
            }
            *process != owner
        });
    }

    /// Returns the history so far; open operations have an unknown outcome.
    pub fn history(&self) -> History {
        History::new(self.operations.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::super::cases::{history, owner};
    use super::super::{Budget, HistoryVerdict, MutexSemantics, check};
    use super::*;

    const LOCK: LockId = LockId(1);

    #[test]
    fn writes_down_what_it_is_told() {
        let mut log = HistoryLog::default();
        log.called(owner(1), LOCK, LockAction::Acquire, 0);
        log.called(owner(2), LOCK, LockAction::Acquire, 1_000_000);
        log.returned(owner(1), LOCK, OperationOutcome::Ok(None), 3_000_000);
        log.lease_ended(owner(1), LOCK, 4_000_000);
        log.called(owner(1), LOCK, LockAction::Release, 5_000_000);
        log.crashed(owner(1), 6_000_000);
        let told = "c1 acquire 0..3 ok
                    c2 acquire 1.. unknown
                    c1 lease-ended 4..4 ok
                    c1 release 5..6 unknown";
        assert_eq!(log.history(), history(told));
    }

    #[test]
    fn a_crash_ends_only_what_its_client_had_open() {
        let mut log = HistoryLog::default();
        for client in [1, 2] {
            log.called(owner(client), LOCK, LockAction::Acquire, 0);
        }
        log.crashed(owner(1), 2_000_000);
        log.returned(owner(2), LOCK, OperationOutcome::Ok(None), 3_000_000);
        let told = "c1 acquire 0..2 unknown
                    c2 acquire 0..3 ok";
        assert_eq!(log.history(), history(told));
    }

    #[test]
    fn a_return_without_a_call_is_unknown() {
        let mut log = HistoryLog::default();
        log.returned(owner(1), LOCK, OperationOutcome::Ok(None), 3);
        let answer = check(&log.history(), MutexSemantics::PLAIN, Budget::default());
        assert!(matches!(answer, HistoryVerdict::Unknown { .. }), "{answer:?}");
    }
}
