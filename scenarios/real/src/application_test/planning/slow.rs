//! The cases in which one task is slow, while its process stays healthy.

use super::faults::Target;
use super::points::{Point, Trace};
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks, ticks};
use crate::application_test::observation::{Operation, Party};
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;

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

/// For each change of the work, a reply that is late until the other tasks of its process have taken the
/// same step. Each comes with the command of its worker.
pub(super) fn replies(
    application: &Application,
    trace: &Trace<'_>,
    work: &[&Point<'_>],
) -> Vec<(usize, Fault)> {
    let late_reply = |point: &&Point<'_>| {
        let (own, step) = (point.operation, &point.key.step);
        let alike = trace
            .iter()
            .filter(|it| it.0.route.worker == own.route.worker && it.1.name == step.name);
        let times = Vec::from_iter(alike.map(|it| it.0.end()));
        let gaps = times.windows(2).map(|pair| ticks(pair[1].max(pair[0]).since(pair[0])));
        let size = gaps.max().filter(|it| (1..=MAX_LATENESS).contains(it))?;
        let is_change = own.route.party == Party::Server && own.is_visible() && !own.is_uncommitted;
        let target = Target::new(own.answered.as_ref().filter(|_| is_change)?, step);
        Some((step.role, target.fault(application, Action::Delay(size + size / 4))?))
    };
    work.iter().filter_map(late_reply).collect()
}

/// The command of a worker that has several tasks, if a delay has shown that: while one request has waited,
/// the worker has sent another like it. Without faults, a pool can serve all tasks with one connection.
pub(crate) fn role_with_tasks(trace: &Trace<'_>, delay: &Fault) -> Option<usize> {
    let is_met = |it: &Operation| it.asked.iter().chain(&it.answered).any(|it| delay.meets(it));
    let (held, step) =
        trace.iter().find(|it| matches!(delay.action, Action::Delay(_)) && is_met(it.0))?;
    let mut meanwhile =
        trace.iter().filter(|(it, _)| (delay.start()..delay.end()).contains(&it.at));
    let has_overtaken = meanwhile.any(|(it, own)| {
        (it.route.worker, &own.name) == (held.route.worker, &step.name)
            && it.route.connection != held.route.connection
    });
    has_overtaken.then_some(step.role)
}
