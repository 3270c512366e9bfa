//! The file from which a finding is replayed.

use super::case::{Case, Trigger};
use super::checker::Violation;
use super::confirm::confirm;
use super::follow_up::nearby;
use super::runner::{Run, Runner, Subject};
use super::script::{CheckedRun, describe};
use super::signature::Signature;
use super::sources::with_sources;
use super::story::{story, story_of};
use super::{adapter_checks, scenario_file, upgrade};
use crate::campaign::findings::Cause as _;
use crate::campaign::replay::Outcome;
use crate::campaign::shrink::shrink;
use crate::campaign::workload::{Runner as _, Witness};
use crate::campaign::{ArtifactError, CaseFileError, ReplayLimits, artifact};
use crate::{Adapter, VirtualLibrary};
use locklab_driver::RealError;
use locklab_test_report::{Rule, StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::fmt::Display;
use std::io;
use std::path::Path;
use std::time::Duration;

const FILE: &str = "case.json";

/// From 100 ms to one day.
const LEASE_RANGE_MS: std::ops::RangeInclusive<u64> = 100..=86_400_000;

/// A number of servers in which every group has a member.
const QUORUM: usize = 3;

/// The number of nearby cases that must pass before a finding counts as fixed, and the number for
/// each of its variants.
const NEARBY_RUNS: usize = 40;
const NEARBY_RUNS_OF_VARIANT: usize = 12;

/// The case of a finding.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TestArtifact {
    /// The violated guarantee.
    pub guarantee: Rule,
    /// The adapter's options. The value of a secret one is `***`.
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
    pub(super) case: Case,
    /// Other cases that seemed to have the same cause. The finding is fixed only if they pass too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) variants: Vec<Self>,
    /// The scenario file that it was read from, whose targets depend on the number of servers.
    #[serde(skip)]
    file: Option<String>,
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
    /// How the run relates to the recorded one, and the limits of the design that it has reached.
    pub notes: Vec<String>,
    /// The guarantees that the run violated where a limit of the design excuses it.
    pub excused: Vec<Rule>,
}

fn excused(run: &Run) -> Vec<Rule> {
    run.verdict.violations.iter().filter(|it| it.excuse.is_some()).map(|it| it.property).collect()
}

fn hash(run: &Run) -> String {
    format!("{:016x}", run.history.hash)
}

fn signed(runner: &Runner<'_>, run: &Run, bug: &Violation) -> TestFinding {
    let mut finding = runner.finding(run, bug);
    Signature::of(run, bug).sign(&mut finding, false);
    finding
}

/// True if a run has a bug that is not accepted.
fn has_new_bug(runner: &Runner<'_>, run: &Run, limits: &ReplayLimits<'_>) -> bool {
    run.verdict.bug().is_some_and(|bug| !(limits.is_accepted)(&signed(runner, run, bug)))
}

/// The checker needs to know the adapter's habits, as it did in the test.
pub(super) fn first_run(runner: &mut Runner<'_>, case: Case) -> Result<Run, RealError> {
    adapter_checks::learn_habits(runner)?;
    runner.run(case)
}

impl TestArtifact {
    pub(super) fn new(
        adapter: &Adapter,
        test_lease: Duration,
        run: &Run,
        violation: &Violation,
    ) -> Self {
        Self {
            guarantee: violation.property,
            options: adapter.saved_options(),
            assumption: violation.excuse.map(|it| it.describe().to_owned()),
            test_lease_ms: Some(test_lease.as_millis() as u64)
                .filter(|it| *it != run.case.lease_ms),
            hash: hash(run),
            case: run.case.clone(),
            variants: Vec::new(),
            file: None,
        }
    }

    /// The case as a scenario file.
    pub fn scenario(&self) -> String {
        scenario_file::write(&self.case, &self.options)
    }

    /// Reads a scenario file. Returns `None` if it has no scripted sessions. Such a file is checked
    /// for every guarantee, so that of the result is arbitrary.
    pub fn from_scenario(text: &str) -> Option<Result<Self, CaseFileError>> {
        let read = scenario_file::is_one(text).then(|| scenario_file::read(text, QUORUM))?;
        Some(read.and_then(|(case, options)| {
            let (guarantee, hash, variants) = (Rule::NoLeak, String::new(), Vec::new());
            let artifact = Self {
                guarantee,
                options,
                assumption: None,
                test_lease_ms: None,
                hash,
                case,
                variants,
                file: Some(text.to_owned()),
            };
            artifact
                .has_valid_leases()
                .then_some(artifact)
                .ok_or(CaseFileError::value("lease", "between 100 ms and one day"))
        }))
    }

    fn has_valid_leases(&self) -> bool {
        let mut leases = self.test_lease_ms.into_iter().chain([self.case.lease_ms]);
        leases.all(|it| LEASE_RANGE_MS.contains(&it))
            && self.variants.iter().all(Self::has_valid_leases)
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
    pub fn load(directory: &Path) -> Result<Option<Self>, ArtifactError> {
        let file = directory.join(FILE);
        let artifact = artifact::load::<Self>(&file, |it| serde_json::from_str(it))?;
        match artifact.iter().all(Self::has_valid_leases) {
            true => Ok(artifact),
            false => Err(ArtifactError::Lease { file }),
        }
    }

    /// Writes the artifact, and the hashes of the library's programs, into a directory.
    ///
    /// # Errors
    ///
    /// If a file cannot be written.
    pub fn save(&self, directory: &Path, library: &VirtualLibrary) -> io::Result<()> {
        artifact::save(&directory.join(FILE), self, library.programs())
    }

    /// The lease with which its replay starts.
    pub fn test_lease(&self) -> Duration {
        self.test_lease_ms.map_or(self.case.lease(), Duration::from_millis)
    }

    /// Its case for this library.
    pub(super) fn fit<'a>(
        &self,
        library: &'a VirtualLibrary,
    ) -> Result<(Runner<'a>, Case), RealError> {
        let subject = Subject::Virtual(library);
        let runner = Runner::new(subject, subject.profile(self.test_lease())?);
        let unfit = |why: &dyn Display| RealError::Adapter {
            name: library.adapter().about.name.clone(),
            how: format!("it cannot run this case: {why}"),
        };
        let case = match &self.file {
            Some(text) => {
                scenario_file::read(text, runner.profile.servers).map_err(|why| unfit(&why))?.0
            }
            None => self.case.clone(),
        };
        for case in self.variants.iter().map(|it| &it.case).chain([&case]) {
            if let Some(why) = case.why_unfit(&runner.profile) {
                return Err(unfit(&why));
            }
        }
        Ok((runner, case))
    }

    fn run<'a>(&self, library: &'a VirtualLibrary) -> Result<(Runner<'a>, Run), RealError> {
        let (mut runner, case) = self.fit(library)?;
        let run = first_run(&mut runner, case)?;
        Ok((runner, run))
    }

    /// Runs the case again. If the run differs from the recorded one and shows no bug, the faults
    /// are also tried at nearby messages.
    ///
    /// # Errors
    ///
    /// If the adapter lacks a feature that the case needs, or the run ends early.
    pub fn replay(
        &self,
        library: &VirtualLibrary,
        limits: &ReplayLimits<'_>,
    ) -> Result<Replay, RealError> {
        let (stop, startup) = library.timing();
        limits.enforce(stop, startup, || self.replay_with_variants(library, limits))
    }

    fn replay_with_variants(
        &self,
        library: &VirtualLibrary,
        limits: &ReplayLimits<'_>,
    ) -> Result<Replay, RealError> {
        let (mut runner, run) = self.run(library)?;
        let (is_identical, mut notes) = (hash(&run) == self.hash, Vec::new());
        let mut is_exercised = run.verdict.exercised.contains(&self.guarantee);
        if !is_identical && !self.hash.is_empty() {
            notes.push("this run differs from the recorded one".to_owned());
        }
        let mut found = None;
        if run.verdict.bug().is_none() && self.assumption.is_none() && !self.hash.is_empty() {
            found =
                self.search(&mut runner, limits, is_identical, &mut is_exercised, &mut notes)?;
        } else if run.verdict.bug().is_some() && !has_new_bug(&runner, &run, limits) {
            found = self.unaccepted_variant(&mut runner, limits, &mut notes)?;
        }
        let run = with_sources(&runner, &found.unwrap_or(run));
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
        let story =
            bug.or(limit).map_or_else(|| story(&run, run.history.end), |it| story_of(&run, it));
        let finding = bug.map(|bug| signed(&runner, &run, bug));
        Ok(Replay { finding, story, is_exercised, notes, excused: excused(&run) })
    }

    /// A variant has a signature of its own, so accepting the recorded case says nothing about it.
    fn unaccepted_variant(
        &self,
        runner: &mut Runner<'_>,
        limits: &ReplayLimits<'_>,
        notes: &mut Vec<String>,
    ) -> Result<Option<Run>, RealError> {
        for variant in &self.variants {
            let run = runner.run(variant.case.clone())?;
            if has_new_bug(runner, &run, limits) && confirm(runner, &run)? {
                notes.push(
                    "the recorded case is accepted, but one of its variants is not".to_owned(),
                );
                return Ok(Some(run));
            }
        }
        Ok(None)
    }

    /// Looks for the bug in the variants and in nearby cases, after the recorded case has passed.
    fn search(
        &self,
        runner: &mut Runner<'_>,
        limits: &ReplayLimits<'_>,
        is_identical: bool,
        is_exercised: &mut bool,
        notes: &mut Vec<String>,
    ) -> Result<Option<Run>, RealError> {
        let near = |artifact: &'_ Self, count| {
            let (cases, guarantee) = (nearby(&artifact.case).into_iter(), artifact.guarantee);
            cases
                .take(if is_identical { 0 } else { count })
                .map(move |case| (case, (guarantee, true)))
        };
        let mut cases: Vec<_> =
            self.variants.iter().map(|it| (it.case.clone(), (it.guarantee, false))).collect();
        cases.splice(0..0, near(self, NEARBY_RUNS));
        if let Some(case) = upgrade::with_earlier_start(&self.case, &runner.profile)
            && !is_identical
        {
            cases.insert(0, (case, (self.guarantee, true)));
        }
        cases.extend(self.variants.iter().flat_map(|it| near(it, NEARBY_RUNS_OF_VARIANT)));
        let (cases, origins): (Vec<_>, Vec<_>) = cases.into_iter().unzip();
        let outcome = limits.search(runner, cases, |runner, run, position| {
            let (guarantee, is_nearby) = origins[position];
            *is_exercised |= run.verdict.exercised.contains(&self.guarantee);
            let fails = run.verdict.bug().is_some_and(|bug| bug.property == guarantee);
            Ok((fails && confirm(runner, &run)?).then_some((run, is_nearby)))
        })?;
        let variants = if self.variants.is_empty() { "" } else { "the finding's variants, and " };
        match outcome {
            Outcome::Fails((run, is_nearby)) => {
                let other = match is_nearby {
                    true => format!("a nearby one fails, with {}", self.difference(&run.case)),
                    false => "one of its variants fails".to_owned(),
                };
                notes.push(format!("the recorded case passes, but {other}"));
                return Ok(Some(run));
            }
            Outcome::Passes(0) => {}
            Outcome::Passes(count) => notes.push(format!(
                "{count} nearby cases pass too: {variants}the faults at other messages or with other schedules"
            )),
            Outcome::Unfinished(why) => {
                *is_exercised = false;
                notes.push(why);
            }
        }
        Ok(None)
    }

    /// How a nearby case differs from the recorded one.
    fn difference(&self, case: &Case) -> String {
        let mut faults = self.case.faults().zip(case.faults());
        let moved =
            faults.find(|(old, new)| old.action == new.action && old.trigger != new.trigger);
        match moved.map(|(old, new)| (old.trigger, new.trigger)) {
            Some((Trigger::Request(old), Trigger::Request(new))) => {
                format!("its fault at request {new} instead of {old}")
            }
            Some((Trigger::Reply(old), Trigger::Reply(new))) => {
                format!("its fault at reply {new} instead of {old}")
            }
            _ => "another schedule or another fault".to_owned(),
        }
    }

    /// Runs a case that a user has written. Returns its first bug, its story, and a remark on each
    /// fault that was not injected and each limit of the design that was reached.
    ///
    /// # Errors
    ///
    /// As for [`replay`](Self::replay).
    pub fn run_scenario(&self, library: &VirtualLibrary) -> Result<Replay, RealError> {
        let (mut runner, case) = self.fit(library)?;
        let checked = CheckedRun::of(&mut runner, case)?;
        let run = with_sources(&runner, &checked.run);
        let limits = run.verdict.violations.iter().filter(|_| run.verdict.bug().is_none());
        let (remark, doubts) = (checked.remark().map(str::to_owned), checked.doubts());
        let is_exercised = doubts.is_empty();
        let notes = remark.into_iter().chain(limits.map(describe)).chain(doubts).collect();
        let bug = checked.bug();
        let story = bug.map_or_else(|| story(&run, run.history.end), |it| story_of(&run, it));
        let finding = bug.map(|it| runner.finding(&run, it));
        Ok(Replay { finding, story, is_exercised, notes, excused: excused(&run) })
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
        let Some(violation) = run.verdict.bug().cloned() else { return Ok(None) };
        let shrunk = shrink(&mut runner, Witness { run, violation }, max_runs);
        let (mut finding, smaller) = runner.explain(&shrunk);
        Runner::cause(&shrunk.simplest).sign(&mut finding, false);
        Ok(Some((Self { variants: self.variants.clone(), ..smaller }, finding)))
    }
}
