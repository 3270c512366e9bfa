//! Violations that do not fail a command. Every summary counts them, so that a passing result is
//! not mistaken for a safe lock.

use super::{Report, ReportCell, ReportVerdict};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::many;

/// Violations that are tolerated because nothing forbids them, or because a baseline has them.
#[derive(Clone, Debug)]
pub struct ExpectedViolations<'a>(Vec<&'a ReportCell>);

impl<'a> ExpectedViolations<'a> {
    /// The violations among the runs of a report that `fails` does not select.
    pub(crate) fn unless(report: &'a Report, fails: impl Fn(&ReportCell) -> bool) -> Self {
        let broken = report.sampled().filter(|cell| cell.verdict == ReportVerdict::Broken);
        let mut cells: Vec<&ReportCell> = broken.filter(|cell| !fails(cell)).collect();
        cells.sort_by_key(|cell| !is_lost_update(cell));
        Self(cells)
    }

    /// One cell for each violated guarantee of each lock in each scenario, lost updates first.
    pub(crate) fn cells(&self) -> &[&'a ReportCell] {
        &self.0
    }

    /// A phrase such as `2 broken verdicts where no promise applies; updates were lost in 20 runs`;
    /// `None` if there are no violations.
    pub fn summary(&self) -> Option<String> {
        let broken_promises = self.0.iter().filter(|cell| cell.is_alarm()).count();
        let mut text = match broken_promises {
            0 => many(self.0.len(), "broken verdict") + " where no promise applies",
            _ => many(self.0.len(), "broken verdict"),
        };
        let lost = self.0.iter().filter(|cell| is_lost_update(cell));
        match lost.map(|cell| cell.broken_runs).fold(0, u64::saturating_add) {
            0 => {}
            runs => text += &format!("; updates were lost in {}", many(runs, "run")),
        }
        match broken_promises {
            0 => {}
            count => text += &format!(" (the baseline accepts {})", many(count, "broken promise")),
        }
        (!self.0.is_empty()).then_some(text)
    }
}

fn is_lost_update(cell: &ReportCell) -> bool {
    cell.guarantee == Guarantee::NoLostUpdate.name()
}

impl Report {
    /// The violations that break no promise and no requirement.
    pub(crate) fn expected_violations(&self) -> ExpectedViolations<'_> {
        ExpectedViolations::unless(self, ReportCell::is_complaint)
    }
}
