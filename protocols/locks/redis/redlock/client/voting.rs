//! Counts the votes of an attempt, and decides how long to wait for the missing ones.

use super::{Ballot, Fx, RedlockClient, RedlockTimer, Stage, send};
use crate::common::message::{RedisAnswer, RedisCommand};
use locklab_contract::prelude::*;

impl RedlockClient {
    /// Ends the attempt if its votes decide it.
    pub(super) fn count_votes(&mut self, lock: LockId, fx: &mut Fx) {
        let ballot = &self.ballots[&lock];
        let has_majority = ballot.yes.count() >= self.quorum && !self.lacks_a_vote(ballot);
        if has_majority || self.is_final(ballot) {
            self.close_ballot(lock, fx);
        }
    }

    /// Ends the attempt with the votes that it has.
    pub(super) fn close_ballot(&mut self, lock: LockId, fx: &mut Fx) {
        if self.ballots[&lock].yes.count() >= self.quorum {
            self.look(lock, fx);
        } else {
            self.lose_ballot(lock, fx);
        }
    }

    /// Handles a reset or refused connection to one server.
    pub(super) fn connection_failed(
        &mut self,
        lock: LockId,
        server: ServerId,
        error: RedisAnswer,
        fx: &mut Fx,
    ) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        ballot.refused.insert(server);
        match ballot.stage {
            Stage::Asking if ballot.has_vote(server) => {}
            Stage::Asking => {
                // The reply is lost for good, and a retry would be denied by the client's own key.
                if error == RedisAnswer::Reset {
                    ballot.no.insert(server);
                    ballot.doubtful = true;
                }
                self.count_votes(lock, fx);
            }
            Stage::Waiting => self.check_cleanup(lock, fx),
            Stage::Held => ballot.extensions.answered.insert(server),
            Stage::Releasing => self.judge_release(lock, fx),
        }
    }

    /// Resends a command to the servers that have not responded, as TCP would retransmit it.
    pub(super) fn resend(&mut self, lock: LockId, command: RedisCommand, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        // Only counted if a timeout depends on it, so that the model checker's states stay finite.
        ballot.repeats += u32::from(self.settings.reply_timeout.is_some());
        let ballot = *ballot;
        for server in (0..self.servers).map(ServerId::at).filter(|id| !ballot.has_vote(*id)) {
            send(server, lock, self.value(ballot.serial), command, fx);
        }
        let timer = RedlockTimer::Answers(lock, ballot.serial);
        fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Closes each connection on which another timeout has just passed without a reply. For one that
    /// is being reopened, that is `refused_timeout`.
    pub(super) fn close_silent_connections(&self, ballot: &Ballot, fx: &mut Fx) {
        let Some(usual) = self.settings.reply_timeout.and(self.library.socket_timeout) else {
            return;
        };
        for server in (0..self.servers).map(ServerId::at).filter(|id| !ballot.has_vote(*id)) {
            let is_reopened = ballot.disconnected.contains(server);
            let timeout = if is_reopened { self.settings.refused_timeout } else { usual };
            if self.settings.has_just_passed(timeout, ballot.repeats + 1) {
                fx.close(server, 0);
            }
        }
    }

    /// Returns true if the client waits for all votes, and one can still arrive.
    pub(super) fn lacks_a_vote(&self, ballot: &Ballot) -> bool {
        self.library.awaits_all_votes && self.pending_servers(ballot) > 0
    }

    /// Returns true if a failed attempt or its cleanup still waits for a server.
    pub(super) fn awaits_every_server(&self, ballot: &Ballot) -> bool {
        self.library.awaits_cleanup()
            && self.pending_servers(ballot) > 0
            && self.settings.awaits_reply(ballot.repeats + 1)
    }

    /// Returns true if the client would wait for more votes.
    pub(super) fn is_open(&self, ballot: &Ballot) -> bool {
        if self.library.awaits_silent_servers() {
            return !self.is_final(ballot);
        }
        // By default a split vote is retried at once: the missing servers are more likely down than slow.
        ballot.no.count() == 0
    }

    /// Returns the number of negative votes that make an attempt or an extension fail.
    pub(super) fn veto(&self) -> usize {
        if self.library.awaits_deciding_vote { self.quorum } else { self.servers - self.quorum + 1 }
    }

    /// Returns true if the client waits for no further vote, even without a majority.
    fn is_final(&self, ballot: &Ballot) -> bool {
        if self.library.awaits_cleanup() {
            self.pending_servers(ballot) == 0
        } else if self.library.awaits_deciding_vote {
            self.servers - ballot.yes.count() - self.pending_servers(ballot) >= self.veto()
        } else {
            ballot.no.count() >= self.veto()
        }
    }

    /// Returns the number of servers that have not responded, and that the driver is still trying.
    pub(super) fn pending_servers(&self, ballot: &Ballot) -> usize {
        let retries =
            self.settings.request_timeout * ballot.repeats < self.settings.refused_timeout;
        let is_pending = |server: &ServerId| {
            !ballot.has_vote(*server) && (retries || !ballot.refused.contains(*server))
        };
        (0..self.servers).map(ServerId::at).filter(is_pending).count()
    }
}
