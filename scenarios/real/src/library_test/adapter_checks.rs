//! Checks that an adapter behaves as it declares. A wrong declaration would make a correct library
//! look broken, or leave a part of a broken one untested.
//!
//! `locklab adapter check` reports every problem. A test stops at one that the adapter must have
//! caused. After any other, the check's case joins the standard cases, where it becomes a finding.
//! The checks also record facts about the lock.

mod list;
mod results;

pub(super) use list::CHECKS;

use super::case::{Case, LEASE, Session};
use super::history::{History, Outcome, Record, error_shape};
use super::profile::Profile;
use super::runner::{Run, Runner};
use super::story::story;
use super::suite;
use crate::campaign::workload::Runner as _;
use list::{ENDS, GRANTS, HABITS, QUIET_RELEASE, REENTERS, RENEWS, WAITS};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use locklab_test_report::AdapterCheckRow;
use results::{is_reentered, second_acquire, takeover};
use std::collections::BTreeSet;

pub(super) struct Check {
    pub(super) name: &'static str,
    sessions: fn(&Profile) -> Result<Vec<Session>, Problem>,
    evaluate: fn(&Run, &Profile) -> Verdict,
}

/// Why a check did not pass.
pub(super) enum Problem {
    Skipped(&'static str),
    /// The adapter is wrong, and a test would blame its library.
    Fatal(String),
    /// The adapter or its library is wrong.
    Unclear(String),
    /// A correct adapter shows this when its library has a bug.
    OfLibrary(String),
}

/// The cases in which a failed check has shown a bug.
#[derive(Default)]
pub(super) struct Failed {
    /// Their bugs would look like others in a standard case, so they come first.
    pub(super) early: Vec<Case>,
    /// A standard case probably shows their bugs more simply.
    pub(super) late: Vec<Case>,
}

type Verdict = Result<(), Problem>;

const MAX_STORY_LINES: usize = 40;

/// The number of clients that take part in a check.
const CLIENTS: usize = 3;

/// The checks from which the checker learns the adapter's habits.
const INSTRUCTIVE: [&str; 4] = [GRANTS, WAITS, ENDS, QUIET_RELEASE];

fn severity(verdict: &Verdict) -> u8 {
    match verdict {
        Ok(()) | Err(Problem::Skipped(_)) => 0,
        Err(Problem::Unclear(_) | Problem::OfLibrary(_)) => 1,
        Err(Problem::Fatal(_)) => 2,
    }
}

impl Check {
    /// Runs the check unless it is skipped, and adds what it has shown to the runner's profile.
    ///
    /// A problem counts only if it recurs with a longer lease, where neither a library's fixed
    /// delays nor a busy machine explain it.
    pub(super) fn perform(
        &self,
        runner: &mut Runner<'_>,
    ) -> Result<(Option<Run>, Verdict), RealError> {
        let case = match (self.sessions)(&runner.profile) {
            Ok(sessions) => suite::case(&runner.profile, runner.profile.lease, sessions),
            Err(skipped) => return Ok((None, Err(skipped))),
        };
        let run = match runner.run(case) {
            Err(error)
                if self.is_probe(&runner.profile) && !matches!(error, RealError::Stopped) =>
            {
                return Ok((None, Err(Problem::Skipped("it rejects a second acquire"))));
            }
            run => run?,
        };
        let mut verdict = self.judge(&run, &runner.profile);
        let mut others = vec![run.case.clone().with_lease(runner.profile.long_lease())];
        // A wrong declaration affects all clients alike. A library may depend on their machines.
        if self.name == RENEWS && severity(&verdict) == 2 && runner.is_deterministic() {
            others.extend((1..CLIENTS).map(|shift| {
                let mut case = run.case.clone();
                case.sessions.iter_mut().for_each(|it| it.client = (it.client + shift) % CLIENTS);
                case
            }));
        }
        for case in others {
            if severity(&verdict) > 0 && !run.history.is_cut_short {
                let other = runner.run(case)?;
                let other = self.judge(&other, &runner.profile);
                verdict = std::cmp::min_by_key(verdict, other, severity);
            }
        }
        learn(&mut runner.profile, self.name, &run.history, severity(&verdict) == 0);
        Ok((Some(run), verdict))
    }

    /// True if it makes a call that the adapter has not declared, and may reject in any way.
    fn is_probe(&self, profile: &Profile) -> bool {
        self.name == REENTERS && !profile.description.reentrant
    }

    fn judge(&self, run: &Run, profile: &Profile) -> Verdict {
        let verdict = (self.evaluate)(run, profile);
        match severity(&verdict) == 2 || self.is_probe(profile) {
            true => verdict,
            false => all_answered(&run.history).and(verdict),
        }
    }
}

fn all_answered(history: &History) -> Verdict {
    let records = history.records.iter().filter(|record| record.crashed.is_none());
    let mut calls = records.flat_map(|record| &record.calls);
    calls.find(|call| call.outcome == Outcome::Pending).map_or(Ok(()), |call| {
        let waited = history.end.since(call.asked);
        Err(Problem::Unclear(format!(
            "`{}` was not answered within {waited:.3?}",
            call.kind.name()
        )))
    })
}

/// Runs all checks up to the first fatal problem, and completes the runner's profile.
pub(super) fn run(runner: &mut Runner<'_>) -> Result<(Vec<AdapterCheckRow>, Failed), RealError> {
    run_selected(runner, |_| true)
}

/// Runs only the checks on which the verdict of a given case depends.
pub(super) fn learn_habits(runner: &mut Runner<'_>) -> Result<(), RealError> {
    run_selected(runner, |name| INSTRUCTIVE.contains(&name)).map(drop)
}

fn run_selected(
    runner: &mut Runner<'_>,
    is_selected: fn(&'static str) -> bool,
) -> Result<(Vec<AdapterCheckRow>, Failed), RealError> {
    let mut rows = Vec::new();
    let mut failed = Failed::default();
    for check in CHECKS.iter().chain(HABITS).filter(|it| is_selected(it.name)) {
        let row =
            |problem, is_fatal| AdapterCheckRow { name: check.name.to_owned(), problem, is_fatal };
        match check.perform(runner) {
            // A library may be too busy for one case, and have bugs that the others show.
            Err(error @ RealError::Io(..)) if check.name != GRANTS => {
                rows.push(row(Some(error.to_string()), false));
            }
            Err(error) => return Err(error),
            Ok((_, Ok(()))) => rows.push(row(None, false)),
            Ok((None, _) | (_, Err(Problem::Skipped(_)))) => {}
            Ok((Some(run), Err(Problem::Fatal(problem)))) => {
                rows.push(row(Some(with_story(problem, &run)), true));
                return Ok((rows, failed));
            }
            Ok((Some(run), Err(Problem::Unclear(problem) | Problem::OfLibrary(problem)))) => {
                rows.extend((!run.history.is_cut_short).then(|| row(Some(problem), false)));
                let is_early = check.name == WAITS || HABITS.iter().any(|it| it.name == check.name);
                let cases = if is_early { &mut failed.early } else { &mut failed.late };
                cases.extend(run.verdict.bug().is_some().then_some(run.case));
            }
        }
    }
    for index in 0..runner.profile.distinct.len() {
        let mut other = runner.with_profile(runner.profile.distinct[index].clone());
        let (other_rows, other_failed) = run_selected(&mut other, is_selected)?;
        let entry_point = other.profile.entry_point.as_deref().unwrap_or_default();
        rows.extend(other_rows.into_iter().filter(|it| it.problem.is_some()).map(|it| {
            AdapterCheckRow {
                name: format!("{}, with the entry point `{entry_point}`", it.name),
                ..it
            }
        }));
        failed.early.extend(other_failed.early);
        failed.late.extend(other_failed.late);
        runner.profile.distinct[index] = other.profile;
    }
    Ok((rows, failed))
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
            let granted = history.records[0].granted().unwrap_or(Time::ZERO);
            let asked = BTreeSet::from_iter(
                history.requests(0, Time::ZERO, granted).map(|(_, it)| it.server),
            );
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
        // The test covers what the library allows, whatever its adapter declares.
        REENTERS => profile.description.reentrant |= !has_passed && is_reentered(history),
        // Most of a lease that was just granted would be left.
        ENDS if profile.class() != LockClass::FixedLease => {
            profile.ends_with_connection =
                takeover(history).is_some_and(|it| it < history.ticks(LEASE / 4));
        }
        QUIET_RELEASE => {
            profile.notifies_on_release = !has_passed;
            let (from, period) = (Time::ZERO + history.lease * 2, history.lease * 5);
            let requests = history.requests(0, from, from + period).count();
            profile.idle_rate = requests as f64 / period.as_secs_f64();
            profile.idle_lease = history.lease;
        }
        _ => {}
    }
}
