//! Dates with times, as languages, databases and log viewers write them.
//!
//! Their formats are too many to list. So the time of day is found first, by its colons, and the
//! words around it are classified: month, weekday, half of the day, time zone, or part of the date.

use chrono::{DateTime, Month, NaiveDate, NaiveTime, TimeDelta, Utc, Weekday};
use std::fmt;

const NOT_A_TIME: &str =
    "a time must be a number, or a date and a time such as ISO 8601's 2026-01-05T10:00:00.120Z";

/// The abbreviations that have only one common meaning, with their offsets in hours.
const ZONES: [(i32, &str); 11] = [
    (0, "z utc gmt ut wet"),
    (1, "cet west"),
    (2, "cest eet"),
    (3, "eest msk"),
    (9, "jst kst"),
    (10, "aest"),
    (11, "aedt"),
    (-4, "edt"),
    (-5, "est"),
    (-7, "pdt"),
    (-8, "pst"),
];

/// Returns true for the lowercase name of a time zone whose offset is known.
pub(crate) fn is_zone(word: &str) -> bool {
    ZONES.iter().any(|(_, names)| names.split(' ').any(|name| name == word))
}

/// The order of the numbers in a date.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum DateOrder {
    /// Month, day, year.
    #[default]
    MonthFirst,
    /// Day, month, year.
    DayFirst,
    /// Year, month, day.
    YearFirst,
}

impl DateOrder {
    pub(crate) const ALL: [Self; 3] = [Self::MonthFirst, Self::DayFirst, Self::YearFirst];

    pub(crate) fn abbreviation(self) -> &'static str {
        ["mdy", "dmy", "ymd"][self as usize]
    }
}

impl fmt::Display for DateOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["month first", "day first", "year first"][*self as usize])
    }
}

/// How much of the date a timestamp gives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Extent {
    FullDate,
    NoYear,
    NoDate,
}

impl Extent {
    /// Where the known part of an ISO 8601 timestamp starts.
    pub(super) fn start(self) -> usize {
        ["", "2000-", "2000-01-01T"][self as usize].len()
    }

    pub(super) fn assumption(self) -> &'static str {
        ["in one unspecified time zone", "assumed to be of one year", "assumed to be of one day"]
            [self as usize]
    }

    /// A recording that crosses midnight or the new year appears to span most of a day or a year.
    pub(super) fn check_span(self, seconds: i128) -> Result<(), &'static str> {
        match (self, seconds / 3600) {
            (Self::NoDate, 12..) => Err("the times have no date and may cross midnight; add dates"),
            (Self::NoYear, 4380..) => {
                Err("the dates have no year and may cross into a new one; add it")
            }
            _ => Ok(()),
        }
    }
}

/// The parts of a timestamp.
#[derive(Default)]
pub(super) struct Timestamp {
    time: NaiveTime,
    /// The numbers of the date, each with its count of digits.
    numbers: Vec<(u32, usize)>,
    month: Option<u32>,
    /// Dates with dots have the day or the year first.
    has_dots: bool,
    is_afternoon: Option<bool>,
    /// Seconds east of UTC.
    pub(super) offset: Option<i32>,
    /// The name of a time zone whose offset is not known.
    pub(super) other_zone: Option<String>,
}

/// Returns true for a number such as `20260105100000`, with or without a fraction.
pub(super) fn is_compact(text: &str) -> bool {
    let is_valid = |it: Timestamp| it.resolve(DateOrder::YearFirst).is_ok();
    text.starts_with("20") && extended(text).is_some() && Timestamp::parse(text).is_ok_and(is_valid)
}

fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Adds the separators to a timestamp such as `20260105T100000Z` or `20260105100000120`.
fn extended(text: &str) -> Option<String> {
    let (digits, rest) = split_digits(text);
    let (date, time, rest) = match digits.len() {
        8 => {
            let (time, rest) = split_digits(rest.strip_prefix(['t', ' ', '-', '_'])?);
            (digits, time, rest)
        }
        14 | 17 | 20 | 23 => (&digits[..8], &digits[8..], rest),
        _ => return None,
    };
    let time = match time.len() {
        ..6 => time.to_owned(),
        6 => format!("{}:{}:{}", &time[..2], &time[2..4], &time[4..]),
        _ => format!("{}:{}:{}.{}", &time[..2], &time[2..4], &time[4..6], &time[6..]),
    };
    Some(format!("{}-{}-{} {time}{rest}", &date[..4], &date[4..6], &date[6..]))
}

/// Splits a text into the time of day and what comes before and after it.
fn split_time(text: &str) -> Result<(&str, NaiveTime, &str), &'static str> {
    let hour_at = |(end, _): (usize, &str)| {
        let start = text[..end].trim_end_matches(|sign: char| sign.is_ascii_digit()).len();
        (1..=2).contains(&(end - start)).then_some(start)
    };
    // Oracle and some locales separate hours and minutes with a dot.
    let separator = if text.contains(':') { ":" } else { "." };
    let mut starts = text.match_indices(separator).filter_map(hour_at);
    let start = starts.find(|at| separator == ":" || text[..*at].ends_with([' ', 't', '-']));
    let start = start.ok_or(NOT_A_TIME)?;
    let (hour, rest) = split_digits(&text[start..]);
    let (minute, rest) = split_digits(&rest[1..]);
    let no_seconds = "the time has no seconds, so overlaps would go unnoticed; if a spreadsheet \
                      dropped them, format the column as text and export it again";
    let (second, rest) = split_digits(rest.strip_prefix(separator).ok_or(no_seconds)?);
    let fraction = rest.strip_prefix(['.', ',', ':']).map(split_digits);
    let (fraction, rest) = fraction.filter(|it| !it.0.is_empty()).unwrap_or(("", rest));
    if minute.len() != 2 || second.len() != 2 {
        return Err(NOT_A_TIME);
    }
    let time = NaiveTime::parse_from_str(&format!("{hour}:{minute}:{second}.{fraction}0"), "%T%.f");
    Ok((&text[..start], time.or(Err("there is no such time of day"))?, rest))
}

/// Splits `01`, `0100` or `01:00` off a text, as seconds.
fn split_offset(text: &str) -> Option<(i32, &str)> {
    let (digits, rest) = split_digits(text);
    let (hours, minutes, rest) = match (digits.len(), rest.strip_prefix(':').map(split_digits)) {
        (4, _) => (&digits[..2], &digits[2..], rest),
        (1 | 2, Some((minutes, rest))) => (digits, minutes, rest),
        (1 | 2, None) => (digits, "0", rest),
        _ => return None,
    };
    let (hours, minutes): (i32, i32) = (hours.parse().ok()?, minutes.parse().ok()?);
    (hours < 24 && minutes < 60).then(|| (hours * 3600 + minutes * 60, rest))
}

impl Timestamp {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        let text = text.to_lowercase().replace("a.m.", "am").replace("p.m.", "pm");
        let text = text.trim_start_matches(['[', '\'', '"']);
        // Go appends its monotonic clock, and Java and JavaScript the full name of the time zone.
        let text = text.split(" m=").next().unwrap_or_default();
        let (text, region) = text.split_at(text.find(['[', '(']).unwrap_or(text.len()));
        let text = extended(text).unwrap_or_else(|| text.to_owned());
        let (before, time, after) = split_time(&text)?;
        let mut timestamp = Self { time, has_dots: before.contains('.'), ..Self::default() };
        timestamp.read_words(before, false).ok_or(NOT_A_TIME)?;
        timestamp.read_words(after, true).ok_or(NOT_A_TIME)?;
        match timestamp.offset {
            Some(_) => timestamp.other_zone = None,
            None if !region.is_empty() => timestamp.other_zone = Some(region.to_owned()),
            None => {}
        }
        Ok(timestamp)
    }

    fn read_words(&mut self, mut text: &str, is_after_time: bool) -> Option<()> {
        while let Some(first) = text.chars().next() {
            let (digits, after_digits) = split_digits(text);
            let after_word = text.trim_start_matches(char::is_alphabetic);
            text = if !digits.is_empty() {
                self.numbers.push((digits.parse().ok()?, digits.len()));
                after_digits
            } else if first.is_alphabetic() {
                self.read_word(&text[..text.len() - after_word.len()], is_after_time)?;
                after_word
            } else if is_after_time && matches!(first, '+' | '-') {
                let (seconds, rest) = split_offset(&text[1..])?;
                self.offset = Some(if first == '-' { -seconds } else { seconds });
                rest
            } else if first.is_whitespace() || "-/.,:@_{}]'\"".contains(first) {
                &text[first.len_utf8()..]
            } else {
                return None;
            };
        }
        Some(())
    }

    fn read_word(&mut self, word: &str, is_after_time: bool) -> Option<()> {
        let zone = ZONES.iter().find(|(_, names)| names.split(' ').any(|name| name == word));
        match (word, zone, word.parse::<Month>()) {
            ("t" | "at" | "st" | "nd" | "rd" | "th", ..) => {}
            ("am" | "pm", ..) => self.is_afternoon = Some(word == "pm"),
            // A numeric offset wins, whether it comes before or after the name.
            (_, Some((hours, _)), _) => _ = self.offset.get_or_insert(hours * 3600),
            (_, _, Ok(month)) if self.month.is_none() => {
                self.month = Some(month.number_from_month())
            }
            _ if word.parse::<Weekday>().is_ok() => {}
            _ if is_after_time && (3..=5).contains(&word.len()) && self.other_zone.is_none() => {
                self.other_zone = Some(word.to_owned());
            }
            _ => return None,
        }
        Some(())
    }

    pub(super) fn depends_on_order(&self) -> bool {
        match self.numbers[..] {
            [(_, ..=2), _, (_, digits)] => !self.has_dots || digits == 2,
            [_, _] => self.month.is_none(),
            _ => false,
        }
    }

    /// Returns the instant, taking the time for UTC if it has no offset.
    pub(super) fn resolve(
        &self,
        order: DateOrder,
    ) -> Result<(DateTime<Utc>, Extent), &'static str> {
        use DateOrder::{DayFirst, MonthFirst, YearFirst};
        const NO_SUCH_DATE: &str = "there is no such date";
        /// A leap year, so that every day exists.
        const ANY_YEAR: u32 = 2000;
        let order = if self.has_dots && order == MonthFirst { DayFirst } else { order };
        let (year, month, day) = match (self.month, &self.numbers[..], order) {
            (None, [], _) => (None, 1, 1),
            (None, &[(year, 4), (month, _), (day, _)], _)
            | (None, &[(year, 2), (month, _), (day, ..=2)], YearFirst)
            | (None, &[(month, _), (day, _), (year, 2 | 4)], MonthFirst)
            | (Some(month), &[(year, 4), (day, _)] | &[(day, _), (year, 2 | 4)], _) => {
                (Some(year), month, day)
            }
            (None, &[(day, _), (month, _), (year, 2 | 4)], _)
                if order == DayFirst || self.has_dots =>
            {
                (Some(year), month, day)
            }
            (None, &[(month, _), (day, _)], MonthFirst)
            | (None, &[(day, _), (month, _)], DayFirst)
            | (Some(month), &[(day, _)], _) => (None, month, day),
            _ if self.depends_on_order() => return Err(NO_SUCH_DATE),
            _ => return Err(NOT_A_TIME),
        };
        let extent = match (year, self.numbers.is_empty()) {
            (Some(_), _) => Extent::FullDate,
            (None, false) => Extent::NoYear,
            (None, true) => Extent::NoDate,
        };
        let year = year.map_or(ANY_YEAR, |year| if year < 100 { year + 2000 } else { year });
        let date = NaiveDate::from_ymd_opt(year as i32, month, day).ok_or(NO_SUCH_DATE)?;
        let hours = match (self.is_afternoon, chrono::Timelike::hour(&self.time)) {
            (Some(false), 13..) => return Err("there is no such time of day"),
            (Some(false), 12) => -12,
            (Some(true), ..12) => 12,
            _ => 0,
        };
        let shift = TimeDelta::seconds(hours * 3600 - i64::from(self.offset.unwrap_or(0)));
        Ok(((date.and_time(self.time) + shift).and_utc(), extent))
    }
}
