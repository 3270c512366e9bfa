//! Fields that were not read as the lock's name, but could be it or a part of it.
//!
//! Two grants with different values in such a field may be on different locks. A violation is
//! reported only if it remains when the history is split by these fields.

use crate::columns::{ColumnChoice, Field, is_among, unit, words};
use crate::details::{Detail, is_grant};
use crate::source::SourceHistory;
use crate::store::{Holders, Map, Operations, Set};
use locklab_contract::id::LockId;
use locklab_core::spec::linearizable::LockAction;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

/// The last words of fields that describe the client, the log line or the call.
const NEVER_THE_LOCK: &str = "client process owner holder worker node host hostname pod container \
    instance thread tid pid ip address level severity logger caller line stream message msg time \
    timestamp ts date at duration elapsed latency took ttl attempt attempts retries seq index trace \
    span debug error exception uid fence token type f outcome result status";

/// Fields that can be a part of the name even if there is a `lock` field.
const SCOPES: &str = "name lock lockkey lockpath key resource resourcekey mutex lease namespace ns \
    scope tenant shard partition database db table cluster env environment";

/// The value of a field in one row. Both are indices into [`Labels`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Label {
    field: usize,
    value: usize,
}

/// The names of the fields and their values.
#[derive(Clone, Debug, Default)]
pub(crate) struct Labels {
    /// Whether each field could name the lock, without and with a `lock` field.
    fields: Map<String, [bool; 2]>,
    values: Set<String>,
    /// The labels that rows have together.
    combinations: Set<Vec<Label>>,
}

impl Hash for Labels {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.fields.as_slice(), self.values.as_slice(), self.combinations.as_slice()).hash(state);
    }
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
    /// Returns the number that stands for the labels in these unused fields of a row.
    pub(crate) fn of(
        &mut self,
        fields: &[(String, String)],
        has_lock: bool,
        choices: &[ColumnChoice],
    ) -> usize {
        let label = |(name, value): &(String, String)| self.label(name, value, has_lock, choices);
        let labels = fields.iter().filter_map(label).collect();
        self.number(labels)
    }

    /// Returns the number that stands for some labels. It is 0 for none.
    pub(crate) fn number(&mut self, labels: Vec<Label>) -> usize {
        if labels.is_empty() { 0 } else { self.combinations.insert_full(labels).0 + 1 }
    }

    /// Returns the label for a value of an unused field, if that could name the lock.
    pub(crate) fn label(
        &mut self,
        name: &str,
        value: &str,
        has_lock: bool,
        choices: &[ColumnChoice],
    ) -> Option<Label> {
        let field = self.fields.get_index_of(name).unwrap_or_else(|| {
            let is_chosen = |field| ColumnChoice::of(choices, field).any(|it| it.is_for(name));
            let could = match ColumnChoice::of(choices, Field::Lock).next() {
                Some(_) => [is_chosen(Field::Lock); 2],
                None if is_chosen(Field::Ignore) => [false; 2],
                None => could_name_lock(name),
            };
            self.fields.insert_full(name.to_owned(), could).0
        });
        if value.is_empty() || !self.fields[field][usize::from(has_lock)] {
            return None;
        }
        let known = self.values.get_index_of(value);
        let value = known.unwrap_or_else(|| self.values.insert_full(value.to_owned()).0);
        Some(Label { field, value })
    }

    pub(crate) fn names(&self) -> Vec<String> {
        BTreeSet::from_iter(self.fields.keys()).into_iter().cloned().collect()
    }

    /// Returns the fields by which the history can be split: every grant has them, they vary, and
    /// releases repeat them, unlike the id of a call.
    pub(crate) fn suspects(&self, operations: &Operations, holders: &Holders) -> Vec<&str> {
        let grants = || operations.rows().filter(|(it, _)| is_grant(it)).map(|it| it.1);
        let Some(first) = grants().next() else { return Vec::new() };
        let is_suspect = |field: usize| {
            let value = |detail| self.value(detail, field);
            value(first).is_some()
                && grants().all(|detail| value(detail).is_some())
                && grants().any(|detail| value(detail) != value(first))
                && self.releases_repeat(field, operations, holders)
        };
        let fields = self.fields.keys().enumerate().filter(|(field, _)| is_suspect(*field));
        BTreeSet::from_iter(fields.map(|(_, name)| name.as_str())).into_iter().collect()
    }

    /// Makes a field a part of each lock's name. A row without it belongs with its client's
    /// previous row.
    pub(crate) fn split(&self, name: &str, source: &mut SourceHistory) {
        let Some(field) = self.fields.get_index_of(name) else { return };
        let mut parts = vec![None; source.operations.len()];
        for rows in Holders::of(&source.operations).all() {
            let mut part = None;
            for row in rows {
                part = self.value(source.operations.detail(row), field).or(part);
                parts[row] = part;
            }
        }
        let old_names = std::mem::take(&mut source.locks);
        let mut locks = BTreeMap::new();
        source.operations.update(|row, operation, _| {
            operation.lock = *locks.entry((operation.lock, parts[row])).or_insert_with(|| {
                let old = old_names.get(&operation.lock).map_or("", String::as_str);
                let new = parts[row].map_or("", |part| &self.values[part]);
                let slash = if old.is_empty() || new.is_empty() { "" } else { "/" };
                let lock = LockId::at(source.locks.len());
                source.locks.insert(lock, format!("{old}{slash}{new}"));
                lock
            });
        });
    }

    fn value(&self, detail: Detail, field: usize) -> Option<usize> {
        let labels = &self.combinations[detail.labels.checked_sub(1)?];
        labels.iter().find(|label| label.field == field).map(|label| label.value)
    }

    /// Returns false if most releases have a value that their client never acquired.
    fn releases_repeat(&self, field: usize, operations: &Operations, holders: &Holders) -> bool {
        let mut balance = 0_i64;
        for rows in holders.all() {
            let mut acquired = BTreeSet::new();
            for (operation, detail) in rows.map(|row| operations.row(row)) {
                let Some(value) = self.value(detail, field) else { continue };
                match operation.action {
                    LockAction::Release if acquired.contains(&value) => balance += 1,
                    LockAction::Release if !acquired.is_empty() => balance -= 1,
                    action if action.acquires() => _ = acquired.insert(value),
                    _ => {}
                }
            }
        }
        balance >= 0
    }
}
