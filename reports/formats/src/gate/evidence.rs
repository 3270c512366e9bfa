//! Decides which differences are more than noise.
//!
//! A gate makes hundreds of comparisons, so some differ by chance. The procedure of Benjamini and
//! Hochberg (1995) allows for their number: if nothing has changed, it limits the probability that
//! *any* of them is significant. Unlike Bonferroni's, it lets the many effects of one regression
//! support each other.

use super::change::{BaselineChange, ChangeReason};

/// The significance level of all rates together.
const RATE_LEVEL: f64 = 0.02;

/// The significance level of all costs together. It is lower because their tests are approximate.
const COST_LEVEL: f64 = 0.005;

/// A difference with a lower p-value is never dismissed in silence.
const EXTREME: f64 = 0.001;

/// Fewer runs than this can show only a drastic change.
const FEW_RUNS: u64 = 10;

/// The number of runs after which a simulated lock is no longer suspected.
pub const MAX_RUNS: u64 = 60;

/// What supports a difference.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Evidence {
    /// Other seeds could not explain it.
    Certain,
    /// The one-sided p-value of a difference between two rates.
    Rate(f64),
    /// The one-sided p-value of a cost that differs by more than its tolerance.
    Cost(f64),
}

/// A difference between a baseline and a report, which may be noise.
#[derive(Clone, Debug)]
pub(super) struct Difference {
    pub(super) change: BaselineChange,
    pub(super) evidence: Evidence,
    /// The numbers of runs in the baseline and in the report.
    pub(super) runs: (u64, u64),
}

impl From<BaselineChange> for Difference {
    fn from(change: BaselineChange) -> Self {
        Self { change, evidence: Evidence::Certain, runs: (0, 0) }
    }
}

impl Difference {
    fn p_value(&self) -> f64 {
        match self.evidence {
            Evidence::Certain => 0.0,
            Evidence::Rate(p) | Evidence::Cost(p) => p,
        }
    }

    /// Returns true if more runs might confirm it. The limits admit one violation in 3 runs against
    /// none in 20, and 3 in 3 against none in 3.
    pub(super) fn is_suspect(&self) -> bool {
        self.p_value() < if self.runs.1 < self.runs.0 { 0.2 } else { 0.06 }
    }

    /// Returns the change to report if the runs can neither confirm nor dismiss it.
    pub(super) fn undecided(&self) -> Option<BaselineChange> {
        let (before, now) = self.runs;
        let is_open = before < FEW_RUNS
            || now < FEW_RUNS && self.is_suspect()
            || now < MAX_RUNS && self.p_value() < EXTREME;
        is_open.then(|| self.moved("undecided"))
    }

    /// Returns the change to list if all runs have been made, and it is extreme but not significant.
    /// Among thousands of comparisons a few are, by chance, so it does not fail the gate.
    fn remarkable(&self) -> Option<BaselineChange> {
        let is_listed = self.p_value() < EXTREME && self.undecided().is_none();
        is_listed.then(|| self.moved("worse, but not significant among all comparisons"))
    }

    fn moved(&self, finding: &str) -> BaselineChange {
        let note =
            format!("{finding}; runs in the baseline: {}, now: {}", self.runs.0, self.runs.1);
        BaselineChange { why: ChangeReason::Moved, ..self.change.clone() }.noted(note)
    }
}

/// The differences of one gate, without the improvements that may be noise.
#[derive(Clone, Debug, Default)]
pub(super) struct Assessment {
    /// The significant changes, and as [`ChangeReason::Moved`] those that are only remarkable.
    pub(super) confirmed: Vec<BaselineChange>,
    /// The changes for the worse that are not significant.
    pub(super) unconfirmed: Vec<Difference>,
}

impl Assessment {
    /// `differences` includes every rate that varies between runs, even an unchanged one. `costs`
    /// is the number of costs that were compared.
    pub(super) fn of(differences: Vec<Difference>, costs: usize) -> Self {
        let is_rate = |it: &Difference| matches!(it.evidence, Evidence::Rate(_));
        let rates = differences.iter().filter(|it| is_rate(it)).count();
        // Real improvements must not lend their significance to a chance regression.
        let kind = |it: &Difference| (is_rate(it), it.change.why.is_regression());
        let threshold = |of: (bool, bool)| {
            let tested = differences.iter().filter(|it| it.evidence != Evidence::Certain);
            let p_values = tested.filter(|it| kind(it) == of).map(Difference::p_value).collect();
            let step = if of.0 { RATE_LEVEL / rates as f64 } else { COST_LEVEL / costs as f64 };
            largest_significant(p_values, step)
        };
        let thresholds =
            [false, true].map(|rate| [false, true].map(|worse| threshold((rate, worse))));
        let mut assessment = Self::default();
        for difference in differences {
            let (is_rate, is_worse) = kind(&difference);
            if difference.p_value() <= thresholds[usize::from(is_rate)][usize::from(is_worse)] {
                assessment.confirmed.push(difference.change);
            } else if is_worse {
                assessment.confirmed.extend(difference.remarkable());
                assessment.unconfirmed.push(difference);
            }
        }
        assessment
    }
}

/// Returns the largest p-value that is at most `step` times its rank, or zero.
fn largest_significant(mut p_values: Vec<f64>, step: f64) -> f64 {
    p_values.sort_by(f64::total_cmp);
    let ranked = p_values.into_iter().zip(1_u32..);
    ranked.filter(|(p, rank)| *p <= step * f64::from(*rank)).map(|(p, _)| p).fold(0.0, f64::max)
}

/// The number of runs in which something happened.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rate {
    pub(super) hits: u64,
    pub(super) runs: u64,
}

impl Rate {
    /// Returns true if this rate is higher than the other.
    pub(super) fn exceeds(self, other: Self) -> bool {
        u128::from(self.hits) * u128::from(other.runs)
            > u128::from(other.hits) * u128::from(self.runs)
    }

    /// Fisher's exact test: the probability of at least these hits, if both rates are the same.
    pub(super) fn p_value_above(self, other: Self) -> f64 {
        let ln_factorial = |n: f64| libm::lgamma(n + 1.0);
        let ln_choose = |n, k| ln_factorial(n) - ln_factorial(k) - ln_factorial(n - k);
        let (mine, theirs) = (self.runs as f64, other.runs as f64);
        let hits = self.hits as f64 + other.hits as f64;
        let probability = |moved: u64| {
            let here = self.hits as f64 + moved as f64;
            let ways = ln_choose(mine, here) + ln_choose(theirs, hits - here);
            libm::exp(ways - ln_choose(mine + theirs, hits))
        };
        // The limit only matters for a file that claims an absurd number of runs.
        let movable = other.hits.min(self.runs.saturating_sub(self.hits)).min(1 << 20);
        (0..=movable).map(probability).sum::<f64>().min(1.0)
    }
}

/// The upper tail of Student's t, by the normal approximation of Wallace (1959) that overestimates it.
pub(super) fn t_tail(t: f64, degrees: f64) -> f64 {
    let z = ((degrees - 0.5) * libm::log1p(t * t / degrees)).sqrt();
    libm::erfc(z / std::f64::consts::SQRT_2) / 2.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn p_values_match_the_textbook() {
        let of_four = |hits| Rate { hits, runs: 4 };
        // Fisher's tea tasting.
        assert!((of_four(4).p_value_above(of_four(0)) - 1.0 / 70.0).abs() < 1e-9);
        assert!((of_four(3).p_value_above(of_four(1)) - 17.0 / 70.0).abs() < 1e-9);
        for (t, degrees, tail) in [(2.776, 4.0, 0.025), (3.850, 20.0, 0.0005)] {
            assert!((tail..tail * 1.1).contains(&t_tail(t, degrees)), "{}", t_tail(t, degrees));
        }
    }

    #[test]
    fn an_extreme_difference_is_undecided_until_all_runs_are_made_and_is_then_listed() {
        let outcome = |p, now| {
            let change = BaselineChange::of("a", "b", "progress", ChangeReason::RateMoved);
            let with = |p| Difference {
                change: change.clone(),
                evidence: Evidence::Rate(p),
                runs: (20, now),
            };
            let all = Assessment::of([vec![with(p)], vec![with(0.6); 100]].concat(), 0);
            let listed = Vec::from_iter(all.confirmed.iter().map(|it| it.why));
            (listed, all.unconfirmed.iter().filter_map(Difference::undecided).count())
        };
        assert_eq!(outcome(0.0005, 20), (vec![], 1));
        assert_eq!(outcome(0.0005, MAX_RUNS), (vec![ChangeReason::Moved], 0));
        assert_eq!(outcome(0.005, MAX_RUNS), (vec![], 0));
    }

    #[test]
    fn a_difference_needs_more_evidence_among_many_comparisons() {
        let confirmed = |suspicious: usize, unchanged: usize| {
            let change = BaselineChange::of("a", "b", "progress", ChangeReason::RateMoved);
            let with = |p| Difference { evidence: Evidence::Rate(p), ..change.clone().into() };
            let all = [vec![with(0.001); suspicious], vec![with(0.6); unchanged]].concat();
            Assessment::of(all, 0).confirmed.len()
        };
        assert_eq!([confirmed(1, 5), confirmed(1, 100), confirmed(10, 100)], [1, 0, 10]);
    }
}
