//! Confirms that a violation is not an effect of a short lease.

use super::case::{Action, Case, Fault, LEASE, MAX_PATIENCE, Phase, Ticks};
use super::checker::Violation;
use super::follow_up::nearby;
use super::profile::Profile;
use super::runner::{Run, Runner};
use crate::campaign::workload::Runner as _;
use locklab_driver::RealError;
use locklab_test_report::Rule;
use std::time::Duration;

/// The factor by which the lease, or the liveness bounds, grow for a confirmation.
pub(super) const CONFIRMATION_FACTOR: u32 = 5;

/// Applications use leases of this length, so a library that loses one without any fault has a bug.
const ORDINARY_LEASE: Duration = Duration::from_secs(10);

/// Removing a fault can shift a poll or a renewal by this much.
const SAME_MOMENT: Ticks = LEASE / 2;

/// The number of nearby cases in which a violation may recur with the longer lease.
const NEARBY_CONFIRMATIONS: usize = 6;

/// The violation of the same kind as `like` in a run. A bug counts only if it is the run's first.
pub(super) fn recurrence<'a>(run: &'a Run, like: &Violation) -> Option<&'a Violation> {
    let is_alike = |it: &&Violation| {
        (it.rule(), it.excuse) == (like.rule(), like.excuse) && misses_same_event(it, like)
    };
    match like.excuse {
        None => run.verdict.bug().filter(is_alike),
        Some(_) => run.verdict.violations.iter().find(is_alike),
    }
}

/// False if only one of two waiters has missed a release.
fn misses_same_event(one: &Violation, other: &Violation) -> bool {
    let [one, other] = [one, other].map(|it| it.missed().is_some_and(|it| it.how.is_release()));
    one == other
}

/// The bug of a run with fewer faults, if it does the same harm at the same moment. It may break
/// another rule, because a rule can blame a fault that merely happened to precede the harm.
pub(super) fn same_harm_with_fewer_faults<'a>(
    run: &'a Run,
    original: &Case,
    like: &Violation,
) -> Option<&'a Violation> {
    let guarantee = |it: &Violation| match it.property {
        Rule::RenewalSurvivesErrors => Rule::HolderKeepsLock,
        property => property,
    };
    let is_alike = |bug: &&Violation| {
        bug.harm == like.harm
            && misses_same_event(bug, like)
            && (bug.harm.is_some() || guarantee(bug) == guarantee(like))
            && bug.at.max(like.at).since(bug.at.min(like.at)) < run.history.ticks(SAME_MOMENT)
    };
    let has_fewer = run.case.faults().count() < original.faults().count();
    run.verdict.bug().filter(|_| has_fewer && like.excuse.is_none()).filter(is_alike)
}

pub(super) fn is_stall(property: Rule) -> bool {
    matches!(property, Rule::NoLeak | Rule::NoDeadlock | Rule::NoLostWakeup)
}

/// True if a lock was lost without any fault, at a lease that an application would use.
fn is_plain_loss(case: &Case, bug: &Violation, profile: &Profile) -> bool {
    matches!(bug.property, Rule::HolderKeepsLock | Rule::MutualExclusion)
        && (profile.is_lease_chosen || case.lease() >= ORDINARY_LEASE)
        && case.faults().next().is_none()
}

/// Gives the times of under a lease the real length that they had with the old one. A race depends
/// on a library's fixed delays, which do not grow with the lease.
fn at_old_pace(mut case: Case, old_lease_ms: u64) -> Case {
    for session in &mut case.sessions {
        let faults = session.faults.iter_mut().filter_map(|fault| fault.action.duration_mut());
        let times = [&mut session.start, &mut session.hold].into_iter().chain(&mut session.wait);
        for ticks in times.chain(faults).filter(|ticks| **ticks < LEASE) {
            *ticks = (u64::from(*ticks) * old_lease_ms).div_ceil(case.lease_ms) as Ticks;
        }
    }
    case
}

/// Returns true if the run's bug cannot be blamed on a short lease.
pub(super) fn confirm(runner: &mut Runner<'_>, run: &Run) -> Result<bool, RealError> {
    Ok(confirmed_run(runner, run)?.is_some())
}

/// The run to report, unless its bug can be blamed on a short lease. If only a fault at another message
/// shows the bug with a longer lease, that run is returned, because the first may blame harmless code.
pub(super) fn confirmed_run(runner: &mut Runner<'_>, run: &Run) -> Result<Option<Run>, RealError> {
    let Some(bug) = run.verdict.bug() else { return Ok(None) };
    let long_lease = runner.profile.long_lease();
    // On the real clock, a busy machine can delay a report.
    let is_exact = runner.is_deterministic() || bug.property != Rule::LossReported;
    if !bug.depends_on_timing && is_exact
        || run.case.lease() >= long_lease
        || is_plain_loss(&run.case, bug, &runner.profile)
    {
        return Ok(Some(run.clone()));
    }
    // A library's timeouts may end a longer delay of a release. The harm has disappeared in a run
    // without that release, so the short lease did not cause it.
    let delays_release = |it: &Fault| {
        it.phase == Phase::Release && matches!(it.action, Action::Pause(_) | Action::Delay(_))
    };
    let is_verified = bug.property == Rule::OwnerIsolation && runner.is_deterministic();
    if is_verified && run.case.faults().any(delays_release) {
        return Ok(Some(run.clone()));
    }
    let longer = run.case.clone().with_lease(long_lease);
    let mut variants = vec![longer.clone()];
    // Another lease changes the schedule, and may miss a race. Waiting for longer does not.
    if is_stall(bug.property) {
        let patience = MAX_PATIENCE.min(run.case.patience * CONFIRMATION_FACTOR);
        variants.push(Case { patience, ..run.case.clone() });
    }
    if runner.is_deterministic() {
        variants.push(at_old_pace(longer.clone(), run.case.lease_ms));
        variants.extend(nearby(&longer).into_iter().take(NEARBY_CONFIRMATIONS));
    }
    let triggers = |case: &Case| Vec::from_iter(case.faults().map(|fault| fault.trigger));
    for case in variants {
        let other = runner.run(case)?;
        if recurrence(&other, bug).is_some() {
            let has_moved = triggers(&other.case) != triggers(&run.case);
            return Ok(Some(if has_moved { other } else { run.clone() }));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::case::{Session, Trigger};
    use crate::library_test::checker::Verdict;
    use crate::library_test::history::History;
    use crate::library_test::suite;
    use locklab_contract::time::Time;
    use locklab_test_report::Harm;

    #[test]
    fn a_race_keeps_its_real_times_while_a_long_hold_grows_with_the_lease() {
        let case = Case::new(Duration::from_secs(10), vec![Session::new(0, 500, 3200).waiting(60)]);
        assert_eq!(at_old_pace(case, 2000).sessions, [Session::new(0, 100, 3200).waiting(12)]);
    }

    #[test]
    fn a_fault_is_not_blamed_for_harm_that_occurs_at_the_same_moment_without_it() {
        let (lease, holder) = (Duration::from_secs(2), Session::new(0, 0, 30_000));
        let with_reset = holder.clone().with(Phase::Hold, Trigger::After(9), Action::Reset);
        let bug = |property, harm, seconds| {
            let at = Time::ZERO + Duration::from_secs(seconds);
            Violation { harm, ..Violation::new(property, at, String::new()) }
        };
        let blamed = bug(Rule::RenewalSurvivesErrors, Some(Harm::TwoHolders), 50);
        let is_same = |other| {
            let run = Run {
                case: Case::new(lease, vec![holder.clone()]),
                history: History { lease, ..History::default() },
                verdict: Verdict { violations: vec![other], ..Verdict::default() },
            };
            let original = Case::new(lease, vec![with_reset.clone()]);
            same_harm_with_fewer_faults(&run, &original, &blamed).is_some()
        };
        assert!(is_same(bug(Rule::MutualExclusion, Some(Harm::TwoHolders), 50)));
        assert!(!is_same(bug(Rule::MutualExclusion, Some(Harm::TwoHolders), 10)));
        assert!(!is_same(bug(Rule::HolderKeepsLock, None, 50)));
    }

    #[test]
    fn a_loss_without_faults_counts_at_a_short_lease_only_if_the_user_chose_it() {
        let loss = Violation::new(Rule::HolderKeepsLock, Time::ZERO, String::new());
        let counts = |seconds, is_lease_chosen| {
            let profile = Profile { is_lease_chosen, ..Profile::default() };
            let case =
                suite::case(&profile, Duration::from_secs(seconds), vec![Session::new(0, 0, 50)]);
            is_plain_loss(&case, &loss, &profile)
        };
        assert_eq!([counts(5, false), counts(5, true), counts(10, false)], [false, true, true]);
    }
}
