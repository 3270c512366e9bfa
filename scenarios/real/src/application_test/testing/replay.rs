//! Replays and shrinks a saved finding.

use super::cause::Violation;
use super::tester::{Knowledge, Tester, witness};
use crate::application_test::checking::claims::describe;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::{Application, failure};
use crate::application_test::observation::claims::Strength;
use crate::application_test::planning::{Standard, Survey, enumerated};
use crate::application_test::reporting::artifact::{ApplicationArtifact, ApplicationReplay, hash};
use crate::application_test::reporting::story::{finding, outline, story};
use crate::application_test::running::{
    Fault, History, MAX_EXTRA_ATTEMPTS, Mode, Patience, Run, Runner,
};
use crate::campaign::ReplayLimits;
use crate::campaign::findings::Cause as _;
use crate::campaign::replay::Outcome;
use crate::campaign::shrink::shrink;
use crate::campaign::workload::Runner as _;
use locklab_driver::RealError;
use locklab_test_report::TestFinding;
use std::sync::Arc;
use std::time::Duration;

/// The number of similar cases that must pass before a finding counts as fixed.
const NEARBY_RUNS: usize = 24;

/// The message of a fault has arrived this long after the fault would begin.
const LOOKAHEAD: Duration = Duration::from_secs(5);

/// What the cases that resemble the recorded one have shown.
enum Similar {
    /// This many have passed.
    Passed(usize),
    /// They prove nothing, for this reason.
    Inconclusive(String),
}

/// Adds the step of the first fault to a failing run, if its file lacks that.
fn located(runner: &mut Runner<'_>, mut run: Run) -> Result<Run, RealError> {
    let fails = run.history.verdicts.keys().any(|name| run.history.violation(name).is_some());
    if let Some(fault) = run.case.faults.first().filter(|it| fails && it.site.is_none()) {
        // The survey lacks the message if the case has other latencies, or is of a rare job.
        let mode = Mode::Seek(fault.start(), fault.start() + LOOKAHEAD, &|_| false);
        let usual = runner.run_in(run.case.with_faults(Vec::new()), mode)?.history;
        let step = Survey::take(runner, run.case.seed)?.step_of(fault, &usual);
        run.case = run.case.at_step(step);
    }
    Ok(run)
}

impl ApplicationArtifact {
    /// Returns the first run in which the check fails or cannot run, or else one that passes.
    fn find(
        &self,
        tester: &mut Tester<'_>,
        limits: &ReplayLimits<'_>,
    ) -> Result<(Run, Similar), RealError> {
        let (application, runner) = (tester.runner.application, &mut tester.runner);
        self.case
            .validate(application)
            .map_err(|why| failure("replay the case", why.to_owned()))?;
        let fails = |run: &Run| {
            let verdict = run.history.verdicts.get(&self.check);
            matches!(verdict, Some((_, Verdict::Violated(_) | Verdict::Failed(_))))
        };
        let mut survey = None;
        if self.case.checks_claims || self.follows_sign {
            survey = Some(Survey::take(runner, self.case.seed)?);
        }
        let run =
            runner.run_in(self.case.clone().masked().at_step(self.step.clone()), Mode::Full)?;
        // The test has already waited for these programs.
        let patience = if hash(&run) == self.hash { Patience::Jump } else { Patience::WaitAndJump };
        let run = runner.outlast(run, &self.check, patience)?;
        let case = run.case.clone();
        if let Some(why) = run.history.why_broken(application).filter(|_| case.faults.is_empty()) {
            return Ok((run, Similar::Inconclusive(why)));
        }
        if fails(&run) || hash(&run) == self.hash || self.is_of_warning() {
            return Ok((run, Similar::Passed(0)));
        }
        // The programs have changed, so the faults may have missed their messages. A shrunk fault
        // is barely long enough, so each is tried longer too.
        let survey = survey.map_or_else(|| Survey::take(runner, case.seed), Ok)?;
        let longer = |it: &Fault| {
            let limit = it.limit(application).unwrap_or_default();
            it.action.resized(it.action.size().saturating_mul(2).min(limit).max(it.action.size()))
        };
        let faults = case.faults.iter().map(|it| Fault { action: longer(it), ..it.clone() });
        let mut cases = vec![
            runner.aim(case.clone(), 0, None)?,
            runner.aim(case.with_faults(faults.collect()), 0, None)?,
        ];
        let is_alike = |new: &Fault| {
            case.faults
                .iter()
                .any(|old| (old.action.kind(), old.is_race) == (new.action.kind(), new.is_race))
        };
        let standard = Standard::plan(application, &survey);
        let others = enumerated(application, &survey, &standard);
        let singles = standard.cases.into_iter().map(|it| it.case).chain(others);
        cases.extend(singles.filter(|case| case.faults.iter().all(is_alike)).take(NEARBY_RUNS));
        for other in &mut cases {
            other.extra_attempts = MAX_EXTRA_ATTEMPTS;
            other.watched.clone_from(&case.watched);
            other.checks_claims = case.checks_claims;
            if !run.history.slow_recoveries.is_empty() {
                other.recovery_ms = case.recovery_ms;
            }
        }
        let mut first = None;
        let outcome = limits.search(tester, cases, |_, other, _| {
            first.get_or_insert_with(|| other.run.clone());
            Ok(Some(other.run).filter(fails))
        })?;
        let run = first.unwrap_or(run);
        let similar = match outcome {
            Outcome::Fails(other) => return Ok((other, Similar::Passed(0))),
            Outcome::Passes(count) => survey
                .why_idle(application, &run.history)
                .map_or(Similar::Passed(count), Similar::Inconclusive),
            Outcome::Unfinished(why) => Similar::Inconclusive(why),
        };
        Ok((run, similar))
    }

    /// Runs the case again. If the run differs from the recorded one and passes, the faults are also
    /// tried at other messages.
    ///
    /// # Errors
    ///
    /// If the case does not fit the application, or a run ends early.
    pub fn replay(
        &self,
        application: &Application,
        limits: &ReplayLimits<'_>,
    ) -> Result<ApplicationReplay, RealError> {
        let (stop, startup) = application.timing();
        limits
            .enforce(stop, startup, || self.replay_on(&mut Tester::new(application, None), limits))
    }

    fn replay_on(
        &self,
        tester: &mut Tester<'_>,
        limits: &ReplayLimits<'_>,
    ) -> Result<ApplicationReplay, RealError> {
        let ((run, similar), runner) = (self.find(tester, limits)?, &mut tester.runner);
        let run = located(runner, run)?;
        let names = [&self.check].into_iter().chain(run.history.verdicts.keys());
        let violated = names.filter(|name| run.history.violation(name).is_some());
        let signed = |mut finding, name: &str| {
            Violation::new(name, &run).sign(&mut finding, true);
            finding
        };
        let application = runner.application;
        let name = violated
            .min_by_key(|it| (limits.is_accepted)(&signed(outline(application, &run, it), it)));
        let finding = name.map(|name| signed(finding(runner, &run, name), name));
        let doubt = match run.history.verdicts.get(&self.check) {
            Some((_, Verdict::Failed(why))) => Some(format!("it could not be checked: {why}")),
            Some((_, Verdict::Held | Verdict::Violated(_))) => None,
            _ => (!self.is_of_warning()).then(|| "it was not checked".to_owned()),
        };
        let (passed, doubt) = match similar {
            Similar::Passed(count) => (count, doubt),
            Similar::Inconclusive(why) => (0, Some(why)),
        };
        let notes = [
            (hash(&run) != self.hash).then(|| "this run differs from the recorded one".to_owned()),
            (passed > 0).then(|| {
                format!("{passed} similar cases pass too, with longer faults or at other messages")
            }),
        ];
        let story =
            finding.as_ref().map_or_else(|| story(runner, &run, None), |it| it.story.clone());
        let History { signs, end, .. } = &run.history;
        let signs = signs.iter().filter(|it| self.is_of_warning() && it.strength > Strength::Hint);
        let signs = signs.map(|it| describe(application, run.history.operations(), it, *end));
        let notes = notes.into_iter().flatten().chain(signs.map(|it| format!("warning: {it}")));
        Ok(ApplicationReplay { finding, story, doubt, notes: notes.collect() })
    }

    /// Shrinks the case with at most this many runs. Returns `None` if it no longer fails.
    ///
    /// # Errors
    ///
    /// As for [`replay`](Self::replay).
    pub fn shrink(
        &self,
        application: &Application,
        max_runs: u64,
    ) -> Result<Option<(Self, TestFinding)>, RealError> {
        let mut tester = Tester::new(application, None);
        let (run, _) = self.find(&mut tester, &ReplayLimits::new(None, None, &|_, _| {}))?;
        let run = located(&mut tester.runner, run)?;
        let Some(witness) = witness(run, &self.check) else { return Ok(None) };
        let survey = Survey::take(&mut tester.runner, witness.case().seed)?;
        let standard =
            Standard::plan(application, &survey).cases.into_iter().map(|it| it.case).collect();
        tester.knowledge = Some(Arc::new(Knowledge { survey, standard }));
        let shrunk = shrink(&mut tester, witness, max_runs);
        let (mut finding, artifact) = tester.explain(&shrunk);
        Tester::cause(&shrunk.simplest).sign(&mut finding, true);
        Ok(Some((artifact, finding)))
    }
}
