//! Violations with their reasons and replay commands.

use super::summary_table::{SummaryTable, complaint, reason};
use crate::report::{CellAssessment, ReportCell, ReportVerdict, Seeds};
use crate::scenario_title;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_text::terminal::{Terminal, TextStyle, many};

/// Lists the violations that are not promised against, and then the unexpected results.
pub(crate) fn findings(
    summary: &SummaryTable<'_>,
    calls: &ReplayCommands,
    terminal: &Terminal,
) -> String {
    let mut page = String::new();
    let known = found(summary, |cell| {
        cell.verdict == ReportVerdict::Broken && cell.standing == CellAssessment::AsExpected
    });
    if !known.is_empty() {
        let heading = "Violations of guarantees that are not promised";
        page += &format!("{}\n", terminal.paint(TextStyle::Bold, heading));
        let legend = "Each command repeats one failing run.";
        let legend = &terminal.wrap(legend, 0);
        page += &format!("{}\n", terminal.paint(TextStyle::Dim, legend));
        page += &tell(&known, summary.report.seeds, calls, terminal, |found| found.line(terminal));
    }
    page + &wrong_cells(summary, calls, terminal)
}

/// Lists the unexpected results.
pub(super) fn wrong_cells(
    summary: &SummaryTable<'_>,
    calls: &ReplayCommands,
    terminal: &Terminal,
) -> String {
    let mut page = String::new();
    let wrong = found(summary, ReportCell::is_complaint);
    if !wrong.is_empty() {
        let width = terminal.width.min(100);
        let heading = format!("{:!<width$}", "!!!!! UNEXPECTED RESULTS ");
        page += &format!("\n{}\n", terminal.paint(TextStyle::Bad, &heading));
        page +=
            &tell(&wrong, summary.report.seeds, calls, terminal, |found| found.paragraph(terminal));
    }
    page
}

/// The first of the cells with the same lock, guarantee and kind of result.
struct Found<'a> {
    cell: &'a ReportCell,
    /// The number of other scenarios with the same result.
    more: usize,
}

/// One for each protocol and guarantee (and complaint), those of one scenario together.
fn found<'a>(summary: &SummaryTable<'a>, is: impl Fn(&ReportCell) -> bool) -> Vec<Found<'a>> {
    let mut all: Vec<Found<'a>> = Vec::new();
    for protocol in &summary.protocols {
        let mut cells = Vec::from_iter(summary.of_protocol(protocol).filter(|cell| is(cell)));
        // A violation is often the reason why other guarantees were not exercised.
        cells.sort_by_key(|cell| cell.first_broken_seed.is_none());
        for cell in cells {
            let same = |found: &&mut Found<'_>| {
                found.cell.protocol == cell.protocol
                    && found.cell.guarantee == cell.guarantee
                    && found.cell.standing == cell.standing
            };
            match all.iter_mut().find(same) {
                Some(found) => found.more += 1,
                None => all.push(Found { cell, more: 0 }),
            }
        }
    }
    all
}

/// By protocol; those that one run shows together, and its command.
fn tell(
    all: &[Found<'_>],
    seeds: Seeds,
    calls: &ReplayCommands,
    terminal: &Terminal,
    text: impl Fn(&Found<'_>) -> String,
) -> String {
    let mut page = String::new();
    let mut protocol = "";
    for together in all.chunk_by(same_run) {
        let first = together[0].cell;
        if first.protocol != protocol {
            protocol = &first.protocol;
            page += &format!("\n{}\n", terminal.paint(TextStyle::Bold, protocol));
        }
        // A missed goal produces the same line for every guarantee.
        let mut lines: Vec<String> = together.iter().map(&text).collect();
        lines.dedup();
        for line in lines {
            page += &format!("  {line}\n");
        }
        let seed = first.first_broken_seed.unwrap_or(seeds.first);
        let command = calls.replay(&first.scenario, &first.protocol, seed);
        page += &format!("      {}\n", terminal.paint(TextStyle::Dim, &command));
    }
    page
}

fn same_run(a: &Found<'_>, b: &Found<'_>) -> bool {
    let (a, b) = (a.cell, b.cell);
    (&a.protocol, &a.scenario, a.first_broken_seed)
        == (&b.protocol, &b.scenario, b.first_broken_seed)
}

impl Found<'_> {
    /// Describes where and how often the guarantee is violated.
    fn extent(&self) -> String {
        let ReportCell { broken_runs, runs, scenario, .. } = self.cell;
        let scenario = scenario_title(scenario);
        let runs = match broken_runs {
            0 => format!("in {scenario}"),
            _ => format!("in {broken_runs} of {} of {scenario}", many(*runs, "run")),
        };
        match self.more {
            0 => format!(" ({runs})"),
            more => format!(" ({runs}; also in {})", many(more, "other scenario")),
        }
    }

    /// Returns the reason, worded to follow a colon.
    fn reason(&self) -> String {
        match reason(self.cell) {
            timed if timed.starts_with("at ") => timed.replacen(": ", ", ", 1),
            other => other.to_owned(),
        }
    }

    /// Formats a violation that the lock's promises allow.
    fn line(&self, terminal: &Terminal) -> String {
        let guarantee = &self.cell.guarantee;
        let text = format!("  {guarantee}{}: {}", self.extent(), self.reason());
        let text = terminal.wrap(&text, 4);
        let rest = text.trim_start().strip_prefix(guarantee.as_str()).unwrap_or(&text);
        format!("{}{rest}", terminal.paint(TextStyle::Notable, guarantee))
    }

    /// Formats an unexpected result.
    fn paragraph(&self, terminal: &Terminal) -> String {
        let complaint = complaint(self.cell);
        let text = match complaint.len() == self.cell.why.len() {
            true => format!("{complaint}{}", self.extent()),
            false => format!("{complaint}{}: {}", self.extent(), self.reason()),
        };
        let text = terminal.wrap(&format!("  {text}"), 4);
        terminal.paint(TextStyle::Bad, text.trim_start())
    }
}
