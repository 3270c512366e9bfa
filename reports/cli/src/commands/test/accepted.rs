//! The file in which a team accepts known findings, design limits and warnings.

pub(super) use locklab_text::accepted::Accepted;

use crate::error::CliError;
use crate::input::read_toml;
use crate::output;
use locklab_test_report::TestFinding;
use std::path::Path;

/// Its name in the directory of an adapter or an application.
const FILE: &str = "accepted.toml";

/// Reads this file, or else that of the adapter or the application if it has one.
pub(super) fn load(file: Option<&Path>, adapter: impl AsRef<Path>) -> Result<Accepted, CliError> {
    let adapter = adapter.as_ref();
    let default = if adapter.is_file() { adapter.with_file_name(FILE) } else { adapter.join(FILE) };
    let Some(file) = file.or(default.exists().then_some(&*default)) else {
        return Ok(Accepted::default());
    };
    let unfit =
        |why: &dyn std::fmt::Display| CliError::unfit("a list of `NAME = \"REASON\"`", file, why);
    let reasons = toml::from_str(&read_toml(file)?).map_err(|why| unfit(&why))?;
    Accepted::new(reasons).map_err(|why| unfit(&why))
}

/// Why a replayed finding is accepted. If an entry falls short of that, it says what to add.
pub(super) fn reason(accepted: &Accepted, finding: &TestFinding) -> Option<String> {
    accepted.near_misses(finding).iter().for_each(|note| output::tell(note));
    accepted.reason_for(finding)
}
