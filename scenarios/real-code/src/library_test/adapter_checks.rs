//! Checks that an adapter behaves as it declares. A wrong declaration would make a correct library
//! look broken.
//!
//! Only mismatches that the adapter most likely causes are checked here. Whatever the library is
//! likely to cause is left to the test itself.

use super::case::{Action, Case, Nested, Phase, Session, Trigger};
use super::history::{CallKind, History, Outcome};
use super::profile::Profile;
use super::runner::{Run, Runner};
use super::shrink::CONFIRMATION_FACTOR;
use super::suite;
use crate::RealError;
use crate::line_protocol::ReleaseOutcome;
use locklab_host::declaration::LockClass;
use locklab_scenarios_core::test_report::AdapterCheckRow;
use std::time::Duration;

struct Check {
    name: &'static str,
    is_fatal: bool,
    sessions: Vec<Session>,
    /// Returns the problem.
    evaluate: fn(&Run, &Profile) -> Option<String>,
}

const TWO_LOCKS: &str = "a client can hold two locks";
const QUIET_RELEASE: &str = "a release is not reported as a loss";

fn checks(profile: &Profile) -> Vec<Check> {
    let session = Session::new;
    let check = |name, is_fatal, sessions, evaluate| Check { name, is_fatal, sessions, evaluate };
    let nested = |nested| vec![Session { nested: Some(nested), ..session(0, 0, 50) }];
    let crashes = session(0, 0, 200).with(Phase::Hold, Trigger::After(100), Action::Crash);
    let mut checks = vec![
        check("a free lock is granted and released", true, vec![session(0, 0, 50)], grants),
        check(
            "acquire waits as long as it is told",
            false,
            vec![session(0, 0, 700), session(1, 30, 10).waiting(300)],
            waits,
        ),
        check(TWO_LOCKS, false, nested(Nested::OtherLock), nests),
    ];
    if profile.description.reentrant {
        checks.push(check(
            "the lock is reentrant as declared",
            true,
            nested(Nested::SameLock),
            reenters,
        ));
    }
    if profile.class() == LockClass::RenewedLease {
        let sessions = vec![session(0, 0, 50), session(1, 1500, 10)];
        checks.push(check(QUIET_RELEASE, false, sessions, releases_quietly));
    }
    checks.push(match profile.class() {
        LockClass::FixedLease => {
            let sessions = vec![session(0, 0, 4000), session(1, 950, 10).waiting(3000)];
            check("the lease expires as declared", true, sessions, expires)
        }
        _ => check(
            "a crash ends the lock as declared",
            true,
            vec![crashes, session(1, 50, 10)],
            ends,
        ),
    });
    checks
}

/// Runs the checks up to the first fatal problem, and completes the runner's profile.
pub(super) fn run(
    runner: &mut Runner<'_>,
    lease: Duration,
) -> Result<Vec<AdapterCheckRow>, RealError> {
    let mut rows = Vec::new();
    for Check { name, is_fatal, sessions, evaluate } in checks(&runner.profile) {
        let case = suite::case(&runner.profile, lease, sessions);
        let mut attempt = |case| {
            let run = runner.run(case)?;
            Ok::<_, RealError>(
                run.history.exits.first().cloned().or_else(|| evaluate(&run, &runner.profile)),
            )
        };
        let mut problem = attempt(case.clone())?;
        let lease_ms = case.lease_ms * u64::from(CONFIRMATION_FACTOR);
        if problem.is_some() && attempt(Case { lease_ms, ..case })?.is_none() {
            problem = None;
        }
        runner.profile.holds_two_locks |= name == TWO_LOCKS && problem.is_none();
        runner.profile.notifies_on_release |= name == QUIET_RELEASE && problem.is_some();
        let is_fatal = is_fatal && problem.is_some();
        rows.push(AdapterCheckRow { name: name.to_owned(), problem, is_fatal });
        if is_fatal {
            break;
        }
    }
    Ok(rows)
}

fn grants(Run { history, .. }: &Run, profile: &Profile) -> Option<String> {
    let record = &history.records[0];
    let acquire = record.acquire()?;
    let Outcome::Granted { token, valid } = acquire.outcome else {
        let why = acquire.error.as_deref().unwrap_or("no reason was given");
        return Some(format!("`acquire` fails without contention or faults: {why}"));
    };
    let lease = history.lease;
    if token.is_some() != profile.description.tokens {
        return Some("`ready` and `granted` disagree on whether grants carry `tokens`".to_owned());
    }
    if let Some(valid) = valid.filter(|valid| *valid < lease / 100 || *valid > lease * 10) {
        return Some(format!(
            "`valid_ms` is {valid:?} for a lease of {lease:?}; is it in milliseconds?"
        ));
    }
    let Some(failed) = record.calls_of(CallKind::Check).find(|call| call.outcome != Outcome::Held)
    else {
        let release = record.calls_of(CallKind::Release).next()?;
        let is_done = release.outcome == Outcome::Released(ReleaseOutcome::Done);
        let error = release.error.as_deref().filter(|_| !is_done)?;
        return Some(format!("`release` fails without contention or faults: {error}"));
    };
    Some(match &failed.error {
        Some(error) => format!("`check` fails for a lock that was just granted: {error}"),
        None => "`check` does not answer `held` for a lock that was just granted; is the lease \
                 passed in the right unit?"
            .to_owned(),
    })
}

/// The time that the second session's acquire took, and whether it was granted.
fn second_acquire(history: &History) -> Option<(Duration, bool)> {
    let call = history.records[1].acquire()?;
    Some((call.answered.unwrap_or(history.end).since(call.asked), call.is_granted()))
}

fn waits(Run { history, .. }: &Run, _: &Profile) -> Option<String> {
    let (wait, (took, is_granted)) = (history.records[1].wait, second_acquire(history)?);
    (took > wait * 2 || took < wait / 4 && !is_granted).then(|| {
        format!(
            "asked to wait for {wait:?}, it waited for {took:.3?}; `wait_ms` is in milliseconds"
        )
    })
}

fn is_nested_granted(history: &History) -> bool {
    history.records[0].calls_of(CallKind::NestedAcquire).any(|call| call.is_granted())
}

fn nests(run: &Run, _: &Profile) -> Option<String> {
    let works = is_nested_granted(&run.history) && run.verdict.bug().is_none();
    (!works).then(|| "holding a second lock does not work, so it is not tested".to_owned())
}

fn reenters(run: &Run, _: &Profile) -> Option<String> {
    let problem = "`ready` declares `reentrant`, but a holder was refused its own lock";
    (!is_nested_granted(&run.history)).then(|| problem.to_owned())
}

fn releases_quietly(run: &Run, _: &Profile) -> Option<String> {
    let problem = "a `lost` event follows an ordinary release, so such events are ignored";
    run.history.records[0].notified_after_release.map(|_| problem.to_owned())
}

fn expires(Run { history, .. }: &Run, _: &Profile) -> Option<String> {
    let (took, is_granted) = second_acquire(history)?;
    (!is_granted && took > history.lease * 2).then(|| {
        "the lock had not expired after three leases. If the library renews it, declare `renews`; \
         if it ends with the connection, set `leases` to false; otherwise check the unit of the \
         lease"
            .to_owned()
    })
}

fn ends(Run { history, .. }: &Run, profile: &Profile) -> Option<String> {
    let takeover = history.records[1].granted()?.0.checked_sub(history.records[0].crashed?.0)?;
    let takeover = Duration::from_nanos(takeover);
    let advice = match profile.class() {
        LockClass::Connection if takeover > history.ticks(750) => "set `leases` to true",
        LockClass::RenewedLease if takeover < history.ticks(20) => {
            "if it ends with the connection, set `leases` to false; otherwise check the unit of \
             the lease"
        }
        _ => return None,
    };
    Some(format!("the lock came free {takeover:.3?} after its holder crashed: {advice}"))
}
