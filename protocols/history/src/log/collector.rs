//! Strips what collectors write before a record: the name of the writer and the time of receipt.
//!
//! Libraries do not log who they are. The client is what `kubectl logs --prefix`, `docker compose
//! logs`, `stern` or `grep -H` writes before the record, or what syslog, `logcli` or `aws logs tail`
//! writes after its timestamp.

use super::record::{self, Record, is_level};
use crate::time::{LineTimes, find_number, find_timestamp};
use std::borrow::Cow;

/// Text with more words is a message, and the timestamp after it is a part of that message.
const LONGEST_NAME: usize = 4;

/// The number of records that can enclose one another.
const DEEPEST: u8 = 6;

/// What the text or the envelope around a record says about it.
#[derive(Clone, Default)]
pub(crate) struct Origin<'a> {
    /// Empty if nothing names the client.
    pub(crate) client: Cow<'a, str>,
    /// True if a field states the client, so that the record cannot refine its name.
    pub(crate) is_client_stated: bool,
    pub(crate) lock: Option<&'a str>,
    pub(crate) times: LineTimes<'a>,
    /// The number of enclosing prefixes and envelopes.
    pub(crate) depth: u8,
    /// True if the record's fields are those at the end of its message.
    pub(crate) is_tail: bool,
}

impl<'a> Origin<'a> {
    /// Adds a part to the client's name.
    pub(crate) fn add_name(&mut self, name: Cow<'a, str>) {
        match () {
            () if name.is_empty() || self.is_client_stated => {}
            () if self.client.is_empty() => self.client = name,
            () => self.client = format!("{} {name}", self.client).into(),
        }
    }
}

/// A record, without its prefix.
pub(crate) struct Line<'a> {
    pub(crate) origin: Origin<'a>,
    pub(crate) record: Record<'a>,
}

/// What ends a prefix.
enum Start<'a> {
    Record(Record<'a>),
    /// A timestamp, and the text after it.
    Time(&'a str, &'a str),
}

impl<'a> Line<'a> {
    pub(crate) fn parse(text: &'a str, mut origin: Origin<'a>) -> Self {
        match split(text) {
            Some((name, start)) => {
                origin.add_name(name);
                Self::at(start, origin)
            }
            None => Self { origin, record: Record::Text(text) },
        }
    }

    /// Returns `None` if the message of a record is only a message, and not the line of a log.
    pub(crate) fn within(message: &'a str, origin: impl FnOnce() -> Origin<'a>) -> Option<Self> {
        let (name, start) = split(message)?;
        let mut origin = origin();
        // Any sentence can have a timestamp or pairs, so a name must be one that a collector gives.
        let is_stream = origin.client.is_empty() && name.contains(['/', '-', '_']);
        let is_service = message.split_once('|').is_some_and(|(before, _)| before.trim() == name);
        let is_named = !name.contains(' ') && (is_stream || is_service);
        let is_line = match &start {
            Start::Record(Record::Fields(fields)) => {
                message.ends_with('}') || record::has_message(fields)
            }
            Start::Record(_) => true,
            Start::Time(_, rest) => !rest.is_empty(),
        };
        if !is_line || !(name.is_empty() || is_named) || origin.depth >= DEEPEST {
            return None;
        }
        origin.add_name(name);
        Some(Self::at(start, origin))
    }

    fn at(start: Start<'a>, mut origin: Origin<'a>) -> Self {
        origin.depth += 1;
        let (time, rest) = match start {
            Start::Record(record) => return Self { origin, record },
            Start::Time(time, rest) => (time, rest),
        };
        origin.times = origin.times.with(Some(time));
        let rest = rest.trim_start_matches([']', ':']).trim_start();
        let is_named = !origin.client.is_empty();
        let stream = ["stdout F ", "stderr F ", "stdout P ", "stderr P "];
        let rest = stream.iter().find_map(|it| rest.strip_prefix(it)).unwrap_or(rest);
        let (sender, rest) =
            labels(rest).or_else(|| sender(time, rest, is_named)).unwrap_or(("".into(), rest));
        origin.add_name(sender);
        Self { origin, record: Record::Text(rest) }
    }
}

/// Splits a line into the name in its prefix and the start of its record.
fn split(text: &str) -> Option<(Cow<'_, str>, Start<'_>)> {
    let mut time = None;
    let fields = record::start_of_fields(text);
    // A timestamp after the start of the fields is the value of one.
    if let Some(at) = fields {
        let before = &text[..at];
        time = find_timestamp(before).or_else(|| find_number(before));
        if time.is_none()
            && let Some(name) = name_in(before)
            && let Some(record) = Record::parse(&text[at..])
        {
            return Some((name, Start::Record(record)));
        }
    }
    let named = |time: std::ops::Range<usize>| {
        let name = name_in(&text[..time.start])?;
        let (prefix, rest) = (&text[..time.start], &text[time.end..]);
        let sender =
            prefix.ends_with(">1 ").then(|| structured_sender(rest.trim_start())).flatten();
        Some(match sender {
            Some((sender, rest)) => (sender.into(), Start::Time(&text[time], rest)),
            None => (name, Start::Time(&text[time], rest)),
        })
    };
    time.or_else(|| find_timestamp(text)).and_then(named).or_else(|| named(find_number(text)?))
}

fn is_padding(sign: char) -> bool {
    sign.is_whitespace() || matches!(sign, '[' | ']' | '|' | ':' | ',' | '"')
}

/// Returns the name in a prefix, or `None` if it is too long for one. The name ends where the
/// record's level, thread or first key begins, and excludes the number from `grep -n`.
fn name_in(prefix: &str) -> Option<Cow<'_, str>> {
    // syslog's priority.
    let prefix = prefix.rsplit_once('<').filter(|it| it.1.contains('>')).map_or(prefix, |it| it.0);
    let (mut name, mut rest, mut count) = (Cow::Borrowed(""), prefix, 0);
    while let Some(start) = rest.find(|sign| !is_padding(sign)) {
        let (gap, text) = rest.split_at(start);
        let (word, after) = text.split_at(text.find(is_padding).unwrap_or(text.len()));
        let is_last = after.chars().all(is_padding);
        // Ruby's logger writes `I, [`.
        let is_level = is_level(word) && (is_last || !word.contains(char::is_lowercase))
            || after == ", [" && ["D", "I", "W", "E", "F"].contains(&word)
            || word.starts_with("level=");
        let is_thread = gap.len() > 1 && gap.ends_with('[') && rest.len() < prefix.len();
        if is_thread || word.ends_with('=') || is_level && !name.is_empty() {
            break;
        }
        let is_line_number = gap == ":"
            && after.starts_with(':')
            && !after.starts_with(": ")
            && word.parse::<u64>().is_ok();
        match () {
            () if is_level || is_line_number => {}
            () if name.is_empty() => name = word.into(),
            () => name = [&name, gap, word].concat().into(),
        }
        count += usize::from(gap.contains(' '));
        rest = after;
    }
    (count < LONGEST_NAME).then_some(name)
}

/// Splits off the labels that Loki's `logcli` writes, such as `{pod="a", stream="stderr"}`.
fn labels(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let (labels, rest) = text.strip_prefix('{')?.split_once("\"}")?;
    let pairs = labels.split("\", ").map(|label| label.split_once("=\""));
    let pairs: Vec<(&str, &str)> = pairs.collect::<Option<_>>()?;
    let is_name = |key: &str| key != "stream" && key != "severity" && !key.ends_with("level");
    let names = Vec::from_iter(pairs.iter().filter(|it| is_name(it.0)).map(|it| it.1));
    (!labels.starts_with('"')).then(|| (names.join("/").into(), rest.trim_start()))
}

/// Splits off syslog's `host program[pid]: `, Heroku's `app[web.1]: ` or Swarm's `task | `.
fn sender<'a>(time: &str, text: &'a str, is_named: bool) -> Option<(Cow<'a, str>, &'a str)> {
    let is_name = |word: &str| word.starts_with(char::is_alphanumeric) && !is_level(word);
    let (host, rest) = text.split_once(' ').filter(|(host, _)| is_name(host))?;
    if let Some(dyno) = host.strip_suffix(':').filter(|it| it.starts_with("app[")) {
        return Some((dyno.into(), rest));
    }
    if let Some(message) = rest.trim_start().strip_prefix("| ").filter(|_| !is_named) {
        return Some((host.into(), message));
    }
    let (program, message) = rest.split_once(' ')?;
    let program = program.strip_suffix(':').filter(|it| is_name(it))?;
    // Without a process id, only the form of the timestamp shows that the words are syslog's.
    let is_traditional = time.starts_with(char::is_uppercase) && time.get(3..4) == Some(" ");
    let is_precise = time.contains('T') && time.rsplit(['+', '-']).next()?.len() == "00:00".len();
    let is_syslog = program.ends_with(']')
        || !program.contains('.') && (is_traditional || is_precise && !is_named);
    is_syslog.then(|| (text[..host.len() + 1 + program.len()].into(), message))
}

/// Splits off the `host program pid id data ` of RFC 5424.
fn structured_sender(text: &str) -> Option<(String, &str)> {
    let [host, program, process, _, data] = Vec::from_iter(text.splitn(5, ' '))[..] else {
        return None;
    };
    let message = data.strip_prefix("- ").or_else(|| Some(data.split_once("] ")?.1))?;
    Some((format!("{host} {program}[{process}]"), message))
}
