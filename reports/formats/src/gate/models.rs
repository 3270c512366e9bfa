//! Compares model-checking results with the baseline.
//!
//! A model check is deterministic and has no rates, so every changed verdict is reported. Each
//! configuration also declares its expected results, so a check that is not in the baseline still
//! fails the gate if its result is unexpected.

#[cfg(test)]
mod tests;

use super::baseline::{Baseline, BaselineModel};
use super::change::{BaselineChange, ChangeReason};
use crate::checks::CheckedConfiguration;
use crate::report::{CellAssessment, Report, ReportCell, ReportVerdict};
use locklab_contract::contract::Guarantee;

impl BaselineModel {
    /// Returns true if a check has this configuration.
    fn is_of(&self, check: &CheckedConfiguration) -> bool {
        self.key() == (&*check.protocol, &*check.about)
    }

    fn scenario(&self) -> String {
        format!("model: {}", self.about)
    }

    fn change(&self, what: &str, why: ChangeReason) -> BaselineChange {
        BaselineChange::of(&self.protocol, &self.scenario(), what, why)
    }
}

/// Returns all changes to model-checking results, in the order of the baseline.
pub(super) fn of_models(baseline: &Baseline, report: &Report) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    for model in &baseline.models {
        match report.checks.iter().find(|check| model.is_of(check)) {
            Some(check) => changes.extend(of_model(model, check, report)),
            None => {
                let note = "pass the output of `check --json` with `--check`";
                let change = BaselineChange::gone(Some(&model.protocol), &model.scenario());
                changes.push(change.between("was checked", "is not in the report").noted(note));
            }
        }
    }
    for check in &report.checks {
        if !baseline.models.iter().any(|model| model.is_of(check)) {
            changes.push(BaselineChange::new_pair(&check.protocol, &check.scenario()));
            let wrong =
                report.cells_of(check).filter(|cell| cell.standing != CellAssessment::AsExpected);
            changes.extend(wrong.map(|cell| of_cell(None, cell)));
        }
    }
    changes
}

fn of_model(
    model: &BaselineModel,
    check: &CheckedConfiguration,
    report: &Report,
) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    let mut seen = Vec::new();
    for cell in report.cells_of(check) {
        let was = Guarantee::named(&cell.guarantee);
        let was = was.and_then(|guarantee| {
            seen.push(guarantee);
            model.cells.get(&guarantee).copied()
        });
        let is_news = was.is_some() || cell.standing != CellAssessment::AsExpected;
        if was != Some(cell.verdict) && is_news {
            changes.push(of_cell(was, cell));
        }
    }
    for (guarantee, was) in model.cells.iter().filter(|(known, _)| !seen.contains(known)) {
        let change = model.change(guarantee.name(), ChangeReason::NotExercised);
        changes.push(change.between(word(*was), "not checked"));
    }
    if model.bounds != check.bounds {
        let change =
            model.change("bounds", ChangeReason::Text).between(&model.bounds, &check.bounds);
        changes.push(change.noted("the verdicts apply only within the bounds"));
    } else if model.states != check.states {
        let states = |number: u64| format!("{number}");
        let change = model.change("states", ChangeReason::Moved);
        changes.push(change.between(states(model.states), states(check.states)));
    }
    changes
}

/// Describes a verdict that changed, or that is not in the baseline.
fn of_cell(was: Option<ReportVerdict>, is: &ReportCell) -> BaselineChange {
    use ReportVerdict::{Broken, Held, NotExercised, Unknown};
    let why = match (was, is.verdict) {
        (Some(Held | Unknown | NotExercised), Broken) => ChangeReason::Breaks,
        (Some(Broken), Held) => ChangeReason::Blind,
        (Some(_), Held) => ChangeReason::Better,
        (Some(_), Unknown) => ChangeReason::Unknown,
        (Some(_), NotExercised) => ChangeReason::NotExercised,
        (Some(Broken), Broken) => ChangeReason::Moved,
        (None, _) if is.standing == CellAssessment::AsExpected => ChangeReason::New,
        // The violation is expected, but the search missed a goal.
        (None, Broken) if is.standing == CellAssessment::Undecided => ChangeReason::NotExercised,
        (None, Broken) => ChangeReason::Breaks,
        (None, Held) => ChangeReason::Blind,
        (None, Unknown) => ChangeReason::Unknown,
        (None, NotExercised) => ChangeReason::NotExercised,
    };
    let was = was.map_or("not in the baseline", word);
    let change = BaselineChange::of(&is.protocol, &is.scenario, &is.guarantee, why);
    let change = change.between(was, word(is.verdict)).replayed(is.replay.clone());
    match is.verdict {
        Held => change,
        Broken | Unknown | NotExercised => change.noted(is.reason.clone()),
    }
}

fn word(verdict: ReportVerdict) -> &'static str {
    match verdict {
        ReportVerdict::Held => "holds within bounds",
        ReportVerdict::Broken => "broken",
        ReportVerdict::Unknown => "unknown",
        ReportVerdict::NotExercised => "not proved",
    }
}
