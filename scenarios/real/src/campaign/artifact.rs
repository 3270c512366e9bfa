//! Reads and writes the file from which a finding is replayed.

use locklab_scenarios::any_lock::Programs;
use locklab_scenarios::input::read_text;
use serde::Serialize;
use std::io;
use std::path::{Path, PathBuf};

/// Why the file of a finding cannot be used.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum ArtifactError {
    #[error("`{}`: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    #[error("`{}`: {error}", file.display())]
    Malformed { file: PathBuf, error: serde_json::Error },
    #[error("`{}`: `lease_ms` must be between 100 ms and one day", file.display())]
    Lease { file: PathBuf },
}

/// Returns `None` if the file does not exist.
pub(crate) fn load<T>(
    file: &Path,
    parse: impl FnOnce(&str) -> serde_json::Result<T>,
) -> Result<Option<T>, ArtifactError> {
    let read = || {
        let text = read_text(file)
            .map_err(|error| ArtifactError::Unreadable { file: file.to_owned(), error })?;
        parse(&text).map_err(|error| ArtifactError::Malformed { file: file.to_owned(), error })
    };
    file.exists().then(read).transpose()
}

/// Writes the file, and the hashes of the programs beside it.
pub(crate) fn save(file: &Path, artifact: &impl Serialize, programs: &Programs) -> io::Result<()> {
    std::fs::write(file, serde_json::to_string_pretty(artifact)? + "\n")?;
    let programs = serde_json::to_string_pretty(programs)? + "\n";
    std::fs::write(file.with_file_name("programs.json"), programs)
}
