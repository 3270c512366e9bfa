//! Reads and writes the file from which a finding is replayed.

use locklab_scenarios_core::artifact::Programs;
use locklab_scenarios_core::input::read_input;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io;
use std::path::Path;

/// Returns `None` if the file does not exist.
pub(crate) fn load<T: DeserializeOwned>(file: &Path) -> Result<Option<T>, String> {
    let invalid = |why: &dyn std::fmt::Display| format!("`{}`: {why}", file.display());
    let read = || {
        let bytes = read_input(file).map_err(|why| invalid(&why))?;
        serde_json::from_slice(&bytes).map_err(|why| invalid(&why))
    };
    file.exists().then(read).transpose()
}

/// Writes the file, and the hashes of the programs beside it.
pub(crate) fn save(file: &Path, artifact: &impl Serialize, programs: &Programs) -> io::Result<()> {
    std::fs::write(file, serde_json::to_string_pretty(artifact)? + "\n")?;
    let programs = serde_json::to_string_pretty(programs)? + "\n";
    std::fs::write(file.with_file_name("programs.json"), programs)
}
