//! Hashes the programs and libraries that a library's runs depend on.

use crate::secrets;
use crate::site::cache_directory;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Directories whose files describe the machine and are not programs.
const SYSTEM_DIRECTORIES: [&str; 4] = ["/dev", "/etc", "/proc", "/sys"];

/// The number of files that are passed to one `sha256sum` command.
const BATCH_SIZE: usize = 256;

/// The size from which a file's hash is cached. A JDK and Locklab itself take seconds to hash.
const LARGE: u64 = 1 << 20;

/// The endings of source files, and of Locklab's own.
const SOURCES: &str = "bash cjs go java js jsx lua mjs php pl py rb sh sql toml ts tsx";

/// How a script, an executable, an archive and a Java class begin.
const PROGRAM_STARTS: [&[u8]; 4] = [b"#!", b"\x7fELF", b"PK\x03\x04", b"\xca\xfe\xba\xbe"];

/// The files below these are installed packages, which have none of the user's secrets.
const PACKAGES: [&str; 5] =
    ["/usr/bin/", "/usr/lib/", "/usr/share/", "/lib/python", "/node_modules/"];

/// Returns the hash of each readable program, by path.
///
/// A guess of a password could be checked against the hash of a file that has it. So data files are
/// left out, and a source file is hashed without its secrets.
pub(super) fn hash_files(files: &[PathBuf]) -> BTreeMap<String, String> {
    hash_with_cache(files, cache_directory().map(|it| it.join("hashes")).as_deref())
}

fn hash_with_cache(files: &[PathBuf], cache: Option<&Path>) -> BTreeMap<String, String> {
    let is_system = |file: &Path| SYSTEM_DIRECTORIES.iter().any(|it| file.starts_with(it));
    let files = files.iter().map(|file| python_source(file).unwrap_or_else(|| file.clone()));
    let files: BTreeSet<PathBuf> = files.filter(|it| it.is_file() && !is_system(it)).collect();
    let (mut hashes, mut unknown, mut entries) = (BTreeMap::new(), Vec::new(), Vec::new());
    for file in files.into_iter().filter(|it| is_program(it)) {
        if let Some(hash) = masked_hash(&file) {
            hashes.insert(file.display().to_string(), hash);
            continue;
        }
        let (name, entry) = (file.display().to_string(), cache.zip(identity(&file)));
        let entry = entry.map(|(cache, identity)| cache.join(identity));
        match entry.as_ref().and_then(|it| fs::read_link(it).ok()) {
            Some(hash) => _ = hashes.insert(name, hash.display().to_string()),
            None => {
                entries.extend(entry.map(|it| (it, name)));
                unknown.push(file);
            }
        }
    }
    for batch in unknown.chunks(BATCH_SIZE) {
        let output = Command::new("sha256sum").arg("--").args(batch).stdin(Stdio::null()).output();
        let output = output.map(|output| output.stdout).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        let lines = output.lines().filter_map(|line| line.split_once("  "));
        hashes.extend(lines.map(|(hash, path)| (path.to_owned(), hash.to_owned())));
    }
    // An entry is a symbolic link to the hash, because that is created whole or not at all.
    let _only_costs_time = cache.map(fs::create_dir_all);
    for (entry, hash) in entries.iter().filter_map(|(it, name)| Some((it, hashes.get(name)?))) {
        let _only_costs_time = std::os::unix::fs::symlink(hash, entry);
    }
    hashes
}

fn is_program(file: &Path) -> bool {
    let mut start = Vec::new();
    let _unreadable = fs::File::open(file).and_then(|it| it.take(4).read_to_end(&mut start));
    file.extension().is_some_and(|ending| SOURCES.split(' ').any(|it| ending == it))
        || PROGRAM_STARTS.iter().any(|it| start.starts_with(it))
        || identity(file).is_some()
}

/// The hash of the masked text of a file, if it has a secret.
fn masked_hash(file: &Path) -> Option<String> {
    let is_package = PACKAGES.iter().any(|it| file.to_string_lossy().contains(it));
    if is_package || secrets::known().is_empty() || identity(file).is_some() {
        return None;
    }
    let text = String::from_utf8_lossy(&fs::read(file).ok()?).into_owned();
    let masked = secrets::mask(&text);
    (masked != text).then(|| sha1_smol::Sha1::from(&*masked).digest().to_string())
}

/// A name for a large file that changes whenever the file does. No program can set a change time.
fn identity(file: &Path) -> Option<String> {
    let status = file.metadata().ok().filter(|it| it.len() >= LARGE)?;
    Some(format!("{}-{}-{}.{}", status.dev(), status.ino(), status.ctime(), status.ctime_nsec()))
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
        locklab_conformance::need_programs!("sha256sum");
        let directory = tempfile::tempdir().unwrap();
        let source = directory.path().join("lock.py");
        std::fs::write(&source, "abc").unwrap();
        let cached = directory.path().join("__pycache__/lock.cpython-312.pyc");
        let hashes = hash_files(&[cached, "/etc/passwd".into()]);
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(hashes, [(source.display().to_string(), abc.to_owned())].into());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_large_file_is_hashed_again_only_when_it_has_changed() {
        locklab_conformance::need_programs!("sha256sum");
        let directory = tempfile::tempdir().unwrap();
        let (file, cache) = (directory.path().join("large"), directory.path().join("cache"));
        let hash =
            || hash_with_cache(std::slice::from_ref(&file), Some(&cache)).pop_first().unwrap().1;
        fs::write(&file, vec![1; LARGE as usize]).unwrap();
        let (first, entry) = (hash(), cache.join(identity(&file).unwrap()));
        assert_eq!(fs::read_link(&entry).unwrap(), Path::new(&first));
        fs::remove_file(&entry).unwrap();
        std::os::unix::fs::symlink("cached", &entry).unwrap();
        assert_eq!(hash(), "cached");
        while cache.join(identity(&file).unwrap()) == entry {
            fs::write(&file, vec![2; LARGE as usize]).unwrap();
        }
        assert!(![&first, "cached"].contains(&&*hash()));
    }
}
