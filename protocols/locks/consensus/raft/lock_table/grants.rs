//! The grant order: FIFO, with lock sets granted atomically.

use super::{Answer, Applying, Consequence, Hold, LockTable, Reply, RequestId};
use locklab_contract::contract::{LockSet, Mode};
use locklab_contract::id::{LockId, Token};
use std::collections::VecDeque;

impl LockTable {
    /// Grants a request at once, queues it, or refuses it if it must not `wait`.
    pub(super) fn acquire(
        &mut self,
        entry: &mut Applying,
        who: RequestId,
        locks: &LockSet,
        wait: bool,
    ) -> Answer {
        let is_mine = |lock| self.hold(lock).is_some_and(|hold| hold.session == who.0);
        if locks.iter().all(is_mine) {
            // No waiter can come between an owner and its own lock.
            let first = locks.iter().next().and_then(|lock| self.hold(lock));
            let token = first.filter(|_| entry.same_token).map_or(entry.token(), |hold| hold.token);
            return self.grant(entry, token, who, locks);
        }
        if locks.mode() == Mode::READ && locks.iter().all(|lock| self.readers.has(lock, who.0)) {
            return self.grant(entry, entry.token(), who, locks);
        }
        for lock in locks.iter() {
            self.locks.entry(lock).or_default().queue.push_back(who);
        }
        if self.is_next(who, locks) {
            self.leave_queues(who, locks);
            return self.grant(entry, entry.token(), who, locks);
        }
        if !wait {
            self.leave_queues(who, locks);
            return Answer::Refused;
        }
        if let Some(session) = self.sessions.get_mut(&who.0) {
            session.waits.insert(who.1, locks.clone());
        }
        Answer::Queued
    }

    /// Returns true if the session can have each of these locks: it holds the lock already, or the
    /// lock is free and the request is first in its queue. A reader need not wait for other readers.
    fn is_next(&self, who: RequestId, locks: &LockSet) -> bool {
        let reads = locks.mode() == Mode::READ;
        locks.iter().all(|id| {
            self.locks.get(&id).is_some_and(|lock| match lock.hold {
                Some(hold) => hold.session == who.0,
                None => lock.queue.front() == Some(&who) && (reads || !self.readers.read(id)),
            })
        })
    }

    pub(super) fn leave_queues(&mut self, who: RequestId, locks: &LockSet) {
        for id in locks.iter() {
            if let Some(lock) = self.locks.get_mut(&id) {
                lock.queue.retain(|other| *other != who);
                if lock.hold.is_none() && lock.queue.is_empty() {
                    self.locks.remove(&id);
                }
            }
        }
    }

    /// Gives locks to a session with this token, and renews the session: a grant comes with a full lease.
    fn grant(
        &mut self,
        entry: &mut Applying,
        token: Token,
        (id, sequence): RequestId,
        locks: &LockSet,
    ) -> Answer {
        let Some(session) = self.sessions.get_mut(&id) else { return Answer::Refused };
        let owner = session.owner;
        session.version += 1;
        entry.emit(Consequence::Prolonged(id, session.version));
        // Empty in the reference lock: only products count tokens for each lock.
        let counter = locks.iter().next().and_then(|lock| self.counters.get_mut(&lock));
        let token = counter.map_or(token, |last| {
            *last = last.next();
            *last
        });
        for lock in locks.iter() {
            let is_new = session.holds.insert(lock);
            if locks.mode() == Mode::READ {
                let hold = Hold { session: id, sequence, token, depth: 1 };
                self.readers.insert(lock, hold);
                entry.emit(match is_new {
                    true => Consequence::Granted(lock, owner),
                    false => Consequence::Renewed(lock, owner),
                });
                continue;
            }
            let hold = &mut self.locks.entry(lock).or_default().hold;
            match hold {
                Some(hold) => {
                    *hold = Hold { sequence, token, depth: hold.depth + 1, ..*hold };
                    entry.emit(Consequence::Renewed(lock, owner));
                }
                None => {
                    *hold = Some(Hold { session: id, sequence, token, depth: 1 });
                    entry.emit(Consequence::Granted(lock, owner));
                }
            }
        }
        Answer::Granted { token }
    }

    /// Frees a lock. The entry that frees it also grants it to the first waiter.
    pub(super) fn free(&mut self, entry: &mut Applying, id: LockId) {
        let Some(lock) = self.locks.get_mut(&id) else { return };
        lock.hold = None;
        if lock.queue.is_empty() {
            self.locks.remove(&id);
        } else {
            self.grant_to_waiters(entry, &id.into());
        }
    }

    /// Grants what can be granted to the requests that are first in the queues of these locks.
    pub(super) fn grant_to_waiters(&mut self, entry: &mut Applying, locks: &LockSet) {
        let mut touched: VecDeque<LockId> = locks.iter().collect();
        while let Some(lock) = touched.pop_front() {
            let Some(who) = self.locks.get(&lock).and_then(|lock| lock.queue.front().copied())
            else {
                continue;
            };
            let session = self.sessions.get(&who.0);
            let wanted = session.and_then(|session| session.waits.get(&who.1)).cloned();
            let Some(wanted) = wanted.filter(|wanted| self.is_next(who, wanted)) else { continue };
            self.leave_queues(who, &wanted);
            let answer = self.grant(entry, entry.token(), who, &wanted);
            if let Some(session) = self.sessions.get_mut(&who.0) {
                session.waits.remove(&who.1);
                session.answers.insert(who.1, answer);
                let reply = Reply::Answer { session: who.0, sequence: who.1, answer };
                entry.emit(Consequence::Answered(session.owner, reply));
            }
            touched.extend(wanted.iter());
        }
    }
}
