//! Finds the operations that belong to a job, such as its claim and its completion, although the checks do
//! not read what they change.

use crate::application_test::observation::{Focus, Operation, Step};
use crate::application_test::running::LATE_LEAD;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The positions of the changes and calls that a worker makes without a break around its work, or that
/// keep the same distance from the work in every job. A timer's heartbeats do neither.
pub(super) fn operations(all: &[Operation], steps: &[Step], focus: &Focus) -> BTreeSet<usize> {
    let mut by_worker = BTreeMap::<_, Vec<_>>::new();
    for (index, operation) in all.iter().enumerate().filter(|it| it.1.is_visible()) {
        by_worker.entry(operation.route.worker).or_default().push(index);
    }
    let gap = |earlier: usize, later: usize| all[later].at.since(all[earlier].end());
    let is_work = |it: &usize| focus.covers(&all[*it]) && !all[*it].changes_schema();
    let mut found = BTreeSet::new();
    // By the step of the work and by the side, the neighbours of each job and their distances.
    let mut neighbours = BTreeMap::<_, Vec<(usize, Duration)>>::new();
    for own in by_worker.values() {
        let bursts = Vec::from_iter(own.chunk_by(|a, b| gap(*a, *b) <= LATE_LEAD));
        for (position, burst) in bursts.iter().enumerate() {
            let Some(work) = burst.iter().copied().find(is_work) else { continue };
            found.extend(*burst);
            let before = position.checked_sub(1).and_then(|it| bursts[it].last());
            let before = before.map(|it| (false, *it, gap(*it, burst[0])));
            let after = bursts
                .get(position + 1)
                .map(|it| (true, it[0], gap(burst[burst.len() - 1], it[0])));
            for (is_after, neighbour, distance) in before.into_iter().chain(after) {
                neighbours.entry((&steps[work], is_after)).or_default().push((neighbour, distance));
            }
        }
    }
    for all in neighbours.values().filter(|it| it.len() > 1) {
        let (first, usual) = all[0];
        if all.iter().all(|it| steps[it.0] == steps[first] && it.1.abs_diff(usual) <= LATE_LEAD) {
            found.extend(all.iter().map(|it| it.0));
        }
    }
    found
}
