//! Command line errors.

use crate::file_kinds;
use locklab_scenarios::program;
use locklab_scenarios::scenario::ScenarioError;
use locklab_text::visible::visible_path;
use std::path::Path;
use std::{fmt, io};

/// An error that keeps the command from doing its work.
#[derive(Debug)]
pub enum CliError {
    /// The request is invalid, or names something that does not exist.
    Asked(String),
    /// A scenario file is wrong.
    Scenario(Box<ScenarioError>),
    /// A file cannot be read or written.
    File(String),
}

impl CliError {
    /// Creates an error for an invalid request.
    pub fn asked(why: impl fmt::Display) -> Self {
        Self::Asked(why.to_string())
    }

    /// Creates an error for a file of the wrong kind.
    pub fn unfit(what: &str, path: &Path, why: &dyn fmt::Display) -> Self {
        let why =
            file_kinds::mismatch(what, path).unwrap_or_else(|| without_types(&why.to_string()));
        let mut message = format!("`{}` is not {what}: {why}", visible_path(path));
        if let Some(command) = file_kinds::written_by(what) {
            message += &format!("\n  help: create one with `{} {command}`", program::name());
        }
        Self::File(message)
    }

    /// A file cannot be written.
    pub fn unwritable(path: &Path, error: &io::Error) -> Self {
        let is_missing = |parent: &&Path| !parent.as_os_str().is_empty() && !parent.exists();
        let why = match path.parent().filter(is_missing) {
            Some(parent) if error.kind() == io::ErrorKind::NotFound => {
                format!("the directory `{}` does not exist", visible_path(parent))
            }
            _ => error.to_string(),
        };
        Self::File(format!("cannot write `{}`: {why}", visible_path(path)))
    }
}

/// Rewrites a message of the JSON parser without Rust type names.
fn without_types(message: &str) -> String {
    let Some((before, expected)) = message.split_once("expected ") else {
        return message.to_owned();
    };
    let (kind, rest) = expected.split_at(expected.find(" at line").unwrap_or(expected.len()));
    let size = kind.strip_prefix("a tuple of size ");
    let kind = match kind.split(' ').next().unwrap_or_default() {
        "struct" | "map" => "an object".to_owned(),
        "usize" | "u8" | "u16" | "u32" | "u64" => "a non-negative integer".to_owned(),
        "i32" | "i64" => "an integer".to_owned(),
        "enum" => "a string".to_owned(),
        _ => size.map_or(kind.to_owned(), |size| format!("a list of {size}")),
    };
    format!("{before}expected {kind}{rest}")
}

/// Removes the ` (os error 2)` with which the standard library ends an I/O error.
fn without_error_number(message: &str) -> String {
    let parts = message.split_once(" (os error ").and_then(|(before, rest)| {
        let (number, after) = rest.split_once(')')?;
        number.parse::<u32>().is_ok().then_some([before, after])
    });
    parts.map_or_else(|| message.to_owned(), |parts| parts.concat())
}

impl From<ScenarioError> for CliError {
    fn from(error: ScenarioError) -> Self {
        Self::Scenario(Box::new(error))
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Asked(message) | Self::File(message) => {
                write!(f, "error: {}", without_error_number(message))
            }
            Self::Scenario(error) => {
                write!(f, "error: {}", without_error_number(&error.to_string()))?;
                let help = miette::Diagnostic::help(error.as_ref()).map(|help| help.to_string());
                help.map_or(Ok(()), |help| write!(f, "\n  help: {help}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::without_types;

    #[test]
    fn rust_type_names_are_replaced() {
        let messages = [
            (
                "invalid type: integer `1`, expected struct BaselineCell at line 3",
                "an object at line 3",
            ),
            ("invalid length 1, expected a tuple of size 2 at line 1", "a list of 2 at line 1"),
            (
                "invalid value: integer `-1`, expected usize at line 1",
                "a non-negative integer at line 1",
            ),
            ("invalid type: null, expected a string at line 1", "a string at line 1"),
        ];
        for (message, expected) in messages {
            let plain = without_types(message);
            assert_eq!(plain.split_once("expected ").expect("it is kept").1, expected);
        }
        assert_eq!(without_types("it is cut short"), "it is cut short");
    }
}
