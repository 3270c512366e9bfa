//! `[lock]` and `[lock.NAME]`: the settings of locks in a scenario.
//!
//! `[lock]` is for every lock that meets the scenario, `[lock.ttl-family]` for the locks of the
//! family `ttl`, `[lock.ttl]` for the lock of that name alone. What is said of fewer locks goes
//! before. A key means what the lock's own type says of it (see
//! [`Setting`](locklab_protocols::family::Setting)); a key that a lock does not have is an error,
//! except for the few that are common to nearly all of them ([`COMMON`]), where they are set for
//! several locks.

use super::Scenario;
use super::budget::RunBudget;
use super::error::FormError;
use super::form::{Form, Named, Sometimes};
use locklab_protocols::family::Description;
use locklab_protocols::{locks, text};
use locklab_sim::names;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::LazyLock;
use std::time::Duration;
use toml::Spanned;

/// The settings that nearly every lock has: a scenario may set them for all locks, and one that has
/// no such thing goes without.
pub const COMMON: [&str; 3] = ["lease", "drift_percent", "acquire_timeout"];

/// The suffix of the name of a family, where its locks are meant and not the one of that name.
const FAMILY: &str = "-family";

/// Settings by their keys.
pub type SettingsTable = Map<String, Value>;

/// The settings of locks in a scenario: for all of them, and for some.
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

    /// Sets a value for every lock, whatever is said of single ones.
    pub(super) fn set_everywhere(&mut self, key: &str, value: impl Into<Value>) {
        self.of.values_mut().for_each(|table| table.retain(|known, _| known != key));
        self.of.retain(|_, table| !table.is_empty());
        self.set(key, value);
    }

    /// These settings, but for what the others say, of however many locks.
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

    /// Takes the values of these settings back that all locks have in common.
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

    /// The lease of all locks, if it is set.
    pub fn lease(&self) -> Option<Duration> {
        text::parse_duration(self.all.get("lease")?.as_str()?).ok()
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
        table.retain(|key, _| has(lock, key));
        without_voided(&mut table, family.clone(), lock);
        table.extend(family.filter(|(key, _)| has(lock, key)).map(|(k, v)| (k.clone(), v.clone())));
        without_voided(&mut table, own.clone(), lock);
        table.extend(own.map(|(key, value)| (key.clone(), value.clone())));
        table
    }

    /// The same with one setting less, for each of them.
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

    /// The lease alone.
    #[must_use]
    pub fn lease_alone(&self) -> Self {
        let mut alone = self.clone();
        alone.of.clear();
        alone.all.retain(|key, _| key == "lease");
        alone
    }
}

/// Whether a lock has this setting.
fn has(lock: &Description, key: &str) -> bool {
    lock.settings.iter().any(|setting| setting.key == key)
}

/// The name that stands for the locks of a lock's family.
fn family_of(lock: &Description) -> String {
    format!("{}{FAMILY}", lock.family)
}

/// Takes out what settings of fewer locks leave without a meaning: a lease for all locks is none for
/// one that is said to have no lease.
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

/// The locks that a scenario may speak of, those that it is read for, and with which budget.
#[derive(Clone, Debug)]
pub struct KnownLocks<'a> {
    all: Cow<'a, [Description]>,
    chosen: Option<BTreeSet<&'a str>>,
    /// True if a scenario may speak of other locks as well, which is passed over.
    among_others: bool,
    budget: RunBudget,
}

/// The shelf, described once.
static SHELF: LazyLock<Vec<Description>> = LazyLock::new(locks::descriptions);

impl KnownLocks<'static> {
    /// The locks on the shelf.
    pub fn shelf() -> Self {
        Self::borrowed(&SHELF)
    }
}

impl<'a> KnownLocks<'a> {
    /// These locks, described elsewhere.
    pub(crate) fn borrowed(all: &'a [Description]) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Borrowed(all), chosen: None, among_others: false, budget }
    }

    /// These locks.
    pub fn of(all: Vec<Description>) -> Self {
        let budget = RunBudget::default();
        Self { all: Cow::Owned(all), chosen: None, among_others: false, budget }
    }

    /// These of them alone: others are not known.
    #[must_use]
    pub fn only(&self, names: &[&str]) -> KnownLocks<'static> {
        let all = self.all.iter().filter(|lock| names.contains(&lock.name));
        KnownLocks::of(all.cloned().collect())
    }

    /// Read for these of them alone: what other locks do not have is nobody's loss.
    #[must_use]
    pub fn for_these(self, names: &[&'a str]) -> Self {
        Self { chosen: Some(names.iter().copied().collect()), ..self }
    }

    /// The same for scenarios that speak of other locks as well: what they say of those is passed
    /// over.
    #[must_use]
    pub(crate) fn among_others(self) -> Self {
        Self { among_others: true, ..self }
    }

    /// Returns true if a scenario can have this setting for all of its locks: some of them has it, and none is said to
    /// be without it.
    pub(super) fn can_set(&self, key: &str, scenario: &Scenario) -> bool {
        let is_meant = |lock: &&Description| {
            scenario.protocols.is_empty() || scenario.protocols.contains(lock.name)
        };
        let is_void = |lock: &Description| {
            let table = scenario.lock.of(lock);
            let is_set = |flag: &str| table.get(flag) == Some(&Value::Bool(true));
            lock.voids.iter().any(|(flag, voided)| voided.contains(&key) && is_set(flag))
        };
        let mut meant = self.all.iter().filter(is_meant);
        meant.clone().any(|lock| has(lock, key)) && !meant.any(is_void)
    }

    /// Returns true if a scenario may speak of other locks as well.
    pub(super) fn are_among_others(&self) -> bool {
        self.among_others
    }

    /// Takes out of a scenario what it says of other locks, if it may speak of them.
    pub(super) fn pass_over_others(&self, form: &mut Form) {
        if !self.among_others {
            return;
        }
        let names = self.names();
        let is_known = |name: &Spanned<String>| names.contains(&name.as_ref().as_str());
        form.expect.retain(|name, _| is_known(name));
        form.sometimes
            .retain(|name, said| matches!(said.as_ref(), Sometimes::Goal(_)) || is_known(name));
        form.lock.retain(|name, said| {
            let is_family = self.all.iter().any(|lock| family_of(lock) == *name.as_ref());
            matches!(said.as_ref(), LockFormValue::Setting(_)) || is_family || is_known(name)
        });
    }

    /// The same for runs with this budget, whatever their scenarios say.
    #[must_use]
    pub fn within(self, budget: RunBudget) -> Self {
        Self { budget, ..self }
    }

    /// The budget that goes before that of a scenario.
    pub(super) fn budget(&self) -> RunBudget {
        self.budget
    }

    /// The lock of this name.
    pub fn get(&self, name: &str) -> Option<&Description> {
        self.all.iter().find(|lock| lock.name == name)
    }

    /// All of them.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Description> {
        self.all.iter()
    }

    /// The names of all of them.
    pub fn names(&self) -> Vec<&'static str> {
        self.all.iter().map(|lock| lock.name).collect()
    }

    /// Those that a scenario with this list of protocols is read for.
    fn readers(&self, listed: &[Spanned<String>]) -> Vec<&Description> {
        let is_chosen = |lock: &&Description| {
            self.chosen.as_ref().is_none_or(|chosen| chosen.contains(lock.name))
        };
        self.listed(listed).filter(is_chosen).collect()
    }

    /// Those that a scenario with this list of protocols is for.
    fn listed(&self, listed: &[Spanned<String>]) -> impl Iterator<Item = &Description> {
        self.all.iter().filter(|lock| {
            listed.is_empty() || listed.iter().any(|name| name.as_ref() == lock.name)
        })
    }

    /// The names of those that have a setting.
    fn with_setting(&self, key: &str) -> Vec<&str> {
        self.all.iter().filter(|lock| has(lock, key)).map(|lock| lock.name).collect()
    }

    fn keys(&self) -> BTreeSet<&str> {
        let settings = self.all.iter().flat_map(|lock| &lock.settings);
        settings.map(|setting| setting.key.as_str()).collect()
    }
}

/// `[lock]` as it stands in a file.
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

/// `[lock]` as a file has it.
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

/// The settings of a file, held against what the locks have that it is read for.
pub(super) fn check(
    form: LockForm,
    servers: Option<&Spanned<usize>>,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
) -> Result<LockSettings, FormError> {
    let readers = locks.readers(listed);
    let (settings, places) = read(form, listed, locks)?;
    number_of_servers(servers, &readers, locks)?;
    servers_twice(servers, &readers, &places)?;
    go_together(&settings, servers, &readers, &places)?;
    Ok(settings)
}

/// The settings of one node, held against the same and against those of `all`.
pub(super) fn check_of_node(
    form: LockForm,
    all: &LockSettings,
    servers: Option<usize>,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
) -> Result<LockSettings, FormError> {
    let readers = locks.readers(listed);
    let (settings, places) = read(form, listed, locks)?;
    let counts = |key: &&(String, String)| readers.iter().any(|lock| lock.servers_key == key.1);
    if let Some(key) = places.keys().find(counts) {
        let text = format!("`{}` is one number for all nodes; set it in `[lock]`", key.1);
        return Err(FormError::new(places[key].clone(), text));
    }
    let servers = servers.map(|servers| Spanned::new(0..0, servers));
    go_together(&all.with(&settings), servers.as_ref(), &readers, &places)?;
    Ok(settings)
}

/// The settings of a table of a file, and where each stands.
fn read(
    form: LockForm,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
) -> Result<(LockSettings, Places), FormError> {
    let readers = locks.readers(listed);
    let mut settings = LockSettings::default();
    let mut places = Places::new();
    for (key, entry) in form {
        let place = entry.span();
        match entry.into_inner() {
            LockFormValue::Setting(value) => {
                // One of several locks may do without; a setting that is for nobody is a mistake. So
                // it is whichever of them the file is read for.
                let some_have = locks.listed(listed).any(|lock| has(lock, key.as_ref()));
                for lock in &readers {
                    let value = Spanned::new(place.clone(), value.clone());
                    one(&key, &value, lock, some_have, locks)?;
                }
                known(&key, locks)?;
                places.insert((String::new(), key.as_ref().clone()), key.span());
                settings.all.insert(key.into_inner(), value);
            }
            LockFormValue::Of(table) => {
                let named = named(&key, listed, locks)?;
                for (setting, value) in &table {
                    let place = (key.as_ref().clone(), setting.as_ref().clone());
                    places.insert(place, setting.span());
                    known(setting, locks)?;
                    let some_have = named.iter().any(|lock| has(lock, setting.as_ref()));
                    for lock in &named {
                        one(setting, value, lock, some_have, locks)?;
                    }
                }
                let table = table.into_iter();
                let table = table.map(|(key, value)| (key.into_inner(), value.into_inner()));
                settings.of.insert(key.into_inner(), table.collect());
            }
        }
    }
    Ok((settings, places))
}

/// The places of settings, by the table in which they stand (nothing for `[lock]`) and their keys.
type Places = BTreeMap<(String, String), std::ops::Range<usize>>;

/// A key that some lock has.
fn known(key: &Spanned<String>, locks: &KnownLocks<'_>) -> Result<(), FormError> {
    let keys = locks.keys();
    if keys.contains(key.as_ref().as_str()) || COMMON.contains(&key.as_ref().as_str()) {
        return Ok(());
    }
    let wrong = FormError::new(key.span(), names::unknown("key", key.as_ref(), keys));
    Err(wrong.help("`list settings` shows what locks can be set to"))
}

/// The locks of which a table speaks: the one of that name, or those of a family.
fn named<'l>(
    name: &Spanned<String>,
    listed: &[Spanned<String>],
    locks: &'l KnownLocks<'_>,
) -> Result<Vec<&'l Description>, FormError> {
    let text = name.as_ref().as_str();
    let named: Vec<&Description> = match locks.get(text) {
        Some(lock) => vec![lock],
        None => locks.all.iter().filter(|lock| family_of(lock) == text).collect(),
    };
    if named.is_empty() {
        let names = locks.all.iter().flat_map(|lock| [lock.name.to_owned(), family_of(lock)]);
        let known: BTreeSet<String> = names.collect();
        let known = known.iter().map(String::as_str);
        return Err(FormError::new(name.span(), names::unknown("protocol", text, known)));
    }
    let meets = |lock: &&Description| {
        listed.is_empty() || listed.iter().any(|name| name.as_ref() == lock.name)
    };
    if !named.iter().any(meets) {
        let wrong = FormError::new(name.span(), format!("`{text}` does not meet this scenario"));
        return Err(wrong.help("`protocols` lists the only locks that it is for"));
    }
    Ok(named)
}

/// One setting for one lock.
fn one(
    key: &Spanned<String>,
    value: &Spanned<Value>,
    lock: &Description,
    for_all: bool,
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    let name = key.as_ref().as_str();
    match lock.settings.iter().find(|setting| setting.key == name) {
        Some(setting) => setting
            .values
            .check(value.as_ref())
            .map_err(|why| FormError::new(value.span(), format!("`{name}` {why}"))),
        None if for_all && COMMON.contains(&name) => Ok(()),
        None => {
            let have = locks.with_setting(name);
            if have.is_empty() {
                return known(key, locks);
            }
            let text = format!(
                "`{}` has no setting `{name}`; locks that have it: {}",
                lock.name,
                have.join(", ")
            );
            let help = format!(
                "set it in `[lock.NAME]` of a lock that has it, or name the locks that the \
                 scenario is for with `protocols`; `list settings {}` shows what it has",
                lock.name
            );
            Err(FormError::new(key.span(), text).help(help))
        }
    }
}

/// The number of servers can be chosen by every lock that the scenario is read for.
fn number_of_servers(
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    let Some(servers) = servers else { return Ok(()) };
    let Some(lock) = readers.iter().find(|lock| !lock.chooses_servers) else { return Ok(()) };
    let choose = locks.all.iter().filter(|lock| lock.chooses_servers).map(|lock| lock.name);
    let choose: Vec<&str> = choose.collect();
    let text = format!(
        "the number of `servers` of `{}` is not to be chosen; locks that can choose: {}",
        lock.name,
        choose.join(", ")
    );
    let help = "set `servers` in `[lock.NAME]` of a lock that can choose, or name the locks that \
                the scenario is for with `protocols`";
    Err(FormError::new(servers.span(), text).help(help))
}

/// The number of servers is said once for all locks: `servers`, or the lock's own setting in
/// `[lock]`. One that is said of fewer locks goes before.
fn servers_twice(
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    places: &Places,
) -> Result<(), FormError> {
    let Some(_) = servers else { return Ok(()) };
    let twice = readers.iter().find_map(|lock| {
        Some((lock.servers_key, places.get(&(String::new(), lock.servers_key.to_owned()))?))
    });
    let Some((key, place)) = twice else { return Ok(()) };
    let text = format!("`{key}` for all locks, and `servers` too, says how many servers there are");
    let help = "leave one of them out, or set the number of one lock in `[lock.NAME]`";
    Err(FormError::new(place.clone(), text).help(help))
}

/// Each lock can be built with all its settings together.
fn go_together(
    settings: &LockSettings,
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    places: &Places,
) -> Result<(), FormError> {
    for lock in readers {
        let number = servers.map(|servers| *servers.as_ref());
        if let Err((key, why)) = (lock.check)(lock.name, &settings.of(lock), number) {
            let tables = [lock.name.to_owned(), family_of(lock), String::new()];
            let said = tables.into_iter().find_map(|table| places.get(&(table, key.clone())));
            let place = match (said, servers) {
                (Some(said), _) => said.clone(),
                (None, Some(servers)) if key == "servers" => servers.span(),
                (None, _) => Default::default(),
            };
            return Err(FormError::new(place, format!("`{key}` of `{}` {why}", lock.name)));
        }
    }
    Ok(())
}
