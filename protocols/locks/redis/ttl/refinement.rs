//! The steps of the real server in the terms of its specification, `spec.smt2`.
//!
//! Each write is one step of the specification, which is checked for each lock that it concerns.

#[cfg(test)]
mod tests;

use super::Ttl;
use crate::common::keys::{Keys, KeysChange};
use crate::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisRequest, RedisValue};

use crate::common::{Redis, RedisTimer, StoreTimer, SyncPolicy};
use locklab_contract::contract::specification::{Abstraction, Formulas, Part, Step, Value};
use locklab_contract::prelude::*;
use locklab_contract::stable_hash::StableHasher;
use std::sync::LazyLock;

static RULES: LazyLock<Formulas> = LazyLock::new(|| Formulas::parse(include_str!("spec.smt2")));

const BEFORE: u64 = 0;
const AFTER: u64 = 1;
const NOBODY: u64 = 0;

/// Returns true for a lock with tokens, whose server syncs every write and executes every request.
pub(super) fn applies_to(lock: &Ttl) -> bool {
    let settings = &lock.settings;
    lock.semantics().fenced
        && settings.persist == SyncPolicy::Always
        && settings.reply_timeout.is_none()
        && !settings.leaks_holds()
}

/// Returns the first rule that a step breaks.
pub(crate) fn broken_rule(step: &Step<'_, Redis>) -> Option<&'static str> {
    step.broken_in_parts((step.before.keys().clone(), step.after.keys()), |part| {
        let granted = grants(part).map(|(lock, ..)| lock);
        let locks = BTreeSet::from_iter(granted.chain(part.change.map(KeysChange::lock)));
        let locks = if locks.is_empty() { BTreeSet::from([LockId::at(0)]) } else { locks };
        locks.into_iter().find_map(|lock| step.broken_rule(&RULES, &View { step, part, lock }))
    })
}

/// Returns the lock, the value and the token of each grant that is sent.
fn grants<'a>(part: &'a Part<'_, Redis>) -> impl Iterator<Item = (LockId, u64, u64)> + 'a {
    part.sent.iter().filter_map(|(_, message)| match message {
        RedisMessage::Reply(reply) if let RedisAnswer::Taken { token } = reply.answer => {
            Some((reply.lock, identify(reply.value), token.unwrap_or_default().0))
        }
        _ => None,
    })
}

fn identify(value: RedisValue) -> u64 {
    StableHasher::hash_of(&value).max(NOBODY + 1)
}

struct View<'a> {
    step: &'a Step<'a, Redis>,
    part: &'a Part<'a, Redis>,
    lock: LockId,
}

impl View<'_> {
    fn keys(&self, state: u64) -> &Keys {
        if state == BEFORE { self.part.before } else { self.part.after }
    }

    /// The request that is executed. One that needs the wall clock has arrived a step earlier.
    fn request(&self) -> Option<&RedisRequest> {
        let request = match self.step.input {
            Input::Message { body: RedisMessage::Request(request), .. } => Some(request),
            Input::Clock(..) => self.step.before.pending_request(),
            _ => None,
        };
        request.filter(|request| request.lock == self.lock)
    }

    fn input(&self) -> &'static str {
        let is_deleted = self.part.after.get(self.lock).is_none();
        match (self.step.input, self.request().map(|request| request.command)) {
            (Input::Fired(RedisTimer::Store(StoreTimer::Expire(lock, _))), _)
                if *lock == self.lock =>
            {
                "expiry"
            }
            // A reading of the clock can end a lease, before any request is executed.
            (Input::Clock(..), _) if is_deleted && self.part.is_first => "expiry",
            (_, Some(RedisCommand::SetNxPx { .. })) => "acquire",
            (_, Some(RedisCommand::DelIfMine)) => "release",
            (_, Some(RedisCommand::Del)) => "delete",
            _ => "other",
        }
    }
}

impl Abstraction for View<'_> {
    fn members(&self, sort: &str) -> Vec<u64> {
        let grants = grants(self.part);
        grants.map(|(_, value, token)| if sort == "Value" { value } else { token }).collect()
    }

    fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        let Self { step, part, lock } = *self;
        let key = |state| self.keys(state).get(lock);
        match (function, arguments) {
            ("before", []) => BEFORE.into(),
            ("after", []) => AFTER.into(),
            ("nobody", []) => NOBODY.into(),
            ("input", []) => self.input().into(),
            ("sender", []) => self.request().map_or(NOBODY, |it| identify(it.value)).into(),
            ("synced", []) => {
                (part.is_synced || part.change.is_none() && !step.is_restart()).into()
            }
            ("holder", &[state]) => key(state).map_or(NOBODY, |key| identify(key.value)).into(),
            ("token", &[state]) => {
                key(state).and_then(|key| key.token).unwrap_or_default().0.into()
            }
            ("counter", &[state]) => self.keys(state).last_token().0.into(),
            ("grants", &[_, value, token]) => {
                grants(part).any(|it| it == (lock, value, token)).into()
            }
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}
