//! Confirms that a violation is a bug, and reduces its case.

use super::case::{Case, LEASE, MAX_PATIENCE, Session, Start};
use super::checker::Violation;
use super::follow_up::{nearby, without_late_releases};
use super::profile::Profile;
use super::runner::{Run, Runner};
use crate::RealError;
use crate::line_protocol::v2::Mode;
use locklab_scenarios_core::test_report::Property;
use std::time::Duration;

/// The factor by which the lease, or the liveness bounds, grow for a confirmation.
pub(super) const CONFIRMATION_FACTOR: u32 = 5;

/// Applications use leases of this length, so a library that loses one without any fault has a bug.
const ORDINARY_LEASE: Duration = Duration::from_secs(10);

/// The number of nearby cases in which a violation may recur with the longer lease.
const NEARBY_CONFIRMATIONS: usize = 6;

/// With more sessions than this, groups of them are removed first.
const FEW_SESSIONS: usize = 6;

/// The violation of the same kind as `like` in a run. A bug counts only if it is the run's first.
pub(super) fn recurrence<'a>(run: &'a Run, like: &Violation) -> Option<&'a Violation> {
    let is_alike = |it: &&Violation| (it.rule(), it.excuse) == (like.rule(), like.excuse);
    match like.excuse {
        None => run.verdict.bug().filter(is_alike),
        Some(_) => run.verdict.violations.iter().find(is_alike),
    }
}

pub(super) fn is_stall(property: Property) -> bool {
    matches!(property, Property::NoLeak | Property::NoDeadlock | Property::NoLostWakeup)
}

fn shows(run: &Run, violation: &Violation) -> bool {
    recurrence(run, violation).is_some()
}

/// True if a lock was lost without any fault, at a lease that an application would use.
fn is_plain_loss(case: &Case, bug: &Violation, profile: &Profile) -> bool {
    matches!(bug.property, Property::HolderKeepsLock | Property::MutualExclusion)
        && (profile.is_lease_chosen || case.lease() >= ORDINARY_LEASE)
        && case.faults().next().is_none()
}

/// Returns true if the run's bug cannot be blamed on a short lease. `long_lease` is long enough for
/// a library's fixed delays not to matter.
pub(super) fn confirm(
    runner: &mut Runner<'_>,
    run: &Run,
    long_lease: Duration,
) -> Result<bool, RealError> {
    let Some(bug) = run.verdict.bug() else { return Ok(false) };
    // On the real clock, a busy machine can delay a report.
    let is_exact = runner.is_deterministic() || bug.property != Property::LossReported;
    if !bug.depends_on_timing && is_exact
        || run.case.lease() >= long_lease
        || is_plain_loss(&run.case, bug, &runner.profile)
    {
        return Ok(true);
    }
    // A library's timeouts may end a longer delay of a release. If the harm disappears when that
    // release never arrives, the short lease did not cause it.
    let control = without_late_releases(&run.case);
    if bug.property == Property::OwnerIsolation && control != run.case {
        let Run { verdict, .. } = runner.run(control)?;
        if verdict.violations.iter().all(|it| it.excuse.is_some() || is_stall(it.property)) {
            return Ok(true);
        }
    }
    let longer = run.case.clone().with_lease(long_lease);
    let mut variants = vec![longer.clone()];
    // Another lease changes the schedule, and may miss a race. Waiting for longer does not.
    if is_stall(bug.property) {
        let patience = MAX_PATIENCE.min(run.case.patience * CONFIRMATION_FACTOR);
        variants.push(Case { patience, ..run.case.clone() });
    }
    if runner.is_deterministic() {
        variants.extend(nearby(&longer).into_iter().take(NEARBY_CONFIRMATIONS));
    }
    for case in variants {
        if shows(&runner.run(case)?, bug) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Simplifies a case for as long as it violates the same rule, and `may_continue` allows. `lease` is
/// the one that has a snapshot.
pub(super) fn shrink(
    runner: &mut Runner<'_>,
    (run, bug, lease): (&Run, &Violation, Duration),
    may_continue: &mut dyn FnMut() -> bool,
) -> Option<Run> {
    let (mut best, mut position): (Option<Run>, _) = (None, 0);
    loop {
        let case = &best.as_ref().unwrap_or(run).case;
        let Some(candidate) = simplifications(case, lease).into_iter().nth(position) else {
            return best;
        };
        if !may_continue() {
            return best;
        }
        let is_large = case.sessions.len() > FEW_SESSIONS;
        match runner.run(candidate) {
            Ok(smaller) if recurrence(&smaller, bug).is_some_and(|it| it.rank <= bug.rank) => {
                // Otherwise the next simplification has moved up to this position.
                position = if is_large { 0 } else { position };
                best = Some(smaller);
            }
            _ => position += 1,
        }
    }
}

/// The cases that are one step simpler, with the largest steps first.
fn simplifications(case: &Case, lease: Duration) -> Vec<Case> {
    let mut all = Vec::new();
    let mut add = |change: &dyn Fn(&mut Case)| {
        let mut simpler = case.clone();
        change(&mut simpler);
        all.extend((simpler != *case && !simpler.sessions.is_empty()).then_some(simpler));
    };
    let count = case.sessions.len();
    if count > FEW_SESSIONS {
        add(&|it| it.sessions.truncate(count / 2));
        for quarter in (0..4).rev() {
            add(&|it| _ = it.sessions.drain(count * quarter / 4..count * (quarter + 1) / 4));
        }
    }
    if case.has_short_lease() {
        add(&|it| (it.lease_ms, it.patience) = (lease.as_millis() as u64, 1));
    }
    add(&|it| {
        it.sessions.iter_mut().for_each(|session| (session.lock, session.also) = (None, Vec::new()))
    });
    if case.sessions.iter().all(|session| session.lock.is_none()) && case.lease() == lease {
        add(&|it| it.start = Start::Snapshot);
    }
    let faults = case.sessions.iter().enumerate();
    let faults: Vec<_> = faults
        .flat_map(|(index, it)| (0..it.faults.len()).map(move |fault| (index, fault)))
        .collect();
    for &(index, fault) in &faults {
        add(&|it| _ = it.sessions[index].faults.remove(fault));
    }
    (0..count).rev().for_each(|index| add(&|it| _ = it.sessions.remove(index)));
    add(&|it| (it.seed, it.jitter) = (1, false));
    add(&|it| it.backoff = false);
    add(&|it| it.shared = false);
    add(&|it| it.entry_point = None);
    add(&|it| it.quiet = 0);
    add(&|it| it.start = if it.start == Start::Cold { Start::Warm } else { it.start });
    let changes: [fn(&mut Session); 6] = [
        |it| it.raises = false,
        |it| it.nested = None,
        |it| it.check_every = None,
        |it| it.extend_every = None,
        |it| it.mode = Mode::Write,
        |it| it.hold = it.hold.min(100),
    ];
    for change in changes {
        (0..count).for_each(|index| add(&|it| change(&mut it.sessions[index])));
    }
    for &(index, fault) in &faults {
        add(&|it| {
            let ticks = it.sessions[index].faults[fault].action.duration_mut();
            ticks.filter(|ticks| **ticks > 4 * LEASE).into_iter().for_each(|ticks| *ticks /= 2);
        });
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::suite;
    use locklab_protocols::time::Time;

    #[test]
    fn a_loss_without_faults_counts_at_a_short_lease_only_if_the_user_chose_it() {
        let loss = Violation::new(Property::HolderKeepsLock, Time::ZERO, String::new());
        let counts = |seconds, is_lease_chosen| {
            let profile = Profile { is_lease_chosen, ..Profile::default() };
            let case =
                suite::case(&profile, Duration::from_secs(seconds), vec![Session::new(0, 0, 50)]);
            is_plain_loss(&case, &loss, &profile)
        };
        assert_eq!([counts(5, false), counts(5, true), counts(10, false)], [false, true, true]);
    }
}
