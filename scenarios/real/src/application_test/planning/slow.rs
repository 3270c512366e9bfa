//! The cases in which one task is slow, while its process stays healthy.

use super::faults::Target;
use super::points::{Point, Trace};
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks, ticks};
use crate::application_test::observation::{Operation, Party};
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use std::collections::BTreeMap;

/// A long job lasts this many times as long as a pause, which outlasts one lease.
const LEASES: Ticks = 4;

/// How many calls to endpoints become long jobs, and the engine's steps that each may take.
const MAX_JOBS: usize = 2;
const JOB_STEPS: u64 = 600_000;

/// No reply waits longer for the other tasks of its process.
const MAX_LATENESS: Ticks = 30 * SECOND;

/// Makes a job outlast several leases, by delaying the reply of an endpoint that it calls.
pub(super) fn jobs(application: &Application, survey: &Survey, work: &[&Point<'_>]) -> Vec<Fault> {
    let affordable = JOB_STEPS / survey.steps_per_second().max(1) * u64::from(SECOND);
    let size = u64::from(survey.sizes[0] * LEASES).min(affordable) as Ticks;
    let calls = work.iter().filter(|it| it.operation.route.party == Party::Endpoint);
    let faults = calls.filter_map(|it| it.after(application, Action::Delay(size)));
    faults.filter(|it| it.action.size() > survey.sizes[0]).take(MAX_JOBS).collect()
}

/// Whether several tasks of a process take a step: one connection has it both before and after another.
fn is_concurrent(occurrences: &[&Operation]) -> bool {
    let mut last = BTreeMap::new();
    occurrences.iter().enumerate().any(|(position, it)| {
        last.insert(it.route.connection, position).is_some_and(|earlier| earlier + 1 < position)
    })
}

/// Delays the reply to each change of such a process, until its other tasks have taken the same step.
pub(super) fn replies(
    application: &Application,
    trace: &Trace<'_>,
    work: &[&Point<'_>],
) -> Vec<Fault> {
    let occurrences = |point: &Point<'_>| {
        let (worker, step) = (point.operation.route.worker, point.key.step.clone().request());
        let own = trace.iter().filter(|it| it.0.route.worker == worker && it.1.name == step.name);
        Vec::from_iter(own.filter(|it| it.1.clone().request() == step).map(|it| it.0))
    };
    let changes = work.iter().filter(|it| {
        let own = it.operation;
        own.route.party == Party::Server && own.is_visible() && !own.is_uncommitted
    });
    let changes = Vec::from_iter(changes.map(|it| (it, occurrences(it))));
    let has_tasks = |point: &Point<'_>| {
        let mut of_role = changes.iter().filter(|it| it.0.key.step.role == point.key.step.role);
        of_role.any(|it| is_concurrent(&it.1))
    };
    let late_reply = |(point, all): &(&&Point<'_>, Vec<&Operation>)| {
        let gaps = all.windows(2).map(|pair| ticks(pair[1].end().since(pair[0].end())));
        let size = gaps.max().filter(|it| (1..=MAX_LATENESS).contains(it))?;
        let target = Target::new(point.operation.answered.as_ref()?, &point.key.step);
        target.fault(application, Action::Delay(size + size / 4))
    };
    changes.iter().filter(|it| has_tasks(it.0)).filter_map(late_reply).collect()
}
