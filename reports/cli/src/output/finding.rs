//! The directory of a finding, which users edit and annotate.
//!
//! It has a manifest with the name of its bug and a checksum of each file. It is replaced only by the
//! same bug, and only while its files are the ones that Locklab wrote.

use super::write_folder;
use locklab_scenarios::input::free_path;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

const MANIFEST: &str = ".written.json";

#[derive(Serialize, Deserialize)]
struct Manifest {
    /// The names that tell the bug from others, such as its signatures.
    bug: Vec<String>,
    /// The CRC-32 of each file.
    files: BTreeMap<String, u32>,
}

impl Manifest {
    /// Reads the manifest of a directory whose files all match it.
    fn of_unchanged(directory: &Path) -> Option<Self> {
        let manifest: Self =
            serde_json::from_slice(&fs::read(directory.join(MANIFEST)).ok()?).ok()?;
        let mut files = checksums(directory).ok()?.into_iter();
        files.all(|(name, sum)| manifest.files.get(&name) == Some(&sum)).then_some(manifest)
    }
}

/// Fails if the directory has anything but regular files.
fn checksums(directory: &Path) -> io::Result<BTreeMap<String, u32>> {
    let mut files = BTreeMap::new();
    for entry in directory.read_dir()? {
        let entry = entry?;
        if !entry.file_type()?.is_file() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let name = entry.file_name().to_string_lossy().into_owned();
        if name != MANIFEST {
            files.insert(name, crc32fast::hash(&fs::read(entry.path())?));
        }
    }
    Ok(files)
}

/// Returns true if Locklab wrote everything in a directory.
pub(super) fn is_unchanged(directory: &Path) -> bool {
    Manifest::of_unchanged(directory).is_some()
}

/// A place where a finding can be saved without loss.
#[derive(Clone, Debug)]
pub(crate) struct FindingDirectory {
    path: PathBuf,
    bug: Vec<String>,
}

impl FindingDirectory {
    /// Chooses `first`, or a numbered directory beside it. An unchanged one is reused if its bug has no
    /// other names than these, and if it is not `taken` by this command.
    pub(crate) fn choose(first: &Path, bug: Vec<String>, taken: &[PathBuf]) -> Self {
        let is_same = |it: Manifest| it.bug.iter().all(|name| bug.contains(name));
        let path = free_path(first, |it| {
            let is_free =
                it.symlink_metadata().is_err() || Manifest::of_unchanged(it).is_some_and(is_same);
            is_free && taken.iter().all(|other| other != it)
        });
        Self { path, bug }
    }

    /// Chooses the place of a new version of a finding: its own directory, unless that was changed.
    pub(crate) fn replacing(directory: &Path) -> Self {
        match Manifest::of_unchanged(directory) {
            Some(manifest) => Self { path: directory.to_owned(), bug: manifest.bug },
            None => {
                let named =
                    directory.file_name().map_or_else(|| directory.canonicalize().ok(), |_| None);
                let first = named.as_deref().unwrap_or(directory);
                let path = free_path(first, |it| it.symlink_metadata().is_err());
                // No bug has this name, so no later search takes the directory.
                Self { bug: vec!["shrunk".to_owned()], path }
            }
        }
    }

    /// Gives the bug its current names.
    pub(crate) fn of_bug(self, bug: Vec<String>) -> Self {
        Self { bug, ..self }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the directory with `fill`, and returns true if that succeeded.
    pub(crate) fn write(&self, fill: impl Fn(&Path) -> io::Result<()>) -> bool {
        let old = Manifest::of_unchanged(&self.path).and_then(|_| checksums(&self.path).ok());
        let old = old.unwrap_or_default();
        let new = RefCell::new(BTreeMap::new());
        let is_written = write_folder(&self.path, |directory| {
            fill(directory)?;
            let manifest = Manifest { bug: self.bug.clone(), files: checksums(directory)? };
            fs::write(directory.join(MANIFEST), serde_json::to_string_pretty(&manifest)? + "\n")?;
            new.replace(manifest.files);
            Ok(())
        });
        for stale in old.keys().filter(|name| is_written && !new.borrow().contains_key(*name)) {
            // A file that remains only makes the directory look changed.
            let _ = fs::remove_file(self.path.join(stale));
        }
        is_written
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_reused_only_for_the_same_bug_and_only_if_it_is_unchanged() {
        let out = tempfile::tempdir().unwrap();
        let save = |bug: &str, files: &[&str]| {
            let place = FindingDirectory::choose(&out.path().join("f"), vec![bug.to_owned()], &[]);
            assert!(place.write(|to| files.iter().try_for_each(|it| fs::write(to.join(it), bug))));
            place.path().file_name().unwrap().to_str().unwrap().to_owned()
        };
        assert_eq!([save("a", &["x", "y"]), save("a", &["x"]), save("a", &["x"])], ["f"; 3]);
        assert!(!out.path().join("f/y").exists());
        assert_eq!([save("b", &["x"]), save("b", &["x"])], ["f-2"; 2]);
        fs::write(out.path().join("f/x"), "edited").unwrap();
        fs::write(out.path().join("f-2/notes"), "added").unwrap();
        assert_eq!([save("a", &["x"]), save("b", &["x"])], ["f-3", "f-4"]);
        assert_eq!(fs::read_to_string(out.path().join("f/x")).unwrap(), "edited");
    }
}
