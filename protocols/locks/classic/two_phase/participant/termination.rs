//! The termination protocol, by which an in-doubt participant learns the decision.
//!
//! A participant that voted yes may not decide unilaterally. It queries the coordinator, and on
//! each retry also the other participants (cooperative termination; Skeen 1981). One that has
//! committed reports that. One that has not voted permanently refuses to vote yes, and reports the
//! attempt as aborted. If all voted yes and the coordinator has failed permanently, no node knows
//! the decision and all must wait. Two-phase commit *blocks* here, as any two-phase protocol must.

use super::{LedgerChange, Participant, ParticipantTimer, Record};
use crate::two_phase::effects::{Fx, ServerTimer};
use crate::two_phase::message::{AttemptId, Decision, ParticipantVote, TwoPhaseMessage};
use locklab_contract::contract::Milestone;
use locklab_contract::id::ServerId;

impl Participant {
    /// Begins to be in doubt about an attempt.
    pub(super) fn doubt(&mut self, attempt: AttemptId, fx: &mut Fx) {
        self.asked.insert(attempt, 0);
        if self.settings.conflict.has_timeouts() {
            self.arm(ParticipantTimer::Doubt(attempt), self.settings.doubt_timeout, fx);
        }
    }

    /// Ends the doubt about an attempt, because its decision is known.
    pub(super) fn end_doubt(&mut self, attempt: AttemptId, fx: &mut Fx) {
        if self.asked.remove(&attempt).is_some_and(|times| times > 0) {
            self.report_doubts(fx);
        }
        if self.settings.conflict.has_timeouts() {
            fx.disarm(ServerTimer::Participant(ParticipantTimer::Doubt(attempt)));
        }
    }

    /// Asks for the decision: the coordinator first, and later the other participants too.
    pub(super) fn ask(&mut self, attempt: AttemptId, fx: &mut Fx) {
        let Some(Record::Prepared(prepared)) = self.ledger.record(attempt) else { return };
        let guards = self.settings.guards_of(&prepared.preparation.locks);
        let times = self.asked.entry(attempt).or_default();
        *times += 1;
        let first = *times == 1;
        fx.send(attempt.coordinator, TwoPhaseMessage::Inquire(attempt));
        if first {
            fx.notify(Milestone::InDoubt);
            self.report_doubts(fx);
        } else {
            for peer in guards.into_iter().filter(|guard| *guard != self.me) {
                fx.send(peer, TwoPhaseMessage::Inquire(attempt));
            }
        }
        self.arm(ParticipantTimer::Doubt(attempt), self.settings.doubt_timeout, fx);
    }

    /// Answers another participant that is in doubt.
    pub(in crate::two_phase) fn inquire(
        &mut self,
        from: ServerId,
        attempt: AttemptId,
        fx: &mut Fx,
    ) {
        let decision = match self.ledger.record(attempt) {
            Some(Record::Prepared(_)) => return,
            Some(Record::Committed(tokens)) => Decision::Commit(tokens.clone()),
            Some(Record::Renounced) => Decision::Abort,
            // The attempt has ended. If it had committed, the sender would have acknowledged that.
            None if self.ledger.is_over(attempt) => Decision::Abort,
            None => {
                self.renounce(attempt, fx);
                Decision::Abort
            }
        };
        fx.send(from, TwoPhaseMessage::Decide(attempt, decision));
    }

    /// Renounces an attempt that it has not voted on: it will never vote yes. That is durable
    /// before any node relies on it.
    fn renounce(&mut self, attempt: AttemptId, fx: &mut Fx) {
        self.write(LedgerChange::Renounce(attempt), fx);
        fx.sync();
        fx.send(attempt.coordinator, TwoPhaseMessage::Vote(attempt, ParticipantVote::No));
        if self.dequeue(attempt, fx) {
            self.reconsider_queue(fx);
            self.report_queue(fx);
        }
    }
}
