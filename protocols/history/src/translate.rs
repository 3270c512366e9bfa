//! Rewrites the checkers' messages in the terms of the file.
//!
//! Checkers and monitors are shared with the simulator, so they write `c1`, `L2` and `0.003 s`.

use crate::recorded::{NANOS_PER_RANK, RecordedHistory, rank_of};
use crate::source::{SourceEvent, SourceOperation};
use locklab_contract::id::{ClientId, LockId, Owner};

/// A word that stands for something in the file.
enum Reference {
    Client(ClientId, Option<u32>),
    Lock(LockId),
    Rank(usize),
    /// An index into the operations that the checker got.
    Operation(usize),
}

/// Splits a number off the start of a text.
fn number(text: &str) -> Option<(u32, &str)> {
    let rest = text.trim_start_matches(|sign: char| sign.is_ascii_digit());
    Some((text[..text.len() - rest.len()].parse().ok()?, rest))
}

/// Parses a reference at the start of a text, and returns it with the remaining text.
fn reference(text: &str) -> Option<(Reference, &str)> {
    if let Some((client, rest)) = text.strip_prefix('c').and_then(number) {
        let life = rest.strip_prefix('\'').and_then(number);
        let rest = life.map_or(rest, |(_, rest)| rest);
        return Some((Reference::Client(ClientId(client), life.map(|(life, _)| life)), rest));
    }
    if let Some((lock, rest)) = text.strip_prefix('L').and_then(number) {
        return Some((Reference::Lock(LockId(lock)), rest));
    }
    if let Some((position, rest)) = text.strip_prefix("operation ").and_then(number) {
        return Some((Reference::Operation(position.checked_sub(1)? as usize), rest));
    }
    let (seconds, rest) = number(text)?;
    let (millis, rest) = number(rest.strip_prefix('.')?)?;
    let nanos = (u64::from(seconds) * 1000 + u64::from(millis)) * NANOS_PER_RANK;
    Some((Reference::Rank(rank_of(nanos)), rest.strip_prefix(" s")?))
}

/// Replaces each reference for which `replacement` has a text. It makes one pass, so a name that
/// looks like a reference stays as it is.
fn rewrite(text: &str, mut replacement: impl FnMut(Reference) -> Option<String>) -> String {
    let (mut result, mut rest) = (String::new(), text);
    while let Some(first) = rest.chars().next() {
        let at_word = !text[..text.len() - rest.len()].ends_with(char::is_alphanumeric);
        let found = at_word.then(|| reference(rest)).flatten();
        match found.and_then(|(found, after)| Some((replacement(found)?, after))) {
            Some((words, after)) => {
                result += &words;
                rest = after;
            }
            None => {
                result.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
    }
    result
}

/// A bare number needs a noun to read as a name.
fn labelled(noun: &str, name: &str) -> String {
    match name.bytes().all(|byte| byte.is_ascii_digit()) {
        true => format!("{noun} {name}"),
        false => name.to_owned(),
    }
}

impl RecordedHistory {
    /// Replaces `c1`, `L2` and so on with the file's names for those clients and locks.
    pub fn with_own_names(&self, text: &str) -> String {
        rewrite(text, |found| self.name(&found))
    }

    /// Also replaces each time with the file's time and line. `checked` has the rows of the operations
    /// that the checker got.
    pub(crate) fn translate(&self, text: &str, checked: &[usize]) -> String {
        let (mut client, mut lock) = (None, None);
        rewrite(text, |found| {
            match found {
                Reference::Client(id, _) => client = Some(id),
                Reference::Lock(id) => lock = Some(id),
                Reference::Rank(rank) => return self.moment(self.times().get(rank)?, client, lock),
                Reference::Operation(position) => {
                    let index = *checked.get(position)?;
                    return Some(self.place(index, self.row(index).call));
                }
            }
            self.name(&found)
        })
    }

    /// Returns the file's name for the client of an operation.
    pub(crate) fn client_of(&self, index: usize) -> String {
        let Owner { client, incarnation } = self.row(index).process;
        let life = Some(incarnation.0).filter(|life| *life != 1);
        self.name(&Reference::Client(client, life)).unwrap_or_default()
    }

    /// Returns the file's name for the lock of an operation.
    pub(crate) fn lock_of(&self, index: usize) -> String {
        self.name(&Reference::Lock(self.row(index).lock)).unwrap_or_default()
    }

    /// Describes the call or the return of an operation, by its time and its line.
    pub(crate) fn moment_of(&self, index: usize, time: i128) -> String {
        let operation = self.row(index);
        let event = operation.end.filter(|end| end.time == time).unwrap_or(operation.call);
        let place = self.place(index, event);
        if event.timed { format!("{} ({place})", self.clock.show(time)) } else { place }
    }

    fn name(&self, found: &Reference) -> Option<String> {
        match *found {
            Reference::Client(client, life) => {
                let noun = if self.source.clients_are_processes { "process" } else { "client" };
                let name = labelled(noun, self.source.clients.get(&client)?);
                Some(life.map_or(name.clone(), |life| format!("{name} (incarnation {life})")))
            }
            Reference::Lock(lock) => Some(match self.source.locks.get(&lock)?.as_str() {
                "" => "the lock".to_owned(),
                name => labelled("lock", name),
            }),
            Reference::Rank(_) | Reference::Operation(_) => None,
        }
    }

    /// Describes a time and its line. Of several events at that time, it prefers those of the
    /// client and the lock that the message mentioned last.
    fn moment(&self, time: i128, client: Option<ClientId>, lock: Option<LockId>) -> Option<String> {
        let relevance =
            |one: &SourceOperation| (Some(one.process.client) == client, Some(one.lock) == lock);
        let events = self.source.operations.iter().enumerate().filter_map(|(index, operation)| {
            let event =
                operation.end.into_iter().chain([operation.call]).find(|it| it.time == time);
            Some((relevance(&operation), index, event?))
        });
        let mut events: Vec<_> = events.collect();
        // An expiry that was added repeats the line of its grant.
        if events.first().is_some_and(|(_, index, _)| *index < self.row_count) {
            events.retain(|(_, index, _)| *index < self.row_count);
        }
        let (best, _, event) = *events.iter().max_by_key(|(relevance, ..)| *relevance)?;
        let relevant = events.iter().filter(|(relevance, ..)| *relevance == best).take(3);
        let places: Vec<String> = relevant.map(|(_, index, it)| self.place(*index, *it)).collect();
        let places = places.join(" or ");
        Some(if event.timed { format!("{} ({places})", self.clock.show(time)) } else { places })
    }

    /// Names the line of an event, and its operation if the line has several.
    fn place(&self, index: usize, event: SourceEvent) -> String {
        let on_line = self.rows().filter(|one| one.call.line == event.line);
        match on_line.take(2).count() {
            2 => format!("line {}, operation {}", event.line, index + 1),
            _ => format!("line {}", event.line),
        }
    }
}
