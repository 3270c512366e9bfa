//! The checks, from the plainest to the subtlest.

use super::dialogue::{AdapterUnderTest, TestEnvironment};
use super::outcome::Outcome;
use crate::hosts::real_libraries::line_protocol::{
    AdapterOperation, AdapterResult, ReleaseOutcome,
};
use crate::hosts::supervision::clocks::Epoch;
use std::time::Duration;

/// A check. It may be made several times, and begins anew each time.
pub(super) type Check = fn(&mut TestEnvironment<'_>) -> Outcome;

/// All checks, each with what it is about.
pub(super) const ALL: &[(&str, Check)] = &[
    ("it gets ready, and says what it is", |env| whole(says_what_it_is(env))),
    ("a free lock is granted, held and given back", |env| whole(grants(env))),
    ("tokens are there if it says so, and grow", |env| whole(tokens(env))),
    ("a second client waits as long as it is told, and is refused", |env| whole(refuses(env))),
    ("two locks are two", |env| whole(two_locks(env))),
    ("a holder gets its lock again if it says so, and only then", |env| whole(reentrant(env))),
    ("a client that waits gets the lock when it is given back", |env| whole(hands_over(env))),
    ("an acquire that was refused for certain never takes effect", |env| whole(no_late_grant(env))),
    ("the lock of a dead client comes free, and not too soon", |env| whole(frees(env))),
    ("it renews if it says so, and only then", |env| whole(renews(env))),
    ("a lock that is gone is not said to be held", |env| whole(notices(env))),
    ("the release of a lock that another client has is not `done`", |env| whole(late_release(env))),
    ("a resource of its own is read and written", |env| whole(resource(env))),
    ("it ends when nobody asks any more", |env| whole(ends(env))),
];

fn whole(outcome: Result<Outcome, Outcome>) -> Outcome {
    outcome.unwrap_or_else(|outcome| outcome)
}

fn failed(why: impl Into<String>) -> Result<Outcome, Outcome> {
    Ok(Outcome::Failed(why.into()))
}

fn says_what_it_is(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    env.adapter()?;
    let about = &env.abilities;
    if about.name.is_empty() || about.version.is_empty() {
        return failed("`ready` has no `name` or no `version` of the library");
    }
    Ok(Outcome::Passed)
}

fn grants(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut adapter = env.adapter()?;
    let (granted, _) = env.acquire(&mut adapter, env.lease * 2, true)?;
    if let AdapterResult::Granted { valid_ms: Some(valid), .. } = granted {
        let (valid, lease) = (Duration::from_millis(valid), env.lease);
        if valid > lease * 11 / 10 || valid < lease / 20 {
            return failed(format!(
                "`valid_ms` says {valid:?} of a lease of {lease:?}; it is to be in milliseconds"
            ));
        }
    }
    if !adapter.says_held()? {
        return failed("`check` does not say `held` right after the grant");
    }
    let outcome = adapter.releases()?;
    if adapter.lost {
        return failed(
            "it said `lost` of a lock that it had just got, and that nobody took from it",
        );
    }
    match outcome {
        // Some libraries do not say what their release did.
        ReleaseOutcome::Done | ReleaseOutcome::Unknown => Ok(Outcome::Passed),
        ReleaseOutcome::Failed => {
            failed("the release of a lock that is held was `failed`, not `done`")
        }
    }
}

/// One client tries to overtake another so many times: on a busy machine the other may not have asked yet when it is stopped.
const OVERTAKES: u32 = 4;

fn tokens(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    for _ in 0..2 {
        let mut adapter = env.holder()?;
        adapter.releases()?;
    }
    if env.abilities.tokens {
        let (mut waiter, mut holder) = (env.adapter()?, env.adapter()?);
        for _ in 0..OVERTAKES {
            if !overtake(env, &mut waiter, &mut holder)? {
                break;
            }
        }
    }
    let all = &env.tokens;
    if !env.abilities.tokens {
        return match all.iter().flatten().next() {
            None => Ok(Outcome::Skipped("its grants carry no tokens".to_owned())),
            Some(_) => failed("grants carry a `token`, but `ready` does not say `tokens`"),
        };
    }
    let known: Vec<u64> = all.iter().flatten().copied().collect();
    if known.len() < all.len() {
        return failed("`ready` says `tokens`, but a grant came without one");
    }
    if known.windows(2).any(|pair| pair[0] >= pair[1]) {
        return failed(format!("the tokens of one grant after the other do not grow: {known:?}"));
    }
    Ok(Outcome::Passed)
}

/// Lets a client have the lock before one that asked earlier, where there is no line. A token that was drawn with the request,
/// and not with the grant, is too small then. Returns false if the waiter did not get the lock: its request may still be open.
fn overtake(
    env: &mut TestEnvironment<'_>,
    waiter: &mut AdapterUnderTest,
    holder: &mut AdapterUnderTest,
) -> Result<bool, Outcome> {
    env.acquire(holder, env.lease * 4, true)?;
    let wait_ms = u64::try_from(env.lease.as_millis()).unwrap_or(u64::MAX) * 3;
    waiter.begin(AdapterOperation::Acquire { lock: waiter.lock.clone(), wait_ms });
    std::thread::sleep(env.lease / 10);
    waiter.process.control.stop();
    holder.releases()?;
    if let (AdapterResult::Granted { .. }, _) = env.acquire(holder, env.lease / 10, false)? {
        holder.releases()?;
    }
    waiter.process.control.go_on();
    if let Some((AdapterResult::Granted { token, .. }, _)) = waiter.answer(env.lease * 4)? {
        env.tokens.push(token);
        waiter.releases()?;
        return Ok(true);
    }
    Ok(false)
}

fn refuses(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let wait = env.lease / 2;
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    let (result, time) = env.acquire(&mut second, wait, false)?;
    if let AdapterResult::Granted { .. } = result {
        if env.abilities.leases && time > env.lease * 9 / 10 {
            return failed(format!(
                "asked to wait for {wait:?}, it waited for {time:?}, until the lease of the other client was over; \
                 `wait_ms` is in milliseconds"
            ));
        }
        let unit =
            if env.abilities.leases { "; is the lease given in the right unit?" } else { "" };
        return failed(format!("two clients have the lock, {time:?} after the first grant{unit}"));
    }
    holder.releases()?;
    if time < wait / 4 {
        return failed(format!(
            "asked to wait for {wait:?}, it gave up after {time:?}; `wait_ms` is in milliseconds"
        ));
    }
    if time > wait * 3 + Duration::from_secs(1) {
        return failed(format!(
            "asked to wait for {wait:?}, it waited for {time:?}; `wait_ms` is in milliseconds"
        ));
    }
    Ok(Outcome::Passed)
}

fn two_locks(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    let wait_ms = u64::try_from(env.lease.as_millis()).unwrap_or(u64::MAX) / 4;
    let lock = second.other_lock.clone();
    let asks = AdapterOperation::Acquire { lock: lock.clone(), wait_ms };
    let (result, _) = second.ask(asks, env.lease * 4)?;
    holder.releases()?;
    if !matches!(result, AdapterResult::Granted { .. }) {
        return failed(format!(
            "one client has {}, and another one did not get {lock}; is the name of the lock used?",
            holder.lock
        ));
    }
    second.ask(AdapterOperation::Release { lock }, env.lease * 4)?;
    Ok(Outcome::Passed)
}

fn reentrant(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    let (again, _) = env.acquire(&mut holder, env.lease / 5, false)?;
    let is_granted = matches!(again, AdapterResult::Granted { .. });
    if is_granted {
        holder.releases()?;
        let (other, _) = env.acquire(&mut second, env.lease / 10, false)?;
        if env.abilities.reentrant && matches!(other, AdapterResult::Granted { .. }) {
            return failed("a holder took its lock twice, and the first release freed it");
        }
    }
    holder.releases()?;
    match (env.abilities.reentrant, is_granted) {
        (false, true) => {
            failed("a client was granted the lock that it has; if it may, `ready` says `reentrant`")
        }
        (true, false) => failed("`ready` says `reentrant`, but a holder was refused its own lock"),
        _ => Ok(Outcome::Passed),
    }
}

fn hands_over(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    let wait_ms = u64::try_from(env.lease.as_millis()).unwrap_or(u64::MAX) * 3;
    second.begin(AdapterOperation::Acquire { lock: second.lock.clone(), wait_ms });
    std::thread::sleep(env.lease / 10);
    holder.releases()?;
    let given_back = Epoch::now();
    let answer = second.answer(env.lease * 4)?;
    let took = given_back.elapsed();
    match answer {
        Some((AdapterResult::Granted { token, .. }, _)) => {
            env.tokens.push(token);
            second.releases()?;
            if env.abilities.leases && took > env.lease * 3 / 4 {
                return failed(format!(
                    "the lock was given back, and the next client got it {took:?} later, when the lease was \
                     over; does `release` do anything?"
                ));
            }
            Ok(Outcome::Passed)
        }
        _ => failed("the lock was given back, and a client that waited for it did not get it"),
    }
}

fn no_late_grant(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let (mut second, mut third) = (env.adapter()?, env.adapter()?);
    let mut holder = env.holder()?;
    let (result, _) = env.acquire(&mut second, env.lease / 5, false)?;
    holder.releases()?;
    if !matches!(result, AdapterResult::Refused { definite: true, .. }) {
        return Ok(Outcome::Skipped("its refusals are not `definite`".to_owned()));
    }
    let (result, _) = env.acquire(&mut third, env.lease / 3, false)?;
    if !matches!(result, AdapterResult::Granted { .. }) {
        return failed(
            "an acquire was refused with `definite`, and took the lock when it came free; if it may do that, \
             `definite` is false",
        );
    }
    third.releases()?;
    Ok(Outcome::Passed)
}

fn frees(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    // One that had the lock before, and lives on: it must leave it alone.
    let mut earlier = env.holder()?;
    earlier.releases()?;
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    holder.process.control.kill();
    let died = Epoch::now();
    let (lease, renews) = (env.lease, env.abilities.renews);
    let (result, _) = env.acquire(&mut second, lease * 5, false)?;
    let took = died.elapsed();
    if !matches!(result, AdapterResult::Granted { .. }) && took < lease {
        return failed(format!("asked to wait for {:?}, it gave up after {took:?}", lease * 5));
    }
    if !matches!(result, AdapterResult::Granted { .. }) {
        return failed(format!(
            "a client died with the lock, and nobody got it for {took:?}, with a lease of {lease:?}; is the \
             lease given in the right unit?"
        ));
    }
    second.releases()?;
    if env.abilities.leases && !renews && took > lease * 17 / 10 + Duration::from_millis(100) {
        return failed(format!(
            "a client died with the lock, and the next one got it after {took:?}, though the lease is {lease:?}"
        ));
    }
    if env.abilities.leases && took < lease / if renews { 10 } else { 3 } {
        return failed(format!(
            "a client died with the lock, and the next one got it after {took:?}, with a lease of {lease:?}; \
             is the lease given in the right unit?"
        ));
    }
    Ok(Outcome::Passed)
}

fn renews(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    if !env.abilities.leases {
        return Ok(Outcome::Skipped("it has no lease".to_owned()));
    }
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    let (result, _) = env.acquire(&mut second, env.lease * 5 / 2, false)?;
    let is_granted = matches!(result, AdapterResult::Granted { .. });
    let still_held = !is_granted && holder.says_held()?;
    holder.releases()?;
    if is_granted {
        second.releases()?;
    }
    match (env.abilities.renews, is_granted) {
        (true, true) => {
            failed("`ready` says `renews`, but the lock of a client that works went to another")
        }
        (true, false) if !still_held => {
            failed("it renews its lease, but `check` does not say `held`")
        }
        (false, false) => failed(
            "nobody got the lock for two and a half leases while its holder worked; if the library renews, \
             `ready` says `renews`",
        ),
        _ => Ok(Outcome::Passed),
    }
}

/// Takes the lock away from its holder, and returns it with the next one.
fn robbed(env: &mut TestEnvironment<'_>) -> Result<(AdapterUnderTest, AdapterUnderTest), Outcome> {
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    holder.process.control.stop();
    if !env.abilities.leases {
        env.reset(&holder);
    }
    let taken = env.acquire(&mut second, env.lease * 4, false);
    holder.process.control.go_on();
    match taken? {
        (AdapterResult::Granted { .. }, _) => Ok((holder, second)),
        _ => Err(Outcome::Failed(
            "the holder stood still for four leases, and nobody else got the lock".to_owned(),
        )),
    }
}

fn notices(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let (mut holder, mut second) = robbed(env)?;
    // It may need a moment to hear of it, as every client of the library does.
    std::thread::sleep(env.lease / 2);
    let says_held = holder.says_held()?;
    if says_held && !holder.lost {
        return failed(
            "the lock went to another client while its holder stood still, and `check` still says `held`, nor \
             was there a `lost`; ask the library, or the server, whether the lock is held",
        );
    }
    let before = second.says_held()?;
    holder.releases()?;
    let still = second.says_held()?;
    second.releases()?;
    if before && !still {
        return failed(
            "a client that had lost the lock gave it back, and so took it from the next one",
        );
    }
    Ok(Outcome::Passed)
}

fn late_release(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let (mut holder, mut second) = robbed(env)?;
    let outcome = holder.releases()?;
    second.releases()?;
    if outcome == ReleaseOutcome::Done && !holder.lost {
        return failed(
            "it was: either the lock deletes without comparing the owner, and so frees what another client holds, or \
             the adapter must say `failed` if the lock was not held any more, and `unknown` if nobody can tell",
        );
    }
    Ok(Outcome::Passed)
}

fn resource(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    if !env.abilities.resource {
        return Ok(Outcome::Skipped("it has none, and the host's is used".to_owned()));
    }
    let mut adapter = env.holder()?;
    let patience = env.lease * 4;
    let lock = adapter.lock.clone();
    let mut ask = |operation: AdapterOperation| {
        let name = operation.name();
        match adapter.ask(operation, patience)?.0 {
            AdapterResult::Value { version } | AdapterResult::Written { version } => Ok(version),
            other => Err(Outcome::Failed(format!(
                "{} is no answer to `{name}` of a client that holds the lock",
                serde_json::to_string(&other).unwrap_or_default()
            ))),
        }
    };
    let read = || AdapterOperation::Read { lock: lock.clone() };
    let first = ask(read())?;
    let written = ask(AdapterOperation::Write { lock: lock.clone(), based_on: first })?;
    let second = ask(read())?;
    adapter.releases()?;
    if (written, second) != (first + 1, first + 1) {
        return failed(format!(
            "version {first} was read and written, and then it is {written} and {second}: each write counts one"
        ));
    }
    Ok(Outcome::Passed)
}

fn ends(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut adapter = env.adapter()?;
    adapter.process.asks_no_more();
    let begun = Epoch::now();
    while begun.elapsed() < crate::hosts::real_libraries::adapter_process::ENDS_WITHIN {
        if adapter.process.control.is_over() {
            return Ok(Outcome::Passed);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    failed("its standard input ended, and it did not: it would be left behind")
}
