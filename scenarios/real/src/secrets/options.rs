//! Keeps the secret options of an adapter out of findings and replay commands.

use super::{MARK, Secrets, is_secret, known};
use serde_json::{Map, Value};

/// A replay needs the value of this option.
#[derive(Debug, thiserror::Error)]
#[error(
    "the option `{0}` is a secret, so its value was not saved\n  help: pass `--option {0}=VALUE`, or \
     set LOCKLAB_SECRET_{0}"
)]
pub struct MissingOption(String);

/// The texts and numbers in a value, each with the nearest key.
fn leaves<'a>(key: &'a str, value: &'a Value) -> Vec<(&'a str, String)> {
    match value {
        Value::Object(all) => all.iter().flat_map(|(key, it)| leaves(key, it)).collect(),
        Value::Array(all) => all.iter().flat_map(|it| leaves(key, it)).collect(),
        // These are names in `adapter.toml`.
        _ if ["entry_point", "lacks"].contains(&key) => Vec::new(),
        Value::String(text) if text == MARK => Vec::new(),
        Value::String(text) => vec![(key, text.clone())],
        other => vec![(key, other.to_string())],
    }
}

impl Secrets {
    /// Adds what is secret about an option, or any other value with a name. Returns true if anything is.
    pub(crate) fn add_option(&mut self, key: &str, value: &Value) -> bool {
        leaves(key, value).iter().fold(false, |any, (key, it)| self.add_variable(key, it) | any)
    }
}

/// The value of an option as it may be saved or shown: `***` if it has a secret.
pub fn saved_option(key: &str, value: &Value) -> Value {
    let has_secret = leaves(key, value).iter().any(|(key, it)| is_secret(key, it));
    if has_secret { MARK.into() } else { value.clone() }
}

/// Takes the value of an option from a variable of this process if it is `***`, and has its secrets masked.
///
/// # Errors
///
/// If that variable is not set.
pub fn restore_option(key: &str, value: &mut Value) -> Result<(), MissingOption> {
    if value == MARK {
        let text = super::supplied(key).ok_or_else(|| MissingOption(key.to_owned()))?;
        *value = serde_json::from_str(&text).unwrap_or(text.into());
    }
    known().add_option(key, value);
    Ok(())
}

/// Calls [`restore_option`] for each.
///
/// # Errors
///
/// With the first that is missing.
pub fn restore_options(options: &mut Map<String, Value>) -> Result<(), MissingOption> {
    options.iter_mut().try_for_each(|(key, value)| restore_option(key, value))
}
