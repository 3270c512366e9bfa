//! The file in which a team accepts known findings, design limits and warnings.

use crate::error::CliError;
use crate::{output, read_text};
use locklab_formats::visible::{one_line, visible};
use locklab_scenarios::test_report::{TestFinding, TestReport};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Its name in the directory of an adapter.
const FILE: &str = "accepted.toml";

/// The reasons, by name.
#[derive(Default)]
pub(super) struct Accepted(BTreeMap<String, String>);

impl Accepted {
    /// Reads this file, or else the adapter's if it has one.
    pub(super) fn load(file: Option<&Path>, adapter: &str) -> Result<Self, CliError> {
        let adapter = Path::new(adapter);
        let default =
            if adapter.is_file() { adapter.with_file_name(FILE) } else { adapter.join(FILE) };
        let Some(file) = file.or(default.exists().then_some(&*default)) else {
            return Ok(Self::default());
        };
        let unfit = |why: &dyn std::fmt::Display| {
            CliError::unfit("a list of `NAME = \"REASON\"`", file, why)
        };
        let reasons: BTreeMap<String, String> =
            toml::from_str(&read_text(file)?).map_err(|why| unfit(&why))?;
        match reasons.iter().find(|(_, reason)| reason.trim().is_empty()) {
            Some((name, _)) => Err(unfit(&format!("`{name}` needs a reason"))),
            None => Ok(Self(reasons)),
        }
    }

    fn names_for(&self, finding: &TestFinding) -> Option<Vec<&str>> {
        finding.accepted_by(&Vec::from_iter(self.0.keys().map(String::as_str)))
    }

    pub(super) fn reason_for(&self, finding: &TestFinding) -> Option<String> {
        let reasons = self.names_for(finding)?.into_iter().map(|name| one_line(&self.0[name]));
        Some(Vec::from_iter(BTreeSet::from_iter(reasons)).join("; "))
    }

    pub(super) fn apply(&self, report: &mut TestReport) {
        let findings = report.findings.clone();
        let used = Vec::from_iter(findings.iter().filter_map(|it| self.names_for(it)).flatten());
        for (name, reason) in self.0.iter().filter(|(name, _)| !used.contains(&name.as_str())) {
            let shown = visible(name);
            if findings.iter().any(|it| it.id() == *name) {
                output::tell(&format!("note: to accept `{shown}`, list its signature instead"));
            } else if !report.accept(name, &one_line(reason)) {
                output::tell(&format!("note: `{shown}` is accepted, but did not occur"));
            }
        }
        for finding in &findings {
            if let Some(reason) = self.reason_for(finding) {
                report.accept(&finding.id(), &reason);
            }
        }
    }
}
