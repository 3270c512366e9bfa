//! Reads the files that a command is given.

pub(crate) mod saved_test;

use crate::error::CliError;
use crate::file_kinds;
use crate::output::{self, is_pipe};
use locklab_formats::outcomes::SearchedReport;
use locklab_formats::visible::visible_path;
use locklab_scenarios::input::{MAX_INPUT_BYTES, read_at_most};
use std::io::ErrorKind;
use std::path::Path;

/// The text of a file.
///
/// A file that Locklab wrote may have any size: reports and baselines grow with their runs, and the
/// command that wrote one also held it in memory.
pub(crate) fn read_text(path: &Path) -> Result<String, CliError> {
    let max_bytes = match path.metadata() {
        Ok(data) if data.len() > MAX_INPUT_BYTES && file_kinds::is_own(path) => data.len(),
        _ => MAX_INPUT_BYTES,
    };
    String::from_utf8(read_file(path, max_bytes)?)
        .map_err(|_| CliError::File(format!("`{}`: not a text file", visible_path(path))))
}

/// The content of an input file, with UTF-16 converted to UTF-8.
pub(crate) fn read_file(path: &Path, max_bytes: u64) -> Result<Vec<u8>, CliError> {
    output::reads(path)?;
    let name = visible_path(path);
    if is_pipe(path) {
        output::tell(&format!("`{name}` is a pipe: waiting for a writer"));
    }
    read_at_most(path, max_bytes).map_err(|error| {
        let help = match error.kind() == ErrorKind::FileTooLarge && is_pipe(path) {
            true => "\n  help: if Locklab wrote this text, save it to a file and pass that",
            false => "",
        };
        CliError::File(format!("cannot read `{name}`: {error}{help}"))
    })
}

/// The report in the text of a file.
pub(crate) fn parse_report(path: &Path, text: &str) -> Result<SearchedReport, CliError> {
    SearchedReport::from_json(text).map_err(|why| CliError::unfit("a report", path, &why))
}
