//! The lock table: the state machine that the log replicates.
//!
//! It has no clock. Its state depends only on the log, so servers that have applied the same
//! entries have identical tables. A lease expiry is a log entry too.
//!
//! A lock belongs to a client's *session* (dissertation, section 6.3). The session id is the index
//! of the entry that opened it, so it is never reused, and a command for an unknown session fails.
//! Each command has a sequence number in its session and takes effect once, however often it
//! appears in the log. Its response is cached until the client acknowledges it.
//!
//! A request that cannot be granted immediately waits in the lock's FIFO queue. A request for
//! several locks joins all their queues in the same entry, and is granted atomically when it heads
//! each queue and all its locks are free, so waiters cannot form a cycle. The token is the index of
//! the entry that causes the grant: the request itself, a release, a cancellation or the end of a
//! session.
//!
//! Several sessions can hold a lock in read mode. Readers and writers share the queue, so a reader
//! never overtakes a waiting writer.

mod checkpoints;
mod command;
mod counters;
mod grants;
mod readers;
mod session;

pub use command::{Answer, LeaseCheckpoint, Operation, RaftRequest, Reply, Sequence, SessionId};
pub use readers::Readers;
pub use session::Session;

use super::index::Index;
use locklab_contract::id::{LockId, Owner, Token};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The hold of a session on a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Hold {
    /// The session that holds the lock.
    pub session: SessionId,
    /// The request of the session that was granted last.
    pub sequence: Sequence,
    /// The index of the entry that granted that request.
    pub token: Token,
    /// The number of releases that free the lock.
    pub depth: u32,
}

/// A lock that is held or waited for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Lock {
    /// The hold on the lock; `None` if it is free.
    pub hold: Option<Hold>,
    /// The requests that wait for the lock, first come, first served.
    pub queue: VecDeque<(SessionId, Sequence)>,
}

/// A row of the table, as snapshots carry it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum LockRow {
    /// A session.
    Session(SessionId, Session),
    /// A lock.
    Lock(LockId, Lock),
    /// The hold of a session that has a lock to read.
    Reader(LockId, Hold),
    /// The last token of a lock that counts its own.
    Counter(LockId, Token),
    /// The last checkpoint of a session.
    Checkpoint(LeaseCheckpoint),
    /// The TTL that a client chose for its session.
    Lease(SessionId, Duration),
}

/// A consequence of an entry, for the leader to act on.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Consequence {
    /// A reply to a client.
    Answered(Owner, Reply),
    /// A full lease for a session, which has this version now.
    Prolonged(SessionId, u64),
    /// The end of a session, which had this version.
    Ended(SessionId, u64),
    /// A grant of a lock to a new owner.
    Granted(LockId, Owner),
    /// A renewal or another grant of a lock that stays with its owner.
    Renewed(LockId, Owner),
    /// A release of a lock by its owner.
    Released(LockId, Owner),
    /// The loss of a lock, because its owner's session ended.
    Expired(LockId, Owner),
    /// The loss of a lock that somebody deleted.
    Deleted(LockId, Owner),
}

/// The sessions of all clients, and all locks that are held or waited for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct LockTable {
    sessions: BTreeMap<SessionId, Session>,
    locks: BTreeMap<LockId, Lock>,
    readers: Readers,
    counters: BTreeMap<LockId, Token>,
    checkpoints: BTreeMap<SessionId, LeaseCheckpoint>,
    leases: BTreeMap<SessionId, Duration>,
}

impl LockTable {
    /// Returns the hold on a lock, if there is one.
    pub fn hold(&self, lock: LockId) -> Option<Hold> {
        self.locks.get(&lock)?.hold
    }

    /// Returns the owner of a lock, if it has one that does not only read.
    pub fn owner(&self, lock: LockId) -> Option<Owner> {
        self.sessions.get(&self.hold(lock)?.session).map(|session| session.owner)
    }

    /// Returns all locks that are held or waited for.
    pub fn locks(&self) -> impl Iterator<Item = (LockId, &Lock)> {
        self.locks.iter().map(|(id, lock)| (*id, lock))
    }

    /// Returns all sessions that have not ended.
    pub fn sessions(&self) -> impl Iterator<Item = (SessionId, &Session)> {
        self.sessions.iter().map(|(id, session)| (*id, session))
    }

    /// Returns a session, if it has not ended.
    pub fn session(&self, session: SessionId) -> Option<&Session> {
        self.sessions.get(&session)
    }

    /// Returns the TTL of a session, if its client chose one.
    pub(super) fn lease(&self, session: SessionId) -> Option<Duration> {
        self.leases.get(&session).copied()
    }

    /// Returns the number of [rows](LockRow).
    pub fn len(&self) -> usize {
        let Self { sessions, locks, readers, counters, checkpoints, leases } = self;
        let others = counters.len() + checkpoints.len() + leases.len();
        sessions.len() + locks.len() + readers.len() + others
    }

    /// Returns true if there is neither a session nor a lock.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns at most `most` rows, from a number on.
    pub(super) fn rows(&self, from: usize, most: usize) -> Vec<LockRow> {
        // Skipped rows are not copied.
        let sessions = self.sessions.iter().skip(from);
        let locks = self.locks.iter().skip(from.saturating_sub(self.sessions.len()));
        let sessions = sessions.map(|(id, session)| LockRow::Session(*id, session.clone()));
        let locks = locks.map(|(id, lock)| LockRow::Lock(*id, lock.clone()));
        let before = self.sessions.len() + self.locks.len();
        let readers = self.readers.iter().skip(from.saturating_sub(before));
        let readers = readers.map(|(lock, hold)| LockRow::Reader(lock, *hold));
        let counters = self.counters.iter().map(|(lock, last)| LockRow::Counter(*lock, *last));
        let others = counters.chain(self.checkpoints.values().copied().map(LockRow::Checkpoint));
        let others = others.chain(self.leases.iter().map(|(id, ttl)| LockRow::Lease(*id, *ttl)));
        let others = others.skip(from.saturating_sub(before + self.readers.len()));
        sessions.chain(locks).chain(readers).chain(others).take(most).collect()
    }

    /// Builds the table that has these rows.
    pub(super) fn of_rows(rows: Vec<LockRow>) -> Self {
        let mut table = Self::default();
        for row in rows {
            match row {
                LockRow::Session(id, session) => {
                    table.sessions.insert(id, session);
                }
                LockRow::Lock(id, lock) => {
                    table.locks.insert(id, lock);
                }
                LockRow::Reader(id, hold) => table.readers.insert(id, hold),
                LockRow::Counter(id, last) => _ = table.counters.insert(id, last),
                LockRow::Checkpoint(one) => _ = table.checkpoints.insert(one.session, one),
                LockRow::Lease(id, lease) => _ = table.leases.insert(id, lease),
            }
        }
        table
    }

    /// Applies the entry at an index, and adds its consequences to `then`. `same_token` says that who takes a lock again
    /// keeps the token of the first grant.
    pub fn apply(
        &mut self,
        index: Index,
        operation: &Operation,
        same_token: bool,
        then: &mut Vec<Consequence>,
    ) {
        match *operation {
            Operation::OpenSession { owner, attempt, instead_of } => {
                if let Some(before) = instead_of.filter(|before| self.is_owned(*before, owner)) {
                    self.end(index, before, then);
                }
                let session = SessionId(index.0);
                self.sessions.insert(session, Session::of(owner));
                then.push(Consequence::Answered(owner, Reply::Opened { owner, attempt, session }));
                then.push(Consequence::Prolonged(session, 0));
            }
            Operation::KeepAlive { owner, session, number } => {
                let reply = if self.is_owned(session, owner) && self.keep_alive(session, then) {
                    Reply::Alive { session, number }
                } else {
                    Reply::Gone { session }
                };
                then.push(Consequence::Answered(owner, reply));
            }
            Operation::Command { owner, session, sequence, answered_below, ref request } => {
                if self.is_owned(session, owner) {
                    let command = (session, sequence, answered_below);
                    self.command(index, command, (request, same_token), then);
                } else {
                    // A late command must fail, and never open an ended session again.
                    then.push(Consequence::Answered(owner, Reply::Gone { session }));
                }
            }
            Operation::ExpireSession { session, version } => {
                let known = self.sessions.get(&session).map(|session| session.version);
                // A renewal that is earlier in the log has made it void.
                if known == Some(version) {
                    self.end(index, session, then);
                }
            }
            Operation::CloseSession { session } => self.end(index, session, then),
            Operation::DeleteLock { session, lock } => self.delete(index, session, lock, then),
            Operation::Checkpoint(checkpoint) => self.keep_checkpoint(checkpoint),
            Operation::Reap => self.reap(),
            Operation::OpenSessionFor { owner, attempt, instead_of, lease } => {
                self.leases.insert(SessionId(index.0), lease);
                let open = Operation::OpenSession { owner, attempt, instead_of };
                self.apply(index, &open, same_token, then);
            }
        }
    }

    /// Returns true if the session is open and is this owner's. Servers that have all lost their
    /// logs reuse session ids, so a client can name a session that is now another client's.
    fn is_owned(&self, id: SessionId, owner: Owner) -> bool {
        self.sessions.get(&id).is_some_and(|session| session.owner == owner)
    }

    /// Renews a session with all its locks. Returns false if it has ended.
    fn keep_alive(&mut self, id: SessionId, then: &mut Vec<Consequence>) -> bool {
        let Some(session) = self.sessions.get_mut(&id) else {
            return false;
        };
        session.version += 1;
        then.push(Consequence::Prolonged(id, session.version));
        let owner = session.owner;
        then.extend(session.holds.iter().map(|lock| Consequence::Renewed(*lock, owner)));
        true
    }

    /// Executes a command of a session, unless a copy of it took effect before.
    fn command(
        &mut self,
        index: Index,
        (id, sequence, answered_below): (SessionId, Sequence, Sequence),
        request: (&RaftRequest, bool),
        then: &mut Vec<Consequence>,
    ) {
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        if !session.forget_below(answered_below, sequence) {
            return;
        }
        let owner = session.owner;
        let answer = match session.answers.get(&sequence) {
            Some(answer) => *answer,
            None => self.execute(index, (id, sequence), request, then),
        };
        if let Some(session) = self.sessions.get_mut(&id) {
            session.answers.insert(sequence, answer);
        }
        let reply = Reply::Answer { session: id, sequence, answer };
        then.push(Consequence::Answered(owner, reply));
    }

    fn execute(
        &mut self,
        index: Index,
        (id, sequence): (SessionId, Sequence),
        (request, same_token): (&RaftRequest, bool),
        then: &mut Vec<Consequence>,
    ) -> Answer {
        match request {
            RaftRequest::Acquire { locks, wait } => {
                self.acquire(index, (id, sequence), locks, (*wait, same_token), then)
            }
            RaftRequest::Release { lock } => self.release(index, id, *lock, then),
            RaftRequest::Cancel { acquire } => self.cancel(index, (id, *acquire), then),
        }
    }

    fn release(
        &mut self,
        index: Index,
        id: SessionId,
        lock: LockId,
        then: &mut Vec<Consequence>,
    ) -> Answer {
        let hold = self.locks.get_mut(&lock).and_then(|lock| lock.hold.as_mut());
        let Some(hold) = hold.filter(|hold| hold.session == id) else {
            return self.stop_reading(index, id, lock, then);
        };
        hold.depth -= 1;
        if hold.depth == 0 && self.readers.has(lock, id) {
            // It wrote and has the lock to read, too: others may read beside it now.
            self.free(index, lock, then);
        } else if hold.depth == 0
            && let Some(session) = self.sessions.get_mut(&id)
        {
            session.holds.remove(&lock);
            then.push(Consequence::Released(lock, session.owner));
            self.free(index, lock, then);
        }
        Answer::Released
    }

    /// Cancels a request. One that was granted stays granted, and one that has not arrived yet will
    /// find itself cancelled.
    fn cancel(
        &mut self,
        index: Index,
        who: (SessionId, Sequence),
        then: &mut Vec<Consequence>,
    ) -> Answer {
        let Some(session) = self.sessions.get_mut(&who.0) else {
            return Answer::Cancelled;
        };
        match session.answers.get(&who.1) {
            None | Some(Answer::Queued) => {}
            Some(answer) => return *answer,
        }
        session.answers.insert(who.1, Answer::Cancelled);
        if let Some(locks) = session.waits.remove(&who.1) {
            self.leave_queues(who, &locks);
            self.serve(index, &locks, then);
        }
        Answer::Cancelled
    }

    /// Deletes a lock that a session holds. Whoever waits first has it next.
    fn delete(&mut self, index: Index, id: SessionId, lock: LockId, then: &mut Vec<Consequence>) {
        let reads = self.readers.remove(lock, id).is_some();
        if (reads || self.hold(lock).is_some_and(|hold| hold.session == id))
            && let Some(session) = self.sessions.get_mut(&id)
        {
            session.holds.remove(&lock);
            then.push(Consequence::Deleted(lock, session.owner));
            self.free(index, lock, then);
        }
    }

    /// Ends a session: its requests leave the queues, and its locks are free.
    fn end(&mut self, index: Index, id: SessionId, then: &mut Vec<Consequence>) {
        let Some(session) = self.sessions.remove(&id) else {
            return;
        };
        then.push(Consequence::Ended(id, session.version));
        session.holds.iter().for_each(|lock| _ = self.readers.remove(*lock, id));
        self.checkpoints.remove(&id);
        self.leases.remove(&id);
        for (sequence, locks) in &session.waits {
            self.leave_queues((id, *sequence), locks);
        }
        for lock in &session.holds {
            then.push(Consequence::Expired(*lock, session.owner));
            self.free(index, *lock, then);
        }
        for locks in session.waits.values() {
            self.serve(index, locks, then);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::ClientId;

    #[test]
    fn wherever_it_is_cut_the_parts_make_up_the_table() {
        let mut table = LockTable::default();
        assert!(table.is_empty());
        for number in 1..=3 {
            let session = Session::of(Owner::first(ClientId(number)));
            table.sessions.insert(SessionId(u64::from(number)), session);
        }
        for number in 1..=4 {
            table.locks.insert(LockId(number), Lock::default());
        }
        for number in 1..=2 {
            let (session, sequence, token) = (SessionId(number), Sequence(1), Token(number));
            table.readers.insert(LockId(5), Hold { session, sequence, token, depth: 1 });
        }
        table.counters.insert(LockId(1), Token(7));
        table.keep_checkpoint(LeaseCheckpoint { session: SessionId(1), version: 0, count: 1 });
        table.leases.insert(SessionId(2), Duration::from_secs(6));
        let all = table.rows(0, usize::MAX);
        assert_eq!(all.len(), table.len());
        assert!(!table.is_empty());
        for cut in 0..=all.len() {
            let parts = [table.rows(0, cut), table.rows(cut, usize::MAX)].concat();
            assert_eq!(parts, all, "cut at {cut}");
            assert_eq!(table.rows(cut, 2), all[cut..].iter().take(2).cloned().collect::<Vec<_>>());
        }
        assert_eq!(LockTable::of_rows(all), table);
        assert_eq!(table.rows(13, 1), []);
    }
}
