//! What the workers' messages reveal: their kinds, their effects, and the timeouts in them.

pub(super) use crate::campaign::effect::{Effect, effect};

use super::amqp::silence_limit;
use super::case::{MAX_SIZE, SECOND};
use crate::campaign::effect::amqp;
use crate::campaign::fault::Ticks;
use locklab_protocols::time::Time;
use locklab_virtual_time::ConnectionId;

/// The number of words that make up the shape of a request, and of a reply.
const SHAPE_WORDS: (usize, usize) = (6, 3);

/// One write between a worker and a node to which it has connected.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) connection: ConnectionId,
    pub(super) worker: usize,
    pub(super) peer: usize,
    pub(super) is_request: bool,
    pub(super) sent: Time,
    pub(super) text: String,
    /// The text without its values. That of a reply includes its request's.
    pub(super) shape: String,
    pub(super) effect: Effect,
    /// How often the worker had read its wall clock when the message arrived.
    pub(super) clock_reads: u64,
}

impl Message {
    /// Whether it is the last message of an exchange: a reply, or a request that gets none.
    pub(super) fn is_conclusion(&self) -> bool {
        !self.is_request || self.effect == Effect::Change && amqp::is_unanswered(&self.text)
    }
}

/// Whether a word is random Base64, whose punctuation would split it into what looks like names.
fn is_token(word: &str) -> bool {
    let capitals = word.matches(|it: char| it.is_ascii_uppercase() || it.is_ascii_digit()).count();
    word.len() >= 16
        && word.chars().all(|it| it.is_ascii_alphanumeric() || "+/-_=".contains(it))
        && (word.ends_with('=')
            || capitals * 3 > word.len() && word.contains(|it: char| it.is_ascii_lowercase()))
}

/// The first words of a text. Those that look like data become `#`.
fn outline(text: &str, words: usize) -> String {
    let text = Vec::from_iter(
        text.split(' ').take(4 * words).map(|it| if is_token(it) { "0" } else { it }),
    )
    .join(" ");
    let all = text.split(|it: char| !it.is_alphanumeric() && it != '_').filter(|it| !it.is_empty());
    let is_data = |word: &str| word.len() > 20 || word.contains(|it: char| it.is_ascii_digit());
    let is_data = |word: &str| crate::secrets::test_unmasked(word, is_data);
    let mut all = Vec::from_iter(all.map(|word| if is_data(word) { "#" } else { word }));
    all.dedup();
    all[..all.len().min(words)].join(" ")
}

pub(super) fn request_shape(text: &str) -> String {
    outline(text, SHAPE_WORDS.0)
}

pub(super) fn reply_shape(request: &str, text: &str) -> String {
    if amqp::effect(request, text).is_some() {
        return format!("=> {}", request_shape(text));
    }
    // A final zero usually means that nothing was changed or granted.
    let zero = if text == "0" || text.ends_with(" 0") { " 0" } else { "" };
    format!("{} => {}{zero}", request_shape(request), outline(text, SHAPE_WORDS.1))
}

/// The durations in a request that may be leases or timeouts.
pub(super) fn timeouts(text: &str) -> Vec<Ticks> {
    let text = text.to_lowercase();
    let is_separator = |it: char| !it.is_ascii_alphanumeric() && !"._:-".contains(it);
    let words = text.split(is_separator).map(|it| it.trim_matches(':')).filter(|it| !it.is_empty());
    let words = Vec::from_iter(words);
    let word = |at: Option<usize>| at.and_then(|at| words.get(at)).copied().unwrap_or_default();
    let is_script = word(Some(0)).starts_with("eval") || word(Some(0)) == "fcall";
    // These are the commands of etcd and memcached.
    let counts_seconds = text.contains("lease/")
        || ["add", "cas", "set", "touch"].contains(&word(Some(0))) && text.contains(" ttl=");
    let mut found = Vec::from_iter(silence_limit(&text).map(f64::from));
    for (at, own) in words.iter().enumerate() {
        let (number, suffix) =
            own.split_at(own.find(|it: char| it.is_alphabetic()).unwrap_or(own.len()));
        let Ok(number) = number.parse::<f64>() else { continue };
        let (before, command) = (word(at.checked_sub(1)), word(at.checked_sub(2)));
        let is_named = ["ttl", "timeout", "lease", "expir"].iter().any(|it| before.contains(it));
        let scale = match (
            unit(suffix).or(unit(word(Some(at + 1))).filter(|_| suffix.is_empty())),
            before,
            command,
        ) {
            (Some(scale), ..) => scale,
            _ if !suffix.is_empty() => continue,
            (_, "px", _) | (_, _, "pexpire" | "psetex") => 1.0,
            (_, "ex" | "secs", _) | (_, _, "expire" | "setex") => 1000.0,
            _ if is_named && counts_seconds => 1000.0,
            _ if (is_named || is_script) && number >= 500.0 && number % 100.0 == 0.0 => 1.0,
            _ if is_named => 1000.0,
            _ => continue,
        };
        found.push(number * scale);
    }
    // A row that is locked until some time usually also records when it was locked.
    let times = Vec::from_iter(words.iter().filter_map(|it| time_of_day(it)));
    found.extend(times.windows(2).map(|pair| ((pair[0] - pair[1]).abs() / 100.0).round() * 100.0));
    let range = f64::from(SECOND / 10)..=f64::from(MAX_SIZE / 24);
    found.into_iter().filter(|it| range.contains(it)).map(|it| it as Ticks).collect()
}

/// In milliseconds.
fn unit(word: &str) -> Option<f64> {
    match word {
        "ms" | "millisecond" | "milliseconds" => Some(1.0),
        "s" | "sec" | "second" | "seconds" => Some(1000.0),
        "m" | "min" | "minute" | "minutes" => Some(60_000.0),
        _ => None,
    }
}

/// The milliseconds since midnight in a word such as `08:00:02.5` or `2027-01-15t08:00:02z`.
fn time_of_day(word: &str) -> Option<f64> {
    let mut parts =
        word.rsplit('t').next()?.trim_end_matches('z').split(':').map(str::parse::<f64>);
    let mut next = || parts.next()?.ok();
    Some(((next()? * 60.0 + next()?) * 60.0 + next()?) * 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_timeouts_in_commands_statements_and_json() {
        assert_eq!(timeouts("SET job 4f2a NX PX 2000"), [2000]);
        assert_eq!(timeouts("EXPIRE job 30"), [30_000]);
        assert_eq!(timeouts("EVALSHA 12ab 1 job 7 15000"), [15_000]);
        assert_eq!(timeouts("UPDATE l SET until = now() + interval '5 minutes'"), [300_000]);
        assert_eq!(timeouts(r#"PUT /v1/session/create {"TTL":"10s"}"#), [10_000]);
        assert_eq!(timeouts("(2027-01-15 08:00:31.5+00, 2027-01-15 08:00:01.5+00)"), [30_000]);
        assert_eq!(timeouts("Lease/LeaseGrant {TTL: 600}"), [600_000]);
        assert_eq!(timeouts("add job x ttl=600"), [600_000]);
        assert!(timeouts("INSERT INTO payments VALUES (2000)").is_empty());
    }

    #[test]
    fn a_random_token_is_not_a_part_of_a_shape() {
        assert_eq!(
            request_shape("set invoices 4BJ6T+cKNj/VrkbvdSe7Mg== ex 30"),
            "set invoices # ex #"
        );
        assert_eq!(request_shape("Lease/LeaseKeepAlive {}"), "Lease LeaseKeepAlive");
    }

    #[test]
    fn only_a_write_that_may_have_succeeded_is_a_change() {
        assert_eq!(effect("CLIENT SETINFO LIB-VER 5", "OK"), Effect::Chatter);
        let others = ["encryption request", "-- ping", "KV/Range {}"].map(|it| effect(it, ""));
        assert_eq!(others, [Effect::Chatter, Effect::Chatter, Effect::Read]);
        assert_eq!(
            effect("SELECT count(*) FROM jobs FOR UPDATE", "row (0); SELECT 1"),
            Effect::Read
        );
        assert_eq!(effect("UPDATE jobs SET done = true", "UPDATE 0"), Effect::Read);
        assert_eq!(effect("INSERT INTO job VALUES (1)", "ERROR 42P01 no such table"), Effect::Read);
        assert_eq!(effect("BEGIN; UPDATE jobs SET done = true", "BEGIN; UPDATE 1"), Effect::Change);
        assert_eq!(
            ["(nil)", "[jobs, 7]"].map(|it| effect("BRPOP jobs 1", it)),
            [Effect::Read, Effect::Change]
        );
        assert_eq!(effect("SELECT run_job()", "row (t); SELECT 1"), Effect::Change);
        assert_eq!(effect("(57 bytes) /locks", "(20 bytes)"), Effect::Change);
    }
}
