//! The files of a frozen world, and how each fork gets its own copy of them.
//!
//! A database has thousands of files and a run changes a few. So a fork takes over the files that
//! the previous fork has left unchanged, and copies only the others. Every copy is stamped with a
//! unique modification time, which any write replaces: one in the future, or the file's virtual
//! time with nanoseconds that guests neither see nor set.
//!
//! A directory that contains a change is created again, never repaired: on some file systems the
//! order of its entries depends on its history, and a run must not depend on earlier runs.

use super::directory::Directory;
use super::os::SharedMemory;
use super::overlay::keep_owner;
use nix::errno::Errno;
use nix::sys::stat::{Mode, SFlag, mknod};
use nix::unistd::{Whence, geteuid, lseek};
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt, fchown, symlink};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

/// How long after the creation of a world its stamps begin.
const STAMP_OFFSET: Duration = Duration::from_secs(365 * 24 * 3600);

/// Blocks of this size that contain only zeros are not copied. Servers preallocate large files.
const BLOCK: usize = 16 * 1024;

/// An index of a directory that does not change any more.
#[derive(Debug)]
pub(super) struct Image {
    root: PathBuf,
    entries: Vec<Entry>,
    /// Whether modification times reveal every change on this file system.
    detects_changes: bool,
}

#[derive(Debug)]
struct Entry {
    name: OsString,
    status: Metadata,
    stamp: SystemTime,
    content: Content,
}

#[derive(Debug)]
enum Content {
    /// The ranges that are not zero.
    File(Vec<Range<u64>>),
    /// The entries, sorted by name.
    Directory(Vec<Entry>),
    Link(PathBuf),
    Socket,
}

impl Image {
    pub(super) fn of(directory: &Directory) -> io::Result<Self> {
        let root = directory.root().to_owned();
        let mut stamp =
            SystemTime::UNIX_EPOCH + Duration::from_nanos(directory.created()) + STAMP_OFFSET;
        let detects_changes = records_mapped_writes(&root, stamp)?;
        Ok(Self { entries: index(&root, &mut stamp)?, root, detects_changes })
    }

    /// Creates a copy. Unchanged files are moved out of `previous`, which nobody may use any more.
    pub(super) fn copy(&self, previous: Option<&Directory>) -> io::Result<Directory> {
        let copy = Directory::empty()?;
        let previous = previous.filter(|_| self.detects_changes).map(Directory::root);
        let roots = Roots { image: &self.root, previous, copy: copy.root() };
        roots.fill(Path::new(""), &self.entries)?;
        Ok(copy)
    }
}

/// Whether a write through a shared mapping changes a file's time. On tmpfs it does not.
fn records_mapped_writes(directory: &Path, stamp: SystemTime) -> io::Result<bool> {
    let file = tempfile::tempfile_in(directory)?;
    file.write_all_at(&[0; 8], 0)?;
    file.set_modified(stamp)?;
    let mapping = SharedMemory::map(&file, 1)?;
    let word = &mapping.words()[0];
    word.store(word.load(Relaxed) + 1, Relaxed);
    let modified = file.metadata()?.modified()?;
    Ok(modified + STAMP_OFFSET / 2 < stamp)
}

fn index(directory: &Path, stamp: &mut SystemTime) -> io::Result<Vec<Entry>> {
    let mut found = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    found.sort_by_key(fs::DirEntry::file_name);
    let mut entries = Vec::new();
    for entry in found {
        let (path, status) = (entry.path(), entry.metadata()?);
        let content = if status.is_symlink() {
            Content::Link(fs::read_link(&path)?)
        } else if status.is_dir() {
            Content::Directory(index(&path, stamp)?)
        } else if status.file_type().is_socket() {
            Content::Socket
        } else {
            Content::File(nonzero_ranges(&File::open(&path)?, status.len())?)
        };
        *stamp += Duration::from_secs(1);
        let stamp = unique_virtual_time(&status, *stamp)?.unwrap_or(*stamp);
        entries.push(Entry { name: entry.file_name(), status, stamp, content });
    }
    Ok(entries)
}

/// A file's virtual time, if it has one, with nanoseconds that depend on its serial `stamp`.
fn unique_virtual_time(status: &Metadata, stamp: SystemTime) -> io::Result<Option<SystemTime>> {
    let serial = stamp.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    let time = status.modified()? + Duration::from_nanos(1 + serial % 999);
    Ok((status.mtime() < 0).then_some(time))
}

pub(super) fn nonzero_ranges(file: &File, length: u64) -> io::Result<Vec<Range<u64>>> {
    const ZEROS: &[u8] = &[0; BLOCK];
    let (mut ranges, mut buffer, mut position) = (Vec::<Range<u64>>::new(), [0; BLOCK], 0);
    while position < length {
        let start = match lseek(file, position as i64, Whence::SeekData) {
            Err(Errno::ENXIO) => break,
            start => start? as u64,
        };
        position = length.min(start + BLOCK as u64);
        let block = &mut buffer[..position.saturating_sub(start) as usize];
        file.read_exact_at(block, start)?;
        match ranges.last_mut() {
            _ if *block == ZEROS[..block.len()] => {}
            Some(last) if last.end == start => last.end = position,
            _ => ranges.push(start..position),
        }
    }
    Ok(ranges)
}

/// The directories that take part in one copy.
struct Roots<'a> {
    image: &'a Path,
    previous: Option<&'a Path>,
    copy: &'a Path,
}

impl Roots<'_> {
    /// Puts `entries` into the empty directory at the relative path `parent`.
    fn fill(&self, parent: &Path, entries: &[Entry]) -> io::Result<()> {
        for entry in entries {
            let path = parent.join(&entry.name);
            let reusable =
                self.previous.map(|root| root.join(&path)).filter(|old| entry.matches(old));
            if reusable.is_none_or(|old| fs::rename(old, self.copy.join(&path)).is_err()) {
                self.create(&path, entry)?;
            }
        }
        Ok(())
    }

    fn create(&self, path: &Path, entry: &Entry) -> io::Result<()> {
        let (target, status) = (self.copy.join(path), &entry.status);
        let created = match &entry.content {
            Content::Link(link) => {
                let inside = link.strip_prefix(self.image).map(|rest| self.copy.join(rest));
                return symlink(inside.as_ref().unwrap_or(link), target);
            }
            Content::Socket => {
                mknod(&target, SFlag::S_IFSOCK, Mode::empty(), 0)?;
                fs::set_permissions(&target, status.permissions())?;
                return keep_owner(&target, status);
            }
            Content::Directory(entries) => {
                fs::create_dir(&target)?;
                self.fill(path, entries)?;
                File::open(target)?
            }
            Content::File(ranges) => {
                let (mut from, mut to) =
                    (File::open(self.image.join(path))?, File::create(target)?);
                for range in ranges {
                    from.seek(SeekFrom::Start(range.start))?;
                    to.seek(SeekFrom::Start(range.start))?;
                    io::copy(&mut (&from).take(range.end - range.start), &mut to)?;
                }
                to.set_len(status.len())?;
                to
            }
        };
        if status.uid() != geteuid().as_raw() {
            fchown(&created, Some(status.uid()), Some(status.gid()))?;
        }
        created.set_permissions(status.permissions())?;
        created.set_modified(entry.stamp)
    }
}

impl Entry {
    /// Whether `path` is a copy of this entry in which nothing has changed. Links have no stamp.
    fn matches(&self, path: &Path) -> bool {
        let identity = |status: &Metadata| (status.mode(), status.uid(), status.gid());
        let is_unchanged = path.symlink_metadata().is_ok_and(|status| {
            status.modified().is_ok_and(|time| time == self.stamp)
                && identity(&status) == identity(&self.status)
        });
        is_unchanged
            && match &self.content {
                Content::Directory(entries) => {
                    entries.iter().all(|entry| entry.matches(&path.join(&entry.name)))
                }
                Content::File(_) | Content::Link(_) | Content::Socket => true,
            }
    }
}
