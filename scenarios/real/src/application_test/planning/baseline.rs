//! The checked run without faults, which shows whether a test can prove anything.

use super::survey::Survey;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::failure;
use crate::application_test::description::config::PROGRESS;
use crate::application_test::description::ticks::ticks;
use crate::application_test::observation::claims::Kind;
use crate::application_test::observation::{Effect, Operation, Step};
use crate::application_test::running::{Case, History, Mode, Run, Runner};
use locklab_driver::RealError;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long jobs may wait without any fault, unless `recovery` is set.
const LONGEST_STANDSTILL: Duration = Duration::from_secs(900);

/// Checks a run without faults. If its invariants hold only late, all runs become that long.
pub(crate) fn baseline(runner: &mut Runner<'_>, survey: &mut Survey) -> Result<Run, RealError> {
    let recovery_ms =
        survey.base.recovery_ms.max(ticks(survey.history.end.since(survey.history.start)));
    let run = runner.run_in(Case { recovery_ms, ..survey.base.clone() }, Mode::Full)?;
    let late = run.history.checked_from.map(|from| run.history.held_at.since(from));
    if late.is_some_and(|late| late.as_secs() > 0)
        && run.history.verdicts.values().all(|it| !matches!(it.1, Verdict::Violated(_)))
    {
        survey.base.length_ms = ticks(run.history.held_at.since(run.history.start));
    }
    Ok(run)
}

/// Why a pass would prove too little, if a check is what gives the workers some of their
/// work. The survey runs no checks, so no fault is aimed at that work.
pub(crate) fn unsurveyed_work(survey: &Survey, baseline: &History) -> Option<String> {
    let known = BTreeSet::from_iter(
        survey.histories().flat_map(|it| survey.trace(it).steps).map(Step::request),
    );
    let during_checks = baseline
        .operations()
        .iter()
        .filter(|it| baseline.checks.iter().any(|check| check.contains(&it.at)));
    let mut steps = during_checks
        .filter(|it| survey.focus.covers(it))
        .map(|it| survey.vocabulary.step(it).request());
    let step = steps.find(|it| !known.contains(it))?;
    Some(format!(
        "only an invariant makes the workers send `{}`, so no fault is aimed at that work; also \
         send the load from a worker with `reliable = true`",
        step.name
    ))
}

/// Why every fault would seem to stop the work, if that stops by itself. Work that is simply finished
/// leaves nothing in its queue, whereas this queue keeps getting jobs.
fn standstill(runner: &mut Runner<'_>, survey: &Survey) -> Result<Option<String>, RealError> {
    let History { start, end, progress, .. } = survey.history;
    let (operations, halfway) = (survey.history.operations(), start + end.since(start) / 2);
    let late = || operations.iter().filter(|it| it.at >= halfway && it.effect == Effect::Change);
    let is_queue = |addition: &Operation| {
        operations.iter().any(|it| {
            it.request.is_claim && !it.request.is_cumulative && it.shared_with(addition).is_some()
        })
    };
    let Some(count) = progress.filter(|_| !late().any(|it| survey.focus.covers(it))) else {
        return Ok(None);
    };
    let Some(addition) = late().find(|it| it.request.is_cumulative && is_queue(it)) else {
        return Ok(None);
    };
    let wait = runner.application.file.recovery.unwrap_or(LONGEST_STANDSTILL);
    let later = runner.run_in(survey.base.clone(), Mode::Count(end + wait, count))?.history;
    Ok((later.progress == Some(count)).then(|| {
        format!(
            "the work stops without any fault: the count of finished work stays at {count} for {} s, \
             although `{}` keeps adding jobs",
            later.end.since(halfway).as_secs(),
            survey.vocabulary.step(addition).name
        )
    }))
}

/// Why a test would prove nothing, judging by the run without faults.
pub(crate) fn diagnose(
    runner: &mut Runner<'_>,
    survey: &Survey,
    baseline: &Run,
) -> Result<Option<String>, RealError> {
    let (application, history) = (runner.application, &baseline.history);
    for (name, (_, verdict)) in &history.verdicts {
        if let Verdict::Failed(why) = verdict {
            return Ok(Some(format!("the check {name:?} cannot run: {why}")));
        }
    }
    if let Some(why) = survey.why_idle(application, history) {
        return Ok(Some(why));
    }
    if let Some((_, why)) = history.violation(PROGRESS) {
        return Ok(Some(format!("even without faults, {why}")));
    }
    if let Some(why) = standstill(runner, survey)? {
        return Ok(Some(why));
    }
    let can_warn =
        [Kind::TwoHolders, Kind::Repetition].iter().any(|it| !survey.norm.subjects(*it).is_empty());
    if history.verdicts.is_empty() && survey.history.verdicts.is_empty() && !can_warn {
        let why = "it has nothing to check, and its traffic shows no lock, job or write to follow; give the workers more jobs, or add an `[[invariant]]` with a `name` and a `command`";
        return Err(failure("test the application", why.to_owned()));
    }
    for name in application.file.invariants.iter().map(|it| &it.name) {
        if let Some((_, why)) = history.violation(name)
            && application.file.warm_up.is_none()
            && runner
                .run_in(survey.base.with_warm_up(Duration::ZERO), Mode::BeforeWork)?
                .history
                .violation(name)
                .is_some_and(|it| it.1 == why)
        {
            return Ok(Some(format!(
                "the check {name:?} fails in the same way before any worker has run: {why}"
            )));
        }
    }
    let why = "a fault could hit no step of the work; shorten `warm_up`, or give work to a worker \
               that is not `reliable`";
    Ok(survey
        .trace(&survey.history)
        .points(survey.history.start)
        .is_empty()
        .then(|| why.to_owned()))
}
