//! The `Output` of a Porcupine operation.

use super::is_one_of;
use crate::source::SourceHistory;
use locklab_contract::id::Token;
use serde_json::Value;

/// Boolean fields that say whether the operation succeeded.
const SUCCESS: &[&str] = &["ok", "success", "granted", "acquired", "released"];

/// Boolean fields that mark an unknown outcome.
const UNKNOWN: &[&str] = &["unknown", "indeterminate", "timeout", "timedout"];

/// Fields that hold a Go `error`. An error does not prove that the operation had no effect.
const ERROR: &[&str] = &["err", "error"];

const TOKEN: &[&str] = &["token", "fence", "fencingtoken", "fencetoken"];

#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidOutput {
    #[error(
        "its output {0} is neither true nor false; give the result in one of {success}, or mark an \
         unknown outcome in one of {unknown}",
        success = SUCCESS.join(", "),
        unknown = UNKNOWN.join(", ")
    )]
    Unclear(Value),
    #[error("`{name}` is {value}, but must be {expected}")]
    WrongType { name: String, value: Value, expected: &'static str },
}

#[derive(Default)]
pub(super) struct Output {
    /// `None` if the output has no field for it.
    pub(super) success: Option<bool>,
    pub(super) unknown: bool,
    pub(super) token: Option<Token>,
}

impl Output {
    /// Reads an output and records the fields that it does not use in `source`.
    pub(super) fn parse(value: &Value, source: &mut SourceHistory) -> Result<Self, InvalidOutput> {
        let unclear = || InvalidOutput::Unclear(value.clone());
        let fields = match value {
            Value::Null | Value::Bool(_) => {
                return Ok(Self { success: value.as_bool(), ..Self::default() });
            }
            Value::Object(fields) => fields,
            _ => return Err(unclear()),
        };
        let (mut output, mut has_error, mut has_other) = (Self::default(), false, false);
        for (name, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
            let wrong = |expected| InvalidOutput::WrongType {
                name: name.clone(),
                value: value.clone(),
                expected,
            };
            if is_one_of(name, SUCCESS) {
                let success = value.as_bool().ok_or_else(|| wrong("true or false"))?;
                // One struct often serves both methods and leaves the other's field false.
                output.success = output.success.max(Some(success));
            } else if is_one_of(name, UNKNOWN) {
                output.unknown |= value.as_bool().ok_or_else(|| wrong("true or false"))?;
            } else if is_one_of(name, ERROR) {
                has_error |= value != "" && value != false;
            } else if is_one_of(name, TOKEN) {
                let token = value.as_u64().ok_or_else(|| wrong("a whole number from 0"))?;
                output.token = Some(Token(token));
            } else {
                has_other = true;
                source.ignore_field(&format!("Output.{name}"));
            }
        }
        output.unknown |= has_error && output.success != Some(true);
        // The result may be in a field that was not understood.
        if has_other && output.success.is_none() && !output.unknown {
            return Err(unclear());
        }
        Ok(output)
    }
}
