//! The `agreement` invariants of two-phase commit, checked after every server step.
//!
//! - No two participants decide differently, and a decision never changes.
//! - A coordinator commits only attempts that every participant has prepared.
//! - A participant that voted yes never aborts unilaterally or forgets its vote.
//! - A lock of an in-doubt attempt is never granted to another attempt.
//!
//! A step is checked before its writes are durable, and a crash may undo it. A server's state
//! therefore counts only after the same incarnation has taken another step, by which time its
//! earlier effects have been applied.

#[cfg(test)]
mod tests;

use super::TwoPhase;
use super::coordinator::Coordinator;
use super::message::AttemptId;
use super::participant::{Participant, Record};
use super::server::TwoPhaseServer;
use super::settings::TwoPhaseSettings;
use locklab_contract::contract::{AgreementResult, FactKey, Facts, Servers};
use locklab_contract::id::{LockId, ServerId};
use std::collections::{BTreeMap, BTreeSet};

const ABORTED: u64 = 1;
const COMMITTED: u64 = 2;

/// Checks the servers after a step of one of them.
pub(super) fn look(
    settings: &TwoPhaseSettings,
    servers: Servers<'_, TwoPhase>,
    stepped: ServerId,
    facts: &mut Facts,
) -> AgreementResult {
    let mut look = Look { settings, servers, facts, kept: false };
    let result = match servers.get(stepped) {
        None => Ok(()),
        Some(TwoPhaseServer::Coordinator(coordinator)) => look.at_coordinator(stepped, coordinator),
        Some(TwoPhaseServer::Participant(participant)) => look.at_participant(stepped, participant),
    };
    match result {
        Err(reason) => AgreementResult::Broken(reason),
        Ok(()) if look.kept => AgreementResult::Kept,
        Ok(()) => AgreementResult::NothingToAgree,
    }
}

struct Look<'a> {
    settings: &'a TwoPhaseSettings,
    servers: Servers<'a, TwoPhase>,
    facts: &'a mut Facts,
    kept: bool,
}

fn about(kind: &'static str, attempt: AttemptId) -> FactKey {
    (kind, super::attempt_number(attempt), 0)
}

impl Look<'_> {
    /// Records a server's decision about an attempt, and checks it against earlier ones.
    fn decided(&mut self, attempt: AttemptId, decision: u64, by: ServerId) -> Result<(), String> {
        self.kept = true;
        match self.facts.state(about("decision", attempt), decision) {
            None => Ok(()),
            Some(_) => Err(match decision {
                COMMITTED => format!("{by} committed {attempt}, which had been aborted"),
                _ => format!("{by} aborted {attempt}, which had been committed"),
            }),
        }
    }

    fn decision(&self, attempt: AttemptId) -> Option<u64> {
        self.facts.get(about("decision", attempt))
    }

    fn participant(&self, id: ServerId) -> Option<&Participant> {
        self.servers.get(id)?.as_participant()
    }

    fn at_coordinator(&mut self, me: ServerId, coordinator: &Coordinator) -> Result<(), String> {
        for (attempt, commit) in coordinator.log().commits() {
            let seen = u64::from(coordinator.life().0);
            let mark = self.facts.mark(about("seen in the log", *attempt));
            if *mark == seen {
                self.decided(*attempt, COMMITTED, me)?;
                continue;
            }
            let new = *mark == 0;
            *mark = seen;
            if new {
                self.voted_by_all(me, *attempt, &commit.locks())?;
            }
        }
        self.aborts_of(me, coordinator)
    }

    /// Records the life of a coordinator, which ends the attempts of earlier lives, and its aborts.
    /// An attempt of this life is over if it is neither in the log nor being voted on. Unless it was
    /// committed, it is then aborted forever.
    fn aborts_of(&mut self, me: ServerId, coordinator: &Coordinator) -> Result<(), String> {
        let id = u64::from(me.0);
        let life = u64::from(coordinator.life().0);
        if std::mem::replace(self.facts.mark(life_of(me)), life) != life {
            for (number, _) in Vec::from_iter(self.facts.about(UNFINISHED, id)) {
                self.facts.forget((UNFINISHED, id, number));
            }
        }
        let last = u64::from(coordinator.last().number);
        let known = std::mem::replace(self.facts.mark(("looked until", life, id)), last);
        for number in known + 1..=last {
            self.facts.state((UNFINISHED, id, number), 1);
        }
        for attempt in self.newly_finished(id, coordinator) {
            self.facts.forget((UNFINISHED, id, u64::from(attempt.number)));
            if self.decision(attempt) != Some(COMMITTED) {
                self.decided(attempt, ABORTED, me)?;
            }
        }
        Ok(())
    }

    /// Returns the attempts that are recorded as unfinished, but are over. Thousands can be open
    /// after a long pause, so the two sorted lists are compared in one pass.
    fn newly_finished(&self, id: u64, coordinator: &Coordinator) -> Vec<AttemptId> {
        let mut voting = coordinator.voting().peekable();
        let mut is_voting = |attempt: AttemptId| {
            while voting.next_if(|open| *open < attempt).is_some() {}
            voting.next_if_eq(&attempt).is_some()
        };
        let unfinished = self.facts.about(UNFINISHED, id).map(|(number, _)| AttemptId {
            number: u32::try_from(number).unwrap_or_default(),
            ..coordinator.last()
        });
        unfinished.filter(|it| !is_voting(*it) && coordinator.log().get(*it).is_none()).collect()
    }

    /// Checks that all participants voted for a commit: each guard that is up has it in its ledger.
    fn voted_by_all(
        &mut self,
        me: ServerId,
        attempt: AttemptId,
        locks: &[LockId],
    ) -> Result<(), String> {
        for guard in self.settings.guards_of(locks) {
            let Some(participant) = self.participant(guard) else { continue };
            let record = participant.ledger().record(attempt);
            if !matches!(record, Some(Record::Prepared(_) | Record::Committed(_))) {
                return Err(format!(
                    "{me} committed {attempt}, for which {guard} has not prepared"
                ));
            }
        }
        Ok(())
    }

    fn at_participant(&mut self, me: ServerId, participant: &Participant) -> Result<(), String> {
        let ledger = participant.ledger();
        let life = u64::from(participant.life().0);
        for (attempt, record) in ledger.records() {
            match record {
                Record::Committed(_) => self.decided(*attempt, COMMITTED, me)?,
                Record::Renounced => *self.facts.mark(about("renounced", *attempt)) = 1,
                Record::Prepared(_) => {}
            }
        }
        for (coordinator, floor) in ledger.floors() {
            let highest = self.facts.mark(floor_of(*coordinator));
            *highest = super::attempt_number(*floor).max(*highest);
        }
        self.promises_kept(me, participant, life)?;
        for (attempt, _) in ledger.prepared() {
            self.promised(me, attempt, life);
        }
        one_for_each_lock(me, participant)
    }

    /// Records the promise of a participant that has not heard the decision yet. The mark holds the
    /// life in which the promise was seen, and a bit that is set if it is known to be durable.
    fn promised(&mut self, me: ServerId, attempt: AttemptId, life: u64) {
        let subject = promise(me, attempt);
        let mark = self.facts.mark(subject);
        *mark = match (*mark >> 1 == life, *mark & 1) {
            (true, _) | (false, 1) => life << 1 | 1,
            (false, _) => life << 1,
        };
        self.facts.state((OPEN, u64::from(me.0), super::attempt_number(attempt)), 1);
    }

    /// Checks that each promise that is gone was ended by a decision.
    fn promises_kept(
        &mut self,
        me: ServerId,
        participant: &Participant,
        life: u64,
    ) -> Result<(), String> {
        let open: Vec<u64> =
            self.facts.about(OPEN, u64::from(me.0)).map(|(number, _)| number).collect();
        for number in open {
            let attempt = super::attempt_of(number);
            match participant.ledger().record(attempt) {
                Some(Record::Prepared(_)) => continue,
                Some(Record::Committed(_)) => {}
                _ => self.ended(me, attempt, life)?,
            }
            self.facts.forget((OPEN, u64::from(me.0), number));
            self.facts.unmark(promise(me, attempt));
        }
        Ok(())
    }

    /// Checks the end of a promise whose attempt is not committed here (any more).
    fn ended(&mut self, me: ServerId, attempt: AttemptId, life: u64) -> Result<(), String> {
        let mark = *self.facts.mark(promise(me, attempt));
        let was_durable = mark & 1 == 1 || mark >> 1 == life;
        match self.decision(attempt) {
            Some(ABORTED) => Ok(()),
            // There would have been no commit without its vote.
            Some(_) => Err(format!("{me} abandoned {attempt}, which had been committed")),
            // The promise was lost before it was durable: perhaps the vote was never sent.
            None if !was_durable => Ok(()),
            None if self.may_be_aborted(attempt) => self.decided(attempt, ABORTED, me),
            None => Err(format!("{me} voted yes on {attempt} and then aborted it unilaterally")),
        }
    }

    /// Returns true if a server other than the one in doubt can have decided to abort: the
    /// coordinator, in a later life than that of the attempt, or a participant that renounced or
    /// heard that the attempt was over.
    fn may_be_aborted(&mut self, attempt: AttemptId) -> bool {
        let coordinator = self.servers.get(attempt.coordinator);
        let coordinator = coordinator.and_then(|server| server.as_coordinator());
        if coordinator.is_some_and(|coordinator| coordinator.log().get(attempt).is_some()) {
            return false;
        }
        *self.facts.mark(life_of(attempt.coordinator)) > u64::from(attempt.life.0)
            || *self.facts.mark(about("renounced", attempt)) == 1
            || *self.facts.mark(floor_of(attempt.coordinator)) > super::attempt_number(attempt)
    }
}

/// The attempts of a coordinator that are in its log or being voted on, by its number.
const UNFINISHED: &str = "unfinished";

/// Returns the key for the newest life of a coordinator that was seen.
fn life_of(coordinator: ServerId) -> FactKey {
    ("life", u64::from(coordinator.0), 0)
}

/// Returns the key for the highest floor of a coordinator that any participant knows.
fn floor_of(coordinator: ServerId) -> FactKey {
    ("floor", u64::from(coordinator.0), 0)
}

/// The kind of the facts about open promises, which are kept by participant.
const OPEN: &str = "open promise";

fn promise(me: ServerId, attempt: AttemptId) -> FactKey {
    ("promise", u64::from(me.0), super::attempt_number(attempt))
}

/// Checks that no two attempts have the same lock at one participant.
fn one_for_each_lock(me: ServerId, participant: &Participant) -> Result<(), String> {
    let ledger = participant.ledger();
    let mut of: BTreeMap<LockId, BTreeSet<AttemptId>> = BTreeMap::new();
    for (lock, hold) in ledger.holds() {
        of.entry(*lock).or_default().insert(hold.attempt);
    }
    for (attempt, prepared) in ledger.prepared() {
        for lock in prepared.tokens.keys() {
            of.entry(*lock).or_default().insert(attempt);
        }
    }
    match of.iter().find(|(_, attempts)| attempts.len() > 1) {
        None => Ok(()),
        Some((lock, attempts)) => {
            let names: Vec<String> = attempts.iter().map(ToString::to_string).collect();
            Err(format!("{me} granted {lock} to {} at once", names.join(" and ")))
        }
    }
}
