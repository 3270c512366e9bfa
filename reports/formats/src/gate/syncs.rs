//! The disk syncs per grant in a baseline.
//!
//! [`Baseline`] and [`GatedMeasure`](super::GatedMeasure) are frozen, so the file has these under a
//! key of their own. They share the tolerance of disk writes.

use super::findings::{FINDINGS, Findings};
use super::{Baseline, BaselineMeasure, Pair};
use crate::report::{Amount, Report, ReportMeasures, text_of};
use locklab_scenarios::judge::estimate::ratio;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The key in the file, and the name of the metric.
pub(super) const SYNCS: &str = "syncs";

/// The syncs per grant of each lock in each scenario, in thousandths.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Syncs {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    syncs: Vec<PairSyncs>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PairSyncs {
    protocol: String,
    scenario: String,
    per_grant: BaselineMeasure,
}

impl Syncs {
    /// Measures them in a report.
    pub fn of(report: &Report) -> Self {
        // A report of an early release has no syncs at all.
        let records_syncs = report.measures.iter().any(|row| !row.by_run.syncs.is_empty());
        let syncs =
            report.measures.iter().filter(|_| !report.is_of_processes()).filter_map(|row| {
                let per_grant = as_writes(row).disk_writes_per_grant_permille?;
                let per_grant =
                    BaselineMeasure { value: per_grant.value, within: per_grant.within };
                let uses_disk =
                    row.by_run.disk_writes.iter().any(|writes| *writes > 0) && records_syncs;
                uses_disk.then(|| PairSyncs {
                    protocol: row.protocol.clone(),
                    scenario: row.scenario.clone(),
                    per_grant,
                })
            });
        Self { syncs: syncs.collect() }
    }

    /// Reads them from a text that [`Baseline::from_json`] accepts. An older baseline has none.
    pub fn from_json(baseline: &str) -> Self {
        serde_json::from_str(baseline).unwrap_or_default()
    }

    /// Returns the file of a baseline with these syncs and findings.
    pub fn to_json(&self, baseline: &Baseline, findings: &Findings) -> String {
        #[derive(Serialize)]
        struct File<'a> {
            #[serde(flatten)]
            baseline: &'a Baseline,
            #[serde(flatten)]
            syncs: &'a Syncs,
            #[serde(flatten)]
            findings: &'a Findings,
        }
        text_of(&File { baseline, syncs: self, findings })
    }

    pub(super) fn by_pair(&self) -> BTreeMap<Pair<'_>, BaselineMeasure> {
        self.syncs.iter().map(|it| ((&*it.protocol, &*it.scenario), it.per_grant)).collect()
    }
}

/// Parses a baseline, and validates its syncs and findings.
pub(super) fn parse_baseline(text: &str) -> serde_json::Result<Baseline> {
    let has_findings = serde_json::from_str::<Findings>(text)?.are_recorded();
    if serde_json::from_str::<Syncs>(text)?.syncs.is_empty() && !has_findings {
        return serde_json::from_str(text);
    }
    let mut file: serde_json::Map<_, _> = serde_json::from_str(text)?;
    file.remove(SYNCS);
    file.remove(FINDINGS);
    // These keys come last, so parsing the text finds any other error first, and gives its line.
    serde_json::from_value(file.into()).or_else(|_| serde_json::from_str(text))
}

/// Returns the metrics with syncs in place of writes, so that the same statistics apply to both.
pub(super) fn as_writes(row: &ReportMeasures) -> ReportMeasures {
    let mut row = row.clone();
    let runs = &mut row.by_run;
    runs.disk_writes = runs.syncs.clone();
    runs.disk_writes.resize(runs.grants.len(), 0);
    let counts = Vec::from_iter(runs.disk_writes.iter().copied().zip(runs.grants.iter().copied()));
    row.disk_writes_per_grant_permille = ratio(&counts).map(Amount::from);
    row
}
