//! The grant order: FIFO, with lock sets granted atomically.

use super::command::{Answer, Reply, Sequence, SessionId};
use super::{Consequence, Hold, LockTable};
use crate::raft::index::Index;
use locklab_contract::contract::{LockSet, Mode};
use locklab_contract::id::{LockId, Token};
use std::collections::VecDeque;

impl LockTable {
    pub(super) fn acquire(
        &mut self,
        index: Index,
        who: (SessionId, Sequence),
        locks: &LockSet,
        (wait, same_token): (bool, bool),
        then: &mut Vec<Consequence>,
    ) -> Answer {
        let is_mine = |lock| self.hold(lock).is_some_and(|hold| hold.session == who.0);
        if locks.iter().all(is_mine) {
            // No waiter can come between an owner and its own lock.
            let first = locks.iter().next().and_then(|lock| self.hold(lock));
            let token = first.filter(|_| same_token).map_or(Token(index.0), |hold| hold.token);
            return self.take(token, who, locks, then);
        }
        if locks.mode() == Mode::READ && locks.iter().all(|lock| self.readers.has(lock, who.0)) {
            return self.take(Token(index.0), who, locks, then);
        }
        for lock in locks.iter() {
            self.locks.entry(lock).or_default().queue.push_back(who);
        }
        if self.is_next(who, locks) {
            self.leave_queues(who, locks);
            return self.take(Token(index.0), who, locks, then);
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
    fn is_next(&self, who: (SessionId, Sequence), locks: &LockSet) -> bool {
        let reads = locks.mode() == Mode::READ;
        locks.iter().all(|id| {
            self.locks.get(&id).is_some_and(|lock| match lock.hold {
                Some(hold) => hold.session == who.0,
                None => lock.queue.front() == Some(&who) && (reads || !self.readers.read(id)),
            })
        })
    }

    pub(super) fn leave_queues(&mut self, who: (SessionId, Sequence), locks: &LockSet) {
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
    fn take(
        &mut self,
        token: Token,
        (id, sequence): (SessionId, Sequence),
        locks: &LockSet,
        then: &mut Vec<Consequence>,
    ) -> Answer {
        let Some(session) = self.sessions.get_mut(&id) else {
            return Answer::Refused;
        };
        let owner = session.owner;
        session.version += 1;
        then.push(Consequence::Prolonged(id, session.version));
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
                then.push(match is_new {
                    true => Consequence::Granted(lock, owner),
                    false => Consequence::Renewed(lock, owner),
                });
                continue;
            }
            let hold = &mut self.locks.entry(lock).or_default().hold;
            match hold {
                Some(hold) => {
                    *hold = Hold { sequence, token, depth: hold.depth + 1, ..*hold };
                    then.push(Consequence::Renewed(lock, owner));
                }
                None => {
                    *hold = Some(Hold { session: id, sequence, token, depth: 1 });
                    then.push(Consequence::Granted(lock, owner));
                }
            }
        }
        Answer::Granted { token }
    }

    pub(super) fn free(&mut self, index: Index, id: LockId, then: &mut Vec<Consequence>) {
        let Some(lock) = self.locks.get_mut(&id) else {
            return;
        };
        lock.hold = None;
        if lock.queue.is_empty() {
            self.locks.remove(&id);
        } else {
            self.serve(index, &id.into(), then);
        }
    }

    /// Grants what can be granted to the requests that are first in the queues of these locks.
    pub(super) fn serve(&mut self, index: Index, locks: &LockSet, then: &mut Vec<Consequence>) {
        let mut touched: VecDeque<LockId> = locks.iter().collect();
        while let Some(lock) = touched.pop_front() {
            let Some(who) = self.locks.get(&lock).and_then(|lock| lock.queue.front().copied())
            else {
                continue;
            };
            let session = self.sessions.get(&who.0);
            let wanted = session.and_then(|session| session.waits.get(&who.1)).cloned();
            let Some(wanted) = wanted.filter(|wanted| self.is_next(who, wanted)) else {
                continue;
            };
            self.leave_queues(who, &wanted);
            let answer = self.take(Token(index.0), who, &wanted, then);
            if let Some(session) = self.sessions.get_mut(&who.0) {
                session.waits.remove(&who.1);
                session.answers.insert(who.1, answer);
                let reply = Reply::Answer { session: who.0, sequence: who.1, answer };
                then.push(Consequence::Answered(session.owner, reply));
            }
            touched.extend(wanted.iter());
        }
    }
}
