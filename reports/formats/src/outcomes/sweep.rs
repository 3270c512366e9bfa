//! A comparison in which one setting or number varies.

use super::{Answer, OutcomeTable, Row, Word};
use locklab_limits::wording::{duration, list};
use locklab_scenarios::questions::{FENCED, Question, STALL, STALL_MS, Stall};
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
    /// States the sizes of the jobs and the faults, for a table without all its rows.
    pub(crate) fn bounds(&self) -> String {
        let bound = |question| {
            let row = self.rows.iter().find(|row| row.question == question);
            row.map_or("", |row| &row.size)
        };
        format!(
            "Worst outcomes, for {} (`--hold`), pauses {} (`--pause`) and partitions {}.",
            bound(Question::NoFault),
            bound(Question::HolderPauses),
            bound(Question::HolderPartitioned),
        )
    }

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

    /// Returns the results that differ between the columns, each with the name that `run` accepts.
    pub(crate) fn changes(&self) -> Vec<(String, Vec<Word>)> {
        let mut changes = Vec::new();
        for (suffix, word) in SAFETY {
            let rows = self.rows.iter().filter(|row| row.common(word).is_none());
            changes.extend(rows.map(|row| row.line(suffix, word)));
        }
        let rows = self.rows.iter().filter(|row| row.stalls_differ());
        changes.extend(rows.map(|row| row.line(STALL, stall_length)));
        changes
    }

    /// Names the rows that are unsafe or stop the lock in every column.
    pub(crate) fn constants(&self) -> Vec<String> {
        let sentence = |weakness: &str, has_it: fn(&Answer) -> bool| {
            let rows = self.rows.iter().filter(|row| row.answers.iter().all(has_it));
            let rows = list(rows.map(|row| row.question.name()));
            (!rows.is_empty()).then(|| format!("At every value, it {weakness} in {rows}."))
        };
        let sentences = [
            sentence("is unsafe without fencing", |it| it.unfenced.harm().is_some()),
            sentence("fails even with fencing", |it| it.fenced.harm().is_some()),
            sentence("stops granting", |it| {
                it.stall.as_ref().is_some_and(|it| it.result == Stall::Endless)
            }),
        ];
        sentences.into_iter().flatten().collect()
    }
}

/// Selects one result of a cell.
type Select = fn(&Answer) -> Word;

const SAFETY: [(&str, Select); 2] =
    [("", |it| it.unfenced.word()), (FENCED, |it| it.fenced.word())];

fn stall_length(answer: &Answer) -> Word {
    let text = match answer.stall.as_ref().map(|stall| stall.result) {
        None => "-".to_owned(),
        Some(Stall::Millis(..STALL_MS)) => "under 1 s".to_owned(),
        Some(Stall::Millis(millis)) => duration(millis.saturating_add(500) / 1000 * 1000),
        Some(Stall::Endless) => "forever".to_owned(),
    };
    Word { text, ..answer.service() }
}

impl Row {
    fn line(&self, suffix: &str, word: Select) -> (String, Vec<Word>) {
        (format!("{}{suffix}", self.question.name()), self.answers.iter().map(word).collect())
    }

    fn common(&self, word: Select) -> Option<String> {
        let mut texts = self.answers.iter().map(|answer| word(answer).text);
        texts.next().filter(|first| texts.all(|text| text == *first))
    }

    /// Two searches of one lock can differ by a quarter and a second, so less is not a change.
    fn stalls_differ(&self) -> bool {
        let stalls = self.answers.iter().filter_map(|it| Some(it.stall.as_ref()?.result));
        match (stalls.clone().min(), stalls.max()) {
            (Some(Stall::Millis(least)), Some(Stall::Millis(most))) => {
                most - least > (least / 4).max(STALL_MS)
            }
            (least, most) => least != most,
        }
    }
}
