//! Gives each node its own writable files, without any privilege.
//!
//! A node reads the real machine's files until it changes one. Then it *owns* that path: the file
//! is copied to the node's directory, and the path and everything below it lead there, even after
//! a deletion.
//!
//! Paths here are absolute, and have no links or `..` before their last component. A *seen* path is
//! what a guest calls a file. A *stored* path is where the file is, with [`GUEST_ROOT`] for the
//! world's directory, and can be passed to the shim.

use super::abi::{NAME_HASH_FACTOR, SPECIAL_NAME_BITS};
use super::directory::{Directory, NODES, VOLATILE, is_generated, stored_default};
use crate::{GUEST_ROOT, NodeId};
use nix::unistd::geteuid;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, DirEntry, File, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

const SPECIAL_NAME_WORDS: usize = SPECIAL_NAME_BITS as usize / 64;

/// How many links Linux follows in one path.
pub(super) const MAX_LINKS: usize = 40;

/// Who else sees a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Layer {
    /// All nodes read it, and one that changes it gets a copy.
    Base,
    Own,
    /// It is in the world's directory, which all nodes share.
    Shared,
    /// It is a real file that guests may change.
    Real,
    /// The host makes it up.
    Generated,
}

/// A file as one node finds it.
#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) seen: PathBuf,
    pub(super) stored: PathBuf,
    pub(super) layer: Layer,
}

#[derive(Clone, Debug)]
pub(super) struct Overlay {
    owned: BTreeMap<NodeId, BTreeSet<PathBuf>>,
    pub(super) real_paths: Vec<PathBuf>,
    /// The nodes on which the user of a command may read and change every file.
    pub(super) without_permissions: BTreeSet<NodeId>,
    /// A Bloom filter of the names without which a path needs no help from the host.
    pub(super) special_names: [u64; SPECIAL_NAME_WORDS],
}

impl Default for Overlay {
    fn default() -> Self {
        let special_names = [0; SPECIAL_NAME_WORDS];
        let (owned, real_paths, without_permissions) = Default::default();
        let mut overlay = Self { owned, real_paths, without_permissions, special_names };
        overlay.mark_name(OsStr::new(".."));
        overlay
    }
}

/// The word and the bit of a name in the filter. The shim computes the same.
fn filter_position(name: &OsStr) -> (usize, u64) {
    let step = |hash, &byte| (hash * NAME_HASH_FACTOR + u64::from(byte)) % SPECIAL_NAME_BITS;
    let hash = name.as_bytes().iter().fold(0, step);
    (hash as usize / 64, 1 << (hash % 64))
}

/// Where a node keeps its own version of a path.
pub(super) fn stored_by(node: NodeId, seen: &Path) -> PathBuf {
    let mut stored = PathBuf::from(format!("{NODES}/{}", node.0));
    stored.extend(seen.iter().skip(1));
    stored
}

impl Overlay {
    pub(super) fn mark_name(&mut self, name: &OsStr) {
        let (word, bit) = filter_position(name);
        self.special_names[word] |= bit;
    }

    pub(super) fn has_special_name(&self, path: &Path) -> bool {
        path.iter().map(filter_position).any(|(word, bit)| self.special_names[word] & bit != 0)
    }

    pub(super) fn locate(&self, node: NodeId, seen: PathBuf) -> Place {
        let owns = |owned: &BTreeSet<PathBuf>| seen.ancestors().any(|it| owned.contains(it));
        let (layer, stored) = if is_generated(&seen) {
            (Layer::Generated, stored_by(node, &seen))
        } else if self.owned.get(&node).is_some_and(owns) {
            (Layer::Own, stored_by(node, &seen))
        } else if self.real_paths.iter().any(|it| seen.starts_with(it)) {
            (Layer::Real, seen.clone())
        } else if seen.strip_prefix(GUEST_ROOT).is_ok_and(|rest| !rest.starts_with("tmp")) {
            (Layer::Shared, seen.clone())
        } else {
            (Layer::Base, stored_default(&seen))
        };
        Place { seen, stored, layer }
    }

    pub(super) fn owned_by(&self, node: NodeId) -> impl Iterator<Item = &PathBuf> {
        self.owned.get(&node).into_iter().flatten()
    }

    /// Makes a node own a path of the base layer. A directory there must look empty.
    pub(super) fn claim(
        &mut self,
        directory: &Directory,
        node: NodeId,
        place: &Place,
    ) -> io::Result<Place> {
        let original = directory.host_path(&place.stored);
        let own = directory.host_path(&stored_by(node, &place.seen));
        mirror(directory, node, place.seen.parent().unwrap_or(&place.seen))?;
        if let Ok(status) = original.symlink_metadata() {
            copy(&original, &own, &status)?;
        }
        self.mark_name(place.seen.file_name().unwrap_or_default());
        self.owned.entry(node).or_default().insert(place.seen.clone());
        Ok(self.locate(node, place.seen.clone()))
    }

    /// The entries of a directory of the base layer, with a node's changes.
    pub(super) fn list(
        &self,
        directory: &Directory,
        node: NodeId,
        place: &Place,
    ) -> io::Result<Vec<(OsString, DirEntry)>> {
        let children = self.owned_by(node).filter(|path| path.parent() == Some(&place.seen));
        let owned: BTreeSet<&OsStr> = children.filter_map(|path| path.file_name()).collect();
        let mut entries = Vec::new();
        for (stored, is_own) in [(&place.stored, false), (&stored_by(node, &place.seen), true)] {
            if !is_own || !owned.is_empty() {
                let all = fs::read_dir(directory.host_path(stored))?.flatten();
                let named = all.map(|entry| (entry.file_name(), entry));
                entries.extend(named.filter(|(name, _)| owned.contains(&**name) == is_own));
            }
        }
        Ok(entries)
    }

    /// Removes the files that a node keeps only in memory.
    pub(super) fn forget_memory(&mut self, directory: &Directory, node: NodeId) -> io::Result<()> {
        self.owned.entry(node).and_modify(|it| it.retain(|path| !path.starts_with(VOLATILE)));
        let own = directory.host_path(&stored_by(node, Path::new(VOLATILE)));
        if own.exists() { fs::remove_dir_all(own) } else { Ok(()) }
    }

    /// Undoes all changes of a node.
    pub(super) fn discard(&mut self, directory: &Directory, node: NodeId) -> io::Result<()> {
        let own = directory.host_path(&stored_by(node, Path::new("/")));
        self.owned.remove(&node).map_or(Ok(()), |_| fs::remove_dir_all(own))
    }
}

/// Creates the directory in which a node keeps its own entries of `seen`.
pub(super) fn mirror(directory: &Directory, node: NodeId, seen: &Path) -> io::Result<()> {
    let own = directory.host_path(&stored_by(node, seen));
    if own.is_dir() {
        return Ok(());
    }
    seen.parent().map_or(Ok(()), |parent| mirror(directory, node, parent))?;
    fs::create_dir(&own)?;
    let original = directory.host_path(&stored_default(seen)).metadata();
    let original = original.ok().filter(|_| !is_generated(seen));
    // All users may pass through: a guest can reach a file without searching its ancestors.
    let mode = original.as_ref().map_or(0, Metadata::mode) | 0o755;
    fs::set_permissions(&own, Permissions::from_mode(mode))?;
    original.map_or(Ok(()), |status| keep_owner(&own, &status))
}

/// Copies one entry. Devices and the like become empty files, which can only be removed or replaced.
fn copy(from: &Path, to: &Path, status: &Metadata) -> io::Result<()> {
    if status.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else if status.is_dir() {
        fs::create_dir_all(to)?;
    } else {
        let mut copy = File::create(to)?;
        if status.is_file() {
            io::copy(&mut File::open(from)?, &mut copy)?;
        }
        copy.set_permissions(status.permissions())?;
        copy.set_modified(status.modified()?)?;
    }
    keep_owner(to, status)
}

pub(super) fn keep_owner(copy: &Path, original: &Metadata) -> io::Result<()> {
    if geteuid().is_root() {
        lchown(copy, Some(original.uid()), Some(original.gid()))
    } else {
        Ok(())
    }
}
