//! Command line errors.

use locklab_formats::visible::visible_path;
use locklab_scenarios::scenario::ScenarioError;
use std::fmt;
use std::io;
use std::path::Path;

/// An error that keeps the command from doing its work.
#[derive(Debug)]
pub(super) enum CliError {
    /// The request is invalid, or names something that does not exist.
    Asked(String),
    /// A scenario file is wrong.
    Scenario(Box<ScenarioError>),
    /// A file cannot be read or written.
    File(String),
}

impl CliError {
    /// Creates an error for an invalid request.
    pub(super) fn asked(why: impl fmt::Display) -> Self {
        Self::Asked(why.to_string())
    }

    /// Creates an error for a file of the wrong kind.
    pub(super) fn unfit(what: &str, path: &Path, why: &dyn fmt::Display) -> Self {
        let why = without_types(&why.to_string());
        let made_by = match what {
            "a report" => "compare --json FILE",
            "a baseline" => "gate --baseline FILE --report REPORT --update",
            "a model-checking report" => "check --json FILE",
            "a search summary" => "search --json FILE",
            "an envelope state file" => "envelope --state FILE",
            "a load report" => "load --json FILE",
            _ => "",
        };
        let name = visible_path(path);
        Self::File(match made_by {
            "" => format!("`{name}` is not {what}: {why}"),
            command => {
                format!(
                    "`{name}` is not {what}: {why}\n  help: create one with `locklab {command}`"
                )
            }
        })
    }

    /// A file cannot be written.
    pub(super) fn unwritable(path: &Path, error: &io::Error) -> Self {
        Self::File(format!("cannot write `{}`: {error}", visible_path(path)))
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

/// Rewrites clap's message for a number that is out of range, which uses Rust's range syntax.
pub(super) fn with_plain_range(message: &str) -> Option<String> {
    let (line, rest) = message.split_once('\n')?;
    let (argument, problem) = line.rsplit_once(": ")?;
    let (min, max) = problem.split_once(" is not in ")?.1.split_once("..")?;
    let min = if min.is_empty() { "0" } else { min };
    let limits = match max.strip_prefix('=') {
        Some(max) => format!("between {min} and {max}"),
        None => format!("at least {min}"),
    };
    Some(format!("{argument}: must be {limits}\n{rest}"))
}

impl From<ScenarioError> for CliError {
    fn from(error: ScenarioError) -> Self {
        Self::Scenario(Box::new(error))
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Asked(message) | Self::File(message) => write!(f, "error: {message}"),
            Self::Scenario(error) => {
                write!(f, "error: {error}")?;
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
    fn the_types_of_this_program_are_nobodys_business() {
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
