//! Compares the verdict on a guarantee with the baseline.

use super::ComparedPair;
use super::baseline::BaselineCell;
use super::change::{BaselineChange, ChangeReason, REQUIRED};
use super::evidence::{Difference, Evidence, Rate};
use crate::report::ReportCell;
use crate::report::ReportVerdict::{self, Broken, Held, NotExercised, Unknown};
use locklab_contract::contract::Guarantee;
use std::collections::BTreeMap;

/// The result of a guarantee that a baseline omits.
static OMITTED: BaselineCell = BaselineCell {
    verdict: NotExercised,
    held: 0,
    broken: 0,
    seed: None,
    promised: false,
    cause: None,
    broken_without: BTreeMap::new(),
};

/// Returns the differences in one guarantee. `is` is the report's cell, if it has one.
pub(super) fn differences(
    pair: &ComparedPair<'_>,
    guarantee: Guarantee,
    is: Option<&ReportCell>,
) -> Vec<Difference> {
    let change =
        |why| BaselineChange::of(&pair.was.protocol, &pair.was.scenario, guarantee.name(), why);
    let was = pair.was.cells.get(&guarantee);
    let Some(is) = is else {
        let missing = |was: &BaselineCell| {
            change(ChangeReason::NotExercised)
                .between(was.verdict.name(), "not in the report")
                .into()
        };
        return Vec::from_iter(was.filter(|was| was.verdict != NotExercised).map(missing));
    };
    if !pair.baseline.guarantees.contains(&guarantee) {
        return Vec::from_iter(of_newer_guarantee(is).map(Difference::from));
    }
    let cell = ComparedCell { pair, was: was.unwrap_or(&OMITTED), is };
    let mut found = match cell.certain_regression() {
        Some(why) => vec![cell.change(why).into()],
        None => cell.violations().into_iter().chain(cell.coverage()).chain(cell.causes()).collect(),
    };
    if was.is_some_and(|was| was.promised != is.promised) {
        let word = |promised| if promised { "promised" } else { "not promised" };
        found.push(
            change(ChangeReason::Promise).between(word(!is.promised), word(is.promised)).into(),
        );
    }
    found
}

/// The old and the new result of one guarantee.
struct ComparedCell<'a> {
    pair: &'a ComparedPair<'a>,
    was: &'a BaselineCell,
    is: &'a ReportCell,
}

impl ComparedCell<'_> {
    /// Returns the regression that needs no statistics, if there is one.
    fn certain_regression(&self) -> Option<ChangeReason> {
        let Self { pair, was, is } = self;
        // A lock cannot escape the gate by withdrawing its promise.
        let was_promised = was.promised && is.expected != Some(Broken);
        // Real processes cannot be rerun, and only a missed deadline may be due to a busy machine.
        let is_real_harm = pair.baseline.processes && is.guarantee != Guarantee::Progress.name();
        let is_demanded = is.is_complaint() && !pair.baseline.processes;
        match (was.verdict, is.verdict) {
            (Broken, Broken) => {
                let is_new = was.accepted_cause().is_some_and(|known| is.cause() > known);
                is_new.then_some(ChangeReason::Breaks)
            }
            (_, Broken) if is.is_alarm() || was_promised || is_real_harm => {
                Some(ChangeReason::Breaks)
            }
            (Held | Broken, Unknown) if is_demanded => Some(ChangeReason::Unknown),
            (Held, NotExercised) if is_demanded && was.held == pair.runs().0 => {
                Some(ChangeReason::NotExercised)
            }
            _ => None,
        }
    }

    /// The old and the new number of violations.
    fn broken(&self) -> (u64, u64) {
        let seeds = self.pair.baseline.seeds;
        (self.was.sampled_violations(seeds), BaselineCell::of(self.is).sampled_violations(seeds))
    }

    /// Compares how often the guarantee is violated.
    fn violations(&self) -> Option<Difference> {
        let more = match self.was.verdict {
            Broken => self.change(ChangeReason::RateMoved).noted("violated more often"),
            Held | Unknown | NotExercised => self.change(ChangeReason::Breaks),
        };
        let fewer = match self.is.verdict {
            Broken => self.change(ChangeReason::Better),
            Held => self.change(ChangeReason::Blind),
            Unknown | NotExercised => return None,
        };
        self.compare(self.broken(), more, fewer)
    }

    /// Compares how often a known bug shows without each kind of fault. A second cause needs other kinds.
    fn causes(&self) -> impl Iterator<Item = Difference> {
        self.was.broken_without.iter().filter_map(|(kind, old)| {
            let new = *self.is.broken_without.get(kind)?;
            let note =
                format!("without the fault `{kind}`, {new} runs violate it, and before {old}");
            let [more, fewer] = [ChangeReason::RateMoved, ChangeReason::Better]
                .map(|why| self.change(why).noted(note.clone()));
            self.compare((*old, new), more, fewer)
        })
    }

    /// Compares how often a run decides the guarantee.
    fn coverage(&self) -> Option<Difference> {
        let fewer = match self.is.verdict {
            Held => self.change(ChangeReason::RateMoved).noted("exercised less often"),
            Unknown => self.change(ChangeReason::Unknown),
            NotExercised => self.change(ChangeReason::NotExercised),
            Broken => return None,
        };
        let more = if *self.was == OMITTED { ChangeReason::New } else { ChangeReason::Better };
        let decided = (self.was.held.saturating_add(self.broken().0), self.is.held_runs);
        self.compare(decided, self.change(more), fewer)
    }

    /// Tests two counts of runs. Returns `None` if all old and new runs agree.
    fn compare(
        &self,
        hits: (u64, u64),
        more: BaselineChange,
        fewer: BaselineChange,
    ) -> Option<Difference> {
        let runs = self.pair.runs();
        let (old, new) = (Rate { hits: hits.0, runs: runs.0 }, Rate { hits: hits.1, runs: runs.1 });
        let (change, p_value) = if new.exceeds(old) {
            (more, new.p_value_above(old))
        } else if old.exceeds(new) {
            (fewer, old.p_value_above(new))
        } else {
            (self.change(ChangeReason::Moved), 1.0)
        };
        let evidence = Evidence::Rate(p_value);
        (hits != (0, 0) && hits != runs).then_some(Difference { change, evidence, runs })
    }

    fn change(&self, why: ChangeReason) -> BaselineChange {
        let Self { pair, was, is } = self;
        let before = describe(was.verdict, was.held, was.broken, pair.runs().0);
        let change = BaselineChange::of(&pair.was.protocol, &pair.was.scenario, &is.guarantee, why)
            .between(before, found(is));
        let undecided = is.first_unknown.as_ref().or(is.first_not_exercised.as_ref());
        let replay = || is.replay.clone().or_else(|| pair.replay(undecided?.seed));
        match why {
            ChangeReason::Blind => change
                .noted("the lock was fixed, or the scenario no longer triggers the violation")
                .replayed(was.seed.and_then(|seed| pair.replay(seed))),
            ChangeReason::Breaks if was.verdict == Broken => {
                change.noted(format!("it has a new cause: {}", is.reason)).replayed(replay())
            }
            ChangeReason::Unknown | ChangeReason::NotExercised => {
                change.noted(is.reason.clone()).replayed(replay())
            }
            _ => change.replayed(replay()),
        }
    }
}

/// Describes a guarantee that the baseline knows nothing about.
pub(super) fn of_new_cell(is: &ReportCell) -> Option<BaselineChange> {
    let why = match is.verdict {
        NotExercised => return None,
        Broken => ChangeReason::Breaks,
        Held | Unknown => ChangeReason::New,
    };
    let change = BaselineChange::of(&is.protocol, &is.scenario, &is.guarantee, why);
    Some(change.between("not in the baseline", found(is)).replayed(is.replay.clone()))
}

/// A guarantee that is newer than the baseline. A violation fails only if the report forbids it.
fn of_newer_guarantee(is: &ReportCell) -> Option<BaselineChange> {
    let change = of_new_cell(is)?.noted("the baseline predates this guarantee");
    Some(if is.is_alarm() { change } else { BaselineChange { why: ChangeReason::New, ..change } })
}

/// The violation of a required guarantee.
pub(super) fn of_required(is: &ReportCell) -> BaselineChange {
    let change =
        BaselineChange::of(&is.protocol, &is.scenario, &is.guarantee, ChangeReason::Breaks);
    change.between(REQUIRED, found(is)).replayed(is.replay.clone())
}

fn found(is: &ReportCell) -> String {
    describe(is.verdict, is.held_runs, is.broken_runs, is.runs)
}

fn describe(verdict: ReportVerdict, held: u64, broken: u64, runs: u64) -> String {
    match verdict {
        Held => format!("held {held}/{runs}"),
        Broken => format!("broken {broken}/{runs}"),
        Unknown | NotExercised => verdict.name().to_owned(),
    }
}
