//! Durations and percentages as users write them in files and on the command line.

pub mod percent;

use humantime::DurationError;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

/// An error in user input. The message states the problem and how to fix it.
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

    /// Serializes the duration as text.
    ///
    /// # Errors
    ///
    /// Fails if the serializer fails.
    pub fn serialize<S: Serializer>(value: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&humantime::format_duration(*value))
    }

    /// Deserializes the duration from text.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a duration, or is negative.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        let text = String::deserialize(from)?;
        super::parse_duration(&text).map_err(serde::de::Error::custom)
    }
}

/// A duration that may be missing; for `#[serde(with = "...", default)]`.
pub mod optional_duration {
    use super::*;

    /// Serializes the duration as text.
    ///
    /// # Errors
    ///
    /// Fails if the serializer fails.
    pub fn serialize<S: Serializer>(value: &Option<Duration>, to: S) -> Result<S::Ok, S::Error> {
        match value {
            Some(value) => duration::serialize(value, to),
            None => to.serialize_none(),
        }
    }

    /// Deserializes the duration from text.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a duration, or is negative.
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
/// Fails with a message that explains the problem and the expected format.
pub fn parse_duration(text: &str) -> Result<Duration, UsageError> {
    if text.trim_start().starts_with('-') {
        return Err(format!("the duration `{text}` is negative; use a value such as `15s`").into());
    }
    if let Some(problem) = ambiguity(text) {
        return Err(format!("the duration `{text}` is ambiguous: {problem}").into());
    }
    let parsed = humantime::parse_duration(text.trim());
    let duration = parsed.map_err(|error| {
        let problem = match error {
            DurationError::UnknownUnit { unit, .. } if unit.is_empty() => {
                " (it has no unit)".to_owned()
            }
            DurationError::UnknownUnit { unit, .. } => format!(" (unknown unit `{unit}`)"),
            DurationError::NumberOverflow => " (the number is too large)".to_owned(),
            _ => String::new(),
        };
        format!(
            "`{text}` is not a duration{problem}; use a value such as `250ms`, `15s` or `1m 30s`"
        )
    })?;
    // A run counts nanoseconds in 64 bits. A limit of 100 years leaves headroom for additions.
    if duration > Duration::from_secs(100 * 365 * 24 * 3600) {
        return Err(
            format!("the duration `{text}` exceeds the maximum of 36500days (100 years)").into()
        );
    }
    Ok(duration)
}

/// Finds spellings that `humantime` accepts with a meaning that the user is unlikely to intend.
fn ambiguity(text: &str) -> Option<&'static str> {
    if text.split(|letter: char| !letter.is_alphabetic()).any(|unit| unit == "M") {
        return Some("`M` could be minutes or months; write `m` or `min` for minutes");
    }
    let words = || text.split_whitespace();
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut pairs = words().zip(words().skip(1));
    pairs
        .any(|(word, next)| word.ends_with(is_digit) && next.starts_with(is_digit))
        .then_some("a number has no unit; give each number one, as in `1m 30s`")
}

/// A duration with a sign, written `+11s` or `-11s`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SignedDuration {
    /// True for a backward offset, written `-`.
    pub back: bool,
    /// The magnitude.
    pub by: Duration,
}

impl SignedDuration {
    /// Returns the opposite offset.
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

/// Returns true for a character that is not seen itself, but does something: controls, breaks, marks of
/// direction, marks without a width, tags, and what XML forbids.
pub fn is_hidden(sign: char) -> bool {
    sign.is_control()
        || matches!(
            sign,
            '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}'
                | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
                | '\u{fffe}' | '\u{ffff}' | '\u{e0000}'..='\u{e007f}'
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ambiguous_durations_are_rejected() {
        for text in ["1M", "1 M", "1h30M", "2M 5s", "1.5M", "1 30s"] {
            let error = parse_duration(text).expect_err(text).to_string();
            assert!(error.contains("ambiguous"), "{error}");
        }
        for text in ["90s", "1m 30s", "1 min 30 s", "1m30s", "1.5m", " 90000ms "] {
            assert_eq!(parse_duration(text), Ok(Duration::from_secs(90)), "{text}");
        }
    }
}
