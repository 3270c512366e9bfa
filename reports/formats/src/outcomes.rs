//! The table with which a comparison begins: what happens to each lock under each kind of fault.
//!
//! It is computed from a report alone, so a saved or merged report gives the same table. A column
//! depends only on the runs of its own lock.

mod answer;
mod column;
mod differences;
pub(crate) mod elections;
mod known;
mod searches;
mod sweep;

pub(crate) use answer::Word;
pub use answer::{Answer, Example, Safety};
pub use elections::Election;
pub use searches::{Searches, Violation, Witness};
pub use sweep::Sweep;

use crate::report::{Report, ReportProtocol};
use locklab_comparison::costs::Costs;
use locklab_limits::advice::Column;
use locklab_limits::envelope::LeaseTime;
use locklab_scenarios::program;
use locklab_scenarios::questions::{COST, FENCED, Question, RunId, STALL};
use locklab_scenarios::replay_commands::{ReplayCommands, quoted_lock};
use std::collections::BTreeMap;

/// The number of runs that must exercise a promise before a cell says "safe".
const SAFE_RUNS: u64 = 30;

/// Marks a violation that the search of the row did not find.
const KNOWN_MARK: &str = "†";

/// Marks a row whose fault can coincide with a partition.
const PARTITION_MARK: &str = "*";

/// The heading of the table.
pub(crate) const TITLE: &str = "Worst outcome of each fault, without fencing / with fencing";

/// The outcomes of all locks of a report.
#[derive(Clone, Debug)]
pub(crate) struct OutcomeTable<'a> {
    report: &'a Report,
    searches: Option<&'a Searches>,
    locks: &'a [ReportProtocol],
    pub(crate) rows: Vec<Row>,
}

/// One question, with the answer for each lock.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) question: Question,
    /// The size of the fault, as in "up to 15 s".
    pub(crate) size: String,
    pub(crate) answers: Vec<Answer>,
}

impl<'a> OutcomeTable<'a> {
    /// Returns the table, unless the report is incomplete or did not run the questions.
    pub(crate) fn of(report: &'a Report) -> Option<Self> {
        let searches = report.searches.as_ref().filter(|searches| !searches.bounds.is_empty());
        let questions =
            searches.map_or(Question::ALL.to_vec(), |it| it.bounds.keys().copied().collect());
        let row = |question: Question| {
            let mark = if question.adds_partitions() { PARTITION_MARK } else { "" };
            let bound = searches.and_then(|searches| searches.bounds.get(&question));
            let locks = report.protocols.iter();
            let answers = locks.map(|lock| Answer::of(report, &lock.name, question));
            let size = bound.map(|bound| format!("{bound}{mark}")).unwrap_or_default();
            Row { question, size, answers: answers.collect() }
        };
        let has_questions = report.scenarios.iter().any(|scenario| scenario.call == COST)
            && report.scenarios.len() >= Question::ALL.len();
        let is_complete = report.partial.is_none() && !report.protocols.is_empty();
        (is_complete && (has_questions || searches.is_some())).then(|| Self {
            report,
            searches,
            locks: &report.protocols,
            rows: questions.into_iter().map(row).collect(),
        })
    }

    /// The locks, in the order of the columns.
    pub(crate) fn locks(&self) -> &'a [ReportProtocol] {
        self.locks
    }

    /// Describes the user's deployment in a sentence.
    pub(crate) fn deployment(&self) -> Option<String> {
        Some(format!("With {}.", self.searches?.deployment.as_ref()?))
    }

    /// The median time to acquire a free lock, in microseconds.
    pub(crate) fn latency_us(&self, lock: &str) -> Option<u64> {
        self.searches?.costs.get(lock)?.latency_us
    }

    /// Returns the name that a run's scenario has in the report, where it shows any overrides.
    pub(crate) fn scenario_name<'b>(&'b self, run: &'b RunId) -> &'b str {
        let found = self.searches.iter().flat_map(|it| &it.witnesses).map(|it| &it.scenario);
        let mut scenarios = self.report.scenarios.iter().chain(found);
        scenarios.find(|it| it.call == run.scenario).map_or(&run.scenario, |it| &it.name)
    }

    /// The rows of limits and costs, each with one cell per lock.
    pub(crate) fn costs(&self) -> Vec<(&'static str, Vec<String>)> {
        let Some(searches) = self.searches else { return Vec::new() };
        let row = |cell: &dyn Fn(&Costs) -> Option<String>| {
            let cells = self.locks().iter().map(|it| searches.costs.get(&it.name).and_then(cell));
            cells.map(|cell| cell.unwrap_or_else(|| "-".to_owned())).collect()
        };
        let ratio = |count: Option<u64>, unit: f64| Some(format!("{:.1}", count? as f64 / unit));
        let limit = |time: fn(&Column) -> LeaseTime| {
            let times = self.locks().iter().map(|it| self.column(&it.name).map(time));
            times.map(|time| time.unwrap_or_default().words()).collect()
        };
        let limits = [
            ("tolerated pause", limit(|it| it.tolerated_pause)),
            ("takeover", limit(|it| it.takeover)),
        ];
        let costs = [
            ("servers", row(&|it| Some(it.servers.to_string()))),
            ("uncontended latency", row(&|it| it.latency_us.map(latency))),
            ("messages per grant", row(&|it| ratio(it.messages_per_grant_permille, 1e3))),
            ("syncs per grant", row(&|it| ratio(it.syncs_per_grant_permille, 1e3))),
            ("idle messages per s", row(&|it| ratio(it.idle_messages_per_minute, 60.0))),
        ];
        limits.into_iter().filter(|_| self.shows_limits()).chain(costs).collect()
    }

    /// Explains the words and marks that occur in the table.
    pub(crate) fn legend(&self) -> String {
        let mut text = match self.searches {
            Some(_) => format!(
                "A fault with {PARTITION_MARK} may coincide with partitions, after which connections \
                 deliver their messages late. A stall is the longest extra wait found for any client, under light load."
            ),
            None => {
                "This report has no searches, so worse results are possible; run `compare` again."
                    .to_owned()
            }
        };
        text += " Unless noted, clients check their local view of the lock before each \
            write. With fencing, the storage also rejects stale tokens on reads and writes, so a \
            second holder does not count.";
        if self.shows_limits() {
            text += " The tolerated pause is for the longest job, at the worst timing and without \
                fencing. The takeover is the wait after the holder's machine fails.";
        }
        let answers = self.rows.iter().flat_map(|row| &row.answers);
        let mut results = answers.flat_map(|answer| [&answer.unfenced, &answer.fenced]);
        let meanings = results.clone().filter_map(|it| Some((it.words(), it.meaning()?)));
        for (words, meaning) in BTreeMap::from_iter(meanings).into_iter().rev() {
            text += &format!(" The result \"{words}\" means that {meaning}.");
        }
        if results.any(Safety::is_marked) {
            text += &format!(
                " A result with {KNOWN_MARK} needs a longer fault, a longer job, the worst timing or the real library."
            );
        }
        text
    }

    /// Returns a sentence that introduces a command, and the command, which shows a cell.
    pub(crate) fn command(&self) -> (String, String) {
        let lock = &self.locks()[0].name;
        let lock = match self.sweep().filter(|sweep| sweep.is_option) {
            Some(Sweep { key, values, locks, .. }) => {
                let option = ReplayCommands::quote(&format!("--{key}"));
                format!("{} {option} {}", quoted_lock(&locks[0]), ReplayCommands::quote(&values[0]))
            }
            None => program::lock_arguments(lock).unwrap_or_else(|| quoted_lock(lock)),
        };
        let row = Question::HolderPauses.name();
        let calls = self.report.calls();
        (
            format!(
                "To see the run behind a cell, name its row and lock; the row can end in `{FENCED}` or `{STALL}`:"
            ),
            format!("{} run {row} {lock}{}", program::call(), calls.options()),
        )
    }
}

/// Formats a latency in microseconds.
pub(crate) fn latency(micros: u64) -> String {
    format!("{:.*} ms", usize::from(micros < 10_000), micros as f64 / 1e3)
}
