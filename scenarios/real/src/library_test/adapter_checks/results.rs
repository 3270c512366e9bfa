//! What the run of each check must show.

use super::{Problem, Verdict};
use crate::library_test::case::{BRIEF, LOCKS};
use crate::library_test::history::{Call, CallKind, History, Outcome, Record, Role};
use crate::library_test::profile::Profile;
use crate::library_test::runner::Run;
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;
use std::time::Duration;

const WRONG_UNIT: &str = "is the lease given in the right unit?";

fn fatal(why: impl Into<String>) -> Verdict {
    Err(Problem::Fatal(why.into()))
}

fn failed<T>(why: impl Into<String>) -> Result<T, Problem> {
    Err(Problem::Unclear(why.into()))
}

fn library_failed(why: impl Into<String>) -> Verdict {
    Err(Problem::OfLibrary(why.into()))
}

/// Blames the library for the failed call of a holder if the server has rejected its last request. The
/// acquire has succeeded, so the adapter has connected properly.
fn call_failed(history: &History, call: &Call, why: String) -> Verdict {
    let during = call.asked..=call.answered.unwrap_or(history.end);
    let reply = history.traffic.iter().rfind(|it| !it.is_request && during.contains(&it.sent));
    match reply.is_some_and(|it| it.is_error) {
        true => library_failed(format!("{why}; the server has rejected the library's request")),
        false => fatal(why),
    }
}

fn release(record: &Record) -> Option<&Call> {
    record.calls_of(CallKind::Release).next()
}

/// When a session began its release, or the end of the run.
fn released(run: &Run, index: usize) -> Time {
    release(&run.history.records[index]).map_or(run.history.end, |call| call.asked)
}

/// When the first session was granted the lock.
fn first_grant(run: &Run) -> Result<Time, Problem> {
    let record = &run.history.records[0];
    let why = record.acquire().and_then(|it| it.error.as_deref()).unwrap_or("no reason was given");
    record.granted().map_or_else(|| failed(format!("a free lock was not granted: {why}")), Ok)
}

/// When the second session was granted the lock, if the first had not released it by then.
fn early_grant(run: &Run) -> Option<Time> {
    run.history.records[1].granted().filter(|at| *at < released(run, 0))
}

/// The time that the second session's acquire took, and whether it was granted.
pub(super) fn second_acquire(history: &History) -> Option<(Duration, bool)> {
    let call = history.records[1].acquire()?;
    Some((call.answered.unwrap_or(history.end).since(call.asked), call.is_granted()))
}

/// The time from the crash of the first session to the grant of the second.
pub(super) fn takeover(history: &History) -> Option<Duration> {
    let (crashed, granted) = (history.records[0].crashed?, history.records[1].granted()?);
    granted.0.checked_sub(crashed.0).map(Duration::from_nanos)
}

pub(super) fn grants(Run { history, .. }: &Run, profile: &Profile) -> Verdict {
    if let Some(exit) = history.exits.first() {
        return fatal(format!("as c{}, {}", exit.client + 1, exit.text));
    }
    let record = &history.records[0];
    let lease = history.lease;
    let Some(acquire) = record.acquire() else { return Ok(()) };
    let Outcome::Granted { token, valid } = acquire.outcome else {
        let why = acquire.error.as_deref().unwrap_or("no reason was given");
        return fatal(format!("`acquire` fails without contention or faults: {why}"));
    };
    if token.is_some() != profile.description.tokens {
        return fatal("`ready` and `granted` disagree on whether grants carry `tokens`");
    }
    let wrong_validity = |least, most| {
        let valid = valid.filter(|valid| !(least..=most).contains(valid))?;
        Some(format!("`valid_ms` is {valid:?} for a lease of {lease:?}; is it in milliseconds?"))
    };
    wrong_validity(lease / 100, lease * 10).map_or(Ok(()), fatal)?;
    if let Some(check) = record.calls_of(CallKind::Check).find(|it| it.outcome != Outcome::Held) {
        return match &check.error {
            Some(error) => call_failed(
                history,
                check,
                format!("`check` fails for a lock that was just granted: {error}"),
            ),
            None => fatal(format!(
                "`check` does not answer `held` for a lock that was just granted; {WRONG_UNIT}"
            )),
        };
    }
    let release =
        release(record).filter(|it| it.outcome != Outcome::Released(ReleaseOutcome::Done));
    if let Some(call @ Call { error: Some(error), .. }) = release {
        return call_failed(
            history,
            call,
            format!("`release` fails without contention or faults: {error}"),
        );
    }
    if record.notified.is_some() {
        return failed("it sent `lost` for a fresh grant that no other client contended for");
    }
    wrong_validity(lease / 20, lease * 11 / 10).map_or(Ok(()), failed)?;
    match release.map(|call| call.outcome) {
        Some(Outcome::Released(ReleaseOutcome::Failed)) => {
            failed("the release of a lock that is held was `failed`, not `done`")
        }
        _ => Ok(()),
    }
}

pub(super) fn tokens(run: &Run, profile: &Profile) -> Verdict {
    let scripted = run.history.records.iter().filter(|it| it.role == Role::Scripted);
    let grant = |call: &Call| match call.outcome {
        Outcome::Granted { token, .. } => Some((call.answered, token)),
        _ => None,
    };
    let mut grants: Vec<_> = scripted.filter_map(Record::acquire).filter_map(grant).collect();
    grants.sort();
    let known: Vec<u64> = grants.iter().filter_map(|(_, token)| *token).collect();
    if known.len() < grants.len() {
        return fatal("`ready` declares `tokens`, but a grant came without one");
    }
    match profile.permits() == 1 && !known.is_sorted_by(|a, b| a < b) {
        true => {
            library_failed(format!("the tokens of successive grants do not increase: {known:?}"))
        }
        false => Ok(()),
    }
}

pub(super) fn refuses(run: &Run, profile: &Profile) -> Verdict {
    let first = first_grant(run)?;
    let holder = &run.history.records[0];
    let wait = run.history.records[1].wait;
    let (took, is_granted) = second_acquire(&run.history).unwrap_or_default();
    if took > if is_granted { wait * 2 } else { wait * 3 + Duration::from_secs(1) } {
        return failed(format!(
            "asked to wait for {wait:?}, it waited for {took:.3?}; `wait_ms` is in milliseconds"
        ));
    }
    if let Some(at) = early_grant(run) {
        let both =
            format!("two clients hold the lock, {:.3?} after the first grant", at.since(first));
        // If the first lock had expired already, the lease is too short.
        let has_expired =
            holder.calls_of(CallKind::Check).take(2).any(|it| it.outcome != Outcome::Held);
        return match profile.description.leases && has_expired {
            true => failed(format!("{both}; {WRONG_UNIT}")),
            false => library_failed(both),
        };
    }
    match took < wait / 4 && !is_granted && !profile.lacks_waiting {
        true => failed(format!(
            "asked to wait for {wait:?}, it gave up after {took:.3?}; `wait_ms` is in milliseconds"
        )),
        false => Ok(()),
    }
}

pub(super) fn two_locks(run: &Run, _: &Profile) -> Verdict {
    first_grant(run)?;
    let [one, other] = LOCKS;
    early_grant(run).map(drop).map_or_else(
        || failed(format!("one client holds {one}, and another was not granted {other}; is the name of the lock used?")),
        Ok,
    )
}

/// True if the first session was granted its own lock again, and not by outwaiting its lease.
pub(super) fn is_reentered(history: &History) -> bool {
    let mut calls = history.records[0].calls_of(CallKind::NestedAcquire);
    calls.any(|it| it.is_granted() && it.answered < Some(it.asked + history.lease / 2))
}

pub(super) fn reenters(run: &Run, profile: &Profile) -> Verdict {
    const UNDECLARED: &str = "a client was granted the lock that it holds, but `ready` does not \
                              declare `reentrant`";
    first_grant(run)?;
    let has_error = run.history.records[0].calls.iter().any(|call| call.error.is_some());
    let is_freed = early_grant(run).is_some();
    match (profile.description.reentrant, is_reentered(&run.history)) {
        (false, true) if profile.permits() > 1 => Ok(()),
        (false, true) if has_error && !is_freed => {
            fatal(format!("{UNDECLARED}; declare it, and count the acquires in the adapter"))
        }
        (false, true) => failed(format!(
            "{UNDECLARED}, so the test assumes it; declare it, or refuse such an acquire in the adapter"
        )),
        (true, false) => {
            fatal("`ready` declares `reentrant`, but a holder was refused its own lock")
        }
        (true, true) if is_freed => {
            library_failed("a holder acquired its lock twice, and the first release freed it")
        }
        _ => Ok(()),
    }
}

pub(super) fn hands_over(run: &Run, profile: &Profile) -> Verdict {
    first_grant(run)?;
    let Some(granted) = run.history.records[1].granted() else {
        return library_failed("the lock was released, but a waiting client was not granted it");
    };
    let took = granted.max(released(run, 0)).since(released(run, 0));
    match profile.description.leases && took > run.history.ticks(750) {
        true => failed(format!(
            "the lock was released, but the next client was granted it only {took:.3?} later, when \
             the lease expired; does `release` do anything?"
        )),
        false => Ok(()),
    }
}

pub(super) fn no_late_grant(run: &Run, _: &Profile) -> Verdict {
    let records = &run.history.records;
    if records[1].acquire().is_none_or(|it| it.outcome != Outcome::Refused { definite: true }) {
        return Err(Problem::Skipped("its refusals are not `definite`"));
    }
    match records[2].granted() {
        Some(_) => Ok(()),
        None => failed(
            "an acquire was refused with `definite`, but took the lock when it became free; if \
             the library can do that, set `definite` to false",
        ),
    }
}

pub(super) fn frees(run: &Run, profile: &Profile) -> Verdict {
    let first = first_grant(run)?;
    let lease = run.history.lease;
    let second = &run.history.records[1];
    let crashed = run.history.records[0].crashed.unwrap_or(first);
    let Some(granted) = second.granted() else {
        let wait = second.wait;
        let (took, _) = second_acquire(&run.history).unwrap_or_default();
        return failed(match took < lease {
            true => format!("asked to wait for {wait:?}, it gave up after {took:.3?}"),
            false => format!(
                "the holder crashed, and no client was granted the lock for {took:.3?}, with a \
                 lease of {lease:?}; do waiters notice that, and {WRONG_UNIT}"
            ),
        });
    };
    let took = granted.max(crashed).since(crashed);
    let passed =
        format!("the holder crashed, and the next client was granted the lock after {took:.3?}");
    let is_takeover = takeover(&run.history).is_some();
    match profile.class() {
        LockClass::Connection if took > run.history.ticks(750) => {
            fatal(format!("{passed}; set `leases` to true"))
        }
        LockClass::RenewedLease if is_takeover && took < run.history.ticks(BRIEF) => {
            fatal(format!(
                "{passed}; if the lock ends with its connection, set `leases` to false; otherwise, \
             {WRONG_UNIT}"
            ))
        }
        LockClass::FixedLease if took > lease * 16 / 10 + Duration::from_millis(100) => {
            failed(format!("{passed}, though the lease is {lease:?}"))
        }
        LockClass::FixedLease if took >= lease / 4 => Ok(()),
        LockClass::RenewedLease if took >= lease / 10 => Ok(()),
        LockClass::Connection => Ok(()),
        _ => failed(format!("{passed}, with a lease of {lease:?}; {WRONG_UNIT}")),
    }
}

pub(super) fn renews(run: &Run, profile: &Profile) -> Verdict {
    first_grant(run)?;
    let records = &run.history.records;
    let (took, is_granted) = second_acquire(&run.history).unwrap_or_default();
    let mut checks = records[0].calls_of(CallKind::Check);
    let is_held = checks.next_back().is_some_and(|call| call.outcome == Outcome::Held);
    match (profile.description.renews, is_granted) {
        (true, true) => {
            failed("`ready` declares `renews`, but a running holder's lock went to another client")
        }
        (true, false) if !is_held => {
            failed("it renews its lease, but `check` does not answer `held`")
        }
        // If a newcomer gets the lock, the lease did expire, and the library failed to wake its waiter.
        (false, false) if records[2].granted().is_none() => {
            let problem = format!(
                "the lock had not expired after three leases. If the library renews it, declare \
                 `renews`; if it ends with the connection, set `leases` to false; otherwise, \
                 {WRONG_UNIT}"
            );
            if took > run.history.lease * 2 { fatal(problem) } else { failed(problem) }
        }
        _ => Ok(()),
    }
}

/// The session that lost its lock in a [`displacement`].
fn displaced(run: &Run) -> Result<&Record, Problem> {
    first_grant(run)?;
    let mut others = run.history.records[1..3].iter().filter_map(Record::granted);
    match others.any(|at| at < released(run, 0)) {
        true => Ok(&run.history.records[0]),
        false => failed(
            "the holder was paused for four leases, and no other client was granted the lock",
        ),
    }
}

pub(super) fn notices(run: &Run, _: &Profile) -> Verdict {
    let former = displaced(run)?;
    let last = former.calls_of(CallKind::Check).next_back();
    if former.notified.is_none() && last.is_some_and(|call| call.outcome == Outcome::Held) {
        return failed(
            "the lock went to another client while its holder was paused, but `check` still \
             answers `held` and there was no `lost` event. If `check` already asks the library, \
             the likely cause is a bug in the library",
        );
    }
    let (before, after): (Vec<_>, Vec<_>) = run.history.records[1]
        .calls_of(CallKind::Check)
        .partition(|call| call.answered < Some(released(run, 0)));
    let is_held = |call: &&Call| call.outcome == Outcome::Held;
    match before.last().is_some_and(is_held) && !after.iter().all(is_held) {
        true => library_failed(
            "a client that had lost the lock released it, which freed the next holder's lock",
        ),
        false => Ok(()),
    }
}

pub(super) fn late_release(run: &Run, _: &Profile) -> Verdict {
    let former = displaced(run)?;
    let is_done =
        release(former).is_some_and(|it| it.outcome == Outcome::Released(ReleaseOutcome::Done));
    match is_done && former.notified.or(former.notified_after_release).is_none() {
        true => failed(
            "the release was `done`. Either the library deletes the lock without comparing its \
             owner or misreads the server's refusal, or the adapter must answer `failed` if the lock was no longer held and \
             `unknown` if the library does not tell",
        ),
        false => Ok(()),
    }
}

pub(super) fn nests(run: &Run, _: &Profile) -> Verdict {
    match run.history.records[1].granted().is_some() && run.verdict.bug().is_none() {
        true => Ok(()),
        false => failed("holding a second lock does not work"),
    }
}

pub(super) fn reconnects(Run { history, .. }: &Run, _: &Profile) -> Verdict {
    let attempt = history.records.iter().rfind(|it| it.role == Role::Recovery);
    let problem = match (history.exits.first(), attempt) {
        (Some(_), _) => "exits",
        (None, Some(attempt)) if attempt.granted().is_none() => "keeps failing",
        _ => return Ok(()),
    };
    failed(format!("the adapter {problem} once its connections are reset"))
}

pub(super) fn releases_quietly(run: &Run, _: &Profile) -> Verdict {
    let problem = "a `lost` event follows an ordinary release, so such events are ignored";
    run.history.records[0].notified_after_release.map_or(Ok(()), |_| failed(problem))
}
