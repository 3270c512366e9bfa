//! `locklab judge`: checks a lock history that was recorded elsewhere.

mod file;
#[cfg(unix)]
mod worker;

use crate::error::CliError;
use crate::history::judged;
use crate::output::{self, Output};
use clap::{Args, ValueEnum};
use locklab_contract::text::parse_duration;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{Budget, LockSemantics};
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::report::ReportFailure;
use locklab_formats::tables::painted;
use locklab_history::{
    ColumnChoice, DateOrder, EventPattern, Format, HistoryReport, ReadOptions, RecordedHistory,
    TimeUnit, UtcOffset,
};
use locklab_scenarios::program;
use locklab_scenarios::story::{self, ALL_TIME};
use locklab_text::terminal::{Terminal, TextStyle, many};
use locklab_text::visible::{visible, visible_path};
use std::path::PathBuf;
use std::time::Duration;

/// Checks a lock history that was recorded elsewhere.
#[derive(Args, Debug)]
pub(crate) struct Judge {
    /// The history file, or `-` for standard input
    file: PathBuf,
    /// The format of the file [default: detected from its content]
    #[arg(long, value_enum)]
    format: Option<FormatArg>,
    /// Read FIELD from COLUMN, as in `client=pod` (repeatable). The fields are client, lock, action,
    /// message, time, called, returned, outcome, lease, token, mode, life, error and ignore
    /// [default: recognised by their names]
    #[arg(long = "column", value_name = "FIELD=COLUMN", value_delimiter = ',')]
    columns: Vec<ColumnChoice>,
    /// Read a word or a message as an event, as in `acquired=took lock {lock}` (repeatable). The
    /// meanings are acquired, renewed, holding, released, lost, expired and ignore
    #[arg(long = "event", value_name = "MEANING=TEXT")]
    events: Vec<EventPattern>,
    /// The lease of each grant for which the log states none, such as 30s
    #[arg(long, value_name = "TIME", value_parser = lease)]
    lease: Option<Duration>,
    /// The largest difference between the clocks of two hosts, such as 250ms. An overlap that it
    /// could cause or hide is reported as unknown. Pass 0s if all times are from one clock and
    /// exact [default: a recorded overlap of up to 250ms is unknown]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    skew: Option<Duration>,
    /// The UTC offset of timestamps that state no time zone, such as +00:00 [default: they are in
    /// one zone, which may have summer time]
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true)]
    utc_offset: Option<UtcOffset>,
    /// The order of day, month and year in a date such as 01/05/2026 [default: the one that fits
    /// the file]
    #[arg(long, value_enum, value_name = "ORDER")]
    date_order: Option<DateOrderArg>,
    /// The unit of numeric times; only a lease or a skew makes the verdict depend on it [default:
    /// auto-detected for Unix timestamps; otherwise seconds for decimals and nanoseconds for
    /// integers]
    #[arg(long, value_enum, value_name = "UNIT")]
    time_unit: Option<TimeUnitArg>,
    /// The lock model: mutex, owner-aware-mutex, fenced-mutex, reentrant-mutex,
    /// reentrant-fenced-mutex, semaphore:PERMITS, read-write-lock, reentrant-read-write-lock or
    /// upgradable-read-write-lock [default: read-write-lock if any acquire is shared, fenced-mutex
    /// if grants carry tokens, otherwise owner-aware-mutex]
    #[arg(long = "as", value_name = "KIND")]
    kind: Option<LockSemantics>,
    /// Multiply the checker's step limit by FACTOR
    #[arg(long, value_name = "FACTOR", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=1000))]
    budget: u64,
    /// Write the shortest prefix that is not linearizable to FILE, as JSON lines
    #[arg(long, value_name = "FILE")]
    prefix: Option<PathBuf>,
    /// Write an HTML timeline of the history to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum FormatArg {
    /// One JSON object per operation or event
    Json,
    /// A table with a header: CSV, TSV, or the output of psql, mysql or sqlite3
    #[value(alias = "tsv", alias = "table")]
    Csv,
    /// Jepsen's history.edn, history.txt or jepsen.log, or its events as JSON
    #[value(alias = "jepsen")]
    Edn,
    /// Porcupine's operations, as Go writes them in JSON
    Porcupine,
    /// Lines of text, key=value pairs or JSON, with or without a collector's prefix
    Log,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum TimeUnitArg {
    #[value(alias = "seconds")]
    S,
    #[value(alias = "milliseconds")]
    Ms,
    #[value(alias = "microseconds")]
    Us,
    #[value(alias = "nanoseconds")]
    Ns,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum DateOrderArg {
    Dmy,
    Mdy,
    Ymd,
}

impl Judge {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        #[cfg(unix)]
        if let Some(cause) = worker::delegate() {
            return Err(self.lack_of_memory(cause));
        }
        let history = file::read(&self.file, &self.options())?;
        let page = self.html.as_deref().map(Output::at).transpose()?;
        let prefix = self.prefix.as_deref().map(Output::at).transpose()?;
        let steps = Budget::default().steps.saturating_mul(self.budget);
        let report = history.check(self.kind, Budget { steps });
        let summary = summary(&history, &report);
        output::print(&format!("{}\n\n", summary.join("\n")));
        let rows =
            report.verdicts.iter().map(|(guarantee, verdict)| row(guarantee.name(), verdict));
        output::print(&painted(terminal, ["guarantee", "verdict", ""].map(str::to_owned), rows));
        if let Some(events) = report.failing_prefix {
            output::print(&format!(
                "\nThe first {events} calls and returns are not linearizable.\n"
            ));
        }
        match (prefix.zip(self.prefix.as_deref()), report.failing_prefix) {
            (Some((prefix, _)), Some(events)) => {
                prefix
                    .write(|file| file.write_all(history.prefix_as_json_lines(events).as_bytes()));
            }
            (Some((_, path)), None) => output::print(&format!(
                "\nNo prefix was written to `{}`, because `linearizable` is not broken.\n",
                visible_path(path)
            )),
            (None, _) => {}
        }
        if let Some(name) = report.alternative.map(|model| model.name()) {
            output::print(&format!(
                "The history is linearizable as a {name}. If your lock is one, use `--as {name}`.\n"
            ));
        }
        if report.is_broken() && !history.is_leased() {
            output::print("If the lock has a lease, pass `--lease`.\n");
        }
        if let Some(page) = page {
            // The page lists only violations, and would otherwise read as a pass.
            let unknown = Vec::from_iter(report.verdicts.iter().filter_map(|(guarantee, it)| {
                let Verdict::Unknown { reason } = it else { return None };
                Some(format!("{} is unknown: {}", guarantee.name(), visible(reason)))
            }));
            let about: Vec<&str> = summary.iter().chain(&unknown).map(String::as_str).collect();
            let text = html::run(&self.timeline(&history, &report), "recorded", &about, None);
            page.write(|file| file.write_all(text.as_bytes()));
        }
        Ok(match () {
            () if report.is_broken() => Exit::Broken,
            () if report.is_held() => Exit::Fine,
            () => Exit::Undecided,
        })
    }

    fn lack_of_memory(&self, cause: &str) -> CliError {
        let outputs = match self.html.is_some() || self.prefix.is_some() {
            true => "omit `--html` and `--prefix`, ",
            false => "",
        };
        CliError::File(format!(
            "the check of {} {cause}\n  help: {outputs}allow more memory, or split the file by lock \
             and judge each part",
            file::name(&self.file)
        ))
    }

    fn options(&self) -> ReadOptions {
        let format = self.format.map(|format| match format {
            FormatArg::Json => Format::Json,
            FormatArg::Csv => Format::Csv,
            FormatArg::Edn => Format::Edn,
            FormatArg::Porcupine => Format::Porcupine,
            FormatArg::Log => Format::Log,
        });
        let time_unit = self.time_unit.map(|unit| match unit {
            TimeUnitArg::S => TimeUnit::Seconds,
            TimeUnitArg::Ms => TimeUnit::Millis,
            TimeUnitArg::Us => TimeUnit::Micros,
            TimeUnitArg::Ns => TimeUnit::Nanos,
        });
        let date_order = self.date_order.map(|order| match order {
            DateOrderArg::Dmy => DateOrder::DayFirst,
            DateOrderArg::Mdy => DateOrder::MonthFirst,
            DateOrderArg::Ymd => DateOrder::YearFirst,
        });
        ReadOptions {
            format,
            time_unit,
            date_order,
            utc_offset: self.utc_offset,
            columns: self.columns.clone(),
            events: self.events.clone(),
            lease: self.lease,
            skew: self.skew,
        }
    }

    /// Builds the story and the diagram, with the history's own names.
    fn timeline(&self, history: &RecordedHistory, report: &HistoryReport) -> ReportFailure {
        let mut outcome = judged(&history.timeline(), report.model.semantics, Verdict::Held);
        outcome.verdicts = report.verdicts.iter().cloned().collect();
        for verdict in outcome.verdicts.values_mut() {
            if let Verdict::Broken { at, .. } = verdict {
                *at = history.timeline_time(*at);
            }
        }
        let stem = self.file.file_stem().unwrap_or_default().to_string_lossy();
        let name = if file::is_stdin(&self.file) { "standard input" } else { &stem };
        let command = format!("{} judge {}", program::call(), self.file.display());
        let story = story::excerpt(&outcome, ALL_TIME);
        let mut failure = ReportFailure::of(&outcome, &story, "a history", name, command);
        let mut texts = Vec::new();
        for line in &mut failure.story {
            texts.extend(&mut line.node);
            // The report's reasons already have the history's names.
            texts.extend((line.mark != "break").then_some(&mut line.text));
        }
        if let Some(diagram) = &mut failure.diagram {
            texts.extend(&mut diagram.lanes);
            texts.extend(diagram.beliefs.iter_mut().map(|bar| &mut bar.lock));
            texts.extend(diagram.tokens.iter_mut().map(|label| &mut label.owner));
            texts.extend(diagram.endings.iter_mut().map(|ending| &mut ending.lock));
        }
        for text in texts {
            *text = history.with_own_names(text);
        }
        failure
    }
}

fn lease(text: &str) -> Result<Duration, String> {
    let lease = Some(parse_duration(text)?).filter(|lease| !lease.is_zero());
    lease.ok_or_else(|| "a lease must be longer than zero; omit it if the lock has none".to_owned())
}

/// States how the file was read and which model was applied.
fn summary(history: &RecordedHistory, report: &HistoryReport) -> Vec<String> {
    let (operations, clients, locks) = history.counts();
    let counts = [many(operations, "operation"), many(clients, "client"), many(locks, "lock")];
    let lines = [
        format!("history: {} ({})", counts.join(", "), history.format()),
        format!("times:   {}", history.describe_times()),
        format!("model:   {}", report.model),
    ];
    let notes = history.notes().into_iter().map(|note| format!("note:    {}", visible(&note)));
    let timing = history.describe_timing().map(|timing| format!("timing:  {timing}"));
    lines.into_iter().chain(timing).chain(notes).collect()
}

fn row(name: &str, verdict: &Verdict) -> Vec<(TextStyle, String)> {
    let (style, word, reason) = match verdict {
        Verdict::Held => (TextStyle::Good, "held", ""),
        Verdict::Broken { reason, .. } => (TextStyle::Bad, "broken", reason.as_str()),
        Verdict::Unknown { reason } => (TextStyle::Notable, "unknown", reason.as_str()),
        Verdict::NotExercised { reason } => (TextStyle::Dim, "not-exercised", reason.as_str()),
    };
    let reason = visible(reason).into_owned();
    vec![(TextStyle::Plain, name.to_owned()), (style, word.to_owned()), (TextStyle::Plain, reason)]
}
