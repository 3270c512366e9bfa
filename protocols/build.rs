//! Embeds the pages, scenarios and other text files of the built-in locks.
//!
//! They are embedded here and not in the crates of the locks, so that editing one recompiles no
//! optimised code.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

const GROUPS: [&str; 4] = ["redis", "consensus", "database", "classic"];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    let mut table = String::from("&[\n");
    for group in GROUPS {
        let Some(root) = group_directory(group) else { continue };
        for directory in sorted(&root)?.into_iter().filter(|path| path.join("page.md").exists()) {
            println!("cargo::rerun-if-changed={}", directory.display());
            embed(group, &directory, &mut table)?;
        }
    }
    table.push_str("]\n");
    let out = PathBuf::from(env::var("OUT_DIR").expect("Cargo sets it"));
    fs::write(out.join("embedded.rs"), table)
}

/// Returns the directory of a group's crate, or `None` if the built-in locks are not enabled.
fn group_directory(group: &str) -> Option<PathBuf> {
    let exported = env::var_os(format!("DEP_LOCKLAB_LOCKS_{}_DIRECTORY", group.to_uppercase()))?;
    // Cargo caches these paths. In the repository they are relative, so that a target directory
    // that is copied to another checkout does not refer back to this one.
    let in_repository = Path::new("locks").join(group);
    Some(if in_repository.is_dir() { in_repository } else { exported.into() })
}

/// Appends the entry of one family to the table.
fn embed(group: &str, directory: &Path, table: &mut String) -> io::Result<()> {
    let family = directory.file_name().expect("a directory has a name").to_string_lossy();
    let path = format!("protocols/locks/{group}/{family}");
    let _ = writeln!(table, "Embedded {{ family: {family:?}, directory: {path:?}, files: &[");
    let mut files = Vec::new();
    collect(directory, &mut files)?;
    for file in files {
        let name = file.strip_prefix(directory).expect("it was found there");
        let name = name.to_string_lossy().replace('\\', "/");
        let _ = writeln!(table, "    ({name:?}, {:?}),", fs::read_to_string(&file)?);
    }
    table.push_str("] },\n");
    Ok(())
}

/// Collects the files that are read at run time: not code, golden files or mutants.
fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for path in sorted(directory)? {
        let extension = path.extension().and_then(|extension| extension.to_str());
        if path.is_dir() && !path.ends_with("mutants") {
            collect(&path, files)?;
        } else if matches!(extension, Some("md" | "toml")) {
            files.push(path);
        }
    }
    Ok(())
}

fn sorted(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    let mut paths: Vec<PathBuf> = entries.collect::<io::Result<_>>()?;
    paths.sort();
    Ok(paths)
}
