//! Confirms that a violation is a bug, and reduces its case.

use super::case::{Case, Session};
use super::runner::{Run, Runner};
use crate::RealError;
use crate::line_protocol::v2::Mode;
use locklab_scenarios_core::test_report::Property;

/// The factor by which the lease, or the liveness bounds, grow for a confirmation.
pub(super) const CONFIRMATION_FACTOR: u32 = 5;

fn has_bug(run: &Run, property: Property) -> bool {
    run.verdict.bug().is_some_and(|bug| bug.property == property)
}

/// Returns true if the run's bug cannot be blamed on a short lease.
pub(super) fn confirm(runner: &mut Runner<'_>, run: &Run) -> Result<bool, RealError> {
    let Some(bug) = run.verdict.bug() else { return Ok(false) };
    if !bug.depends_on_timing {
        return Ok(true);
    }
    let lease_ms = run.case.lease_ms * u64::from(CONFIRMATION_FACTOR);
    let mut variants = vec![Case { lease_ms, ..run.case.clone() }];
    // Another lease changes the schedule, and may miss a race. Waiting for longer does not.
    if matches!(bug.property, Property::NoLeak | Property::NoDeadlock | Property::NoLostWakeup) {
        variants.push(Case { patience: CONFIRMATION_FACTOR, ..run.case.clone() });
    }
    for case in variants {
        if has_bug(&runner.run(case)?, bug.property) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Simplifies a case for as long as it violates the same guarantee, and `may_continue` allows.
pub(super) fn shrink(
    runner: &mut Runner<'_>,
    run: &Run,
    may_continue: &mut dyn FnMut() -> bool,
) -> Option<Run> {
    let property = run.verdict.bug()?.property;
    let (mut best, mut position): (Option<Run>, _) = (None, 0);
    loop {
        let case = &best.as_ref().unwrap_or(run).case;
        let Some(candidate) = simplifications(case).into_iter().nth(position) else { return best };
        if !may_continue() {
            return best;
        }
        match runner.run(candidate) {
            // The next simplification has moved up to this position.
            Ok(smaller) if has_bug(&smaller, property) => best = Some(smaller),
            _ => position += 1,
        }
    }
}

/// The cases that are one step simpler, with the largest steps first.
fn simplifications(case: &Case) -> Vec<Case> {
    let mut all = Vec::new();
    let mut add = |change: &dyn Fn(&mut Case)| {
        let mut simpler = case.clone();
        change(&mut simpler);
        all.extend((simpler != *case && !simpler.sessions.is_empty()).then_some(simpler));
    };
    for (index, session) in case.sessions.iter().enumerate() {
        (0..session.faults.len())
            .for_each(|fault| add(&|it| _ = it.sessions[index].faults.remove(fault)));
    }
    (0..case.sessions.len()).rev().for_each(|index| add(&|it| _ = it.sessions.remove(index)));
    add(&|it| (it.seed, it.jitter) = (1, false));
    add(&|it| it.shared = false);
    let changes: [fn(&mut Session); 5] = [
        |it| it.nested = None,
        |it| it.check_every = None,
        |it| it.extend_every = None,
        |it| it.mode = Mode::Write,
        |it| it.hold = it.hold.min(100),
    ];
    for change in changes {
        (0..case.sessions.len()).for_each(|index| add(&|it| change(&mut it.sessions[index])));
    }
    all
}
