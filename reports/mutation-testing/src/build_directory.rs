//! The build directory for mutant batches. It persists under `target` so that builds are
//! incremental.

use super::error::TreeError;
use super::layout::Layout;
use super::tree::Batch;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// So many last lines of cargo's are shown when a batch cannot be built.
const SHOWN: usize = 40;

/// The folder in which batches are built.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BuildDirectory {
    tree: PathBuf,
    /// The target folder of cargo, for the tree and for the copy.
    target: PathBuf,
    folder: PathBuf,
}

impl BuildDirectory {
    /// Returns the build folder of a tree.
    ///
    /// # Errors
    ///
    /// If there is no such folder.
    pub fn of(tree: &Path) -> Result<Self, TreeError> {
        let tree = fs::canonicalize(tree).map_err(TreeError::io("read", tree))?;
        let elsewhere = std::env::var_os("CARGO_TARGET_DIR").filter(|name| !name.is_empty());
        let target = elsewhere.map_or_else(|| tree.join("target"), |name| tree.join(name));
        // It must be below the tree, for cargo looks there for its settings.
        let folder = tree.join("target").join("mutants");
        // A program of one's own has the same name in a copy, and must not take the place of the other.
        let own = Layout::of(&tree)?.is_own();
        let target = if own { target.join("mutants-target") } else { target };
        Ok(Self { tree, target, folder })
    }

    /// The tree.
    pub fn tree(&self) -> &Path {
        &self.tree
    }

    /// Builds a batch and says where the program is. It stands in the copy as it does in the tree,
    /// so cargo's settings of the tree hold for it too.
    ///
    /// # Errors
    ///
    /// If it cannot be written or does not build; what cargo said last is part of it.
    pub fn build(&self, batch: &Batch) -> Result<PathBuf, TreeError> {
        let number = batch.number;
        let layout = Layout::of(&self.tree)?;
        // One copy for each, so that going from one to the next builds nothing anew.
        let copy = self.folder.join(format!("tree-{number}"));
        batch.write(&self.tree, &copy)?;
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        // Locklab's `dev` profile is too slow for thousands of runs.
        let (profile, directory) =
            if layout.is_own() { ("dev", "debug") } else { ("release", "release") };
        let output = Command::new(&cargo)
            .args(["build", "--locked", "--package", &layout.package, "--bin", &layout.program])
            .args(["--profile", profile, "--target-dir"])
            .arg(&self.target)
            .current_dir(&copy)
            // Nothing of it is built twice, and what is not built in small parts runs faster.
            .env("CARGO_INCREMENTAL", "0")
            // It would replace the flags of the tree, and the simulator needs them.
            .env_remove("RUSTFLAGS")
            .stdin(Stdio::null())
            .output()
            .map_err(TreeError::io("run", cargo.as_ref()))?;
        if !output.status.success() {
            let stderr = String::from_utf8_lossy(&output.stderr);
            let lines: Vec<&str> = stderr.lines().collect();
            let output = lines[lines.len().saturating_sub(SHOWN)..].join("\n");
            return Err(TreeError::Build { ids: batch.ids.clone(), output });
        }
        let suffix = std::env::consts::EXE_SUFFIX;
        let from = self.target.join(directory).join(format!("{}{suffix}", layout.program));
        let to = self.folder.join(format!("locklab-{number}{suffix}"));
        let copied = fs::remove_file(&to).or(Ok(())).and_then(|()| fs::copy(&from, &to));
        copied.map_err(TreeError::io("copy", &from))?;
        Ok(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tree_that_is_not_there_is_named() {
        assert!(
            BuildDirectory::of(Path::new("/nowhere")).unwrap_err().to_string().contains("/nowhere")
        );
    }
}
