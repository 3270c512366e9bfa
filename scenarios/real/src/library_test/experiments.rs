//! Tests what a finding would claim, by running its case again with one change.
//!
//! The checker blames a call because of its timing. If the harm also occurs without that call, the
//! blame is withdrawn. A lock that seems to stay taken is watched for far longer. An excuse for a lock
//! that stays taken names what would free it, and holds only if that does.

use super::blame::suspects;
use super::case::{Case, Session, Ticks};
use super::checker::{Assumption, Rank, Violation, check};
use super::confirm::is_stall;
use super::history::{Aftermath, CallKind, History, Role, Suspect};
use super::runner::{Run, Runner};
use super::suite::PROBE;
use crate::virtual_time::wire::CONTROL;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_test_report::{Harm, Rule};
use std::time::Duration;

/// The most suspects that are tested in one run.
const MAX_SUSPECTS: usize = 4;

/// Omitting a request can shift a poll by this much.
const SHIFT: Ticks = 100;

/// How a control run differs from its case.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Control {
    pub(super) omissions: Vec<Omission>,
    /// The run ends at this time.
    pub(super) ends: Option<Time>,
    /// A session that was the last to fail. It is repeated after the epilogue until it succeeds.
    pub(super) retries: Option<usize>,
    pub(super) remedy: Option<Remedy>,
    /// Whether the history also gets the servers' side, which changes nothing else.
    pub(super) shows_servers: bool,
}

/// What must free a lock that stays taken, if its excuse is true.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Remedy {
    /// A session repeats its release until that succeeds.
    RepeatRelease,
    /// The servers learn that the connections of each stopped client have ended.
    CloseConnections,
}

impl Remedy {
    /// What a finding says if it has not helped.
    pub(super) fn failure(self) -> &'static str {
        match self {
            Self::RepeatRelease => {
                "repeating the release did not help (for that, an adapter must keep its lock \
                 object until a release has succeeded)"
            }
            Self::CloseConnections => "closing the half-open connections did not help",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Omission {
    /// The session ends before its call with this position.
    Call { session: usize, call: usize },
    /// Nothing that the client sends from this time arrives.
    Requests { client: usize, from: Time },
}

/// Returns the run with a remedy, if that fails to free a lock whose excuse names it. Otherwise, it
/// returns the run itself.
pub(super) fn verify_remedy(runner: &Runner<'_>, run: Run) -> Result<Run, RealError> {
    let assumes = |it| run.verdict.violations.iter().any(|other| other.excuse == Some(it));
    let remedy = Some(match run.verdict.bug() {
        Some(bug) if bug.rank < Rank::Minor => return Ok(run),
        // No release gets through a half-open connection.
        _ if assumes(Assumption::ConnectionsClose) => Remedy::CloseConnections,
        _ if assumes(Assumption::ReleaseSucceeds) => Remedy::RepeatRelease,
        _ => return Ok(run),
    });
    let control = Control { remedy, ..Control::default() };
    let other = runner.examine(Case { control, ..run.case.clone() })?;
    let has_failed = other.verdict.bug().is_some_and(|bug| {
        bug.rank < Rank::Minor && is_stall(bug.property)
            || matches!(bug.cause, Some(Rule::ClientRecovers | Rule::ProcessSurvives))
    });
    Ok(if has_failed { other } else { run })
}

/// Withdraws the blame from each suspect that an experiment clears, and checks the run again.
pub(super) fn verify_blame(runner: &Runner<'_>, mut run: Run) -> Result<Run, RealError> {
    let mut tested: Vec<Suspect> = Vec::new();
    let mut omissions = Vec::new();
    while let Some((violation, suspect)) = next_suspect(&run, &tested) {
        tested.push(suspect);
        let is_innocent = match violation.cause {
            Some(Rule::StallBounded) => admits_newcomer(runner, &run, suspect),
            _ => harm_remains(runner, &run, &violation, suspect, &mut omissions),
        };
        match is_innocent {
            Err(RealError::Stopped) => return Err(RealError::Stopped),
            Ok(true) => {
                run.history.acquitted.push(suspect);
                let profile = runner.profile.of(run.case.entry_point.as_deref());
                run.verdict = check(&run.history, &profile);
            }
            Ok(false) | Err(_) => {}
        }
    }
    Ok(run)
}

/// Runs the case without a suspect. If the harm remains, the suspect stays omitted in later runs,
/// because each of two calls may be enough for it.
fn harm_remains(
    runner: &Runner<'_>,
    run: &Run,
    violation: &Violation,
    suspect: Suspect,
    omitted: &mut Vec<Omission>,
) -> Result<bool, RealError> {
    let Some((omission, from)) = omission(&run.history, suspect, violation) else {
        return Ok(false);
    };
    let control = Control {
        omissions: [&omitted[..], &[omission]].concat(),
        ends: Some(violation.evident_at + run.history.ticks(SHIFT)),
        ..run.case.control.clone()
    };
    let other = runner.execute(Case { control, ..run.case.clone() })?;
    let remains = has_same_harm(&other, violation, from);
    omitted.extend(remains.then_some(omission));
    Ok(remains)
}

/// True if a new client is granted the lock that a silent one seems to block.
fn admits_newcomer(runner: &Runner<'_>, run: &Run, silent: Suspect) -> Result<bool, RealError> {
    const WAIT: Ticks = 4 * PROBE;
    let auditor = runner.profile.of(run.case.entry_point.as_deref()).contenders();
    let lock = Some(run.history.records[silent.session].lock.clone());
    let newcomer = Session::new(auditor, run.history.in_ticks(silent.since), 0).waiting(WAIT);
    let mut case = run.case.clone();
    case.sessions.push(Session { lock, ..newcomer });
    case.control.ends = Some(silent.since + run.history.ticks(WAIT));
    let other = runner.execute(case)?;
    Ok(other.history.records[run.case.sessions.len()].granted().is_some())
}

/// The first untested suspect of a bug, beginning with the one that would be reported.
fn next_suspect(run: &Run, tested: &[Suspect]) -> Option<(Violation, Suspect)> {
    (tested.len() < MAX_SUSPECTS).then_some(())?;
    let bugs = run.verdict.violations.iter().filter(|it| it.excuse.is_none());
    run.verdict.bug().into_iter().chain(bugs).find_map(|bug| {
        let mut all = suspects(&run.history, bug);
        let suspect = all.find(|new| tested.iter().all(|old| !old.is_same_call(new)))?;
        Some((bug.clone(), suspect))
    })
}

/// The least change that removes what is blamed, and the time from which the run then differs.
fn omission(
    history: &History,
    suspect: Suspect,
    violation: &Violation,
) -> Option<(Omission, Time)> {
    let Suspect { session, call, since } = suspect;
    let record = &history.records[session];
    let client = record.client;
    let blamed = call.map(|position| &record.calls[position]);
    let requests = history.requests(client, since, violation.evident_at).map(|(_, it)| it);
    let own =
        requests.filter(|it| it.text != CONTROL && blamed.is_none_or(|by| by.asked <= it.sent));
    // Cutting a client off also affects its other sessions.
    let is_alone = |from: &Time| {
        let others = history.records.iter().filter(|it| it.client == client);
        let others = others.filter(|it| !std::ptr::eq(*it, record));
        let mut periods = others.filter_map(|it| it.period(history.end));
        periods.all(|(start, end)| end < *from || start > violation.evident_at)
    };
    let is_acquire = blamed.is_some_and(|it| it.kind == CallKind::Acquire);
    match own.map(|it| it.sent).min().filter(is_alone).filter(|_| !is_acquire) {
        Some(sent) => {
            let from = sent - Duration::from_nanos(1);
            Some((Omission::Requests { client, from }, from))
        }
        None => Some((Omission::Call { session, call: call? }, blamed?.asked)),
    }
}

/// True if a control run, which differs from this time on, does the harm of a violation too.
fn has_same_harm(control: &Run, like: &Violation, from: Time) -> bool {
    use Rule::{
        HolderKeepsLock, MutualExclusion, OwnerIsolation, RenewalSurvivesErrors, UsableGrant,
    };
    let mut bugs = control.verdict.violations.iter().filter(|it| it.excuse.is_none());
    // Only a stall lasts.
    if like.at < like.evident_at {
        let middle = like.at + like.evident_at.since(like.at) / 2;
        let stalls = |it: &Violation| is_stall(it.property) || it.property == OwnerIsolation;
        return bugs.any(|it| stalls(it) && (it.at..it.evident_at).contains(&middle));
    }
    let earliest = from.max(like.at - control.history.ticks(SHIFT));
    bugs.any(|it| {
        let is_loss = matches!(
            it.rule(),
            (
                HolderKeepsLock
                    | MutualExclusion
                    | OwnerIsolation
                    | RenewalSurvivesErrors
                    | UsableGrant,
                None
            )
        );
        is_loss && it.harm == like.harm && it.at >= earliest
    })
}

/// What further attempts show, if a run with this bug ends with a lock or a client that seems stuck.
pub(super) fn aftermath(runner: &Runner<'_>, run: &Run, bug: &Violation) -> Option<Aftermath> {
    let stays_taken = |it: &Violation| it.excuse.is_none() && it.harm == Some(Harm::StaysTaken);
    let is_stuck =
        bug.cause == Some(Rule::ClientRecovers) || run.verdict.violations.iter().any(stays_taken);
    (is_stuck && bug.excuse.is_none() && !run.history.is_cut_short).then_some(())?;
    let records = &run.history.records;
    let is_final_failure = |index: &usize| {
        let record = &records[*index];
        let is_last = records[index + 1..].iter().all(|it| it.client != record.client);
        is_last && record.role != Role::Scripted && record.granted().is_none()
    };
    // The auditors of a semaphore may all have been granted it, though not at the same time.
    let last_audit = || records.iter().rposition(|it| it.role == Role::Audit);
    let failed = (0..records.len()).find(is_final_failure);
    let failed = failed.or_else(|| last_audit().filter(|_| run.history.stays_taken))?;
    let control = Control { retries: Some(failed), ..run.case.control.clone() };
    runner.execute(Case { control, ..run.case.clone() }).ok()?.history.aftermath
}
