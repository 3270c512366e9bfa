//! The terminal table of a load report.

use super::{LoadReport, ReportCurve, ReportPoint, share, time};
use crate::tables::painted;
use locklab_text::terminal::{Terminal, TextStyle};

/// A table with a line for each load of each lock, and below it what the words in it mean.
pub fn table(load: &LoadReport, terminal: &Terminal) -> String {
    let heads = ["", "locks\n/s", "served", "p50", "p99", "p99.9", "release\np99", "busy", ""];
    let rows = load.curves.iter().flat_map(|curve| {
        curve.points.iter().enumerate().map(move |(position, point)| row(curve, position, point))
    });
    let mut page = painted(terminal, heads.map(str::to_owned), rows);
    for curve in &load.curves {
        for point in curve.points.iter().filter(|point| !point.seconds.is_empty()) {
            page += &over_time(curve, point, terminal);
        }
    }
    page += &crate::gaps::text(&load.gaps, terminal);
    let legend = "Latency is measured from the scheduled arrival of a request, even if its client was \
         still busy, and excludes the first election and each client's first lock. `served` counts grants made before \
         the run ended. `busy` is the utilization of the busiest server. `knee` marks the highest \
         rate that the lock sustains.";
    page += &format!("\n{}\n", terminal.wrap(legend, 0));
    page
}

/// A table with a line for each second under one load.
fn over_time(curve: &ReportCurve, point: &ReportPoint, terminal: &Terminal) -> String {
    let heads = ["second", "granted", "p50", "p99", "p99.9", "release\np99", "busy"];
    let rows = (1_u32..).zip(&point.seconds).map(|(number, second)| {
        let cells = std::iter::once(number.to_string()).chain(second.cells());
        cells.map(|cell| (TextStyle::Plain, cell)).collect::<Vec<_>>()
    });
    let table = painted(terminal, heads.map(str::to_owned), rows);
    format!(
        "\n{} at {} locks per second, including each client's first lock\n{table}",
        curve.title(),
        point.offered
    )
}

fn row(curve: &ReportCurve, position: usize, point: &ReportPoint) -> Vec<(TextStyle, String)> {
    let ReportPoint { offered, served_permille, p50, p99, p999, .. } = *point;
    let ReportPoint { release_p99, busy_permille, .. } = *point;
    let (style, said) = match curve.knee {
        Some(knee) if knee == offered => (TextStyle::Good, "knee"),
        Some(knee) if knee < offered => (TextStyle::Notable, "saturated"),
        Some(_) | None if point.is_cut => (TextStyle::Bad, "stopped early"),
        Some(_) | None => (TextStyle::Plain, ""),
    };
    let name = if position == 0 { curve.title() } else { String::new() };
    let numbers = [
        offered.to_string(),
        share(served_permille),
        time(p50),
        time(p99),
        time(p999),
        time(release_p99),
        share(busy_permille),
        said.to_owned(),
    ];
    let numbers = numbers.into_iter().map(|number| (style, number));
    std::iter::once((TextStyle::Bold, name)).chain(numbers).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_knee_and_what_is_beyond_it_are_told() {
        let point = |offered: u32, millis: u64| ReportPoint {
            offered,
            served_milli: 99_950,
            served_permille: 990,
            p50: Some(millis * 1_000_000),
            p99: Some(2 * millis * 1_000_000),
            p999: None,
            release_p99: Some(1_000_000),
            busy_permille: 420,
            ..ReportPoint::default()
        };
        let curve = ReportCurve {
            protocol: "ttl".to_owned(),
            clients_in: Some("asia".to_owned()),
            groups: Some(4),
            knee: Some(100),
            points: vec![point(50, 2), point(100, 3), point(200, 900)],
        };
        let load = LoadReport {
            schema: super::super::SCHEMA.to_owned(),
            version: "0.1.0".to_owned(),
            scenario: "load".to_owned(),
            hash: Default::default(),
            rates: Vec::new(),
            first_seed: 1,
            seeds: 1,
            missing: Some(2),
            gaps: vec![locklab_scenarios::gap::Gap::MissingCurves { curves: 2 }],
            curves: vec![curve],
        };
        let page = table(&load, &Terminal::plain(100));
        let lines = page.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        let lines: Vec<String> = lines.collect();
        for line in [
            "ttl x 4 from asia 50 99 % 2 ms 4 ms - 1 ms 42 %",
            "100 99 % 3 ms 6 ms - 1 ms 42 % knee",
            "200 99 % 900 ms 1.8 s - 1 ms 42 % saturated",
            "INCOMPLETE: the command was interrupted before 2 of its curves.",
        ] {
            assert!(lines.iter().any(|found| found == line), "`{line}` is not in\n{page}");
        }
    }
}
