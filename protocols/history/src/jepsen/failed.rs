//! Reads EDN with its failed operations, which [`parse_edn`] drops.
//!
//! Other formats keep them, and the call of a release matters even if it fails. So each failure is
//! passed to the reader as a success without a result, and marked as failed afterwards. To identify
//! it, every event gets its own lines.

use super::tokens::{Token, first_form, tokens};
use crate::failures::is_unrelated;
use crate::reading::Reading;
use locklab_core::spec::linearizable::{OperationOutcome, SourceError, SourceHistory, parse_edn};
use std::collections::BTreeMap;

/// The text for the reader.
#[derive(Default)]
struct Rewritten {
    text: String,
    /// The line of the file for each line of the text.
    lines: Vec<usize>,
    /// By the last line of each event: if it is a failure, whether its error is unrelated.
    events: BTreeMap<usize, Option<bool>>,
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
            let failure = Failure::of(&event[1..event.len() - 1]);
            for (old, new) in failure.iter().flat_map(|failure| &failure.replacements) {
                rewritten.push(&edn[copied..old.offset]);
                rewritten.text += new;
                copied = old.range().end;
            }
            rewritten.push(&edn[copied..token.range().end]);
            copied = token.range().end;
            rewritten.events.insert(rewritten.lines.len(), failure.map(|it| it.is_unrelated));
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

/// An event with the type `:fail`, or with the type `:ok` and the value `false`.
struct Failure<'a> {
    /// The tokens to replace, in their order.
    replacements: Vec<(Token<'a>, &'static str)>,
    is_unrelated: bool,
}

impl<'a> Failure<'a> {
    /// Takes the tokens between the braces of an event.
    fn of(event: &[Token<'a>]) -> Option<Self> {
        let get = |wanted: &str| {
            let mut rest = event;
            while let [key, after @ ..] = rest {
                let (value, after) = first_form(after);
                if key.text == wanted {
                    return value;
                }
                rest = after;
            }
            rest
        };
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
    for (index, operation) in source.operations.iter_mut().enumerate() {
        let event = operation.end.and_then(|end| rewritten.events.range(end.line..).next());
        if let Some((_, Some(is_unrelated))) = event {
            operation.outcome = OperationOutcome::Fail;
            reading.unrelated_failures.extend(is_unrelated.then_some(index));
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
    Ok(source)
}
