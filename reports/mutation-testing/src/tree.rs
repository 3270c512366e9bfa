//! A copy of the source tree with a batch of non-overlapping patches applied.

use super::error::TreeError;
use super::layout::{Layout, PROGRAM, with_whole_paths};
use super::patch::Mutant;
use locklab_contract::stable_hash::StableHasher;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The variable that says what is planted.
pub(crate) const VARIABLE: &str = "LOCKLAB_PLANTED";

/// The module that knows it, which only the copy has.
const PLANTED: &str = r#"//! Which mistake is planted.

use std::sync::OnceLock;

/// Returns true if the mistake with this id is planted.
pub fn is(id: &str) -> bool {
    static PLANTED: OnceLock<String> = OnceLock::new();
    PLANTED.get_or_init(|| std::env::var("LOCKLAB_PLANTED").unwrap_or_default()) == id
}
"#;

/// Patches that are built together.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batch {
    /// Its place among all batches of the tree, counted from 1.
    pub number: usize,
    /// The ids.
    pub ids: Vec<String>,
    /// The files that differ from the tree, with what is in them.
    files: BTreeMap<String, String>,
}

/// Puts each mutant into the first batch to which it applies.
///
/// # Errors
///
/// If one does not apply to the tree itself.
pub fn batches(tree: &Path, mutants: &[&Mutant]) -> Result<Vec<Batch>, TreeError> {
    let mut batches: Vec<Batch> = Vec::new();
    for mutant in mutants {
        let mut of_the_tree = |name: &str| read(&tree.join(name));
        mutant.changed(&mut of_the_tree)?;
        let mut joined = false;
        for batch in &mut batches {
            let known = &batch.files;
            let mut of_the_batch =
                |name: &str| known.get(name).cloned().map_or_else(|| read(&tree.join(name)), Ok);
            if let Ok(changed) = mutant.changed(&mut of_the_batch) {
                batch.files.extend(changed);
                batch.ids.push(mutant.id.clone());
                joined = true;
                break;
            }
        }
        if !joined {
            let files = mutant.changed(&mut of_the_tree)?;
            let number = batches.len() + 1;
            batches.push(Batch { number, ids: vec![mutant.id.clone()], files });
        }
    }
    if batches.is_empty() {
        batches.push(Batch { number: 1, ..Batch::default() });
    }
    let layout = Layout::of(tree)?;
    for batch in &mut batches {
        batch.plant(tree, &layout)?;
    }
    Ok(batches)
}

/// A manifest or a lock file in which our packages have a version of their own. Cargo tells
/// packages apart by where they stand in their workspace, and that is the same in the tree and in
/// all copies: with the same version it would take what was built of one for the other.
fn versioned(text: &str, package: &str, batch: usize) -> String {
    let (name, whole) = (format!("name = \"{package}"), format!("name = \"{package}\""));
    let mut ours = false;
    let mut new = String::new();
    for line in text.lines() {
        match line.strip_prefix("version = \"").and_then(|rest| rest.strip_suffix('"')) {
            Some(version) if ours => new += &format!("version = \"{version}+planted.{batch}\""),
            _ => new += line,
        }
        new.push('\n');
        // In Locklab's own tree several packages begin with its name.
        let named = if package == "locklab" { line.starts_with(&name) } else { line == whole };
        ours = line == "[workspace.package]" || named;
    }
    new
}

fn read(path: &Path) -> Result<String, TreeError> {
    fs::read_to_string(path).map_err(TreeError::io("read", path))
}

impl Batch {
    /// Appends a line to a file of the copy.
    fn append(&mut self, tree: &Path, file: &str, line: &str) -> Result<(), TreeError> {
        let text = self.files.remove(file).map_or_else(|| read(&tree.join(file)), Ok)?;
        self.files.insert(file.to_owned(), format!("{text}\n{line}\n"));
        Ok(())
    }

    /// Adds what the copy has besides the patches: the module that knows what is planted, and manifests
    /// that make it a program of its own.
    fn plant(&mut self, tree: &Path, layout: &Layout) -> Result<(), TreeError> {
        let lock_crates: BTreeSet<String> =
            self.files.keys().filter_map(|file| layout.lock_crate_of(file)).collect();
        for root in lock_crates {
            self.append(tree, &root, "use locklab_contract::planted;")?;
        }
        self.append(tree, &layout.library, "pub mod planted;")?;
        self.files.insert(layout.planted(), PLANTED.to_owned());
        if let Some(name) = &layout.renamed_in {
            let manifest = read(&tree.join(name))?;
            let named = |name: &str| format!("[[bin]]\nname = \"{name}\"\n");
            let renamed = manifest.replace(&named("locklab"), &named(PROGRAM));
            if renamed == manifest {
                return Err(TreeError::NoBinary(name.clone()));
            }
            let default = |name: &str| format!("default-run = \"{name}\"\n");
            let renamed = renamed.replace(&default("locklab"), &default(PROGRAM));
            self.files.insert(name.clone(), renamed);
        }
        for name in ["Cargo.toml", "Cargo.lock"] {
            let text = with_whole_paths(&read(&tree.join(name))?, tree);
            let ours = if layout.is_own() { &layout.package } else { "locklab" };
            self.files.insert(name.to_owned(), versioned(&text, ours, self.number));
        }
        Ok(())
    }

    /// Makes `copy` a copy of what the tree is built from, with this batch in it. What is as it
    /// should be stays untouched, so that cargo builds only what differs.
    ///
    /// # Errors
    ///
    /// Those of the file system, and if this is no tree of Locklab.
    pub(crate) fn write(&self, tree: &Path, copy: &Path) -> Result<(), TreeError> {
        let mut kept = BTreeSet::new();
        for name in sources(tree)? {
            let path = copy.join(&name);
            let text = match name.to_str().and_then(|name| self.files.get(name)) {
                Some(text) => text.clone().into_bytes(),
                None => fs::read(tree.join(&name)).map_err(TreeError::io("copy", &name))?,
            };
            put(&path, &text).map_err(TreeError::io("copy", &path))?;
            kept.insert(path);
        }
        for (name, text) in &self.files {
            let path = copy.join(name);
            put(&path, text.as_bytes()).map_err(TreeError::io("copy", &path))?;
            kept.insert(path);
        }
        let mut there = Vec::new();
        walk(copy, Path::new(""), &mut there).map_err(TreeError::io("copy", copy))?;
        for name in there.into_iter().map(|name| copy.join(name)) {
            if !kept.contains(&name) {
                fs::remove_file(&name).map_err(TreeError::io("copy", &name))?;
            }
        }
        Ok(())
    }
}

/// Writes a file that is not like that already.
fn put(path: &Path, text: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|there| there == text) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, text)
}

/// A hash of all sources of a tree, by which one tree is known from another. The files that a call
/// writes are none of them, wherever they are.
///
/// # Errors
///
/// Those of the file system, and if this is no tree of Locklab.
pub fn source_hash(tree: &Path, written: &[&Path]) -> Result<u64, TreeError> {
    let written: Vec<PathBuf> =
        written.iter().filter_map(|path| fs::canonicalize(path).ok()).collect();
    let mut hasher = StableHasher::default();
    for name in sources(tree)? {
        let path = tree.join(&name);
        if !fs::canonicalize(&path).is_ok_and(|path| written.contains(&path)) {
            hasher.write(name.as_os_str().as_encoded_bytes());
            hasher.write(&fs::read(&path).map_err(TreeError::io("copy", &name))?);
        }
    }
    Ok(hasher.finish())
}

/// The sources of the tree: its manifest, its lock file, and its members.
fn sources(tree: &Path) -> Result<Vec<PathBuf>, TreeError> {
    let layout = Layout::of(tree)?;
    let mut files = vec![PathBuf::from("Cargo.toml"), PathBuf::from("Cargo.lock")];
    for member in &layout.members {
        walk(tree, Path::new(member), &mut files)
            .map_err(TreeError::io("copy", Path::new(member)))?;
    }
    // A member may stand in the folder of another one.
    files.sort();
    files.dedup();
    Ok(files)
}

/// All files below a folder; what is hidden or built is none of it.
fn walk(root: &Path, below: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let folder = root.join(below);
    if !folder.is_dir() {
        return Ok(());
    }
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = below.join(entry.file_name());
        let hidden = entry.file_name().to_string_lossy().starts_with('.');
        // Crates link to the shared data that they embed.
        match entry.path().is_dir() {
            _ if hidden || entry.file_name() == "target" => {}
            true => walk(root, &name, files)?,
            false => files.push(name),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::patch::load;

    fn tree() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
    }

    #[test]
    fn one_batch_holds_all_and_the_copy_follows_it() {
        let mutants = load(&tree()).expect("they are good");
        let batches = batches(&tree(), &mutants.iter().collect::<Vec<_>>()).expect("all apply");
        let apart: Vec<&String> = batches[1..].iter().flat_map(|batch| &batch.ids).collect();
        assert!(
            apart.is_empty(),
            "{apart:?} touch the lines of others, and another build takes minutes"
        );
        let held: usize = batches.iter().map(|batch| batch.ids.len()).sum();
        assert_eq!(held, mutants.len());
        let copy = tempfile::tempdir().expect("a folder");
        batches[0].write(&tree(), copy.path()).expect("it can be copied");
        let mut cargo = std::process::Command::new(env!("CARGO"));
        cargo.args(["metadata", "--no-deps", "--offline"]).current_dir(&copy);
        let output = cargo.output().expect("Cargo runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let planted = copy.path().join("protocols/contract/src/planted.rs");
        assert!(planted.is_file());
        assert!(
            read(&copy.path().join("protocols/contract/src/lib.rs"))
                .expect("text")
                .ends_with("pub mod planted;\n")
        );
        let odd = copy.path().join("protocols/contract/src/odd.rs");
        fs::write(&odd, "").expect("it can be written");
        let before = planted.metadata().and_then(|data| data.modified()).expect("a time");
        Batch::clone(&batches[0]).write(&tree(), copy.path()).expect("again");
        assert!(!odd.exists(), "what does not belong there is removed");
        let after = planted.metadata().and_then(|data| data.modified()).expect("a time");
        assert_eq!(before, after, "what is as it should be is not touched");
    }

    #[test]
    fn packages_of_a_copy_are_others_than_those_of_the_tree() {
        let ours = "[workspace.package]\nversion = \"1.2.3\"\n";
        assert_eq!(versioned(ours, "locklab", 2), ours.replace("1.2.3", "1.2.3+planted.2"));
        let lock = read(&tree().join("Cargo.lock")).expect("text");
        let planted = versioned(&lock, "locklab", 1);
        let packages = lock.matches("name = \"locklab").count();
        assert!(packages > 10);
        assert_eq!(planted.matches("+planted.1\"").count(), packages, "one for each package");
        assert_eq!(planted.replace("+planted.1\"", "\""), lock);
        let manifest = read(&tree().join("Cargo.toml")).expect("text");
        assert!(versioned(&manifest, "locklab", 1).contains("+planted.1\""));
    }

    #[test]
    fn what_is_no_tree_is_said() {
        let wrong = Batch::default().write(Path::new("/nowhere"), Path::new("/nowhere/copy"));
        assert!(wrong.unwrap_err().to_string().contains("your own lock, or pass --tree"));
    }
}
