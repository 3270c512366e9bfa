//! Timestamps: numbers in any unit, or dates with times.
//!
//! Without a lease or a skew, verdicts depend only on the order of timestamps.

pub(crate) mod calendar;
mod clock;
mod date;
mod find;
mod zone;

pub use clock::TimeUnit;
pub(crate) use clock::{Clock, Extremes};
pub use date::DateOrder;
pub(crate) use find::{find_number, find_timestamp};

use crate::reading::ReadOptions;
use date::{Extent, Timestamp};
use std::str::FromStr;

/// Times are fixed-point numbers with this many decimal places. That is far finer than any clock,
/// so the EDN reader can order equal times by adding one without changing how they are shown.
const DECIMALS: u32 = 18;

/// The fixed-point value of 1.
const ONE: i128 = 10_i128.pow(DECIMALS);

/// One second, on the scale of timestamps.
pub(crate) const SECOND: i128 = ONE;

/// Larger numbers are not times, and arithmetic on them could overflow.
const MAX: i128 = u64::MAX as i128 * ONE;

/// How a file writes its times.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Notation {
    Number,
    /// A date and a time with a UTC offset.
    Zoned,
    /// A time without one, and as much of the date as the file gives.
    Local(Extent),
}

/// The offset of a time zone from UTC, written as in `+01:00`.
#[derive(Clone, Copy, Debug)]
pub struct UtcOffset {
    seconds: i32,
}

/// Why a text is not a [`UtcOffset`].
#[derive(Debug, thiserror::Error)]
#[error("expected an offset such as +00:00 or -05:00")]
pub struct InvalidUtcOffset;

impl FromStr for UtcOffset {
    type Err = InvalidUtcOffset;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let suffix = zone::Suffix::whole(text, &date::Date::default());
        Ok(Self { seconds: suffix.and_then(|it| it.offset).ok_or(InvalidUtcOffset)? })
    }
}

/// The times of a log's line.
#[derive(Clone, Copy, Default)]
pub(crate) struct LineTimes<'a> {
    /// The first one. If there are two, a collector wrote it when it received the line.
    pub(crate) outer: Option<&'a str>,
    inner: Option<&'a str>,
}

impl<'a> LineTimes<'a> {
    /// Adds the time of the record inside the one that has these times.
    pub(crate) fn with(self, time: Option<&'a str>) -> Self {
        match self.outer {
            None => Self { outer: time, inner: None },
            outer => Self { outer, inner: time.or(self.inner) },
        }
    }
}

/// A parsed time.
#[derive(Clone, Copy)]
struct Moment<'a> {
    time: i128,
    notation: Notation,
    /// The name of a time zone whose offset is not known.
    zone: Option<&'a str>,
    has_offset: bool,
    /// False if the time is written in whole seconds, or as a whole number.
    has_fraction: bool,
}

impl Moment<'_> {
    /// Combines a collector's time with that of the program, which buffering has not delayed.
    fn refined(self, own: Self) -> Self {
        /// Every UTC offset is a multiple of this.
        const STEP: i128 = 15 * 60 * ONE;
        /// A collector on another host may have a slower clock.
        const EARLY: i128 = 60 * ONE;
        let delay = match (self.notation, own.notation) {
            (_, Notation::Number) => return self,
            (Notation::Zoned, Notation::Zoned) => self.time - own.time,
            // The collector's time supplies the date and the zone.
            (Notation::Zoned | Notation::Local(Extent::FullDate), Notation::Local(_)) => {
                (self.time - own.time + EARLY).rem_euclid(STEP) - EARLY
            }
            (_, Notation::Zoned | Notation::Local(Extent::FullDate)) => return own,
            (outer, inner) => return if outer == inner { own } else { self },
        };
        match own.has_fraction || !(0..ONE).contains(&delay) {
            true => Self { time: self.time - delay, has_fraction: own.has_fraction, ..self },
            false => self,
        }
    }
}

/// Parses the timestamps of one file, all of which must use the same notation.
#[derive(Clone, Default)]
pub(crate) struct TimeReader {
    /// How to read a date such as `01/05/2026`.
    order: DateOrder,
    /// True to read a number such as `20260105100000` as a date.
    reads_digits_as_dates: bool,
    given_offset: Option<UtcOffset>,
    is_unit_given: bool,
    /// The unit in the name of a time column.
    pub(crate) named_unit: Option<TimeUnit>,
    /// The first timestamp whose meaning depended on `order`.
    pub(crate) first_unordered: Option<String>,
    notation: Option<Notation>,
    /// The time zone of the first timestamp, if its offset is not known.
    zone: Option<Option<String>>,
    has_fractions: bool,
    /// True if a time is written without a fraction.
    has_whole_time: bool,
    /// True if a timestamp may be in a zone that has summer time.
    has_local_time: bool,
    has_number_that_is_no_date: bool,
}

impl TimeReader {
    pub(crate) fn new(options: &ReadOptions, order: DateOrder, digits_are_dates: bool) -> Self {
        Self {
            order,
            reads_digits_as_dates: digits_are_dates,
            given_offset: options.utc_offset,
            is_unit_given: options.time_unit.is_some(),
            ..Self::default()
        }
    }

    /// Returns true if the times were read as numbers, but every one is also a date and a time.
    pub(crate) fn numbers_are_dates(&self) -> bool {
        self.is_numeric() && !self.has_number_that_is_no_date
    }

    pub(crate) fn parse(&mut self, text: &str) -> Result<i128, &'static str> {
        let moment = self.read(text)?;
        self.accept(moment)
    }

    /// Parses the time of a log's line. Programs differ in how they write it, so a number that
    /// counts from 1970 is read as a timestamp.
    pub(crate) fn parse_logged(&mut self, times: LineTimes<'_>) -> Result<i128, &'static str> {
        let outer = self.read_logged(times.outer.unwrap_or_default())?;
        let own = times.inner.and_then(|text| self.read_logged(text).ok());
        self.accept(own.map_or(outer, |own| outer.refined(own)))
    }

    fn read_logged<'a>(&mut self, text: &'a str) -> Result<Moment<'a>, &'static str> {
        let moment = self.read(text)?;
        let is_open = moment.notation == Notation::Number && !self.is_numeric();
        Ok(match Clock::as_timestamp(moment.time).filter(|_| is_open && !self.is_unit_given) {
            Some(time) => {
                let has_fraction = moment.has_fraction || time != moment.time;
                Moment { time, notation: Notation::Zoned, has_fraction, ..moment }
            }
            None => moment,
        })
    }

    fn read<'a>(&mut self, text: &'a str) -> Result<Moment<'a>, &'static str> {
        if let Some(time) = parse_number(text).filter(|_| !self.reads_digits_as_dates) {
            self.has_number_that_is_no_date =
                self.has_number_that_is_no_date || !date::is_compact(text);
            let (notation, has_fraction) = (Notation::Number, text.contains('.'));
            return Ok(Moment { time, notation, zone: None, has_offset: true, has_fraction });
        }
        let on_unordered = || _ = self.first_unordered.get_or_insert_with(|| text.to_owned());
        let Timestamp { local, extent, offset, other_zone: zone, has_fraction } =
            Timestamp::parse(text, self.order, on_unordered)?;
        let offset = offset.or(self.given_offset.filter(|_| zone.is_none()).map(|it| it.seconds));
        let notation = match (offset, extent) {
            (Some(_), Extent::FullDate) => Notation::Zoned,
            _ => Notation::Local(extent),
        };
        let local = local.and_utc();
        let seconds = i128::from(local.timestamp() - i64::from(offset.unwrap_or(0)));
        let nanos = i128::from(local.timestamp_subsec_nanos()) * (ONE / 1_000_000_000);
        let time = seconds * ONE + nanos;
        Ok(Moment { time, notation, zone, has_offset: offset.is_some(), has_fraction })
    }

    /// Returns the time, if it can be compared with the file's other times.
    fn accept(&mut self, moment: Moment<'_>) -> Result<i128, &'static str> {
        let Moment { time, notation, zone, has_offset, has_fraction } = moment;
        self.has_fractions = self.has_fractions || time % ONE != 0;
        self.has_whole_time |= !has_fraction;
        self.has_local_time |= !has_offset && zone.is_none_or(|it| it.contains('/'));
        let first_zone = self.zone.get_or_insert_with(|| zone.map(str::to_owned));
        if first_zone.as_deref() != zone {
            return Err("the time zone changes, and its offset is not known; write UTC offsets");
        }
        match (*self.notation.get_or_insert(notation), notation) {
            (first, this) if first == this => Ok(time),
            (Notation::Number, _) | (_, Notation::Number) => {
                Err("numeric times and timestamps are mixed; use one kind in the whole file")
            }
            (Notation::Local(Extent::FullDate), Notation::Zoned)
            | (Notation::Zoned, Notation::Local(Extent::FullDate)) => Err(
                "some timestamps have a UTC offset and others do not; give all of them one, or pass \
                 `--utc-offset`",
            ),
            _ => Err("some timestamps have a full date and others do not; give all of them one"),
        }
    }

    pub(crate) fn is_numeric(&self) -> bool {
        self.notation == Some(Notation::Number)
    }

    /// Parses a timestamp that is not the time of an event. Returns `None` if it cannot be compared
    /// with those times, as when only one has a UTC offset.
    pub(crate) fn compatible(&self, text: &str) -> Result<Option<i128>, &'static str> {
        let mut reader = self.clone();
        let moment = reader.read_logged(text)?;
        Ok(reader.accept(moment).ok())
    }
}

/// Parses a decimal number exactly. A float would round nanoseconds since 1970.
pub(crate) fn parse_number(text: &str) -> Option<i128> {
    if text.contains(':') {
        return None;
    }
    let (mantissa, exponent) = match text.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i8>().ok()?),
        None => (text, 0),
    };
    let (sign, mantissa) = match mantissa.strip_prefix('-') {
        Some(positive) => (-1, positive),
        None => (1, mantissa.strip_prefix('+').unwrap_or(mantissa)),
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = || whole.bytes().chain(fraction.bytes());
    if digits().next().is_none() || !digits().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let length = (whole.len() + DECIMALS as usize).saturating_add_signed(exponent.into());
    let significant = (whole.len() + fraction.len()).min(length);
    // Ten times the limit still fits.
    let value = digits().take(significant).try_fold(0_u128, |value, digit| {
        (value <= MAX as u128).then(|| value.wrapping_mul(10) + u128::from(digit - b'0'))
    })?;
    let scale = 10_u128.checked_pow(u32::try_from(length - significant).ok()?)?;
    Some(sign * i128::try_from(value.checked_mul(scale)?).ok().filter(|it| *it <= MAX)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<i128, &'static str> {
        TimeReader::default().parse(text)
    }

    #[test]
    fn numbers_are_exact() {
        assert_eq!(parse("1767607200120000001"), Ok(1_767_607_200_120_000_001 * ONE));
        for text in ["1.5", "+1.50", "15e-1", "0.15E+1", "1.5000000000000000000009"] {
            assert_eq!(parse(text), Ok(ONE * 3 / 2), "{text}");
        }
        assert_eq!(parse("-.25"), Ok(-ONE / 4));
        for text in ["", ".", "1.2.3", "1e99", "99999999999999999999", "1_000"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_bad_timestamp_gets_its_cause() {
        for (text, cause) in [
            ("01/05/2026 10:00", "no seconds"),
            ("00:00.1", "no seconds"),
            ("2026-01-05", "ISO 8601"),
            ("2026-02-30 10:00:00", "no such date"),
            ("2026-01-05 25:00:00", "no such time"),
            ("2026-01-05 13:00:00 AM", "no such time"),
            ("2026-01-05 10:00:00 +99:00", "ISO 8601"),
            ("2026-01-05 10:00:00 7", "ISO 8601"),
            ("at 2026-01-05 10:00:00 or so", "ISO 8601"),
        ] {
            assert!(parse(text).is_err_and(|it| it.contains(cause)), "{text}: {:?}", parse(text));
        }
    }

    #[test]
    fn timestamps_in_common_spellings() {
        for text in [
            "2026-01-05T10:00:00.120Z",
            "2026-01-05T11:00:00.120+01:00",
            "2026-01-05T05:00:00.12-0500",
            "2026-01-05 12:00:00.12+02",
            "2026-01-05 10:00:00.120 UTC",
            "2026-01-05 10:00:00,120",
            "2026-01-05T10:00:00.120000",
            "2026-01-05t10:00:00.12z",
            "20260105T100000.120Z",
            "20260105T110000,120+0100",
            "20260105-10:00:00.120",
            "20260105_100000.120",
            "2026/01/05 10:00:00.120000",
            "2026.01.05 10:00:00:120",
            "2026-01-05 11:00:00.12 +0100 CET m=+0.000012345",
            "2026-01-05 13:00:00.12 +0300 +03",
            "2026-01-05T11:00:00.120+01:00[Europe/Paris]",
            "2026-01-05 10:00:00,120{GMT}",
            "2026-01-05 15:30:00.120 GMT+05:30",
            "2026-01-05 02:00:00.120 PST",
            "[2026-01-05 10:00:00.120]",
            "'2026-01-05 10:00:00.120'",
            "Mon Jan 05 11:00:00.120 CET 2026",
            "Mon, 05 Jan 2026 10:00:00.120 GMT",
            "Mon Jan 05 2026 11:00:00.120 GMT+0100 (Central European Standard Time)",
            "Jan 5, 2026 @ 10:00:00.120",
            "January 5th 2026, 10:00:00.120",
            "Jan 5, 2026, 10:00:00.120\u{202f}AM",
            "05/Jan/2026:05:00:00.120 -0500",
            "05-JAN-26 10.00.00.120000 AM",
            "2026-Jan-05 10:00:00.120",
            "05.01.2026 10:00:00,120",
            "1/5/26 12:00:00.120 p.m. +02:00",
            "01/05/2026 12:00:00.120 AM -10:00",
        ] {
            assert_eq!(parse(text), parse("1767607200.12"), "{text}");
        }
    }
}
