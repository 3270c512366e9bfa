//! Finds the fewest and shortest faults that still violate a check.

use super::case::{Case, Fault, resized, size};
use super::driver::Mode;
use super::runner::{Run, Runner};
use crate::library_test::case::Ticks;

/// A size is final once one that is this many percent smaller has passed.
const PRECISION_PERCENT: u64 = 5;

/// The number of other messages at which a shorter fault is tried.
const MAX_ALTERNATIVES: usize = 10;

struct Shrinker<'a, 'b> {
    runner: &'a mut Runner<'b>,
    name: &'a str,
    mode: Mode,
    /// Called before each run.
    may_continue: &'a mut dyn FnMut() -> bool,
    best: Run,
}

/// `alternatives` are faults at other messages of the same survey.
pub(super) fn shrink(
    runner: &mut Runner<'_>,
    (run, name): (&Run, &str),
    alternatives: &[Case],
    may_continue: &mut dyn FnMut() -> bool,
) -> Run {
    for mode in [Mode::Quick, Mode::Full] {
        let mut shrinker = Shrinker { runner, name, mode, may_continue, best: run.clone() };
        shrinker.shrink(alternatives);
        let best = shrinker.best;
        if mode == Mode::Full || best.case == run.case {
            return best;
        }
        // A quick run takes work in progress for a violation.
        if let Some(full) =
            runner.run(best.case, Mode::Full).ok().filter(|it| it.history.violation(name).is_some())
        {
            return full;
        }
    }
    run.clone()
}

impl Shrinker<'_, '_> {
    /// Keeps a case if it still fails. Its faults from `first` on may have lost their messages.
    fn attempt(&mut self, case: Case, first: usize) -> bool {
        if !(self.may_continue)() {
            return false;
        }
        let run = self.runner.aim(case, first).and_then(|case| self.runner.run(case, self.mode));
        let failing = run.ok().filter(|it| it.history.violation(self.name).is_some());
        failing.map(|run| self.best = run).is_some()
    }

    fn shrink(&mut self, alternatives: &[Case]) {
        for index in (0..self.best.case.faults.len()).rev() {
            let mut case = self.best.case.clone();
            case.faults.remove(index);
            if !case.faults.is_empty() {
                self.attempt(case, index);
            }
        }
        (0..self.best.case.faults.len()).for_each(|index| self.shorten(index));
        let [only] = &self.best.case.faults[..] else { return };
        let (kind, tried) = (std::mem::discriminant(&only.action), only.message.clone());
        let is_alike = |it: &&Case| {
            it.faults
                .iter()
                .all(|it| std::mem::discriminant(&it.action) == kind && it.message != tried)
        };
        for other in alternatives.iter().filter(is_alike).take(MAX_ALTERNATIVES) {
            let shorter = size(self.best.case.faults[0].action) / 10 * 9;
            let fault = |it: &Fault| Fault { action: resized(it.action, shorter), ..it.clone() };
            let case = other.with_faults(other.faults.iter().map(fault).collect());
            let extra_attempts = self.best.case.extra_attempts;
            if shorter > 0 && self.attempt(Case { extra_attempts, ..case }, 1) {
                self.shorten(0);
            }
        }
    }

    /// Bisects the size of a fault on a logarithmic scale.
    fn shorten(&mut self, index: usize) {
        let mut passing = 0;
        loop {
            let action = self.best.case.faults[index].action;
            let failing = u64::from(size(action));
            let middle = if passing == 0 { failing / 4 } else { (passing * failing).isqrt() };
            if middle <= passing || passing * (100 + PRECISION_PERCENT) >= failing * 100 {
                return;
            }
            let mut case = self.best.case.clone();
            case.faults[index].action = resized(action, middle as Ticks);
            if !self.attempt(case, index + 1) {
                passing = middle;
            }
        }
    }
}
