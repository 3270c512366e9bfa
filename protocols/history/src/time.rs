//! Timestamps: numbers in any unit, or ISO 8601.
//!
//! Verdicts depend only on the order of timestamps. The unit matters for display.

mod clock;

pub(crate) use clock::Clock;
pub use clock::TimeUnit;

use chrono::{DateTime, NaiveDateTime};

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
    /// ISO 8601 with a UTC offset.
    Zoned,
    /// ISO 8601 without one.
    Local,
}

/// Parses the timestamps of one file, all of which must use the same notation.
#[derive(Default)]
pub(crate) struct TimeReader {
    notation: Option<Notation>,
    has_fractions: bool,
}

impl TimeReader {
    pub(crate) fn parse(&mut self, text: &str) -> Result<i128, &'static str> {
        let (notation, time) = match parse_number(text) {
            Some(time) => (Notation::Number, time),
            None => parse_iso(text).ok_or(
                "a time must be a plain number or an ISO 8601 timestamp such as \
                 2026-01-05T10:00:00.120Z",
            )?,
        };
        self.has_fractions |= time % ONE != 0;
        match (*self.notation.get_or_insert(notation), notation) {
            (first, this) if first == this => Ok(time),
            (Notation::Number, _) | (_, Notation::Number) => {
                Err("numeric times and timestamps are mixed; use one kind in the whole file")
            }
            _ => Err("some timestamps have a UTC offset and others do not; give all of them one"),
        }
    }
}

/// Parses a decimal number exactly. A float would round nanoseconds since 1970.
fn parse_number(text: &str) -> Option<i128> {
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

/// Parses a timestamp to seconds since 1970.
fn parse_iso(text: &str) -> Option<(Notation, i128)> {
    let (notation, time) = match DateTime::parse_from_rfc3339(text) {
        Ok(time) => (Notation::Zoned, time.to_utc()),
        Err(_) => {
            // Logs and databases also write a space for the `T` and a comma for the point.
            let text = text.replace("UTC", "Z").replace('T', " ").replace(',', ".");
            match DateTime::parse_from_str(&text, "%F %T%.f %#z") {
                Ok(time) => (Notation::Zoned, time.to_utc()),
                Err(_) => {
                    let time = NaiveDateTime::parse_from_str(&text, "%F %T%.f").ok()?;
                    (Notation::Local, time.and_utc())
                }
            }
        }
    };
    let nanos = i128::from(time.timestamp_subsec_nanos()) * (ONE / 1_000_000_000);
    Some((notation, i128::from(time.timestamp()) * ONE + nanos))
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
        for text in ["", ".", "1.2.3", "1e99", "99999999999999999999", "1_000", "01/05/2026 10:00"]
        {
            assert!(parse(text).is_err(), "{text}");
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
        ] {
            assert_eq!(parse(text), parse("1767607200.12"), "{text}");
        }
    }
}
