//! The mutant file format: a header followed by a unified diff.
//!
//! ```text
//! id: T1
//! what: A release deletes the key regardless of its owner.
//! source: where such a mistake is known from
//! guarantee: what ought to break by it
//! kind: fault
//! protocols: ttl, ttl-watchdog
//! caught by: foreign-release
//!
//! --- a/protocols/locks/redis/common/keys.rs
//! +++ b/protocols/locks/redis/common/keys.rs
//! ```
//!
//! A line that starts with a space continues the previous one. `protocols` lists the locks to test,
//! and `models` the models to check if they differ. `caught by` lists scenarios that are known to
//! catch the mutant and are tried first, or else `search` or `check`. For a `benign` change, `why`
//! explains why it is harmless.
//! For an `open` mutant, it explains why it is believed to be a bug and why nothing
//! catches it yet.
//!
//! A mutant for one family belongs in that family's directory, even if it patches shared code.
//! Mutants for the storage or for several families are in `scenarios/mutants/`. Your own crate
//! keeps them in `mutants/`.

use super::error::{HeaderError, TreeError};
use super::layout::Layout;
use diffy::Patch;
use diffy::patch_set::{FileOperation, ParseOptions, PatchSet};
use locklab_scenarios::{catalogue, program};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The folder, below the tree, of the patches that are about no family of locks alone.
pub(crate) const FOLDER: &str = "scenarios/mutants";

/// The directory of the built-in locks. Each `GROUP/FAMILY` in it may have a directory `mutants`.
const FAMILIES: &str = "protocols/locks";

/// The folders of a tree in which patches are: the general one, and those of the families.
fn folders(tree: &Path) -> Result<Vec<PathBuf>, TreeError> {
    if Layout::of(tree)?.is_own() {
        return Ok(vec![tree.join("mutants")]);
    }
    let mut folders = Vec::new();
    for group in entries(&tree.join(FAMILIES))?.iter().filter(|path| path.is_dir()) {
        let own = entries(group)?.into_iter().map(|family| family.join("mutants"));
        folders.extend(own.filter(|folder| folder.is_dir()));
    }
    folders.sort();
    folders.insert(0, tree.join(FOLDER));
    Ok(folders)
}

/// The kind of a mistake.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MutantKind {
    /// It breaks a guarantee, and must be caught.
    Fault,
    /// It breaks nothing, and must not be caught.
    Benign,
    /// It breaks a guarantee, and nothing catches it so far. It counts as not caught; one that is
    /// caught is no longer open.
    Open,
}

/// A mistake that can be planted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mutant {
    /// Its name, such as `T5`.
    pub id: String,
    /// A description of the mistake, in a sentence.
    pub what: String,
    /// The source of the mistake.
    pub source: String,
    /// The guarantee that ought to break.
    pub guarantee: String,
    /// Its kind.
    pub kind: MutantKind,
    /// The reason why it is benign, or the facts about an open one; empty for a fault.
    pub why: String,
    /// The locks that are tried.
    pub protocols: Vec<String>,
    /// The models that are checked instead of these locks.
    pub models: Option<Vec<String>>,
    /// The scenarios that are known to catch it.
    pub known: Vec<String>,
    /// The diff.
    diff: String,
}

/// Lists a directory.
fn entries(directory: &Path) -> Result<Vec<PathBuf>, TreeError> {
    let entries =
        std::fs::read_dir(directory).and_then(|all| all.map(|it| Ok(it?.path())).collect());
    entries.map_err(TreeError::io("read", directory))
}

/// Lists the patches in a directory.
fn patches(directory: &Path) -> Result<Vec<PathBuf>, TreeError> {
    let mut paths = entries(directory)?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "patch"));
    Ok(paths)
}

/// All mutants of a tree, in the order of their ids.
///
/// # Errors
///
/// One sentence: which file is wrong, and how.
pub fn load(tree: &Path) -> Result<Vec<Mutant>, TreeError> {
    let mut mutants: Vec<Mutant> = Vec::new();
    let mut paths = Vec::new();
    for folder in folders(tree)? {
        paths.extend(patches(&folder)?);
    }
    for path in paths {
        let text = std::fs::read_to_string(&path).map_err(TreeError::io("read", &path))?;
        let invalid = |error| TreeError::Header { path: path.clone(), error };
        let mutant = Mutant::parse(&text).map_err(invalid)?;
        if mutants.iter().any(|other| other.id == mutant.id) {
            return Err(invalid(HeaderError::DuplicateId(mutant.id)));
        }
        mutants.push(mutant);
    }
    mutants.sort_by_key(|mutant| (rank(&mutant.id), mutant.id.clone()));
    Ok(mutants)
}

/// Letters first, then numbers by their size.
fn rank(id: &str) -> (String, u32) {
    let letters: String = id.chars().take_while(char::is_ascii_alphabetic).collect();
    let digits: String = id[letters.len()..].chars().take_while(char::is_ascii_digit).collect();
    (letters, digits.parse().unwrap_or(0))
}

impl Mutant {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// Returns what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, HeaderError> {
        let cut = text.find("\n--- ").ok_or(HeaderError::MissingDiff)?;
        let (head, diff) = (&text[..cut], &text[cut + 1..]);
        let mut fields = fields(head)?;
        let mut take = |name: &str| fields.remove(name).filter(|value| !value.is_empty());
        let mut needed = |name: &'static str| take(name).ok_or(HeaderError::MissingLine(name));
        let kind = match needed("kind")?.as_str() {
            "fault" => MutantKind::Fault,
            "benign" => MutantKind::Benign,
            "open" => MutantKind::Open,
            other => return Err(HeaderError::UnknownKind(other.to_owned())),
        };
        let (why, known) = match kind {
            MutantKind::Fault => (String::new(), needed("caught by")?),
            MutantKind::Benign | MutantKind::Open => (needed("why")?, String::new()),
        };
        let mutant = Self {
            id: needed("id")?,
            what: needed("what")?,
            source: needed("source")?,
            guarantee: needed("guarantee")?,
            kind,
            why,
            protocols: list(&needed("protocols")?),
            models: take("models").map(|models| list(&models)),
            known: list(&known).into_iter().filter(|it| it != "search" && it != "check").collect(),
            diff: diff.to_owned(),
        };
        if let Some((name, _)) = fields.pop_first() {
            return Err(HeaderError::UnknownLine(name));
        }
        mutant.look_up()?;
        Ok(mutant)
    }

    /// Names of other things must be names of something.
    fn look_up(&self) -> Result<(), HeaderError> {
        let builtin = program::locks();
        for protocol in &self.protocols {
            builtin.entry(protocol)?;
        }
        for scenario in &self.known {
            if !catalogue::contains(scenario) {
                // It says what may have been meant.
                catalogue::find(scenario)?;
            }
        }
        let switch = format!("crate::planted::is(\"{}\")", self.id);
        if !self.diff.contains(&switch) {
            return Err(HeaderError::Unguarded(switch));
        }
        let others = self.diff.matches("planted::is(").count();
        if others != self.diff.matches(&switch).count() {
            return Err(HeaderError::OtherSwitch);
        }
        Ok(())
    }

    /// The changed files, as they were and as they are with it; `text_of` says what is in a file.
    ///
    /// # Errors
    ///
    /// If the patch does not apply: where, and why.
    pub fn changed(
        &self,
        text_of: &mut dyn FnMut(&str) -> Result<String, TreeError>,
    ) -> Result<BTreeMap<String, String>, TreeError> {
        let id = || self.id.clone();
        let mut changed = BTreeMap::new();
        for file in PatchSet::parse(&self.diff, ParseOptions::unidiff()) {
            let file =
                file.map_err(|error| TreeError::NoDiff { id: id(), why: error.to_string() })?;
            let operation = file.operation().strip_prefix(1);
            let FileOperation::Modify { original, .. } = &operation else {
                return Err(TreeError::CreatesFile(id()));
            };
            let Some(patch) = file.patch().as_text() else {
                return Err(TreeError::NotText { id: id(), file: original.to_string() });
            };
            let before = text_of(original)?;
            let applied = applied(&before, patch);
            let after = applied.map_err(|why| TreeError::DoesNotApply {
                id: id(),
                file: original.to_string(),
                why,
            })?;
            changed.insert(original.to_string(), after);
        }
        if changed.is_empty() {
            return Err(TreeError::ChangesNothing(id()));
        }
        Ok(changed)
    }
}

/// Applies a patch where its lines are, which must be one place.
fn applied(before: &str, patch: &Patch<'_, str>) -> Result<String, String> {
    let lines: Vec<&str> = before.split_inclusive('\n').collect();
    for hunk in patch.hunks() {
        let wanted: Vec<&str> = hunk
            .lines()
            .iter()
            .filter_map(|line| match line {
                diffy::Line::Context(text) | diffy::Line::Delete(text) => Some(*text),
                diffy::Line::Insert(_) => None,
            })
            .collect();
        let places = lines.windows(wanted.len().max(1)).filter(|window| **window == *wanted);
        let first = wanted.first().map_or("", |line| line.trim());
        match places.count() {
            1 => {}
            0 => return Err(format!("the context starting at `{first}` was not found")),
            places => {
                return Err(format!("the context starting at `{first}` occurs {places} times"));
            }
        }
    }
    diffy::apply(before, patch).map_err(|error| error.to_string())
}

/// The fields of a header, by their names.
fn fields(head: &str) -> Result<BTreeMap<String, String>, HeaderError> {
    let mut fields: Vec<(String, String)> = Vec::new();
    for line in head.lines().filter(|line| !line.trim().is_empty()) {
        match (line.strip_prefix(' '), fields.last_mut()) {
            (Some(more), Some((_, value))) => {
                value.push(' ');
                value.push_str(more.trim());
            }
            _ => {
                let (name, value) = line
                    .split_once(':')
                    .ok_or_else(|| HeaderError::InvalidLine(line.to_owned()))?;
                fields.push((name.to_owned(), value.trim().to_owned()));
            }
        }
    }
    Ok(fields.into_iter().collect())
}

fn list(value: &str) -> Vec<String> {
    value.split(',').map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "\
id: T9
what: It goes
  wrong.
source: here
guarantee: progress
kind: fault
protocols: ttl
caught by: calm

--- a/f.rs
+++ b/f.rs
@@ -1,3 +1,3 @@
 one
-two
+two if crate::planted::is(\"T9\")
 three
";

    fn tree() -> std::path::PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
    }

    #[test]
    fn a_good_one_is_read_and_applies_where_its_lines_are() {
        let mutant = Mutant::parse(GOOD).expect("it is good");
        assert_eq!((mutant.what.as_str(), mutant.kind), ("It goes wrong.", MutantKind::Fault));
        let apply = |text: &str| mutant.changed(&mut |_| Ok(text.to_owned()));
        let changed = apply("zero\none\ntwo\nthree\n").expect("it applies");
        assert!(changed["f.rs"].contains("two if crate::planted"));
        let wrong = apply("one\n2\nthree\n").unwrap_err().to_string();
        assert_eq!(
            wrong,
            "T9 does not apply to `f.rs`: the context starting at `one` was not found"
        );
        let twice = apply("one\ntwo\nthree\none\ntwo\nthree\n").unwrap_err().to_string();
        assert!(twice.ends_with("occurs 2 times"), "{twice}");
    }

    #[test]
    fn what_is_missing_or_unknown_is_said() {
        let wrong =
            |from: &str, to: &str| Mutant::parse(&GOOD.replace(from, to)).unwrap_err().to_string();
        assert_eq!(wrong("source: here\n", ""), "missing header line `source: ...`");
        assert!(wrong("kind: fault", "kind: odd").contains("expected `fault`, `benign`"));
        assert!(wrong("protocols: ttl", "protocols: tll").contains("tll"));
        assert!(wrong("caught by: calm", "caught by: clam").contains("clam"));
        assert!(wrong("planted::is(\"T9\")", "planted::is(\"T8\")").contains("not guarded"));
        assert!(wrong("kind: fault", "kind: benign").contains("`why: ...`"));
        assert!(wrong("kind: fault", "kind: open").contains("`why: ...`"));
        let both = wrong("kind: fault", "kind: open\nwhy: nobody knows");
        assert!(both.contains("unknown header line `caught by: ...`"), "{both}");
        assert!(wrong("source: here", "source: here\nodd: thing").contains("odd"));
    }

    #[test]
    fn every_patch_of_this_tree_has_its_header_and_applies() {
        let mutants = load(&tree()).expect("all headers are good");
        let count = |kind| mutants.iter().filter(|mutant| mutant.kind == kind).count();
        let (faults, benign) = (count(MutantKind::Fault), count(MutantKind::Benign));
        assert!(faults >= 50 && benign >= 4, "{faults} and {benign} of {}", mutants.len());
        for mutant in &mutants {
            let mut text_of = |name: &str| {
                std::fs::read_to_string(tree().join(name))
                    .map_err(TreeError::io("read", name.as_ref()))
            };
            if let Err(why) = mutant.changed(&mut text_of) {
                panic!("{why}; write the patch `{}-*` anew", mutant.id);
            }
        }
    }
}
