//! The cells of a report, by protocol, scenario and guarantee.

use crate::report::{Report, ReportCell, ReportVerdict};
use locklab_contract::contract::Guarantee;
use std::collections::BTreeMap;

/// The cells of the runs of a report, by protocol, scenario and guarantee.
#[derive(Clone, Debug)]
pub struct SummaryTable<'a> {
    /// The results.
    pub report: &'a Report,
    /// The protocols that were run, in the order of reports.
    pub protocols: Vec<&'a str>,
    /// The scenarios that were run, in the order of reports.
    pub scenarios: Vec<&'a str>,
    pairs: BTreeMap<&'a str, BTreeMap<&'a str, Vec<&'a ReportCell>>>,
}

impl<'a> SummaryTable<'a> {
    /// The table of a report.
    pub(crate) fn of(report: &'a Report) -> Self {
        let (mut protocols, mut scenarios) = (Vec::new(), Vec::new());
        for row in &report.measures {
            if !protocols.contains(&row.protocol.as_str()) {
                protocols.push(row.protocol.as_str());
            }
            if !scenarios.contains(&row.scenario.as_str()) {
                scenarios.push(row.scenario.as_str());
            }
        }
        Self { report, protocols, scenarios, pairs: report.by_pair() }
    }

    /// The cells of a protocol, in the order of the scenarios.
    pub(super) fn of_protocol(&self, protocol: &str) -> impl Iterator<Item = &'a ReportCell> {
        self.scenarios.iter().flat_map(move |scenario| self.of_pair(protocol, scenario)).copied()
    }

    /// The cells of a guarantee of a protocol, in the order of the scenarios.
    pub(super) fn of_guarantee(
        &self,
        protocol: &str,
        guarantee: Guarantee,
    ) -> impl Iterator<Item = &'a ReportCell> {
        self.of_protocol(protocol).filter(move |cell| cell.guarantee == guarantee.name())
    }

    /// The cells of a protocol in a scenario; empty if it did not meet it.
    pub(super) fn of_pair(&self, protocol: &str, scenario: &str) -> &[&'a ReportCell] {
        let of_protocol = self.pairs.get(protocol);
        of_protocol.and_then(|of_it| of_it.get(scenario)).map_or(&[], Vec::as_slice)
    }

    /// The guarantees that some cell speaks of and that were put to the test at all.
    pub(super) fn tested(&self) -> Vec<Guarantee> {
        let speaks = |guarantee: &Guarantee| {
            self.report.sampled().any(|cell| {
                cell.guarantee == guarantee.name() && cell.verdict != ReportVerdict::NotExercised
            })
        };
        Guarantee::ALL.into_iter().filter(speaks).collect()
    }
}

/// Returns true if a protocol met a scenario, and nothing of it was put to the test there.
pub(crate) fn is_idle(cells: &[&ReportCell]) -> bool {
    !cells.is_empty() && cells.iter().all(|cell| cell.verdict == ReportVerdict::NotExercised)
}

/// The complaint about a cell, without the reason of the break.
pub(super) fn complaint(cell: &ReportCell) -> &str {
    let why = cell.why.strip_suffix(cell.reason.as_str());
    why.map_or(&*cell.why, |why| why.trim_end_matches([':', ' ']))
}

/// Returns the reason for a verdict, without a leading time that the text repeats.
pub(crate) fn reason(cell: &ReportCell) -> &str {
    let told = || {
        let (at, rest) = cell.reason.split_once(": ")?;
        rest.contains(at).then_some(rest)
    };
    told().unwrap_or(&cell.reason)
}
