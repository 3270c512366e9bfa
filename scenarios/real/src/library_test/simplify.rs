//! The simpler variants of a case.

use super::case::{Action, Case, LEASE, Session, Start};
use super::names::with_one_name;
use locklab_driver::line_protocol::v2::Mode;
use std::time::Duration;

/// With more sessions than this, groups of them are removed first.
const FEW_SESSIONS: usize = 6;

/// The cases that are one step simpler, with the largest steps first. `lease` has a snapshot.
pub(super) fn simplifications(case: &Case, lease: Duration) -> Vec<Case> {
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
    add(&|it| *it = with_one_name(it.clone()));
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
    add(&|it| {
        for fault in it.sessions.iter_mut().flat_map(|session| &mut session.faults) {
            if let Action::PowerOffServer(server, ticks) = fault.action {
                fault.action = Action::RestartServer(server, ticks);
            }
        }
    });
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

    #[test]
    fn sessions_that_nest_two_names_are_tried_in_turn_on_one() {
        let lease = Duration::from_secs(2);
        let (first, second) = (Session::new(0, 0, 100), Session::new(0, 50, 100));
        let outer = Session { lock: Some("L2".to_owned()), ..first.clone() };
        let nested = Case::new(lease, vec![outer, Session { inside: true, ..second.clone() }]);
        assert!(simplifications(&nested, lease).contains(&Case::new(lease, vec![first, second])));
    }
}
