//! Guesses whether a violation follows from a former holder's release, or from skewed wall clocks.

use super::case::{Action, BRIEF};
use super::checker::Violation;
use super::history::{CallKind, Disturbance, History, Message, Outcome, Record, Suspect};
use crate::virtual_time::wire::CONTROL;
use locklab_contract::time::Time;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::{Harm, Rule};

/// What a violation is blamed on. Only an experiment can tell whether it did the harm.
pub(super) fn suspects(history: &History, violation: &Violation) -> impl Iterator<Item = Suspect> {
    let release = suspect_release(history, violation).map(|(.., suspect)| suspect);
    violation.suspect.into_iter().chain(release)
}

/// The request with which one client's release reached the servers while another held the lock, if
/// the violation is a harm that this could have done.
pub(super) fn late_release<'a>(
    history: &'a History,
    violation: &Violation,
) -> Option<(Time, &'a Message)> {
    suspect_release(history, violation).map(|(at, request, _)| (at, request))
}

fn suspect_release<'a>(
    history: &'a History,
    violation: &Violation,
) -> Option<(Time, &'a Message, Suspect)> {
    use Rule::{HolderKeepsLock, MutualExclusion, OwnerIsolation, UsableGrant};
    matches!(
        violation.rule(),
        (HolderKeepsLock | MutualExclusion | OwnerIsolation | UsableGrant, None)
    )
    .then_some(())?;
    let pairs =
        history.records.iter().flat_map(|it| history.records.iter().map(move |other| (it, other)));
    let pairs = pairs.filter(|(a, b)| a.client != b.client && a.conflicts_with(b));
    let late = pairs.filter_map(|(former, holder)| {
        let release = former.calls_of(CallKind::Release).next()?;
        holder.granted().filter(|at| former.acquire().is_some_and(|call| call.asked < *at))?;
        (!is_granted_over(history, former, holder)).then_some(())?;
        let sent = release.asked..=release.answered.unwrap_or(history.end);
        // A holder that has released its lock since then was not harmed.
        let has_ended = holder.calls_of(CallKind::Release).any(|it| {
            it.asked < violation.at && it.outcome == Outcome::Released(ReleaseOutcome::Done)
        });
        let granted = holder.granted().filter(|_| !has_ended)?;
        let requests = history.requests(former.client, granted, violation.at);
        let (at, request) =
            requests.filter(|(_, it)| sent.contains(&it.sent) && it.text != CONTROL).last()?;
        Some((at, request, history.suspect(former, Some(release), granted)?))
    });
    let late = late.filter(|(at, it, _)| !has_other_cause(history, violation, it.client, *at));
    late.max_by_key(|(at, ..)| *at)
}

/// True if the harm needs a fault, and none can have taken the lock from this client except through a
/// wrong clock, which is then the cause. The holders of a semaphore overlap by design.
fn has_other_cause(history: &History, violation: &Violation, client: usize, at: Time) -> bool {
    let mut faults = history.faults_of(client, at).peekable();
    let is_skew = |fault| is_due_to_skew(history, fault, violation);
    match history.is_semaphore {
        true => {
            history.injected().next().is_some()
                && faults.all(|fault| fault.action.sets_wall_clock() || is_skew(fault))
        }
        false => faults.peek().is_some() && faults.all(is_skew),
    }
}

/// True if two holders are due to the offset that a fault has left between wall clocks.
///
/// A jump of a server's clock also ends the locks that it has granted, and a slow clock also makes its
/// client overstay. The offset is the cause only if no such former holder has a part in the harm.
pub(super) fn is_due_to_skew(
    history: &History,
    fault: &Disturbance,
    violation: &Violation,
) -> bool {
    let may_have_ended = |record: &Record, granted: Time| match fault.action {
        Action::JumpServerClock(..) => {
            record.acquire().is_some_and(|call| call.asked <= fault.to)
                && granted <= fault.to + history.lease
        }
        Action::ClockRate(..100, _) => {
            fault.affects(record.client) && granted + history.lease / 2 <= violation.at
        }
        _ => true,
    };
    let grants = history.records.iter().filter_map(|record| Some((record, record.granted()?)));
    let (former, intact): (Vec<_>, Vec<_>) = grants
        .filter(|(_, granted)| *granted <= violation.at)
        .partition(|(record, granted)| may_have_ended(record, *granted));
    let holders = intact.iter().filter(|(record, _)| {
        record.calls_of(CallKind::Release).all(|call| call.asked >= violation.at)
    });
    let Some(first_grant) = holders.clone().map(|(_, granted)| *granted).min() else {
        return false;
    };
    let interferes = |&(record, granted): &(&Record, Time)| {
        let release = record.calls_of(CallKind::Release).next_back();
        let sent = granted..=release.and_then(|call| call.answered).unwrap_or(history.end);
        let mut requests = history.requests(record.client, first_grant, violation.at);
        // A request may refer to the lock by a hash or a session.
        let is_release =
            |it: &Message| it.text != CONTROL && release.is_some_and(|call| call.asked <= it.sent);
        requests
            .any(|(_, it)| sent.contains(&it.sent) && (it.names(&record.lock) || is_release(it)))
    };
    violation.harm == Some(Harm::TwoHolders)
        && holders.clone().any(|(record, _)| fault.affects(record.client))
        && holders.count() > 1
        && !former.iter().any(interferes)
}

/// True if an acquire succeeded with a request that arrived while another client held the lock. That
/// request did the harm, and not the release that follows it.
fn is_granted_over(history: &History, taker: &Record, holder: &Record) -> bool {
    holder.granted().zip(taker.granted()).is_some_and(|(from, to)| {
        history.requests(taker.client, from, to).any(|(_, request)| request.text != CONTROL)
    })
}

/// True if no fault can have delayed the release that sent this request, or made it fail.
pub(super) fn is_undisturbed(history: &History, request: &Message) -> bool {
    let records = history.records.iter().filter(|record| record.client == request.client);
    let releases = records.flat_map(|record| record.calls_of(CallKind::Release));
    let began = releases.map(|call| call.asked).filter(|at| *at <= request.sent).max();
    history.faults_of(request.client, request.sent + history.ticks(BRIEF)).all(|fault| match fault
        .action
    {
        Action::Pause(_) => Some(fault.to) <= began,
        action => !action.interrupts(),
    })
}
