//! A lock's expected results in scenarios that do not mention it.
//!
//! These are defined in the lock's `exceptions.toml`. The first key lists the locks. Each table is
//! named after a scenario and has the same meaning as `[expect.LOCK]` and `[sometimes.LOCK]` in
//! that scenario's file. A nested table named after a lock applies only to that lock:
//!
//! ```toml
//! locks = ["redlock"]
//!
//! [delayed-write]
//! no-lost-update = "broken"
//!
//! [section-longer-than-lease]
//! no-lost-update = "not-exercised"
//! loss-told = true
//! ```

use super::error::{FormError, ScenarioError};
use super::known_names::{expected, goal, guarantee, protocol};
use super::upgrade::current_name;
use super::{ExpectedVerdict, Scenario};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_sim::names::unknown;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

/// The key that stands for all guarantees that a lock promises in a scenario.
pub(super) const PROMISED: &str = "promised";

/// The exceptions to the promises of a lock in a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Exceptions {
    /// The exceptions for single guarantees.
    pub guarantees: BTreeMap<Guarantee, ExpectedVerdict>,
    /// The exception for every other guarantee that the lock promises there.
    pub promised: Option<ExpectedVerdict>,
}

/// The entry of a file for one lock in one scenario.
struct ExceptionsEntry {
    scenario: String,
    lock: String,
    place: Range<usize>,
    exceptions: Exceptions,
    goals: BTreeSet<Goal>,
}

/// Adds the expectations in a lock's `exceptions.toml` to the scenarios that it names.
///
/// # Errors
///
/// Fails if the file is invalid, contains an unknown name, or repeats an expectation that the
/// scenario already has.
pub fn add_exceptions<N: AsRef<str>>(
    scenarios: &mut [Scenario],
    file: &str,
    text: &str,
    protocols: &[N],
) -> Result<(), ScenarioError> {
    add_selected_exceptions(scenarios, file, text, protocols, &|_| true)
}

/// As [`add_exceptions`], but only for the scenarios whose name is selected.
pub(crate) fn add_selected_exceptions<N: AsRef<str>>(
    scenarios: &mut [Scenario],
    file: &str,
    text: &str,
    protocols: &[N],
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<(), ScenarioError> {
    let protocols: Vec<&str> = protocols.iter().map(AsRef::as_ref).collect();
    let table = DeTable::parse(text).map_err(|error| ScenarioError::of_toml(file, text, &error))?;
    let added = entries(table.get_ref(), &protocols, is_selected)
        .and_then(|entries| entries.into_iter().try_for_each(|entry| entry.add(scenarios)));
    added.map_err(|wrong| wrong.at(file, text))
}

fn entries(
    table: &DeTable<'_>,
    protocols: &[&str],
    is_selected: &dyn Fn(&str) -> bool,
) -> Result<Vec<ExceptionsEntry>, FormError> {
    let mut locks = Vec::new();
    let mut entries = Vec::new();
    let (lists, scenarios): (Vec<_>, Vec<_>) =
        table.iter().partition(|(name, _)| name.get_ref() == "locks");
    for (_, list) in lists {
        let DeValue::Array(list) = list.get_ref() else {
            return Err(FormError::new(list.span(), "`locks` must be a list of lock names"));
        };
        for lock in list.iter() {
            let name = Spanned::new(lock.span(), text(lock)?);
            protocol(&name, protocols)?;
            locks.push(name.into_inner());
        }
    }
    for (scenario, said) in scenarios {
        let name = scenario.get_ref();
        if !is_selected(current_name(name)) {
            continue;
        }
        let own = |(_, value): &(_, &Spanned<DeValue<'_>>)| value.get_ref().is_table();
        let (of_one, of_all): (Vec<_>, Vec<_>) = of(said)?.iter().partition(own);
        for (lock, said) in of_one {
            let lock = Spanned::new(lock.span(), lock.get_ref().to_string());
            protocol(&lock, protocols)?;
            entries.push(entry(name, &lock, of(said)?.iter())?);
        }
        if !of_all.is_empty() {
            for lock in &locks {
                let lock = Spanned::new(scenario.span(), lock.clone());
                entries.push(entry(name, &lock, of_all.iter().copied())?);
            }
        }
    }
    Ok(entries)
}

fn entry<'t>(
    scenario: &str,
    lock: &Spanned<String>,
    said: impl Iterator<Item = (&'t Spanned<DeString<'t>>, &'t Spanned<DeValue<'t>>)>,
) -> Result<ExceptionsEntry, FormError> {
    let (mut exceptions, mut goals) = (Exceptions::default(), BTreeSet::new());
    for (key, value) in said {
        let key = Spanned::new(key.span(), key.get_ref().to_string());
        if let DeValue::Boolean(wanted) = value.get_ref() {
            goals.insert(goal(&key, *wanted, value.span())?);
        } else {
            exceptions.say(&key, &Spanned::new(value.span(), text(value)?))?;
        }
    }
    let (scenario, place) = (scenario.to_owned(), lock.span());
    Ok(ExceptionsEntry { scenario, lock: lock.get_ref().clone(), place, exceptions, goals })
}

fn of<'t>(value: &'t Spanned<DeValue<'t>>) -> Result<&'t DeTable<'t>, FormError> {
    value.get_ref().as_table().ok_or_else(|| {
        FormError::new(value.span(), "expected a table named after a scenario or a lock")
    })
}

fn text(value: &Spanned<DeValue<'_>>) -> Result<String, FormError> {
    let text = value.get_ref().as_str().map(str::to_owned);
    text.ok_or_else(|| FormError::new(value.span(), "expected a string such as \"broken\""))
}

impl Exceptions {
    /// Adds one line of the file: the expected verdict for a guarantee, or for all promised
    /// guarantees.
    pub(super) fn say(
        &mut self,
        key: &Spanned<String>,
        value: &Spanned<String>,
    ) -> Result<(), FormError> {
        let becomes = expected(value)?;
        if key.get_ref() != PROMISED {
            self.guarantees.insert(guarantee(key)?, becomes);
            return Ok(());
        }
        if becomes == ExpectedVerdict::Broken {
            let text = "a promised guarantee cannot be expected to be violated; only `not-exercised` is \
                 allowed";
            return Err(FormError::new(value.span(), text));
        }
        self.promised = Some(becomes);
        Ok(())
    }

    /// Returns the guarantees that are expected to be violated.
    pub fn breaks(&self) -> impl Iterator<Item = Guarantee> + '_ {
        let broken = self.guarantees.iter().filter(|(_, known)| **known == ExpectedVerdict::Broken);
        broken.map(|(guarantee, _)| *guarantee)
    }

    /// Returns the exception for a guarantee, given whether the lock promises it.
    pub(crate) fn of(&self, guarantee: Guarantee, promised: bool) -> Option<ExpectedVerdict> {
        let own = self.guarantees.get(&guarantee).copied();
        own.or(self.promised.filter(|_| promised))
    }

    /// Merges other exceptions into these. Fails if both have an entry for the same key.
    fn join(&mut self, other: Self) -> Result<(), String> {
        for (guarantee, becomes) in other.guarantees {
            if self.guarantees.insert(guarantee, becomes).is_some() {
                return Err(format!("`{guarantee}` is listed twice"));
            }
        }
        match (self.promised, other.promised) {
            (Some(_), Some(_)) => return Err(format!("`{PROMISED}` is listed twice")),
            (known, other) => self.promised = known.or(other),
        }
        Ok(())
    }
}

impl ExceptionsEntry {
    fn add(self, scenarios: &mut [Scenario]) -> Result<(), FormError> {
        let Self { scenario, lock, place, exceptions, goals } = self;
        let named = |name: &str| scenarios.iter().position(|known| known.name == name);
        let Some(position) = named(&scenario).or_else(|| named(current_name(&scenario))) else {
            let names = scenarios.iter().map(|scenario| scenario.name.as_str());
            return Err(FormError::new(place, unknown("scenario", &scenario, names)));
        };
        let known = &mut scenarios[position];
        if !goals.is_empty() {
            known.sometimes_of.entry(lock.clone()).or_default().extend(goals);
        }
        if exceptions == Exceptions::default() {
            return Ok(());
        }
        let said = known.expect.entry(lock.clone()).or_default().join(exceptions);
        said.map_err(|what| FormError::new(place, format!("{what} for `{lock}` in `{scenario}`")))
    }
}
