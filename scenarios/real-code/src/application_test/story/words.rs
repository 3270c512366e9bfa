//! Reads and shortens the text of messages and output, without knowing the framework that wrote it.

use crate::application_test::traffic::{Effect, effect, request_shape, timeouts};
use crate::campaign::fault::Ticks;
use crate::secrets::test_unmasked;

/// The most characters of a word, such as an identifier, that are shown in full.
const MAX_WORD: usize = 34;

/// The characters that are kept of a long random part of a word.
const KEPT: usize = 8;

/// The starts of replies that deny a request, in lower case.
#[rustfmt::skip]
const DENIALS: [&str; 11] = [
    "(error)", "error ", "update 0", "delete 0", "insert 0 0", "select 0", "row (f)", "ok, rows affected: 0",
    "not_stored", "409 ", "412 ",
];

/// Parts of the names of further Redis commands that only read. A fault's place does not depend on them.
const READS: [&str; 8] = ["range", "mget", "card", "score", "exists", "len", "member", "scan"];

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

fn has_digit(word: &str) -> bool {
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

/// Whether a word is unlikely to occur in two places by chance, as a small number or a time would.
pub(super) fn is_identifier(word: &str) -> bool {
    test_unmasked(word, |word| {
        let is_date = word.as_bytes().get(4) == Some(&b'-') && word.starts_with("20");
        word.len() >= 5
            && word.contains(|it: char| it.is_ascii_digit())
            && word.contains(char::is_alphabetic)
            && !is_date
            && !word.ends_with('Z')
    })
}

/// The text without its values. Two steps of one kind usually come from the same line of a program.
pub(super) fn request_kind(request: &str) -> String {
    let script = request.split_once('“').map(|(_, rest)| rest.chars().take(60).collect());
    let hash = request.split(' ').nth(1).filter(|_| request.to_lowercase().starts_with("evalsha"));
    script.or(hash.map(str::to_owned)).unwrap_or_else(|| request_shape(request))
}

/// Whether a request, or any command of a Redis transaction, can change data.
pub(super) fn is_write(request: &str) -> bool {
    let is_change = |it: &str| {
        let command = it.split(' ').next().unwrap_or_default().to_lowercase();
        let is_read = READS.iter().any(|it| command.contains(it))
            && !command.contains("rem")
            && !command.contains("store");
        effect(it, "") == Effect::Change && !is_read
    };
    match request.strip_prefix("MULTI; ") {
        Some(commands) => commands.trim_end_matches("; EXEC").split("; ").any(is_change),
        None => is_change(request),
    }
}

/// Whether a request adds something each time that it is sent.
pub(super) fn is_cumulative(request: &str) -> bool {
    let commands = ["insert", "rpush", "lpush", "xadd", "incr", "incrby", "hincrby", "post"];
    tokens(request).any(|word| commands.iter().any(|it| word.eq_ignore_ascii_case(it)))
}

pub(super) fn output_kind(line: &str) -> String {
    Vec::from_iter(tokens(line).filter(|it| !has_digit(it)).take(16)).join(" ")
}

/// The table, key or path that a request is about.
pub(super) fn object(request: &str) -> &str {
    let request = request.trim_start_matches("MULTI; ").trim_start_matches("BEGIN; ");
    let is = |word: &str, names: &[&str]| names.iter().any(|it| word.eq_ignore_ascii_case(it));
    let mut words = request.split(' ');
    let name = match words.clone().position(|it| is(it, &["from", "into", "update", "table"])) {
        _ if request.to_lowercase().starts_with("evalsha") => words.nth(3),
        _ if request.to_lowercase().starts_with("eval ") => {
            request.split_once("” ").and_then(|(_, rest)| rest.split(' ').nth(1))
        }
        Some(position) => words.nth(position + 1),
        None => words.nth(1),
    };
    name.unwrap_or_default().trim_matches(['`', '"', ';'])
}

/// Whether a reply says that nothing was found, changed or granted.
pub(super) fn is_denial(request: &str, reply: &str) -> bool {
    // This reply only counts the subscribers.
    if request.split(' ').next().is_some_and(|it| it.eq_ignore_ascii_case("publish")) {
        return false;
    }
    let reply = reply.to_lowercase();
    DENIALS.iter().any(|it| reply.starts_with(it))
        || tokens(&reply).all(|it| ["0", "nil"].contains(&it))
        || tokens(&reply).count() == 1 && reply.starts_with('-')
}

/// Whether a request succeeds only if no other client has been faster.
pub(super) fn is_conditional(request: &str) -> bool {
    let request = request.to_lowercase();
    let command = request.split(' ').next().unwrap_or_default();
    command.contains("pop")
        || command == "setnx"
        || command == "set" && mentions(&request, "nx")
        || ["advisory_lock", "get_lock(", "skip locked"].iter().any(|it| request.contains(it))
}

/// The durations in a request that sets an expiry. Those of other requests may be an age or a wait.
pub(super) fn leases(request: &str) -> Vec<Ticks> {
    let request = request.to_lowercase();
    let is_expiry = ["set ", "eval"].iter().any(|it| request.starts_with(it))
        || ["until", "expir", "lease", "ttl"].iter().any(|it| request.contains(it));
    if is_expiry { timeouts(&request) } else { Vec::new() }
}

pub(super) fn is_trouble(line: &str) -> bool {
    let line = line.to_lowercase();
    TROUBLE.iter().any(|it| line.contains(it))
}

/// Whether a message is encrypted, or in a protocol that is not decoded.
pub(super) fn is_opaque(text: &str) -> bool {
    text.starts_with('(') && text.split(' ').nth(1).is_some_and(|it| it.starts_with("bytes)"))
}

/// A reply without the acknowledgements of a Redis transaction.
pub(super) fn result(reply: &str) -> &str {
    reply.rsplit_once("QUEUED; ").map_or(reply, |(_, result)| result)
}

/// Shortens a text to about `length` characters. It keeps the words that have one of `values`.
pub(super) fn shorten(text: &str, length: usize, values: &[&str]) -> String {
    if is_opaque(text) {
        return format!("{}, not decoded)", text.split(')').next().unwrap_or(text));
    }
    let is_kept = |word: &str| values.iter().any(|it| mentions(word, it));
    let short = |word: &str| match is_kept(word) || word.chars().count() <= MAX_WORD - 3 {
        true => word.to_owned(),
        false => shorten_word(word),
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

/// Cuts the random parts of a word, such as a hash or Base64, and then its middle.
fn shorten_word(word: &str) -> String {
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
    match signs.len() > 2 * MAX_WORD {
        true => String::from_iter(
            signs[..MAX_WORD].iter().chain(&['…']).chain(&signs[signs.len() - MAX_WORD..]),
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
    fn values_are_numbers_identifiers_and_quotations() {
        assert_eq!(values("report-0 is lost, with status b'queued'"), ["report-0", "queued"]);
        assert_eq!(values("mail got 2 requests with body.to = ann"), ["2", "ann"]);
    }
}
