//! The locks that a scenario file may name.

use super::is_listed;
use crate::scenario::region_targets::Deployed;
use crate::scenario::{RunBudget, Scenario};
use locklab_contract::family::Description;
use locklab_protocols::profiles::{self, Product};
use locklab_sim::names::{nearest, unknown};
use serde_json::Value;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{LazyLock, PoisonError, RwLock};
use toml::Spanned;

/// The locks that a scenario may name, the locks for which it is read, and their run limits.
#[derive(Clone, Debug)]
pub struct KnownLocks<'a> {
    pub(super) all: Cow<'a, [Description]>,
    chosen: Option<BTreeSet<&'a str>>,
    /// Set if references to unknown locks are ignored instead of rejected.
    pub(in crate::scenario) among_others: Option<fn(&str) -> bool>,
    budget: RunBudget,
    /// The chosen locks with their settings and deployment, if those are known.
    pub(in crate::scenario) deployed: Option<&'a dyn Deployed>,
}

/// The descriptions of the built-in locks.
static BUILTIN: LazyLock<Vec<Description>> = LazyLock::new(profiles::builtin_locks);

/// The program's own locks, and the built-in locks that they do not replace.
static OF_PROGRAM: RwLock<Option<&'static [Description]>> = RwLock::new(None);

impl KnownLocks<'static> {
    /// Returns the built-in locks.
    pub fn builtin() -> Self {
        Self::borrowed(&BUILTIN)
    }

    /// Returns the locks that scenario files may name: the program's own, and the built-in ones
    /// that the catalogue names.
    pub fn of_program() -> Self {
        let known = *OF_PROGRAM.read().unwrap_or_else(PoisonError::into_inner);
        Self::borrowed(known.unwrap_or(&BUILTIN))
    }

    /// Adds locks to those [of the program](Self::of_program), replacing any with the same name.
    /// They stay known until the process exits.
    pub fn add_to_program(own: Vec<Description>) {
        let mut known = OF_PROGRAM.write().unwrap_or_else(PoisonError::into_inner);
        let others = known.unwrap_or(&BUILTIN).iter();
        let others = others.filter(|other| own.iter().all(|lock| lock.name != other.name));
        *known = Some(own.iter().chain(others).cloned().collect::<Vec<_>>().leak());
    }
}

impl<'a> KnownLocks<'a> {
    /// Creates the set from borrowed descriptions.
    pub(crate) fn borrowed(all: &'a [Description]) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Borrowed(all), chosen: None, among_others: None, budget, deployed: None }
    }

    /// Creates the set from these descriptions.
    pub(crate) fn of(all: Vec<Description>) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Owned(all), chosen: None, among_others: None, budget, deployed: None }
    }

    /// Keeps only these locks; any other name is unknown.
    #[must_use]
    pub fn only(&self, names: &[&str]) -> KnownLocks<'static> {
        let all = self.all.iter().filter(|lock| names.contains(&lock.name));
        KnownLocks::of(all.cloned().collect())
    }

    /// Reads scenarios for these locks only, so that settings that other locks lack are ignored.
    #[must_use]
    pub fn for_these(self, names: &[&'a str]) -> Self {
        Self { chosen: Some(names.iter().copied().collect()), ..self }
    }

    /// Resolves the fault target `region NAME` for these locks.
    #[must_use]
    pub(crate) fn deployed_as(self, deployed: &'a dyn Deployed) -> Self {
        Self { deployed: Some(deployed), ..self }
    }

    /// Makes scenarios ignore references to unknown locks instead of rejecting them. Those that
    /// `is_for_clusters` selects by name also lose all their settings but the lease.
    #[must_use]
    pub(crate) fn ignoring_others(self, is_for_clusters: fn(&str) -> bool) -> Self {
        Self { among_others: Some(is_for_clusters), ..self }
    }

    /// Returns the chosen locks that a scenario lists.
    pub(in crate::scenario) fn running(&self, scenario: &Scenario) -> Vec<Description> {
        let known = self.with_products(&[scenario.products(), self.chosen_products()].concat());
        known.readers(&[]).into_iter().filter(|lock| scenario.lists_lock(lock)).cloned().collect()
    }

    /// Returns the products among the locks that a scenario is read for.
    pub(in crate::scenario) fn chosen_products(&self) -> Vec<&'static Product> {
        self.chosen.iter().flatten().filter_map(|name| profiles::find(name)).collect()
    }

    /// Adds those of these products whose algorithm is known, unless a lock has the same name.
    pub(in crate::scenario) fn with_products(&self, products: &[&'static Product]) -> Self {
        let mut known = self.clone();
        for product in products {
            if known.get(product.name()).is_none() && known.get(product.algorithm()).is_some() {
                known.all.to_mut().push(product.description().clone());
            }
        }
        known
    }

    /// Returns true if a scenario can set this key for all locks: at least one of its locks has the
    /// setting, and no flag disables it.
    pub(in crate::scenario) fn can_set(&self, key: &str, scenario: &Scenario) -> bool {
        let is_meant = |lock: &&Description| scenario.lists_lock(lock);
        let is_void = |lock: &Description| {
            let table = scenario.lock.of(lock);
            let is_set = |flag: &str| table.get(flag) == Some(&Value::Bool(true));
            lock.voids.iter().any(|(flag, voided)| voided.contains(&key) && is_set(flag))
        };
        let known = self.with_products(&scenario.products());
        known.all.iter().filter(is_meant).any(|lock| lock.has(key) && !is_void(lock))
    }

    /// Overrides the run limits of the scenarios.
    #[must_use]
    pub fn within(self, budget: RunBudget) -> Self {
        Self { budget, ..self }
    }

    /// Returns the run limits that override a scenario's own.
    pub(in crate::scenario) fn budget(&self) -> RunBudget {
        self.budget
    }

    /// The lock of this name.
    pub fn get(&self, name: &str) -> Option<&Description> {
        self.all.iter().find(|lock| lock.name == name)
    }

    /// Returns all known locks.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Description> {
        self.all.iter()
    }

    /// Returns the names of all known locks.
    pub fn names(&self) -> Vec<&'static str> {
        self.all.iter().map(|lock| lock.name).collect()
    }

    /// Returns the chosen locks to which a scenario with these `protocols` applies.
    pub(super) fn readers(&self, listed: &[Spanned<String>]) -> Vec<&Description> {
        let is_chosen = |lock: &&Description| {
            self.chosen.as_ref().is_none_or(|chosen| chosen.contains(lock.name))
        };
        self.listed(listed).filter(is_chosen).collect()
    }

    /// Returns the known locks to which a scenario with these `protocols` applies.
    pub(super) fn listed(&self, listed: &[Spanned<String>]) -> impl Iterator<Item = &Description> {
        self.all.iter().filter(|lock| is_listed(lock, listed))
    }

    /// Returns the names of the locks that have this setting.
    pub(super) fn with_setting(&self, key: &str) -> Vec<&str> {
        self.all.iter().filter(|lock| lock.has(key)).map(|lock| lock.name).collect()
    }
}

/// Returns true for a built-in lock or product.
pub(crate) fn is_built_in(lock: &Description) -> bool {
    Product::of(lock).is_some() || KnownLocks::builtin().get(lock.name).is_some()
}

/// Returns the error message for a name that is neither one of `locks` nor a product.
pub(crate) fn unknown_lock<'a>(name: &str, locks: impl IntoIterator<Item = &'a str>) -> String {
    profiles::why_not_modelled(name).unwrap_or_else(|| {
        let known: Vec<&str> = locks.into_iter().collect();
        let products = profiles::names().filter(|product| *product != name);
        let mut all = known.clone();
        products.for_each(|product| all.push(product));
        match nearest(&profiles::normalize(name), all) {
            Some(near) => format!("unknown lock `{name}`; did you mean `{near}`?"),
            None => unknown("lock", name, known),
        }
    })
}
