//! The steps of the real servers in the terms of their specification, `spec.smt2`.
//!
//! Each write is one step of the specification, which is checked for each lock that the server
//! knows of. This only reads states and messages, and calls none of the servers' decisions.

mod messages;
#[cfg(test)]
mod tests;

use super::coordinator::{Coordinator, VotingRound};
use super::ledger::Record;
use super::message::{AttemptId, Tokens};
use super::server::{ServerDisk, TwoPhaseServer};
use super::settings::TwoPhaseSettings;
use super::{attempt_number, attempt_of};
use locklab_contract::contract::Input;
use locklab_contract::contract::specification::{Abstraction, Formulas, Part, Step, Value};
use locklab_contract::id::{LockId, ServerId};
use messages::Message;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

static RULES: LazyLock<Formulas> = LazyLock::new(|| Formulas::parse(include_str!("spec.smt2")));

// A state has the same number as its disk. The messages that are sent follow the input.
const BEFORE: u64 = 0;
const AFTER: u64 = 1;
const INPUT: u64 = 2;

/// Returns the first rule that a step breaks.
pub(super) fn broken_rule(step: &Step<'_, TwoPhaseServer>) -> Option<&'static str> {
    step.broken_in_parts((persistent(step.before), &persistent(step.after)), |part| {
        // A coordinator's volatile state changes with the first part.
        let before = if part.is_first { step.before } else { step.after };
        let coordinators = [before, step.after].map(TwoPhaseServer::as_coordinator);
        if is_stutter(step, part, coordinators) {
            return None;
        }
        let sets = lock_sets(part, coordinators);
        let holds = part.before.ledger.holds().keys().chain(part.after.ledger.holds().keys());
        let locks = sets.values().flatten().chain(holds).copied().chain([LockId::at(0)]);
        BTreeSet::from_iter(locks).into_iter().find_map(|lock| {
            let messages = messages::of(step, part, lock);
            let attempts = attempts(part, &sets, &messages);
            let ((settings, id), sets) = (step.after.identity(), &sets);
            let view = View { settings, id, part, coordinators, sets, attempts, messages, lock };
            step.broken_rule(&RULES, &view)
        })
    })
}

/// Returns true if a part changes and sends nothing that the specification mentions, as a renewal does.
fn is_stutter(
    step: &Step<'_, TwoPhaseServer>,
    part: &Part<'_, TwoPhaseServer>,
    coordinators: [Option<&Coordinator>; 2],
) -> bool {
    let [old, new] =
        coordinators.map(|it| it.map(|it| (it.last(), &it.voting, &it.unacknowledged)));
    part.change.is_none()
        && !matches!(step.input, Input::Started(_))
        && old == new
        && messages::of(step, part, LockId::at(0)).len() == 1
}

/// Returns true if a new server has the persistent state of this disk, and no other knowledge.
pub(super) fn is_recovered(server: &TwoPhaseServer, disk: &ServerDisk) -> bool {
    match server {
        TwoPhaseServer::Participant(participant) => *participant.ledger() == disk.ledger,
        TwoPhaseServer::Coordinator(coordinator) => {
            let commits = disk.log.commits().iter();
            let guards = commits.map(|(id, it)| (*id, server.identity().0.guards_of(&it.locks())));
            *coordinator.log() == disk.log
                && coordinator.voting.is_empty()
                && coordinator.unacknowledged == guards.collect()
        }
    }
}

fn persistent(server: &TwoPhaseServer) -> ServerDisk {
    ServerDisk {
        log: server.as_coordinator().map(|it| it.log().clone()).unwrap_or_default(),
        ledger: server.as_participant().map(|it| it.ledger().clone()).unwrap_or_default(),
    }
}

/// Returns the locks of each attempt that the server has a record of.
fn lock_sets(
    part: &Part<'_, TwoPhaseServer>,
    coordinators: [Option<&Coordinator>; 2],
) -> BTreeMap<AttemptId, Vec<LockId>> {
    let rounds = coordinators.into_iter().flatten().flat_map(|it| &it.voting);
    let mut sets = BTreeMap::from_iter(rounds.map(|(id, round)| (*id, round.locks.clone())));
    for disk in [part.before, part.after] {
        sets.extend(disk.log.commits().iter().map(|(id, commit)| (*id, commit.locks())));
        sets.extend(disk.ledger.records().iter().filter_map(|(id, record)| match record {
            Record::Prepared(prepared) => Some((*id, prepared.preparation.locks.clone())),
            Record::Committed(tokens) => Some((*id, tokens.keys().copied().collect())),
            Record::Renounced => None,
        }));
    }
    sets
}

/// Returns the attempts that the server has a record of, and the last one below each floor.
fn attempts(
    part: &Part<'_, TwoPhaseServer>,
    sets: &BTreeMap<AttemptId, Vec<LockId>>,
    messages: &[Message],
) -> Vec<u64> {
    let mut all = Vec::from_iter(sets.keys().copied().map(attempt_number));
    all.extend(messages.iter().filter_map(|message| message.floor?.checked_sub(1)));
    for ledger in [&part.before.ledger, &part.after.ledger] {
        all.extend(ledger.records().keys().copied().map(attempt_number));
        all.extend(ledger.holds().values().map(|hold| attempt_number(hold.attempt)));
        all.extend(ledger.floors().values().map(|floor| attempt_number(*floor) - 1));
    }
    all.sort_unstable();
    all.dedup();
    all
}

fn token_of(lock: LockId, tokens: Option<&Tokens>) -> u64 {
    tokens.and_then(|tokens| tokens.get(&lock)).map_or(0, |token| token.0)
}

struct View<'a> {
    settings: &'a TwoPhaseSettings,
    id: ServerId,
    part: &'a Part<'a, TwoPhaseServer>,
    coordinators: [Option<&'a Coordinator>; 2],
    sets: &'a BTreeMap<AttemptId, Vec<LockId>>,
    attempts: Vec<u64>,
    messages: Vec<Message>,
    lock: LockId,
}

impl View<'_> {
    fn takes_part(&self, server: ServerId, attempt: AttemptId) -> Option<bool> {
        Some(self.sets.get(&attempt)?.iter().any(|lock| self.settings.is_guard(server, *lock)))
    }

    fn of_state(&self, state: u64, function: &str, arguments: &[u64]) -> Value {
        let ServerDisk { log, ledger } = [self.part.before, self.part.after][state as usize];
        let coordinator = self.coordinators[state as usize];
        let attempt = attempt_of(arguments.first().copied().unwrap_or_default());
        let server = ServerId(arguments.get(1).copied().unwrap_or_default() as u32);
        let round = || -> Option<&VotingRound> { coordinator?.voting.get(&attempt) };
        let vote = || round()?.yes.get(&server);
        match function {
            "data" => state.into(),
            "logged" => log.get(attempt).is_some().into(),
            "prepared" => matches!(ledger.record(attempt), Some(Record::Prepared(_))).into(),
            "committed" => matches!(ledger.record(attempt), Some(Record::Committed(_))).into(),
            "renounced" => matches!(ledger.record(attempt), Some(Record::Renounced)).into(),
            "token" => {
                let tokens = match ledger.record(attempt) {
                    Some(Record::Prepared(prepared)) => Some(&prepared.tokens),
                    Some(Record::Committed(tokens)) => Some(tokens),
                    _ => log.get(attempt).map(|commit| &commit.tokens),
                };
                token_of(self.lock, tokens).into()
            }
            "is-over" => {
                ledger.floors().get(&attempt.coordinator).is_some_and(|it| attempt < *it).into()
            }
            "holds" => {
                ledger.holds().get(&self.lock).is_some_and(|it| it.attempt == attempt).into()
            }
            "counter" => token_of(self.lock, Some(&ledger.tokens)).into(),
            "latest" => coordinator.map_or(0, |it| attempt_number(it.last())).into(),
            "voting" => round().is_some().into(),
            "has-yes" => vote().is_some().into(),
            "offer" => token_of(self.lock, vote()).into(),
            "has-ack" => {
                let missing = coordinator.and_then(|it| it.unacknowledged.get(&attempt));
                missing.is_none_or(|missing| !missing.contains(&server)).into()
            }
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}

impl Abstraction for View<'_> {
    fn members(&self, sort: &str) -> Vec<u64> {
        match sort {
            "Server" => {
                (1..=(self.settings.coordinators + self.settings.participants) as u64).collect()
            }
            "Message" => (INPUT + 1..INPUT + self.messages.len() as u64).collect(),
            _ => self.attempts.clone(),
        }
    }

    fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        let server = |number: u64| ServerId(number as u32);
        match (function, arguments) {
            ("before", []) => BEFORE.into(),
            ("after", []) => AFTER.into(),
            ("input", []) => INPUT.into(),
            ("self", []) => u64::from(self.id.0).into(),
            ("synced", []) => self.part.is_synced.into(),
            ("guards", &[id]) => self.settings.is_guard(server(id), self.lock).into(),
            ("coordinator", &[attempt]) => u64::from(attempt_of(attempt).coordinator.0).into(),
            ("wants", &[attempt]) => {
                let attempt = attempt_of(attempt);
                let hold = self.part.before.ledger.holds().get(&self.lock);
                let is_held = hold.is_some_and(|hold| hold.attempt == attempt).then_some(true);
                is_held.or(self.sets.get(&attempt).map(|it| it.contains(&self.lock))).into()
            }
            ("takes-part", &[id, attempt]) => {
                self.takes_part(server(id), attempt_of(attempt)).into()
            }
            ("sends", &[_, message]) => (message > INPUT).into(),
            (_, &[state @ (BEFORE | AFTER), ref rest @ ..]) => self.of_state(state, function, rest),
            (_, [message]) => self.messages[(message - INPUT) as usize].apply(function),
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}
