//! `locklab report`: converts a saved report to any format.

use super::error::CliError;
use super::join::Join;
use super::output::Output;
use super::output_files::OutputFiles;
use super::stop::end_on_ctrl_c;
use super::{output, parse_report, read_text, saved_test};
use clap::{Args, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_formats::outcomes::SearchedReport;
use locklab_formats::tables::{searched_comparison, searched_in_short};
use locklab_formats::terminal::Terminal;
use locklab_formats::{markdown, test_report};
use std::path::PathBuf;

/// Shows a saved report.
#[derive(Args, Debug)]
pub(super) struct Report {
    /// Report written by the `--json` option of `compare`, `run`, `test`, `real` or `live`
    #[arg(value_name = "REPORT.json")]
    report: PathBuf,
    #[command(flatten)]
    join: Join,
    /// Write the report, including any results added with --check, to FILE as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    outputs: OutputFiles,
    /// Output format
    #[arg(long, value_enum, default_value = "table")]
    format: Format,
}

/// The format of printed results.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(super) enum Format {
    /// A summary table and any unexpected results. For scenarios that you name, the same as `details`
    Table,
    /// All tables: guarantees, violations by scenario, and costs
    Details,
    /// The full report as JSON
    Json,
    /// Markdown for a pull request comment
    Markdown,
}

impl Format {
    /// Renders a report in this format.
    pub(super) fn render(self, results: &SearchedReport, terminal: &Terminal) -> String {
        let SearchedReport { report, searches } = results;
        match self {
            Self::Table => searched_in_short(report, searches.as_ref(), terminal),
            Self::Details => searched_comparison(report, searches.as_ref(), terminal),
            Self::Json => results.to_json(),
            Self::Markdown => markdown::full_markdown(report, searches.as_ref(), &[]),
        }
    }
}

impl Report {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let text = read_text(&self.report)?;
        if saved_test::is_one(&text) {
            return self.show_test(text, terminal);
        }
        let mut saved = parse_report(&self.report, &text)?;
        self.join.to(&mut saved.report, false)?;
        let report = &saved.report;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let open = self.outputs.open()?;
        let (_, wants_page) = open.wants();
        if wants_page && report.is_of_processes() {
            let why = "it was recorded with real processes; use `live --html` to get a page for such a \
                 run";
            return Err(CliError::unfit(
                "a report that can be converted to HTML",
                &self.report,
                &why,
            ));
        }
        if let Some(json) = json {
            let text = saved.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        open.write(report, saved.searches.as_ref(), &[]);
        output::print(&self.format.render(&saved, terminal));
        if let Some(shard) = &report.shard {
            super::note(
                false,
                &format!(
                    "this is only shard {} of {}; use `merge` to combine all shards",
                    shard.number, shard.of
                ),
            );
        }
        Ok(Exit::of(report).max(report.model_exit()))
    }

    /// Shows the report of `locklab test` in this JSON text.
    fn show_test(&self, json: String, terminal: &Terminal) -> Result<Exit, CliError> {
        self.join.reject_for_test()?;
        let report = saved_test::parse(&self.report, &json)?;
        let copy = self.json.as_deref().map(Output::at).transpose()?;
        self.outputs.open()?.write_test(&report);
        if let Some(copy) = copy {
            copy.write(|file| file.write_all(json.as_bytes()));
        }
        output::print(&match self.format {
            Format::Json => json,
            Format::Markdown => markdown::test_markdown(&report),
            Format::Table => test_report::text(&report, false, terminal),
            Format::Details => test_report::text(&report, true, terminal),
        });
        let (present, all) = (report.shards.len() as u64, report.shard_count);
        if present < all {
            output::tell(&format!("this is only {present} of {all} shards; `merge` combines them"));
        }
        Ok(test_report::exit(&report))
    }
}
