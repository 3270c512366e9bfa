//! The unit and the origin of a file's times.

use super::{Extent, Notation, ONE, TimeReader, calendar};
use chrono::{DateTime, SecondsFormat};
use std::fmt;
use std::ops::Range;

const NANOS_PER_SECOND: i128 = 1_000_000_000;

/// The seconds since 1970 at which a recording is plausible: the years 2010 to 2039.
const PLAUSIBLE_DATES: Range<i128> = 1_262_304_000..2_208_988_800;

/// The longest plausible recording, in seconds: 30 days.
const PLAUSIBLE_SPAN: i128 = 30 * 24 * 3600;

/// Smaller whole numbers would be less than a millisecond as nanoseconds. They are shown as written.
const SMALL: i128 = 1_000_000 * ONE;

/// The unit of numeric times.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TimeUnit {
    /// Seconds.
    Seconds,
    /// Milliseconds.
    Millis,
    /// Microseconds.
    Micros,
    /// Nanoseconds.
    Nanos,
}

impl TimeUnit {
    const ALL: [Self; 4] = [Self::Seconds, Self::Millis, Self::Micros, Self::Nanos];

    /// Returns the fixed-point value of one nanosecond in this unit.
    fn nanosecond(self) -> i128 {
        let nanos_per_unit = match self {
            Self::Seconds => NANOS_PER_SECOND,
            Self::Millis => 1_000_000,
            Self::Micros => 1_000,
            Self::Nanos => 1,
        };
        ONE / nanos_per_unit
    }

    pub(crate) fn to_nanos(self, time: i128) -> i128 {
        time / self.nanosecond()
    }

    /// Returns the date in seconds since 1970, if the time is a plausible one in this unit.
    fn as_date(self, time: i128) -> Option<i128> {
        Some(self.to_nanos(time) / NANOS_PER_SECOND).filter(|date| PLAUSIBLE_DATES.contains(date))
    }
}

impl fmt::Display for TimeUnit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Seconds => "seconds",
            Self::Millis => "milliseconds",
            Self::Micros => "microseconds",
            Self::Nanos => "nanoseconds",
        })
    }
}

/// How the times of a file are interpreted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    /// `None` if the times only give an order.
    unit: Option<TimeUnit>,
    /// True if times count from 1970.
    is_date: bool,
    /// True if the file gives no evidence for the unit.
    is_assumed: bool,
    notation: Option<Notation>,
    /// True if some dates are written in whole seconds.
    pub(crate) has_whole_seconds: bool,
    /// True if the times may be in a zone that has summer time.
    pub(crate) is_local: bool,
    /// Times from this one on are a day earlier than the file has them. See [`Self::skip_leap_day`].
    leap_day: Option<i128>,
}

/// The first and the last timestamp of a file.
#[derive(Clone, Copy)]
pub(crate) struct Extremes {
    pub(crate) first: i128,
    pub(crate) last: i128,
}

impl Clock {
    /// Interprets the times of a file, which range from `first` to `last`.
    pub(crate) fn detect(
        reader: &TimeReader,
        Extremes { first, last }: Extremes,
        given: Option<TimeUnit>,
    ) -> Self {
        let spans_dates = |unit: &TimeUnit| {
            let dates = unit.as_date(first).zip(unit.as_date(last));
            dates.is_some_and(|(first, last)| last - first < PLAUSIBLE_SPAN)
        };
        let date_unit = TimeUnit::ALL.into_iter().find(spans_dates);
        let given = given.or(reader.named_unit);
        let (unit, is_date, is_assumed) = match (reader.notation, given, date_unit) {
            (None, ..) => (None, false, false),
            (Some(Notation::Zoned | Notation::Local(_)), ..) => {
                (Some(TimeUnit::Seconds), true, false)
            }
            (_, Some(unit), _) => (given, unit.as_date(first).is_some(), false),
            (_, None, Some(_)) => (date_unit, true, false),
            _ if reader.has_fractions => (Some(TimeUnit::Seconds), false, true),
            _ => ((first.abs().max(last.abs()) >= SMALL).then_some(TimeUnit::Nanos), false, true),
        };
        Self {
            unit,
            is_date,
            is_assumed,
            notation: reader.notation,
            has_whole_seconds: is_date && unit == Some(TimeUnit::Seconds) && reader.has_whole_time,
            is_local: reader.has_local_time,
            leap_day: None,
        }
    }

    /// Takes the year of dates without one for a common year, unless a time is on 29 February.
    /// Returns the start of March, if there are times on both sides of it.
    pub(crate) fn skip_leap_day(
        &mut self,
        times: impl Iterator<Item = i128> + Clone,
    ) -> Option<i128> {
        let day = calendar::leap_day();
        let is_open = times.clone().any(|time| time < day.start)
            && times.clone().any(|time| time >= day.end)
            && !times.clone().any(|time| day.contains(&time));
        self.leap_day = is_open.then_some(day.start);
        self.leap_day
    }

    /// Moves a time of the file that is after a skipped leap day.
    pub(crate) fn close_leap_day(self, time: &mut i128) {
        if self.leap_day.is_some_and(|start| *time >= start) {
            *time -= calendar::DAY;
        }
    }

    /// Returns the two units of the first and the last time, if all the times are dates of
    /// one recording but in different units. Their order would be meaningless.
    pub(crate) fn mixed_units(
        mut times: impl Iterator<Item = i128> + Clone,
    ) -> Option<(TimeUnit, TimeUnit)> {
        let date = |time: i128| {
            TimeUnit::ALL.into_iter().find_map(|unit| Some((unit, unit.as_date(time)?)))
        };
        let ((first, start), (last, _)) =
            (date(times.clone().min()?)?, date(times.clone().max()?)?);
        let is_near = |time| date(time).is_some_and(|(_, at)| (at - start).abs() < PLAUSIBLE_SPAN);
        (first != last && times.all(is_near)).then_some((first, last))
    }

    /// Returns an error if the timestamps omit a part of the date that may have changed.
    pub(crate) fn check_span(self, Extremes { first, last }: Extremes) -> Result<(), &'static str> {
        match self.notation {
            Some(Notation::Local(extent)) => extent.check_span((last - first) / ONE),
            _ => Ok(()),
        }
    }

    pub(crate) fn is_time_of_day(self) -> bool {
        self.notation == Some(Notation::Local(Extent::NoDate))
    }

    pub(crate) fn lacks_year(self) -> bool {
        self.notation == Some(Notation::Local(Extent::NoYear))
    }

    pub(super) fn has_year(self) -> bool {
        !self.lacks_year() && !self.is_time_of_day()
    }

    pub(crate) fn is_date(self) -> bool {
        self.is_date
    }

    pub(crate) fn is_numeric(self) -> bool {
        self.notation == Some(Notation::Number)
    }

    /// Converts a time to nanoseconds, if it has a unit.
    pub(crate) fn to_nanos(self, time: i128) -> Option<i128> {
        self.unit.map(|unit| unit.to_nanos(time))
    }

    /// Converts nanoseconds to the scale of the times, if their unit is known and not just assumed.
    pub(crate) fn length(self, nanos: i128) -> Option<i128> {
        let unit = self.unit.filter(|_| !self.is_assumed)?;
        Some(nanos.saturating_mul(unit.nanosecond()).min(super::MAX))
    }

    pub(crate) fn show_length(self, length: i128) -> Option<String> {
        self.to_nanos(length).map(seconds)
    }

    /// Returns true if a number is a plausible date in some unit.
    pub(crate) fn is_any_date(time: i128) -> bool {
        Self::as_timestamp(time).is_some()
    }

    /// Converts a number to seconds since 1970, if it is a plausible date in some unit.
    pub(super) fn as_timestamp(time: i128) -> Option<i128> {
        let unit = TimeUnit::ALL.into_iter().find(|unit| unit.as_date(time).is_some())?;
        Some(unit.to_nanos(time) * TimeUnit::Seconds.nanosecond())
    }

    /// Returns the number that the file wrote, without any fraction.
    pub(crate) fn ticks(time: i128) -> i128 {
        time / ONE
    }

    pub(crate) fn show(self, time: i128) -> String {
        let is_moved = self.leap_day.is_some_and(|start| time >= start);
        let time = time + if is_moved { calendar::DAY } else { 0 };
        let Some(nanos) = self.to_nanos(time) else { return format!("time {}", Self::ticks(time)) };
        let date = i64::try_from(nanos).ok().filter(|_| self.is_date);
        let Some(date) = date.map(DateTime::from_timestamp_nanos) else { return seconds(nanos) };
        let text = date.to_rfc3339_opts(SecondsFormat::AutoSi, true);
        match self.notation {
            Some(Notation::Local(extent)) => text[extent.start()..text.len() - 1].to_owned(),
            _ => text,
        }
    }

    /// Describes the interpretation for the user.
    pub(crate) fn describe(self, Extremes { first, last }: Extremes) -> String {
        let kind = match (self.notation, self.unit) {
            (None, _) => return "none; events are ordered by line".to_owned(),
            (_, None) => {
                return "small numbers without a unit (set one with --time-unit)".to_owned();
            }
            (Some(Notation::Zoned), _) => "timestamps with UTC offsets".to_owned(),
            (Some(Notation::Local(extent)), _) => format!("timestamps {}", extent.assumption()),
            (_, Some(unit)) if self.is_date => format!("{unit} since 1970"),
            (_, Some(unit)) if self.is_assumed => format!("{unit} (assumed; see --time-unit)"),
            (_, Some(unit)) => unit.to_string(),
        };
        format!("{kind}, spanning {}", seconds(self.to_nanos(last - first).unwrap_or_default()))
    }
}

/// Formats seconds with three decimal places, or more if they are needed.
fn seconds(nanos: i128) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    let (whole, fraction) = (nanos.abs() / NANOS_PER_SECOND, nanos.abs() % NANOS_PER_SECOND);
    format!("{sign}{whole}.{:0<3} s", format!("{fraction:09}").trim_end_matches('0'))
}
