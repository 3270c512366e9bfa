//! Faults that hit every copy of a worker, so that a healthy copy cannot hide their damage.

use super::faults::Target;
use super::points::Trace;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks, ticks};
use crate::application_test::observation::{Operation, Party, Step};
use crate::application_test::running::{Case, Fault, MAX_FAULTS};
use crate::campaign::fault::{Action, Server};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// How long a server stays down after the last worker has wanted it, and at most.
const BOOT_MARGIN: Ticks = 3 * SECOND;
const MAX_BOOT_OUTAGE: Ticks = 15 * SECOND;

/// The first request of each worker, grouped by a key, in the order in which the keys appear.
fn first_requests<'a, K: Ord>(
    trace: &'a Trace<'_>,
    after: Time,
    key: impl Fn(&Operation, &Step) -> K,
) -> Vec<Vec<(&'a Operation, &'a Step)>> {
    let mut groups = BTreeMap::<K, Vec<(&Operation, &Step)>>::new();
    let is_target = |it: &Operation| it.asked.is_some() && it.at > after && !it.route.is_reliable;
    for (operation, step) in trace.iter().filter(|it| is_target(it.0)) {
        let group = groups.entry(key(operation, step)).or_default();
        if group.iter().all(|it| it.0.route.worker != operation.route.worker) {
            group.push((operation, step));
        }
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|it| it[0].0.at);
    groups
}

/// For each server, an outage that lasts while all workers boot.
pub(super) fn boot_outages(
    application: &Application,
    trace: &Trace<'_>,
    start: Time,
) -> Vec<Fault> {
    let outage = |group: Vec<(&Operation, &Step)>| {
        let (first, step) = *group.first()?;
        // A restart would only erase what `setup` has written.
        let is_skipped = first.route.party != Party::Server
            || application.topology.is_volatile(first.route.peer)
                && !application.file.setup.0.is_empty();
        let size = (ticks(group.last()?.0.at.since(first.at)) + BOOT_MARGIN).min(MAX_BOOT_OUTAGE);
        Target::new(first.asked.as_ref().filter(|_| !is_skipped)?, step)
            .fault(application, Action::RestartServer(Server::Leader, size))
    };
    first_requests(trace, start, |it, _| it.route.service).into_iter().filter_map(outage).collect()
}

/// For each request that all copies of a worker send, a case in which each loses its connection there.
pub(super) fn resets(
    application: &Application,
    base: &Case,
    trace: &Trace<'_>,
    start: Time,
) -> Vec<Case> {
    let reset = |(operation, step): &(&Operation, &Step)| {
        Target::new(operation.asked.as_ref()?, step).fault(application, Action::Reset)
    };
    let case = |group: Vec<(&Operation, &Step)>| {
        let workers = &application.workers[..application.initial_workers];
        let copies = workers.iter().filter(|it| it.1 == group[0].0.route.role).count();
        if group.len() != copies || !(2..=MAX_FAULTS).contains(&copies) {
            return None;
        }
        let mut faults = group.iter().map(reset).collect::<Option<Vec<_>>>()?;
        faults.sort_by_key(|it| it.sent_ns);
        Some(Case { aims_from: Some(1), ..base.with_faults(faults) })
    };
    let groups = first_requests(trace, start, |_, step| step.clone().request());
    let mut cases = Vec::from_iter(groups.into_iter().filter_map(case));
    // Several requests can share one write.
    cases.dedup_by_key(|it| it.faults[0].sent_ns);
    cases
}
