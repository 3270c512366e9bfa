//! The earlier results of the model checker, beside its present ones.
//!
//! A search has no chance in it and no rates: a guarantee is exhausted or it is not, so there is
//! nothing to weigh. And its catalogue says of every configuration what is to come out, so what
//! the baseline does not know is judged too: a new check that is not as it should be is red.

#[cfg(test)]
mod tests;

use super::baseline::{Baseline, BaselineModel};
use super::change::{BaselineChange, ChangeReason};
use crate::checks::CheckedConfiguration;
use crate::report::{CellAssessment, Report, ReportCell, ReportVerdict};
use locklab_protocols::contract::Guarantee;

impl BaselineModel {
    fn scenario(&self) -> String {
        format!("model: {}", self.about)
    }

    fn change(&self, what: &str, why: ChangeReason) -> BaselineChange {
        BaselineChange::of((&self.protocol, &self.scenario()), what, why)
    }
}

/// Everything that changed of the model checker, in the order of the baseline.
pub(super) fn of_models(baseline: &Baseline, report: &Report) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    for model in &baseline.models {
        let same =
            |check: &&CheckedConfiguration| (check.protocol.as_str(), &*check.about) == model.key();
        match report.checks.iter().find(same) {
            Some(check) => changes.extend(of_model(model, check, report)),
            None => {
                let note = "`--check` takes in what `check --json` wrote";
                let change = BaselineChange::gone(Some(&model.protocol), &model.scenario());
                changes.push(change.between("was checked", "is in no check").noted(note));
            }
        }
    }
    for check in &report.checks {
        let key = (check.protocol.as_str(), check.about.as_str());
        if !baseline.models.iter().any(|model| model.key() == key) {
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
        changes.push(change.between(word(*was), "the check says nothing of it"));
    }
    if model.bounds != check.bounds {
        let change =
            model.change("bounds", ChangeReason::Text).between(&model.bounds, &check.bounds);
        changes.push(change.noted("what is exhausted is so within these"));
    } else if model.states != check.states {
        let states = |number: u64| format!("{number}");
        let change = model.change("states", ChangeReason::Moved);
        changes.push(change.between(states(model.states), states(check.states)));
    }
    changes
}

/// A guarantee that came out otherwise, or of which the baseline says nothing.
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
        // It breaks as it should, and yet the search has not looked.
        (None, Broken) if is.standing == CellAssessment::Undecided => ChangeReason::NotExercised,
        (None, Broken) => ChangeReason::Breaks,
        (None, Held) => ChangeReason::Blind,
        (None, Unknown) => ChangeReason::Unknown,
        (None, NotExercised) => ChangeReason::NotExercised,
    };
    let was = was.map_or("not in the baseline", word);
    let change = BaselineChange::of((&is.protocol, &is.scenario), &is.guarantee, why);
    let change = change.between(was, word(is.verdict)).replayed(is.replay.clone());
    match is.verdict {
        Held => change,
        Broken | Unknown | NotExercised => change.noted(is.reason.clone()),
    }
}

fn word(verdict: ReportVerdict) -> &'static str {
    match verdict {
        ReportVerdict::Held => "exhausted",
        ReportVerdict::Broken => "broken",
        ReportVerdict::Unknown => "unknown",
        ReportVerdict::NotExercised => "not proved",
    }
}
