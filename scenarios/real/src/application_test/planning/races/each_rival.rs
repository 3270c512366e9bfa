//! Plans a race for each distinct step that uses a job's data, and not only for the nearest.
//!
//! Such a rival is often periodic, like a sweeper, and sees what the job has written earlier.

use super::{Finder, MARGIN, MAX_OCCURRENCES, MAX_USES, MAX_WAIT, Race};
use crate::application_test::observation::{Effect, Party, Step};
use crate::application_test::running::LATE_LEAD;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How many of a job's earlier writes count.
const MAX_WRITES: usize = 4;

impl Finder<'_> {
    /// The last change that a request's worker has made, and those just before the request.
    fn earlier_writes(&self, held: usize) -> impl Iterator<Item = usize> {
        let operations = self.trace.operations;
        let own = &operations[held];
        let of_worker =
            (0..held).rev().filter(|it| operations[*it].route.worker == own.route.worker);
        let mut writes = Vec::from_iter(of_worker.take(MAX_USES).filter(|it| {
            let other = &operations[*it];
            other.effect == Effect::Change
                && other.route.party == Party::Server
                && other.end() <= own.at
        }));
        // A blocking request can end after requests that began later.
        writes.sort_by_key(|it| own.at.since(operations[*it].end()));
        let recent = writes.iter().filter(|it| own.at.since(operations[**it].end()) <= LATE_LEAD);
        let count = recent.count().clamp(1, MAX_WRITES);
        writes.into_iter().take(count)
    }

    /// The position of each operation that competes with a request or its job, and the wait for it.
    fn all_rivals(&self, held: usize) -> Vec<(usize, Duration)> {
        let operations = self.trace.operations;
        let context =
            BTreeSet::from_iter(self.context(held).into_iter().chain(self.earlier_writes(held)));
        let rivals = self.rivals(held, context).into_iter();
        let waits =
            rivals.map(|(index, _)| (index, operations[index].end().since(operations[held].at)));
        waits.filter(|it| it.1 <= MAX_WAIT).collect()
    }
}

/// The races with the rival steps that those in `planned` do not reach. The rarest rivals come first,
/// because no other case meets them by chance. `is_wanted` gets the steps of a request and of its rival.
pub(super) fn find(
    finder: &Finder<'_>,
    candidates: &BTreeMap<&Step, Vec<usize>>,
    planned: &[Race],
    is_wanted: impl Fn(&Step, &Step) -> bool,
) -> Vec<Race> {
    let steps = &finder.trace.steps;
    // A race can change a rival's reply, so requests are compared. Each is named by its first position.
    let mut firsts = BTreeMap::new();
    let first_of =
        |(index, step): (usize, &Step)| *firsts.entry(step.clone().request()).or_insert(index);
    let requests = Vec::from_iter(steps.iter().enumerate().map(first_of));
    let mut counts = vec![0_usize; steps.len()];
    requests.iter().for_each(|it| counts[*it] += 1);
    let reached_by = |race: &Race| {
        let delay = race.delay();
        let rivals = finder.all_rivals(race.held).into_iter();
        Vec::from_iter(rivals.filter(|it| it.1 <= delay).map(|it| requests[it.0]))
    };
    let mut races = Vec::new();
    for (step, occurrences) in candidates {
        let mut options = Vec::new();
        for &held in occurrences.iter().take(MAX_OCCURRENCES) {
            let rivals = finder.all_rivals(held).into_iter();
            let wanted = rivals.filter(|it| is_wanted(step, &steps[it.0]));
            options.extend(wanted.map(|(rival, wait)| (wait, held, requests[rival])));
        }
        options.sort_unstable();
        let own = planned.iter().filter(|it| occurrences.contains(&it.held));
        let mut reached = BTreeSet::from_iter(own.flat_map(reached_by));
        for (wait, held, rival) in options {
            if reached.insert(rival) {
                let race = Race { held, wait: wait + MARGIN };
                reached.extend(reached_by(&race));
                races.push((counts[rival], race));
            }
        }
    }
    races.sort_by_key(|(count, race)| (*count, race.held));
    races.into_iter().map(|it| it.1).collect()
}
