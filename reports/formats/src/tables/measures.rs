//! The costs of locking.

use super::summary_table::SummaryTable;
use crate::outcomes::elections::is_election;
use crate::report::{Report, ReportMeasures};
use crate::scenario_title;
use crate::sheet::{cell, sheet, text};
use comfy_table::CellAlignment;
use locklab_scenarios::story::span;
use locklab_text::terminal::{Terminal, TextStyle};
use std::time::Duration;

const LEGEND: &str = "A client's wait for the lock succeeds if it ends in a grant within the \
    scenario's time limit (`progress_within`, usually 30 s). Availability is the time spent in \
    successful waits, divided by the total waiting time, so one long outage outweighs many quick \
    grants. \"Stale rejected\" counts the operations that the storage rejected for a stale fencing \
    token. Recovery is the time to the first grant after all faults are healed.";

/// One row for each protocol in each of these scenarios.
pub(crate) fn measures(
    summary: &SummaryTable<'_>,
    terminal: &Terminal,
    scenarios: &[&str],
) -> String {
    let heads = [
        "",
        "grants",
        "wait\np50",
        "wait\np99",
        "avail-\nability",
        "msgs\n/grant",
        "disk writes\n/grant",
        "stale\nrejected",
        "recovery\np50",
    ];
    let mut page = String::new();
    for scenario in scenarios {
        let rows = summary.report.measures.iter().filter(|row| row.scenario == *scenario);
        page += &format!("in {}\n", scenario_title(scenario));
        let mut table = sheet(terminal, heads.map(str::to_owned));
        rows.for_each(|row| {
            table.add_row(cells(summary.report, row));
        });
        for column in table.column_iter_mut().skip(1) {
            column.set_cell_alignment(CellAlignment::Right);
        }
        page += &text(table, if terminal.width < 96 { 1 } else { 2 });
        page.push('\n');
    }
    if !scenarios.is_empty() {
        page += &format!("{}\n\n", terminal.paint(TextStyle::Dim, &terminal.wrap(LEGEND, 0)));
    }
    page
}

/// Returns the median recovery time, unless the scenario has no fault to recover from.
pub(crate) fn recovery_p50(report: &Report, row: &ReportMeasures) -> Option<u64> {
    let scenario = report.scenarios.iter().find(|scenario| scenario.name == row.scenario)?;
    row.recovery.filter(|_| !scenario.faults.is_empty()).map(|recovery| recovery.p50)
}

fn cells(report: &Report, row: &ReportMeasures) -> Vec<comfy_table::Cell> {
    let none = || "-".to_owned();
    let time = |nanos: u64| span(Duration::from_nanos(nanos));
    let said = [
        row.grants.to_string(),
        row.acquire_latency.map_or_else(none, |wait| time(wait.p50)),
        row.acquire_latency.map_or_else(none, |wait| time(wait.p99)),
        row.availability_permille
            .filter(|_| !is_election(report, row))
            .map_or_else(none, |share| format!("{} %", decimal(share.value, 10))),
        row.messages_per_grant_permille.map_or_else(none, |milli| decimal(milli.value / 100, 10)),
        row.disk_writes_per_grant_permille
            .map_or_else(none, |milli| decimal(milli.value / 100, 10)),
        row.rejected_stale.to_string(),
        recovery_p50(report, row).map_or_else(none, time),
    ];
    let said = said.into_iter().map(|said| cell(TextStyle::Plain, said));
    std::iter::once(cell(TextStyle::Bold, &row.protocol)).chain(said).collect()
}

/// A number of tenths with its point.
fn decimal(tenths: u64, ten: u64) -> String {
    format!("{}.{}", tenths / ten, tenths % ten)
}
