//! Acquires and releases, from the application's command to the servers' response.

use super::session::SessionState;
use super::{Fx, PendingRequest, RaftClient, RaftClientTimer};
use crate::raft::lock_table::{Answer, Operation, RaftRequest, Sequence};
use crate::raft::message::{Holder, Query, RaftMessage};
use locklab_contract::contract::{Clock, Completion, LockEvent, LockSet, Mode};
use locklab_contract::id::LockId;

impl RaftClient {
    /// Requests locks, and gives up after the timeout if there is one.
    pub(super) fn acquire(&mut self, locks: LockSet, fx: &mut Fx) {
        let sequence = self.submit(PendingRequest::Acquire(locks), fx);
        let timeout = self.settings.acquire_timeout;
        if !timeout.is_zero() {
            fx.arm(RaftClientTimer::GiveUp(sequence), Clock::Monotonic, timeout);
        }
    }

    pub(super) fn release(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(depth) = self.held.get_mut(&lock) else {
            self.lost.remove(&lock);
            // It was lost before, and the servers may or may not have freed it by now.
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        };
        *depth -= 1;
        if *depth == 0 {
            self.held.remove(&lock);
            self.unwatch(lock, fx);
        }
        self.submit(PendingRequest::Release(lock), fx);
    }

    pub(super) fn refuse_all(locks: &LockSet, definite: bool, fx: &mut Fx) {
        locks.iter().for_each(|lock| fx.notify(LockEvent::Refused { lock, definite }));
    }

    /// Makes a request under a new number.
    pub(super) fn submit(&mut self, pending: PendingRequest, fx: &mut Fx) -> Sequence {
        self.sequence = Sequence(self.sequence.0 + 1);
        let sequence = self.sequence;
        self.pending.insert(sequence, pending);
        if self.session == SessionState::None {
            self.open(fx);
        }
        self.send(sequence, fx);
        self.retry_later(fx);
        sequence
    }

    /// Sends a command, or sends it again under the same number.
    pub(super) fn send(&self, sequence: Sequence, fx: &mut Fx) {
        let SessionState::Open(session) = self.session else { return };
        let request = match self.pending.get(&sequence) {
            Some(PendingRequest::Acquire(locks)) if self.is_unlocking(locks) => return,
            Some(PendingRequest::Acquire(locks)) => RaftRequest::Acquire {
                locks: locks.clone(),
                wait: !self.settings.acquire_timeout.is_zero() || self.settings.try_lock_queues,
            },
            Some(PendingRequest::Release(lock)) => RaftRequest::Release { lock: *lock },
            Some(PendingRequest::Cancel(acquire)) => RaftRequest::Cancel { acquire: *acquire },
            Some(PendingRequest::Waits(_) | PendingRequest::GivenUp(_)) | None => return,
        };
        let first = self.pending.keys().take(1).chain(self.products.outage.stranded.keys()).min();
        let answered_below = first.copied().unwrap_or(sequence);
        let owner = self.me;
        let command = Operation::Command { owner, session, sequence, answered_below, request };
        self.transmit(self.leader, RaftMessage::Propose(command), fx);
    }

    /// Completes a request with its answer. A grant reaches the application here.
    pub(super) fn answered(&mut self, sequence: Sequence, answer: Answer, fx: &mut Fx) {
        let Some(pending) = self.pending.get(&sequence).cloned() else { return };
        match (pending, answer) {
            (
                PendingRequest::Acquire(locks)
                | PendingRequest::Waits(locks)
                | PendingRequest::GivenUp(locks),
                Answer::Granted { token },
            ) => {
                self.finish_request(sequence, fx);
                // A reader gets no token: it writes nothing, and other readers may have the same
                // one.
                let token = (self.settings.token && locks.mode() != Mode::READ).then_some(token);
                for lock in locks.iter() {
                    *self.held.entry(lock).or_default() += 1;
                    self.cache(lock, fx);
                    fx.notify(LockEvent::Granted { lock, token });
                    self.monitor(lock, fx);
                }
            }
            (PendingRequest::Acquire(locks), Answer::Refused | Answer::Cancelled)
                if self.settings.blocking_queries =>
            {
                self.finish_request(sequence, fx);
                self.rejected(locks.only(), fx);
            }
            (PendingRequest::Release(lock), _) if self.products.unreported.contains(&sequence) => {
                self.products.unreported.remove(&sequence);
                self.finish_request(sequence, fx);
                self.unlocked(lock, fx);
                self.resume_acquires(lock, fx);
            }
            (PendingRequest::Acquire(locks), Answer::Queued) => {
                self.pending.insert(sequence, PendingRequest::Waits(locks));
                if self.settings.acquire_timeout.is_zero() {
                    return self.give_up(sequence, fx);
                }
                fx.arm(RaftClientTimer::Query, Clock::Monotonic, self.settings.query_every);
            }
            (
                PendingRequest::Acquire(locks)
                | PendingRequest::Waits(locks)
                | PendingRequest::GivenUp(locks),
                Answer::Refused | Answer::Cancelled,
            ) => {
                self.finish_request(sequence, fx);
                Self::refuse_all(&locks, true, fx);
            }
            (PendingRequest::Release(lock), answer) => {
                self.finish_request(sequence, fx);
                let done = answer == Answer::Released;
                let outcome = if done { Completion::Done } else { Completion::Failed };
                fx.notify(LockEvent::Released { lock, outcome });
                self.unlocked(lock, fx);
            }
            // This is the answer to the acquire: cancelled, or decided before.
            (PendingRequest::Cancel(acquire), answer) => {
                self.pending.remove(&sequence);
                self.answered(acquire, answer, fx);
            }
            _ => {}
        }
    }

    pub(super) fn finish_request(&mut self, sequence: Sequence, fx: &mut Fx) {
        self.pending.remove(&sequence);
        self.products.outage.limited.remove(&sequence);
        self.products.outage.interrupted.remove(&sequence);
        fx.disarm(RaftClientTimer::GiveUp(sequence));
    }

    /// Gives up an acquire after its timeout. The log decides if it was granted before.
    pub(super) fn give_up(&mut self, sequence: Sequence, fx: &mut Fx) {
        let Some(pending) = self.pending.get(&sequence).cloned() else { return };
        if let PendingRequest::Release(lock) = pending {
            return self.fail_release(sequence, lock, fx);
        }
        let (PendingRequest::Acquire(locks) | PendingRequest::Waits(locks)) = pending else {
            return;
        };
        if self.session().is_some() {
            self.pending.insert(sequence, PendingRequest::GivenUp(locks));
            self.submit(PendingRequest::Cancel(sequence), fx);
        } else {
            // It was never sent.
            self.pending.remove(&sequence);
            Self::refuse_all(&locks, true, fx);
        }
    }

    /// Queries the holder of a lock that it waits for, because the grant or the leader that would
    /// send it may have been lost.
    pub(super) fn query(&mut self, fx: &mut Fx) {
        let waits = self.pending.values().find_map(|pending| match pending {
            PendingRequest::Waits(locks) => locks.iter().next(),
            _ => None,
        });
        let Some(lock) = self.ownership_check.map(|(lock, _)| lock).or(waits) else {
            self.is_querying = false;
            return;
        };
        self.query_number += 1;
        self.is_querying = true;
        self.transmit(
            self.leader,
            RaftMessage::Query(Query { number: self.query_number, lock }),
            fx,
        );
        fx.arm(RaftClientTimer::Query, Clock::Monotonic, self.settings.query_every);
        self.retry_later(fx);
    }

    pub(super) fn on_holder(&mut self, Holder { number, lock, holder }: Holder, fx: &mut Fx) {
        // An ownership check accepts the answer to any of its queries, because a server may be slow.
        let confirms =
            self.ownership_check.is_some_and(|(id, first)| id == lock && number >= first);
        if number != self.query_number && !confirms {
            return;
        }
        self.is_querying = false;
        let mine = holder
            .filter(|(owner, session, ..)| *owner == self.me && self.session() == Some(*session));
        if confirms {
            self.confirmed(lock, mine.is_some(), fx);
        } else if let Some((_, _, sequence, token)) = mine {
            match self.rechecks_by_query() {
                true => self.answered(sequence, Answer::Granted { token }, fx),
                false => self.answered_with_products(sequence, Answer::Granted { token }, fx),
            }
        }
    }
}
