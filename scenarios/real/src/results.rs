//! Aggregates real runs: how many runs of a lock in a scenario violated each guarantee.
//!
//! A third-party lock has no explicit expectations. Its documented promises must hold if the
//! scenario satisfies their assumptions, and any other violation is reported as a finding.

use super::{FENCED, RealRun, UNFENCED};
use locklab_comparison::measures::MeasureRow;
use locklab_comparison::suite::Comparison;
use locklab_contract::contract::Guarantee;
use locklab_contract::family::Description;
use locklab_driver::RealLock;
use locklab_scenarios::judge::{Expectation, Expectations, Totals, judge};
use locklab_scenarios::promise;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{ExpectedVerdict, Scenario};
use locklab_sim::fault::{Fault, FaultDuration, FaultSpec, Pause, StrikeTime, Target};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The results of real runs.
#[derive(Clone, Debug, Default)]
pub struct RealResults {
    locks: Vec<(RealLock, &'static str)>,
    scenarios: Vec<Scenario>,
    pairs: BTreeMap<(usize, usize), Pair>,
    /// The runs that are missing of a lock in a scenario of which there is no other.
    never: BTreeMap<(String, String), Totals>,
}

/// The runs of one lock in one scenario.
#[derive(Clone, Debug, Default)]
struct Pair {
    totals: Totals,
    /// The guarantees that were promised in every run.
    promised: Option<BTreeSet<Guarantee>>,
}

impl RealResults {
    /// Adds a run, of an adapter that is described so.
    pub(crate) fn take(&mut self, run: &RealRun, about: &str) {
        let lock = position(
            &mut self.locks,
            |(lock, _)| lock.name == run.lock.name,
            || (run.lock.clone(), crate::scenario_run::interned(about)),
        );
        for (scenario, outcome) in &run.outcomes {
            let place =
                position(&mut self.scenarios, |one| one.name == scenario.name, || scenario.clone());
            let pair = self.pairs.entry((lock, place)).or_default();
            pair.totals =
                std::mem::take(&mut pair.totals).merge(Totals::of_hidden_servers(outcome.clone()));
            let was = as_it_was(scenario, run.stood_still);
            let promises = run.lock.promises.iter();
            let kept = promises.filter(|promise| promise::inside(promise, &was).is_ok());
            let here: BTreeSet<Guarantee> = kept.map(|promise| promise.guarantee).collect();
            pair.promised = Some(match pair.promised.take() {
                Some(before) => before.intersection(&here).copied().collect(),
                None => here,
            });
        }
    }

    /// Adds that runs of a lock in a scenario are missing: nobody made them, or they came to nothing.
    pub(super) fn miss(&mut self, lock: &str, scenario: &str, runs: u64) {
        let is_of = |(number, place): &(usize, usize)| {
            let fence = self.scenarios[*place].name.strip_prefix(scenario);
            self.locks[*number].0.name == lock && matches!(fence, Some("" | UNFENCED | FENCED))
        };
        let known = self.pairs.iter_mut().filter(|(key, _)| is_of(key));
        let mut known: Vec<&mut Totals> = known.map(|(_, pair)| &mut pair.totals).collect();
        if known.is_empty() {
            known.push(self.never.entry((lock.to_owned(), scenario.to_owned())).or_default());
        }
        for totals in known {
            totals.missing += runs;
        }
    }

    /// Everything together, as of a suite: scenario by scenario, lock by lock.
    pub fn comparison(&self) -> Comparison {
        let mut comparison = Comparison::default();
        for (place, scenario) in self.scenarios.iter().enumerate() {
            for (number, (lock, _)) in self.locks.iter().enumerate() {
                let Some(pair) = self.pairs.get(&(number, place)) else { continue };
                let promised = |guarantee: &Guarantee| {
                    pair.promised.as_ref().is_some_and(|all| all.contains(guarantee))
                };
                let expected = |guarantee: Guarantee| {
                    let promised = promised(&guarantee);
                    let required = scenario.required().any(|one| one == guarantee);
                    let expected = required.then_some(ExpectedVerdict::Held);
                    (guarantee, Expectation { expected, promised })
                };
                let expectations = Expectations {
                    protocol: lock.name.to_owned(),
                    scenario: scenario.name.clone(),
                    goals: BTreeSet::new(),
                    guarantees: Guarantee::ALL.into_iter().map(expected).collect(),
                };
                comparison.cells.extend(judge(&expectations, &pair.totals));
                comparison.measures.push(MeasureRow::of(&expectations, &pair.totals));
            }
        }
        for ((protocol, scenario), totals) in &self.never {
            let (protocol, scenario) = (protocol.clone(), scenario.clone());
            let (goals, guarantees) = (BTreeSet::new(), BTreeMap::new());
            let nothing = Expectations { protocol, scenario, goals, guarantees };
            comparison.measures.push(MeasureRow::of(&nothing, totals));
        }
        comparison
    }

    /// The locks that were run, for a report.
    pub fn registry(&self) -> Registry {
        let add = |all: Registry, (lock, about): &(RealLock, &'static str)| {
            let (description, lock) = (Description::of_one(lock, about), lock.clone());
            all.with_setup(description, move |_| lock.clone())
        };
        self.locks.iter().fold(Registry::empty(), add)
    }

    /// The scenarios that were run, as they were.
    pub fn scenarios(&self) -> &[Scenario] {
        &self.scenarios
    }
}

/// The scenario with the time for which everybody stood still, because the machine was too busy.
fn as_it_was(scenario: &Scenario, stood_still: Option<Duration>) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.faults.extend(stood_still.map(|time| {
        let pause = Pause { target: Target::All.into(), lasting: FaultDuration::For(time) };
        Fault { when: StrikeTime::At(Duration::ZERO), kind: FaultSpec::Pause(pause) }
    }));
    scenario
}

/// The position of the first that is so; if there is none, one is added.
fn position<T>(all: &mut Vec<T>, is_it: impl Fn(&T) -> bool, make: impl FnOnce() -> T) -> usize {
    all.iter().position(is_it).unwrap_or_else(|| {
        all.push(make());
        all.len() - 1
    })
}
