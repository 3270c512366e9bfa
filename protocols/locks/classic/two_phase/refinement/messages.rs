//! The real messages in the terms of the specification.
//!
//! A "no" vote, a wound or a cancellation only causes an abort, which needs no cause there. A grant
//! to a client announces a commit, like the decision that a participant gets.

use super::token_of;
use crate::two_phase::coordinator::CommitStage;
use crate::two_phase::effects::{ParticipantTimer, ServerChange, ServerTimer};
use crate::two_phase::ledger::LedgerChange;
use crate::two_phase::message::{
    AttemptId, Decision, ParticipantVote, Preparation, TwoPhaseMessage,
};
use crate::two_phase::{TwoPhaseServer, attempt_number};
use locklab_contract::contract::Input;
use locklab_contract::contract::specification::{Part, Step, Value};
use locklab_contract::id::{LockId, NodeId};

#[derive(Clone, Copy)]
pub(super) struct Message {
    kind: &'static str,
    /// The sender of the input, or the receiver of a message that is sent; 0 for a client.
    peer: u64,
    attempt: u64,
    token: u64,
    pub(super) floor: Option<u64>,
}

const NONE: Message = Message { kind: "none", peer: 0, attempt: 0, token: 0, floor: None };

/// Returns the input of a part, and then the messages that it sends.
pub(super) fn of(
    step: &Step<'_, TwoPhaseServer>,
    part: &Part<'_, TwoPhaseServer>,
    lock: LockId,
) -> Vec<Message> {
    let sent = part.sent.iter().filter_map(|(to, message)| match message {
        TwoPhaseMessage::Granted { request, tokens, .. } => {
            let mut commits = part.after.log.commits().iter();
            let logged = commits.find(|(_, it)| (it.request, &it.tokens) == (*request, tokens));
            let stage = step.before.as_coordinator().and_then(|it| it.requests.get(*request));
            let is_repeated =
                matches!(stage, Some(CommitStage::Granted { tokens: sent, .. }) if sent == tokens);
            let attempt = logged.map_or(0, |(attempt, _)| attempt_number(*attempt));
            let token = token_of(lock, Some(tokens));
            (!is_repeated).then_some(Message { kind: "commit", attempt, token, ..NONE })
        }
        _ => between_servers(*to, message, lock),
    });
    [input(step, part, lock).unwrap_or(NONE)].into_iter().chain(sent).collect()
}

fn input(
    step: &Step<'_, TwoPhaseServer>,
    part: &Part<'_, TwoPhaseServer>,
    lock: LockId,
) -> Option<Message> {
    // A request that has waited in the queue is a message that arrives late.
    if let Some(ServerChange::Participant(LedgerChange::Prepare(prepared))) = part.change
        && step.before.as_participant()?.waiting().contains(&prepared.preparation)
    {
        return Some(prepare(&prepared.preparation));
    }
    // So is a release that has waited for the commit.
    if let Some(ServerChange::Participant(LedgerChange::Free(freed))) = part.change
        && *freed == lock
        && let Some(hold) = part.before.ledger.holds().get(freed)
        && step.before.as_participant()?.early_releases.contains(&(hold.attempt, lock))
    {
        return Some(Message { kind: "release", attempt: attempt_number(hold.attempt), ..NONE });
    }
    match step.input {
        Input::Started(life) if part.is_first => {
            let first = |it: AttemptId| attempt_number(AttemptId { life: *life, number: 0, ..it });
            let attempt = step.before.as_coordinator().map_or(0, |it| first(it.last()));
            Some(Message { kind: "start", attempt, ..NONE })
        }
        Input::Fired(ServerTimer::Participant(ParticipantTimer::Lease(of, _))) if *of == lock => {
            Some(Message { kind: "expiry", ..NONE })
        }
        Input::Message { body: TwoPhaseMessage::Release { request, lock: of }, .. } => {
            let hold = part.before.ledger.holds().get(of);
            let hold = hold.filter(|hold| *of == lock && hold.request == *request)?;
            Some(Message { kind: "release", attempt: attempt_number(hold.attempt), ..NONE })
        }
        Input::Message { from, body } => between_servers(*from, body, lock),
        _ => None,
    }
}

fn prepare(preparation: &Preparation) -> Message {
    let floor = Some(attempt_number(preparation.floor));
    Message { kind: "prepare", attempt: attempt_number(preparation.attempt), floor, ..NONE }
}

fn between_servers(peer: NodeId, message: &TwoPhaseMessage, lock: LockId) -> Option<Message> {
    let NodeId::Server(peer) = peer else { return None };
    let (kind, attempt, tokens) = match message {
        TwoPhaseMessage::Prepare(preparation) => return Some(prepare(preparation)),
        TwoPhaseMessage::Vote(id, ParticipantVote::Yes(tokens)) => ("yes", id, Some(tokens)),
        TwoPhaseMessage::Decide(id, Decision::Commit(tokens)) => ("commit", id, Some(tokens)),
        TwoPhaseMessage::Decide(id, Decision::Abort) => ("abort", id, None),
        TwoPhaseMessage::Acknowledge(id) => ("ack", id, None),
        TwoPhaseMessage::Inquire(id) => ("inquire", id, None),
        _ => return None,
    };
    let (peer, attempt, token) = (peer.0.into(), attempt_number(*attempt), token_of(lock, tokens));
    Some(Message { kind, peer, attempt, token, floor: None })
}

impl Message {
    pub(super) fn apply(&self, function: &str) -> Value {
        match function {
            "kind" => self.kind.into(),
            "from" | "to" => self.peer.into(),
            "attempt" => self.attempt.into(),
            "token-of" => self.token.into(),
            "floor" => self.floor.into(),
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}
