//! Reads and validates the file of a report.

use super::{Report, ReportCell, ReportFailure, ReportMeasures, SCHEMA, upgrade};
use crate::read::{ReadError, check_schema, schema_of};
use locklab_scenarios::gap::Gap;
use std::collections::BTreeSet;

impl Report {
    /// Reads a report.
    ///
    /// # Errors
    ///
    /// If the text is truncated, is not JSON, contradicts itself, or has another schema.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        let schema = schema_of(text, SCHEMA)?;
        upgrade::reject_version_1(&schema)?;
        check_schema(&schema, SCHEMA)?;
        let mut report: Self = serde_json::from_str(text)?;
        let whole = report.shard.map_or(report.seeds, |shard| shard.whole);
        report
            .seeds
            .end()
            .and_then(|_| whole.end())
            .map_err(|why| ReadError::Invalid(why.into()))?;
        report.pairs_are_sound()?;
        report.runs_are_sound()?;
        let found = report.searches.iter().flat_map(|searches| {
            searches.witnesses.iter().chain(searches.violations.iter().map(|it| &it.witness))
        });
        report.failures.iter().chain(found.map(|it| &it.run)).try_for_each(check_diagram)?;
        report.model_is_sound()?;
        upgrade::model_checks(&mut report);
        upgrade::replay_commands(&mut report);
        upgrade::panics(&mut report);
        report.recorded_gaps.retain(Gap::is_recorded);
        Ok(report)
    }

    /// Checks that each pair of a lock and a scenario stands in it once, with its measures.
    fn pairs_are_sound(&self) -> Result<(), ReadError> {
        let wrong = |what: &str, why: &str| {
            Err(ReadError::Invalid(format!("inconsistent data: {what} {why}")))
        };
        let mut pairs = BTreeSet::new();
        for row in &self.measures {
            if !pairs.insert((&row.protocol, &row.scenario)) {
                let pair = format!("{} in {}", row.protocol, row.scenario);
                return wrong(&pair, "has duplicate metrics");
            }
        }
        let mut cells = BTreeSet::new();
        for cell in self.sampled() {
            let pair = (&cell.protocol, &cell.scenario);
            if !pairs.contains(&pair) {
                return wrong(&cell.name(), "has verdicts but no metrics");
            }
            if !cells.insert((pair, &cell.guarantee)) {
                return wrong(&cell.name(), "has duplicate verdicts");
            }
        }
        Ok(())
    }

    /// Checks that what it says of its runs is what they add up to.
    fn runs_are_sound(&self) -> Result<(), ReadError> {
        self.sampled().try_for_each(ReportCell::is_sound)?;
        let pairs = self.by_pair();
        for row in &self.measures {
            let cells = pairs.get(&*row.protocol).and_then(|of_it| of_it.get(&*row.scenario));
            row.is_sound(cells.into_iter().flatten().copied())?;
        }
        let sum = |of: fn(&ReportMeasures) -> u64| {
            self.measures.iter().map(of).fold(0, u64::saturating_add)
        };
        let is_right = match self.partial {
            None => sum(|row| row.missing_runs) == 0,
            Some(partial) => partial.runs == sum(|row| row.runs) && partial.runs < partial.of_runs,
        };
        match is_right {
            true => Ok(()),
            false => {
                let what = "its count of completed runs is wrong";
                Err(ReadError::Invalid(format!("inconsistent data: {what}")))
            }
        }
    }
}

/// Checks that the timeline of a run can be drawn.
fn check_diagram(failure: &ReportFailure) -> Result<(), ReadError> {
    let ReportFailure { protocol, scenario, seed, diagram, story, .. } = failure;
    if diagram.as_ref().is_none_or(|diagram| diagram.is_sound(story.len())) {
        return Ok(());
    }
    Err(ReadError::Invalid(format!(
        "inconsistent data: the timeline of {protocol} in {scenario}, seed {seed} refers to \
         missing entries"
    )))
}
