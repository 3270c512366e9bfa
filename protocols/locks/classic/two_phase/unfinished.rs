//! What must hold when no message is in flight, and none was lost.
//!
//! These conditions only read states. They call none of the nodes' decisions, which they check.

use super::TwoPhase;
use super::message::Preparation;
use super::participant::Participant;
use locklab_contract::contract::Servers;
use locklab_contract::id::{LockId, ServerId};

/// Describes the first condition that does not hold.
pub(super) fn work(servers: Servers<'_, TwoPhase>) -> Option<String> {
    servers.live().find_map(|(id, server)| {
        let participant = server.as_participant()?;
        in_doubt(id, participant, servers).or_else(|| in_queue(id, participant))
    })
}

/// A participant is in doubt only about an attempt that is undecided.
fn in_doubt(id: ServerId, of: &Participant, servers: Servers<'_, TwoPhase>) -> Option<String> {
    let (_, decided) = of.ledger().prepared().find(|(attempt, _)| {
        let coordinator = servers.get(attempt.coordinator).and_then(|it| it.as_coordinator());
        coordinator.is_some_and(|it| it.voting().all(|open| open != *attempt))
    })?;
    let owner = decided.preparation.request.owner;
    Some(format!("{id} is in doubt about a request of {owner} that is already decided"))
}

/// Each waiter is behind a prepared or committed attempt, or behind a waiter that is.
fn in_queue(id: ServerId, of: &Participant) -> Option<String> {
    let prepared = of.ledger().prepared().flat_map(|(_, attempt)| attempt.tokens.keys());
    let mut taken = Vec::from_iter(prepared.chain(of.ledger().holds().keys()));
    let mut unblocked = Vec::from_iter(of.waiting());
    let wants =
        |waiter: &Preparation, taken: &[&LockId]| waiter.locks.iter().any(|it| taken.contains(&it));
    while let Some(position) = unblocked.iter().position(|waiter| wants(waiter, &taken)) {
        taken.extend(&unblocked.remove(position).locks);
    }
    let owner = unblocked.first()?.request.owner;
    Some(format!("{id} keeps {owner} waiting for locks that are free"))
}
