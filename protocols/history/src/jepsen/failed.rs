//! Reads EDN with its failed operations, which [`parse_edn`] drops.
//!
//! Other formats keep them, and the call of a release matters even if it fails. So each failure is
//! passed to the reader as a success without a result, and marked as failed afterwards. To identify
//! it, every event gets its own lines.

use super::tokens::{Token, first_form, tokens};
use crate::edn::parse_edn;
use crate::failures::is_unrelated;
use crate::reading::Reading;
use crate::source::{SourceError, SourceHistory};
use locklab_core::spec::linearizable::OperationOutcome;
use std::collections::BTreeMap;

/// The text for the reader.
#[derive(Default)]
struct Rewritten {
    text: String,
    /// The line of the file for each line of the text.
    lines: Vec<usize>,
    /// The events, by their last lines.
    events: BTreeMap<usize, Event>,
}

struct Event {
    /// If it is a failure, whether its error is unrelated.
    failure: Option<bool>,
    /// The fields of an invocation that the reader does not use.
    unread: Vec<(String, String)>,
}

impl Rewritten {
    fn new(edn: &str) -> Self {
        let mut rewritten = Self { lines: vec![1], ..Self::default() };
        let (mut event, mut depth, mut copied) = (Vec::new(), 0, 0);
        for token in tokens(edn) {
            if depth == 0 && token.text != "{" {
                continue;
            }
            depth += token.nesting();
            event.push(token);
            if depth > 0 {
                continue;
            }
            let inner = &event[1..event.len() - 1];
            let failure = Failure::of(inner);
            for (old, new) in failure.iter().flat_map(|failure| &failure.replacements) {
                rewritten.push(&edn[copied..old.offset]);
                rewritten.text += new;
                copied = old.range().end;
            }
            rewritten.push(&edn[copied..token.range().end]);
            copied = token.range().end;
            let failure = failure.map(|it| it.is_unrelated);
            rewritten
                .events
                .insert(rewritten.lines.len(), Event { failure, unread: unread(inner) });
            rewritten.text.push('\n');
            rewritten.lines.push(rewritten.original(rewritten.lines.len()));
            event.clear();
        }
        rewritten.push(&edn[copied..]);
        rewritten
    }

    fn push(&mut self, text: &str) {
        let line = self.original(self.lines.len());
        self.lines.extend((line + 1..).take(text.matches('\n').count()));
        self.text += text;
    }

    fn original(&self, line: usize) -> usize {
        self.lines[line.clamp(1, self.lines.len()) - 1]
    }
}

/// Returns the keys and values between the braces of a map.
fn entries<'a, 't>(mut rest: &'a [Token<'t>]) -> impl Iterator<Item = (&'t str, &'a [Token<'t>])> {
    std::iter::from_fn(move || {
        let (key, after) = rest.split_first()?;
        let (value, after) = first_form(after);
        rest = after;
        Some((key.text, value))
    })
}

fn get<'a, 't>(map: &'a [Token<'t>], wanted: &str) -> &'a [Token<'t>] {
    entries(map).find(|(key, _)| *key == wanted).map_or(&[], |(_, value)| value)
}

/// Returns the fields of an invocation that could name its lock, with those in its value.
fn unread(event: &[Token<'_>]) -> Vec<(String, String)> {
    if !matches!(get(event, ":type"), [kind] if kind.text == ":invoke") {
        return Vec::new();
    }
    let field = |prefix: &str, key: &str, form: &[Token<'_>]| {
        let words = form.iter().filter(|token| token.nesting() == 0 && token.text != "nil");
        let words = Vec::from_iter(words.map(|token| token.text.trim_matches([':', '"'])));
        (format!("{prefix}{}", key.trim_matches([':', '"'])), words.join(" "))
    };
    let mut fields = Vec::new();
    for (key, form) in entries(event) {
        match (key, form) {
            (":type" | ":f" | ":process" | ":time" | ":index" | ":key" | ":lock", _) => {}
            (":value", [open, inner @ .., _]) if open.text == "{" => {
                fields.extend(entries(inner).map(|(key, form)| field("value.", key, form)));
            }
            _ => fields.push(field("", key, form)),
        }
    }
    fields
}

/// An event with the type `:fail`, or with the type `:ok` and the value `false`.
struct Failure<'a> {
    /// The tokens to replace, in their order.
    replacements: Vec<(Token<'a>, &'static str)>,
    is_unrelated: bool,
}

impl<'a> Failure<'a> {
    /// Takes the tokens between the braces of an event.
    fn of(event: &[Token<'a>]) -> Option<Self> {
        let get = |wanted| get(event, wanted);
        let [kind] = get(":type") else { return None };
        let result = match get(":value") {
            [open, pair @ .., _] if matches!(open.text, "[" | "(") => first_form(pair).1,
            value => value,
        };
        let result = if let [result] = result { Some(*result) } else { None };
        let is_false = result.is_some_and(|result| result.text == "false");
        if !(kind.text == ":fail" || kind.text == ":ok" && is_false) {
            return None;
        }
        let fences = event.windows(2).filter(|pair| matches!(pair[0].text, ":fence" | ":token"));
        let results = fences.map(|pair| pair[1]).chain(result);
        let results = results.filter(|it| it.nesting() == 0 && !it.text.starts_with(['"', '#']));
        let mut replacements: Vec<_> = results.map(|token| (token, "nil")).collect();
        replacements.push((*kind, ":ok"));
        replacements.sort_by_key(|(token, _)| token.offset);
        replacements.dedup_by_key(|(token, _)| token.offset);
        let error = [get(":error"), get(":exception")].concat();
        let error: String = error.iter().map(|it| it.text).filter(|it| *it != "nil").collect();
        Some(Self { replacements, is_unrelated: is_unrelated(&error) })
    }
}

pub(super) fn parse(edn: &str, reading: &mut Reading<'_>) -> Result<SourceHistory, SourceError> {
    let rewritten = Rewritten::new(edn);
    let source = parse_edn(&rewritten.text, &mut |time| reading.times.parse(time));
    let mut source = source.map_err(|error| SourceError {
        line: rewritten.original(error.line),
        message: error.problem.to_string(),
    })?;
    let event_at = |line: usize| rewritten.events.range(line..).next().map(|(_, event)| event);
    for operation in &mut source.operations {
        let unread = event_at(operation.call.line).map_or(&[][..], |event| &event.unread);
        let has_lock = source.locks.get(&operation.lock).is_some_and(|name| !name.is_empty());
        let detail = reading.push_unread(unread, has_lock);
        if let Some(is_unrelated) = operation.end.and_then(|end| event_at(end.line)?.failure) {
            operation.outcome = OperationOutcome::Fail;
            detail.has_unrelated_error = is_unrelated;
        }
        for event in [&mut operation.call].into_iter().chain(&mut operation.end) {
            event.line = rewritten.original(event.line);
        }
    }
    for note in &mut source.notes {
        let Some((before, rest)) = note.split_once("at line ") else { continue };
        let Some((Ok(line), after)) = rest.split_once(',').map(|it| (it.0.parse(), it.1)) else {
            continue;
        };
        *note = format!("{before}at line {},{after}", rewritten.original(line));
    }
    reading.name_locks(source)
}
