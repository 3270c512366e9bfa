//! Tries a race again: at other occurrences of its step, or with the wait that its run has shown.

use super::{
    Finder, MARGIN, MAX_OCCURRENCES, MAX_WAIT, Race, Rivalry, Waits, candidates, is_work,
    longest_wait,
};
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::ticks;
use crate::application_test::observation::Operation;
use crate::application_test::planning::survey::Survey;
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use std::time::Duration;

/// At how many occurrences of its step a request waits as long as it may, after it has missed its rival.
const LONG_WAITS: usize = 3;

/// A race at each occurrence of the step of a fault in the survey, with the rival that `choose` selects.
fn at_occurrences(
    application: &Application,
    survey: &Survey,
    fault: &Fault,
    choose: impl Fn(Waits) -> Option<(Rivalry, Duration)>,
) -> Vec<(Rivalry, Fault)> {
    let trace = survey.trace(&survey.history);
    let finder = Finder::new(&trace);
    let is_met =
        |it: &usize| trace.operations[*it].asked.as_ref().is_some_and(|it| fault.meets(it));
    let alike = candidates(&finder, survey.history.start, is_work)
        .into_values()
        .find(|all| all.iter().any(is_met));
    let race = |held| {
        let (rivalry, wait) = choose(finder.waits(held))?;
        Some((rivalry, Race { held, wait: wait + MARGIN }.fault(application, &finder)?))
    };
    alike.into_iter().flatten().take(MAX_OCCURRENCES).filter_map(race).collect()
}

/// The nearest race at each occurrence of the step of a fault.
pub(crate) fn repetitions(application: &Application, survey: &Survey, fault: &Fault) -> Vec<Fault> {
    let nearest = |all: Waits| all.into_iter().flatten().min_by_key(|it| it.1);
    at_occurrences(application, survey, fault, nearest).into_iter().map(|it| it.1).collect()
}

/// Further attempts at a race whose run has missed the rival. Holding a request back can change what a client
/// asks next. The request then waits as long as it may, and that run shows when a rival really comes.
pub(crate) fn retries(
    application: &Application,
    survey: &Survey,
    run: &[Operation],
    fault: &Fault,
) -> Option<Vec<Fault>> {
    // In the run, the request may never arrive.
    let trace = &survey.trace(&survey.history);
    let operations = trace.operations;
    let held =
        operations.iter().position(|it| it.asked.as_ref().is_some_and(|it| fault.meets(it)))?;
    let context = Vec::from_iter(
        Finder::new(trace).context(held).into_iter().skip(1).map(|it| &operations[it]),
    );
    // A request that holds locks or a lease would keep its rivals out.
    if context.iter().any(|it| it.is_visible() || it.request.is_claim)
        || longest_wait(operations, held) < MAX_WAIT
    {
        return None;
    }
    let own = &operations[held];
    let is_twin =
        |it: &&Operation| it.at > own.at && context.iter().any(|read| it.repeats_read(read));
    // If only its own connection repeats the read, a longer wait would only provoke a timeout.
    operations.iter().filter(is_twin).find(|it| it.route.connection != own.route.connection)?;
    let wait = ticks(run.iter().find(is_twin)?.end().since(own.at) + MARGIN);
    let longest = ticks(MAX_WAIT).min(fault.limit(application)?);
    let resized = |fault: &Fault, size| Fault { action: Action::Delay(size), ..fault.clone() };
    match fault.action.size() {
        size if size == longest => (wait < size).then(|| vec![resized(fault, wait)]),
        size if size < wait => {
            let mut best = at_occurrences(application, survey, fault, |all| all[0]);
            best.retain(|it| it.0 < Rivalry::Conflict);
            best.sort_by_key(|it| (it.0, it.1.action.size()));
            Some(best.iter().take(LONG_WAITS).map(|it| resized(&it.1, longest)).collect())
        }
        _ => None,
    }
}
