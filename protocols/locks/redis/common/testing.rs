//! The messages, claims and settings of the locks on Redis-like servers, for tests.

use super::message::RedisMessage;
use super::{Claim, Phase, RedisSettings, SyncPolicy};
use locklab_conformance::or_nothing;
use locklab_contract::contract::{Clock, Effect, EffectList, Event};
use locklab_contract::id::LockId;
use std::time::Duration;

/// Returns the messages and the lock events among these effects, in order: requests in the words of
/// Redis, answers and events as their debug text.
pub(crate) fn words<T, C>(fx: &EffectList<RedisMessage, T, C>) -> Vec<String> {
    let words = fx.as_slice().iter().filter_map(|effect| match effect {
        Effect::Send { body: RedisMessage::Request(request), .. } => Some(request.to_string()),
        Effect::Send { body: RedisMessage::Reply(reply), .. } => {
            Some(format!("{:?}", reply.answer))
        }
        Effect::Notify(Event::Lock(event)) => Some(format!("{event:?}")),
        _ => None,
    });
    words.collect()
}

/// Describes the claims of a client, in a line.
pub(crate) fn show_claims<'a>(claims: impl Iterator<Item = (LockId, &'a Claim)>) -> String {
    let claims = claims.map(|(lock, claim)| match claim.phase {
        Phase::Asking => format!("asks for {lock}"),
        Phase::Waiting => format!("waits to ask for {lock}"),
        Phase::Held(Some(token)) => format!("holds {lock}, token {token}"),
        Phase::Held(None) => format!("holds {lock}"),
        Phase::Releasing => format!("gives {lock} back"),
    });
    or_nothing(claims.collect())
}

/// Returns settings on which the promises of a lock depend, each with a name for the difference.
pub(crate) fn variants(usual: RedisSettings) -> [(&'static str, RedisSettings); 4] {
    let quick = RedisSettings {
        lease: Duration::from_secs(1),
        drift_percent: 7,
        acquire_timeout: Duration::from_millis(300),
        request_timeout: Duration::from_millis(90),
        ..usual
    };
    let careless = RedisSettings {
        drift_percent: 0,
        persist: SyncPolicy::Never,
        expiry: Clock::Wall,
        lock_delay: Duration::from_secs(2),
        ..usual
    };
    let every_second = RedisSettings { persist: SyncPolicy::EverySecond, ..usual };
    [
        ("", usual),
        (", quick", quick),
        (", careless", careless),
        (", synced every second", every_second),
    ]
}
