//! The `--option` values with which a failure of a library was found, kept in its directory.

use crate::error::CliError;
use crate::input::read_text;
use crate::options::adapter::{OptionMap, without_secrets};
use std::io;
use std::path::Path;

const FILE: &str = "options.json";

/// Reads them. An artifact of an earlier release has none.
pub(super) fn load(directory: &Path) -> Result<OptionMap, CliError> {
    let file = directory.join(FILE);
    if !file.exists() {
        return Ok(OptionMap::new());
    }
    serde_json::from_str(&read_text(&file)?)
        .map_err(|why| CliError::unfit("an object of adapter options", &file, &why))
}

/// Writes them even if there are none, to replace those of an earlier failure.
pub(super) fn save(directory: &Path, options: &OptionMap) -> io::Result<()> {
    std::fs::write(
        directory.join(FILE),
        serde_json::to_string_pretty(&without_secrets(options))? + "\n",
    )
}
