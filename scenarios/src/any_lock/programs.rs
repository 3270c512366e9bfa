//! The external programs behind a failure of a real library.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The programs that a run executed. A replay is exact only with the same ones.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Programs {
    /// The name of a shipped adapter, or a path, relative to the project if it is inside it.
    pub adapter: String,
    /// The name of a shipped server recipe, or a path, relative to the project if it is inside it.
    pub server: String,
    /// The library and its version, as the adapter reports them.
    pub library: String,
    /// The SHA-256 hash of each executable, shared library and script, by path. A script with a secret
    /// has the SHA-1 hash of its masked text.
    pub files: BTreeMap<String, String>,
}

impl Programs {
    /// Returns the paths of the files whose content occurs in only one of the two. Files that were
    /// only moved are not listed.
    pub fn differences<'a>(&'a self, other: &'a Self) -> BTreeSet<&'a str> {
        let only_in = |one: &'a Self, other: &'a Self| {
            let known: BTreeSet<&String> = other.files.values().collect();
            let files = one.files.iter().filter(move |(_, hash)| !known.contains(hash));
            files.map(|(path, _)| path.as_str())
        };
        only_in(self, other).chain(only_in(other, self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn programs(files: &[(&str, &str)]) -> Programs {
        let files = files.iter().map(|(path, hash)| ((*path).to_owned(), (*hash).to_owned()));
        Programs { files: files.collect(), ..Programs::default() }
    }

    #[test]
    fn differences_list_changed_added_and_removed_files_but_not_moved_ones() {
        let old = programs(&[("/changed", "1"), ("/moved", "2"), ("/removed", "3")]);
        let new = programs(&[("/changed", "4"), ("/new/moved", "2"), ("/added", "5")]);
        assert_eq!(old.differences(&new), ["/added", "/changed", "/removed"].into());
    }
}
