//! The violations that the gate's searches have found.
//!
//! [`Baseline`](super::Baseline) is frozen, so the file has these under a key of their own.

use locklab_protocols::contract::Guarantee;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The key in the file.
pub(super) const FINDINGS: &str = "findings";

/// The violations of promises that a baseline accepts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Findings {
    /// `None` if nothing was searched, as in the baseline of an earlier release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    findings: Option<BTreeSet<Finding>>,
}

/// A violated promise, identified by the search that found it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Finding {
    pub(super) protocol: String,
    pub(super) search: String,
    pub(super) guarantee: Guarantee,
}

impl Finding {
    /// Identifies a violation.
    pub fn new(lock: &str, search: &str, guarantee: Guarantee) -> Self {
        Self { protocol: lock.to_owned(), search: search.to_owned(), guarantee }
    }
}

impl Findings {
    /// Reads them from a text that [`Baseline::from_json`](super::Baseline::from_json) accepts.
    pub fn from_json(baseline: &str) -> Self {
        serde_json::from_str(baseline).unwrap_or_default()
    }

    /// Records the results of one search, which may be none.
    pub fn record(&mut self, found: impl IntoIterator<Item = Finding>) {
        self.findings.get_or_insert_default().extend(found);
    }

    /// Returns true if any search was recorded.
    pub fn are_recorded(&self) -> bool {
        self.findings.is_some()
    }

    /// Returns true if this violation was recorded.
    pub fn contains(&self, finding: &Finding) -> bool {
        self.findings.as_ref().is_some_and(|all| all.contains(finding))
    }
}
