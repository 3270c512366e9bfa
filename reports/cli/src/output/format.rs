//! `--format`: how the results of a comparison are printed.

use clap::ValueEnum;
use locklab_formats::markdown;
use locklab_formats::outcomes::SearchedReport;
use locklab_formats::tables::{searched_comparison, searched_in_short};
use locklab_formats::terminal::Terminal;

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
    pub(crate) fn render(self, results: &SearchedReport, terminal: &Terminal) -> String {
        let SearchedReport { report, searches } = results;
        match self {
            Self::Table => searched_in_short(report, searches.as_ref(), terminal),
            Self::Details => searched_comparison(report, searches.as_ref(), terminal),
            Self::Json => results.to_json(),
            Self::Markdown => markdown::full_markdown(report, searches.as_ref(), &[]),
        }
    }
}
