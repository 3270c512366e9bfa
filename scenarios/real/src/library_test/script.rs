//! Runs a case that a user has written, and gives it the form of any other scenario and its outcome.
//!
//! The checker of `locklab test` decides the verdicts. Monitors cannot, because they need a
//! storage, and would let one fault excuse the whole run.

use super::artifact::{TestArtifact, first_run};
use super::case::{Action, Case};
use super::checker::Violation;
use super::confirm::confirm;
use super::follow_up::without_excuses;
use super::history::History;
use super::runner::{Run, Runner};
use super::sources::server_side;
use super::trace::trace;
use crate::VirtualLibrary;
use crate::campaign::CaseFileError;
use crate::campaign::workload::Runner as _;
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_core::spec::Verdict;
use locklab_driver::RealError;
use locklab_driver::seeded::mark_inconclusive;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::RunOutcome;
use locklab_test_report::{GuaranteeName, Rule};
use std::collections::BTreeSet;
use std::path::Path;

/// The name of the scenario file in a finding's directory, without its extension.
const FINDING_FILE: &str = "scenario";

/// A run whose excuses and whose bug have been tested.
pub(super) struct CheckedRun {
    pub(super) run: Run,
    /// True if its case lacks a fault that only seemed to excuse the violation.
    lacks_excuse: bool,
    /// False if its bug did not recur with a longer lease.
    is_confirmed: bool,
}

/// A violation in words, with the assumption that excuses it.
pub(super) fn describe(Violation { summary, property, excuse, .. }: &Violation) -> String {
    match excuse {
        Some(excuse) => format!(
            "{summary}. This is a limit of the design: {property} assumes that {}",
            excuse.describe()
        ),
        None => format!("{summary} ({property})"),
    }
}

/// A run that shows an excused violation as a bug, because it lacks the excusing fault.
fn unexcused(runner: &mut Runner<'_>, run: &Run) -> Result<Option<Run>, RealError> {
    for case in without_excuses(run).into_iter().filter(|_| run.verdict.bug().is_none()) {
        let other = runner.run(case)?;
        let was_excused =
            |bug: &Violation| run.verdict.violations.iter().any(|it| it.property == bug.property);
        if other.verdict.bug().is_some_and(was_excused) {
            return Ok(Some(other));
        }
    }
    Ok(None)
}

/// The guarantee of scenarios that a rule is part of. The rules without one are about liveness.
fn guarantee(rule: Rule) -> Guarantee {
    let whole = GuaranteeName::all().find(|it| it.covers(rule));
    whole.map_or(Guarantee::Progress, GuaranteeName::guarantee)
}

impl CheckedRun {
    pub(super) fn of(runner: &mut Runner<'_>, case: Case) -> Result<Self, RealError> {
        let run = first_run(runner, case)?;
        let other = unexcused(runner, &run)?;
        let (lacks_excuse, run) = (other.is_some(), other.unwrap_or(run));
        runner.profile.is_lease_chosen = true;
        let is_confirmed = run.verdict.bug().is_none() || confirm(runner, &run)?;
        Ok(Self { run, lacks_excuse, is_confirmed })
    }

    pub(super) fn bug(&self) -> Option<&Violation> {
        self.run.verdict.bug().filter(|_| self.is_confirmed)
    }

    pub(super) fn remark(&self) -> Option<&'static str> {
        self.lacks_excuse.then_some(
            "the violation remains without the fault that would excuse it; this story omits that fault",
        )
    }

    /// Why the run proves nothing, unless it shows a bug.
    pub(super) fn doubts(&self) -> Vec<String> {
        let Run { case, history, verdict } = &self.run;
        let planned = case.faults().filter(|it| it.action != Action::Release).count();
        let injected = history.injected().count();
        let skipped = (injected < planned).then(|| {
            format!("only {injected} of {planned} faults were injected; a fault is skipped if its phase ends first")
        });
        let unconfirmed = verdict.bug().filter(|_| !self.is_confirmed).map(|it| {
            format!(
                "{}. This did not recur with a longer lease, so it is not counted as a bug",
                it.summary
            )
        });
        skipped.into_iter().chain(unconfirmed).collect()
    }

    /// The violation that stands for a guarantee: its first bug, or else its first limit.
    fn violation(&self, of: Guarantee) -> Option<&Violation> {
        let all = self.run.verdict.violations.iter().filter(|it| guarantee(it.property) == of);
        let counted = all.filter(|it| self.is_confirmed || it.excuse.is_some());
        counted.min_by_key(|it| (it.excuse.is_some(), it.rank, it.at))
    }

    fn verdict(&self, of: Guarantee) -> Verdict {
        let mut exercised = self.run.verdict.exercised.iter();
        match self.violation(of) {
            Some(violation) => {
                let remark = self.remark().map(|it| format!("; {it}")).unwrap_or_default();
                Verdict::broken(violation.at, describe(violation) + &remark)
            }
            None if exercised.any(|rule| guarantee(*rule) == of) => Verdict::Held,
            None => Verdict::not_exercised("no session could have violated it"),
        }
    }
}

/// Reads a scenario file. Returns `None` if it has no scripted sessions.
///
/// The scenario has the name of its file, or that of its finding's directory.
pub fn scripted_scenario(file: &Path, text: &str) -> Option<Result<Scenario, CaseFileError>> {
    let artifact = TestArtifact::from_scenario(text)?;
    let finding = std::path::absolute(file).ok().and_then(|it| Some(it.parent()?.to_owned()));
    let stem = match file.file_stem() {
        Some(stem) if stem != FINDING_FILE => Some(stem),
        _ => finding.as_deref().and_then(Path::file_name),
    };
    let stem = stem.unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    let words = stem.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
    // The prefix keeps the rules for built-in names from applying to it.
    let name = Vec::from_iter(["script"].into_iter().chain(words)).join("-");
    Some(artifact.and_then(|artifact| {
        // Comments and layout must not change the hash.
        let script = text.parse::<toml::Table>()?.to_string();
        Ok(Scenario { name, ..scenario_of(&artifact.case, script) })
    }))
}

fn scenario_of(case: &Case, script: String) -> Scenario {
    Scenario {
        about: format!("Scripted sessions with {}.", case.describe_faults()),
        clients: case.sessions.iter().map(|it| it.client + 1).max().unwrap_or(1),
        fencing: Fencing::None,
        script: Some(script),
        ..Scenario::default()
    }
}

/// A scripted scenario, and the library that runs it.
pub(crate) struct Script<'a> {
    scenario: &'a Scenario,
    text: &'a str,
    library: &'a VirtualLibrary,
}

impl<'a> Script<'a> {
    pub(crate) fn of(scenario: &'a Scenario, library: &'a VirtualLibrary) -> Option<Self> {
        Some(Self { scenario, text: scenario.script.as_deref()?, library })
    }

    fn artifact(&self) -> Result<TestArtifact, RealError> {
        let invalid = |how| RealError::Scenario { name: self.scenario.name.clone(), how };
        let artifact = TestArtifact::from_scenario(self.text);
        let artifact = artifact.ok_or_else(|| invalid("has no `[[session]]`".to_owned()))?;
        artifact.map_err(|why| invalid(format!("has an invalid script: {why}")))
    }

    /// Why the library cannot run it as it is written, if that is so.
    pub(crate) fn why_unfit(&self) -> Option<String> {
        let artifact = match self.artifact().and_then(|it| it.fit(self.library).map(|_| it)) {
            Ok(artifact) => artifact,
            Err(why) => return Some(why.to_string()),
        };
        let Scenario { name, expect, .. } = self.scenario.clone();
        let plain = Scenario { name, expect, ..scenario_of(&artifact.case, self.text.to_owned()) };
        if *self.scenario != plain {
            return Some("it is scripted, so no option can change it; edit its file".to_owned());
        }
        let known = &self.library.adapter().about.options;
        let missing = artifact.options.keys().find(|key| !known.contains_key(*key))?;
        Some(format!("it is for the adapter with an option; add `--option {missing}=VALUE`"))
    }

    /// Seed 1 is the seed of the file, and the others follow it.
    fn check(&self, seed: u64) -> Result<(Runner<'a>, CheckedRun), RealError> {
        let (mut runner, mut case) = self.artifact()?.fit(self.library)?;
        case.seed = case.seed.wrapping_add(seed).wrapping_sub(1);
        let checked = CheckedRun::of(&mut runner, case)?;
        Ok((runner, checked))
    }

    /// Fills an empty outcome from the run with its seed.
    pub(crate) fn run(&self, outcome: &mut RunOutcome, traces: bool) -> Result<(), RealError> {
        let guarantees = GuaranteeName::all().filter(|it| it.is_checked_by_test());
        let guarantees = BTreeSet::from_iter(guarantees.map(GuaranteeName::guarantee));
        outcome.verdicts = guarantees.iter().map(|it| (*it, Verdict::not_exercised(""))).collect();
        let (runner, checked) = self.check(outcome.seed)?;
        outcome.verdicts.extend(guarantees.into_iter().map(|it| (it, checked.verdict(it))));
        if let Some(doubt) = checked.doubts().first() {
            mark_inconclusive(outcome, doubt);
        }
        measure(&checked.run.history, self.scenario, outcome);
        if traces {
            let servers = server_side(&runner, &checked.run).unwrap_or_default();
            outcome.trace = trace(&checked.run, &servers);
        }
        Ok(())
    }

    /// The guarantees that this seed violates only at a limit of the design.
    pub(crate) fn excused(&self, seed: u64) -> Result<BTreeSet<Guarantee>, RealError> {
        let (_, checked) = self.check(seed)?;
        let is_excused = |of: &_| checked.violation(*of).is_some_and(|it| it.excuse.is_some());
        Ok(Guarantee::ALL.into_iter().filter(is_excused).collect())
    }
}

fn measure(history: &History, scenario: &Scenario, outcome: &mut RunOutcome) {
    (outcome.hash, outcome.steps, outcome.end) = (history.hash, history.steps, history.end);
    outcome.measures.messages = history.traffic.len() as u64;
    for record in &history.records {
        let Some(call) = record.acquire() else { continue };
        let end = call.answered.or(record.crashed).unwrap_or(history.end);
        outcome.measures.wait_ended(call.asked, end, call.is_granted(), scenario.progress_within);
        outcome.goals.extend(call.is_granted().then_some(Goal::Granted));
    }
}
