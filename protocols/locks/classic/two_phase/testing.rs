//! Requests and attempts for tests, and the messages of nodes as text.

use super::message::{Age, AttemptId, Preparation, Tokens, TwoPhaseMessage, TwoPhaseRequest};
use locklab_contract::contract::{Effect, EffectList, Event};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, ServerId, Token};

/// Returns an attempt of the first coordinator in its first incarnation.
pub(super) fn attempt(number: u32) -> AttemptId {
    AttemptId { coordinator: ServerId(1), life: Incarnation(1), number }
}

/// Returns a request of this client in its first incarnation.
pub(super) fn request(client: u32, number: u32) -> TwoPhaseRequest {
    TwoPhaseRequest { owner: Owner::first(ClientId(client)), number }
}

/// Returns the token 7 for the first lock.
pub(super) fn tokens() -> Tokens {
    Tokens::from([(LockId(1), Token(7))])
}

/// Returns an attempt to get the first lock for this client, whose claim has this age.
pub(super) fn preparation(number: u32, client: u32, age: u64) -> Preparation {
    let request = request(client, number);
    Preparation {
        attempt: attempt(number),
        request,
        age: Age { count: age, owner: request.owner },
        locks: vec![LockId(1)],
        floor: attempt(1),
    }
}

/// Returns the messages among these effects, with their receivers, and the lock events, in order.
pub(super) fn words<T, C>(fx: &EffectList<TwoPhaseMessage, T, C>) -> Vec<String> {
    let words = fx.as_slice().iter().filter_map(|effect| match effect {
        Effect::Send { to, body } => Some(format!("to {to}: {body}")),
        Effect::Notify(Event::Lock(event)) => Some(format!("{event:?}")),
        _ => None,
    });
    words.collect()
}
