//! Dates with times, as languages, databases and log viewers write them.
//!
//! Their punctuation varies too much to list. So the time of day is found first, by its colons, and
//! the kinds of the words before it select the format with which chrono parses them.

use super::zone::{Suffix, split_digits};
use chrono::format::{Parsed, StrftimeItems, parse};
use chrono::{DateTime, Month, NaiveDateTime, NaiveTime, TimeDelta, Timelike, Weekday};
use std::fmt;

const NOT_A_TIME: &str =
    "a time must be a number, or a date and a time such as ISO 8601's 2026-01-05T10:00:00.120Z";
const NO_SECONDS: &str = "the time has no seconds, so overlaps would go unnoticed; if a \
                          spreadsheet dropped them, format the column as text and export it again";
const NO_SUCH_DATE: &str = "there is no such date";
const NO_SUCH_TIME: &str = "there is no such time of day";

/// The year of dates that have none. It is a leap year, so that every day exists.
pub(super) const ANY_YEAR: i32 = 2000;

/// The [shape](Date::shape) of each date, the order that it needs, and the format of each word.
const LAYOUTS: [(&str, Option<DateOrder>, &[&str]); 18] = [
    ("Ynn", None, &["%Y", "%m", "%d"]),
    ("K", None, &["%m%d"]),
    ("Mn", None, &["%b", "%d"]),
    ("nM", None, &["%d", "%b"]),
    ("8", None, &["%Y%m%d"]),
    ("YMn", None, &["%Y", "%b", "%d"]),
    ("nMY", None, &["%d", "%b", "%Y"]),
    ("MnY", None, &["%b", "%d", "%Y"]),
    ("nMn", None, &["%d", "%b", "%y"]),
    ("Mnn", None, &["%b", "%d", "%y"]),
    ("nnY", Some(DateOrder::MonthFirst), &["%m", "%d", "%Y"]),
    ("nnY", Some(DateOrder::DayFirst), &["%d", "%m", "%Y"]),
    ("nnn", Some(DateOrder::MonthFirst), &["%m", "%d", "%y"]),
    ("nnn", Some(DateOrder::DayFirst), &["%d", "%m", "%y"]),
    ("nnn", Some(DateOrder::YearFirst), &["%y", "%m", "%d"]),
    ("nn", Some(DateOrder::MonthFirst), &["%m", "%d"]),
    ("nn", Some(DateOrder::DayFirst), &["%d", "%m"]),
    ("", None, &[]),
];

/// The order of the numbers in a date.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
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
            (Self::NoYear, 4380..) => Err(
                "the dates have no year and may cross into a new one; add it, as `kubectl logs \
 --timestamps` does",
            ),
            _ => Ok(()),
        }
    }
}

/// Returns the runs of digits and of letters in a text, each with its offset.
pub(super) fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + text[end..].find(char::is_alphanumeric)?;
        let rest = &text[start..];
        let length = match split_digits(rest).0.len() {
            0 => rest.find(|it: char| !it.is_alphanumeric() || it.is_ascii_digit()),
            digits => Some(digits),
        };
        end = start + length.unwrap_or(rest.len());
        Some((start, &text[start..end]))
    })
}

/// The words of a date, without its weekday and its punctuation.
#[derive(Default)]
pub(super) struct Date<'a> {
    pub(super) words: [&'a str; 3],
    kinds: [u8; 3],
    count: usize,
    has_dots: bool,
}

impl<'a> Date<'a> {
    /// Returns `None` if the text has a word that no date has, or too many.
    pub(super) fn split(text: &'a str) -> Option<Self> {
        let mut date = Self { has_dots: text.contains('.'), ..Self::default() };
        let after_level = text.strip_prefix(['I', 'W', 'E', 'F']);
        let klog = after_level.filter(|rest| split_digits(rest).0.len() == 4);
        for (_, word) in words(klog.unwrap_or(text)) {
            let is_any = |list: &[&str]| list.iter().any(|it| word.eq_ignore_ascii_case(it));
            let kind = match (word.as_bytes()[0].is_ascii_digit(), word.len()) {
                (true, 1 | 2) => b'n',
                (true, 4) if klog.is_some() => b'K',
                (true, 4) => b'Y',
                (true, 8) => b'8',
                (true, _) => return None,
                _ if is_any(&["t", "at", "st", "nd", "rd", "th"]) => continue,
                _ if word.parse::<Month>().is_ok() || is_any(&["sept"]) => b'M',
                _ if word.parse::<Weekday>().is_ok() => continue,
                _ => return None,
            };
            date.push(kind, if kind == b'M' { &word[..3] } else { word })?;
        }
        Some(date)
    }

    fn push(&mut self, kind: u8, word: &'a str) -> Option<()> {
        *self.kinds.get_mut(self.count)? = kind;
        self.words[self.count] = word;
        self.count += 1;
        Some(())
    }

    /// One letter for each word: `n` for one or two digits, `Y` for four, `8` for eight, `M` for the
    /// name of a month, and `K` for Kubernetes' `I0105`.
    pub(super) fn shape(&self) -> &[u8] {
        &self.kinds[..self.count]
    }

    pub(super) fn has_layout(&self) -> bool {
        LAYOUTS.iter().any(|(shape, ..)| shape.as_bytes() == self.shape())
    }

    fn depends_on_order(&self) -> bool {
        matches!((self.shape(), self.has_dots), (b"nnY", false) | (b"nnn" | b"nn", _))
    }

    fn at(&self, time: NaiveTime, order: DateOrder) -> Option<(NaiveDateTime, Extent)> {
        // Dates with dots never have the month first.
        let is_day_first = order == DateOrder::MonthFirst || self.shape() == b"nnY";
        let order = if self.has_dots && is_day_first { DateOrder::DayFirst } else { order };
        let (.., formats) = LAYOUTS.iter().find(|(shape, needed, _)| {
            shape.as_bytes() == self.shape() && needed.is_none_or(|it| it == order)
        })?;
        let mut parsed = Parsed::new();
        for (word, format) in self.words.iter().zip(*formats) {
            let word = Some(word).filter(|word| *format != "%y" || word.len() == 2)?;
            parse(&mut parsed, word, StrftimeItems::new(format)).ok()?;
        }
        let extent = match (parsed.year().or(parsed.year_mod_100()), parsed.month()) {
            (Some(_), _) => Extent::FullDate,
            (None, Some(_)) => Extent::NoYear,
            (None, None) => {
                parsed.set_ordinal(1).ok()?;
                Extent::NoDate
            }
        };
        if extent != Extent::FullDate {
            parsed.set_year(ANY_YEAR.into()).ok()?;
        }
        Some((parsed.to_naive_date().ok()?.and_time(time), extent))
    }
}

/// A time of day, split into its digits.
pub(super) struct TimeOfDay<'a> {
    /// The hour, the minute and the second.
    numbers: [&'a str; 3],
    fraction: &'a str,
}

impl<'a> TimeOfDay<'a> {
    /// Splits `10:00:00,120` off the start of a text.
    pub(super) fn split(text: &'a str, separator: char) -> Result<(Self, &'a str), &'static str> {
        let (hour, rest) = split_digits(text);
        let (minute, rest) = split_digits(rest.strip_prefix(separator).ok_or(NOT_A_TIME)?);
        let (second, rest) = split_digits(rest.strip_prefix(separator).ok_or(NO_SECONDS)?);
        let fraction = rest.strip_prefix(['.', ',', ':']).map(split_digits);
        let (fraction, rest) = fraction.filter(|it| !it.0.is_empty()).unwrap_or(("", rest));
        match (hour.len(), minute.len(), second.len()) {
            (1 | 2, 2, 2) => Ok((Self { numbers: [hour, minute, second], fraction }, rest)),
            _ => Err(NOT_A_TIME),
        }
    }

    /// Splits a timestamp such as `20260105T100000Z` or `20260105100000120` into the date, the time
    /// and the rest.
    pub(super) fn split_compact(text: &'a str) -> Option<(&'a str, Self, &'a str)> {
        let (digits, rest) = split_digits(text);
        let (time, rest) = match digits.len() {
            8 => split_digits(rest.strip_prefix(['T', 't', ' ', '-', '_'])?),
            14 | 17 | 20 | 23 => (&digits[8..], rest),
            _ => return None,
        };
        let numbers = [time.get(..2)?, time.get(2..4)?, time.get(4..6)?];
        let fraction = rest.strip_prefix(['.', ',']).map(split_digits).filter(|_| time.len() == 6);
        let (fraction, rest) = fraction.unwrap_or((&time[6..], rest));
        Some((&digits[..8], Self { numbers, fraction }, rest))
    }

    /// Splits a timestamp into the date, the time and the rest.
    fn split_any(text: &'a str) -> Result<(&'a str, Self, &'a str), &'static str> {
        // Oracle and some locales separate hours and minutes with a dot.
        let separator = if text.contains(':') { ':' } else { '.' };
        let mut starts = text.match_indices(separator).filter_map(|(end, _)| hour_start(text, end));
        let follows_date = |at: &usize| text[..*at].ends_with([' ', 'T', 't', '-']);
        let start = starts.find(|at| separator == ':' || follows_date(at)).ok_or(NOT_A_TIME)?;
        let (time, rest) = Self::split(&text[start..], separator)?;
        Ok((&text[..start], time, rest))
    }

    fn resolve(&self, is_afternoon: Option<bool>) -> Option<NaiveTime> {
        let ([hour, minute, second], fraction) = (self.numbers, self.fraction);
        let text = [hour, ":", minute, ":", second, ".", fraction, "0"].concat();
        let time = NaiveTime::parse_from_str(&text, "%H:%M:%S%.f").ok()?;
        let hours = match (is_afternoon, time.hour()) {
            (Some(false), 13..) => return None,
            (Some(false), 12) => -12,
            (Some(true), ..12) => 12,
            _ => return Some(time),
        };
        Some(time + TimeDelta::hours(hours))
    }
}

/// Returns the start of the one or two digits that end at `end`.
pub(super) fn hour_start(text: &str, end: usize) -> Option<usize> {
    let digits = text[..end].bytes().rev().take_while(u8::is_ascii_digit).count();
    (1..=2).contains(&digits).then(|| end - digits)
}

/// A date and a time as the writer's clock showed them.
pub(super) struct Timestamp<'a> {
    pub(super) local: NaiveDateTime,
    pub(super) extent: Extent,
    /// Seconds east of UTC.
    pub(super) offset: Option<i32>,
    /// The name of a time zone whose offset is not known.
    pub(super) other_zone: Option<&'a str>,
    pub(super) has_fraction: bool,
}

impl<'a> Timestamp<'a> {
    /// Parses a text that has nothing but a timestamp. Calls `on_unordered` if its meaning depends
    /// on `order`.
    pub(super) fn parse(
        text: &'a str,
        order: DateOrder,
        on_unordered: impl FnOnce(),
    ) -> Result<Self, &'static str> {
        if let Ok(time) = DateTime::parse_from_rfc3339(text) {
            return Ok(Self {
                local: time.naive_local(),
                extent: Extent::FullDate,
                offset: Some(time.offset().local_minus_utc()),
                other_zone: None,
                has_fraction: text.contains('.'),
            });
        }
        let text = text.trim_start_matches(['[', '\'', '"']);
        let compact = TimeOfDay::split_compact(text);
        let (date, time, rest) = compact.map_or_else(|| TimeOfDay::split_any(text), Ok)?;
        let mut date = Date::split(date).ok_or(NOT_A_TIME)?;
        let suffix = Suffix::whole(rest, &date).ok_or(NOT_A_TIME)?;
        suffix.year.map_or(Some(()), |year| date.push(b'Y', year)).ok_or(NOT_A_TIME)?;
        if !date.has_layout() {
            return Err(NOT_A_TIME);
        }
        if date.depends_on_order() {
            on_unordered();
        }
        let has_fraction = !time.fraction.is_empty();
        let time = time.resolve(suffix.is_afternoon).ok_or(NO_SUCH_TIME)?;
        let (local, extent) = date.at(time, order).ok_or(NO_SUCH_DATE)?;
        let other_zone = suffix.zone.filter(|_| suffix.offset.is_none());
        Ok(Self { local, extent, offset: suffix.offset, other_zone, has_fraction })
    }
}

/// Returns true for a timestamp such as `20260105100000`, with or without a fraction.
pub(super) fn is_compact(text: &str) -> bool {
    text.starts_with("20")
        && TimeOfDay::split_compact(text).is_some()
        && Timestamp::parse(text, DateOrder::YearFirst, || ()).is_ok()
}
