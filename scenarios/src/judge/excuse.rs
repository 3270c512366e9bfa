//! Tests the excuse of a violation by experiment.
//!
//! A violation passes because of a fault: the lock promises nothing under it, or the scenario or a
//! baseline expects the violation there. That excuse would also hide a second cause, so the seed is
//! run again without that fault. If the guarantee is still violated, the excuse is void.
//!
//! No promise tells which of several kinds of fault a known bug needs. So the seed of a broken promise
//! also runs without each kind, and a baseline records how often the violation remains.

use super::{Expectations, Totals};
use crate::any_lock::AnyLock;
use crate::promise::promised;
use crate::scenario::{ExpectedVerdict, Scenario};
use locklab_contract::contract::Guarantee;
use locklab_sim::{Recording, RunOutcome};
use serde::{Deserialize, Serialize};
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

/// What is known about the cause of a violation, in order of increasing severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The scenario may explain it.
    #[default]
    Scenario,
    /// It also occurs without the faults that would excuse it.
    NotTheFault,
    /// A node panicked.
    Panic,
}

impl Totals {
    /// Creates the totals of a run that can be repeated, and tests the excuse of each violation.
    pub fn examined(lock: &dyn AnyLock, scenario: &Scenario, outcome: RunOutcome) -> Self {
        let seed = outcome.seed;
        let mut totals = match lock.host().sees_servers() {
            true => Self::of(outcome),
            false => Self::of_hidden_servers(outcome),
        };
        if scenario.script.is_some() {
            return totals.of_script(|| lock.excused(scenario, seed));
        }
        let mut controls = BTreeMap::new();
        let mut persists = |guarantee: Guarantee, removed: BTreeSet<usize>| {
            let control = controls.entry(removed).or_insert_with_key(|removed| {
                lock.run(&without(scenario, removed), seed, Recording::Nothing).verdicts
            });
            control.get(&guarantee).is_some_and(|verdict| verdict.is_broken())
        };
        for (guarantee, counts) in &mut totals.guarantees {
            let Some((_, reason)) = &mut counts.first_broken else { continue };
            let is_excusable = counts.first_cause == Cause::Scenario;
            let removed = is_excusable.then(|| excusing_faults(lock, scenario, *guarantee));
            let Some(removed) = removed.filter(|faults| !faults.is_empty()) else { continue };
            let mut kinds = BTreeMap::<_, BTreeSet<usize>>::new();
            for fault in &removed {
                kinds.entry(scenario.faults[*fault].kind.name()).or_default().insert(*fault);
            }
            if persists(*guarantee, removed) {
                let names = Vec::from_iter(kinds.keys().copied()).join(", ");
                *reason += &format!("; this seed also violates it with no fault of kind {names}");
                counts.first_cause = Cause::NotTheFault;
            }
            if kinds.len() > 1 && promised(lock, scenario).contains(guarantee) {
                let count = |(kind, faults): (&str, _)| {
                    (kind.to_owned(), u64::from(persists(*guarantee, faults)))
                };
                counts.broken_without = kinds.into_iter().map(count).collect();
            }
        }
        totals
    }

    /// A script has no promises, because its host excuses each violation separately.
    fn of_script(mut self, excused: impl FnOnce() -> BTreeSet<Guarantee>) -> Self {
        let excused = LazyCell::new(excused);
        for (guarantee, counts) in &mut self.guarantees {
            if counts.broken > 0 && !excused.contains(guarantee) {
                counts.first_cause = Cause::NotTheFault;
            }
        }
        self
    }
}

/// Returns the positions of the faults that a violation of the guarantee is attributed to.
///
/// These are the faults that put the scenario outside the lock's promise. If the promise covers all
/// faults, or not even their absence, nothing singles one out, and so they all are.
fn excusing_faults(
    lock: &dyn AnyLock,
    scenario: &Scenario,
    guarantee: Guarantee,
) -> BTreeSet<usize> {
    let is_promised = |removed: &BTreeSet<usize>| {
        promised(lock, &without(scenario, removed)).contains(&guarantee)
    };
    let all = BTreeSet::from_iter(0..scenario.faults.len());
    if all.is_empty() {
        return all;
    }
    if !is_promised(&all) {
        // An unfair lock can starve a waiter in any run, whatever else stalls it.
        let expected = Expectations::of(lock, scenario).guarantees[&guarantee].expected;
        let is_claimed =
            expected == Some(ExpectedVerdict::Broken) && guarantee != Guarantee::Progress;
        return if is_claimed { all } else { BTreeSet::new() };
    }
    let mut removed = all.clone();
    for fault in &all {
        removed.remove(fault);
        if !is_promised(&removed) {
            removed.insert(*fault);
        }
    }
    if removed.is_empty() { all } else { removed }
}

fn without(scenario: &Scenario, removed: &BTreeSet<usize>) -> Scenario {
    let kept = scenario.faults.iter().enumerate().filter(|(at, _)| !removed.contains(at));
    Scenario { faults: kept.map(|(_, fault)| fault.clone()).collect(), ..scenario.clone() }
}
