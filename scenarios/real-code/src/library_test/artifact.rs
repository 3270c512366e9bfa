//! The file from which a finding is replayed.

use super::case::Case;
use super::checker::Violation;
use super::runner::{Run, Runner};
use super::shrink::shrink;
use super::story::story;
use crate::{RealError, VirtualLibrary};
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::test_report::{Property, StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::io;
use std::path::Path;

const FILE: &str = "case.json";

/// From 100 ms to one day.
const LEASE_RANGE_MS: std::ops::RangeInclusive<u64> = 100..=86_400_000;

/// The case of a finding.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TestArtifact {
    /// The violated guarantee.
    pub guarantee: Property,
    /// The adapter's options.
    pub options: Map<String, Value>,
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

/// Describes the bug of a run.
pub(super) fn finding(run: &Run, bug: &Violation) -> TestFinding {
    TestFinding {
        guarantee: bug.property,
        faults: fault_kinds(run),
        summary: bug.summary.clone(),
        lease_ms: run.case.lease_ms,
        found_after_seconds: 0.0,
        found_after_runs: 0,
        occurrences: 1,
        reproducible: true,
        story: story(&run.history, bug.evident_at),
        replay: String::new(),
    }
}

/// The kinds of fault that were injected in a run.
pub(super) fn fault_kinds(run: &Run) -> Vec<String> {
    let kinds = run.history.disturbances.iter().map(|it| it.action.kind().to_owned());
    kinds.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

fn hash(run: &Run) -> String {
    format!("{:016x}", run.history.hash)
}

impl TestArtifact {
    pub(super) fn new(library: &VirtualLibrary, run: &Run, guarantee: Property) -> Self {
        let options = library.adapter().about.options.clone();
        Self { guarantee, options, hash: hash(run), case: run.case.clone() }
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
        match LEASE_RANGE_MS.contains(&artifact.case.lease_ms) {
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

    fn run<'a>(&self, library: &'a VirtualLibrary) -> Result<(Runner<'a>, Run), RealError> {
        let mut runner = Runner::start(library, self.case.lease())?;
        self.case.validate(&runner.profile).map_err(|why| RealError::Adapter {
            name: library.adapter().about.name.clone(),
            how: format!("it cannot run `{FILE}`: {why}"),
        })?;
        let run = runner.run(self.case.clone())?;
        Ok((runner, run))
    }

    /// Runs the case again.
    ///
    /// # Errors
    ///
    /// If the adapter lacks a feature that the case needs, or the run ends early.
    pub fn replay(&self, library: &VirtualLibrary) -> Result<Replay, RealError> {
        let (_, run) = self.run(library)?;
        let bug = run.verdict.bug();
        Ok(Replay {
            finding: bug.map(|bug| finding(&run, bug)),
            story: story(&run.history, bug.map_or(run.history.end, |bug| bug.evident_at)),
            is_exercised: run.verdict.exercised.contains(&self.guarantee),
            is_identical: hash(&run) == self.hash,
        })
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
        let run = shrink(&mut runner, &run, &mut || runs.next().is_some()).unwrap_or(run);
        Ok(run
            .verdict
            .bug()
            .map(|bug| (Self::new(library, &run, bug.property), finding(&run, bug))))
    }
}
