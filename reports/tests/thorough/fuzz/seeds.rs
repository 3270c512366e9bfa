//! The inputs with which the fuzz targets begin, in `reports/fuzz/seeds/KIND`: some valid ones, and what
//! once crashed a target.
//!
//! `LOCKLAB_REWRITE=1 cargo thorough fuzz::seeds` writes the valid ones anew when a
//! format has changed.

use super::TREE;
use super::readers::{READERS, Reader};
use super::valid::inputs_of;
use std::fs;
use std::path::{Path, PathBuf};

/// So many valid inputs of a kind are kept, the shortest ones.
const VALID: usize = 3;

fn write_valid(folder: &Path, kind: &str) {
    fs::create_dir_all(folder).expect("a folder");
    let mut inputs = inputs_of(kind);
    inputs.sort_by_key(Vec::len);
    inputs.dedup();
    for (number, input) in (1..).zip(inputs.iter().take(VALID)) {
        fs::write(folder.join(format!("valid-{number}")), input).expect("written");
    }
}

/// Reads the seeds of a kind. Returns how many there are.
fn read_seeds(kind: &str, read: Reader) -> usize {
    let folder = Path::new(TREE).join("reports/fuzz/seeds").join(kind);
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        write_valid(&folder, kind);
    }
    let entries = folder.read_dir().unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let files: Vec<PathBuf> = entries.map(|entry| entry.expect("a file").path()).collect();
    for file in &files {
        let came = read(&fs::read(file).expect("it can be read"));
        let is_valid =
            file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("valid"));
        assert!(!is_valid || came.is_ok(), "{}: {came:?}", file.display());
    }
    files.len()
}

#[test]
fn every_kind_has_a_fuzz_target_and_seeds() {
    let manifest = Path::new(TREE).join("reports/fuzz/Cargo.toml");
    let manifest: toml::Table =
        toml::from_str(&fs::read_to_string(manifest).expect("there")).expect("TOML");
    let targets = manifest["bin"].as_array().expect("a list").iter();
    let targets: Vec<&str> =
        targets.map(|target| target["name"].as_str().expect("a name")).collect();
    let kinds: Vec<&str> = READERS.iter().map(|(kind, _)| *kind).collect();
    assert_eq!(targets, kinds);
    for (kind, read) in READERS {
        assert!(read_seeds(kind, *read) > 0, "{kind}");
    }
}
