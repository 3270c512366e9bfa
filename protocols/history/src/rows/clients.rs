//! Decides which rows are from one client.
//!
//! Merging two clients could hide their overlap, and splitting one could invent an overlap.

use crate::details::is_grant;
use crate::row::without_zero_fraction;
use crate::source::SourceOperation;
use crate::store::{Map, Operations};
use indexmap::Equivalent;
use locklab_contract::id::ClientId;
use locklab_core::spec::linearizable::LockAction;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The writers of rows. Each has the name that a collector gave it and the name that it logged.
#[derive(Default)]
pub(super) struct Clients {
    /// The names of each writer, by its id, and the first writer with the same name from a collector.
    writers: Map<(String, String), ClientId>,
    /// That writer for each name from a collector.
    sources: Map<String, ClientId>,
}

/// The names of a writer in a row. One of them is usually empty.
#[derive(Hash)]
struct Names<'a>(&'a str, &'a str);

impl Equivalent<(String, String)> for Names<'_> {
    fn equivalent(&self, (outer, own): &(String, String)) -> bool {
        // An empty string has no valid address, which makes `memcmp` with AVX-512 very slow.
        let is_same =
            |one: &str, other: &str| if one.is_empty() { other.is_empty() } else { one == other };
        is_same(self.0, outer) && is_same(self.1, own)
    }
}

impl Clients {
    /// Returns `None` if both names are empty.
    pub(super) fn id(&mut self, (outer, own): (&str, Cow<'_, str>)) -> Option<ClientId> {
        let own = without_zero_fraction(&own);
        if let Some(index) = self.writers.get_index_of(&Names(outer, own)) {
            return Some(ClientId::at(index));
        }
        let id =
            (!outer.is_empty() || !own.is_empty()).then(|| ClientId::at(self.writers.len()))?;
        let source = match outer.is_empty() {
            true => id,
            false => *self.sources.entry(outer.to_owned()).or_insert(id),
        };
        self.writers.insert((outer.to_owned(), own.to_owned()), source);
        Some(id)
    }

    /// Returns the same id for all writers that a collector gave one name.
    pub(super) fn source_of(&self, id: ClientId) -> ClientId {
        self.writers[id.index()]
    }

    /// Merges the writers that are one client, and returns the names of the clients.
    pub(super) fn finish(self, operations: &mut Operations) -> BTreeMap<ClientId, String> {
        let (mut names, mut merged) = (BTreeMap::new(), BTreeMap::new());
        let mut has_rows = vec![false; self.writers.len()];
        operations.iter().for_each(|it| has_rows[it.process.client.index()] = true);
        let mut streams: BTreeMap<String, BTreeMap<String, ClientId>> = BTreeMap::new();
        for (index, (outer, own)) in
            self.writers.into_keys().enumerate().filter(|it| has_rows[it.0])
        {
            streams.entry(outer).or_default().insert(own, ClientId::at(index));
        }
        for (outer, ids) in streams {
            // Logged names divide a collector's stream only if every event has one.
            let is_divided = outer.is_empty() || ids.len() > 1 && !ids.contains_key("");
            let first = ids.values().next().copied();
            for (own, id) in ids {
                match first.filter(|_| !is_divided) {
                    Some(first) if first != id => _ = merged.insert(id, first),
                    Some(_) => _ = names.insert(id, outer.clone()),
                    None => _ = names.insert(id, format!("{outer} {own}").trim_start().to_owned()),
                }
            }
        }
        rename(operations, &merged);
        let rotated = rotated(&names, operations);
        rename(operations, &rotated);
        names
    }
}

fn rename(operations: &mut Operations, new_ids: &BTreeMap<ClientId, ClientId>) {
    if !new_ids.is_empty() {
        operations.update(|_, operation, _| {
            let client = &mut operation.process.client;
            *client = new_ids.get(client).copied().unwrap_or(*client);
        });
    }
}

/// Returns the first and the last operation of each client.
fn ends(operations: &Operations) -> BTreeMap<ClientId, [SourceOperation; 2]> {
    let mut ends = BTreeMap::new();
    for operation in operations.iter() {
        let [first, last] = ends.entry(operation.process.client).or_insert([operation; 2]);
        if operation.call.time < first.call.time {
            *first = operation;
        } else if operation.call.time >= last.call.time {
            *last = operation;
        }
    }
    ends
}

/// Maps each client that is named after a rotated file to the client of the file that continues it.
fn rotated(
    names: &BTreeMap<ClientId, String>,
    operations: &Operations,
) -> BTreeMap<ClientId, ClientId> {
    let mut files: BTreeMap<String, Vec<ClientId>> = BTreeMap::new();
    for (id, stem) in names.iter().filter_map(|(id, name)| Some((*id, without_rotation(name)?))) {
        files.entry(stem).or_default().push(id);
    }
    files.retain(|_, ids| ids.len() > 1);
    let ends = if files.is_empty() { BTreeMap::new() } else { ends(operations) };
    let mut new_ids = BTreeMap::new();
    for mut ids in files.into_values() {
        ids.sort_by_key(|id| ends[id][0].call.time);
        // `worker.log.1` and `worker.log.2` could also be two clients, so a merge must not change
        // a second grant into a restart.
        let continues = |pair: &[ClientId]| {
            let (last, first) = (ends[&pair[0]][1], ends[&pair[1]][0]);
            let is_released = last.action == LockAction::Release;
            last.call.time <= first.call.time && (is_released || !is_grant(&first))
        };
        if let Some((newest, older)) = ids.split_last().filter(|_| ids.windows(2).all(continues)) {
            new_ids.extend(older.iter().map(|id| (*id, *newest)));
        }
    }
    new_ids
}

/// Removes the number or the date from `a.log.1`, `a.log-20260105.gz` or `a.2026-01-05.0.log`.
/// Returns `None` if the name is not that of a log file.
fn without_rotation(name: &str) -> Option<String> {
    let (stem, rest) = name.rsplit_once(".log")?;
    let is_numbering = |sign: char| sign.is_ascii_digit() || ".-_".contains(sign);
    let start = stem.trim_end_matches(is_numbering).len();
    let is_date = |at: &usize| stem[*at..].bytes().filter(u8::is_ascii_digit).count() >= 8;
    let date = stem[start..].find("20").map(|at| start + at).filter(is_date);
    let stem = date.map_or(stem, |at| stem[..at].trim_end_matches(['.', '-', '_']));
    let rest = rest.trim_start_matches(is_numbering);
    Some(format!("{stem}.log{}", rest.strip_prefix("gz").unwrap_or(rest)))
}
