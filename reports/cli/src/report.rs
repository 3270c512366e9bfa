//! `locklab report`: a report in any format, made later from its file.

use super::error::CliError;
use super::join::Join;
use super::output::Output;
use super::output_files::OutputFiles;
use super::stop::end_on_ctrl_c;
use super::{load_report, output};
use clap::{Args, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_formats::markdown;
use locklab_formats::tables::{comparison, in_short};
use locklab_formats::terminal::Terminal;
use std::path::PathBuf;

/// Shows a report that was written before.
#[derive(Args, Debug)]
pub(super) struct Report {
    /// A report, as `compare --json`, `run --json` or `live --json` writes it
    #[arg(value_name = "REPORT.json")]
    report: PathBuf,
    #[command(flatten)]
    join: Join,
    /// Write the report for programs to this file, with the checks that joined it
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    outputs: OutputFiles,
    /// The format of the output
    #[arg(long, value_enum, default_value = "table")]
    format: Format,
}

/// The format of printed results.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(super) enum Format {
    /// Tables for a terminal; of all locks in all scenarios, only the answers and what is wrong
    Table,
    /// All tables: what holds, what breaks where, what it costs
    Details,
    /// The record itself, for programs
    Json,
    /// Text for a pull request
    Markdown,
}

impl Report {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let mut report = load_report(&self.report)?;
        self.join.to(&mut report, false)?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let open = self.outputs.open()?;
        let (_, wants_page) = open.wants();
        if wants_page && report.is_of_processes() {
            let why = "real processes were run; `live --html` makes a page of a run";
            return Err(CliError::unfit("a report that a page can be made of", &self.report, &why));
        }
        if let Some(json) = json {
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        open.write(&report);
        let text = match self.format {
            Format::Json => report.to_json(),
            Format::Markdown => markdown::markdown(&report),
            Format::Table => in_short(&report, terminal),
            Format::Details => comparison(&report, terminal),
        };
        output::print(&text);
        if let Some(shard) = &report.shard {
            super::note(
                false,
                &format!(
                    "this is only part {} of {}; `merge` makes a whole of all parts",
                    shard.number, shard.of
                ),
            );
        }
        Ok(Exit::of(&report).max(report.model_exit()))
    }
}
