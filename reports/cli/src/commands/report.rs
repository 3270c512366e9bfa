//! `locklab report`: converts a saved report to any format.

use crate::error::CliError;
use crate::input::{parse_report, read_text, saved_test};
use crate::options::join::Join;
use crate::output::report_files::OutputFiles;
use crate::output::{self, Format, Output};
use crate::stop::end_on_ctrl_c;
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_formats::markdown;
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use std::path::PathBuf;

/// Shows a saved report.
#[derive(Args, Debug)]
pub(crate) struct Report {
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

impl Report {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let text = read_text(&self.report)?;
        if saved_test::is_one(&text) {
            return self.show_test(&text, terminal);
        }
        let mut report = parse_report(&self.report, &text)?;
        self.join.to(&mut report, false)?;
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
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        open.write(&report, &[]);
        output::print(&self.format.render(&report, terminal));
        Ok(Exit::of(&report).max(report.model_exit()))
    }

    /// Shows the report of `locklab test` in this JSON text.
    fn show_test(&self, text: &str, terminal: &Terminal) -> Result<Exit, CliError> {
        self.join.reject_for_test()?;
        let report = saved_test::parse(&self.report, text)?;
        let json = report.to_json();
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
        let present = report.shards.len() as u64;
        let all = report.shard_count;
        if present < all {
            output::tell(&format!("this is only {present} of {all} shards; `merge` combines them"));
        }
        Ok(locklab_formats::test_report::exit(&report))
    }
}
