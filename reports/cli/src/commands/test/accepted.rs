//! The file in which a team accepts known findings, design limits and warnings.

pub(super) use locklab_text::accepted::Accepted;

use crate::error::CliError;
use crate::input::read_text;
use std::path::Path;

/// Its name in the directory of an adapter.
const FILE: &str = "accepted.toml";

/// Reads this file, or else the adapter's if it has one.
pub(super) fn load(file: Option<&Path>, adapter: &str) -> Result<Accepted, CliError> {
    let adapter = Path::new(adapter);
    let default = if adapter.is_file() { adapter.with_file_name(FILE) } else { adapter.join(FILE) };
    let Some(file) = file.or(default.exists().then_some(&*default)) else {
        return Ok(Accepted::default());
    };
    let unfit =
        |why: &dyn std::fmt::Display| CliError::unfit("a list of `NAME = \"REASON\"`", file, why);
    let reasons = toml::from_str(&read_text(file)?).map_err(|why| unfit(&why))?;
    Accepted::new(reasons).map_err(|why| unfit(&why))
}
