//! Fields that were not read as the lock's name, but could be it or a part of it.
//!
//! Two grants with different values in such a field may be on different locks. A violation is
//! reported only if it remains when the history is split by these fields.

use crate::columns::{ColumnChoice, Field, is_among, unit, words};
use crate::details::{Detail, for_each_holder, is_grant};
use crate::source::{SourceHistory, SourceOperation};
use locklab_contract::id::LockId;
use locklab_core::spec::linearizable::LockAction;
use std::collections::{BTreeMap, BTreeSet};

/// The last words of fields that describe the client, the log line or the call.
const NEVER_THE_LOCK: &str = "client process owner holder worker node host hostname pod container \
    instance thread tid pid ip address level severity logger caller line stream message msg time \
    timestamp ts date at duration elapsed latency took ttl attempt attempts retries seq index trace \
    span debug error exception uid fence token type f outcome result status";

/// Fields that can be a part of the name even if there is a `lock` field.
const SCOPES: &str = "name lock lockkey lockpath key resource resourcekey mutex lease namespace ns \
    scope tenant shard partition database db table cluster env environment";

/// The value of a field in one row. Both are indices into [`Labels`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Label {
    field: usize,
    value: usize,
}

/// The names of the fields and their values.
#[derive(Clone, Debug, Default)]
pub(crate) struct Labels {
    /// The index of each field, and whether it could name the lock without and with a `lock` field.
    fields: BTreeMap<String, (usize, [bool; 2])>,
    values: BTreeMap<String, usize>,
}

fn could_name_lock(name: &str) -> [bool; 2] {
    let last = name.rsplit('.').next().unwrap_or(name);
    let mut words = words(last);
    while words.len() > 1
        && words.last().is_some_and(|it| is_among(it, "id name") || unit(it).is_some())
    {
        words.pop();
    }
    let is_scope = is_among(&words.concat(), SCOPES);
    // Stores add fields such as `_id` to each record.
    let is_other = last.starts_with('_')
        || words.last().is_none_or(|it| is_among(it, NEVER_THE_LOCK) || unit(it).is_some());
    [is_scope || !is_other, is_scope]
}

impl Labels {
    /// Returns the label for a value of an unused field, if that could name the lock.
    pub(crate) fn label(
        &mut self,
        name: &str,
        value: &str,
        has_lock: bool,
        choices: &[ColumnChoice],
    ) -> Option<Label> {
        if !self.fields.contains_key(name) {
            let is_chosen = |field| ColumnChoice::of(choices, field).any(|it| it.is_for(name));
            let could = match ColumnChoice::of(choices, Field::Lock).next() {
                Some(_) => [is_chosen(Field::Lock); 2],
                None if is_chosen(Field::Ignore) => [false; 2],
                None => could_name_lock(name),
            };
            self.fields.insert(name.to_owned(), (self.fields.len(), could));
        }
        let (field, could) = self.fields[name];
        if value.is_empty() || !could[usize::from(has_lock)] {
            return None;
        }
        let next = self.values.len();
        Some(Label { field, value: *self.values.entry(value.to_owned()).or_insert(next) })
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.fields.keys().cloned().collect()
    }

    /// Returns the fields by which the history can be split: every grant has them, they vary, and
    /// releases repeat them, unlike the id of a call.
    pub(crate) fn suspects(&self, operations: &[SourceOperation], details: &[Detail]) -> Vec<&str> {
        let grants =
            || operations.iter().zip(details).filter(|(it, _)| is_grant(it)).map(|it| it.1);
        let Some(first) = grants().next() else { return Vec::new() };
        let is_suspect = |field: usize| {
            value(first, field).is_some()
                && grants().all(|detail| value(detail, field).is_some())
                && grants().any(|detail| value(detail, field) != value(first, field))
                && releases_repeat(field, operations, details)
        };
        let fields = self.fields.iter().filter(|(_, (field, _))| is_suspect(*field));
        fields.map(|(name, _)| name.as_str()).collect()
    }

    /// Makes a field a part of each lock's name. A row without it belongs with its client's
    /// previous row.
    pub(crate) fn split(&self, name: &str, source: &mut SourceHistory, details: &[Detail]) {
        let Some(&(field, _)) = self.fields.get(name) else { return };
        let mut parts = vec![None; details.len()];
        for_each_holder(&source.operations, |rows| {
            let mut part = None;
            for row in rows {
                part = value(&details[*row], field).or(part);
                parts[*row] = part;
            }
        });
        let texts: BTreeMap<usize, &str> =
            self.values.iter().map(|(it, at)| (*at, &**it)).collect();
        let old_names = std::mem::take(&mut source.locks);
        let mut locks = BTreeMap::new();
        for (operation, part) in source.operations.iter_mut().zip(parts) {
            operation.lock = *locks.entry((operation.lock, part)).or_insert_with(|| {
                let old = old_names.get(&operation.lock).map_or("", String::as_str);
                let new = part.map_or("", |part| texts[&part]);
                let slash = if old.is_empty() || new.is_empty() { "" } else { "/" };
                let lock = LockId::at(source.locks.len());
                source.locks.insert(lock, format!("{old}{slash}{new}"));
                lock
            });
        }
    }
}

fn value(detail: &Detail, field: usize) -> Option<usize> {
    detail.labels.iter().find(|label| label.field == field).map(|label| label.value)
}

/// Returns false if most releases have a value that their client never acquired.
fn releases_repeat(field: usize, operations: &[SourceOperation], details: &[Detail]) -> bool {
    let mut balance = 0_i64;
    for_each_holder(operations, |rows| {
        let mut acquired = BTreeSet::new();
        for row in rows {
            let Some(value) = value(&details[*row], field) else { continue };
            match operations[*row].action {
                LockAction::Release if acquired.contains(&value) => balance += 1,
                LockAction::Release if !acquired.is_empty() => balance -= 1,
                action if action.acquires() => _ = acquired.insert(value),
                _ => {}
            }
        }
    });
    balance >= 0
}
