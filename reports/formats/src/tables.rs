//! Terminal tables for a comparison.
//!
//! They show each lock and guarantee across all scenarios ([`glance()`]), violations by scenario
//! ([`detail()`]), costs ([`measures()`]), each violation with its reason and replay command
//! ([`findings()`]), and model-checking results ([`models`]). Unexpected results are marked in the
//! text; colour only reinforces this.

mod comparison;
mod detail;
mod findings;
mod glance;
mod harms;
mod limits;
mod measures;
mod models;
mod once;
mod outcomes;
mod summary_table;

use crate::sheet;
use locklab_text::terminal::{Terminal, TextStyle};

pub use comparison::{comparison, in_short, progress};
pub(crate) use comparison::{not_run, verdict_count};
pub(crate) use detail::detail;
pub(crate) use findings::findings;
pub(crate) use glance::glance;
pub use limits::{choice, limit_items, limits, short_choice};
pub(crate) use measures::{measures, recovery_p50};
pub use models::models;
pub use once::{complaints, once, several};
pub use summary_table::SummaryTable;
pub(crate) use summary_table::{is_idle, reason};

/// A table of set off cells, for other reports than comparisons.
pub fn painted(
    terminal: &Terminal,
    heads: impl IntoIterator<Item = String>,
    rows: impl IntoIterator<Item = Vec<(TextStyle, String)>>,
) -> String {
    let mut table = sheet::sheet(terminal, heads);
    for row in rows {
        table.add_row(row.into_iter().map(|(paint, text)| sheet::cell(paint, text)));
    }
    sheet::text(table, 3)
}
