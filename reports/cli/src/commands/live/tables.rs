//! Results of live runs, compared with the simulator.

use comfy_table::CellAlignment;
use locklab_comparison::estimate::Estimate;
use locklab_formats::escaped::escaped;
use locklab_formats::report::ReportMeasures;
use locklab_formats::sheet::{cell, sheet, text};
use locklab_live::bench::Cost;
use locklab_live::compared::Row;
use locklab_scenarios::story::span;
use locklab_text::terminal::{Terminal, TextStyle};
use std::collections::BTreeMap;
use std::time::Duration;

/// The costs of a live run, in one line.
pub(super) fn costs(row: &ReportMeasures) -> String {
    let time = |nanos: u64| span(Duration::from_nanos(nanos));
    let mut said = format!("{} grants", row.grants);
    if let Some(wait) = row.acquire_latency {
        said += &format!(", acquire latency {} (p50) and {} (p99)", time(wait.p50), time(wait.p99));
    }
    if let (Some(messages), Some(writes)) =
        (row.messages_per_grant_permille, row.disk_writes_per_grant_permille)
    {
        said += &format!(
            ", {} messages and {} disk writes per grant",
            tenths(messages.value),
            tenths(writes.value)
        );
    }
    if let Some(recovery) = row.recovery {
        said += &format!(", first grant {} after faults were healed", time(recovery.p50));
    }
    said + "\n"
}

/// The number of times that faults struck, and the time until the lock was granted again.
pub(super) fn injected(strikes: &BTreeMap<&'static str, Vec<Duration>>) -> String {
    let mut page = String::new();
    for (kind, waits) in strikes {
        let mut waits = waits.clone();
        waits.sort_unstable();
        let (Some(longest), median) = (waits.last(), waits.get(waits.len() / 2)) else { continue };
        let median = median.unwrap_or(longest);
        page += &format!(
            "{kind}: injected {} times; time to the next grant was {} (median) and {} (maximum)\n",
            waits.len(),
            span(*median),
            span(*longest),
        );
    }
    page
}

fn estimated(milli: Estimate) -> String {
    tenths(milli.value)
}

fn tenths(milli: u64) -> String {
    format!("{}.{}", milli / 1000, milli % 1000 / 100)
}

/// Prediction and reality, one line for each lock in a scenario.
pub(super) fn compared(rows: &[Row], terminal: &Terminal) -> String {
    let heads = ["scenario", "lock", "violated in simulation", "violated live", ""];
    let mut table = sheet(terminal, heads.map(str::to_owned));
    for row in rows {
        let (paint, said) = compares(row);
        table.add_row([
            cell(TextStyle::Plain, &row.scenario),
            cell(TextStyle::Plain, &row.protocol),
            cell(TextStyle::Plain, row.predicted()),
            cell(TextStyle::Plain, row.broke()),
            cell(paint, said),
        ]);
    }
    text(table, 2) + "\n" + &summary(rows)
}

/// The same for a page in Markdown.
pub(super) fn compared_in_markdown(rows: &[Row]) -> String {
    let mut page = "| scenario | lock | violated in simulation | violated live | |\n".to_owned();
    page += "| --- | --- | --- | --- | --- |\n";
    for row in rows {
        let (_, said) = compares(row);
        let texts = [&row.scenario, &row.protocol, &row.predicted(), &row.broke(), &said];
        page += &format!("| {} |\n", texts.map(|text| escaped(text)).join(" | "));
    }
    page + "\n" + &summary(rows)
}

/// The comparison of a live run with its prediction.
fn compares(row: &Row) -> (TextStyle, String) {
    let differences = row.differences();
    match (&row.failed, differences.is_empty()) {
        (Some(why), _) => (TextStyle::Bad, why.clone()),
        (None, _) if row.is_idle_as_predicted() => {
            (TextStyle::Good, format!("not exercised, as predicted: {}", row.why_idle()))
        }
        (None, _) if row.is_idle() => (TextStyle::Dim, row.why_idle()),
        (None, true) => (TextStyle::Good, "as predicted".to_owned()),
        (None, false) => (TextStyle::Bad, differences.join("; ")),
    }
}

fn summary(rows: &[Row]) -> String {
    let differ = rows.iter().filter(|row| !row.differences().is_empty()).count();
    let idle = rows.iter().filter(|row| row.is_idle()).count();
    let failed = rows.iter().filter(|row| row.failed.is_some()).count();
    format!(
        "{} runs: {} as predicted, {differ} different, {idle} not exercised, {failed} failed.\n",
        rows.len(),
        rows.len() - differ - idle - failed,
    )
}

/// The costs of locking on this machine, and in messages and writes by the simulator's count.
pub(super) fn measured(costs: &[Cost], terminal: &Terminal) -> String {
    let heads = [
        "",
        "clients",
        "grants/s",
        "wait\np50",
        "wait\np99",
        "msgs\n/grant",
        "writes\n/grant",
        "msgs\n(sim)",
        "writes\n(sim)",
    ];
    let mut table = sheet(terminal, heads.map(str::to_owned));
    let none = || "-".to_owned();
    for cost in costs {
        let (live, simulated) = (&cost.live, &cost.simulated);
        let said = [
            cost.clients.to_string(),
            tenths(cost.grants_per_second_milli),
            live.acquire_latency.map_or_else(none, |wait| span(wait.p50)),
            live.acquire_latency.map_or_else(none, |wait| span(wait.p99)),
            live.messages_per_grant_milli.map_or_else(none, estimated),
            live.disk_writes_per_grant_milli.map_or_else(none, estimated),
            simulated.messages_per_grant_milli.map_or_else(none, estimated),
            simulated.disk_writes_per_grant_milli.map_or_else(none, estimated),
        ];
        let said = said.into_iter().map(|said| cell(TextStyle::Plain, said));
        table.add_row(std::iter::once(cell(TextStyle::Bold, &live.protocol)).chain(said));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    text(table, 2)
}
