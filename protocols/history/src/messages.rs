//! Finds events in the messages that programs log.

use crate::columns::{Field, is_among};
use crate::log::record::is_level;
use crate::words::{Meaning, Stage, Verb, is_lock_noun};
use std::str::FromStr;
use std::sync::LazyLock;

/// A lock library whose messages need no `--event`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Library {
    ClientGo,
    /// It logs a release after the database has confirmed it.
    ShedLock,
    PythonRedisLock,
}

/// The messages of lock libraries, in the notation of `--event`.
const BUILT_IN: &[(Library, &str)] = &[
    (Library::ClientGo, "acquired=successfully acquired lease {lock}"),
    (Library::ClientGo, "renewed=successfully renewed lease {lock}"),
    (Library::ClientGo, "lost=failed to renew lease {lock}"),
    // With structured logging, the lock is a field.
    (Library::ClientGo, "acquired=successfully acquired lease"),
    (Library::ClientGo, "renewed=successfully renewed lease"),
    (Library::ClientGo, "lost=failed to renew lease"),
    (Library::ShedLock, "acquired=locked '{lock}', lock will be held at most until {lease}"),
    // With `lockAtLeastFor` the lock outlasts the task, but the client has let go.
    (Library::ShedLock, "released=task finished, lock '{lock}'"),
    // It logs a renewal and a release before it sends them.
    (Library::PythonRedisLock, "acquired=acquired Lock('{lock}')"),
    (Library::PythonRedisLock, "holding=refreshing Lock('{lock}')"),
    (Library::PythonRedisLock, "releasing=releasing Lock('{lock}')"),
    // Before version 4.
    (Library::PythonRedisLock, "acquired=got lock for '{lock}'"),
    (Library::PythonRedisLock, "releasing=releasing '{lock}'"),
];

static LIBRARIES: LazyLock<Vec<EventPattern>> =
    LazyLock::new(|| BUILT_IN.iter().filter_map(|(_, pattern)| pattern.parse().ok()).collect());

const PLACEHOLDERS: [Field; 4] = [Field::Lock, Field::Client, Field::Token, Field::Lease];

/// The user's description of an event, written `MEANING=TEXT`.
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
    /// [`Field::Ignore`] has the words after the pattern, if they could belong to the name of the lock.
    pub(crate) fields: Vec<(Field, &'a str)>,
    /// The index of the user's pattern that matched.
    pub(crate) pattern: Option<usize>,
    pub(crate) library: Option<Library>,
}

impl Found<'_> {
    pub(crate) fn word(meaning: Meaning) -> Self {
        Self { meaning, fields: Vec::new(), pattern: None, library: None }
    }

    pub(crate) fn has(&self, field: Field) -> bool {
        self.fields.iter().any(|it| it.0 == field)
    }
}

/// Why a text is not an [`EventPattern`].
#[derive(Debug, thiserror::Error)]
pub enum InvalidEventPattern {
    /// It lacks the `=` or the text.
    #[error("expected MEANING=TEXT, such as `acquired=took {{lock}}`")]
    Syntax,
    /// No meaning has this name.
    #[error("`{0}` is not a meaning; use {names}", names = Meaning::NAMES)]
    UnknownMeaning(String),
    /// A placeholder has no end.
    #[error("a `{{` is not closed")]
    UnclosedPlaceholder,
    /// No placeholder has this name.
    #[error("`{{{0}}}` is not one of {{lock}}, {{client}}, {{token}} and {{lease}}")]
    UnknownPlaceholder(String),
    /// This placeholder directly follows another.
    #[error("put some text before `{{{0}}}`")]
    AdjacentPlaceholder(String),
    /// It would match every line.
    #[error("add the words of the message, as in `acquired=took {{lock}}`")]
    NoWords,
}

impl FromStr for EventPattern {
    type Err = InvalidEventPattern;

    fn from_str(written: &str) -> Result<Self, Self::Err> {
        let parts = written.split_once('=').filter(|(_, text)| !text.trim().is_empty());
        let (name, text) = parts.ok_or(Self::Err::Syntax)?;
        let meaning =
            Meaning::of(name).ok_or_else(|| Self::Err::UnknownMeaning(name.to_owned()))?;
        let text = text.trim().to_ascii_lowercase();
        let mut pieces = text.split('{');
        let start = pieces.next().unwrap_or_default().to_owned();
        let mut rest: Vec<(Field, String)> = Vec::new();
        for piece in pieces {
            let (name, after) = piece.split_once('}').ok_or(Self::Err::UnclosedPlaceholder)?;
            let field = PLACEHOLDERS.into_iter().find(|field| field.name() == name);
            let field = field.ok_or_else(|| Self::Err::UnknownPlaceholder(name.to_owned()))?;
            if rest.last().is_some_and(|(_, between)| between.is_empty()) {
                return Err(Self::Err::AdjacentPlaceholder(name.to_owned()));
            }
            rest.push((field, after.to_owned()));
        }
        if start.is_empty() && rest.iter().all(|(_, after)| after.trim().is_empty()) {
            return Err(Self::Err::NoWords);
        }
        Ok(Self { meaning, start, rest, written: written.to_owned() })
    }
}

fn is_word(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}

/// Returns the length of the word or the quotation at the start of a text. A word also ends where
/// the string that encloses its message does.
fn word_length(text: &str) -> usize {
    let quotation = |sign: char| Some(text.strip_prefix(sign)?.find(sign)? + 2);
    let closes = |at: usize| {
        text[at..].trim_start_matches('\\').starts_with('"') && text[..at].ends_with(is_word)
    };
    let word = || text.char_indices().find(|(at, it)| it.is_whitespace() || closes(*at));
    quotation('"').or_else(|| quotation('\'')).or_else(|| Some(word()?.0)).unwrap_or(text.len())
}

/// Returns the words at the start of a text that could continue a name before it.
fn continuation(text: &str) -> &str {
    let is_part = |word: &&str| {
        word.starts_with(is_word)
            && !word.contains('=')
            && !is_among(&word.to_ascii_lowercase(), "after at by for from in on to until with")
    };
    let text = text.split([',', ';']).next().unwrap_or(text);
    let text = text.trim_start().trim_end_matches(['.', ' ']);
    let length: usize =
        text.split_inclusive(' ').take_while(|it| is_part(&it.trim())).map(str::len).sum();
    text[..length].trim_end()
}

/// Returns the word or the quotation at the start of a text, which could be the name of a lock.
fn next_name(text: &str) -> &str {
    let text = text.trim_start_matches([':', ' ']);
    let text = ["for ", "of ", "on "].iter().find_map(|it| text.strip_prefix(it)).unwrap_or(text);
    text[..word_length(text)].trim_matches([':', ',', ';', '.', '"', '\''])
}

impl EventPattern {
    /// Returns true if its text is the same in every encoding that extends ASCII.
    pub fn is_ascii(&self) -> bool {
        self.written.is_ascii()
    }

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
            None if !lower.contains(&self.start) => return None,
            None => {
                let spans = lower.match_indices(&self.start).map(|(at, it)| (at, at + it.len()));
                let mut spans = spans.filter(|(start, _)| !splits_word(*start));
                spans.find(|(_, end)| !self.rest.is_empty() || !splits_word(*end))?.1
            }
        };
        let mut fields = Vec::new();
        for (field, after) in &self.rest {
            at = lower.len() - lower[at..].trim_start().len();
            let word = &lower[at..at + word_length(&lower[at..])];
            let length = match after.as_str() {
                "" => word.len(),
                // In `{lock}:`, the name may have colons too.
                after => {
                    word.strip_suffix(after).map(str::len).or_else(|| lower[at..].find(after))?
                }
            };
            let value = text[at..at + length].trim_end_matches([':', ',', ';', '.']);
            let value = value.trim_matches(['"', '\'']);
            fields.push((*field, Some(value).filter(|value| !value.is_empty())?));
            at += length + after.len();
            if *field == Field::Lock && after.is_empty() {
                let is_open = word.ends_with(is_word);
                fields.push((Field::Ignore, if is_open { continuation(&text[at..]) } else { "" }));
            }
        }
        if self.rest.iter().all(|it| it.0 != Field::Lock) {
            fields.push((Field::Ignore, next_name(&text[at..])));
        }
        Some(fields)
    }
}

fn first_match<'a>(
    patterns: &[EventPattern],
    text: &'a str,
    is_tried: impl Fn(&EventPattern) -> bool,
) -> Option<Found<'a>> {
    let mut patterns = patterns.iter().enumerate().filter(|(_, it)| is_tried(it)).peekable();
    let lower = patterns.peek().map(|_| text.to_ascii_lowercase())?;
    patterns.find_map(|(index, pattern)| {
        let fields = pattern.find(text, &lower)?;
        Some(Found { meaning: pattern.meaning, fields, pattern: Some(index), library: None })
    })
}

fn of_library(text: &str) -> Option<Found<'_>> {
    let lower = text.to_ascii_lowercase();
    if !lower.contains("lock") && !lower.contains("lease") {
        return None;
    }
    LIBRARIES.iter().zip(BUILT_IN).find_map(|(pattern, (library, _))| {
        let fields = pattern.find(text, &lower)?;
        // Any program can log `Releasing 'x'`.
        let is_own = *library != Library::PythonRedisLock
            || pattern.start.contains("lock")
            || fields[0].1.starts_with("lock:");
        is_own.then_some(Found { fields, library: Some(*library), ..Found::word(pattern.meaning) })
    })
}

fn phrase(text: &str) -> Option<Meaning> {
    /// Longer texts are sentences, and splitting them into words would be wasted.
    const LONGEST_PHRASE: usize = 50;
    (text.len() <= LONGEST_PHRASE).then(|| Meaning::of(text))?
}

/// Interprets the value of `action`: by the user's patterns, as a known word, or as the message of
/// a known library.
pub(crate) fn in_action<'a>(text: &'a str, patterns: &[EventPattern]) -> Option<Found<'a>> {
    let word = || phrase(text).map(Found::word);
    first_match(patterns, text, |_| true).or_else(word).or_else(|| of_library(text))
}

/// Interprets a message, whose `head` is the part before any fields at its end. `has_lock` is true
/// if a field can name the lock.
pub(crate) fn in_message<'a>(
    head: &'a str,
    whole: &'a str,
    has_lock: bool,
    patterns: &[EventPattern],
) -> Option<Found<'a>> {
    let has_tail = head.len() < whole.len();
    let describes_fields =
        |it: &EventPattern| has_tail && it.written.matches(['=', '"']).count() > 1;
    first_match(patterns, whole, describes_fields)
        .or_else(|| first_match(patterns, head, |_| true))
        .or_else(|| of_library(head))
        .or_else(|| last_phrase(head, has_lock).map(Found::word))
        .or_else(|| first_match(patterns, whole, |_| has_tail))
}

/// Reads a message such as `INFO [main] jobs.nightly: Lock acquired`.
fn last_phrase(message: &str, has_lock: bool) -> Option<Meaning> {
    // structlog writes the logger's name after the message.
    let before_logger = message.strip_suffix(']').and_then(|it| it.rsplit_once(" ["));
    let text = before_logger.map_or(message, |it| it.0).trim_end();
    let ends =
        ["\t", " - ", ": ", "] ", " | "].map(|it| text.rfind(it).map_or(0, |at| at + it.len()));
    let mut rest = text[ends.into_iter().max().unwrap_or(0)..].trim_start();
    let meaning = loop {
        match rest.split_once(' ') {
            Some((word, after)) if is_level(word) || word.contains('.') || word.contains("::") => {
                rest = after.trim_start();
            }
            _ => break phrase(rest)?,
        }
    };
    // A word such as `heartbeat` or `released` may be about anything.
    let is_alone = rest.len() == message.len() && meaning.stage != Stage::Unstated;
    let is_about_lock = has_lock || crate::columns::words(rest).iter().any(|it| is_lock_noun(it));
    (is_about_lock || is_alone || meaning.verb == Verb::Nothing).then_some(meaning)
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_built_in_pattern_parses() {
        assert_eq!(super::LIBRARIES.len(), super::BUILT_IN.len());
    }
}
