//! The layout of a source tree: Locklab's own, or a user's crate.

use super::error::TreeError;
use std::fs;
use std::path::{Path, PathBuf};

/// The library of Locklab's own tree in which mistakes are planted.
const LIBRARY: &str = "protocols/contract/src/lib.rs";

/// The manifest of its program.
const MANIFEST: &str = "reports/Cargo.toml";

/// The name of the program in the copy: it is built beside that of the tree, and shares with it
/// what both depend on.
pub(super) const PROGRAM: &str = "locklab-planted";

/// Where things are in a tree.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Layout {
    /// The library that gets the module `planted`.
    pub(super) library: String,
    /// The folders that belong to it.
    pub(super) members: Vec<String>,
    /// The package of the program.
    pub(super) package: String,
    /// The program, as it is built in a copy.
    pub(super) program: String,
    /// The manifest in which the program is called otherwise than in a copy, if there is one.
    pub(super) renamed_in: Option<String>,
}

impl Layout {
    /// The layout of this tree.
    ///
    /// # Errors
    ///
    /// If this is neither Locklab's tree nor that of a package with a library.
    pub(super) fn of(tree: &Path) -> Result<Self, TreeError> {
        let manifest = tree.join("Cargo.toml");
        let no_tree = |why| TreeError::NoTree { manifest: manifest.clone(), why };
        let text = fs::read_to_string(&manifest).map_err(|error| no_tree(error.to_string()))?;
        let read: toml::Table =
            text.parse().map_err(|error: toml::de::Error| no_tree(error.to_string()))?;
        let members = read.get("workspace").and_then(|workspace| workspace.get("members"));
        if let Some(members) = members.and_then(toml::Value::as_array)
            && tree.join(LIBRARY).exists()
        {
            let members = members.iter().filter_map(toml::Value::as_str).map(str::to_owned);
            return Ok(Self {
                library: LIBRARY.to_owned(),
                members: members.collect(),
                package: "locklab".to_owned(),
                program: PROGRAM.to_owned(),
                renamed_in: Some(MANIFEST.to_owned()),
            });
        }
        let name = read.get("package").and_then(|package| package.get("name")?.as_str());
        let name = name.ok_or_else(|| no_tree("it is not a Cargo package".to_owned()))?;
        let library = "src/lib.rs";
        if !tree.join(library).exists() {
            return Err(no_tree(format!("`{library}` does not exist")));
        }
        Ok(Self {
            library: library.to_owned(),
            members: vec![String::new()],
            package: name.to_owned(),
            program: name.to_owned(),
            renamed_in: None,
        })
    }

    /// Returns true for the crate of somebody's own.
    pub(super) fn is_own(&self) -> bool {
        self.renamed_in.is_none()
    }

    /// Returns the root module of the built-in lock crate that contains this file, if there is one.
    pub(super) fn lock_crate_of(&self, file: &str) -> Option<String> {
        let (group, _) = file.strip_prefix("protocols/locks/")?.split_once('/')?;
        (!self.is_own()).then(|| format!("protocols/locks/{group}/lib.rs"))
    }

    /// The file of the module `planted`, beside the library.
    pub(super) fn planted(&self) -> String {
        self.library.replace("lib.rs", "planted.rs")
    }
}

/// A manifest whose dependencies are found from any folder.
pub(super) fn with_whole_paths(manifest: &str, tree: &Path) -> String {
    let mut parts = manifest.split("path = \"");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (path, rest) = part.split_once('"').unwrap_or((part, ""));
        let whole = match fs::canonicalize(tree.join(path)) {
            Ok(whole) if path.starts_with("..") => whole,
            _ => PathBuf::from(path),
        };
        text += &format!("path = \"{}\"{rest}", whole.display());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(path: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
    }

    #[test]
    fn a_tree_is_that_of_locklab_or_a_package() {
        let ours = Layout::of(&tree("..")).expect("this is one");
        assert!(!ours.is_own() && ours.members.len() > 4);
        let own = Layout::of(&tree("examples/row-lock")).expect("this is one");
        assert_eq!((own.is_own(), own.program.as_str()), (true, "row-lock"));
        assert_eq!(own.planted(), "src/planted.rs");
        assert!(Layout::of(Path::new("/nowhere")).unwrap_err().to_string().contains("--tree"));
    }

    #[test]
    fn a_dependency_is_found_from_anywhere() {
        let manifest = "a = { path = \"../..\" }\n[[bin]]\npath = \"src/main.rs\"\n";
        let whole = with_whole_paths(manifest, &tree("examples/row-lock"));
        let reports = fs::canonicalize(tree(".")).expect("it is there");
        assert_eq!(whole, manifest.replace("../..", &reports.display().to_string()));
    }
}
