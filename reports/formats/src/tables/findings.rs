//! Violations with their reasons and replay commands.

use super::summary_table::{SummaryTable, complaint, reason};
use crate::ReplayCommands;
use crate::report::{CellAssessment, ReportCell, ReportVerdict, Seeds};
use crate::terminal::{Terminal, TextStyle};

/// The breaks outside of what is promised, and then, loudly, the cells that are not as they should
/// be.
pub fn findings(summary: &SummaryTable<'_>, calls: &ReplayCommands, terminal: &Terminal) -> String {
    let mut page = String::new();
    let known = found(summary, |cell| {
        cell.verdict == ReportVerdict::Broken && cell.standing == CellAssessment::AsExpected
    });
    if !known.is_empty() {
        let heading = "Violations of guarantees that are not promised";
        page += &format!("{}\n", terminal.paint(TextStyle::Bold, heading));
        let legend =
            "\"2/5 + 1 more\" means 2 of 5 runs, and 1 other scenario. Each command replays one.";
        let legend = &terminal.wrap(legend, 0);
        page += &format!("{}\n", terminal.paint(TextStyle::Dim, legend));
        page += &tell(&known, summary.report.seeds, calls, terminal, |found| found.line(terminal));
    }
    page + &wrong_cells(summary, calls, terminal)
}

/// The cells that are not as they should be.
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

/// The first of all cells of one protocol and guarantee that are of one sort.
struct Found<'a> {
    cell: &'a ReportCell,
    /// In how many other scenarios it is the same.
    more: usize,
}

/// One for each protocol and guarantee (and complaint), those of one scenario together.
fn found<'a>(summary: &SummaryTable<'a>, is: impl Fn(&ReportCell) -> bool) -> Vec<Found<'a>> {
    let mut all: Vec<Found<'a>> = Vec::new();
    for protocol in &summary.protocols {
        for cell in summary.of_protocol(protocol).filter(|cell| is(cell)) {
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
        for found in together {
            page += &format!("  {}\n", text(found));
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
    /// The number of times that it breaks.
    fn extent(&self) -> String {
        let ReportCell { broken_runs, runs, .. } = self.cell;
        let more = match self.more {
            0 => String::new(),
            more => format!(" + {more} more"),
        };
        if *broken_runs == 0 { more } else { format!(" {broken_runs}/{runs}{more}") }
    }

    /// A finding: one line, cut where the terminal ends. The story has the rest.
    fn line(&self, terminal: &Terminal) -> String {
        let guarantee = &self.cell.guarantee;
        let head = format!("{guarantee}{}", self.extent());
        let room = terminal.width.saturating_sub(head.chars().count() + 4);
        let why = reason(self.cell);
        let why = match why.char_indices().nth(room.saturating_sub(3)) {
            Some((end, _)) if why.chars().count() > room => format!("{}...", &why[..end]),
            _ => why.to_owned(),
        };
        format!("{}: {why}", terminal.paint(TextStyle::Notable, &head))
    }

    /// A complaint: told in full.
    fn paragraph(&self, terminal: &Terminal) -> String {
        let complaint = complaint(self.cell);
        let text = match complaint.len() == self.cell.why.len() {
            true => format!("{complaint}{}", self.extent()),
            false => format!("{complaint}{}: {}", self.extent(), reason(self.cell)),
        };
        let text = terminal.wrap(&format!("  {text}"), 4);
        terminal.paint(TextStyle::Bad, text.trim_start())
    }
}
