//! A comparison in which one setting or number varies.

use super::{OutcomeTable, Row};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What varies between the columns. Each lock has consecutive columns, one for each value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Sweep {
    /// The setting or the option.
    pub key: String,
    /// True if it is an option, such as `rtt`, and not a setting of the locks.
    pub is_option: bool,
    /// Its values, in the order of the columns.
    pub values: Vec<String>,
    /// The locks, without that setting.
    pub locks: Vec<String>,
}

impl Sweep {
    pub(crate) fn title(&self) -> String {
        format!("What changes with {}", self.key)
    }
}

impl<'a> OutcomeTable<'a> {
    /// Returns the sweep, if the table has its columns.
    pub(crate) fn sweep(&self) -> Option<&'a Sweep> {
        self.searches?
            .sweep
            .as_ref()
            .filter(|it| it.locks.len() * it.values.len() == self.locks.len())
    }

    /// Returns the name and the columns of each lock of a sweep.
    pub(crate) fn series(&self, sweep: &'a Sweep) -> Vec<(&'a str, Self)> {
        let of_lock = |(index, lock): (usize, &'a String)| {
            let columns = index * sweep.values.len()..(index + 1) * sweep.values.len();
            let row =
                |row: &Row| Row { answers: row.answers[columns.clone()].to_vec(), ..row.clone() };
            let rows = self.rows.iter().map(row).collect();
            (lock.as_str(), Self { locks: &self.locks[columns], rows, ..*self })
        };
        sweep.locks.iter().enumerate().map(of_lock).collect()
    }
}
