//! Timestamps: numbers in any unit, or dates with times.
//!
//! Without a lease or a skew, verdicts depend only on the order of timestamps.

mod clock;
mod date;

pub(crate) use clock::Clock;
pub use clock::TimeUnit;
pub use date::DateOrder;
pub(crate) use date::is_zone;

use date::{Extent, Timestamp};

/// Times are fixed-point numbers with this many decimal places. That is far finer than any clock,
/// so the EDN reader can order equal times by adding one without changing how they are shown.
const DECIMALS: u32 = 18;

/// The fixed-point value of 1.
const ONE: i128 = 10_i128.pow(DECIMALS);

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

/// Parses the timestamps of one file, all of which must use the same notation.
#[derive(Default)]
pub(crate) struct TimeReader {
    /// How to read a date such as `01/05/2026`.
    order: DateOrder,
    /// True to read a number such as `20260105100000` as a date.
    reads_digits_as_dates: bool,
    /// The unit in the name of a time column.
    pub(crate) named_unit: Option<TimeUnit>,
    /// The first timestamp whose meaning depended on `order`.
    pub(crate) first_unordered: Option<String>,
    notation: Option<Notation>,
    /// The time zone of the first timestamp, if its offset is not known.
    zone: Option<Option<String>>,
    has_fractions: bool,
    has_number_that_is_no_date: bool,
}

impl TimeReader {
    pub(crate) fn new(order: DateOrder, reads_digits_as_dates: bool) -> Self {
        Self { order, reads_digits_as_dates, ..Self::default() }
    }

    /// Returns true if the times were read as numbers, but every one is also a date and a time.
    pub(crate) fn numbers_are_dates(&self) -> bool {
        self.is_numeric() && !self.has_number_that_is_no_date
    }

    pub(crate) fn parse(&mut self, text: &str) -> Result<i128, &'static str> {
        let (notation, time) = match parse_number(text).filter(|_| !self.reads_digits_as_dates) {
            Some(time) => {
                self.has_number_that_is_no_date =
                    self.has_number_that_is_no_date || !date::is_compact(text);
                (Notation::Number, time)
            }
            None => self.parse_timestamp(text)?,
        };
        self.has_fractions |= time % ONE != 0;
        match (*self.notation.get_or_insert(notation), notation) {
            (first, this) if first == this => Ok(time),
            (Notation::Number, _) | (_, Notation::Number) => {
                Err("numeric times and timestamps are mixed; use one kind in the whole file")
            }
            (Notation::Local(_), Notation::Local(_)) => {
                Err("some timestamps have a full date and others do not; give all of them one")
            }
            _ => Err("some timestamps have a UTC offset and others do not; give all of them one"),
        }
    }

    pub(crate) fn is_numeric(&self) -> bool {
        self.notation == Some(Notation::Number)
    }

    /// Parses a timestamp that is not the time of an event. Returns `None` if it cannot be compared
    /// with those times, as when only one has a UTC offset.
    pub(crate) fn compatible(&self, text: &str) -> Result<Option<i128>, &'static str> {
        let mut reader = Self::new(self.order, false);
        let time = reader.parse(text)?;
        Ok((reader.notation == self.notation && reader.zone == self.zone).then_some(time))
    }

    /// Parses a timestamp to seconds since 1970.
    fn parse_timestamp(&mut self, text: &str) -> Result<(Notation, i128), &'static str> {
        let timestamp = Timestamp::parse(text)?;
        if timestamp.depends_on_order() {
            self.first_unordered.get_or_insert_with(|| text.to_owned());
        }
        let (time, extent) = timestamp.resolve(self.order)?;
        let notation = match (timestamp.offset, extent) {
            (Some(_), Extent::FullDate) => Notation::Zoned,
            _ => Notation::Local(extent),
        };
        if *self.zone.get_or_insert_with(|| timestamp.other_zone.clone()) != timestamp.other_zone {
            return Err("the time zone changes, and its offset is not known; write UTC offsets");
        }
        let nanos = i128::from(time.timestamp_subsec_nanos()) * (ONE / 1_000_000_000);
        Ok((notation, i128::from(time.timestamp()) * ONE + nanos))
    }
}

/// Parses a decimal number exactly. A float would round nanoseconds since 1970.
pub(crate) fn parse_number(text: &str) -> Option<i128> {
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
    let significant = digits().count().min(length);
    let value = digits().take(significant).try_fold(0_i128, |value, digit| {
        value.checked_mul(10)?.checked_add(i128::from(digit - b'0'))
    })?;
    let value =
        value.checked_mul(10_i128.checked_pow(u32::try_from(length - significant).ok()?)?)?;
    (value <= MAX).then_some(sign * value)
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
