//! The checks, simplest first.

use super::dialogue::{AdapterUnderTest, TestEnvironment};
use super::outcome::Outcome;
use crate::line_protocol::{AdapterOperation, AdapterResult, ReleaseOutcome};
use crate::supervision::clocks::Epoch;
use std::time::Duration;

/// A check. It may be repeated, with new locks each time.
pub(super) type Check = fn(&mut TestEnvironment<'_>) -> Outcome;

/// All checks, each with its name.
pub(super) const ALL: &[(&str, Check)] = &[
    ("it starts, and names its library", |env| whole(names_its_library(env))),
    ("a free lock is granted, held and released", |env| whole(grants(env))),
    ("tokens are present as declared, and increase", |env| whole(tokens(env))),
    ("a second client waits as long as it is told, and is refused", |env| whole(refuses(env))),
    ("different locks are independent", |env| whole(two_locks(env))),
    ("the lock is reentrant if and only if declared", |env| whole(reentrant(env))),
    ("a waiter is granted the lock after a release", |env| whole(hands_over(env))),
    ("a definite refusal never takes effect", |env| whole(no_late_grant(env))),
    ("a crashed client's lock is freed, and not too soon", |env| whole(frees(env))),
    ("the lease is renewed if and only if declared", |env| whole(renews(env))),
    ("a lost lock is not reported as held", |env| whole(notices(env))),
    ("releasing another client's lock is not `done`", |env| whole(late_release(env))),
    ("its own resource is read and written", |env| whole(resource(env))),
    ("it exits when its standard input ends", |env| whole(ends(env))),
];

fn whole(outcome: Result<Outcome, Outcome>) -> Outcome {
    outcome.unwrap_or_else(|outcome| outcome)
}

fn failed(why: impl Into<String>) -> Result<Outcome, Outcome> {
    Ok(Outcome::Failed(why.into()))
}

/// A failure that a correct adapter shows when its library has a bug.
fn library_failed(why: impl Into<String>) -> Result<Outcome, Outcome> {
    let hint = "The likely cause is a bug in the library, not the adapter; `locklab test` shows it";
    failed(format!("{}. {hint}", why.into()))
}

fn names_its_library(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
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
                "`valid_ms` is {valid:?} for a lease of {lease:?}; it must be in milliseconds"
            ));
        }
    }
    if !adapter.says_held()? {
        return failed("`check` does not answer `held` right after the grant");
    }
    let (outcome, error) = adapter.release_with_error()?;
    if adapter.lost {
        return failed("it sent `lost` for a fresh grant that no other client contended for");
    }
    if let Some(error) = error.filter(|_| outcome != ReleaseOutcome::Done) {
        return failed(format!("`release` fails without contention or faults: {error}"));
    }
    match outcome {
        // Some libraries do not say what their release did.
        ReleaseOutcome::Done | ReleaseOutcome::Unknown => Ok(Outcome::Passed),
        ReleaseOutcome::Failed => {
            failed("the release of a lock that is held was `failed`, not `done`")
        }
    }
}

/// The number of attempts to overtake a waiter. On a busy machine it may be paused before it asks.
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
            Some(_) => failed("grants carry a `token`, but `ready` does not declare `tokens`"),
        };
    }
    let known: Vec<u64> = all.iter().flatten().copied().collect();
    if known.len() < all.len() {
        return failed("`ready` declares `tokens`, but a grant came without one");
    }
    if known.windows(2).any(|pair| pair[0] >= pair[1]) {
        return library_failed(format!(
            "the tokens of successive grants do not increase: {known:?}"
        ));
    }
    Ok(Outcome::Passed)
}

/// Lets a client overtake an earlier waiter, if the lock is unfair. That exposes a token that is
/// assigned with the request instead of the grant. Returns false if the waiter is still waiting.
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
                "asked to wait for {wait:?}, it waited for {time:?}, until the other client's \
                 lease expired; `wait_ms` is in milliseconds"
            ));
        }
        let both = format!("two clients hold the lock, {time:?} after the first grant");
        // If the first lock has expired already, the lease is too short.
        return match env.abilities.leases && time < wait / 2 && !holder.says_held()? {
            true => failed(format!("{both}; is the lease given in the right unit?")),
            false => library_failed(both),
        };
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
            "one client holds {}, and another was not granted {lock}; is the name of the lock \
             used?",
            holder.lock
        ));
    }
    second.ask(AdapterOperation::Release { lock }, env.lease * 4)?;
    Ok(Outcome::Passed)
}

fn reentrant(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut second = env.adapter()?;
    let mut holder = env.holder()?;
    if env.adapter.lacks_timed_acquire() && !env.abilities.reentrant {
        return Ok(Outcome::Skipped("a holder that acquired again would wait forever".to_owned()));
    }
    let (again, _) = env.acquire(&mut holder, env.lease / 5, false)?;
    let is_granted = matches!(again, AdapterResult::Granted { .. });
    if is_granted {
        holder.releases()?;
        let (other, _) = env.acquire(&mut second, env.lease / 10, false)?;
        if env.abilities.reentrant && matches!(other, AdapterResult::Granted { .. }) {
            return library_failed(
                "a holder acquired its lock twice, and the first release freed it",
            );
        }
    }
    holder.releases()?;
    match (env.abilities.reentrant, is_granted) {
        (false, true) => failed(
            "a client was granted the lock that it holds; if that is intended, declare `reentrant`",
        ),
        (true, false) => {
            failed("`ready` declares `reentrant`, but a holder was refused its own lock")
        }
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
                    "the lock was released, but the next client was granted it only {took:?} \
                     later, when the lease expired; does `release` do anything?"
                ));
            }
            Ok(Outcome::Passed)
        }
        _ => library_failed("the lock was released, but a waiting client was not granted it"),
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
            "an acquire was refused with `definite`, but took the lock when it became free; if \
             the library can do that, set `definite` to false",
        );
    }
    third.releases()?;
    Ok(Outcome::Passed)
}

fn frees(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    // A former holder that is still running must not keep the lock alive.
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
            "the holder crashed, and no client was granted the lock for {took:?}, with a lease \
             of {lease:?}; is the lease given in the right unit?"
        ));
    }
    second.releases()?;
    if env.abilities.leases && !renews && took > lease * 17 / 10 + Duration::from_millis(100) {
        return failed(format!(
            "the holder crashed, and the next client was granted the lock after {took:?}, though \
             the lease is {lease:?}"
        ));
    }
    if env.abilities.leases && took < lease / if renews { 10 } else { 3 } {
        return failed(format!(
            "the holder crashed, and the next client was granted the lock after {took:?}, with a \
             lease of {lease:?}; is the lease given in the right unit?"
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
            failed("`ready` declares `renews`, but a running holder's lock went to another client")
        }
        (true, false) if !still_held => {
            failed("it renews its lease, but `check` does not answer `held`")
        }
        (false, false) => failed(
            "the lock did not expire within two and a half leases; if the library renews it, \
             declare `renews`",
        ),
        _ => Ok(Outcome::Passed),
    }
}

/// Makes a holder lose its lock. Returns the former and the new holder.
fn displace_holder(
    env: &mut TestEnvironment<'_>,
) -> Result<(AdapterUnderTest, AdapterUnderTest), Outcome> {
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
            "the holder was paused for four leases, and no other client was granted the \
             lock"
                .to_owned(),
        )),
    }
}

fn notices(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    if env.adapter.lacks_check() {
        return Ok(Outcome::Skipped("the library has no ownership check".to_owned()));
    }
    let (mut holder, mut second) = displace_holder(env)?;
    // The library may need a moment to learn of the loss.
    std::thread::sleep(env.lease / 2);
    let says_held = holder.says_held()?;
    if says_held && !holder.lost {
        return failed(
            "the lock went to another client while its holder was paused, but `check` still \
             answers `held` and there was no `lost` event. If `check` already asks the library, \
             the likely cause is a bug in the library",
        );
    }
    let before = second.says_held()?;
    holder.releases()?;
    let still = second.says_held()?;
    second.releases()?;
    if before && !still {
        return library_failed(
            "a client that had lost the lock released it, which freed the next holder's lock",
        );
    }
    Ok(Outcome::Passed)
}

fn late_release(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let (mut holder, mut second) = displace_holder(env)?;
    let outcome = holder.releases()?;
    second.releases()?;
    if outcome == ReleaseOutcome::Done && !holder.lost {
        return failed(
            "the release was `done`. Either the library deletes the lock without comparing its \
             owner, or the adapter must answer `failed` if the lock was no longer held and \
             `unknown` if the library does not tell",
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
                "{} is not a valid response to `{name}` from the holder",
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
            "version {first} was read, the write returned {written}, and the next read {second}; \
             each write must add one"
        ));
    }
    Ok(Outcome::Passed)
}

fn ends(env: &mut TestEnvironment<'_>) -> Result<Outcome, Outcome> {
    let mut adapter = env.adapter()?;
    adapter.process.asks_no_more();
    let begun = Epoch::now();
    while begun.elapsed() < crate::adapter_process::ENDS_WITHIN {
        if adapter.process.control.is_over() {
            return Ok(Outcome::Passed);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    failed("it did not exit when its standard input ended, so it would be left behind")
}
