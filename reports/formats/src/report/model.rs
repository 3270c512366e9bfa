//! Model-checking results within a comparison report.
//!
//! Simulation samples runs, while model checking is exhaustive within bounds, so a report never
//! mixes them. Model cells are marked ([`CellSource::Model`]) and excluded from run counts, and
//! their checks are stored alongside with bounds and counterexamples. A report whose model cell
//! disagrees with its check is rejected.

use locklab_contract::text::UsageError;
mod cells;
#[cfg(test)]
mod tests;

use super::{CellSource, Report, ReportCell};
use crate::checks::{self, CheckedConfiguration, Commands, sound};
use crate::exit::Exit;
use crate::read::ReadError;
use std::collections::BTreeMap;

/// The result of joining checks to a report.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct JoinResult {
    /// The number of checks that joined it.
    pub added: usize,
    /// The number of checks that it had already.
    pub known: usize,
    /// Locks that the report does not have, whose checks were left out; each once.
    pub left_out: Vec<String>,
}

impl Report {
    /// The cells of runs, of the simulator or of real processes.
    pub fn sampled(&self) -> impl Iterator<Item = &ReportCell> {
        self.cells.iter().filter(|cell| cell.source != CellSource::Model)
    }

    /// The cells of runs by protocol and scenario: a look at one of them does not read all others.
    pub(crate) fn by_pair(&self) -> BTreeMap<&str, BTreeMap<&str, Vec<&ReportCell>>> {
        let mut pairs: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
        for cell in self.sampled() {
            let of_protocol = pairs.entry(&*cell.protocol).or_default();
            of_protocol.entry(&*cell.scenario).or_default().push(cell);
        }
        pairs
    }

    /// The cells of searches of the model checker.
    pub fn modelled(&self) -> impl Iterator<Item = &ReportCell> {
        self.cells.iter().filter(|cell| cell.source == CellSource::Model)
    }

    /// The cells of one check, in the order of its guarantees.
    pub(crate) fn cells_of<'a>(
        &'a self,
        check: &'a CheckedConfiguration,
    ) -> impl Iterator<Item = &'a ReportCell> {
        let scenario = check.scenario();
        self.modelled()
            .filter(move |cell| cell.protocol == check.protocol && cell.scenario == scenario)
    }

    /// The checks of a protocol.
    pub(crate) fn checks_of<'a>(
        &'a self,
        protocol: &'a str,
    ) -> impl Iterator<Item = &'a CheckedConfiguration> {
        self.checks.iter().filter(move |check| check.protocol == protocol)
    }

    /// The result of the searches: the worst of them.
    pub fn model_exit(&self) -> Exit {
        self.checks.iter().map(CheckedConfiguration::exit).max().unwrap_or(Exit::Fine)
    }

    /// Takes in what the model checker found of the report's protocols. What it has already it
    /// does not take twice, so that a step of a pipeline may be run again.
    ///
    /// # Errors
    ///
    /// If the report is a part of one, or has another check of the same configuration: of two that
    /// do not agree one is out of date, and only who made them knows which.
    pub fn join(&mut self, found: checks::ModelReport) -> Result<JoinResult, UsageError> {
        if let Some(shard) = self.shard {
            let (number, of) = (shard.number, shard.of);
            return Err(format!(
                "the report is shard {number}/{of}; run `merge` first, then add the checks"
            )
            .into());
        }
        let mut joined = JoinResult::default();
        let mut new = Vec::new();
        for check in found.checks {
            let same = |known: &&CheckedConfiguration| {
                (&known.protocol, &known.about) == (&check.protocol, &check.about)
            };
            if !self.protocols.iter().any(|protocol| protocol.name == check.protocol) {
                if !joined.left_out.contains(&check.protocol) {
                    joined.left_out.push(check.protocol);
                }
            } else if let Some(known) = self.checks.iter().find(same) {
                if *known != check {
                    return Err(format!(
                        "the report already contains a different result for {}; add the new \
                         result to the original report instead",
                        check.name()
                    )
                    .into());
                }
                joined.known += 1;
            } else {
                new.push(check);
            }
        }
        joined.added = new.len();
        let commands = Commands::all();
        self.cells.extend(new.iter().flat_map(|check| check.cells(commands.of(check))));
        self.checks.extend(new);
        Ok(joined)
    }

    /// Makes sure that its checks can be, that they are of its protocols, and that its cells say what they do.
    pub(super) fn model_is_sound(&self) -> Result<(), ReadError> {
        let wrong = |what: String| Err(ReadError::Invalid(format!("inconsistent data: {what}")));
        sound(&self.checks)?;
        let known = |name: &String| self.protocols.iter().any(|protocol| protocol.name == *name);
        if let Some(check) = self.checks.iter().find(|check| !known(&check.protocol)) {
            return wrong(format!("{} is for a lock that is not in the report", check.name()));
        }
        let mut cells = self.modelled();
        for check in &self.checks {
            for mut expected in check.cells(None) {
                let name = expected.name();
                let found = cells.next();
                if let Some(found) = found {
                    // Commands and explanations are worded differently by other versions.
                    expected.replay.clone_from(&found.replay);
                    expected.reason.clone_from(&found.reason);
                    expected.why.clone_from(&found.why);
                }
                if found != Some(&expected) {
                    return wrong(format!("the verdict for {name} does not match its model check"));
                }
            }
        }
        match cells.next() {
            None => Ok(()),
            Some(cell) => wrong(format!("there is no check for {}", cell.name())),
        }
    }
}
