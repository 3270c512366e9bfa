//! `--format`: how the results of a comparison are printed.

use clap::ValueEnum;
use locklab_formats::markdown;
use locklab_formats::report::Report;
use locklab_formats::tables::{comparison, in_short};
use locklab_text::terminal::Terminal;

/// The format of printed results.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Format {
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
    pub(crate) fn render(self, report: &Report, terminal: &Terminal) -> String {
        match self {
            Self::Table => in_short(report, terminal),
            Self::Details => comparison(report, terminal),
            Self::Json => report.to_json(),
            Self::Markdown => markdown::markdown(report, &[]),
        }
    }
}
