//! The checks that are cases, simplest first. Times are in thousandths of the lease.

use super::{Check, failed, library_failed, skipped};
use crate::conformance::CheckResult;
use crate::library_test::adapter_checks::grants;
use crate::library_test::case::{Action, LEASE, LOCKS, Nested, Phase, Session, Ticks, Trigger};
use crate::library_test::history::{Call, CallKind, Outcome, Record, Role};
use crate::library_test::profile::Profile;
use crate::library_test::runner::Run;
use crate::line_protocol::ReleaseOutcome;
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;
use std::time::Duration;

type Verdict = Result<(), CheckResult>;

const WRONG_UNIT: &str = "is the lease given in the right unit?";

/// Long enough for any server to expire the lock of a paused holder.
const PAUSE: Ticks = 4 * LEASE;

/// Its wait is short, because some libraries retry a failed release for as long.
fn session(client: usize, start: Ticks, hold: Ticks) -> Session {
    Session::new(client, start, hold).waiting(2 * LEASE)
}

pub(super) const ALL: &[Check] = &[
    Check {
        what: "a free lock is granted, held and released",
        sessions: |_| Ok(vec![session(0, 0, 50)]),
        evaluate: grants_exactly,
    },
    Check {
        what: "tokens are present as declared, and increase",
        // c1 overtakes the paused c2, which exposes a token that is taken before the grant.
        sessions: |_| {
            let waiter = session(1, 400, 10).waiting(3000);
            Ok(vec![
                session(0, 0, 20),
                session(1, 150, 20),
                session(0, 300, 250),
                waiter.with(Phase::Acquire, Trigger::After(100), Action::Pause(400)),
                session(0, 600, 10).waiting(100),
            ])
        },
        evaluate: tokens,
    },
    Check {
        what: "a second client waits as long as it is told, and is refused",
        sessions: |_| {
            let holder = Session { check_every: Some(300), ..session(0, 0, 2500) };
            Ok(vec![holder, session(1, 100, 10).waiting(400)])
        },
        evaluate: refuses,
    },
    Check {
        what: "different locks are independent",
        sessions: |_| {
            let other = Session { lock: Some(LOCKS[1].to_owned()), ..session(1, 150, 10) };
            Ok(vec![session(0, 0, 700), other.waiting(250)])
        },
        evaluate: two_locks,
    },
    Check {
        what: "the lock is reentrant if and only if declared",
        sessions: |profile| {
            if profile.lacks_timed_acquire && !profile.description.reentrant {
                return skipped("a holder that acquired again would wait forever");
            }
            let holder = Session { nested: Some(Nested::SameLock), ..session(0, 0, 700) };
            Ok(vec![holder, session(1, 300, 10).waiting(100)])
        },
        evaluate: reenters,
    },
    Check {
        what: "a waiter is granted the lock after a release",
        sessions: |_| Ok(vec![session(0, 0, 200), session(1, 100, 10).waiting(3000)]),
        evaluate: hands_over,
    },
    Check {
        what: "a definite refusal never takes effect",
        sessions: |_| {
            let waiters = [session(1, 100, 10).waiting(200), session(2, 800, 10).waiting(333)];
            Ok([&[session(0, 0, 700)], &waiters[..]].concat())
        },
        evaluate: no_late_grant,
    },
    Check {
        what: "a crashed client's lock is freed, and not too soon",
        // A former holder that is still running must not keep the lock alive.
        sessions: |_| {
            let holder = session(0, 150, 700).with(Phase::Hold, Trigger::After(100), Action::Crash);
            Ok(vec![holder, session(1, 220, 10).waiting(5000), session(2, 0, 10)])
        },
        evaluate: frees,
    },
    Check {
        what: "the lease is renewed if and only if declared",
        sessions: |profile| match profile.description.leases {
            true => Ok(vec![session(0, 0, 3200), session(1, 150, 10).waiting(2500)]),
            false => skipped("it has no lease"),
        },
        evaluate: renews,
    },
    Check {
        what: "a lost lock is not reported as held",
        sessions: |profile| match profile.lacks_check {
            true => skipped("the library has no ownership check"),
            false => Ok(displacement(profile, false)),
        },
        evaluate: notices,
    },
    Check {
        what: "releasing another client's lock is not `done`",
        sessions: |profile| Ok(displacement(profile, true)),
        evaluate: late_release,
    },
];

/// c1 is paused and loses the lock to c3. When it checks and releases, c2 has a fresh grant.
fn displacement(profile: &Profile, skips_last_check: bool) -> Vec<Session> {
    // A library that renews may take a lease to find out.
    let notice = if profile.description.renews { LEASE + 200 } else { 600 };
    let mut holder = Session { skips_last_check, ..session(0, 0, PAUSE + notice) };
    holder = holder.with(Phase::Hold, Trigger::After(100), Action::Pause(PAUSE));
    if !profile.description.leases {
        holder = holder.with(Phase::Hold, Trigger::After(110), Action::Reset);
    }
    let next = Session { check_every: Some(450), ..session(1, PAUSE, notice + 120) };
    vec![holder, next.waiting(LEASE), session(2, 200, 10).waiting(PAUSE - 300)]
}

fn release(record: &Record) -> Option<&Call> {
    record.calls_of(CallKind::Release).next()
}

/// When a session began its release, or the end of the run.
fn released(run: &Run, index: usize) -> Time {
    release(&run.history.records[index]).map_or(run.history.end, |call| call.asked)
}

/// When the first session was granted the lock.
fn first_grant(run: &Run) -> Result<Time, CheckResult> {
    let record = &run.history.records[0];
    let why = record.acquire().and_then(|it| it.error.as_deref()).unwrap_or("no reason was given");
    record.granted().map_or_else(|| failed(format!("a free lock was not granted: {why}")), Ok)
}

/// When the second session was granted the lock, if the first had not released it by then.
fn early_grant(run: &Run) -> Option<Time> {
    run.history.records[1].granted().filter(|at| *at < released(run, 0))
}

fn duration(record: &Record) -> Duration {
    let call = record.acquire();
    call.and_then(|it| Some(it.answered?.since(it.asked))).unwrap_or_default()
}

fn grants_exactly(run: &Run, profile: &Profile) -> Verdict {
    let (record, lease) = (&run.history.records[0], run.history.lease);
    if record.notified.is_some() {
        return failed("it sent `lost` for a fresh grant that no other client contended for");
    }
    grants(run, profile).map_or(Ok(()), failed)?;
    if let Some(Outcome::Granted { valid: Some(valid), .. }) = record.acquire().map(|it| it.outcome)
        && !(lease / 20..=lease * 11 / 10).contains(&valid)
    {
        return failed(format!(
            "`valid_ms` is {valid:?} for a lease of {lease:?}; it must be in milliseconds"
        ));
    }
    match release(record).map(|call| call.outcome) {
        Some(Outcome::Released(ReleaseOutcome::Failed)) => {
            failed("the release of a lock that is held was `failed`, not `done`")
        }
        _ => Ok(()),
    }
}

fn tokens(run: &Run, profile: &Profile) -> Verdict {
    let scripted = run.history.records.iter().filter(|it| it.role == Role::Scripted);
    let grant = |call: &Call| match call.outcome {
        Outcome::Granted { token, .. } => Some((call.answered, token)),
        _ => None,
    };
    let mut grants: Vec<_> = scripted.filter_map(Record::acquire).filter_map(grant).collect();
    grants.sort();
    let known: Vec<u64> = grants.iter().filter_map(|(_, token)| *token).collect();
    match profile.description.tokens {
        false if known.is_empty() => skipped("its grants carry no tokens"),
        false => failed("grants carry a `token`, but `ready` does not declare `tokens`"),
        true if known.len() < grants.len() => {
            failed("`ready` declares `tokens`, but a grant came without one")
        }
        true if profile.permits() == 1 && !known.is_sorted_by(|a, b| a < b) => {
            library_failed(&format!("the tokens of successive grants do not increase: {known:?}"))
        }
        true => Ok(()),
    }
}

fn refuses(run: &Run, profile: &Profile) -> Verdict {
    let (first, (holder, second)) =
        (first_grant(run)?, (&run.history.records[0], &run.history.records[1]));
    let (wait, took) = (second.wait, duration(second));
    let is_granted = second.granted().is_some();
    if took > if is_granted { wait * 2 } else { wait * 3 + Duration::from_secs(1) } {
        return failed(format!(
            "asked to wait for {wait:?}, it waited for {took:.3?}; `wait_ms` is in milliseconds"
        ));
    }
    if let Some(at) = second.granted() {
        let both =
            format!("two clients hold the lock, {:.3?} after the first grant", at.since(first));
        // If the first lock had expired already, the lease is too short.
        let has_expired =
            holder.calls_of(CallKind::Check).take(2).any(|it| it.outcome != Outcome::Held);
        return match profile.description.leases && has_expired {
            true => failed(format!("{both}; {WRONG_UNIT}")),
            false => library_failed(&both),
        };
    }
    match took < wait / 4 && !profile.lacks_waiting {
        true => failed(format!(
            "asked to wait for {wait:?}, it gave up after {took:.3?}; `wait_ms` is in milliseconds"
        )),
        false => Ok(()),
    }
}

fn two_locks(run: &Run, _: &Profile) -> Verdict {
    first_grant(run)?;
    let [one, other] = LOCKS;
    early_grant(run).map(drop).map_or_else(
        || failed(format!("one client holds {one}, and another was not granted {other}; is the name of the lock used?")),
        Ok,
    )
}

fn reenters(run: &Run, profile: &Profile) -> Verdict {
    first_grant(run)?;
    let is_granted = run.history.records[0].calls_of(CallKind::NestedAcquire).any(Call::is_granted);
    match (profile.description.reentrant, is_granted) {
        (false, true) if profile.permits() == 1 => failed(
            "a client was granted the lock that it holds; if that is intended, declare `reentrant`",
        ),
        (true, false) => {
            failed("`ready` declares `reentrant`, but a holder was refused its own lock")
        }
        (true, true) if early_grant(run).is_some() => {
            library_failed("a holder acquired its lock twice, and the first release freed it")
        }
        _ => Ok(()),
    }
}

fn hands_over(run: &Run, profile: &Profile) -> Verdict {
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

fn no_late_grant(run: &Run, _: &Profile) -> Verdict {
    let records = &run.history.records;
    if records[1].acquire().is_none_or(|it| it.outcome != Outcome::Refused { definite: true }) {
        return skipped("its refusals are not `definite`");
    }
    match records[2].granted() {
        Some(_) => Ok(()),
        None => failed(
            "an acquire was refused with `definite`, but took the lock when it became free; if \
             the library can do that, set `definite` to false",
        ),
    }
}

fn frees(run: &Run, profile: &Profile) -> Verdict {
    let (first, lease, second) = (first_grant(run)?, run.history.lease, &run.history.records[1]);
    let crashed = run.history.records[0].crashed.unwrap_or(first);
    let Some(granted) = second.granted() else {
        let (wait, took) = (second.wait, duration(second));
        return failed(match took < lease {
            true => format!("asked to wait for {wait:?}, it gave up after {took:.3?}"),
            false => format!(
                "the holder crashed, and no client was granted the lock for {took:.3?}, with a \
                 lease of {lease:?}; {WRONG_UNIT}"
            ),
        });
    };
    let took = granted.max(crashed).since(crashed);
    let passed =
        format!("the holder crashed, and the next client was granted the lock after {took:.3?}");
    match profile.class() {
        LockClass::FixedLease if took > lease * 16 / 10 + Duration::from_millis(100) => {
            failed(format!("{passed}, though the lease is {lease:?}"))
        }
        LockClass::FixedLease if took >= lease / 4 => Ok(()),
        LockClass::RenewedLease if took >= lease / 10 => Ok(()),
        LockClass::Connection => Ok(()),
        _ => failed(format!("{passed}, with a lease of {lease:?}; {WRONG_UNIT}")),
    }
}

fn renews(run: &Run, profile: &Profile) -> Verdict {
    first_grant(run)?;
    let mut checks = run.history.records[0].calls_of(CallKind::Check);
    let is_held = checks.next_back().is_some_and(|call| call.outcome == Outcome::Held);
    match (profile.description.renews, run.history.records[1].granted().is_some()) {
        (true, true) => {
            failed("`ready` declares `renews`, but a running holder's lock went to another client")
        }
        (true, false) if !is_held => {
            failed("it renews its lease, but `check` does not answer `held`")
        }
        (false, false) => failed(
            "the lock did not expire within two and a half leases; if the library renews it, \
             declare `renews`",
        ),
        _ => Ok(()),
    }
}

/// The session that lost its lock in a [`displacement`].
fn displaced(run: &Run) -> Result<&Record, CheckResult> {
    first_grant(run)?;
    let mut others = run.history.records[1..3].iter().filter_map(Record::granted);
    match others.any(|at| at < released(run, 0)) {
        true => Ok(&run.history.records[0]),
        false => failed(
            "the holder was paused for four leases, and no other client was granted the lock",
        ),
    }
}

fn notices(run: &Run, _: &Profile) -> Verdict {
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

fn late_release(run: &Run, _: &Profile) -> Verdict {
    let former = displaced(run)?;
    let is_done =
        release(former).is_some_and(|it| it.outcome == Outcome::Released(ReleaseOutcome::Done));
    match is_done && former.notified.or(former.notified_after_release).is_none() {
        true => failed(
            "the release was `done`. Either the library deletes the lock without comparing its \
             owner, or the adapter must answer `failed` if the lock was no longer held and \
             `unknown` if the library does not tell",
        ),
        false => Ok(()),
    }
}
