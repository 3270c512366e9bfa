//! The expectations of a lock in a scenario: its promises there, and the exceptions to them.

use super::exercise::{self, Demand};
use crate::any_lock::AnyLock;
use crate::scenario::{ExpectedVerdict, Scenario};
use crate::{catalogue, promise};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use std::collections::{BTreeMap, BTreeSet};

/// The expectations of one lock in one scenario.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Expectations {
    /// The name of the lock.
    pub protocol: String,
    /// The name of the scenario.
    pub scenario: String,
    /// The goals that some run must reach.
    pub goals: BTreeSet<Goal>,
    /// The expectation for each guarantee. Any verdict is accepted for one that is omitted.
    pub guarantees: BTreeMap<Guarantee, Expectation>,
}

/// The expectation of one guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Expectation {
    /// The expected verdict, if any. An [exception](crate::scenario::Exceptions) takes precedence.
    /// Otherwise a promised guarantee is expected to be `held` if the scenario
    /// [must exercise](exercise) it, and `not-exercised` if its faults cannot affect this lock.
    pub expected: Option<ExpectedVerdict>,
    /// True if the lock promises it and the scenario satisfies the assumptions.
    pub promised: bool,
}

impl Expectations {
    /// Returns the expectations of this lock in this scenario.
    pub fn of(lock: &dyn AnyLock, scenario: &Scenario) -> Self {
        let promises = lock.promises();
        let expectation = |guarantee: Guarantee| {
            let mut of_it = promises.iter().filter(|promise| promise.guarantee == guarantee);
            let promised = exercise::is_about(guarantee, scenario)
                && of_it.any(|promise| promise::inside(promise, scenario).is_ok());
            let by_rule = || match exercise::demand(guarantee, lock, scenario) {
                _ if !promised => None,
                Demand::Exercised => Some(ExpectedVerdict::Held),
                Demand::NotFelt => Some(ExpectedVerdict::NotExercised),
                Demand::Nothing => None,
            };
            let named = scenario.exception(scenario.expectation_key(lock), guarantee, promised);
            Expectation { expected: named.or_else(by_rule), promised }
        };
        let of_guarantee = |guarantee| (guarantee, expectation(guarantee));
        Self {
            protocol: lock.name().to_owned(),
            scenario: scenario.name.clone(),
            goals: exercise::goals(lock, scenario),
            guarantees: Guarantee::ALL.into_iter().map(of_guarantee).collect(),
        }
    }
}

impl Scenario {
    /// Returns the key of the `[expect]` and `[sometimes]` tables that apply to a lock.
    ///
    /// A product without tables of its own inherits those of its profile or algorithm, except in a
    /// built-in scenario: its expectations are about the algorithm and may be false of the product.
    pub(super) fn expectation_key<'a>(&self, lock: &'a dyn AnyLock) -> &'a str {
        let has_tables =
            |name: &&str| self.expect.contains_key(*name) || self.sometimes_of.contains_key(*name);
        let inherited =
            lock.product().and_then(|product| product.names().into_iter().find(has_tables));
        let applies = lock.name() == lock.listed_as() && !catalogue::contains(&self.name);
        inherited.filter(|_| applies).unwrap_or(lock.name())
    }
}
