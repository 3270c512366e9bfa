//! `locklab judge`: histories of locks that were recorded elsewhere.

use super::error::CliError;
use super::output::{self, Output};
use super::read_text;
use clap::{Args, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::report::ReportFailure;
use locklab_formats::tables::painted;
use locklab_formats::terminal::{Terminal, TextStyle};
use locklab_protocols::contract::{Guarantee, Mode};
use locklab_protocols::spec::Verdict;
use locklab_protocols::spec::linearizable::{
    Budget, History, HistoryVerdict, LockSemantics, MutexSemantics, OperationOutcome, check,
    read_edn, read_json_lines, read_porcupine, write_json_lines,
};
use locklab_scenarios::history::judged;
use locklab_scenarios::program;
use locklab_scenarios::story::{self, ALL_TIME};
use std::path::PathBuf;

/// Judges a history that was recorded elsewhere.
#[derive(Args, Debug)]
pub(super) struct Judge {
    /// The file with the history
    file: PathBuf,
    /// How it is written [default: by the ending of its name, and its first words]
    #[arg(long, value_enum)]
    format: Option<HistoryFormat>,
    /// The kind of lock: mutex, owner-aware-mutex, fenced-mutex, reentrant-mutex, reentrant-fenced-mutex,
    /// semaphore:N, read-write-lock, reentrant-read-write-lock (taken again to do the same), or
    /// upgradable-read-write-lock (readers that go on to write, and back) [default:
    /// read-write-lock if an acquire has a mode or is a reader's; else fenced-mutex if grants carry tokens; else
    /// owner-aware-mutex]
    #[arg(long = "as", value_name = "KIND")]
    kind: Option<LockSemantics>,
    /// Search TIMES the usual number of steps for an order that explains the history
    #[arg(long, value_name = "TIMES", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=1000))]
    budget: u64,
    /// Write the shortest part of it that does not fit to this file
    #[arg(long, value_name = "FILE")]
    prefix: Option<PathBuf>,
    /// Write a page with its story and a picture to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

/// The ways in which histories are written.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum HistoryFormat {
    /// One operation in each line, as Locklab writes them
    Json,
    /// As Jepsen writes them
    Edn,
    /// The operations of Porcupine, as Go writes them in JSON
    Porcupine,
}

impl Judge {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let text = read_text(&self.file)?;
        let mut history = self.read(&text)?;
        // Whoever says what kind of lock it is needs no guess.
        history.semaphore &= self.kind.is_none();
        if history.operations.is_empty() {
            let why = "there is no operation in it that may have happened";
            return Err(CliError::unfit("a history", &self.file, &why));
        }
        let page = self.html.as_deref().map(Output::at).transpose()?;
        let prefix = self.prefix.as_deref().map(Output::at).transpose()?;
        let kind = self.kind.unwrap_or_else(|| usual_kind(&history));
        let steps = Budget::default().steps.saturating_mul(self.budget);
        let verdict = check(&history, kind, Budget { steps });
        let is_idle =
            !history.operations.iter().any(|one| matches!(one.outcome, OperationOutcome::Ok(_)));
        let said = match in_words(&verdict) {
            Verdict::Held if is_idle => {
                Verdict::not_exercised("no operation is known to have succeeded")
            }
            said => said,
        };
        let mut rows = vec![row("linearizable", &said)];
        let outcome = judged(&history, kind, said);
        let others = outcome.verdicts.iter().filter(|(one, _)| **one != Guarantee::Linearizable);
        let carried =
            others.filter(|(_, verdict)| !matches!(verdict, Verdict::NotExercised { .. }));
        rows.extend(carried.map(|(guarantee, verdict)| row(guarantee.name(), verdict)));
        output::print(&painted(terminal, ["guarantee", "verdict", ""].map(str::to_owned), rows));
        if let HistoryVerdict::Broken { prefix: events, .. } = verdict {
            let cut = history.first_events(events);
            output::print(&format!(
                "\nThe first {events} calls and returns, of {} operations, fit no order.\n",
                cut.operations.len()
            ));
            if let Some(prefix) = prefix {
                prefix.write(|file| file.write_all(write_json_lines(&cut).as_bytes()));
            }
        }
        if let Some(page) = page {
            let name = self.file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let story = story::excerpt(&outcome, ALL_TIME);
            let again = format!("{} judge {}", program::call(), self.file.display());
            let told = ReportFailure::of(&outcome, &story, ("a history", &name), again);
            let text =
                html::run(&told, "recorded", &["A history that was recorded elsewhere."], None);
            page.write(|file| file.write_all(text.as_bytes()));
        }
        let worst = outcome.verdicts.values().any(Verdict::is_broken);
        Ok(match verdict {
            HistoryVerdict::Broken { .. } => Exit::Broken,
            _ if worst => Exit::Broken,
            HistoryVerdict::Unknown { .. } => Exit::Undecided,
            HistoryVerdict::Fits if is_idle => Exit::Undecided,
            HistoryVerdict::Fits => Exit::Fine,
        })
    }

    fn read(&self, text: &str) -> Result<History, CliError> {
        let format = self.format.unwrap_or_else(|| {
            let ending = self.file.extension().unwrap_or_default();
            match () {
                () if ending == "edn" => HistoryFormat::Edn,
                () if text.contains("\"ClientId\"") || text.contains("\"Call\"") => {
                    HistoryFormat::Porcupine
                }
                () => HistoryFormat::Json,
            }
        });
        let wrong = |why: &dyn std::fmt::Display| CliError::unfit("a history", &self.file, why);
        match format {
            HistoryFormat::Json => read_json_lines(text).map_err(|error| {
                wrong(&format!("{error}\n`{} judge --help` shows a line", program::call()))
            }),
            HistoryFormat::Edn => read_edn(text).map_err(|error| wrong(&error)),
            HistoryFormat::Porcupine => read_porcupine(text).map_err(|error| wrong(&error)),
        }
    }
}

/// A read-write lock if there are readers. Else a mutex that its owner releases, with tokens if any grant has one.
fn usual_kind(history: &History) -> LockSemantics {
    if history.operations.iter().any(|operation| operation.action.mode() != Mode::Exclusive) {
        return MutexSemantics::READ_WRITE.into();
    }
    let has_token = |outcome| matches!(outcome, OperationOutcome::Ok(Some(_)));
    let fenced = history.operations.iter().any(|operation| has_token(operation.outcome));
    let name = if fenced { "fenced-mutex" } else { "owner-aware-mutex" };
    name.parse().expect("it is one of the kinds")
}

fn in_words(verdict: &HistoryVerdict) -> Verdict {
    match verdict {
        HistoryVerdict::Fits => Verdict::Held,
        HistoryVerdict::Broken { at, reason, .. } => {
            Verdict::broken(locklab_protocols::time::Time(*at), reason.clone())
        }
        HistoryVerdict::Unknown { reason } => Verdict::Unknown { reason: reason.clone() },
    }
}

fn row(name: &str, verdict: &Verdict) -> Vec<(TextStyle, String)> {
    let (paint, said, why) = match verdict {
        Verdict::Held => (TextStyle::Good, "held", String::new()),
        Verdict::Broken { reason, .. } => (TextStyle::Bad, "broken", reason.clone()),
        Verdict::Unknown { reason } => (TextStyle::Notable, "unknown", reason.clone()),
        Verdict::NotExercised { reason } => (TextStyle::Dim, "not-exercised", reason.clone()),
    };
    vec![(TextStyle::Plain, name.to_owned()), (paint, said.to_owned()), (TextStyle::Plain, why)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_lock_follows_from_what_its_acquires_say() {
        let kind = |with: &str| {
            let line = r#"{"client":1,"lock":1,"action":"acquire","called":1,"returned":2,"outcome":"ok"}"#;
            usual_kind(
                &read_json_lines(&line.replace('}', &format!("{with}}}"))).expect("a history"),
            )
        };
        assert_eq!(kind(""), MutexSemantics::PLAIN.into());
        assert_eq!(kind(r#","token":1"#), MutexSemantics::FENCED.into());
        assert_eq!(
            kind(r#","mode":"protected-read","token":1"#),
            MutexSemantics::READ_WRITE.into()
        );
    }
}
