//! The file from which a finding in an application is replayed.

use super::application::{Application, failure};
use super::case::{Case, Fault, MAX_EXTRA_ATTEMPTS};
use super::context::Overrides;
use super::driver::Mode;
use super::outcome::Verdict;
use super::plan::{single_faults, standard_cases};
use super::runner::{Run, Runner};
use super::story::{finding, story, trace};
use super::survey::Survey;
use crate::RealError;
use crate::campaign::replay::Outcome;
use crate::campaign::shrink::shrink;
use crate::campaign::workload::Runner as _;
use crate::campaign::{ReplayLimits, artifact};
use locklab_scenarios_core::test_report::{StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

const FILE: &str = "application-case.json";

/// The number of similar cases that must pass before a finding counts as fixed.
const NEARBY_RUNS: usize = 24;

/// The case of a finding in an application.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplicationArtifact {
    /// The name of the invariant or assertion.
    check: String,
    hash: String,
    case: Case,
    #[serde(skip)]
    trace: Arc<[StoryLine]>,
    /// Those of the application when the artifact was saved.
    #[serde(default, skip_serializing_if = "Overrides::is_empty")]
    overrides: Overrides,
    /// The variables that took secrets from the application's files.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    secrets: BTreeSet<String>,
}

/// The result of replaying a finding in an application.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ApplicationReplay {
    /// The violation that the case shows now, if any.
    pub finding: Option<TestFinding>,
    /// What happened.
    pub story: Vec<StoryLine>,
    /// Why the absence of a violation proves nothing, if that is so.
    pub doubt: Option<String>,
    /// How the run relates to the recorded one.
    pub notes: Vec<String>,
}

fn hash(run: &Run) -> String {
    format!("{:016x}", run.history.hash)
}

impl ApplicationArtifact {
    pub(super) fn new(application: &Application, run: &Run, check: &str) -> Self {
        let trace = trace(application, &run.history).into();
        let (overrides, secrets) = Default::default();
        Self {
            check: check.to_owned(),
            hash: hash(run),
            case: run.case.clone(),
            trace,
            overrides,
            secrets,
        }
    }

    /// Every message, line of output and event of the run. It is empty after [`load`](Self::load).
    pub fn trace(&self) -> &[StoryLine] {
        &self.trace
    }

    /// The case as a file that users can edit, and run as an [`ApplicationScenario`](super::ApplicationScenario).
    pub fn scenario(&self, application: &Application) -> String {
        super::scenario::write(application, &self.case)
    }

    /// The variables and faults that the command line gave to the test that saved it.
    pub fn overrides(&self) -> &Overrides {
        &self.overrides
    }

    /// The secrets that its test took from files, and that this application does not have.
    pub fn missing_secrets(&self, application: Option<&Application>) -> Vec<&str> {
        let is_set = |name: &String, it: &Application| {
            it.overrides.env.contains_key(name) || it.file.all_variables().any(|it| it.0 == name)
        };
        let missing =
            self.secrets.iter().filter(|name| !application.is_some_and(|it| is_set(name, it)));
        missing.map(String::as_str).collect()
    }

    /// The name of the invariant or assertion.
    pub fn check(&self) -> &str {
        &self.check
    }

    /// Reads the artifact in a directory. Returns `None` if it is not that of an application.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or invalid.
    pub fn load(directory: &Path) -> Result<Option<Self>, String> {
        artifact::load(&directory.join(FILE))
    }

    /// Writes the artifact, and the hashes of the application's programs, into a directory.
    ///
    /// # Errors
    ///
    /// If a file cannot be written.
    pub fn save(&self, directory: &Path, application: &Application) -> io::Result<()> {
        let saved = Self {
            overrides: application.overrides.without_secrets(),
            secrets: application.secret_names(),
            ..self.clone()
        };
        artifact::save(&directory.join(FILE), &saved, &application.programs())
    }

    /// Returns the first run in which the check fails or cannot run, or else one that passes. If
    /// similar cases pass too, it also returns how many, or why they prove nothing.
    fn find(
        &self,
        runner: &mut Runner<'_>,
        limits: &ReplayLimits<'_>,
    ) -> Result<(Run, Result<usize, String>), RealError> {
        let application = runner.application;
        self.case
            .validate(application)
            .map_err(|why| failure("replay the case", why.to_owned()))?;
        let fails = |run: &Run| {
            let verdict = run.history.verdicts.get(&self.check);
            matches!(verdict, Some((_, Verdict::Violated(_) | Verdict::Failed(_))))
        };
        let case = self.case.clone().masked();
        let run = runner.run_in(case.clone(), Mode::Full)?;
        if fails(&run) || hash(&run) == self.hash {
            return Ok((run, Ok(0)));
        }
        // The programs have changed, so the faults may have missed their messages. A shrunk fault
        // is barely long enough, so each is tried longer too.
        let survey = Survey::take(runner, case.seed)?;
        let longer = |it: &Fault| {
            let limit = it.limit(application).unwrap_or_default();
            it.action.resized(it.action.size().saturating_mul(2).min(limit).max(it.action.size()))
        };
        let faults = case.faults.iter().map(|it| Fault { action: longer(it), ..it.clone() });
        let mut cases =
            vec![runner.aim(case.clone(), 0)?, runner.aim(case.with_faults(faults.collect()), 0)?];
        let is_alike =
            |new: &Fault| case.faults.iter().any(|old| old.action.kind() == new.action.kind());
        let singles = single_faults(application, &survey).0.into_iter().map(|job| job.case);
        cases.extend(singles.filter(|case| case.faults.iter().all(is_alike)).take(NEARBY_RUNS));
        cases.iter_mut().for_each(|case| case.extra_attempts = MAX_EXTRA_ATTEMPTS);
        let mut first = None;
        let outcome = limits.search(runner, cases, |_, other, _| {
            first.get_or_insert_with(|| other.clone());
            Ok(Some(other).filter(fails))
        })?;
        let run = first.unwrap_or(run);
        let similar = match outcome {
            Outcome::Fails(other) => return Ok((other, Ok(0))),
            Outcome::Passes(count) => {
                survey.why_idle(application, &run.history).map_or(Ok(count), Err)
            }
            Outcome::Unfinished(why) => Err(why),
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
        limits
            .enforce(application.timing(), || self.replay_on(&mut Runner::new(application), limits))
    }

    fn replay_on(
        &self,
        runner: &mut Runner<'_>,
        limits: &ReplayLimits<'_>,
    ) -> Result<ApplicationReplay, RealError> {
        let (run, similar) = self.find(runner, limits)?;
        let mut names = [&self.check].into_iter().chain(run.history.verdicts.keys());
        let violated = names.find(|name| run.history.violation(name).is_some());
        let finding = violated.map(|name| finding(runner, &run, name));
        let doubt = match run.history.verdicts.get(&self.check) {
            Some((_, Verdict::Failed(why))) => Some(format!("it could not be checked: {why}")),
            Some((_, Verdict::Held | Verdict::Violated(_))) => None,
            _ => Some("it was not checked".to_owned()),
        };
        let doubt = doubt.or(similar.clone().err());
        let notes = [
            (hash(&run) != self.hash).then(|| "this run differs from the recorded one".to_owned()),
            similar.ok().filter(|count| *count > 0).map(|count| {
                format!("{count} similar cases pass too, with longer faults or at other messages")
            }),
        ];
        let story =
            finding.as_ref().map_or_else(|| story(runner, &run, None), |it| it.story.clone());
        Ok(ApplicationReplay {
            finding,
            story,
            doubt,
            notes: notes.into_iter().flatten().collect(),
        })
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
        let mut runner = Runner::new(application);
        let (run, _) = self.find(&mut runner, &ReplayLimits::new(None, None, &|_, _| {}))?;
        let Some(witness) = run.witness(&self.check) else { return Ok(None) };
        let survey = Survey::take(&mut runner, witness.case().seed)?;
        runner.standard = standard_cases(&single_faults(application, &survey).0);
        let shrunk = shrink(&mut runner, witness, max_runs);
        let (finding, artifact) = runner.explain(&shrunk);
        Ok(Some((artifact, finding)))
    }
}
