//! Lock settings that a scenario can override, derived from the lock's type.
//!
//! A lock's settings are its fields. Serde attributes provide the names, doc comments the
//! descriptions, schemars attributes the bounds, and the lock's default value the defaults. Use
//! `#[schemars(skip)]` for a field that is not a setting. The `[lock.NAME]` tables of scenario
//! files, their error messages and `list settings` are all generated from this schema.

#[cfg(test)]
mod tests;

use crate::contract::Side;
use crate::text::{UsageError, parse_duration};
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::fmt;

/// A configurable type: its fields can be serialized, deserialized and described.
///
/// Deriving the serde and schemars traits implements it. Annotate a duration field with
/// `#[serde(with = "text::duration")]` and `#[schemars(with = "String", extend("least" = "1ms",
/// "most" = "1h"))]`.
pub trait Configurable: Serialize + DeserializeOwned + JsonSchema {}

impl<T: Serialize + DeserializeOwned + JsonSchema> Configurable for T {}

/// One setting of a lock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Setting {
    /// The key in a scenario file.
    pub key: String,
    /// A short description.
    pub about: String,
    /// The values that it takes.
    pub values: Values,
    /// The default value as text, or `none`.
    pub default: String,
    /// The only nodes that read it, if not all do: `#[schemars(extend("read_by" = "servers"))]`, or `"clients"`.
    #[serde(skip)]
    pub read_by: Option<Side>,
}

/// A setting with which a lock cannot be built.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("`{key}` {reason}")]
pub struct InvalidSetting {
    /// The key of the setting.
    pub key: String,
    /// The problem, worded to follow the key in a sentence.
    pub reason: String,
}

impl InvalidSetting {
    /// Rejects the value of a key.
    pub fn new(key: &str, reason: impl Into<String>) -> Self {
        Self { key: key.to_owned(), reason: reason.into() }
    }

    /// Rejects the number of servers.
    pub fn servers(reason: impl Into<String>) -> Self {
        Self::new("servers", reason)
    }
}

/// The values that a setting takes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Values {
    /// A duration, written as text: `250ms`, `15s`, `1m 30s`.
    Duration {
        /// The shortest.
        #[serde(rename = "least")]
        min: String,
        /// The longest.
        #[serde(rename = "most")]
        max: String,
    },
    /// A whole number.
    Number {
        /// The smallest.
        #[serde(rename = "least")]
        min: u64,
        /// The largest.
        #[serde(rename = "most")]
        max: u64,
    },
    /// `true` or `false`.
    Flag,
    /// One of these words.
    Word(Vec<String>),
}

impl fmt::Display for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Duration { min, max } => write!(f, "a duration from {min} to {max}"),
            Self::Number { min, max } => write!(f, "an integer from {min} to {max}"),
            Self::Flag => f.write_str("true or false"),
            Self::Word(words) => {
                let quoted: Vec<String> = words.iter().map(|word| format!("\"{word}\"")).collect();
                f.write_str(&quoted.join(" or "))
            }
        }
    }
}

impl Values {
    /// Checks that a value is allowed.
    ///
    /// # Errors
    ///
    /// Returns the problem, worded to follow the key.
    pub fn check(&self, value: &Value) -> Result<(), UsageError> {
        let wrong = || Err(format!("is {value}, but must be {self}").into());
        match (self, value) {
            (Self::Duration { min, max }, Value::String(text)) => {
                let bound = |text: &str| parse_duration(text).expect("bounds are durations");
                let found = parse_duration(text)?;
                if found < bound(min) || found > bound(max) { wrong() } else { Ok(()) }
            }
            (Self::Number { min, max }, Value::Number(number)) => match number.as_u64() {
                Some(number) if (*min..=*max).contains(&number) => Ok(()),
                _ => wrong(),
            },
            (Self::Duration { .. }, Value::Number(number)) => {
                Err(format!("needs a unit and quotes, such as \"{number}s\"").into())
            }
            (Self::Flag, Value::Bool(_)) => Ok(()),
            (Self::Word(words), Value::String(text)) if words.contains(text) => Ok(()),
            _ => wrong(),
        }
    }
}

/// The description of a setting whose field has no documentation.
pub const UNDOCUMENTED: &str = "(undocumented: add a `///` comment to the field)";

fn without_bounds<T>(key: &str) -> String {
    let lock = std::any::type_name::<T>();
    format!(
        "`{key}` of {lock} has no bounds: annotate a number with `#[schemars(range(min = 1, max = \
         9))]`, a duration with `#[schemars(with = \"String\", extend(\"least\" = \"1ms\", \
         \"most\" = \"1h\"))]`, and a field that is not a setting with `#[schemars(skip)]`"
    )
}

/// Returns the settings of a lock, ordered by key.
///
/// # Panics
///
/// Panics if a field in the type's schema is not a duration, number, flag or enum, or has no
/// bounds.
pub fn settings<T: Configurable>(usual: &T) -> Vec<Setting> {
    settings_in(&schemars::schema_for!(T).to_value(), &fields(usual), without_bounds::<T>)
}

/// Returns the settings that a schema describes. `without_bounds` formats the panic message for a
/// key without bounds.
fn settings_in(
    schema: &Value,
    defaults: &Map<String, Value>,
    without_bounds: fn(&str) -> String,
) -> Vec<Setting> {
    let Some(Value::Object(properties)) = schema.get("properties") else {
        return Vec::new();
    };
    let setting = |(key, property): (&String, &Value)| {
        let about = property.get("description").and_then(Value::as_str);
        Setting {
            key: key.clone(),
            about: about.unwrap_or(UNDOCUMENTED).replace('\n', " "),
            values: values(resolved(schema, property))
                .unwrap_or_else(|| panic!("{}", without_bounds(key))),
            default: shown(defaults.get(key)),
            read_by: property.get("read_by").map(|nodes| match nodes.as_str() {
                Some("servers") => Side::Server,
                Some("clients") => Side::Client,
                _ => panic!("`read_by` of `{key}` is {nodes}; expected \"servers\" or \"clients\""),
            }),
        }
    };
    properties.iter().map(setting).collect()
}

/// Returns the default lock with these values applied.
///
/// # Errors
///
/// Returns the key of an invalid value, and the reason.
#[cfg(test)]
pub(crate) fn configured<T: Configurable>(
    usual: &T,
    values: &Map<String, Value>,
) -> Result<T, InvalidSetting> {
    configured_with(usual, &settings(usual), values)
}

/// Like [`configured`], but takes the setting definitions.
pub(super) fn configured_with<T: Configurable>(
    usual: &T,
    known: &[Setting],
    values: &Map<String, Value>,
) -> Result<T, InvalidSetting> {
    let all = overwritten(fields(usual), known, values)?;
    serde_json::from_value(all).map_err(|error| InvalidSetting::new("", error.to_string()))
}

/// Validates each value against its setting, and returns the lock's fields with the values applied.
fn overwritten(
    mut all: Map<String, Value>,
    known: &[Setting],
    values: &Map<String, Value>,
) -> Result<Value, InvalidSetting> {
    for (key, value) in values {
        let Some(setting) = known.iter().find(|setting| setting.key == *key) else {
            return Err(InvalidSetting::new(key, "is not a setting of this lock"));
        };
        setting.values.check(value).map_err(|why| InvalidSetting::new(key, why))?;
        all.insert(key.clone(), value.clone());
    }
    Ok(Value::Object(all))
}

/// Returns all fields of a value, settable or not.
pub(super) fn fields<T: Serialize>(value: &T) -> Map<String, Value> {
    match serde_json::to_value(value) {
        Ok(Value::Object(fields)) => fields,
        other => panic!("a configurable lock must serialize as a table, not as {other:?}"),
    }
}

fn shown(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "none".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
    }
}

/// Returns the values that a property of a schema takes.
fn values(property: &Value) -> Option<Values> {
    if let (Some(min), Some(max)) = (property.get("least"), property.get("most")) {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        return Some(Values::Duration { min: text(min)?, max: text(max)? });
    }
    if let (Some(min), Some(max)) = (property.get("minimum"), property.get("maximum")) {
        return Some(Values::Number { min: min.as_u64()?, max: max.as_u64()? });
    }
    if property.get("type").and_then(Value::as_str) == Some("boolean") {
        return Some(Values::Flag);
    }
    words(property).map(Values::Word)
}

/// Returns the variant names of an enum.
fn words(property: &Value) -> Option<Vec<String>> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    if let Some(Value::Array(all)) = property.get("enum") {
        return all.iter().map(text).collect();
    }
    let Some(Value::Array(all)) = property.get("oneOf") else { return None };
    let mut words = Vec::new();
    for one in all {
        match (one.get("const"), one.get("enum")) {
            (Some(word), _) => words.push(text(word)?),
            (None, Some(Value::Array(several))) => {
                words.extend(several.iter().filter_map(text));
            }
            _ => return None,
        }
    }
    Some(words)
}

/// Resolves a property's `$ref`, if it has one.
fn resolved<'a>(schema: &'a Value, property: &'a Value) -> &'a Value {
    let reference = property.get("$ref").and_then(Value::as_str);
    let found = reference.and_then(|reference| schema.pointer(reference.strip_prefix('#')?));
    found.unwrap_or(property)
}
