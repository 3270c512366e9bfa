//! What can be wrong with the columns of a file, or with one of its rows.

use crate::columns::Field;
use crate::source::SourceError;
use crate::time::TimeUnit;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    #[error("`--column` sets `{0}` twice")]
    ChosenTwice(Field),
    #[error("`{field}` could be `{one}` or `{other}`; choose with `--column {field}={one}`")]
    AmbiguousColumn { field: Field, one: String, other: String },
    #[error("`{0}` appears twice; rename or remove one")]
    DuplicateColumn(String),
    #[error("`{called}` is in {one}, but `{returned}` is in {other}; convert both to one unit")]
    MixedUnits { called: String, one: TimeUnit, returned: String, other: TimeUnit },
    #[error("`{0}` is missing")]
    EmptyCell(Field),
    #[error("`{field}` is missing: {advice}")]
    MissingColumn { field: Field, advice: String },
    #[error("{0}; only an unknown outcome may omit it")]
    NoReturn(Box<Self>),
    #[error("`{field}` is `{cell}`; expected {expected}")]
    InvalidCell { field: Field, cell: String, expected: String },
    #[error("`{field}` is `{cell}`: {reason}")]
    InvalidTime { field: Field, cell: String, reason: &'static str },
    #[error("the time `{0}` was rounded; format the column as text and export it again")]
    RoundedTime(String),
    #[error("the outcome is `{0}`, but only a grant has a token")]
    TokenWithoutGrant(String),
    #[error("some operations name a lock and others do not; name it in all")]
    UnnamedLock,
    #[error("the event has no timestamp such as 2026-01-05 10:00:00")]
    NoTimestamp,
    #[error(
        "the event names no client; begin each line with its client's name, as `kubectl logs \
         --prefix` and `grep -H '' *.log` do"
    )]
    NoClient,
}

impl Problem {
    pub(crate) fn invalid(field: Field, cell: &str, expected: &str) -> Self {
        Self::InvalidCell { field, cell: cell.to_owned(), expected: expected.to_owned() }
    }

    pub(crate) fn at(&self, line: usize) -> SourceError {
        SourceError { line, message: self.to_string() }
    }
}
