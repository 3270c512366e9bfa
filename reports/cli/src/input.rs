//! Reads the files that a command is given.

pub(crate) mod saved_test;

use crate::error::CliError;
use crate::file_kinds;
use crate::output::{self, is_pipe};
use locklab_formats::report::Report;
use locklab_scenarios::input::{MAX_INPUT_BYTES, MalformedText, decode, read_bytes, toml_content};
use locklab_text::visible::visible_path;
use std::io::ErrorKind;
use std::path::Path;

/// The text of a file.
///
/// A file that Locklab wrote may have any size: reports and baselines grow with their runs, and the
/// command that wrote one also held it in memory.
pub fn read_text(path: &Path) -> Result<String, CliError> {
    let max_bytes = match path.metadata() {
        Ok(data) if data.len() > MAX_INPUT_BYTES && file_kinds::is_own(path) => data.len(),
        _ => MAX_INPUT_BYTES,
    };
    decode(&read_file(path, max_bytes)?, str::to_owned).map_err(|why| malformed(path, &why))
}

/// The text of a TOML file.
pub fn read_toml(path: &Path) -> Result<String, CliError> {
    decode(&read_file(path, MAX_INPUT_BYTES)?, toml_content).map_err(|why| malformed(path, &why))
}

fn malformed(path: &Path, why: &MalformedText) -> CliError {
    CliError::File(format!("cannot read `{}`: {why}", visible_path(path)))
}

/// Registers an input file before it is opened, and tells the user if that may block.
pub(crate) fn announce(path: &Path) -> Result<(), CliError> {
    output::reads(path)?;
    if is_pipe(path) {
        output::tell(&format!("`{}` is a pipe: waiting for a writer", visible_path(path)));
    }
    Ok(())
}

/// The bytes of an input file.
fn read_file(path: &Path, max_bytes: u64) -> Result<Vec<u8>, CliError> {
    announce(path)?;
    let name = visible_path(path);
    read_bytes(path, max_bytes).map_err(|error| {
        let help = match error.kind() == ErrorKind::FileTooLarge && is_pipe(path) {
            true => "\n  help: if Locklab wrote this text, save it to a file and pass that",
            false => "",
        };
        CliError::File(format!("cannot read `{name}`: {error}{help}"))
    })
}

/// The report in the text of a file.
pub(crate) fn parse_report(path: &Path, text: &str) -> Result<Report, CliError> {
    Report::from_json(text).map_err(|why| CliError::unfit("a report", path, &why))
}
