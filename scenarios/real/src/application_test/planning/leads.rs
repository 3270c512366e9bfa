//! Aims a further fault at the workers and the claim of a sign, so that it does harm if it can.

use super::points::Trace;
use super::races;
use super::recovery::{is_allowed, precedes_checks, with_fault};
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::observation::claims::{Kind, Sign};
use crate::application_test::running::{Case, Fault, Run};
use locklab_contract::time::Time;

/// How many races follow a sign that two workers believe they have one claim.
const MAX_RACES: usize = 4;

/// The cases that continue a run from one of its signs.
pub(crate) fn pursue(
    application: &Application,
    survey: &Survey,
    run: &Run,
    trace: &Trace<'_>,
    sign: &Sign,
) -> Vec<Case> {
    let shown = sign.evidence.map(|it| trace.operations[it].end()).unwrap_or_default();
    let after = run.case.faults.iter().map(Fault::end).fold(shown, Time::max);
    let mut faults = match sign.kind {
        Kind::TwoHolders => races::faults(application, trace, after, &|_| true).nearest,
        Kind::Intrusion | Kind::Redelivery => {
            let mut all =
                races::contested(application, trace, &survey.trace(&survey.history), after);
            all.truncate(MAX_RACES);
            all
        }
        Kind::Silence => {
            let fault = for_rescuer(application, run, sign);
            let faults = fault.map(|it| [&run.case.faults[..], &[it]].concat());
            let cases = faults.map(|it| run.case.with_faults(it));
            return Vec::from_iter(cases.filter(|it| is_allowed(application, it)));
        }
        Kind::Leak | Kind::Orphan | Kind::Stall | Kind::Repetition => Vec::new(),
    };
    faults.retain(|it| precedes_checks(&run.history, it.start()));
    let aims_from = Some(run.case.faults.len());
    let cases = faults.into_iter().map(|it| Case { aims_from, ..with_fault(application, run, it) });
    cases.filter(|it| is_allowed(application, it)).collect()
}

/// If a worker runs on but has stopped a regular request, a copy hides that from the checks. That copy
/// then gets the last fault too.
fn for_rescuer(
    application: &Application,
    Run { case, history, .. }: &Run,
    sign: &Sign,
) -> Option<Fault> {
    let (last, workers) = (case.faults.last()?, &application.workers);
    let has_stopped = |worker: usize| {
        history
            .signs
            .iter()
            .any(|it| (it.kind, it.worker, &it.subject) == (sign.kind, worker, &sign.subject))
    };
    let mut copies =
        (0..application.initial_workers).filter(|it| workers[*it].1 == workers[sign.worker].1);
    let rescuer = copies.find(|it| !has_stopped(*it) && history.workers[*it].is_running())?;
    let mut later = history
        .messages()
        .filter(|it| it.sent > history.healed && precedes_checks(history, it.sent));
    let alike = later.find(|it| {
        (it.route.worker, it.is_request, &it.label) == (rescuer, last.is_request, &last.message)
    });
    Some(last.moved_to(alike?))
}
