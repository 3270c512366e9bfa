//! The part of a world's public interface that concerns files and disks.

use super::abi::{SPECIAL_NAMES, WRITES_REAL_FILES};
use super::channel::Channel;
use super::overlay::{Layer, MAX_LINKS, Overlay};
use super::world::World;
use crate::{DiskActivity, Error, NodeId};
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};

impl World {
    /// The real location of a path under [`GUEST_ROOT`](crate::GUEST_ROOT). Other paths are real.
    pub fn host_path(&self, guest: impl AsRef<Path>) -> PathBuf {
        self.directory.host_path(guest.as_ref())
    }

    /// The real location of an absolute path without links, as a node sees it now.
    ///
    /// Nodes share [`GUEST_ROOT`](crate::GUEST_ROOT), except for `tmp` in it. A node that changes
    /// or locks any other file gets its own copy.
    pub fn node_path(&self, node: NodeId, guest: impl AsRef<Path>) -> PathBuf {
        self.host_path(self.kernel.overlay.locate(node, guest.as_ref().to_owned()).stored)
    }

    /// Creates a file that only this node sees, at an absolute path without links.
    ///
    /// # Errors
    ///
    /// If the world's directory is not writable.
    pub fn add_file(&mut self, node: NodeId, path: &Path, bytes: &[u8]) -> Result<(), Error> {
        let written = self.own_path(node, path).and_then(|file| std::fs::write(file, bytes));
        written.map_err(Error::io(format!("create {}", path.display())))
    }

    /// Gives a node its own version of a path, with all directories above it, and returns where that is.
    fn own_path(&mut self, node: NodeId, path: &Path) -> io::Result<PathBuf> {
        let missing = path.ancestors().take_while(|it| !self.node_path(node, it).exists()).last();
        let place = self.kernel.overlay.locate(node, missing.unwrap_or(path).to_owned());
        if place.layer == Layer::Base {
            self.kernel.overlay.claim(&self.directory, node, &place)?;
            self.kernel.overlay.publish(&self.launcher.channel);
        }
        let file = self.node_path(node, path);
        file.parent().map_or(Ok(()), std::fs::create_dir_all).map(|()| file)
    }

    /// Hides what a node sees at an absolute path. Returns the real location at which the caller
    /// can create a file, a directory or a link in its place.
    ///
    /// # Errors
    ///
    /// If nodes share the path, or a directory above it is a link.
    pub fn replace_path(&mut self, node: NodeId, path: &Path) -> Result<PathBuf, Error> {
        let mut replace = || {
            // Through a link, this would remove real files.
            let is_direct = path.parent().is_some_and(|it| self.resolve(node, it) == it);
            let layer = self.kernel.overlay.locate(node, path.to_owned()).layer;
            let is_private = is_direct && matches!(layer, Layer::Base | Layer::Own);
            let name = path.file_name().filter(|_| is_private && path.is_absolute());
            self.kernel.overlay.mark_name(name.ok_or(io::ErrorKind::InvalidInput)?);
            self.kernel.overlay.publish(&self.launcher.channel);
            let own = self.own_path(node, path)?;
            match own.symlink_metadata() {
                Ok(status) if status.is_dir() => std::fs::remove_dir_all(&own)?,
                Ok(_) => std::fs::remove_file(&own)?,
                Err(_) => {}
            }
            io::Result::Ok(own)
        };
        replace().map_err(Error::io(format!("replace {}", path.display())))
    }

    /// Follows the links in a path, as a node sees them. The path need not exist, and a loop
    /// leads to an empty one.
    pub fn resolve(&self, node: NodeId, path: &Path) -> PathBuf {
        let path = std::path::absolute(path).unwrap_or_default();
        let mut rest = Vec::from_iter(path.iter().rev().map(OsStr::to_owned));
        let (mut seen, mut links) = (PathBuf::new(), 0..MAX_LINKS);
        while let Some(name) = rest.pop() {
            if name == ".." {
                seen.pop();
            } else if name != "." {
                match self.node_path(node, seen.join(&name)).read_link() {
                    Ok(_) if links.next().is_none() => return PathBuf::new(),
                    Ok(to) => rest
                        .extend(self.directory.guest_path(&to).iter().rev().map(OsStr::to_owned)),
                    Err(_) => seen.push(name),
                }
            }
        }
        seen
    }

    /// Lets the [user](crate::Command::user) of a node's later commands use files as root does.
    pub fn ignore_permissions(&mut self, node: NodeId) {
        self.kernel.overlay.without_permissions.insert(node);
    }

    /// Lets all nodes change a real file, or the files in a real directory. They outlive the world,
    /// and no fault affects them.
    ///
    /// # Errors
    ///
    /// If the path does not exist.
    pub fn allow_writes(&mut self, path: &Path) -> Result<(), Error> {
        let path = path.canonicalize().map_err(Error::io(format!("find {}", path.display())))?;
        self.kernel.overlay.real_paths.push(path);
        self.kernel.overlay.publish(&self.launcher.channel);
        Ok(())
    }

    /// Makes everything durable that a node has written. After the first call, a
    /// [power loss](Self::power_off) takes back what the node has not synced.
    pub fn sync_disk(&mut self, node: NodeId) {
        let disk = &mut self.kernel.nodes[node.0].disk;
        disk.is_watched = true;
        disk.sync_all();
    }

    /// Makes the syncs and synchronous writes of a node wait, or lets them continue.
    pub fn stall_disk(&mut self, node: NodeId, is_stalled: bool) {
        let disk = &mut self.kernel.nodes[node.0].disk;
        disk.write_back(self.kernel.now);
        disk.is_stalled = is_stalled;
        self.kernel.notify(node);
    }

    /// How many calls have had to wait for a node's stalled disk.
    pub fn stalled_calls(&self, node: NodeId) -> u64 {
        self.kernel.nodes[node.0].disk.stalled_calls
    }

    /// What a node has done with its disk.
    pub fn disk_activity(&self, node: NodeId) -> DiskActivity {
        self.kernel.nodes[node.0].disk.activity
    }

    /// Removes the files that only this node sees. It must have no processes.
    ///
    /// # Errors
    ///
    /// If they cannot be removed.
    pub fn wipe_disk(&mut self, node: NodeId) -> Result<(), Error> {
        self.kernel.nodes[node.0].disk.unmount();
        self.kernel.overlay.discard(&self.directory, node).map_err(Error::io("wipe a node's files"))
    }

    /// The programs, libraries and other files outside the private directory that guests have
    /// opened for reading, sorted. A replay needs the same ones.
    pub fn files_read(&self) -> Vec<PathBuf> {
        self.kernel.files_read.iter().filter(|path| path.is_file()).cloned().collect()
    }
}

impl Overlay {
    /// Tells the shim which paths it must leave to the host.
    pub(super) fn publish(&self, channel: &Channel) {
        (SPECIAL_NAMES..).zip(self.special_names).for_each(|(index, it)| channel.set(index, it));
        channel.set(WRITES_REAL_FILES, (!self.real_paths.is_empty()).into());
    }
}
