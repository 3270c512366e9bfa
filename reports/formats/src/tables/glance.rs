//! Each protocol with each guarantee, at a glance.

use super::summary_table::SummaryTable;
use crate::report::{ReportCell, ReportVerdict};
use crate::sheet::{cell, sheet, text};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::{Terminal, TextStyle};

/// One row for each protocol, one column for each guarantee, the worst over all scenarios; in as many tables below
/// each other as whole words need.
pub(crate) fn glance(summary: &SummaryTable<'_>, terminal: &Terminal) -> String {
    let guarantees = summary.tested();
    let names = summary.protocols.iter().map(|name| name.len()).max().unwrap_or(0);
    let room = (terminal.width.saturating_sub(names + 2) / COLUMN).max(1);
    let columns = guarantees.len().div_ceil(guarantees.len().div_ceil(room).max(1)).max(1);
    let one = summary.scenarios.len() == 1;
    let mut seen = Seen::default();
    let mut tables = String::new();
    for guarantees in guarantees.chunks(columns) {
        let heads = guarantees.iter().map(|guarantee| guarantee.heading().to_owned());
        let mut table = sheet(terminal, std::iter::once(String::new()).chain(heads));
        for protocol in &summary.protocols {
            let mut row = vec![cell(TextStyle::Bold, protocol)];
            for guarantee in guarantees {
                let cells: Vec<&ReportCell> = summary.of_guarantee(protocol, *guarantee).collect();
                let (paint, said) = worst(&cells, one, &mut seen);
                row.push(cell(paint, said));
            }
            table.add_row(row);
        }
        tables += &format!("\n{}", text(table, 1));
    }
    let untested: Vec<&str> = Guarantee::ALL
        .into_iter()
        .filter(|guarantee| !guarantees.contains(guarantee))
        .map(Guarantee::name)
        .collect();
    let mut page = String::new();
    for line in seen.legend(one) {
        page += &terminal.paint(TextStyle::Dim, &terminal.wrap(&line, LEGEND));
        page.push('\n');
    }
    if !untested.is_empty() {
        let line = format!("Not exercised here: {}.", untested.join(", "));
        page += &terminal.paint(TextStyle::Dim, &terminal.wrap(&line, 0));
        page.push('\n');
    }
    page + &tables
}

/// In this column of the legend the meanings begin.
const LEGEND: usize = 12;

/// A column needs so much room for whole words.
const COLUMN: usize = 10;

/// The marks in the table, for its legend.
#[derive(Default)]
struct Seen {
    promise: bool,
    breaks: bool,
    alarm: bool,
    unknown: bool,
    untested: bool,
}

/// The text for one guarantee of one protocol.
fn worst(cells: &[&ReportCell], one: bool, seen: &mut Seen) -> (TextStyle, String) {
    let with = |verdict| cells.iter().filter(|cell| cell.verdict == verdict).count();
    let (held, broken) = (with(ReportVerdict::Held), with(ReportVerdict::Broken));
    let alarms = cells.iter().filter(|cell| cell.is_alarm()).count();
    let share = |scenarios: usize| {
        let sum = |of: fn(&ReportCell) -> u64| {
            cells.iter().fold(0_u64, |sum, cell| sum.saturating_add(of(cell)))
        };
        let (runs, broken_runs) = (sum(|cell| cell.runs), sum(|cell| cell.broken_runs));
        if one { format!("{broken_runs}/{runs}") } else { format!("{scenarios}/{}", held + broken) }
    };
    if alarms > 0 {
        seen.alarm = true;
        (TextStyle::Bad, format!("BROKEN!\n{}", share(alarms)))
    } else if broken > 0 {
        seen.breaks = true;
        (TextStyle::Notable, format!("broken\n{}", share(broken)))
    } else if with(ReportVerdict::Unknown) > 0 {
        seen.unknown = true;
        (TextStyle::Notable, "unknown".to_owned())
    } else if held > 0 {
        let is_promised = cells.iter().any(|cell| cell.promised);
        seen.promise |= is_promised;
        (TextStyle::Good, if is_promised { "held*" } else { "held" }.to_owned())
    } else {
        seen.untested = true;
        (TextStyle::Dim, "-".to_owned())
    }
}

impl Seen {
    fn legend(&self, one: bool) -> Vec<String> {
        let of = if one { "M runs" } else { "the M scenarios that exercised it" };
        let mut lines = vec!["held        in every run that exercised it".to_owned()];
        if self.breaks {
            lines.push(format!(
                "broken N/M  violated in N of {of}, but not promised in those N: a limit of the \
                 lock, not a bug"
            ));
        }
        if self.alarm {
            lines.push(format!(
                "BROKEN! N/M violated in N of {of}, although promised or required: see below"
            ));
        }
        if self.unknown {
            lines.push("unknown     no violation, but a check was inconclusive".to_owned());
        }
        if self.untested {
            lines.push("-           not exercised".to_owned());
        }
        if self.promise {
            let place = if one { "this scenario" } else { "at least one scenario" };
            lines.push(format!("held*       held, and the lock promises it in {place}"));
        }
        lines
    }
}
