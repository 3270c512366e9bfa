//! Finds the file that a guest means by a path or a descriptor, and makes it the node's own.

use super::super::channel::SCRATCH_BYTES;
use super::super::directory::{NODES, is_generated, seen_path};
use super::super::machine::pid_number;
use super::super::overlay::{Layer, MAX_LINKS, Place};
use super::{Outcome, Stop, Turn, fail};
use crate::NodeId;
use libc::*;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// A path among the arguments of a call.
#[derive(Clone, Debug)]
pub(super) struct Found {
    pub(super) place: Place,
    /// Whether the guest's own words lead the real kernel to the same file.
    pub(super) is_direct: bool,
    /// Whether it ends in `/`, and so must be a directory.
    pub(super) has_slash: bool,
    /// The names of the links on the way.
    links: Vec<OsString>,
}

impl From<Place> for Found {
    fn from(place: Place) -> Self {
        Self { place, is_direct: false, has_slash: false, links: Vec::new() }
    }
}

impl From<std::io::Error> for Stop {
    fn from(error: std::io::Error) -> Self {
        Self::Errno(error.raw_os_error().unwrap_or(EIO))
    }
}

impl Turn<'_> {
    /// The node whose files the process sees.
    pub(super) fn file_node(&self) -> NodeId {
        self.kernel.processes[&self.pid].file_node
    }

    pub(super) fn locate(&self, seen: PathBuf) -> Place {
        self.kernel.overlay.locate(self.file_node(), seen)
    }

    pub(super) fn host_path(&self, place: &Place) -> PathBuf {
        self.directory.host_path(&place.stored)
    }

    pub(super) fn status_of(&self, place: &Place) -> Option<std::fs::Metadata> {
        self.host_path(place).symlink_metadata().ok()
    }

    /// Resolves a path that may be relative to the descriptor `start`.
    pub(super) fn find(&mut self, start: i32, path: &Path, follows: bool) -> Outcome<Found> {
        let base = match start {
            _ if path.as_os_str().is_empty() => return fail(ENOENT),
            _ if path.is_absolute() => PathBuf::new(),
            AT_FDCWD => self.working_directory()?,
            _ => self.path_of(start)?.ok_or(Stop::Errno(ENOTDIR))?,
        };
        let has_slash = path.as_os_str().as_bytes().ends_with(b"/");
        let (mut seen, mut links) = (seen_path(&base), Vec::new());
        let mut rest: Vec<OsString> = path.iter().rev().map(OsStr::to_owned).collect();
        let mut is_direct = !base.starts_with(NODES);
        while let Some(name) = rest.pop() {
            if name == ".." {
                seen.pop();
                is_direct = false;
            } else if name != "." {
                seen.push(&name);
                if (follows || has_slash || !rest.is_empty())
                    && let Some(target) = self.link_at(&seen, rest.is_empty())?
                {
                    seen.pop();
                    rest.extend(target.iter().rev().map(OsStr::to_owned));
                    links.push(name);
                }
            }
            if links.len() > MAX_LINKS {
                return fail(ELOOP);
            }
        }
        let place = self.locate(seen);
        self.isolate_path(&place)?;
        is_direct &= links.is_empty() && !matches!(place.layer, Layer::Own | Layer::Generated);
        Ok(Found { place, is_direct, has_slash, links })
    }

    /// The target of a link, or `None` for another file. Only the last component may be missing.
    pub(super) fn link_at(&mut self, seen: &Path, is_last: bool) -> Outcome<Option<PathBuf>> {
        if is_generated(seen) {
            return self.generated_link(seen);
        }
        let place = self.locate(seen.to_owned());
        self.isolate_ancestor(&place)?;
        let target = match self.host_path(&place).read_link() {
            Err(error) if is_last || error.raw_os_error() == Some(EINVAL) => return Ok(None),
            target => target?,
        };
        Ok(Some(self.directory.guest_path(&target)))
    }

    fn generated_link(&mut self, seen: &Path) -> Outcome<Option<PathBuf>> {
        let [pid, tid] = [self.pid, self.tid].map(pid_number);
        Ok(match self.kernel.process_at(self.node, seen) {
            None if seen == Path::new("/proc/self") => Some(pid.to_string().into()),
            None if seen == Path::new("/proc/thread-self") => {
                Some(format!("{pid}/task/{tid}").into())
            }
            Some((owner, "exe")) => {
                let program = self.kernel.process(owner).program.clone();
                Some(self.find(AT_FDCWD, &program, true)?.place.seen)
            }
            Some((_, "root")) => Some("/".into()),
            Some((owner, "cwd")) if owner == self.pid => {
                Some(seen_path(&self.working_directory()?))
            }
            _ => match self.own_descriptor(seen) {
                Some(fd) => self.path_of(fd).or(fail(ENOENT))?.map(|stored| seen_path(&stored)),
                None => None,
            },
        })
    }

    /// The descriptor that `/proc/self/fd/NUMBER` stands for.
    pub(super) fn own_descriptor(&self, seen: &Path) -> Option<i32> {
        let (_, rest) = self.kernel.process_at(self.node, seen).filter(|it| it.0 == self.pid)?;
        rest.strip_prefix("fd/")?.parse().ok()
    }

    /// The stored path of an open file, unless it is emulated or has no name.
    pub(super) fn path_of(&mut self, fd: i32) -> Outcome<Option<PathBuf>> {
        if self.lookup(fd).is_some() {
            return Ok(None);
        }
        let path = match self.read_link(Path::new(&format!("/proc/self/fd/{fd}"))) {
            Err(Stop::Errno(ENOENT)) => return fail(EBADF),
            path => path?,
        };
        Ok(Some(path).filter(|path| path.is_absolute() && !is_deleted(path)))
    }

    /// Where the file of a descriptor is now. The descriptor may refer to an older version.
    pub(super) fn place_of(&mut self, fd: i32) -> Outcome<Option<Place>> {
        Ok(self.path_of(fd)?.map(|stored| self.locate(seen_path(&stored))))
    }

    /// Prepares for a change to a file or to its name, by giving the node its own version.
    pub(super) fn take_over(&mut self, found: &mut Found) -> Outcome<()> {
        match found.place.layer {
            Layer::Base => {}
            Layer::Generated => {
                self.generated(&found.place)?;
                return fail(EACCES);
            }
            Layer::Own | Layer::Shared | Layer::Real => return Ok(()),
        }
        let (node, overlay) = (self.file_node(), &mut self.kernel.overlay);
        found.place = overlay.claim(self.directory, node, &found.place)?;
        found.links.iter().for_each(|name| overlay.mark_name(name));
        overlay.publish(self.guest.channel);
        Ok(())
    }

    /// Fails if the guest's user may not write to a file. A read-only file system is no obstacle.
    pub(super) fn check_writable(&mut self, stored: &Path) -> Outcome<()> {
        match self.execute(SYS_access, &[self.scratch_path(stored), W_OK as u64]) {
            Ok(_) | Err(Stop::Errno(EROFS | ETXTBSY)) => Ok(()),
            Err(stop) => Err(stop),
        }
    }

    /// Executes the current call with stored paths instead of the arguments at these positions.
    pub(super) fn execute_on(&mut self, paths: &[(usize, &Found)]) -> Outcome {
        let (mut arguments, mut bytes) = (self.request.args, Vec::new());
        for (index, found) in paths {
            arguments[*index] = self.guest.scratch(&[]) + bytes.len() as u64;
            bytes.extend(found.place.stored.as_os_str().as_bytes());
            bytes.extend(if found.has_slash { &b"/\0"[..] } else { b"\0" });
        }
        if bytes.len() > SCRATCH_BYTES {
            return fail(ENAMETOOLONG);
        }
        self.guest.scratch(&bytes);
        self.execute(self.request.number as c_long, &arguments)
    }

    /// Puts a path where the guest's real system calls can use it.
    pub(crate) fn scratch_path(&self, path: &Path) -> u64 {
        self.guest.scratch(&[path.as_os_str().as_bytes(), b"\0"].concat())
    }

    /// Makes the guest open a real descriptor for a stored path.
    pub(crate) fn open_for_real(&mut self, path: &Path, flags: i32) -> Outcome<u64> {
        Ok(self.execute(SYS_open, &[self.scratch_path(path), flags as u64, 0o600])? as u64)
    }

    /// Makes the guest read a real link.
    pub(crate) fn read_link(&mut self, path: &Path) -> Outcome<PathBuf> {
        let buffer = self.scratch_path(path);
        let length = self.execute(SYS_readlink, &[buffer, buffer, SCRATCH_BYTES as u64])?;
        Ok(self.returned_path(length))
    }

    /// The stored path of the working directory.
    pub(crate) fn working_directory(&mut self) -> Outcome<PathBuf> {
        let size = self.execute(SYS_getcwd, &[self.guest.scratch(&[]), SCRATCH_BYTES as u64])?;
        Ok(self.returned_path(size.saturating_sub(1)))
    }

    /// The real path in the scratch buffer, as a stored one.
    fn returned_path(&self, length: i64) -> PathBuf {
        let bytes = self.guest.read_scratch(length as usize);
        self.directory.guest_path(Path::new(OsStr::from_bytes(&bytes)))
    }
}

/// Whether the kernel has marked a path as that of a file without a name.
pub(crate) fn is_deleted(path: &Path) -> bool {
    path.as_os_str().as_bytes().ends_with(b" (deleted)")
}
