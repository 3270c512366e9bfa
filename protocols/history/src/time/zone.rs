//! What follows a time of day: the half of the day, the time zone, and `ctime`'s year.

use super::date::Date;
use chrono::format::{Parsed, StrftimeItems, parse};

/// The abbreviations that have only one common meaning, with their offsets in hours.
const ZONES: [(i32, &[&str]); 11] = [
    (0, &["Z", "UTC", "GMT", "UT", "WET"]),
    (1, &["CET", "WEST"]),
    (2, &["CEST", "EET"]),
    (3, &["EEST", "MSK"]),
    (9, &["JST", "KST"]),
    (10, &["AEST"]),
    (11, &["AEDT"]),
    (-4, &["EDT"]),
    (-5, &["EST"]),
    (-7, &["PDT"]),
    (-8, &["PST"]),
];

/// Words that look like the abbreviation of a zone, but begin a message.
const NOT_ZONES: &str = "ABORT ALERT AUDIT COUNT CRIT EVENT EXIT GET GOT GRANT HINT HOST INIT INPUT \
    LAST LIST LOST MQTT NET NEXT NOT OUT PORT POST PUT RESET REST ROOT SENT SET START STAT TEST WAIT";

/// The first parts of names such as `America/Chicago`.
const AREAS: &str = "Africa America Asia Atlantic Australia Canada Etc Europe Indian Pacific US";

pub(super) fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Returns true for a word of a log line that can name a zone. Nearly all abbreviations end in `T`.
fn is_zone_name(word: &str) -> bool {
    let is_in = |word: &str, list: &str| list.split_ascii_whitespace().any(|it| it == word);
    match word.split_once('/') {
        Some((area, _)) => is_in(area, AREAS),
        None if word.ends_with('T') => {
            (3..=5).contains(&word.len())
                && word.bytes().all(|it| it.is_ascii_uppercase())
                && !is_in(word, NOT_ZONES)
                || word == "ChST"
        }
        None => matches!(word, "WIB" | "WITA" | "MEZ" | "MESZ" | "MSD"),
    }
}

#[derive(Default)]
pub(super) struct Suffix<'a> {
    pub(super) is_afternoon: Option<bool>,
    /// Seconds east of UTC.
    pub(super) offset: Option<i32>,
    /// The name of a zone that has no offset in [`ZONES`].
    pub(super) zone: Option<&'a str>,
    pub(super) year: Option<&'a str>,
    /// True if the text has nothing else, so that no word can be the start of a message.
    is_whole: bool,
    takes_year: bool,
}

impl<'a> Suffix<'a> {
    /// Reads the end of a text that has only a timestamp.
    pub(super) fn whole(text: &'a str, date: &Date<'_>) -> Option<Self> {
        // Go appends its monotonic clock, and JavaScript the full name of the zone.
        let text = text.split_once(" m=").map_or(text, |it| it.0);
        let (text, name) = text.split_once('(').map_or((text, None), |it| (it.0, Some(it.1)));
        let mut suffix = Self { is_whole: true, zone: name, ..Self::default() };
        let rest = suffix.read(text, date);
        rest.chars().all(|it| it.is_whitespace() || "]'\",.".contains(it)).then_some(suffix)
    }

    /// Returns the text after the suffix, in a log line.
    pub(super) fn skip(text: &'a str, date: &Date<'_>) -> &'a str {
        Self::default().read(text, date)
    }

    fn read(&mut self, mut text: &'a str, date: &Date<'_>) -> &'a str {
        self.takes_year = matches!(date.shape(), b"Mn" | b"nM");
        while let Some(rest) = self.read_part(text) {
            text = rest;
        }
        text
    }

    fn read_part(&mut self, text: &'a str) -> Option<&'a str> {
        let part = text.trim_start_matches(|it: char| it.is_whitespace() && it != '\t');
        match part.as_bytes().first()? {
            b'+' | b'-' => self.read_offset(part, part.len() == text.len()),
            b'0'..=b'9' => {
                let (digits, rest) = split_digits(part);
                let is_year = self.takes_year && digits.len() == 4 && digits.starts_with("20");
                (is_year && self.year.replace(digits).is_none()).then_some(rest)
            }
            b'[' | b'(' | b'{' => self.read_word(&part[1..])?.strip_prefix([']', ')', '}']),
            _ => self.read_word(part),
        }
    }

    fn read_offset(&mut self, text: &'a str, is_attached: bool) -> Option<&'a str> {
        let (hours, rest) = split_digits(&text[1..]);
        let minutes = rest.strip_prefix(':').map(split_digits).filter(|it| it.0.len() == 2);
        let (minutes, rest) = minutes.unwrap_or(("", rest));
        // In a line, `-12` may be the start of the message.
        let is_short = hours.len() + minutes.len() < 3;
        if is_short && !is_attached && !self.is_whole {
            return None;
        }
        let padding = if hours.len() == 1 { "0" } else { "" };
        let mut parsed = Parsed::new();
        let offset = [&text[..1], padding, hours, minutes].concat();
        parse(&mut parsed, &offset, StrftimeItems::new("%#z")).ok()?;
        // A number wins over a name, whether it comes before or after it.
        self.offset = Some(parsed.to_fixed_offset().ok()?.local_minus_utc());
        Some(rest)
    }

    fn read_word(&mut self, text: &'a str) -> Option<&'a str> {
        let dotted = text.get(..4).filter(|it| it.ends_with(".m.") || it.ends_with(".M."));
        let is_part = |it: char| it.is_alphanumeric() || it == '/' || it == '_';
        let length = dotted.map_or(text.find(|it| !is_part(it)), |it| Some(it.len()));
        let (word, rest) = text.split_at(length.unwrap_or(text.len()));
        let is_any = |names: &[&str]| names.iter().any(|it| word.eq_ignore_ascii_case(it));
        // In a line, `west` may be the name of a host.
        let is_capital = self.is_whole || !word.contains(char::is_lowercase);
        if is_any(&["AM", "a.m.", "PM", "p.m."]) {
            self.is_afternoon = Some(word.starts_with(['P', 'p']));
        } else if let Some((hours, _)) = ZONES.iter().find(|it| is_capital && is_any(it.1)) {
            self.offset.get_or_insert(hours * 3600);
        } else {
            let is_letters = (3..=5).contains(&word.len()) && word.chars().all(char::is_alphabetic);
            let is_name = is_zone_name(word) || self.is_whole && (is_letters || word.contains('/'));
            self.zone = Some((is_name && self.zone.is_none()).then_some(word)?);
        }
        Some(rest)
    }
}
