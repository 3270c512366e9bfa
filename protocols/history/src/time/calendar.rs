//! The days on which a timestamp without an offset or a year is ambiguous.

use super::date::ANY_YEAR;
use super::{Clock, ONE};
use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, NaiveTime, Timelike, Weekday};
use std::ops::Range;

const HOUR: i128 = 3600 * ONE;

/// A day, on the scale of timestamps.
pub(crate) const DAY: i128 = 24 * HOUR;

fn date_of(time: i128) -> Option<NaiveDateTime> {
    Some(DateTime::from_timestamp(i64::try_from(time / ONE).ok()?, 0)?.naive_utc())
}

/// Returns the times of 29 February, among timestamps without a year.
pub(crate) fn leap_day() -> Range<i128> {
    let day = NaiveDate::from_ymd_opt(ANY_YEAR, 2, 29).unwrap_or_default();
    let start = i128::from(day.and_time(NaiveTime::MIN).and_utc().timestamp()) * ONE;
    start..start + DAY
}

/// Returns the hour of the clock in which a time lies.
pub(crate) fn hour_of(time: i128) -> Range<i128> {
    let start = time - time.rem_euclid(HOUR);
    start..start + HOUR
}

impl Clock {
    /// Returns true if this local time occurs twice in Europe, North America or Australasia.
    pub(crate) fn is_repeated(self, time: i128) -> bool {
        let date = date_of(time).filter(|it| self.has_year() && it.weekday() == Weekday::Sun);
        let parts = date.map(|date| (date.month(), date.day(), date.hour()));
        matches!(parts, Some((10, 25.., 1..=3) | (11, ..=7, 1) | (4, ..=7, 2)))
    }
}

/// Returns true for a night in spring or autumn, when summer time may end somewhere.
pub(crate) fn may_be_repeated(time: i128) -> bool {
    date_of(time)
        .is_some_and(|date| matches!((date.month(), date.hour()), (3 | 4 | 10 | 11, 23 | 0..=3)))
}
