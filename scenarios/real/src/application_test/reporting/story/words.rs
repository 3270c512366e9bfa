//! Reads and shortens the text of messages and output, without knowing the framework that wrote it.

use crate::secrets::test_unmasked;
use crate::virtual_time::wire::is_undecoded;

/// The most characters of a word, such as an identifier, that are shown in full.
const MAX_WORD: usize = 34;

/// The characters that are kept of a long random part of a word.
const KEPT: usize = 8;

/// What programs say, in lower case, when something has gone wrong.
const TROUBLE: [&str; 10] = [
    "error",
    "exception",
    "fail",
    "lost",
    "could not",
    "cannot",
    "missing",
    "expire",
    "lock",
    "fatal",
];

pub(super) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let all = text.split(|it: char| !it.is_alphanumeric() && !"_-.".contains(it));
    all.map(|it| it.trim_matches(['.', '-'])).filter(|it| !it.is_empty())
}

pub(super) fn has_digit(word: &str) -> bool {
    test_unmasked(word, |word| word.contains(|it: char| it.is_ascii_digit()))
}

pub(super) fn mentions(text: &str, value: &str) -> bool {
    text.contains(value) && tokens(text).any(|it| it == value)
}

/// The words of a check's message that may identify a job.
pub(super) fn values(reason: &str) -> Vec<&str> {
    let quoted = Vec::from_iter(reason.split(['`', '\'', '"']).skip(1).step_by(2));
    let assigned = reason.split_once(" = ").map_or("", |(_, value)| value);
    let is_value = |word: &&str| {
        has_digit(word) || mentions(assigned, word) || quoted.iter().any(|it| mentions(it, word))
    };
    let (mut values, other): (Vec<_>, _) =
        tokens(reason).filter(is_value).partition(|it| has_digit(it));
    values.extend(other);
    values
}

/// A check's message without the ids that a `later` one no longer has, if it still has others. Those
/// jobs were only in progress.
pub(super) fn lasting(reason: &str, later: &str) -> String {
    let (kept, finished): (Vec<_>, Vec<_>) =
        tokens(reason).filter(|it| is_identifier(it)).partition(|it| mentions(later, it));
    let finished = finished.into_iter().filter(|_| !kept.is_empty());
    finished.fold(reason.to_owned(), |text, id| text.replace(id, ""))
}

/// The words of a check's message that may be the id of a job, best first. A number that is not
/// quoted or assigned may be a count, so it comes with the word before it, which its message must have too.
pub(super) fn ids(reason: &str) -> Vec<(&str, &str)> {
    let assigned = reason.split_once(" = ").map(|it| it.1);
    let stated = assigned.into_iter().chain(reason.split(['`', '\'', '"']).skip(1).step_by(2));
    let is_number = |word: &str| word.bytes().all(|it| it.is_ascii_digit());
    let stated = stated.filter_map(|it| tokens(it).find(|it| is_number(it)));
    let all = Vec::from_iter(tokens(reason));
    let labelled = all.windows(2).filter(|it| it[0].len() > 3 && is_number(it[1]));
    let certain = all.iter().copied().filter(|it| is_identifier(it)).chain(stated);
    certain.map(|it| (it, "")).chain(labelled.map(|it| (it[1], it[0]))).collect()
}

/// Whether a word is unlikely to occur in two places by chance, as a small number or a time would.
pub(super) fn is_identifier(word: &str) -> bool {
    test_unmasked(word, |word| {
        let is_date = word.as_bytes().get(4) == Some(&b'-') && word.starts_with("20");
        // Such as the ID of an entry in a Redis stream.
        let is_compound = word.len() >= 12 && word.contains('-');
        word.len() >= 5
            && word.contains(|it: char| it.is_ascii_digit())
            && (word.contains(char::is_alphabetic) || is_compound)
            && !is_date
            && !word.ends_with('Z')
    })
}

pub(super) fn output_kind(line: &str) -> String {
    Vec::from_iter(tokens(line).filter(|it| !has_digit(it)).take(16)).join(" ")
}

pub(super) fn is_trouble(line: &str) -> bool {
    let line = line.to_lowercase();
    TROUBLE.iter().any(|it| line.contains(it))
}

/// Shortens a text to about `length` characters. It keeps the words that have one of `values`.
pub(super) fn shorten(text: &str, length: usize, values: &[&str]) -> String {
    if is_undecoded(text) {
        return format!("{}, not decoded)", text.split(')').next().unwrap_or(text));
    }
    let is_kept = |word: &str| values.iter().any(|it| mentions(word, it));
    let short = |word: &str| match is_kept(word) || word.chars().count() <= MAX_WORD - 3 {
        true => word.to_owned(),
        false => shorten_word(word, if word.contains("\\x") { 0 } else { length / 3 }),
    };
    let words = Vec::from_iter(text.split_whitespace().map(short));
    if words.iter().map(|it| it.chars().count() + 1).sum::<usize>() <= length + KEPT {
        return words.join(" ");
    }
    // The end of a request often has its expiry or its condition.
    let fitting = |words: &mut dyn Iterator<Item = &String>, mut room: usize| {
        let fits = |word: &&String| {
            room.checked_sub(word.chars().count() + 1).map(|it| room = it).is_some()
        };
        words.take_while(fits).count()
    };
    let head = fitting(&mut words.iter(), length * 2 / 3).max(1);
    let tail = words.len() - fitting(&mut words.iter().rev(), length / 3);
    let value = (head..tail).find(|at| is_kept(&words[*at]));
    let is_shown = |at: usize| at < head || at >= tail || Some(at) == value;
    let mut shown = Vec::from_iter(
        words.iter().enumerate().map(|(at, word)| if is_shown(at) { word } else { "..." }),
    );
    shown.dedup_by(|a, b| *a == "..." && a == b);
    shown.join(" ")
}

/// Cuts the random parts of a word, such as a hash or Base64, and then all but its ends.
fn shorten_word(word: &str, ends: usize) -> String {
    let ends = ends.max(MAX_WORD);
    let is_inner = |it: char| it.is_alphanumeric() || "-+=".contains(it);
    let cut = |part: &str| {
        let (run, separator) = part.split_at(part.trim_end_matches(|it| !is_inner(it)).len());
        match run.char_indices().nth(KEPT).filter(|_| run.len() > 20 && has_digit(run)) {
            Some((end, _)) => format!("{}…{separator}", &run[..end]),
            None => part.to_owned(),
        }
    };
    let signs = Vec::from_iter(
        String::from_iter(word.split_inclusive(|it| !is_inner(it)).map(cut)).chars(),
    );
    match signs.len() > 2 * ends {
        true => String::from_iter(
            signs[..ends].iter().chain(&['…']).chain(&signs[signs.len() - ends..]),
        ),
        false => String::from_iter(signs),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_text_keeps_the_values_of_the_check() {
        let filler = "word ".repeat(40);
        let text = format!("PUT {filler}order-7 {filler}PX 2000");
        let short = shorten(&text, 40, &["order-7"]);
        assert!(short.starts_with("PUT word") && short.ends_with("PX 2000"), "{short}");
        assert!(short.contains("... order-7 ...") && short.len() < 70, "{short}");
        assert_eq!(shorten("DEL é:414595f89eb54d339bb7ab07cf4c5128", 40, &[]), "DEL é:414595f8…");
        assert_eq!(shorten("(389 bytes) KX>cT", 40, &[]), "(389 bytes, not decoded)");
    }

    #[test]
    fn the_id_of_a_stream_entry_is_an_identifier_but_a_time_is_not() {
        let words = ["1800000000024-1", "order-7", "1800000000024", "2027-01-15T08", "10-20"];
        assert_eq!(words.map(is_identifier), [true, true, false, false, false]);
    }

    #[test]
    fn values_are_numbers_identifiers_and_quotations() {
        assert_eq!(values("report-0 is lost, with status b'queued'"), ["report-0", "queued"]);
        assert_eq!(values("mail got 2 requests with body.to = ann"), ["2", "ann"]);
    }
}
