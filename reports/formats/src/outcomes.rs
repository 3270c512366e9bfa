//! The table with which a comparison begins: what happens to each lock under each kind of fault.
//!
//! It is computed from a report alone, so a saved or merged report gives the same table. A column
//! depends only on the runs of its own lock.

mod answer;
mod differences;
mod known;

pub use answer::{Answer, Example, Safety, Service};

use crate::report::{Report, ReportMeasures, ReportProtocol, ReportScenario};
use locklab_scenarios::program;
use locklab_scenarios::questions::{COST, FENCED, Question};
use locklab_scenarios::story::span;
use std::time::Duration;

/// The number of runs on which a "safe" rests.
const SAFE_RUNS: u64 = 60;

/// Marks a violation that the sampled runs do not show.
const KNOWN_MARK: &str = "†";

/// The heading of the table.
pub(crate) const TITLE: &str = "Worst outcome of each fault, without fencing / with fencing";

/// The outcomes of all locks of a report.
#[derive(Clone, Debug)]
pub struct OutcomeTable<'a> {
    report: &'a Report,
    pub(crate) rows: Vec<Row>,
}

/// One question, with the answer for each lock.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) question: Question,
    /// The size of the fault, as in "for 20 s".
    pub(crate) size: String,
    pub(crate) answers: Vec<Answer>,
}

impl<'a> OutcomeTable<'a> {
    /// Returns the table, unless the report is incomplete or did not run the questions.
    pub fn of(report: &'a Report) -> Option<Self> {
        let row = |question: Question| {
            let first = scenario_called(report, &question.cases(None)[0].scenario.name);
            let size = first.map(|first| fault_size(question, first)).unwrap_or_default();
            let answers = report.protocols.iter().map(|it| Answer::of(report, &it.name, question));
            Row { question, size, answers: answers.collect() }
        };
        let has_questions =
            scenario_called(report, COST).is_some() && report.scenarios.len() > Question::ALL.len();
        (has_questions && report.partial.is_none() && !report.protocols.is_empty())
            .then(|| Self { report, rows: Question::ALL.map(row).into() })
    }

    /// The locks, in the order of the columns.
    pub(crate) fn locks(&self) -> &'a [ReportProtocol] {
        &self.report.protocols
    }

    /// Every run that a cell refers to, as its lock, scenario and seed.
    pub(crate) fn example_runs(&self) -> impl Iterator<Item = (&String, &String, u64)> {
        let answers = self.rows.iter().flat_map(|row| self.locks().iter().zip(&row.answers));
        answers.flat_map(|(lock, answer)| {
            let examples = [&answer.unfenced.1, &answer.fenced.1, &answer.service.1];
            examples.into_iter().filter_map(move |example| match example.as_ref()? {
                Example::Run { scenario, seed } => Some((&lock.name, scenario, *seed)),
                Example::Known(_) => None,
            })
        })
    }

    /// The rows of costs, each with one cell per lock. A row that is unknown for all is omitted.
    pub(crate) fn costs(&self) -> Vec<(&'static str, Vec<String>)> {
        let report = self.report;
        let column = |lock: &ReportProtocol| {
            let row = scenario_called(report, COST).and_then(|it| runs_of(report, &lock.name, it));
            let sum =
                |column: &[u64]| column.iter().map(|count| *count as f64).fold(0.0, |a, b| a + b);
            // A real library's messages and syncs are not counted.
            let counted =
                row.map(|it| &it.by_run).filter(|it| sum(&it.messages) * sum(&it.grants) > 0.0);
            let per_grant = |total: f64, grants| format!("{:.1}", total / sum(grants));
            let latency = row.and_then(|row| row.acquire_latency);
            [
                known::limits(report, &lock.name).map(|limits| limits.servers.to_string()),
                latency.map(|latency| format!("{:.0} ms", latency.p50 as f64 / 1e6)),
                counted.map(|it| per_grant(sum(&it.messages) - sum(&it.heartbeats), &it.grants)),
                counted.map(|it| per_grant(sum(&it.syncs), &it.grants)),
            ]
        };
        let columns = Vec::from_iter(self.locks().iter().map(column));
        let labels = ["servers", "uncontended latency", "messages per grant", "syncs per grant"];
        let rows = labels.into_iter().enumerate();
        let known = rows.filter(|(row, _)| columns.iter().any(|column| column[*row].is_some()));
        let cells = |row: usize| {
            columns.iter().map(|it| it[row].clone().unwrap_or_else(|| "-".to_owned())).collect()
        };
        known.map(|(row, label)| (label, cells(row))).collect()
    }

    /// Explains the words that occur in the cells.
    pub(crate) fn legend(&self) -> String {
        let occurs = |safety| {
            let mut answers = self.rows.iter().flat_map(|row| &row.answers);
            answers.any(|it| it.unfenced.0 == safety || it.fenced.0 == safety)
        };
        let safe = format!("means no violation in at least {SAFE_RUNS} runs");
        let few = "rests on too few runs to call it safe";
        let meanings = [
            (Safety::Safe, safe.as_str()),
            (Safety::NoViolation, few),
            (Safety::BadTokens, "means that tokens repeat or decrease"),
            (Safety::OwnerRejected, "means that the storage rejects the rightful holder"),
            (
                Safety::NotTested,
                "means that the fault does not apply, or that no run was conclusive",
            ),
        ];
        let used = meanings.into_iter().filter(|(safety, _)| occurs(*safety));
        let start = "Clients check their lock before each write. With fencing, the storage also rejects stale \
            tokens, so a second holder does not count.";
        let mut text = used.fold(start.to_owned(), |text, (safety, meaning)| {
            format!("{text} The result \"{}\" {meaning}.", safety.words())
        });
        let mut results = self.rows.iter().flat_map(|row| &row.answers).flat_map(Answer::safety);
        if results.any(|(.., example)| matches!(example, Some(Example::Known(_)))) {
            text += &format!(
                " A result with {KNOWN_MARK} needs a longer fault, a longer job, the worst timing or the real library."
            );
        }
        text
    }

    /// Returns a sentence that introduces a command, and the command, which shows the first cell.
    pub(crate) fn command(&self) -> (String, String) {
        let lock = &self.locks()[0].name;
        let lock =
            program::lock_arguments(lock).unwrap_or_else(|| crate::ReplayCommands::quote(lock));
        let (row, calls) = (self.rows[0].question.name(), self.report.calls());
        (
            format!(
                "To see the run behind a cell, name its row and lock. For fencing, add `{FENCED}` to the row:"
            ),
            format!("{} run {row} {lock}{}", program::call(), calls.options()),
        )
    }
}

/// Returns a built-in scenario by the name that it has without overrides.
fn scenario_called<'a>(report: &'a Report, name: &str) -> Option<&'a ReportScenario> {
    report.scenarios.iter().find(|scenario| scenario.call == name)
}

fn runs_of<'a>(
    report: &'a Report,
    lock: &str,
    scenario: &ReportScenario,
) -> Option<&'a ReportMeasures> {
    report.measures.iter().find(|row| row.protocol == lock && row.scenario == scenario.name)
}

fn fault_size(question: Question, scenario: &ReportScenario) -> String {
    let lasts = scenario.faults.first().and_then(|fault| fault.lasts);
    match (question, lasts.map(|nanos| span(Duration::from_nanos(nanos)))) {
        (Question::ServerRestarts, _) => "after a power loss".to_owned(),
        (Question::ServerLosesDisk, _) => "also in a partition".to_owned(),
        (Question::ClockJumps, _) => "by an hour".to_owned(),
        (Question::ClocksDrift, _) if scenario.options.is_empty() => "by 30%".to_owned(),
        (Question::ClocksDrift, _) => "by 30%, unless set".to_owned(),
        (_, Some(time)) => format!("for {time}"),
        (_, None) => "for good".to_owned(),
    }
}
