//! The file from which a finding in an application is replayed.

use super::application::{Application, failure};
use super::case::{Case, Fault, MAX_EXTRA_ATTEMPTS, resized, size};
use super::driver::Mode;
use super::outcome::Verdict;
use super::plan::single_faults;
use super::runner::{Run, Runner};
use super::shrink::shrink;
use super::story::{finding, story};
use super::survey::Survey;
use crate::RealError;
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::test_report::{StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;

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
    pub(super) fn new(run: &Run, check: &str) -> Self {
        Self { check: check.to_owned(), hash: hash(run), case: run.case.clone() }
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
        let file = directory.join(FILE);
        let invalid = |why: &dyn std::fmt::Display| format!("`{}`: {why}", file.display());
        let read = || {
            serde_json::from_slice(&read_input(&file).map_err(|why| invalid(&why))?)
                .map_err(|why| invalid(&why))
        };
        file.exists().then(read).transpose()
    }

    /// Writes the artifact, and the hashes of the application's programs, into a directory.
    ///
    /// # Errors
    ///
    /// If a file cannot be written.
    pub fn save(&self, directory: &Path, application: &Application) -> io::Result<()> {
        std::fs::write(directory.join(FILE), serde_json::to_string_pretty(self)? + "\n")?;
        let programs = serde_json::to_string_pretty(&application.programs())? + "\n";
        std::fs::write(directory.join("programs.json"), programs)
    }

    /// Returns the first run in which the check fails or cannot run, or else one that passes, and the number of runs.
    fn find(&self, runner: &mut Runner<'_>) -> Result<(Run, Option<Survey>, usize), RealError> {
        let application = runner.application;
        self.case
            .validate(application)
            .map_err(|why| failure("replay the case", why.to_owned()))?;
        let fails = |run: &Run| {
            let verdict = run.history.verdicts.get(&self.check);
            matches!(verdict, Some((_, Verdict::Violated(_) | Verdict::Failed(_))))
        };
        let run = runner.run(self.case.clone(), Mode::Full)?;
        if fails(&run) || hash(&run) == self.hash {
            return Ok((run, None, 1));
        }
        // The programs have changed, so the faults may have missed their messages. A shrunk fault
        // is barely long enough, so each is tried longer too.
        let survey = Survey::take(runner, self.case.seed)?;
        let longer = |it: &Fault| {
            let limit = application.file.limit(it.action.kind()).unwrap_or_default();
            resized(it.action, size(it.action).saturating_mul(2).min(limit).max(size(it.action)))
        };
        let faults = self.case.faults.iter().map(|it| Fault { action: longer(it), ..it.clone() });
        let mut cases = vec![
            runner.aim(self.case.clone(), 0)?,
            runner.aim(self.case.with_faults(faults.collect()), 0)?,
        ];
        let is_alike =
            |new: &Fault| self.case.faults.iter().any(|old| old.action.kind() == new.action.kind());
        let singles = single_faults(application, &survey).into_iter().flatten();
        cases.extend(singles.filter(|case| case.faults.iter().all(is_alike)).take(NEARBY_RUNS));
        let (mut first, count) = (None, cases.len());
        for case in cases {
            let other =
                runner.run(Case { extra_attempts: MAX_EXTRA_ATTEMPTS, ..case }, Mode::Full)?;
            if fails(&other) {
                return Ok((other, None, count));
            }
            first.get_or_insert(other);
        }
        Ok((first.unwrap_or(run), Some(survey), count))
    }

    /// Runs the case again. If the run differs from the recorded one and passes, the faults are also
    /// tried at other messages.
    ///
    /// # Errors
    ///
    /// If the case does not fit the application, or a run ends early.
    pub fn replay(&self, application: &Application) -> Result<ApplicationReplay, RealError> {
        let (run, survey, count) = self.find(&mut Runner::new(application))?;
        let mut names = [&self.check].into_iter().chain(run.history.verdicts.keys());
        let finding = names.find_map(|name| finding(application, &run, name));
        let doubt = match run.history.verdicts.get(&self.check) {
            Some((_, Verdict::Failed(why))) => Some(format!("it could not be checked: {why}")),
            Some((_, Verdict::Held | Verdict::Violated(_))) => None,
            _ => Some("it was not checked".to_owned()),
        };
        let doubt = doubt.or_else(|| survey.as_ref()?.why_idle(application, &run.history));
        let notes = [
            (hash(&run) != self.hash).then(|| "this run differs from the recorded one".to_owned()),
            survey.map(|_| {
                format!("{count} similar cases pass too, with longer faults or at other messages")
            }),
        ];
        let story = finding
            .as_ref()
            .map_or_else(|| story(application, &run, run.history.end), |it| it.story.clone());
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
        let (mut runner, mut runs) = (Runner::new(application), 0..max_runs);
        let (run, ..) = self.find(&mut runner)?;
        if run.history.violation(&self.check).is_none() {
            return Ok(None);
        }
        let [standard, _] = single_faults(application, &Survey::take(&mut runner, run.case.seed)?);
        let run =
            shrink(&mut runner, (&run, &self.check), &standard, &mut || runs.next().is_some());
        Ok(finding(application, &run, &self.check).map(|it| (Self::new(&run, &self.check), it)))
    }
}
