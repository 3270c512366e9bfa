//! `[lock]` and `[lock.NAME]`: lock settings in a scenario.
//!
//! `[lock]` applies to every lock, `[lock.ttl-family]` to the `ttl` family, and `[lock.ttl]` to the
//! lock of that name. The most specific table wins. Each key is defined by the lock's type (see
//! [`Setting`](locklab_contract::family::Setting)). A key in `[lock]` that one of the locks lacks is a
//! warning, which [`Scenario::settings_lacked_by`] reports. In a generated scenario it is an error,
//! except for a few [`COMMON`] keys. `[lock.where-possible]` applies to every lock
//! that accepts the setting.

mod check;
mod ignored;
mod known;
mod lacked;

pub(super) use check::{check, check_of_node};
pub use known::KnownLocks;
pub(crate) use known::{is_built_in, unknown_lock};
pub use lacked::place_of_setting;

use super::Scenario;
use super::placed::Named;
use super::products::names_of;
use locklab_contract::family::Description;
use locklab_protocols::profiles::TIMEOUTS;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;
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
    pub(crate) fn is_empty(&self) -> bool {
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
    pub(crate) fn with_one_less(&self) -> Vec<Self> {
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
    pub(crate) fn lease_alone(&self) -> Self {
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
pub(crate) fn family_of(lock: &Description) -> String {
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
