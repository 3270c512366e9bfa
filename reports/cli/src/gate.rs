//! `locklab gate`: is everything as it was?

use super::error::CliError;
use super::join::Join;
use super::output::{self, Output};
use super::play::play;
use super::stop::end_on_ctrl_c;
use super::{heading, load_report, named, note, read_text};
use clap::Args;
use locklab_formats::ReplayCommands;
use locklab_formats::exit::Exit;
use locklab_formats::gate::{
    Baseline, BaselineChange, ChangeReason, Tolerances, changes, check_whole,
};
use locklab_formats::report::{Report, ReportContext, ReportVerdict, Seeds};
use locklab_formats::terminal::{Terminal, TextStyle, many};
use locklab_formats::visible::visible_path;
use locklab_formats::visible::visible_record;
use locklab_scenarios::catalogue;
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use std::fmt::Write as _;
use std::path::PathBuf;

/// So many news are shown unless all are asked for.
const SHOWN: usize = 20;

/// Compares with what is known to come out, and fails where something got worse.
#[derive(Args, Debug)]
pub(super) struct Gate {
    /// The baseline: which protocols, scenarios and seeds to run, what comes out, and how much
    /// worse it may be
    #[arg(long, value_name = "FILE")]
    baseline: PathBuf,
    /// The report of a comparison that has been made already, instead of making one
    #[arg(long, value_name = "REPORT")]
    json: Option<PathBuf>,
    #[command(flatten)]
    join: Join,
    /// Take what comes out now as the baseline, and show how it changes. Its tolerances stay. If
    /// there is no such file, it is made of the report, or of the whole catalogue
    #[arg(long)]
    update: bool,
    /// Show all news, however many
    #[arg(long)]
    all: bool,
    /// No progress and no notes
    #[arg(long, short)]
    quiet: bool,
}

impl Gate {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let baseline = self.baseline()?;
        let output = self.update.then(|| Output::anew(&self.baseline)).transpose()?;
        let mut report = match &self.json {
            Some(path) => {
                end_on_ctrl_c()?;
                load_report(path)?
            }
            None => match self.played(baseline.as_ref())? {
                Some(report) => report,
                None => return Ok(Exit::Stopped),
            },
        };
        check_whole(&report).map_err(CliError::Asked)?;
        let is_decided = |verdict| matches!(verdict, ReportVerdict::Held | ReportVerdict::Broken);
        if self.update && !report.sampled().any(|cell| is_decided(cell.verdict)) {
            let message = "nothing held or broke in these runs, so a gate with such a baseline would watch nothing";
            return Err(CliError::Asked(message.to_owned()));
        }
        if let Some(own) = report.scenarios.iter().find(|one| !one.options.is_empty()) {
            let (name, options) = (&own.name, own.options.trim());
            let message = format!(
                "`{name}` was played with `{options}`, and a gate plays scenarios as they are: write these numbers into a \
                 scenario file"
            );
            return Err(CliError::Asked(message));
        }
        self.join.to(&mut report, self.quiet)?;
        let changes = match &baseline {
            Some(baseline) if self.update && baseline.seeds != report.seeds => {
                note(self.quiet, "the seeds are others, so the two cannot be compared");
                Vec::new()
            }
            Some(baseline) => changes(&visible_record(baseline), &visible_record(&report))
                .map_err(CliError::asked)?,
            None => Vec::new(),
        };
        output::print(&self.page(&changes, &report, terminal));
        if let Some(output) = output {
            let tolerances = baseline.map_or_else(Tolerances::default, |old| old.tolerances);
            let text = Baseline::of(&report, tolerances).to_json();
            output.write(|file| file.write_all(text.as_bytes()));
            return Ok(Exit::Fine);
        }
        let is_red = changes.iter().any(|change| change.why.is_regression());
        Ok(if is_red { Exit::Broken } else { Exit::Fine })
    }

    /// The baseline; none if one is about to be made.
    fn baseline(&self) -> Result<Option<Baseline>, CliError> {
        if self.update && !self.baseline.exists() {
            return Ok(None);
        }
        let text = read_text(&self.baseline)?;
        // A report says by itself what was run. Without one, that stands in the old baseline alone.
        if self.update && self.json.is_some() && Baseline::is_of_another_version(&text) {
            note(
                self.quiet,
                "the old baseline is another version's, so the two cannot be compared",
            );
            return Ok(None);
        }
        let read = Baseline::from_json(&text);
        read.map(Some).map_err(|why| CliError::unfit("a baseline", &self.baseline, &why))
    }

    /// Runs what the baseline ran; `None` if somebody stopped it.
    fn played(&self, baseline: Option<&Baseline>) -> Result<Option<Report>, CliError> {
        if baseline.is_some_and(|baseline| baseline.processes) {
            return Err(CliError::Asked(format!(
                "the baseline is of real processes, which the gate does not run: `{} real ... --json FILE` does, and \
                 `gate --json FILE` compares",
                program::call()
            )));
        }
        let (registry, scenarios, calls) = match baseline {
            Some(baseline) => self.named(baseline)?,
            None => (program::locks().clone(), catalogue::all(), ReplayCommands::default()),
        };
        let seeds = baseline.map_or(Seeds::while_in_doubt(1), |baseline| baseline.seeds);
        let found = play(&registry, &scenarios, seeds, self.quiet)?;
        let ran =
            ReportContext { registry: &registry, scenarios: &scenarios, seeds, calls: &calls };
        let report = Report::of(&found, &ran);
        if let Some(partial) = report.partial {
            let (runs, all) = (partial.runs, partial.of_runs);
            note(false, &format!("stopped after {runs} of {all} runs; nothing is compared"));
            return Ok(None);
        }
        Ok(Some(report))
    }

    /// The parts of the baseline that still exist.
    fn named(
        &self,
        baseline: &Baseline,
    ) -> Result<(Registry, Vec<Scenario>, ReplayCommands), CliError> {
        let shelf = program::locks();
        let mut calls = ReplayCommands::default();
        let there = |name: &&String| {
            let there = shelf.entry(name);
            if let Err(why) = &there {
                note(self.quiet, &format!("{name}: {why}"));
            }
            there.is_ok()
        };
        let names: Vec<&String> = baseline.protocols.iter().filter(there).collect();
        let registry = shelf.only(&names).map_err(CliError::asked)?;
        let mut scenarios = Vec::new();
        for known in &baseline.scenarios {
            let name = known.path.as_deref().unwrap_or(&known.name);
            match named::scenario(name, &registry, &mut calls) {
                Ok(scenario) => scenarios.push(scenario),
                Err(why) => output::tell(&format!("{}: {why}", known.name)),
            }
        }
        Ok((registry, scenarios, calls))
    }

    fn page(&self, changes: &[BaselineChange], report: &Report, terminal: &Terminal) -> String {
        let (red, news): (Vec<&BaselineChange>, Vec<&BaselineChange>) =
            changes.iter().partition(|change| change.why.is_regression());
        let mut page = String::new();
        if !red.is_empty() {
            page += &heading(terminal, "What must not change");
            page += &listed(&red, terminal);
        }
        if !news.is_empty() {
            page += &heading(terminal, "News");
            let shown = if self.all { news.len() } else { news.len().min(SHOWN) };
            page += &listed(&news[..shown], terminal);
            if shown < news.len() {
                let _ = writeln!(page, "and {} more; `--all` shows them\n", news.len() - shown);
            }
        }
        let outcome = match (self.update, red.is_empty()) {
            (true, _) => "the baseline is written anew",
            (false, true) => "the gate is green",
            (false, false) => "the gate is RED",
        };
        let pairs = report.measures.len();
        let checks = match report.checks.len() {
            0 => String::new(),
            number => format!(", {} of the model checker", many(number, "configuration")),
        };
        let _ = writeln!(
            page,
            "{pairs} pairs of a protocol and a scenario{checks}, {} regressions, {} news: {outcome}.",
            red.len(),
            news.len()
        );
        if !self.update && !red.is_empty() {
            let path = visible_path(&self.baseline);
            // Real processes are run by another command.
            let report = match &self.json {
                Some(file) if report.is_of_processes() => {
                    format!(" --json {}", visible_path(file))
                }
                _ => String::new(),
            };
            let _ = writeln!(
                page,
                "If this is meant: {} gate --baseline {path}{report} --update, and read the difference.",
                program::call()
            );
        }
        page
    }
}

/// Changes by their places, one line each.
fn listed(changes: &[&BaselineChange], terminal: &Terminal) -> String {
    let mut page = String::new();
    for of_place in changes.chunk_by(|one, other| one.place() == other.place()) {
        let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &of_place[0].place()));
        for change in of_place {
            let BaselineChange { what, was, is, note, .. } = change;
            let what = what.as_deref().unwrap_or("");
            let note = note.as_ref().map(|note| format!("  ({note})")).unwrap_or_default();
            let text = format!("  {:<11} {what:<17} {was} -> {is}{note}", change.why.name());
            let paint = match change.why {
                why if why.is_regression() => TextStyle::Bad,
                ChangeReason::Better => TextStyle::Good,
                _ => TextStyle::Plain,
            };
            let _ = writeln!(page, "{}", terminal.paint(paint, &terminal.wrap(&text, 32)));
            if let Some(replay) = &change.replay
                && change.why.is_regression()
            {
                let _ = writeln!(page, "              {replay}");
            }
        }
        page.push('\n');
    }
    page
}
