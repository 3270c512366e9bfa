//! Finds events in the messages that programs log.

use crate::columns::Field;
use crate::words::Meaning;
use std::str::FromStr;
use std::sync::LazyLock;

/// The messages of lock libraries, in the notation of `--event`.
const BUILT_IN: &[&str] = &[
    // client-go's leader election, as plain and as structured logging.
    "acquired=successfully acquired lease\" lock={lock}",
    "renewed=successfully renewed lease\" lock={lock}",
    "lost=failed to renew lease\" lock={lock}",
    "acquired=successfully acquired lease {lock}",
    "renewed=successfully renewed lease {lock}",
    "lost=failed to renew lease {lock}",
    // ShedLock. With `lockAtLeastFor` the lock outlasts the task, but the client has let go.
    "acquired=locked '{lock}', lock will be held at most until {lease}",
    "released=task finished, lock '{lock}'",
    // python-redis-lock, which logs a renewal and a release before it sends them.
    "acquired=acquired Lock('{lock}')",
    "holding=refreshing Lock('{lock}')",
    "releasing=releasing Lock('{lock}')",
];

static LIBRARIES: LazyLock<Vec<EventPattern>> =
    LazyLock::new(|| BUILT_IN.iter().filter_map(|pattern| pattern.parse().ok()).collect());

const PLACEHOLDERS: [Field; 4] = [Field::Lock, Field::Client, Field::Token, Field::Lease];

/// The user's description of an event, written `MEANING=TEXT`.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct EventPattern {
    meaning: Meaning,
    /// The text before the first placeholder. All text is in lower case.
    start: String,
    /// Each placeholder, with the text that follows it.
    rest: Vec<(Field, String)>,
    pub(crate) written: String,
}

/// An event, with the fields that its message gives.
pub(crate) struct Found<'a> {
    pub(crate) meaning: Meaning,
    pub(crate) fields: Vec<(Field, &'a str)>,
    /// The index of the user's pattern that matched.
    pub(crate) pattern: Option<usize>,
}

impl FromStr for EventPattern {
    type Err = String;

    fn from_str(written: &str) -> Result<Self, String> {
        let parts = written.split_once('=').filter(|(_, text)| !text.trim().is_empty());
        let (name, text) = parts.ok_or("expected MEANING=TEXT, such as `acquired=took {lock}`")?;
        let meaning = Meaning::of(name)
            .ok_or_else(|| format!("`{name}` is not a meaning; use {}", Meaning::NAMES))?;
        let text = text.trim().to_ascii_lowercase();
        let mut pieces = text.split('{');
        let start = pieces.next().unwrap_or_default().to_owned();
        let mut rest: Vec<(Field, String)> = Vec::new();
        for piece in pieces {
            let (name, after) = piece.split_once('}').ok_or("a `{` is not closed")?;
            let field = PLACEHOLDERS.into_iter().find(|field| field.name() == name);
            let field = field.ok_or_else(|| {
                format!("`{{{name}}}` is not one of {{lock}}, {{client}}, {{token}} and {{lease}}")
            })?;
            if rest.last().is_some_and(|(_, between)| between.is_empty()) {
                return Err(format!("put some text before `{{{name}}}`"));
            }
            rest.push((field, after.to_owned()));
        }
        if start.is_empty() && rest.iter().all(|(_, after)| after.trim().is_empty()) {
            return Err("add the words of the message, as in `acquired=took {lock}`".to_owned());
        }
        Ok(Self { meaning, start, rest, written: written.to_owned() })
    }
}

fn is_word(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}

impl EventPattern {
    /// Looks for the pattern in a text, of which `lower` is the ASCII lower case.
    fn find<'a>(&self, text: &'a str, lower: &str) -> Option<Vec<(Field, &'a str)>> {
        let splits_word =
            |at: usize| lower[..at].ends_with(is_word) && lower[at..].starts_with(is_word);
        let mut at = match self.rest.first().filter(|_| self.start.is_empty()) {
            // A placeholder at the start is one word.
            Some((_, after)) => {
                let before = &lower[..lower.find(after)?];
                before.trim_end_matches(|sign: char| !sign.is_whitespace()).len()
            }
            None => {
                let spans = lower.match_indices(&self.start).map(|(at, it)| (at, at + it.len()));
                let mut spans = spans.filter(|(start, _)| !splits_word(*start));
                spans.find(|(_, end)| !self.rest.is_empty() || !splits_word(*end))?.1
            }
        };
        let mut fields = Vec::new();
        for (field, after) in &self.rest {
            let length = match after.as_str() {
                "" => lower[at..].find(char::is_whitespace).unwrap_or(lower.len() - at),
                after => lower[at..].find(after)?,
            };
            let value = text[at..at + length].trim_end_matches([':', ',', ';', '.']);
            let value = value.trim_matches(['"', '\'']);
            fields.push((*field, Some(value).filter(|value| !value.is_empty())?));
            at += length + after.len();
        }
        Some(fields)
    }
}

fn first_match<'a>(patterns: &[EventPattern], text: &'a str) -> Option<Found<'a>> {
    let lower = patterns.first().map(|_| text.to_ascii_lowercase())?;
    patterns.iter().enumerate().find_map(|(index, pattern)| {
        let fields = pattern.find(text, &lower)?;
        Some(Found { meaning: pattern.meaning, fields, pattern: Some(index) })
    })
}

/// Interprets a word or a message: by the user's patterns, as a known word, or as the message of a
/// known library.
pub(crate) fn interpret<'a>(text: &'a str, patterns: &[EventPattern]) -> Option<Found<'a>> {
    /// Longer texts are sentences, and splitting them into words would be wasted.
    const LONGEST_PHRASE: usize = 50;
    let word = || {
        let meaning = (text.len() <= LONGEST_PHRASE).then(|| Meaning::of(text))??;
        Some(Found { meaning, fields: Vec::new(), pattern: None })
    };
    let library = || Some(Found { pattern: None, ..first_match(&LIBRARIES, text)? });
    first_match(patterns, text).or_else(word).or_else(library)
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_built_in_pattern_parses() {
        assert_eq!(super::LIBRARIES.len(), super::BUILT_IN.len());
    }
}
