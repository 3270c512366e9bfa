//! Hashes the programs and libraries that a library's runs depend on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Directories whose files describe the machine and are not programs.
const SYSTEM_DIRECTORIES: [&str; 4] = ["/dev", "/etc", "/proc", "/sys"];

/// The number of files that are passed to one `sha256sum` command.
const BATCH_SIZE: usize = 256;

/// Returns the SHA-256 hash of each readable file, by path.
pub(super) fn hash_files(files: &[PathBuf]) -> BTreeMap<String, String> {
    let is_system = |file: &Path| SYSTEM_DIRECTORIES.iter().any(|it| file.starts_with(it));
    let files = files.iter().map(|file| python_source(file).unwrap_or_else(|| file.clone()));
    let files: BTreeSet<PathBuf> = files.filter(|it| it.is_file() && !is_system(it)).collect();
    let mut hashes = BTreeMap::new();
    for batch in Vec::from_iter(files).chunks(BATCH_SIZE) {
        let output = Command::new("sha256sum").arg("--").args(batch).stdin(Stdio::null()).output();
        let output = output.map(|output| output.stdout).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        let lines = output.lines().filter_map(|line| line.split_once("  "));
        hashes.extend(lines.map(|(hash, path)| (path.to_owned(), hash.to_owned())));
    }
    hashes
}

/// The source of a cached Python module. The cache contains a timestamp, so it differs between two
/// installations of the same version.
fn python_source(file: &Path) -> Option<PathBuf> {
    let cache = file.parent().filter(|directory| directory.ends_with("__pycache__"))?;
    let (module, _) = file.file_name()?.to_str()?.split_once('.')?;
    Some(cache.with_file_name(format!("{module}.py")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn hashes_the_source_of_a_cached_module() {
        let directory = tempfile::tempdir().unwrap();
        let source = directory.path().join("lock.py");
        std::fs::write(&source, "abc").unwrap();
        let cached = directory.path().join("__pycache__/lock.cpython-312.pyc");
        let hashes = hash_files(&[cached, "/etc/passwd".into()]);
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(hashes, [(source.display().to_string(), abc.to_owned())].into());
    }
}
