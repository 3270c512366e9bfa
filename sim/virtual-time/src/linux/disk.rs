//! What a node's disk has not made durable yet, and how a power loss undoes it.
//!
//! Guests change real files at once, and the host remembers how to take each change back. As on
//! ext4, syncing a file makes its data durable, and also every change to a directory.

use super::mapped::MappedFile;
use super::overlay::keep_owner;
use super::timer::SECOND;
use crate::{DiskActivity, Time};
use locklab_sim::rng::SimRng;
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// Linux writes a change back by itself after this time: `vm.dirty_expire_centisecs`.
const WRITEBACK_AGE: u64 = 30 * SECOND;

/// How often Linux looks for such changes: `vm.dirty_writeback_centisecs`.
const WRITEBACK_INTERVAL: u64 = 5 * SECOND;

/// The limits on the host's open files and saved bytes for one disk. Beyond them, as under memory
/// pressure, everything is written back.
const MAX_FILES: usize = 64;
const MAX_SAVED_BYTES: u64 = 64 << 20;

/// The real device and inode of a file.
pub(super) type Inode = (u64, u64);

/// A change to a directory, with real paths.
#[derive(Clone, Debug)]
pub(super) enum Naming {
    Created(PathBuf),
    Renamed {
        from: PathBuf,
        to: PathBuf,
    },
    /// A regular file or an empty directory.
    Removed(PathBuf, Rc<File>),
    /// A removal and a renaming in one step.
    Replaced(Box<[Self; 2]>),
}

#[derive(Clone, Debug)]
enum Change {
    /// The file had this size, and these bytes at this offset.
    Data {
        inode: Inode,
        size: u64,
        offset: u64,
        bytes: Vec<u8>,
    },
    Name(Naming),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    /// Until this is set, every change is durable at once.
    pub(super) is_watched: bool,
    pub(super) is_stalled: bool,
    /// How many calls have had to wait for it.
    pub(super) stalled_calls: u64,
    pub(super) activity: DiskActivity,
    unsynced: VecDeque<(Time, Change)>,
    files: BTreeMap<Inode, Rc<File>>,
    /// In the order of mapping, because the order of inodes differs between worlds.
    mapped: Vec<(Inode, MappedFile)>,
    /// When all of those were last examined.
    examined: Time,
    saved_bytes: u64,
    removed_files: usize,
}

impl Disk {
    pub(super) fn knows(&self, inode: Inode) -> bool {
        self.files.contains_key(&inode)
    }

    /// Starts to follow the file at a real path.
    pub(super) fn open(&mut self, inode: Inode, path: &Path) -> io::Result<()> {
        if self.files.len() >= MAX_FILES {
            self.sync_all();
        }
        self.files.insert(inode, Rc::new(File::options().read(true).write(true).open(path)?));
        Ok(())
    }

    /// Saves the part of an [opened](Self::open) file that is about to change.
    pub(super) fn before_write(
        &mut self,
        now: Time,
        inode: Inode,
        offset: u64,
        length: u64,
    ) -> io::Result<()> {
        let Some(file) = self.files.get(&inode) else { return Ok(()) };
        let size = file.metadata()?.len();
        let length = length.min(size.saturating_sub(offset));
        if self.saved_bytes + length > MAX_SAVED_BYTES {
            self.sync_all();
            return Ok(());
        }
        let mut bytes = vec![0; length as usize];
        file.read_exact_at(&mut bytes, offset)?;
        self.saved_bytes += length;
        self.push(now, Change::Data { inode, size, offset, bytes });
        Ok(())
    }

    /// Starts to follow the writes through mappings of the file at a real path.
    pub(super) fn map(&mut self, inode: Inode, path: &Path) -> io::Result<()> {
        if self.mapped.iter().all(|(known, _)| *known != inode) {
            let mut file = MappedFile::new(File::options().read(true).write(true).open(path)?);
            if self.is_watched {
                file.changes()?;
            }
            self.mapped.retain(|(_, file)| file.has_name());
            self.mapped.drain(..self.mapped.len().saturating_sub(MAX_FILES));
            self.mapped.push((inode, file));
        }
        Ok(())
    }

    /// Must precede each turn of the node's threads, to tell the age of a write through a mapping.
    pub(super) fn before_turn(&mut self, now: Time) {
        if now.0 - self.examined.0 >= WRITEBACK_INTERVAL {
            self.examine(now, |_| true);
            self.examined = now;
        }
    }

    /// Records the writes through mappings of some files. Those that cannot be read are durable.
    fn examine(&mut self, now: Time, filter: impl Fn(Inode) -> bool) {
        let written = now.min(Time(self.examined.0 + WRITEBACK_INTERVAL));
        for (inode, mapped) in self.mapped.iter_mut().filter(|it| self.is_watched && filter(it.0)) {
            let Ok((size, pages)) = mapped.changes() else { continue };
            self.files.entry(*inode).or_insert_with(|| Rc::clone(&mapped.file));
            for (offset, bytes) in pages {
                self.saved_bytes += bytes.len() as u64;
                let change = Change::Data { inode: *inode, size, offset, bytes };
                self.unsynced.push_back((written, change));
            }
        }
        self.write_back(now);
    }

    pub(super) fn named(&mut self, now: Time, naming: Naming) {
        self.activity.rewrites +=
            u64::from(self.is_watched && !matches!(naming, Naming::Created(_)));
        self.removed_files += naming.open_files();
        if self.removed_files > MAX_FILES {
            self.retain(|_, change| matches!(change, Change::Data { .. }));
        } else if self.is_watched {
            self.push(now, Change::Name(naming));
        }
    }

    fn push(&mut self, now: Time, change: Change) {
        // Waiting for twice the age makes the sweeps rare.
        if self.unsynced.front().is_some_and(|(at, _)| now.0 - at.0 > 2 * WRITEBACK_AGE) {
            self.write_back(now);
        }
        self.unsynced.push_back((now, change));
    }

    /// Makes the old changes durable, unless the disk is stalled.
    pub(super) fn write_back(&mut self, now: Time) {
        if !self.is_stalled {
            self.retain(|at, _| now.0 - at.0 < WRITEBACK_AGE);
        }
    }

    pub(super) fn sync(&mut self, synced: Inode) {
        self.activity.syncs += u64::from(self.is_watched);
        self.accept_mapped_writes(|inode| inode == synced);
        self.retain(|_, change| matches!(change, Change::Data { inode, .. } if *inode != synced));
    }

    /// Makes a part of a file durable, and its size.
    pub(super) fn sync_range(&mut self, now: Time, synced: Inode, range: Range<u64>) {
        self.activity.syncs += u64::from(self.is_watched);
        self.examine(now, |inode| inode == synced);
        let Some(Ok(status)) = self.files.get(&synced).map(|file| file.metadata()) else { return };
        for (_, change) in &mut self.unsynced {
            if let Change::Data { inode, size, .. } = change
                && *inode == synced
            {
                *size = status.len();
            }
        }
        self.retain(|_, change| match change {
            Change::Data { inode, offset, bytes, .. } => {
                let end = offset + bytes.len() as u64;
                *inode != synced
                    || (end <= range.start || *offset >= range.end) && end <= status.len()
            }
            Change::Name(_) => false,
        });
    }

    /// Prepares for a write that is durable when it returns.
    pub(super) fn before_synchronous_write(&mut self, now: Time, inode: Inode, range: Range<u64>) {
        match self.mapped.iter().position(|(mapped, _)| *mapped == inode) {
            None => self.sync(inode),
            Some(index) => {
                self.sync_range(now, inode, range.clone());
                self.mapped[index].1.durable.push(range);
            }
        }
    }

    fn accept_mapped_writes(&mut self, filter: impl Fn(Inode) -> bool) {
        let files = self.mapped.iter_mut().filter(|it| self.is_watched && filter(it.0));
        files.for_each(|(_, file)| _ = file.changes());
    }

    /// Makes everything durable, and forgets the mappings, whose processes or files are gone.
    pub(super) fn unmount(&mut self) {
        self.mapped.clear();
        self.sync_all();
    }

    pub(super) fn sync_all(&mut self) {
        self.accept_mapped_writes(|_| true);
        self.retain(|_, _| false);
        self.files.clear();
    }

    fn retain(&mut self, is_unsynced: impl Fn(Time, &Change) -> bool) {
        self.unsynced.retain(|(at, change)| is_unsynced(*at, change));
        (self.saved_bytes, self.removed_files) = (0, 0);
        for (_, change) in &self.unsynced {
            match change {
                Change::Data { bytes, .. } => self.saved_bytes += bytes.len() as u64,
                Change::Name(naming) => self.removed_files += naming.open_files(),
            }
        }
    }

    /// Undoes all unsynced changes, or all but the first few.
    pub(super) fn lose_power(&mut self, now: Time, rng: &mut SimRng) -> io::Result<()> {
        self.examine(now, |_| true);
        let keeps_some = !self.unsynced.is_empty() && rng.percent(50);
        let kept = if keeps_some { rng.below(self.unsynced.len() as u64) } else { 0 };
        let lost = self.unsynced.split_off(kept as usize);
        // A removed file is restored from its data, so that comes first.
        for (_, change) in lost.iter().rev() {
            if let Change::Data { inode, size, offset, bytes } = change {
                self.activity.lost_writes += 1;
                let file = &self.files[inode];
                let modified = file.metadata()?.modified()?;
                file.set_len(*size)?;
                file.write_all_at(bytes, *offset)?;
                file.set_modified(modified)?;
            }
        }
        for (_, change) in lost.iter().rev() {
            if let Change::Name(naming) = change {
                // Another node may have changed a shared directory since. Its change stays.
                let _ = naming.undo();
            }
        }
        self.unmount();
        Ok(())
    }
}

impl Naming {
    /// What removing the entry at a real path would change.
    pub(super) fn removal(path: &Path) -> Option<Self> {
        path.symlink_metadata().ok().filter(|it| it.is_file() || it.is_dir())?;
        Some(Self::Removed(path.to_owned(), Rc::new(File::open(path).ok()?)))
    }

    fn open_files(&self) -> usize {
        matches!(self, Self::Removed(..) | Self::Replaced(_)).into()
    }

    fn undo(&self) -> io::Result<()> {
        match self {
            Self::Created(path) => fs::remove_file(path).or_else(|_| fs::remove_dir(path)),
            Self::Renamed { from, to } => fs::rename(to, from),
            Self::Removed(path, file) => restore(path, file, &file.metadata()?),
            Self::Replaced(steps) => steps.iter().rev().try_for_each(Self::undo),
        }
    }
}

fn restore(path: &Path, mut removed: &File, status: &Metadata) -> io::Result<()> {
    if status.is_dir() {
        fs::create_dir(path)?;
    } else {
        let mut file = File::create_new(path)?;
        io::copy(&mut removed, &mut file)?;
    }
    fs::set_permissions(path, status.permissions())?;
    keep_owner(path, status)
}
