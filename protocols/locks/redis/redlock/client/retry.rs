//! What follows a failed attempt: the cleanup of its keys, and then a retry or the end of the acquire.

use super::{Fx, RedlockClient, RedlockTimer, Stage, Votes, send};
use crate::common::message::RedisCommand;
use crate::common::{Backoff, Wait, decorrelated};
use locklab_contract::prelude::*;

/// By how much a wait differs at most from [`retry_delay`](crate::redlock::Redlock::retry_delay).
const JITTER: Duration = Duration::from_millis(100);

impl RedlockClient {
    /// Ends an attempt that failed. Its key is deleted on all servers, including those that did not vote.
    pub(super) fn lose_ballot(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        ballot.stage = Stage::Waiting;
        ballot.doubtful |= self.servers - ballot.no.count() >= self.quorum;
        let serial = ballot.serial;
        fx.disarm(RedlockTimer::Answers(lock, serial));
        fx.disarm(RedlockTimer::Validity(lock, serial));
        self.drop_connections(lock);
        if self.library.keeps_votes {
            self.keep_votes(lock);
        } else if self.lost.get(&lock) != Some(&serial) {
            self.send_all(lock, serial, RedisCommand::DelIfMine, fx);
            if self.library.awaits_cleanup() {
                return self.await_cleanup(lock, fx);
            }
        }
        self.retry_or_fail(lock, fx);
    }

    /// Closes the connections to the servers that did not vote, unless a majority did. redsync's next
    /// requests then wait for those servers only as long as it tries to connect: `refused_timeout`.
    fn drop_connections(&mut self, lock: LockId) {
        let limits_connecting =
            self.library.awaits_all_votes && !self.settings.refused_timeout.is_zero();
        let Some(ballot) = self.ballots.get_mut(&lock).filter(|_| limits_connecting) else {
            return;
        };
        ballot.disconnected = Votes::default();
        if ballot.yes.count() + ballot.no.count() < self.quorum {
            for server in (0..self.servers).map(ServerId::at) {
                if !ballot.has_vote(server) {
                    ballot.disconnected.insert(server);
                }
            }
        }
    }

    /// Records the servers on which the attempt may have set its key.
    fn keep_votes(&mut self, lock: LockId) {
        let ballot = &self.ballots[&lock];
        let servers = (0..self.servers).map(ServerId::at);
        let kept = servers.filter(|id| !ballot.no.contains(*id) || ballot.refused.contains(*id));
        self.kept.extend(kept.map(|server| (lock, server, ballot.serial)));
    }

    /// Deletes the keys that the failed attempts of an acquire have left.
    pub(super) fn delete_kept_votes(&mut self, lock: LockId, fx: &mut Fx) {
        for (_, server, serial) in self.kept.iter().filter(|(kept, ..)| *kept == lock) {
            send(*server, lock, self.value(*serial), RedisCommand::DelIfMine, fx);
        }
        self.kept.retain(|(kept, ..)| *kept != lock);
    }

    fn await_cleanup(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        ballot.clear_votes();
        ballot.is_cleaning = true;
        let timer = RedlockTimer::Answers(lock, ballot.serial);
        fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Ends the cleanup if every server has responded.
    pub(super) fn check_cleanup(&mut self, lock: LockId, fx: &mut Fx) {
        let ballot = &self.ballots[&lock];
        if ballot.is_cleaning && self.pending_servers(ballot) == 0 {
            fx.disarm(RedlockTimer::Answers(lock, ballot.serial));
            self.retry_or_fail(lock, fx);
        }
    }

    /// Resends the cleanup, or ends it if it has timed out.
    pub(super) fn continue_cleanup(&mut self, lock: LockId, fx: &mut Fx) {
        if self.awaits_every_server(&self.ballots[&lock]) {
            self.resend(lock, RedisCommand::DelIfMine, fx);
        } else {
            self.retry_or_fail(lock, fx);
        }
    }

    /// Schedules the next attempt, or fails the acquire if that was the last.
    fn retry_or_fail(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        let (serial, earlier) = (ballot.serial, ballot.lost);
        ballot.lost += 1;
        ballot.is_cleaning = false;
        let limit = self.library.acquire_attempts;
        // rslock returns `TtlExceeded` without trying again.
        let is_expired = self.lost.get(&lock) == Some(&serial);
        if ballot.is_overdue || (limit > 0 && (ballot.lost >= limit || is_expired)) {
            fx.disarm(RedlockTimer::GiveUp(lock, ballot.first));
            return self.fail(lock, fx);
        }
        match self.wait(earlier) {
            Wait::For(span) => fx.arm(RedlockTimer::Retry(lock, serial), Clock::Monotonic, span),
            Wait::Draw(choices) => {
                self.draws_for = Some(lock);
                fx.draw(choices);
            }
        }
    }

    /// Returns the wait after an attempt, given the number of earlier ones that failed.
    fn wait(&self, failures: u32) -> Wait {
        let settings = &self.settings;
        let is_default = settings.backoff == Backoff::default() && settings.retry_every.is_none();
        match self.library.retry_delay.filter(|_| is_default) {
            Some(mean) => Wait::For((mean.saturating_sub(JITTER)..=mean + JITTER).into()),
            None => settings.wait(failures),
        }
    }

    /// Waits for as long as was drawn.
    pub(super) fn drawn(&mut self, draw: u32, fx: &mut Fx) {
        let Some(lock) = self.draws_for.take() else { return };
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        ballot.waited = decorrelated(self.settings.first_retry(), ballot.waited, draw);
        fx.arm(RedlockTimer::Retry(lock, ballot.serial), Clock::Monotonic, ballot.waited);
    }

    /// Ends an acquire that has timed out.
    pub(super) fn give_up(&mut self, lock: LockId, fx: &mut Fx) {
        if self.ballots[&lock].stage == Stage::Asking {
            self.lose_ballot(lock, fx);
        }
        self.fail(lock, fx);
    }

    fn fail(&mut self, lock: LockId, fx: &mut Fx) {
        if let Some(ballot) = self.ballots.remove(&lock) {
            fx.disarm(RedlockTimer::Retry(lock, ballot.serial));
            self.delete_kept_votes(lock, fx);
            let definite = !ballot.doubtful;
            fx.notify(LockEvent::Refused { lock, definite });
        }
    }
}
