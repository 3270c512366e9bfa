//! `[lock]` and `[lock.NAME]`: lock settings in a scenario.
//!
//! `[lock]` applies to every lock, `[lock.ttl-family]` to the `ttl` family, and `[lock.ttl]` to the
//! lock of that name. The most specific table wins. Each key is defined by the lock's type (see
//! [`Setting`](locklab_protocols::family::Setting)). A key that a lock does not have is an error,
//! except for a few [`COMMON`] keys when they are set for several locks;
//! [`Scenario::settings_lacked_by`] reports those. `[lock.where-possible]` applies to every lock
//! that accepts the setting.

mod check;
mod ignored;
mod lacked;

pub(super) use check::{check, check_of_node};
pub use lacked::place_of_setting;

use super::Scenario;
use super::budget::RunBudget;
use super::placed::Named;
use super::products::names_of;
use crate::registry::Registry;
use locklab_protocols::family::Description;
use locklab_protocols::profiles::{self, Product, TIMEOUTS};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{LazyLock, PoisonError, RwLock};
use toml::Spanned;

/// The settings that nearly every lock has. A scenario may set them for all locks, even if some
/// lack them.
pub const COMMON: [&str; 3] = [super::LEASE, "drift_percent", "acquire_timeout"];

/// The suffix that distinguishes a family from the lock of the same name.
const FAMILY: &str = "-family";

/// The table whose settings apply to each lock that accepts them. It overrides `[lock]`, and the
/// tables of families and locks override it.
pub(super) const WHERE_POSSIBLE: &str = "where-possible";

/// Settings by their keys.
pub type SettingsTable = Map<String, Value>;

/// The lock settings of a scenario, for all locks and for specific ones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LockSettings {
    /// For every lock.
    all: SettingsTable,
    /// For the lock of this name, or for a family: `ttl-family`.
    of: BTreeMap<String, SettingsTable>,
}

impl LockSettings {
    /// Sets a value for every lock, written as in a file: a duration is text such as `"4s"`.
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<Value>) {
        self.all.insert(key.into(), value.into());
    }

    /// Sets a value for every lock, and removes any per-lock values of that key.
    pub(super) fn set_everywhere(&mut self, key: &str, value: impl Into<Value>) {
        self.unset_everywhere(key);
        self.set(key, value);
    }

    /// Removes a setting from all tables.
    pub fn unset_everywhere(&mut self, key: &str) {
        self.all.retain(|known, _| known != key);
        self.of.values_mut().for_each(|table| table.retain(|known, _| known != key));
        self.of.retain(|_, table| !table.is_empty());
    }

    /// The keys that are set for every lock.
    pub fn keys_for_all(&self) -> impl Iterator<Item = &str> {
        self.all.keys().map(String::as_str)
    }

    /// The keys that are set for some locks, each with the name of its table.
    pub fn keys_for_some(&self) -> impl Iterator<Item = (&str, &str)> {
        self.of
            .iter()
            .flat_map(|(name, table)| table.keys().map(|key| (name.as_str(), key.as_str())))
    }

    /// Returns these settings overridden by `others`. A value that `others` sets for all locks also
    /// replaces per-lock values.
    #[must_use]
    pub(crate) fn with(&self, others: &Self) -> Self {
        let mut both = self.clone();
        for (key, value) in &others.all {
            both.set_everywhere(key, value.clone());
        }
        for (name, table) in &others.of {
            let own = table.iter().map(|(key, value)| (key.clone(), value.clone()));
            both.of.entry(name.clone()).or_default().extend(own);
        }
        both
    }

    /// Removes these keys from the settings for all locks. Per-lock values are kept.
    pub(crate) fn unset(&mut self, keys: &[&str]) {
        self.all.retain(|key, _| !keys.contains(&key.as_str()));
    }

    /// Sets a value for one lock (`ttl`) or for the locks of one family (`ttl-family`).
    pub fn set_of(
        &mut self,
        name: impl Into<String>,
        key: impl Into<String>,
        value: impl Into<Value>,
    ) {
        self.of.entry(name.into()).or_default().insert(key.into(), value.into());
    }

    /// Returns these settings without the tables of locks that the scenario does not list.
    pub(crate) fn for_locks_of(&self, scenario: &Scenario) -> Self {
        let mut settings = self.clone();
        if !scenario.protocols.is_empty() {
            let both = Scenario { lock: self.clone(), ..scenario.clone() };
            let locks = KnownLocks::of_program().running(&both);
            settings.of.retain(|name, _| {
                let is_meant = |lock| names_of(lock).contains(&&**name) || family_of(lock) == *name;
                name == WHERE_POSSIBLE || locks.iter().any(is_meant)
            });
        }
        settings
    }

    /// Gives products their own default timeouts, unless these settings choose otherwise.
    pub(crate) fn prefer_product_timeouts(&mut self) {
        let has_products = KnownLocks::of_program().all().any(|lock| lock.has(TIMEOUTS));
        if has_products && !self.all.contains_key(TIMEOUTS) {
            let table = self.of.entry(WHERE_POSSIBLE.to_owned()).or_default();
            table.entry(TIMEOUTS).or_insert("product".into());
        }
    }

    /// A value that is set for every lock.
    pub(super) fn get(&self, key: &str) -> Option<&Value> {
        self.all.get(key)
    }

    /// Returns true if nothing is set.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.of.is_empty()
    }

    /// The settings of one lock.
    pub fn of(&self, lock: &Description) -> SettingsTable {
        let family = self.of.get(&family_of(lock)).into_iter().flatten();
        let own = self.of.get(lock.name).into_iter().flatten();
        let mut table: SettingsTable = self.all.clone();
        table.retain(|key, _| lock.has(key));
        let possible = self.of.get(WHERE_POSSIBLE).into_iter().flatten();
        let possible = possible.filter(|(key, value)| takes(lock, key, value));
        without_voided(&mut table, possible.clone(), lock);
        table.extend(possible.map(|(key, value)| (key.clone(), value.clone())));
        without_voided(&mut table, family.clone(), lock);
        table.extend(family.filter(|(key, _)| lock.has(key)).map(|(k, v)| (k.clone(), v.clone())));
        for name in names_of(lock).into_iter().skip(1).rev() {
            let inherited =
                self.of.get(name).into_iter().flatten().filter(|(key, _)| lock.has(key));
            without_voided(&mut table, inherited.clone(), lock);
            table.extend(inherited.map(|(key, value)| (key.clone(), value.clone())));
        }
        without_voided(&mut table, own.clone(), lock);
        table.extend(own.map(|(key, value)| (key.clone(), value.clone())));
        table
    }

    /// Returns one copy for each setting, with that setting removed.
    pub fn with_one_less(&self) -> Vec<Self> {
        let of_all = self.all.keys().map(|key| {
            let mut less = self.clone();
            less.all.remove(key);
            less
        });
        let of_some = self.of.iter().flat_map(|(name, table)| {
            table.keys().map(move |key| {
                let mut less = self.clone();
                let table = less.of.get_mut(name).expect("it is a copy");
                table.remove(key);
                less.of.retain(|_, table| !table.is_empty());
                less
            })
        });
        of_all.chain(of_some).collect()
    }

    /// Returns a copy with only the lease.
    #[must_use]
    pub fn lease_alone(&self) -> Self {
        let mut alone = self.clone();
        alone.of.clear();
        alone.all.retain(|key, _| key == super::LEASE);
        alone
    }
}

/// Returns true if a lock has this setting and accepts this value for it.
pub(super) fn takes(lock: &Description, key: &str, value: &Value) -> bool {
    lock.settings.iter().any(|setting| setting.key == key && setting.values.check(value).is_ok())
}

/// Returns true if a scenario with this list of protocols is for `lock`.
fn is_listed(lock: &Description, listed: &[Spanned<String>]) -> bool {
    listed.is_empty() || {
        let names = names_of(lock);
        listed.iter().any(|name| names.contains(&name.as_ref().as_str()))
    }
}

/// Returns the table name for a lock's family, such as `ttl-family`.
pub fn family_of(lock: &Description) -> String {
    format!("{}{FAMILY}", lock.family)
}

/// Removes the settings that a flag in a more specific table disables. For example, the common
/// `lease` does not apply to a lock with `without_lease` set.
fn without_voided<'a>(
    table: &mut SettingsTable,
    narrower: impl Iterator<Item = (&'a String, &'a Value)>,
    lock: &Description,
) {
    let flags: Vec<&String> =
        narrower.filter(|(_, value)| **value == Value::Bool(true)).map(|(key, _)| key).collect();
    let voided = lock.voids.iter().filter(|(flag, _)| flags.iter().any(|key| *key == flag));
    let voided: Vec<&str> = voided.flat_map(|(_, voided)| voided.iter().copied()).collect();
    table.retain(|key, _| !voided.contains(&key.as_str()));
}

/// The locks that a scenario may name, the locks for which it is read, and their run limits.
#[derive(Clone, Debug)]
pub struct KnownLocks<'a> {
    all: Cow<'a, [Description]>,
    chosen: Option<BTreeSet<&'a str>>,
    /// True if references to unknown locks are ignored instead of rejected.
    among_others: bool,
    budget: RunBudget,
    /// The chosen locks with their settings and deployment, if those are known.
    registry: Option<&'a Registry>,
}

/// The descriptions of the built-in locks.
static SHELF: LazyLock<Vec<Description>> = LazyLock::new(profiles::builtin_locks);

/// The program's own locks, and the built-in locks that they do not replace.
static OF_PROGRAM: RwLock<Option<&'static [Description]>> = RwLock::new(None);

impl KnownLocks<'static> {
    /// Returns the built-in locks.
    pub fn shelf() -> Self {
        Self::borrowed(&SHELF)
    }

    /// Returns the locks that scenario files may name: the program's own, and the built-in ones
    /// that the catalogue names.
    pub fn of_program() -> Self {
        let known = *OF_PROGRAM.read().unwrap_or_else(PoisonError::into_inner);
        Self::borrowed(known.unwrap_or(&SHELF))
    }

    /// Adds locks to those [of the program](Self::of_program), replacing any with the same name.
    /// They stay known until the process exits.
    pub fn add_to_program(own: Vec<Description>) {
        let mut known = OF_PROGRAM.write().unwrap_or_else(PoisonError::into_inner);
        let others = known.unwrap_or(&SHELF).iter();
        let others = others.filter(|other| own.iter().all(|lock| lock.name != other.name));
        *known = Some(own.iter().chain(others).cloned().collect::<Vec<_>>().leak());
    }
}

impl<'a> KnownLocks<'a> {
    /// Creates the set from borrowed descriptions.
    pub(crate) fn borrowed(all: &'a [Description]) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Borrowed(all), chosen: None, among_others: false, budget, registry: None }
    }

    /// Creates the set from these descriptions.
    pub fn of(all: Vec<Description>) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Owned(all), chosen: None, among_others: false, budget, registry: None }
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

    /// Reads scenarios for the locks of a registry, and with its run limits.
    #[doc(hidden)]
    #[must_use]
    pub fn for_registry(self, registry: &'a Registry) -> Self {
        let names = Vec::from_iter(registry.entries().iter().map(|it| it.description().name));
        Self { registry: Some(registry), ..self.for_these(&names).within(registry.budget()) }
    }

    pub(super) fn registry(&self) -> Option<&'a Registry> {
        self.registry
    }

    /// Returns the chosen locks that a scenario lists.
    pub(super) fn running(&self, scenario: &Scenario) -> Vec<Description> {
        let known = self.with_products(&[scenario.products(), self.chosen_products()].concat());
        known.readers(&[]).into_iter().filter(|lock| scenario.lists_lock(lock)).cloned().collect()
    }

    /// Returns the products among the locks that a scenario is read for.
    pub(super) fn chosen_products(&self) -> Vec<&'static Product> {
        self.chosen.iter().flatten().filter_map(|name| profiles::find(name)).collect()
    }

    /// Adds those of these products whose algorithm is known, unless a lock has the same name.
    pub(super) fn with_products(&self, products: &[&'static Product]) -> Self {
        let mut known = self.clone();
        for product in products {
            if known.get(product.name()).is_none() && known.get(product.algorithm()).is_some() {
                known.all.to_mut().push(product.description().clone());
            }
        }
        known
    }

    /// Makes scenarios ignore references to unknown locks instead of rejecting them.
    #[must_use]
    #[doc(hidden)]
    pub fn among_others(self) -> Self {
        Self { among_others: true, ..self }
    }

    /// Returns true if a scenario can set this key for all locks: at least one of its locks has the
    /// setting, and no flag disables it.
    pub(super) fn can_set(&self, key: &str, scenario: &Scenario) -> bool {
        let is_meant = |lock: &&Description| scenario.lists_lock(lock);
        let is_void = |lock: &Description| {
            let table = scenario.lock.of(lock);
            let is_set = |flag: &str| table.get(flag) == Some(&Value::Bool(true));
            lock.voids.iter().any(|(flag, voided)| voided.contains(&key) && is_set(flag))
        };
        let known = self.with_products(&scenario.products());
        known.all.iter().filter(is_meant).any(|lock| lock.has(key) && !is_void(lock))
    }

    /// Returns true if references to unknown locks are ignored.
    pub(super) fn are_among_others(&self) -> bool {
        self.among_others
    }

    /// Overrides the run limits of the scenarios.
    #[must_use]
    pub fn within(self, budget: RunBudget) -> Self {
        Self { budget, ..self }
    }

    /// Returns the run limits that override a scenario's own.
    pub(super) fn budget(&self) -> RunBudget {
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
    fn readers(&self, listed: &[Spanned<String>]) -> Vec<&Description> {
        let is_chosen = |lock: &&Description| {
            self.chosen.as_ref().is_none_or(|chosen| chosen.contains(lock.name))
        };
        self.listed(listed).filter(is_chosen).collect()
    }

    /// Returns the known locks to which a scenario with these `protocols` applies.
    fn listed(&self, listed: &[Spanned<String>]) -> impl Iterator<Item = &Description> {
        self.all.iter().filter(|lock| is_listed(lock, listed))
    }

    /// Returns the names of the locks that have this setting.
    fn with_setting(&self, key: &str) -> Vec<&str> {
        self.all.iter().filter(|lock| lock.has(key)).map(|lock| lock.name).collect()
    }
}

/// The serialized form of `[lock]`.
pub(super) type LockForm = Named<LockFormValue>;

/// The value of a key of `[lock]`: a setting, or the settings of one lock or family.
#[derive(Clone, Debug)]
pub(super) enum LockFormValue {
    Setting(Value),
    Of(Named<Value>),
}

impl Serialize for LockFormValue {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Setting(value) => value.serialize(to),
            Self::Of(table) => table.serialize(to),
        }
    }
}

impl<'de> Deserialize<'de> for LockFormValue {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = LockFormValue;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a setting, or a table of settings for a lock")
            }

            fn visit_bool<E>(self, value: bool) -> Result<LockFormValue, E> {
                Ok(LockFormValue::Setting(value.into()))
            }

            fn visit_i64<E>(self, value: i64) -> Result<LockFormValue, E> {
                Ok(LockFormValue::Setting(value.into()))
            }

            fn visit_u64<E>(self, value: u64) -> Result<LockFormValue, E> {
                Ok(LockFormValue::Setting(value.into()))
            }

            fn visit_f64<E>(self, value: f64) -> Result<LockFormValue, E> {
                Ok(LockFormValue::Setting(value.into()))
            }

            fn visit_str<E>(self, value: &str) -> Result<LockFormValue, E> {
                Ok(LockFormValue::Setting(value.into()))
            }

            fn visit_map<A: serde::de::MapAccess<'de>>(
                self,
                map: A,
            ) -> Result<LockFormValue, A::Error> {
                let table = serde::de::value::MapAccessDeserializer::new(map);
                Named::deserialize(table).map(LockFormValue::Of)
            }
        }

        from.deserialize_any(Visitor)
    }
}

/// Converts settings to their serialized form.
pub(super) fn form(settings: &LockSettings) -> LockForm {
    let placed = |key: &String| Spanned::new(0..0, key.clone());
    let all = settings.all.iter().map(|(key, value)| {
        (placed(key), Spanned::new(0..0, LockFormValue::Setting(value.clone())))
    });
    let of = settings.of.iter().map(|(name, table)| {
        let table =
            table.iter().map(|(key, value)| (placed(key), Spanned::new(0..0, value.clone())));
        (placed(name), Spanned::new(0..0, LockFormValue::Of(table.collect())))
    });
    all.chain(of).collect()
}
