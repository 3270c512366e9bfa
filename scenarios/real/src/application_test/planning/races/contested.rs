//! Aims races at the steps that one worker has to itself without faults, and that two take in this run.
//! A claim has protected those steps, and no longer does.

use super::{Finder, MARGIN, MAX_OCCURRENCES, MAX_WAIT, Race, candidates, is_work};
use crate::application_test::description::application::Application;
use crate::application_test::planning::points::Trace;
use crate::application_test::running::Fault;
use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The races after a time between two workers. Those against such steps come first, the most frequent
/// before those that one worker may have had by chance. `usual` is a run without faults.
pub(crate) fn contested(
    application: &Application,
    trace: &Trace<'_>,
    usual: &Trace<'_>,
    after: Time,
) -> Vec<Fault> {
    let mut takers = BTreeMap::<_, Vec<_>>::new();
    usual.iter().for_each(|(it, step)| takers.entry(step).or_default().push(it.route.worker));
    takers.retain(|_, all| all.iter().all(|it| *it == all[0]));
    let (finder, operations) = (Finder::new(trace), trace.operations);
    let race = |held: usize| {
        let own = &operations[held];
        let rivals = finder.rivals(held, finder.context(held)).into_iter().map(|it| it.0);
        let rank = |rival: usize| {
            let frequency = takers.get(&trace.steps[rival]).map(|it| it.len().ilog2());
            (Reverse(frequency), operations[rival].end().since(own.at), held)
        };
        let others = rivals.filter(|it| operations[*it].route.worker != own.route.worker);
        others.map(rank).filter(|it| it.1 <= MAX_WAIT).min()
    };
    let steps = candidates(&finder, after, is_work).into_values();
    let best = steps.filter_map(|all| all.into_iter().take(MAX_OCCURRENCES).filter_map(race).min());
    let races = BTreeSet::from_iter(best)
        .into_iter()
        .map(|(_, wait, held)| Race { held, wait: wait + MARGIN });
    let mut seen = BTreeSet::new();
    let faults = races.filter_map(|it| it.fault(application, &finder));
    faults.filter(|it| seen.insert((it.sent_ns, it.worker))).collect()
}
