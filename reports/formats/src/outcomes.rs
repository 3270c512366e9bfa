//! The table with which a comparison begins: what happens to each lock under each kind of fault.
//!
//! It is computed from a report alone, so a saved or merged report gives the same table. A column
//! depends only on the runs of its own lock.

mod answer;
mod blocks;
mod column;
pub(crate) mod elections;
mod lessons;
mod searches;
mod stored;
mod sweep;
mod words;

pub use answer::{Answer, Example, Safety};
pub(crate) use blocks::Block;
pub use elections::Election;
pub use searches::{Searches, Violation, Witness};
pub use sweep::Sweep;
pub(crate) use words::Word;

use crate::report::{Report, ReportProtocol};
use locklab_scenarios::program;
use locklab_scenarios::questions::{ABORT, COST, FENCED, Question, RunId, STALL};
use locklab_scenarios::replay_commands::{ReplayCommands, quoted_lock};

/// Marks a violation of a real product that its simulation does not show.
const KNOWN_MARK: &str = "†";

/// Marks a harm that needs a narrow window.
const RACE_MARK: &str = "*";

/// The heading of the table.
pub(crate) const TITLE: &str = "How much of each fault a lock takes";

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
    pub(crate) answers: Vec<Answer>,
}

impl<'a> OutcomeTable<'a> {
    /// Returns the table, unless the report is incomplete or did not run the questions.
    pub(crate) fn of(report: &'a Report) -> Option<Self> {
        let searches = report.searches.as_ref().filter(|searches| !searches.evidence.is_empty());
        let mut questions = searches
            .map_or(Question::ALL.to_vec(), |it| it.evidence.iter().map(|it| it.row).collect());
        questions.sort();
        questions.dedup();
        let row = |question: Question| {
            let answers =
                report.protocols.iter().map(|lock| Answer::of(report, &lock.name, question));
            Row { question, answers: answers.collect() }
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

    /// Explains the words and marks that occur in the table.
    pub(crate) fn legend(&self) -> String {
        let mut text = match self.searches {
            Some(searches) if searches.evidence.iter().any(|it| it.reach.is_some()) => {
                "Amounts are for the worst timing and job. Waits are for a lasting fault, or a restart after 1 s."
            }
            _ => "This report is from an earlier release, and has no amounts; run `compare` again.",
        }
        .to_owned();
        let lines = self.blocks().into_iter().flat_map(|block| block.lines);
        let texts = Vec::from_iter(lines.flat_map(|line| line.words).map(|word| word.text));
        let meanings = [
            ("safe", "\"Safe\" is promised by the lock, and no run violated it."),
            (RACE_MARK, "A loss with * needs timing within 100 ms."),
            (KNOWN_MARK, "An amount with † is that of the real product."),
            ("bad tokens", "Bad tokens repeat or decrease, but no run lost an update."),
            ("no work done", "With \"no work done\", your job never finishes."),
        ];
        for (_, meaning) in
            meanings.iter().filter(|(word, _)| texts.iter().any(|it| it.contains(word)))
        {
            text += &format!(" {meaning}");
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
                "To see a cell's run, name its row; append `{FENCED}`, `{ABORT}` or `{STALL}` in blocks 2 to 4:"
            ),
            format!("{} run {row} {lock}{}", program::call(), calls.options()),
        )
    }
}

/// Formats a latency in microseconds.
pub(crate) fn latency(micros: u64) -> String {
    format!("{:.*} ms", usize::from(micros < 10_000), micros as f64 / 1e3)
}
