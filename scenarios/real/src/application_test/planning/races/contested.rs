//! Aims races at the data that one worker has to itself without faults, and that two use in this run.
//! A claim has protected that data, and no longer does.

use super::{Finder, MARGIN, MAX_OCCURRENCES, MAX_WAIT, Race, candidates, is_work};
use crate::application_test::description::application::Application;
use crate::application_test::observation::Operation;
use crate::application_test::planning::points::Trace;
use crate::application_test::running::Fault;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The races after a time between two workers. Those on such data come first, and then the shortest.
/// `usual` has the operations of a run without faults.
pub(crate) fn contested(
    application: &Application,
    trace: &Trace<'_>,
    usual: &[Operation],
    after: Time,
) -> Vec<Fault> {
    let mut users = BTreeMap::<_, BTreeSet<_>>::new();
    for it in usual {
        for access in it.accesses() {
            users.entry((it.route.service, &*access.name)).or_default().insert(it.route.worker);
        }
    }
    let (finder, operations) = (Finder::new(trace), trace.operations);
    let race = |held: usize| {
        let own = &operations[held];
        let rivals = finder.rivals(held, finder.context(held)).into_iter();
        let rivals =
            rivals.map(|it| &operations[it.0]).filter(|it| it.route.worker != own.route.worker);
        let rank = |rival: &Operation| {
            let users = own.shared_with(rival).and_then(|it| users.get(&(own.route.service, it)));
            (users.is_none_or(|it| it.len() > 1), rival.end().since(own.at), held)
        };
        rivals.map(rank).filter(|it| it.1 <= MAX_WAIT).min()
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
