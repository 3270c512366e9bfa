//! The file from which a finding is replayed.

use super::adapter_checks;
use super::case::Case;
use super::checker::Violation;
use super::finding::finding;
use super::follow_up::nearby;
use super::runner::{Run, Runner, Subject};
use super::shrink::{CONFIRMATION_FACTOR, confirm, shrink};
use super::story::story;
use crate::{Adapter, RealError, VirtualLibrary};
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::test_report::{Property, StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::io;
use std::path::Path;
use std::time::Duration;

const FILE: &str = "case.json";

/// From 100 ms to one day.
const LEASE_RANGE_MS: std::ops::RangeInclusive<u64> = 100..=86_400_000;

/// The number of nearby cases that must pass before a finding counts as fixed.
const NEARBY_RUNS: usize = 40;

/// The case of a finding.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TestArtifact {
    /// The violated guarantee.
    pub guarantee: Property,
    /// The adapter's options.
    #[serde(default)]
    pub options: Map<String, Value>,
    /// The assumption that the case violates, if it shows a limit of the design and not a bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    assumption: Option<String>,
    /// The lease of the test's adapter checks, if it is not that of the case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    test_lease_ms: Option<u64>,
    /// The hash of the recorded run. A case that was written by hand has none.
    #[serde(default)]
    hash: String,
    case: Case,
}

/// The result of replaying a finding.
#[derive(Clone, Debug)]
pub struct Replay {
    /// The bug that the case shows now, if any.
    pub finding: Option<TestFinding>,
    /// What happened, up to the bug.
    pub story: Vec<StoryLine>,
    /// True if the run could have violated the artifact's guarantee.
    pub is_exercised: bool,
    /// True if the run was identical to the recorded one.
    pub is_identical: bool,
}

fn hash(run: &Run) -> String {
    format!("{:016x}", run.history.hash)
}

impl TestArtifact {
    pub(super) fn new(
        adapter: &Adapter,
        test_lease_ms: u64,
        run: &Run,
        violation: &Violation,
    ) -> Self {
        Self {
            guarantee: violation.property,
            options: adapter.about.options.clone(),
            assumption: violation.excuse.map(|it| it.describe().to_owned()),
            test_lease_ms: Some(test_lease_ms).filter(|it| *it != run.case.lease_ms),
            hash: hash(run),
            case: run.case.clone(),
        }
    }

    /// The assumption that the case violates, if it shows a limit of the design and not a bug.
    pub fn assumption(&self) -> Option<&str> {
        self.assumption.as_deref()
    }

    /// Reads the artifact in a directory. Returns `None` if it is not one of `locklab test`.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or invalid.
    pub fn load(directory: &Path) -> Result<Option<Self>, String> {
        let file = directory.join(FILE);
        if !file.exists() {
            return Ok(None);
        }
        let invalid = |why: &dyn std::fmt::Display| format!("`{}`: {why}", file.display());
        let bytes = read_input(&file).map_err(|error| invalid(&error))?;
        let artifact: Self = serde_json::from_slice(&bytes).map_err(|error| invalid(&error))?;
        let mut leases = artifact.test_lease_ms.into_iter().chain([artifact.case.lease_ms]);
        match leases.all(|it| LEASE_RANGE_MS.contains(&it)) {
            true => Ok(Some(artifact)),
            false => Err(invalid(&"`lease_ms` must be between 100 ms and one day")),
        }
    }

    /// Writes the artifact, and the hashes of the library's programs, into a directory.
    ///
    /// # Errors
    ///
    /// If a file cannot be written.
    pub fn save(&self, directory: &Path, library: &VirtualLibrary) -> io::Result<()> {
        std::fs::write(directory.join(FILE), serde_json::to_string_pretty(self)? + "\n")?;
        let programs = serde_json::to_string_pretty(library.programs())? + "\n";
        std::fs::write(directory.join("programs.json"), programs)
    }

    fn test_lease(&self) -> Duration {
        self.test_lease_ms.map_or(self.case.lease(), Duration::from_millis)
    }

    fn run<'a>(&self, library: &'a VirtualLibrary) -> Result<(Runner<'a>, Run), RealError> {
        let subject = Subject::Virtual(library);
        let mut runner = Runner::new(subject, subject.profile(self.test_lease())?);
        self.case.validate(&runner.profile).map_err(|why| RealError::Adapter {
            name: library.adapter().about.name.clone(),
            how: format!("it cannot run `{FILE}`: {why}"),
        })?;
        // The checker needs to know the adapter's habits, as it did in the test.
        adapter_checks::run(&mut runner, self.test_lease())?;
        let run = runner.run(self.case.clone())?;
        Ok((runner, run))
    }

    /// Runs the case again. If the run differs from the recorded one and shows no bug, the faults
    /// are also tried at nearby messages.
    ///
    /// # Errors
    ///
    /// If the adapter lacks a feature that the case needs, or the run ends early.
    pub fn replay(&self, library: &VirtualLibrary) -> Result<Replay, RealError> {
        self.replay_with_notes(library).map(|(replay, _)| replay)
    }

    /// Like [`replay`](Self::replay), and also describes how the run relates to the recorded one.
    #[doc(hidden)]
    pub fn replay_with_notes(
        &self,
        library: &VirtualLibrary,
    ) -> Result<(Replay, Vec<String>), RealError> {
        let (mut runner, mut run) = self.run(library)?;
        let (is_identical, mut notes) = (hash(&run) == self.hash, Vec::new());
        let mut is_exercised = run.verdict.exercised.contains(&self.guarantee);
        if !is_identical && !self.hash.is_empty() {
            notes.push("this run differs from the recorded one".to_owned());
            if run.verdict.bug().is_none() && self.assumption.is_none() {
                let (found, tried) = self.search_nearby(&mut runner, &mut is_exercised)?;
                notes.push(match found {
                    Some(_) => "the recorded case passes, but one with its faults at other messages or with another schedule fails".to_owned(),
                    None => format!("{tried} nearby cases pass too, with the faults at other messages or with other schedules"),
                });
                run = found.unwrap_or(run);
            }
        }
        let mut violations = run.verdict.violations.iter();
        let limit = violations.find(|it| {
            it.property == self.guarantee
                && it.excuse.is_some_and(|it| Some(it.describe()) == self.assumption())
        });
        notes.extend(limit.zip(self.assumption()).map(|(limit, assumption)| {
            format!(
                "{}. This is a limit of the design: {} assumes that {assumption}",
                limit.summary, self.guarantee
            )
        }));
        let bug = run.verdict.bug();
        let story = story(&run, bug.or(limit).map_or(run.history.end, |it| it.evident_at));
        Ok((
            Replay {
                finding: bug.map(|bug| finding(&run, bug)),
                story,
                is_exercised,
                is_identical,
            },
            notes,
        ))
    }

    /// Returns the first nearby run that violates the guarantee, and the number of runs.
    fn search_nearby(
        &self,
        runner: &mut Runner<'_>,
        is_exercised: &mut bool,
    ) -> Result<(Option<Run>, usize), RealError> {
        let cases: Vec<Case> = nearby(&self.case).into_iter().take(NEARBY_RUNS).collect();
        let count = cases.len();
        for case in cases {
            let run = runner.run(case)?;
            *is_exercised |= run.verdict.exercised.contains(&self.guarantee);
            if run.verdict.bug().is_some_and(|bug| bug.property == self.guarantee)
                && confirm(runner, &run, self.test_lease() * CONFIRMATION_FACTOR)?
            {
                return Ok((Some(run), count));
            }
        }
        Ok((None, count))
    }

    /// Shrinks the case with at most this many runs. Returns `None` if it no longer shows a bug.
    ///
    /// # Errors
    ///
    /// As for [`replay`](Self::replay).
    pub fn shrink(
        &self,
        library: &VirtualLibrary,
        max_runs: u64,
    ) -> Result<Option<(Self, TestFinding)>, RealError> {
        let (mut runner, run) = self.run(library)?;
        let mut runs = 0..max_runs;
        let run = shrink(&mut runner, (&run, self.test_lease()), &mut || runs.next().is_some())
            .unwrap_or(run);
        Ok(run.verdict.bug().map(|bug| {
            (
                Self::new(library.adapter(), self.test_lease().as_millis() as u64, &run, bug),
                finding(&run, bug),
            )
        }))
    }
}
