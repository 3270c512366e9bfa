//! The runs of one lock in one scenario, pooled.

use super::pooled::PooledMeasures;
use super::{Cause, Judgement};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_core::spec::{Verdict, ViolationCause};
use locklab_sim::RunOutcome;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The runs of one lock in one scenario, pooled. It does not matter in which order they come or
/// in which groups they are [merged](Totals::merge).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Totals {
    /// The number of requested runs that were not executed.
    pub missing: u64,
    /// The verdict counts for each guarantee that any run checked.
    pub guarantees: BTreeMap<Guarantee, VerdictCounts>,
    /// The goals that some run reached.
    pub reached: BTreeSet<Goal>,
    /// The metrics, per run and in total.
    pub measures: PooledMeasures,
}

/// The number of runs with each verdict on one guarantee. For each verdict, only the reason from
/// the smallest seed is kept.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct VerdictCounts {
    /// The number of runs that exercised it without a violation.
    pub held: u64,
    /// The number of runs that violated it.
    pub broken: u64,
    /// The number of inconclusive runs.
    pub unknown: u64,
    /// The number of runs that did not exercise it.
    pub not_exercised: u64,
    /// The smallest seed that violated it with the worst cause, and the reason.
    pub first_broken: Option<(u64, String)>,
    /// The cause of that violation.
    pub first_cause: Cause,
    /// For a broken promise in a scenario with several kinds of fault, the number of violating seeds
    /// that also violate it without each kind.
    pub broken_without: BTreeMap<String, u64>,
    /// The smallest seed that was inconclusive, and the reason.
    pub first_unknown: Option<(u64, String)>,
    /// The smallest seed that did not exercise it, and the reason.
    pub first_not_exercised: Option<(u64, String)>,
}

impl Totals {
    /// Creates the totals of a single run.
    pub fn of(outcome: RunOutcome) -> Self {
        let seed = outcome.seed;
        let broken = outcome.verdicts.iter().filter(|(_, verdict)| verdict.is_broken());
        let broken: BTreeSet<Guarantee> = broken.map(|(guarantee, _)| *guarantee).collect();
        let (measures, hits) = (&outcome.measures, &outcome.hits);
        let measures = PooledMeasures::of(seed, measures, hits, broken, outcome.end);
        let guarantees = outcome.verdicts.into_iter();
        let guarantees =
            guarantees.map(|(guarantee, verdict)| (guarantee, VerdictCounts::of(seed, verdict)));
        let (guarantees, reached) = (guarantees.collect(), outcome.goals);
        Self { missing: 0, guarantees, reached, measures }
    }

    /// As [`of`](Self::of), for a host that cannot see inside servers.
    pub fn of_hidden_servers(outcome: RunOutcome) -> Self {
        let mut totals = Self::of(outcome);
        totals.measures.runs.values_mut().for_each(|run| run.disk_writes = None);
        totals
    }

    /// Creates the totals of a requested run that was not executed.
    pub fn of_missing() -> Self {
        Self { missing: 1, ..Self::default() }
    }

    /// Combines the totals of two disjoint sets of runs.
    #[must_use]
    pub fn merge(mut self, other: Self) -> Self {
        self.missing += other.missing;
        for (guarantee, pooled) in other.guarantees {
            self.guarantees.entry(guarantee).or_default().merge(pooled);
        }
        self.reached.extend(other.reached);
        self.measures.merge(other.measures);
        self
    }

    /// The number of runs.
    pub fn runs(&self) -> u64 {
        self.measures.runs.len() as u64
    }

    /// The number of requested runs that were not executed.
    pub fn missing(&self) -> u64 {
        self.missing
    }

    /// The goals that some run reached.
    pub fn reached(&self) -> &BTreeSet<Goal> {
        &self.reached
    }

    /// Returns the given goals that no run reached.
    pub(crate) fn missed(&self, goals: &BTreeSet<Goal>) -> Vec<Goal> {
        goals.difference(&self.reached).copied().collect()
    }

    /// The verdicts of the runs on one guarantee.
    pub(super) fn of_guarantee(&self, guarantee: Guarantee) -> VerdictCounts {
        self.guarantees.get(&guarantee).cloned().unwrap_or_default()
    }
}

impl VerdictCounts {
    fn of(seed: u64, verdict: Verdict) -> Self {
        let mut pooled = Self::default();
        match verdict {
            Verdict::Held => pooled.held = 1,
            Verdict::Broken { at, reason, cause } => {
                pooled.first_cause = match cause {
                    ViolationCause::Check => Cause::Scenario,
                    ViolationCause::Panic => Cause::Panic,
                };
                pooled.broken = 1;
                pooled.first_broken = Some((seed, format!("at {at}: {reason}")));
            }
            Verdict::Unknown { reason } => {
                pooled.unknown = 1;
                pooled.first_unknown = Some((seed, reason));
            }
            Verdict::NotExercised { reason } => {
                pooled.not_exercised = 1;
                pooled.first_not_exercised = Some((seed, reason));
            }
        }
        pooled
    }

    fn merge(&mut self, other: Self) {
        self.held += other.held;
        self.broken += other.broken;
        self.unknown += other.unknown;
        self.not_exercised += other.not_exercised;
        for (kind, count) in other.broken_without {
            let sum = self.broken_without.entry(kind).or_default();
            *sum = sum.saturating_add(count);
        }
        let is_worse = (Reverse(other.first_cause), &other.first_broken)
            < (Reverse(self.first_cause), &self.first_broken);
        if other.first_broken.is_some() && (self.first_broken.is_none() || is_worse) {
            (self.first_broken, self.first_cause) = (other.first_broken, other.first_cause);
        }
        keep_first(&mut self.first_unknown, other.first_unknown);
        keep_first(&mut self.first_not_exercised, other.first_not_exercised);
    }

    /// Returns true if no run has a verdict on the guarantee.
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the combined verdict of the runs, and the reason for it.
    pub(super) fn verdict(&self) -> (Judgement, String) {
        let reason = |first: &Option<(u64, String)>| {
            first.as_ref().map(|(_, reason)| reason.clone()).unwrap_or_default()
        };
        if self.broken > 0 {
            (Judgement::Broken, reason(&self.first_broken))
        } else if self.unknown > 0 {
            (Judgement::Unknown, reason(&self.first_unknown))
        } else if self.held == 0 {
            let reason = match reason(&self.first_not_exercised) {
                reason if reason.is_empty() => "no run checked it".to_owned(),
                reason => reason,
            };
            (Judgement::NotExercised, reason)
        } else {
            (Judgement::Held, String::new())
        }
    }
}

fn keep_first(mine: &mut Option<(u64, String)>, other: Option<(u64, String)>) {
    *mine = match (mine.take(), other) {
        (Some(mine), Some(other)) => Some(mine.min(other)),
        (mine, other) => mine.or(other),
    };
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::time::Time;

    #[test]
    fn an_excusable_violation_does_not_hide_the_panic_of_a_later_seed() {
        let plain = VerdictCounts::of(1, Verdict::broken(Time::ZERO, "two leaders"));
        let panic = VerdictCounts::of(2, Verdict::panicked(Time::ZERO, "a panic in s1"));
        for (mut one, other) in [(plain.clone(), panic.clone()), (panic.clone(), plain)] {
            one.merge(other);
            assert_eq!((one.first_cause, &one.first_broken), (Cause::Panic, &panic.first_broken));
        }
    }
}
