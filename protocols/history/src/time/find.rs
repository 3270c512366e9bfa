//! Finds the timestamp in a line of a log.

use super::date::{Date, TimeOfDay, hour_start, is_compact, words};
use super::zone::{Suffix, split_digits};
use super::{Clock, parse_number};
use std::ops::Range;

/// The longest date, in bytes: `Wednesday, September 30th, 2026 at `.
const LONGEST_DATE: usize = 36;

/// Returns the place of the first timestamp. It includes a date that cannot be parsed, which would
/// otherwise become a part of the client's name.
pub(crate) fn find_timestamp(line: &str) -> Option<Range<usize>> {
    let colons = line.bytes().enumerate().filter(|(_, byte)| *byte == b':');
    let (clock, rest) = colons.filter_map(|(at, _)| hour_start(line, at)).find_map(|start| {
        let (_, rest) = TimeOfDay::split(&line[start..], ':').ok()?;
        // In `21:10:00:20`, `grep -n` wrote the first number.
        let text = &line[start..line.len() - rest.len()];
        let is_shifted = text.split(':').nth(3).is_some_and(|it| it.len() == 2);
        (!is_shifted).then_some((start, rest))
    })?;
    let before = &line[..clock];
    let (start, date) = find_date(before)
        .unwrap_or_else(|| (malformed_date(before).unwrap_or(clock), Date::default()));
    Some(start..line.len() - Suffix::skip(rest, &date).len())
}

/// Returns the place of a time without colons: a number that counts from
/// 1970, or `20260105T100000Z`.
pub(crate) fn find_number(line: &str) -> Option<Range<usize>> {
    /// The bytes that a prefix before such a time may have.
    const WITHIN: usize = 200;
    let is_separator = |byte: &u8| matches!(byte, b' ' | b'\t' | b'[' | b']' | b':' | b'|');
    let bytes = line.as_bytes();
    let is_start = |at: &usize| {
        matches!(bytes[*at], b'1' | b'2') && (*at == 0 || is_separator(&bytes[*at - 1]))
    };
    (0..bytes.len().min(WITHIN)).filter(is_start).find_map(|start| {
        let length = bytes[start..].iter().position(is_separator).unwrap_or(bytes.len() - start);
        let word = Some(&line[start..start + length]).filter(|word| word.len() >= 10)?;
        let is_time = is_compact(word) || parse_number(word).is_some_and(Clock::is_any_date);
        is_time.then_some(start..start + length)
    })
}

fn starts_word(text: &str, at: usize) -> bool {
    text[..at]
        .chars()
        .next_back()
        .is_none_or(|it| it.is_whitespace() || "[]()|:<>\"'=,;".contains(it))
}

/// Returns the longest date at the end of a text, and its start.
fn find_date(text: &str) -> Option<(usize, Date<'_>)> {
    // Most dates are ISO 8601's, and no more is needed to find them.
    let iso = text.len().checked_sub("2026-01-05T".len()).filter(|at| {
        matches!(text.as_bytes()[*at..], [b'2', b'0', _, _, b'-', _, _, b'-', _, _, b'T' | b' '])
            && starts_word(text, *at)
    });
    if let Some(start) = iso {
        return Some((start, Date::default()));
    }
    let from = text.floor_char_boundary(text.len().saturating_sub(LONGEST_DATE));
    let starts = words(&text[from..]).map(|(at, word)| (from + at, word));
    starts.filter(|(at, _)| starts_word(text, *at)).find_map(|(start, first)| {
        // A client can have a name such as `sun`, `t` or `7`.
        if first.starts_with(char::is_lowercase) && first.parse::<chrono::Month>().is_err() {
            return None;
        }
        let date = Date::split(&text[start..]).filter(Date::has_layout)?;
        let written = text[start..].trim_end_matches(|it: char| !it.is_ascii_alphanumeric());
        let is_one_word = !written.contains([' ', '\t']);
        let has_two_digits = |at: usize| date.words[at].len() == 2;
        let fits = match date.shape() {
            b"" => false,
            b"8" => date.words[0].starts_with("20") && first == date.words[0],
            b"nn" => is_one_word && has_two_digits(0) && has_two_digits(1),
            b"nMn" => is_one_word || has_two_digits(0) && has_two_digits(2),
            shape if shape.contains(&b'M') => true,
            _ => is_one_word || !first.starts_with(|it: char| it.is_ascii_digit()),
        };
        (fits && !written.contains([':', '|', ']'])).then_some((start, date))
    })
}

/// Returns the start of something that looks like a date: a word with a year, or syslog's month and
/// day in another language.
fn malformed_date(text: &str) -> Option<usize> {
    let is_year = |word: &str| word.len() == 4 && word.starts_with("20");
    let year = words(text).find(|(at, word)| {
        let is_before_month = text[at + word.len()..].get(1..).map(split_digits);
        is_year(word)
            && (starts_word(text, *at) || is_before_month.is_some_and(|it| it.0.len() == 2))
            || is_year(word) && text[..*at].ends_with(['/', '.'])
    });
    let day = || {
        let day = text.strip_suffix(' ')?;
        let (month, day) = day.split_at_checked(day.len().checked_sub(3)?)?;
        day.strip_prefix(' ')?.trim_start().parse::<u8>().ok().filter(|day| *day <= 31)?;
        let (start, name) = words(month).last()?;
        (name.chars().all(char::is_alphabetic) && name.chars().count() <= 5).then_some(start)
    };
    let start = year.map(|(at, _)| at).or_else(day)?;
    Some(
        text[..start].trim_end_matches(|it: char| !it.is_whitespace() && !"[|:".contains(it)).len(),
    )
}
