//! Checks that an adapter behaves as it declares. A wrong declaration would make a correct library
//! look broken.
//!
//! A mismatch that the adapter most likely causes is fatal. The case of any other failed check joins
//! the standard cases, where it becomes a finding. The checks also record facts about the lock.

use super::case::{Action, Case, LEASE, LOCKS, Nested, Phase, Session, Trigger};
use super::history::{CallKind, History, Outcome, Record, Role, error_shape};
use super::profile::Profile;
use super::runner::{Run, Runner};
use super::story::story;
use super::suite;
use crate::RealError;
use crate::campaign::workload::Runner as _;
use crate::line_protocol::ReleaseOutcome;
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::AdapterCheckRow;
use std::collections::BTreeSet;
use std::time::Duration;

struct Check {
    name: &'static str,
    is_fatal: bool,
    sessions: Vec<Session>,
    /// Returns the problem.
    evaluate: fn(&Run, &Profile) -> Option<String>,
}

const MAX_STORY_LINES: usize = 40;

const GRANTS: &str = "a free lock is granted and released";
const WAITS: &str = "acquire waits as long as it is told";
const RECONNECTS: &str = "a client reconnects after a reset";
const EXPIRES: &str = "the lease expires as declared";
const ENDS: &str = "a crash ends the lock as declared";
const TWO_LOCKS: &str = "a client can hold two locks";
const QUIET_RELEASE: &str = "a release is not reported as a loss";

/// The number of clients that take part in a check.
const CLIENTS: usize = 3;

fn checks(profile: &Profile) -> Vec<Check> {
    let session = Session::new;
    let check = |name, is_fatal, sessions, evaluate| Check { name, is_fatal, sessions, evaluate };
    let nested = |nested| vec![Session { nested: Some(nested), ..session(0, 0, 50) }];
    let crashes = session(0, 0, 200).with(Phase::Hold, Trigger::After(100), Action::Crash);
    let inner = Session { inside: true, lock: Some(LOCKS[1].to_owned()), ..session(0, 30, 50) };
    let mut checks = vec![
        check(GRANTS, true, vec![session(0, 0, 50)], grants),
        check(
            WAITS,
            false,
            vec![
                session(0, 0, 700),
                session(1, 30, 10).waiting(300),
                session(2, 400, 10).waiting(0),
            ],
            waits,
        ),
        check(TWO_LOCKS, false, vec![session(0, 0, 300), inner.waiting(100)], nests),
        check(
            RECONNECTS,
            false,
            vec![session(0, 0, 50).with(Phase::Hold, Trigger::After(20), Action::Reset)],
            reconnects,
        ),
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
        let sessions = vec![session(0, 0, 50), session(1, 7 * LEASE, 10)];
        checks.push(check(QUIET_RELEASE, false, sessions, releases_quietly));
    }
    checks.push(match profile.class() {
        LockClass::FixedLease => {
            let sessions = vec![
                session(0, 0, 4000),
                session(1, 950, 10).waiting(3000),
                session(2, 3500, 10).waiting(300),
            ];
            check(EXPIRES, true, sessions, expires)
        }
        _ => check(ENDS, true, vec![crashes, session(1, 50, 10)], ends),
    });
    checks
}

/// Runs the checks up to the first fatal problem, and completes the runner's profile. Also returns
/// the cases that failed.
pub(super) fn run(
    runner: &mut Runner<'_>,
    lease: Duration,
) -> Result<(Vec<AdapterCheckRow>, Vec<Case>), RealError> {
    let (mut rows, mut failed) = (Vec::new(), Vec::new());
    for Check { name, is_fatal, sessions, evaluate } in checks(&runner.profile) {
        let (run, mut problem) = run_confirmed(runner, (lease, sessions), evaluate)?;
        // A wrong declaration affects all clients alike. A library may depend on their machines.
        for shift in (1..CLIENTS).filter(|_| name == EXPIRES) {
            if problem.is_some() && runner.is_deterministic() {
                let mut case = run.case.clone();
                case.sessions.iter_mut().for_each(|it| it.client = (it.client + shift) % CLIENTS);
                let shifted = runner.run(case)?;
                problem = problem.filter(|_| evaluate(&shifted, &runner.profile).is_some());
            }
        }
        learn(&mut runner.profile, name, &run.history, problem.is_none());
        failed.extend(problem.is_some().then(|| run.case.clone()));
        let is_fatal = is_fatal && problem.is_some();
        let problem = problem.map(|it| if is_fatal { with_story(it, &run) } else { it });
        rows.push(AdapterCheckRow { name: name.to_owned(), problem, is_fatal });
        if is_fatal {
            return Ok((rows, failed));
        }
    }
    for index in 0..runner.profile.distinct.len() {
        let mut other = runner.with_profile(runner.profile.distinct[index].clone());
        let (other_rows, other_failed) = run(&mut other, lease)?;
        let entry_point = other.profile.entry_point.as_deref().unwrap_or_default();
        rows.extend(other_rows.into_iter().filter(|it| it.problem.is_some()).map(|it| {
            AdapterCheckRow {
                name: format!("{}, with the entry point `{entry_point}`", it.name),
                ..it
            }
        }));
        failed.extend(other_failed);
        runner.profile.distinct[index] = other.profile;
    }
    Ok((rows, failed))
}

/// Runs a case and evaluates it. A problem counts only if one recurs with a longer lease, where
/// neither a library's fixed delays nor a busy machine explain it.
pub(super) fn run_confirmed<P>(
    runner: &mut Runner<'_>,
    (lease, sessions): (Duration, Vec<Session>),
    evaluate: impl Fn(&Run, &Profile) -> Option<P>,
) -> Result<(Run, Option<P>), RealError> {
    let run = runner.run(suite::case(&runner.profile, lease, sessions))?;
    let mut problem = evaluate(&run, &runner.profile);
    if problem.is_some() {
        let longer = runner.run(run.case.clone().with_lease(runner.profile.long_lease()))?;
        problem = problem.filter(|_| evaluate(&longer, &runner.profile).is_some());
    }
    Ok((run, problem))
}

/// Appends the calls, messages and standard error of a run to a problem, one on each line.
fn with_story(problem: String, run: &Run) -> String {
    let story = story(run, run.history.end);
    let omitted = (story.len() > MAX_STORY_LINES).then_some("\n       ...");
    let lines = story.iter().take(MAX_STORY_LINES);
    let lines =
        lines.map(|it| format!("\n{:>10}  {:<4}  {}", Time(it.at).to_string(), it.node, it.text));
    problem + &lines.collect::<String>() + omitted.unwrap_or_default()
}

/// Records what a check has shown about the adapter.
fn learn(profile: &mut Profile, check: &str, history: &History, has_passed: bool) {
    match check {
        GRANTS => {
            profile.release_requests = history.records[0].release_requests();
            let acquire = (Time::ZERO, history.records[0].granted().unwrap_or(Time::ZERO));
            let asked = BTreeSet::from_iter(history.requests(0, acquire).map(|(_, it)| it.server));
            let are_independent = !profile.elects && !profile.keeps_locks.failover;
            profile.has_quorum =
                are_independent && profile.servers > 2 && asked.len() * 2 > profile.servers;
        }
        WAITS => {
            let waiters = history.records[1..3].iter().filter_map(Record::acquire);
            profile.refusals =
                waiters.filter_map(|it| it.error.as_deref()).map(error_shape).collect();
            let (took, is_granted) = second_acquire(history).unwrap_or_default();
            (profile.ignores_timeouts, profile.longest_wait) = (is_granted && !has_passed, took);
        }
        // Most of a lease that was just granted would be left.
        ENDS => {
            profile.ends_with_connection =
                takeover(history).is_some_and(|it| it < history.ticks(LEASE / 4));
        }
        QUIET_RELEASE => {
            profile.notifies_on_release = !has_passed;
            let (from, period) = (Time::ZERO + history.lease * 2, history.lease * 5);
            let requests = history.requests(0, (from, from + period)).count();
            profile.idle_rate = requests as f64 / period.as_secs_f64();
            profile.idle_lease = history.lease;
        }
        _ => {}
    }
}

fn reconnects(Run { history, .. }: &Run, _: &Profile) -> Option<String> {
    let attempt = history.records.iter().rfind(|it| it.role == Role::Recovery);
    let problem = match (history.exits.first(), attempt) {
        (Some(_), _) => "exits",
        (None, Some(attempt)) if attempt.granted().is_none() => "keeps failing",
        _ => return None,
    };
    Some(format!("the adapter {problem} once its connections are reset"))
}

pub(super) fn grants(Run { history, .. }: &Run, profile: &Profile) -> Option<String> {
    if let Some(exit) = history.exits.first() {
        return Some(format!("as c{}, {}", exit.client + 1, exit.text));
    }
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

fn waits(Run { history, .. }: &Run, profile: &Profile) -> Option<String> {
    let (wait, (took, is_granted)) = (history.records[1].wait, second_acquire(history)?);
    (took > wait * 2 || took < wait / 4 && !is_granted && !profile.lacks_waiting).then(|| {
        format!(
            "asked to wait for {wait:?}, it waited for {took:.3?}; `wait_ms` is in milliseconds"
        )
    })
}

fn is_nested_granted(history: &History) -> bool {
    history.records[0].calls_of(CallKind::NestedAcquire).any(|call| call.is_granted())
}

fn nests(run: &Run, _: &Profile) -> Option<String> {
    let works = run.history.records[1].granted().is_some() && run.verdict.bug().is_none();
    (!works).then(|| "holding a second lock does not work".to_owned())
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
    // If a newcomer gets the lock, the lease did expire, and the library failed to wake its waiter.
    let has_expired = is_granted || history.records[2].granted().is_some();
    (!has_expired && took > history.lease * 2).then(|| {
        "the lock had not expired after three leases. If the library renews it, declare `renews`; \
         if it ends with the connection, set `leases` to false; otherwise check the unit of the \
         lease"
            .to_owned()
    })
}

/// The time from the crash of the first session to the grant of the second.
fn takeover(history: &History) -> Option<Duration> {
    let (crashed, granted) = (history.records[0].crashed?, history.records[1].granted()?);
    granted.0.checked_sub(crashed.0).map(Duration::from_nanos)
}

fn ends(Run { history, .. }: &Run, profile: &Profile) -> Option<String> {
    let takeover = takeover(history)?;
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
