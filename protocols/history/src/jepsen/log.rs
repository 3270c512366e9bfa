//! Jepsen's events as lines of process, type, function, value and error.
//!
//! `history.txt` has nothing else. In `jepsen.log` they follow the logger's prefix, among other
//! messages:
//!
//! ```text
//! 2026-01-05 10:00:00,120{GMT}  INFO  [jepsen worker 0] jepsen.util: 0  :invoke  :acquire  nil
//! ```

use crate::edn::tokens::{first_form, tokens};
use crate::source::SourceError;

const TYPES: [&str; 4] = [":invoke", ":ok", ":fail", ":info"];

pub(super) fn has_events(text: &str) -> bool {
    let mut invocations = text.lines().filter(|line| line.contains(":invoke"));
    text.contains(":invoke")
        && invocations.any(|line| columns(line).is_some() || logged_map(line).is_some())
}

/// Rewrites the events as EDN, line for line. Also returns the number of other lines.
pub(super) fn as_edn(text: &str) -> Result<(String, usize), SourceError> {
    let first = text.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
    let is_history = columns(first).is_some_and(|(has_prefix, _)| !has_prefix);
    // The analysis in a log repeats events as maps.
    let has_columns = text.lines().any(|line| columns(line).is_some());
    let (mut edn, mut skipped) = (String::new(), 0);
    for (line, number) in text.lines().zip(1..) {
        let event = if has_columns { columns(line).map(|it| it.1) } else { logged_map(line) };
        match event {
            Some(event) => edn += &event,
            None if line.trim().is_empty() => {}
            None if is_history => {
                let message = "expected a process, a type and a function, as in `0 :ok :acquire`";
                return Err(SourceError { line: number, message: message.to_owned() });
            }
            None => skipped += 1,
        }
        edn.push('\n');
    }
    Ok((edn, skipped))
}

fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}

/// Returns whether the event in a line has a prefix, and the event as EDN.
fn columns(line: &str) -> Option<(bool, String)> {
    let (mut rest, mut has_prefix) = (line, false);
    loop {
        let (process, after_process) = split_word(rest);
        let (kind, after_kind) = split_word(after_process);
        let (function, result) = split_word(after_kind);
        if function.is_empty() || process.starts_with('{') {
            return None;
        }
        let is_named = !has_prefix && process.starts_with([':', '"']) && process != ":type";
        let is_process = is_named || process == ":nemesis" || process.parse::<u64>().is_ok();
        if is_process && TYPES.contains(&kind) && function.starts_with(':') {
            let (value, error) = value_and_error(if process == ":nemesis" { "" } else { result });
            let event = format!(":process {process} :type {kind} :f {function} :value {value}");
            return Some((has_prefix, format!("{{{event} :error {error:?}}}")));
        }
        (rest, has_prefix) = (after_process, true);
    }
}

/// The error follows the value. It need not be EDN.
fn value_and_error(text: &str) -> (&str, &str) {
    let text = text.strip_prefix('\t').unwrap_or(text);
    let (value, error) = text.split_once('\t').unwrap_or_else(|| {
        let tokens: Vec<_> = tokens(text).collect();
        text.split_at(first_form(&tokens).0.last().map_or(0, |last| last.range().end))
    });
    (if value.trim().is_empty() { "nil" } else { value }, error.trim())
}

/// Returns an event that a test logged as a map, after the logger's prefix.
fn logged_map(line: &str) -> Option<String> {
    let start = line.find("{:")?;
    let (prefix, map) = (line[..start].trim(), line[start..].trim_end());
    let is_logged = prefix.contains(char::is_alphanumeric) && !prefix.starts_with([':', '{']);
    let has = |key: &&str| tokens(map).any(|token| token.text == *key);
    let is_event = [":process", ":type", ":f"].iter().all(has) && !has(&":valid?");
    (is_logged && is_event).then(|| map.to_owned())
}
