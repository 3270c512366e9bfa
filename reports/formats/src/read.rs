//! What the readers of all JSON formats share: the check of the schema, and the errors.

use serde::Deserialize;
use serde_json::error::Category;

/// The reason why a text is not a file of some format.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReadError {
    /// The text ends early. Contains the parser's message.
    #[error("the file is truncated: {0}")]
    Truncated(String),
    /// The text is not JSON.
    #[error("unrecognized format: invalid JSON at line {line} column {column}")]
    Syntax {
        /// The line of the error, from 1.
        line: usize,
        /// Its column, from 1.
        column: usize,
    },
    /// A key or a value does not belong to the format. Contains the parser's message.
    #[error("unrecognized format: {0}")]
    Unrecognized(String),
    /// It does not name its format. Contains the expected schema.
    #[error("missing schema; expected `{0}`")]
    MissingSchema(&'static str),
    /// It has another format or version.
    #[error("its schema is `{found}`; this version reads `{expected}`")]
    OtherSchema {
        /// The schema of the file.
        found: String,
        /// The schema that this version writes.
        expected: &'static str,
    },
    /// It has the right keys, but unusable content, such as totals that contradict its runs.
    /// Contains a clause that says which.
    #[error("{0}")]
    Invalid(String),
}

impl From<serde_json::Error> for ReadError {
    fn from(error: serde_json::Error) -> Self {
        match error.classify() {
            Category::Eof => Self::Truncated(error.to_string()),
            Category::Syntax => Self::Syntax { line: error.line(), column: error.column() },
            Category::Data | Category::Io => Self::Unrecognized(error.to_string()),
        }
    }
}

/// Returns the schema of a file, whatever its other keys are.
pub(crate) fn schema_of(text: &str, expected: &'static str) -> Result<String, ReadError> {
    #[derive(Deserialize)]
    struct Label {
        schema: Option<String>,
    }
    serde_json::from_str::<Label>(text)?.schema.ok_or(ReadError::MissingSchema(expected))
}

/// Returns the schema of a text, if that is JSON and has one.
pub fn declared_schema(text: &str) -> Option<String> {
    schema_of(text, "").ok()
}

pub(crate) fn check_schema(found: &str, expected: &'static str) -> Result<(), ReadError> {
    match found == expected {
        true => Ok(()),
        false => Err(ReadError::OtherSchema { found: found.to_owned(), expected }),
    }
}
