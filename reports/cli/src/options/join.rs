//! Adds model-checking results to a report.

use crate::error::CliError;
use crate::input::read_text;
use crate::output::note;
use clap::Args;
use locklab_formats::checks;
use locklab_formats::report::{JoinResult, Report};
use locklab_text::visible::visible_path;
use std::path::{Path, PathBuf};

/// Model-checking results to add to a report.
#[derive(Args, Debug)]
pub(crate) struct Join {
    /// Include model-checking results from a file written by `check --json` (repeatable). Locks
    /// that are not in the report are skipped
    #[arg(long = "check", value_name = "CHECK.json")]
    checks: Vec<PathBuf>,
}

impl Join {
    /// Rejects `--check` for a report of `locklab test`.
    pub(crate) fn reject_for_test(&self) -> Result<(), CliError> {
        match self.checks.is_empty() {
            true => Ok(()),
            false => {
                Err(CliError::asked("`--check` does not apply to a report of `test`; remove it"))
            }
        }
    }

    /// Adds the results of each `--check` file to a report.
    pub(crate) fn to(&self, report: &mut Report, quiet: bool) -> Result<(), CliError> {
        for path in &self.checks {
            let joined = report.join(load(path)?).map_err(|why| {
                CliError::File(format!("cannot add `{}` to the report: {why}", visible_path(path)))
            })?;
            let name = visible_path(path);
            let JoinResult { added, known, left_out } = joined;
            if !left_out.is_empty() {
                let left_out = left_out.join(", ");
                let text =
                    format!("`{name}`: skipped locks that are not in the report: {left_out}");
                note(quiet, &text);
            }
            if known > 0 {
                note(quiet, &format!("`{name}`: {known} of its checks are already in the report"));
            }
            if added + known == 0 {
                note(quiet, &format!("`{name}` has no results for the locks in this report"));
            }
        }
        Ok(())
    }
}

fn load(path: &Path) -> Result<checks::ModelReport, CliError> {
    let text = read_text(path)?;
    checks::ModelReport::from_json(&text)
        .map_err(|why| CliError::unfit("a model-checking report", path, &why))
}
