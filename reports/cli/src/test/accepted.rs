//! The file in which a team accepts known findings, design limits and warnings.

use crate::error::CliError;
use crate::{output, read_text};
use locklab_formats::visible::{one_line, visible};
use locklab_scenarios::test_report::TestReport;
use std::collections::BTreeMap;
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

    pub(super) fn reason_for(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub(super) fn apply(&self, report: &mut TestReport) {
        for (name, reason) in &self.0 {
            if !report.accept(name, &one_line(reason)) {
                output::tell(&format!("note: `{}` is accepted, but did not occur", visible(name)));
            }
        }
    }
}
