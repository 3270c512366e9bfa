//! The impact of violations on the application.

use crate::report::{Report, ReportHarm, ReportMeasures, ReportScenario};
use locklab_text::terminal::{many, percent};
use std::fmt::Write;

/// A line for each lock in each scenario: in how many runs the work went wrong, if its purpose is known; how many
/// updates were lost; and how many jobs were missed or aborted.
pub(super) fn harms(report: &Report) -> String {
    let mut page = String::new();
    for scenario in &report.scenarios {
        let rows = report.measures.iter().filter(|row| row.scenario == scenario.name);
        for row in rows {
            let said: Vec<String> = harm(report, scenario, row)
                .into_iter()
                .chain(lost(row))
                .chain(missed(row))
                .chain(aborted(row))
                .collect();
            if !said.is_empty() {
                let (lock, name) = (&row.protocol, &scenario.name);
                let _ = writeln!(page, "{lock} in {name}: {}", said.join("; "));
            }
        }
    }
    page
}

/// Tells the harm that broken guarantees did to the work.
fn harm(report: &Report, scenario: &ReportScenario, row: &ReportMeasures) -> Vec<String> {
    let of_row = |harm: &ReportHarm| {
        report.sampled().find(|cell| {
            cell.protocol == row.protocol
                && cell.scenario == row.scenario
                && cell.guarantee == harm.guarantee
        })
    };
    let known = scenario.harms.iter();
    let known = known.filter_map(|harm| of_row(harm).map(|cell| (harm, cell)));
    let said = known.map(|(harm, cell)| match cell.broken_runs {
        0 => format!("{} in none of {}", harm.words, many(cell.runs, "run")),
        broken => format!("{} in {broken} of {}", harm.words, many(cell.runs, "run")),
    });
    said.collect()
}

/// The share of updates that were lost, and where it lies.
fn lost(row: &ReportMeasures) -> Option<String> {
    let share = row.lost_updates_permille?;
    let of_all = |permille: u64| percent(permille as f64 / 1_000.0, 1);
    let within = share.within.map_or_else(String::new, |(least, most)| {
        format!(" ({} to {} with 95 % confidence)", of_all(least), of_all(most))
    });
    Some(format!("{} of the updates were lost{within}", of_all(share.value)))
}

/// The jobs that nobody did.
fn missed(row: &ReportMeasures) -> Option<String> {
    let jobs = row.jobs.filter(|jobs| jobs.missed > 0)?;
    Some(format!("{} of {} never ran", jobs.missed, many(jobs.due, "job")))
}

/// The critical sections that did not finish because the lock was lost.
fn aborted(row: &ReportMeasures) -> Option<String> {
    let count = row.by_run.aborted.iter().copied().fold(0, u64::saturating_add);
    (count > 0).then(|| {
        let sections = many(row.grants, "critical section");
        format!("{count} of {sections} aborted because the client lost the lock")
    })
}
