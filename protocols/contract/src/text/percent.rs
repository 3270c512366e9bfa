//! Percentages such as `5`, `0.5` or `"30%"`.
//!
//! The module also works as `#[serde(with = "percent")]` on a `u32` field that holds
//! [`Percent::to_field`].

use super::UsageError;
use serde::de::{self, Deserializer, Visitor};
use serde::ser::Serializer;
use std::fmt;
use std::str::FromStr;

/// A percentage with up to four decimal places.
///
/// Public structs store percentages in `u32` fields. A whole percentage is stored as itself, so
/// `loss_percent: 5` means 5 %. A fractional one is stored as parts per million with the top bit
/// set. Read such a field with [`from_field`](Self::from_field), never by arithmetic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Percent {
    ppm: u64,
}

const FRACTIONAL: u32 = 1 << 31;
const PPM_PER_PERCENT: u64 = 10_000;
const DECIMALS: usize = 4;

impl Percent {
    /// One hundred percent.
    pub const ALL: Self = Self::whole(100);

    /// Returns a whole percentage.
    pub const fn whole(percent: u32) -> Self {
        Self { ppm: percent as u64 * PPM_PER_PERCENT }
    }

    /// Returns the percentage of this many parts per million.
    pub const fn from_ppm(ppm: u64) -> Self {
        Self { ppm }
    }

    /// Reads a `u32` percentage field.
    #[inline]
    pub const fn from_field(field: u32) -> Self {
        match field & FRACTIONAL {
            0 => Self::whole(field),
            _ => Self { ppm: (field ^ FRACTIONAL) as u64 },
        }
    }

    /// Returns the value for a `u32` percentage field. Values that do not fit saturate.
    pub fn to_field(self) -> u32 {
        let fit = |number: u64| number.min(u64::from(FRACTIONAL - 1)) as u32;
        match self.is_whole() {
            true => fit(self.ppm / PPM_PER_PERCENT),
            false => fit(self.ppm) | FRACTIONAL,
        }
    }

    /// Returns the parts per million.
    #[inline]
    pub const fn ppm(self) -> u64 {
        self.ppm
    }

    /// Returns true if there is no fraction.
    #[inline]
    pub const fn is_whole(self) -> bool {
        self.ppm.is_multiple_of(PPM_PER_PERCENT)
    }

    /// Returns the smallest whole percentage that is not less than this one.
    pub fn ceil(self) -> u32 {
        u32::try_from(self.ppm.div_ceil(PPM_PER_PERCENT)).unwrap_or(u32::MAX)
    }

    /// Returns the distance to another percentage.
    #[must_use]
    pub const fn abs_diff(self, other: Self) -> Self {
        Self { ppm: self.ppm.abs_diff(other.ppm) }
    }
}

impl FromStr for Percent {
    type Err = UsageError;

    fn from_str(text: &str) -> Result<Self, UsageError> {
        let number = text.trim().strip_suffix('%').unwrap_or(text).trim();
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        if digits().next().is_none() || !digits().all(|digit| digit.is_ascii_digit()) {
            let help = "write one such as `5`, `0.5` or `30%`";
            return Err(format!("`{text}` is not a percentage; {help}").into());
        }
        let fraction = fraction.trim_end_matches('0');
        if fraction.len() > DECIMALS {
            return Err(format!("the percentage `{text}` has more than four decimal places").into());
        }
        match format!("{whole}{fraction:0<DECIMALS$}").parse() {
            Ok(ppm) if ppm < u64::from(FRACTIONAL) => Ok(Self { ppm }),
            _ => Err(format!("the percentage `{text}` is too large").into()),
        }
    }
}

impl fmt::Display for Percent {
    /// Writes the number without a percent sign.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, fraction) = (self.ppm / PPM_PER_PERCENT, self.ppm % PPM_PER_PERCENT);
        let text = format!("{whole}.{fraction:0DECIMALS$}");
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// Serializes a percentage field as a number.
///
/// # Errors
///
/// Fails if the serializer fails.
pub fn serialize<S: Serializer>(field: &u32, to: S) -> Result<S::Ok, S::Error> {
    let percent = Percent::from_field(*field);
    if percent.is_whole() || !to.is_human_readable() {
        return to.serialize_u32(*field);
    }
    to.serialize_f64(percent.ppm as f64 / PPM_PER_PERCENT as f64)
}

/// Deserializes a percentage field from a number, or from text with an optional percent sign.
///
/// # Errors
///
/// If the value is not a percentage.
pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u32, D::Error> {
    if !from.is_human_readable() {
        return serde::Deserialize::deserialize(from);
    }
    from.deserialize_any(PercentVisitor).map(Percent::to_field)
}

/// Like [`deserialize`], for a plain `u32` that holds only whole percentages.
///
/// # Errors
///
/// If the value is not a whole percentage.
pub fn deserialize_whole<'de, D: Deserializer<'de>>(from: D) -> Result<u32, D::Error> {
    whole(Percent::from_field(deserialize(from)?)).map_err(de::Error::custom)
}

/// Parses a whole percentage with an optional percent sign.
///
/// # Errors
///
/// If the text is not a whole percentage.
pub fn parse_whole(text: &str) -> Result<u32, UsageError> {
    whole(text.parse()?)
}

fn whole(percent: Percent) -> Result<u32, UsageError> {
    let above = percent.ceil();
    if percent.is_whole() {
        return Ok(above);
    }
    let below = above - 1;
    Err(format!("this setting takes whole percentages; use {below} or {above}, not {percent}")
        .into())
}

struct PercentVisitor;

impl Visitor<'_> for PercentVisitor {
    type Value = Percent;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a percentage such as 5, 0.5 or \"30%\"")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Percent, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Percent, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Percent, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Percent, E> {
        self.visit_str(&number.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_and_prints_percentages() {
        for (text, ppm, printed) in [
            ("30", 300_000, "30"),
            ("30%", 300_000, "30"),
            (" 0.50 % ", 5_000, "0.5"),
            (".0001", 1, "0.0001"),
            ("100.01", 1_000_100, "100.01"),
            ("0", 0, "0"),
        ] {
            let percent: Percent = text.parse().expect(text);
            assert_eq!((percent.ppm(), percent.to_string().as_str()), (ppm, printed));
            assert_eq!(Percent::from_field(percent.to_field()), percent);
        }
        for text in ["", "%", ".", "-1", "0,5", "5%%", "1e2", "NaN", "0.00001", "2147483653"] {
            assert!(text.parse::<Percent>().is_err(), "{text}");
        }
    }

    #[test]
    fn whole_percentages_are_stored_as_themselves() {
        assert_eq!("5.0%".parse().map(Percent::to_field), Ok(5));
        assert_eq!(parse_whole("20%"), Ok(20));
        assert!(parse_whole("2.5").unwrap_err().to_string().contains("use 2 or 3"));
    }
}
