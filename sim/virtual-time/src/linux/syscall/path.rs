//! Calls that open, inspect or list files by their paths.

use super::super::abi::SYNC_MARK;
use super::super::channel::SCRATCH_BYTES;
use super::super::directory::{is_generated, is_internal, seen_path};
use super::super::file::FileKind;
use super::super::overlay::{Layer, Place, mirror};
use super::super::procfs::Entry;
use super::resolve::Found;
use super::{Outcome, Stop, Turn, fail};
use crate::GUEST_ROOT;
use libc::*;
use locklab_contract::stable_hash::StableHasher;
use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirEntryExt, FileTypeExt};
use std::path::{Path, PathBuf};

/// Flags that only make real I/O slower. The host models what is durable.
const DURABILITY_FLAGS: i32 = O_SYNC | O_DSYNC | O_DIRECT;

/// The position in a directory after its last entry. The position of an entry is a hash of its name.
const END_OF_DIRECTORY: u64 = i32::MAX as u64;

/// The devices through which a guest reaches nobody. It has no terminal of its own.
const HARMLESS_DEVICES: [&str; 6] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/tty", "/dev/ptmx", "/dev/pts/ptmx"];

/// Whether a real file is a named pipe or a device, of which a node cannot have a copy.
fn leads_outside(path: &Path) -> bool {
    let kind = path.metadata().map(|it| it.file_type());
    kind.is_ok_and(|it| it.is_fifo() || it.is_block_device() || it.is_char_device())
        && !HARMLESS_DEVICES.iter().any(|it| path == Path::new(it))
}

impl Turn<'_> {
    pub(super) fn path_call(&mut self, number: c_long) -> Option<Outcome> {
        let follows_unless = |flags: i32| flags & AT_SYMLINK_NOFOLLOW == 0;
        Some(match number {
            SYS_open => self.open_path(0),
            SYS_openat => self.open_path(1),
            SYS_creat => {
                let flags = (O_CREAT | O_WRONLY | O_TRUNC) as u64;
                self.request.args = [self.arg(0), flags, self.arg(1), 0, 0, 0];
                self.request.number = SYS_open as u64;
                self.open_path(0)
            }
            SYS_stat | SYS_statfs | SYS_access | SYS_chdir => self.inspect_path(0, true),
            SYS_lstat => self.inspect_path(0, false),
            SYS_faccessat => self.inspect_path(1, true),
            SYS_faccessat2 | SYS_newfstatat => self.inspect_path(1, follows_unless(self.int(3))),
            SYS_readlink => self.return_link(0),
            SYS_readlinkat => self.return_link(1),
            SYS_getdents64 => self.list_directory(),
            SYS_getcwd => self.working_directory().and_then(|path| {
                let text = [seen_path(&path).as_os_str().as_bytes(), b"\0"].concat();
                if text.len() as u64 > self.arg(1) {
                    return fail(ERANGE);
                }
                self.write(self.arg(0), &text);
                Ok(text.len() as i64)
            }),
            _ => return None,
        })
    }

    /// The directory of the path in argument `index`, if that is 0 or follows a descriptor.
    pub(super) fn start_of(&self, index: usize) -> i32 {
        index.checked_sub(1).map_or(AT_FDCWD, |before| self.int(before))
    }

    /// Handles an `open` whose path is argument `index`.
    fn open_path(&mut self, index: usize) -> Outcome {
        let (path, flags) = (self.read_path(self.arg(index))?, self.int(index + 1));
        self.request.traced = path.as_os_str().as_bytes().to_vec();
        self.request.args[index + 1] &= !(DURABILITY_FLAGS as u64);
        self.request.args[index + 1] |= if flags & O_DSYNC != 0 { SYNC_MARK } else { 0 };
        let changes = flags & (O_ACCMODE | O_CREAT | O_TRUNC) != O_RDONLY;
        let is_plain = |path: &Path| !is_generated(path) && !path.starts_with("/dev");
        if !changes
            && path.is_absolute()
            && is_plain(&path)
            && !self.kernel.overlay.has_special_name(&path)
            && !leads_outside(&path)
        {
            self.note_read(path, flags);
            return Err(Stop::Native);
        }

        let follows = flags & O_NOFOLLOW == 0 && flags & (O_CREAT | O_EXCL) != O_CREAT | O_EXCL;
        let found = self.find(self.start_of(index), &path, follows)?;
        let Place { seen, layer, .. } = &found.place;
        if seen == Path::new("/dev/urandom") || seen == Path::new("/dev/random") {
            return self.open(FileKind::Random, flags);
        } else if let Some(file) = self.own_descriptor(seen).and_then(|fd| self.lookup(fd)) {
            self.kernel.file(file).references += 1;
            return self.install(file, flags);
        } else if *layer == Layer::Generated {
            return self.open_generated(index, found, changes);
        } else if *layer == Layer::Base
            && flags & (O_PATH | O_DIRECTORY) == 0
            && leads_outside(&self.host_path(&found.place))
        {
            self.note_missing(seen.display().to_string());
            return fail(ENXIO);
        } else if changes {
            if seen != Path::new("/dev/null") && seen != Path::new("/dev/tty") {
                self.leave_isolation()?;
            }
            return self.open_for_change(index, found);
        } else if matches!(layer, Layer::Base | Layer::Real) && is_plain(seen) {
            let is_real = path.is_absolute() && (found.is_direct || path.exists());
            self.note_read(if is_real { path } else { seen.clone() }, flags);
        }
        self.pass_on(index, &found)
    }

    fn note_read(&mut self, path: PathBuf, flags: i32) {
        if flags & O_DIRECTORY == 0 && !path.starts_with(GUEST_ROOT) {
            self.kernel.files_read.insert(path);
        }
    }

    /// Lets the real kernel handle a call whose path is argument `index`.
    pub(super) fn pass_on(&mut self, index: usize, found: &Found) -> Outcome {
        if found.is_direct { Err(Stop::Native) } else { self.execute_on(&[(index, found)]) }
    }

    /// What the host has at a path. One that it lacks is noted, to explain a later failure.
    pub(super) fn generated(&mut self, place: &Place) -> Outcome<Entry> {
        self.kernel.generate(self.node, &place.seen).ok_or_else(|| {
            let is_hidden = place.seen.starts_with("/tmp");
            if !is_hidden {
                self.note_missing(place.seen.display().to_string());
            }
            Stop::Errno(ENOENT)
        })
    }

    /// The real entry of `/proc/self` that a guest may see. glibc finds its stack in `maps`.
    pub(super) fn real_entry(&self, place: &Place) -> Option<PathBuf> {
        let (pid, rest) = self.kernel.process_at(self.node, &place.seen)?;
        let is_visible = pid == self.pid && (rest == "maps" || Path::new(rest).starts_with("fd"));
        is_visible.then(|| Path::new("/proc/self").join(rest))
    }

    /// A generated file is opened as a copy in memory, and a directory as an empty one.
    fn open_generated(&mut self, index: usize, mut found: Found, changes: bool) -> Outcome {
        let flags = self.int(index + 1);
        if let Some(real) = self.real_entry(&found.place) {
            found.place.stored = real;
            return self.execute_on(&[(index, &found)]);
        }
        match self.generated(&found.place)? {
            _ if changes => fail(EACCES),
            Entry::File(_) if flags & O_DIRECTORY != 0 => fail(ENOTDIR),
            Entry::File(bytes) => {
                let flags = if flags & O_CLOEXEC != 0 { MFD_CLOEXEC } else { 0 };
                // The name is the empty string after the text.
                let length = bytes.len().min(SCRATCH_BYTES - 1);
                let text = self.guest.scratch(&[&bytes[..length], b"\0"].concat());
                let fd = self.execute(SYS_memfd_create, &[text + length as u64, flags.into()])?;
                self.execute(SYS_pwrite64, &[fd as u64, text, length as u64, 0]).map(|_| fd)
            }
            Entry::Directory(_) => {
                self.leave_isolation()?;
                mirror(self.directory, self.file_node(), &found.place.seen)?;
                self.execute_on(&[(index, &found)])
            }
        }
    }

    /// Handles a call such as `stat`, whose path is argument `index`.
    fn inspect_path(&mut self, index: usize, follows: bool) -> Outcome {
        let path =
            if self.arg(index) == 0 { PathBuf::new() } else { self.read_path(self.arg(index))? };
        if path.as_os_str().is_empty() && self.request.number == SYS_newfstatat as u64 {
            // Rust's standard library relies on this error when it probes for `statx`.
            return match self.int(3) & AT_EMPTY_PATH {
                0 => fail(if self.arg(index) == 0 { EFAULT } else { ENOENT }),
                _ => self.stat(self.arg(2)),
            };
        }
        let mut found = self.find(self.start_of(index), &path, follows)?;
        if found.place.layer == Layer::Generated {
            // Any file of the same kind will do.
            found.place.stored = match self.real_entry(&found.place) {
                Some(real) => real,
                None if self.link_at(&found.place.seen, true)?.is_some() => "/proc/self".into(),
                None => match self.generated(&found.place)? {
                    Entry::File(_) => "/etc/resolv.conf".into(),
                    Entry::Directory(_) => {
                        self.leave_isolation()?;
                        mirror(self.directory, self.file_node(), &found.place.seen)?;
                        found.place.stored
                    }
                },
            };
        }
        self.pass_on(index, &found)
    }

    /// Handles a `readlink` whose path is argument `index`.
    fn return_link(&mut self, index: usize) -> Outcome {
        let path = self.read_path(self.arg(index))?;
        let place = self.find(self.start_of(index), &path, false)?.place;
        let target = match (self.link_at(&place.seen, false)?, self.real_entry(&place)) {
            (Some(target), _) => target,
            (None, Some(real)) => seen_path(&self.read_link(&real)?),
            (None, None) if place.layer == Layer::Generated => {
                return self.generated(&place).and(fail(EINVAL));
            }
            (None, None) => return fail(EINVAL),
        };
        let text = target.as_os_str().as_bytes();
        let length = text.len().min(self.int(index + 2).max(0) as usize);
        self.write(self.arg(index + 1), &text[..length]);
        Ok(length as i64)
    }

    /// The names, inodes and types in a directory that the real kernel cannot list for the node.
    fn entries_of(&mut self, place: &Place) -> Outcome<Vec<(OsString, u64, u8)>> {
        if place.layer == Layer::Generated {
            let Entry::Directory(names) = self.generated(place)? else { return fail(ENOTDIR) };
            return Ok(names.into_iter().map(|name| (name.into(), 1, DT_UNKNOWN)).collect());
        }
        let entries = self.kernel.overlay.list(self.directory, self.file_node(), place)?;
        let shown = entries.into_iter().filter(|(name, _)| !is_internal(&place.seen.join(name)));
        let typed = shown.map(|(name, entry)| {
            let kind = match entry.file_type() {
                Ok(kind) if kind.is_file() => DT_REG,
                Ok(kind) if kind.is_dir() => DT_DIR,
                Ok(kind) if kind.is_symlink() => DT_LNK,
                _ => DT_UNKNOWN,
            };
            (name, entry.ino(), kind)
        });
        Ok(typed.collect())
    }

    fn list_directory(&mut self) -> Outcome {
        const NAME_AT: usize = 19;
        let fd = self.arg(0);
        if self.lookup(self.int(0)).is_some() {
            return fail(ENOTDIR);
        }
        let is_emulated = |place: &Place| match place.layer {
            Layer::Base => true,
            Layer::Generated => !place.seen.ends_with("fd"),
            _ => place.seen == Path::new(GUEST_ROOT),
        };
        let Some(place) = self.place_of(self.int(0))?.filter(is_emulated) else {
            return Err(Stop::Native);
        };
        let start = self.execute(SYS_lseek, &[fd, 0, SEEK_CUR as u64])? as u64;
        if start >= END_OF_DIRECTORY {
            return Ok(0);
        }
        let dots = [".", ".."].map(|name| (OsString::from(name), 1, DT_DIR));
        let position = |name: &OsString| StableHasher::hash_of(&name.as_bytes()) % END_OF_DIRECTORY;
        let all = self.entries_of(&place)?.into_iter().chain(dots).map(|it| (position(&it.0), it));
        let mut entries: Vec<_> = all.filter(|(position, _)| *position >= start).collect();
        entries.sort_unstable();

        let room = (self.int(2) as u32 as usize).min(super::MAX_TRANSFER as usize);
        let (mut bytes, mut end) = (Vec::new(), start);
        for (index, (_, (name, inode, kind))) in entries.iter().enumerate() {
            let (before, length) = (bytes.len(), (NAME_AT + name.len() + 1).next_multiple_of(8));
            if before + length > room {
                break;
            }
            end = entries.get(index + 1).map_or(END_OF_DIRECTORY, |next| next.0);
            bytes.extend([*inode, end].map(u64::to_le_bytes).concat());
            bytes.extend((length as u16).to_le_bytes().iter().chain([kind]).chain(name.as_bytes()));
            bytes.resize(before + length, 0);
        }
        if bytes.is_empty() && !entries.is_empty() {
            return fail(EINVAL);
        }
        self.execute(SYS_lseek, &[fd, end, SEEK_SET as u64])?;
        self.write(self.arg(1), &bytes);
        Ok(bytes.len() as i64)
    }
}
