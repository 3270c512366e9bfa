//! Logs as lines of text: the client, a timestamp and a message, or `key=value` pairs.
//!
//! Libraries do not log who they are. The client is what `kubectl logs --prefix`, `docker compose
//! logs` or `grep -H` writes before the timestamp, or what syslog writes after it.

use crate::columns::{Columns, Field, is_among};
use crate::messages::{EventPattern, interpret};
use crate::reading::Reading;
use crate::rows::Rows;
use crate::words::Verb;
use chrono::Month;
use locklab_core::spec::linearizable::{SourceError, SourceHistory};
use std::collections::BTreeSet;

const LEVELS: &str = "trace debug info warn warning error fatal";

const NAME_THE_CLIENT: &str = "begin each line with its client's name, as `kubectl logs --prefix` \
                               and `grep -H '' *.log` do";

/// Returns true if some line is an event.
pub(crate) fn has_events(text: &str, patterns: &[EventPattern]) -> bool {
    text.lines().any(|line| {
        let is_event = || interpret(split(line).map_or(line, |it| it.message), patterns).is_some();
        pairs(line).is_some() || line.contains(':') && is_event()
    })
}

pub(crate) fn parse(text: &str, reading: &mut Reading<'_>) -> Result<SourceHistory, SourceError> {
    let mut rows = Rows::default();
    let columns = Columns::new(["client", "time", "message"].map(str::to_owned).into(), &[]);
    let mut prefixes = BTreeSet::new();
    for (text, line) in text.lines().zip(1..).filter(|(text, _)| !text.trim().is_empty()) {
        let at_line = |message| SourceError { line, message };
        if let Some(record) = pairs(text) {
            rows.push_record(line, record, reading).map_err(at_line)?;
            continue;
        }
        let parts = split(text).unwrap_or(Parts { message: text, ..Parts::default() });
        if !parts.client.is_empty() && prefixes.len() < 2 {
            prefixes.insert(parts.client);
        }
        let found = interpret(parts.message, &reading.layout.events);
        let Some(found) = found.filter(|it| it.meaning.verb != Verb::Nothing) else {
            rows.skip(line, text);
            continue;
        };
        if parts.time.is_empty() {
            return Err(at_line("the event has no timestamp such as 2026-01-05 10:00:00".into()));
        }
        if parts.client.is_empty() && found.fields.iter().all(|it| it.0 != Field::Client) {
            return Err(at_line(format!("the event names no client; {NAME_THE_CLIENT}")));
        }
        let cells = [parts.client, &parts.time, parts.message];
        rows.push(line, &columns, &cells, reading).map_err(at_line)?;
    }
    let source = rows.finish(reading)?;
    // A prefix that all clients share would merge them, and hide every overlap.
    match (source.clients.len(), source.clients.values().next(), source.operations.first()) {
        (1, Some(name), Some(first)) if prefixes.len() < 2 => Err(SourceError {
            line: first.call.line,
            message: format!(
                "all lines are from `{name}`; join the logs of all clients, and {NAME_THE_CLIENT}"
            ),
        }),
        _ => Ok(source),
    }
}

#[derive(Default)]
struct Parts<'a> {
    client: &'a str,
    time: String,
    message: &'a str,
}

/// Splits a line at its first timestamp.
fn split(line: &str) -> Option<Parts<'_>> {
    let is_clock = |bytes: &[u8]| {
        let fits = |(byte, form): (&u8, &u8)| {
            if *form == b':' { byte == form } else { byte.is_ascii_digit() }
        };
        bytes.iter().zip(b"00:00:00").all(fits)
    };
    let (before, rest) = line.split_at(line.as_bytes().windows(8).position(is_clock)?);
    let (clock, mut message) = split_clock(rest);
    let before = before.strip_suffix([' ', 'T']).unwrap_or(before);
    let mut prefix = before.trim_end_matches(|it: char| it.is_ascii_digit() || "-/.".contains(it));
    let digits = &before[prefix.len()..];
    let month = prefix.trim_end().len().checked_sub(3).and_then(|at| prefix.get(at..));
    let month = month.filter(|name| name.trim().parse::<Month>().is_ok());
    let date = match (digits.len(), month, klog_date(prefix, digits)) {
        (8.., ..) => digits.to_owned(),
        (_, _, Some(date)) => {
            prefix = &prefix[..prefix.len() - 1];
            date
        }
        (1 | 2, Some(month), _) => {
            prefix = &prefix[..prefix.len() - month.len()];
            format!("{month}{digits}")
        }
        _ => {
            prefix = before;
            String::new()
        }
    };
    let mut client = client_in(prefix);
    // Syslog: `host program[pid]: message`.
    if let Some((sender, rest)) = message.trim_start().split_once("]: ")
        && client.is_empty()
        && sender.split(' ').count() == 2
        && !sender.starts_with('[')
    {
        client = &message.trim_start()[..=sender.len()];
        message = rest;
    }
    Some(Parts { client, time: format!("{date} {clock}").trim().to_owned(), message })
}

/// Splits off the time of day, with its fraction, its half of the day and its zone.
fn split_clock(text: &str) -> (&str, &str) {
    let is_part = |sign: char| sign.is_ascii_digit() || ":.,+-Z".contains(sign);
    let mut end = text.len() - text.trim_start_matches(is_part).len();
    end = text[..end].trim_end_matches([':', '.', ',', '-']).len();
    while let Some(rest) = text[end..].strip_prefix(' ') {
        let word = rest.split([' ', ']']).next().unwrap_or_default();
        let offset = word.strip_prefix(['+', '-']).filter(|digits| digits.len() >= 4);
        let is_offset = offset.is_some_and(|it| it.chars().all(is_part));
        let is_name = word.len() >= 2 && crate::time::is_zone(&word.to_lowercase());
        if !(is_offset || is_name || is_among(word, "AM PM")) {
            break;
        }
        end += 1 + word.len();
    }
    text.split_at(end)
}

/// Kubernetes writes the level, the month and the day as `I0105`.
fn klog_date(prefix: &str, digits: &str) -> Option<String> {
    let is_klog = digits.len() == 4 && prefix.ends_with(['I', 'W', 'E', 'F']);
    let (month, day) = is_klog.then(|| digits.split_at(2))?;
    Some(format!("{} {day}", Month::try_from(month.parse::<u8>().ok()?).ok()?.name()))
}

/// Returns the text before a timestamp, without its punctuation and its log level.
fn client_in(prefix: &str) -> &str {
    let is_padding = |sign: char| sign.is_whitespace() || "[]|:".contains(sign);
    let prefix = prefix.trim_matches(is_padding);
    let (rest, last) = prefix.rsplit_once(is_padding).unwrap_or(("", prefix));
    if is_among(&last.to_lowercase(), LEVELS) { rest.trim_matches(is_padding) } else { prefix }
}

/// Reads a line of `key=value` pairs. The text before them may give the client and the time.
fn pairs(line: &str) -> Option<Vec<(String, String)>> {
    let is_key = |sign: char| sign.is_alphanumeric() || "_.-@".contains(sign);
    let prefix = line[..line.find('=')?].trim_end_matches(is_key);
    let mut rest = &line[prefix.len()..];
    let mut record = Vec::new();
    while !rest.is_empty() {
        let (key, after) = rest.split_once('=').filter(|(key, _)| key.chars().all(is_key))?;
        let (value, after) = match after.starts_with('"') {
            true => {
                let mut values = serde_json::Deserializer::from_str(after).into_iter::<String>();
                (values.next()?.ok()?, &after[values.byte_offset()..])
            }
            false => {
                let (value, after) = after.split_once(' ').unwrap_or((after, ""));
                (value.to_owned(), after)
            }
        };
        record.push((key.to_owned(), value));
        rest = after.trim_start();
    }
    let has = |record: &[(String, String)], keys| record.iter().any(|(key, _)| is_among(key, keys));
    let client = match split(prefix) {
        None => client_in(prefix),
        // After a timestamp, pairs are usually just the end of a message.
        Some(parts) if has(&record, "event action") => {
            record.extend((!has(&record, "time")).then(|| ("time".to_owned(), parts.time)));
            parts.client
        }
        Some(_) => return None,
    };
    if !client.is_empty() && !has(&record, "client") {
        record.push(("client".to_owned(), client.to_owned()));
    }
    (record.len() >= 3).then_some(record)
}
