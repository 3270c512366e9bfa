//! Finds the simplest case, and then the shortest faults, that still show a violation.

use super::fault::Ticks;
use super::findings::Cause;
use super::workload::{Case, Runner, Witness};

/// A size is final once one that is this many percent smaller has passed.
const PRECISION_PERCENT: u64 = 5;

/// A step that leaves at most this percentage of the possible simplifications is a large one.
const LARGE_STEP_PERCENT: usize = 80;
const FEW_SIMPLIFICATIONS: usize = 16;

pub(crate) struct Shrunk<R: Runner> {
    /// Nothing can be removed from its case.
    pub(crate) simplest: Witness<R>,
    /// The same case, with faults that are barely long enough.
    pub(crate) shortest: Witness<R>,
}

pub(crate) struct Shrinker<'a, R: Runner> {
    pub(super) runner: &'a mut R,
    /// Called before each run.
    may_continue: &'a mut dyn FnMut() -> bool,
    best: Witness<R>,
    confirms_each: bool,
    /// True once `may_continue` has refused a run.
    pub(super) is_cut_short: bool,
}

/// Shrinks a confirmed violation with at most this many runs, besides confirmations.
pub(crate) fn shrink<R: Runner>(runner: &mut R, witness: Witness<R>, runs: u64) -> Shrunk<R> {
    let mut runs = 0..runs;
    let mut may_continue = || runs.next().is_some();
    let mut shrinker = Shrinker::new(runner, witness, &mut may_continue);
    Shrunk { simplest: shrinker.simplest(), shortest: shrinker.shortest() }
}

impl<'a, R: Runner> Shrinker<'a, R> {
    pub(super) fn new(
        runner: &'a mut R,
        best: Witness<R>,
        may_continue: &'a mut dyn FnMut() -> bool,
    ) -> Self {
        Self { runner, may_continue, best, confirms_each: false, is_cut_short: false }
    }

    pub(super) fn simplest(&mut self) -> Witness<R> {
        self.confirmed(Self::simplify)
    }

    pub(super) fn shortest(&mut self) -> Witness<R> {
        self.confirmed(Self::shorten)
    }

    /// Confirming is expensive, so only the result of a pass is confirmed. If that fails, the pass is
    /// repeated, and confirms each step.
    fn confirmed(&mut self, pass: fn(&mut Self)) -> Witness<R> {
        let start = self.best.clone();
        if self.runner.is_deterministic() {
            pass(self);
        }
        if !self.confirms_each && self.best.case() != start.case() {
            let result = self.runner.confirm(std::mem::replace(&mut self.best, start));
            if let Ok(Some(best)) = result {
                self.best = best;
            } else {
                self.confirms_each = true;
                pass(self);
            }
        }
        self.best.clone()
    }

    /// Keeps a case if it still shows the violation, and with `keeps_harm` also does the same harm.
    fn attempt(&mut self, case: R::Case, keeps_harm: bool) -> bool {
        self.is_cut_short = self.is_cut_short || !(self.may_continue)();
        if self.is_cut_short {
            return false;
        }
        let is_alike = |new: &_| !keeps_harm || R::cause(new).is_same_harm(&R::cause(&self.best));
        let mut smaller = self.runner.reproduce(case, &self.best).filter(is_alike);
        if self.confirms_each {
            smaller = smaller.and_then(|witness| self.runner.confirm(witness).ok()?);
        }
        smaller.map(|witness| self.best = witness).is_some()
    }

    fn simplify(&mut self) {
        let (mut candidates, mut position) = (self.runner.simpler(self.best.case()), 0);
        while let Some(case) = candidates.get(position) {
            if !self.attempt(case.clone(), false) {
                position += 1;
                continue;
            }
            let before = candidates.len();
            candidates = self.runner.simpler(self.best.case());
            // After a small step, the next simplification has moved up to this position.
            if before > FEW_SIMPLIFICATIONS && candidates.len() * 100 <= before * LARGE_STEP_PERCENT
            {
                position = 0;
            }
        }
    }

    fn sizes(&self) -> Vec<Ticks> {
        self.best.case().clone().actions().iter().map(|action| action.size()).collect()
    }

    fn attempt_size(&mut self, mut case: R::Case, index: usize, size: Ticks) -> bool {
        let action = case.actions().swap_remove(index);
        *action = action.resized(size);
        self.attempt(case, true)
    }

    fn shorten(&mut self) {
        (0..self.sizes().len()).for_each(|index| self.bisect(index));
        for case in self.runner.elsewhere(self.best.case()) {
            let shorter = self.sizes()[0] / 10 * 9;
            if shorter > 0 && self.attempt_size(case, 0, shorter) {
                self.bisect(0);
            }
        }
    }

    /// Bisects the size of a fault on a logarithmic scale.
    fn bisect(&mut self, index: usize) {
        let mut passing = 0;
        loop {
            let failing = u64::from(self.sizes()[index]);
            let middle = if passing == 0 { failing / 4 } else { (passing * failing).isqrt() };
            if middle <= passing || passing * (100 + PRECISION_PERCENT) >= failing * 100 {
                return;
            }
            if !self.attempt_size(self.best.case().clone(), index, middle as Ticks) {
                passing = middle;
            }
        }
    }
}
