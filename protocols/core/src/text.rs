//! Durations, shares and rates as people write them in scenario files.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

/// Something that is wrong with what somebody asked for, in a sentence: what it is, and what to do.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct UsageError(String);

impl From<String> for UsageError {
    fn from(sentence: String) -> Self {
        Self(sentence)
    }
}

impl From<&str> for UsageError {
    fn from(sentence: &str) -> Self {
        Self(sentence.to_owned())
    }
}

impl From<UsageError> for String {
    fn from(mistake: UsageError) -> Self {
        mistake.0
    }
}

impl fmt::Display for UsageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for UsageError {}

/// A duration written as `15s`, `1m 30s` or `250ms`; for `#[serde(with = "...")]`.
pub mod duration {
    use super::*;

    /// Serializes it as text.
    ///
    /// # Errors
    ///
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(value: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&humantime::format_duration(*value))
    }

    /// Deserializes it from text.
    ///
    /// # Errors
    ///
    /// If the text is no duration, or a negative one.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        let text = String::deserialize(from)?;
        super::parse_duration(&text).map_err(serde::de::Error::custom)
    }
}

/// A duration that may be missing; for `#[serde(with = "...", default)]`.
pub mod optional_duration {
    use super::*;

    /// Serializes it as text.
    ///
    /// # Errors
    ///
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(value: &Option<Duration>, to: S) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => duration::serialize(value, to),
            None => to.serialize_none(),
        }
    }

    /// Deserializes it from text.
    ///
    /// # Errors
    ///
    /// If the text is no duration, or a negative one.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
        let text = Option::<String>::deserialize(from)?;
        let parsed = text.map(|text| super::parse_duration(&text));
        parsed.transpose().map_err(serde::de::Error::custom)
    }
}

/// Parses a duration.
///
/// # Errors
///
/// Returns a sentence that says what is wrong with the text and how to write it.
pub fn parse_duration(text: &str) -> Result<Duration, UsageError> {
    if text.trim_start().starts_with('-') {
        return Err(format!("the duration `{text}` is negative; write one such as `15s`").into());
    }
    let parsed = humantime::parse_duration(text.trim());
    let duration = parsed.map_err(|error| {
        format!(
            "`{text}` is not a duration ({error}); write one such as `250ms`, `15s` or `1m 30s`"
        )
    })?;
    // A run counts nanoseconds in 64 bits; a hundred years leave room to add.
    if duration > Duration::from_secs(100 * 365 * 24 * 3600) {
        return Err(
            format!("the duration `{text}` is longer than 36500days, a hundred years").into()
        );
    }
    Ok(duration)
}

/// A duration with a sign, written `+11s` or `-11s`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SignedDuration {
    /// True for a shift back, written `-`.
    pub back: bool,
    /// The distance.
    pub by: Duration,
}

impl SignedDuration {
    /// Returns the shift over the same distance the other way.
    pub fn reversed(self) -> Self {
        Self { back: !self.back, by: self.by }
    }
}

impl fmt::Display for SignedDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.back { '-' } else { '+' };
        write!(f, "{sign}{}", humantime::format_duration(self.by))
    }
}

impl Serialize for SignedDuration {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for SignedDuration {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        let (back, rest) = match text.trim().split_at_checked(1) {
            Some(("-", rest)) => (true, rest),
            Some(("+", rest)) => (false, rest),
            _ => (false, text.as_str()),
        };
        let by = parse_duration(rest).map_err(serde::de::Error::custom)?;
        Ok(Self { back, by })
    }
}
