//! Calls that make writes durable, and the shim's notice that a write is coming.

use super::super::abi::ERRNO_RESTART;
use super::super::directory::{VOLATILE, seen_path};
use super::super::disk::{Disk, Inode};
use super::super::overlay::{Layer, Place};
use super::super::process::ThreadState;
use super::memory::field;
use super::{Outcome, Stop, Turn, Wait, fail};
use libc::*;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

impl Turn<'_> {
    pub(super) fn sync_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_fsync | SYS_fdatasync => self.sync_file(),
            SYS_sync | SYS_syncfs => self.await_disk().map(|()| {
                self.disk().activity.syncs += 1;
                self.disk().sync_all();
                0
            }),
            SYS_msync if self.int(2) & MS_SYNC != 0 => {
                self.await_disk().and_then(|()| self.sync_memory())
            }
            SYS_msync => Ok(0),
            _ => return None,
        })
    }

    pub(super) fn disk(&mut self) -> &mut Disk {
        let node = self.file_node();
        &mut self.kernel.nodes[node.0].disk
    }

    /// Blocks while the node's disk is stalled. Signals do not interrupt this.
    fn await_disk(&mut self) -> Outcome<()> {
        let is_new = matches!(self.kernel.thread(self.tid).state, ThreadState::New);
        let disk = &mut self.kernel.nodes[self.node.0].disk;
        disk.stalled_calls += u64::from(is_new && disk.is_stalled);
        if disk.is_stalled { Err(Stop::Block(Wait::Change)) } else { Ok(()) }
    }

    fn sync_file(&mut self) -> Outcome {
        if self.lookup(self.int(0)).is_some() {
            return fail(EINVAL);
        }
        self.execute(SYS_fstat, &[self.arg(0), self.guest.scratch(&[])])?;
        let status = self.guest.read_scratch(32);
        let [device, inode] = [0, 8].map(|offset| u64::from_le_bytes(field(&status, offset)));
        if !matches!(u32::from_le_bytes(field(&status, 24)) & S_IFMT, S_IFREG | S_IFDIR) {
            return fail(EINVAL);
        }
        self.await_disk()?;
        self.disk().sync((device, inode));
        Ok(0)
    }

    fn sync_memory(&mut self) -> Outcome {
        let (start, end) = (self.arg(0), self.arg(0).saturating_add(self.arg(1)));
        let mappings = if self.disk().is_watched { self.shared_mappings()? } else { Vec::new() };
        for it in mappings {
            let in_file = |at: u64| it.offset + at.saturating_sub(it.address).min(it.length);
            let (now, range) = (self.kernel.now, in_file(start)..in_file(end));
            if !range.is_empty()
                && let Ok(status) = self.directory.host_path(&it.path).metadata()
            {
                self.disk().sync_range(now, (status.dev(), status.ino()), range);
            }
        }
        Ok(0)
    }

    /// Tells the disk that the file at a stored path may change through a mapping.
    pub(crate) fn follow_mapping(&mut self, stored: &Path) {
        let place = self.locate(seen_path(stored));
        if is_on_disk(&place)
            && let Some(status) = self.status_of(&place).filter(|status| status.is_file())
        {
            let path = self.host_path(&place);
            let _durable_at_once = self.disk().map((status.dev(), status.ino()), &path);
        }
    }

    /// The write follows at once if this returns 0. Otherwise other threads run, and it starts over.
    pub(super) fn note_write(&mut self) -> Outcome {
        let (inode, (offset, length), syncs) = (self.pair(1), self.pair(3), self.int(5) != 0);
        if syncs {
            self.await_disk()?;
        }
        if self.must_yield() || !matches!(self.kernel.thread(self.tid).state, ThreadState::New) {
            return fail(ERRNO_RESTART as i32);
        }
        self.request.is_atomic = true;
        if syncs {
            let now = self.kernel.now;
            self.disk().before_synchronous_write(now, inode, offset..offset.saturating_add(length));
        } else if self.disk().is_watched {
            let place = if self.disk().knows(inode) { None } else { self.place_of(self.int(0))? };
            self.save(place.as_ref(), inode, offset, length);
        }
        Ok(0)
    }

    pub(super) fn before_truncation(&mut self, place: &Place, size: u64) {
        if let Some(status) = self.disk().is_watched.then(|| self.status_of(place)).flatten() {
            self.disk().activity.rewrites += u64::from(size < status.len());
            self.save(Some(place), (status.dev(), status.ino()), size, status.len());
        }
    }

    /// A change to a file that the host cannot open or read is durable at once.
    fn save(&mut self, place: Option<&Place>, inode: Inode, offset: u64, length: u64) {
        let path = place.filter(|it| is_on_disk(it)).map(|it| self.host_path(it));
        let now = self.kernel.now;
        let disk = self.disk();
        let opened = path.filter(|_| !disk.knows(inode)).map_or(Ok(()), |it| disk.open(inode, &it));
        if opened.and_then(|()| disk.before_write(now, inode, offset, length)).is_err() {
            disk.sync(inode);
        }
    }
}

fn is_on_disk(place: &Place) -> bool {
    matches!(place.layer, Layer::Own | Layer::Shared) && !place.seen.starts_with(VOLATILE)
}
