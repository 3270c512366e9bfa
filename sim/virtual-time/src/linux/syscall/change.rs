//! Calls that create, rename or remove files, or change their attributes.

use super::super::directory::stamp;
use super::super::disk::Naming;
use super::super::overlay::{Layer, Place, mirror, stored_by};
use super::resolve::Found;
use super::time::Unit;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use locklab_contract::contract::Clock;
use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// A path among the arguments of a system call.
#[derive(Clone, Copy)]
struct PathArgument {
    /// The descriptor of the directory at which a relative path starts.
    start: i32,
    /// Its position among the arguments.
    index: usize,
}

impl Turn<'_> {
    pub(super) fn change_call(&mut self, number: c_long) -> Option<Outcome> {
        let follows_unless = |flags: i32| flags & AT_SYMLINK_NOFOLLOW == 0;
        let plain = |index| PathArgument { start: AT_FDCWD, index };
        let at = |index| PathArgument { start: self.start_of(index), index };
        Some(match number {
            SYS_mkdir => self.create(plain(0), None),
            SYS_mkdirat => self.create(at(1), None),
            SYS_symlink => self.create(plain(1), None),
            SYS_symlinkat => self.create(at(2), None),
            SYS_link => self.create(plain(1), Some((plain(0), false))),
            SYS_linkat => self.create(at(3), Some((at(1), self.int(4) & AT_SYMLINK_FOLLOW != 0))),
            SYS_unlink | SYS_rmdir => self.remove(plain(0)),
            SYS_unlinkat => self.remove(at(1)),
            SYS_rename => self.rename(plain(0), plain(1)),
            SYS_renameat | SYS_renameat2 => self.rename(at(1), at(3)),
            SYS_chmod | SYS_chown | SYS_truncate => self.set_attributes(plain(0), true),
            SYS_lchown => self.set_attributes(plain(0), false),
            SYS_fchmodat => self.set_attributes(at(1), true),
            SYS_fchownat => self.set_attributes(at(1), follows_unless(self.int(4))),
            SYS_fchmod | SYS_fchown => match self.own_open_file(self.int(0)) {
                Ok(true) => Err(Stop::Native),
                other => other.map(|_| 0),
            },
            SYS_utime => self.set_time(plain(0), None, true),
            SYS_utimes => self.set_time(plain(0), Some(Unit::Micros), true),
            SYS_futimesat => self.set_time(at(1), Some(Unit::Micros), true),
            SYS_utimensat => self.set_time(at(1), Some(Unit::Nanos), follows_unless(self.int(3))),
            _ => return None,
        })
    }

    fn find_argument(&mut self, name: PathArgument, follows: bool) -> Outcome<Found> {
        let path = self.read_path(self.arg(name.index))?;
        self.find(name.start, &path, follows)
    }

    /// Prepares for adding or removing a name. A real directory with entries cannot be moved.
    pub(super) fn own_name(&mut self, found: &mut Found, if_not_empty: i32) -> Outcome<()> {
        let place = &found.place;
        if place.layer == Layer::Base {
            self.leave_isolation()?;
            self.check_writable(place.stored.parent().unwrap_or(&place.stored))?;
            if self.status_of(place).is_some_and(|it| it.is_dir())
                && !self.kernel.overlay.list(self.directory, self.file_node(), place)?.is_empty()
            {
                return fail(if_not_empty);
            }
        }
        self.take_over(found)
    }

    /// Makes a descriptor refer to the node's own version of its file, so that changes and locks
    /// stay on the node. Returns false if there can be none, as for a device.
    pub(super) fn own_open_file(&mut self, fd: i32) -> Outcome<bool> {
        let Some(stored) = self.path_of(fd)? else { return Ok(self.lookup(fd).is_none()) };
        let Some(place) = self.place_of(fd)? else { return Ok(true) };
        let mut found = Found::from(place);
        match self.status_of(&found.place).filter(|_| found.place.layer == Layer::Base) {
            None => {}
            Some(status) if status.is_file() => self.take_over(&mut found)?,
            Some(status) if status.is_dir() => {
                mirror(self.directory, self.file_node(), &found.place.seen)?;
                found.place.stored = stored_by(self.file_node(), &found.place.seen);
            }
            Some(_) => return Ok(false),
        }
        if found.place.stored != stored && found.place.layer != Layer::Generated {
            let (old, own) = (fd as u64, self.open_for_real(&found.place.stored, O_RDONLY)?);
            let offset = self.guest.execute(SYS_lseek, &[old, 0, SEEK_CUR as u64])?.max(0);
            self.guest.execute(SYS_lseek, &[own, offset as u64, SEEK_SET as u64])?;
            let closes = self.execute(SYS_fcntl, &[old, F_GETFD as u64])? != 0;
            self.execute(SYS_dup3, &[own, old, if closes { O_CLOEXEC as u64 } else { 0 }])?;
            self.execute(SYS_close, &[own])?;
        }
        Ok(true)
    }

    /// Handles an `open` that may create a file or write to it.
    pub(super) fn open_for_change(&mut self, index: usize, mut found: Found) -> Outcome {
        let flags = self.int(index + 1);
        if flags & (O_CREAT | O_APPEND | O_EXCL) == O_CREAT
            && found.place.seen.starts_with(crate::JOURNALS)
        {
            let serial = self.kernel.next_serial();
            found =
                self.locate(found.place.seen.with_added_extension(format!("{serial:012}"))).into();
        }
        let status = self.status_of(&found.place);
        match &status {
            Some(_) if flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL => return fail(EEXIST),
            Some(_) if found.place.layer != Layer::Base => {}
            Some(status) if status.is_dir() && flags & O_TMPFILE == O_TMPFILE => {
                mirror(self.directory, self.file_node(), &found.place.seen)?;
                found.place.stored = stored_by(self.file_node(), &found.place.seen);
            }
            Some(status) if status.is_file() && flags & (O_ACCMODE | O_TRUNC) != O_RDONLY => {
                self.check_writable(&found.place.stored)?;
                self.take_over(&mut found)?;
            }
            Some(_) => {}
            None if flags & O_CREAT == 0 => return fail(ENOENT),
            None => self.own_name(&mut found, EEXIST)?,
        }
        let truncates = flags & O_TRUNC != 0 && status.as_ref().is_some_and(|it| it.is_file());
        if truncates {
            self.before_truncation(&found.place, 0);
        }
        let fd = self.execute_on(&[(index, &found)])?;
        if status.is_none() {
            self.created(&found.place);
        } else if truncates {
            self.touch(&found.place, &found.place.stored);
        }
        Ok(fd)
    }

    /// Creates a directory, a symbolic link, or a hard link to `original`.
    fn create(&mut self, name: PathArgument, original: Option<(PathArgument, bool)>) -> Outcome {
        let mut found = self.find_argument(name, false)?;
        if self.status_of(&found.place).is_some() {
            return fail(EEXIST);
        }
        self.own_name(&mut found, EEXIST)?;
        let Some((original, follows)) = original else {
            self.execute_on(&[(name.index, &found)])?;
            self.created(&found.place);
            return Ok(0);
        };
        let mut source = self.find_argument(original, follows)?;
        match (self.real_entry(&source.place), self.status_of(&source.place)) {
            (Some(real), _) => source.place.stored = real,
            (None, None) => return fail(ENOENT),
            (None, Some(status)) if status.is_dir() => return fail(EPERM),
            (None, Some(_)) => self.take_over(&mut source)?,
        }
        self.execute_on(&[(original.index, &source), (name.index, &found)])?;
        self.named(&found.place, Some(Naming::Created(self.host_path(&found.place))));
        Ok(0)
    }

    fn remove(&mut self, name: PathArgument) -> Outcome {
        let mut found = self.find_argument(name, false)?;
        let status = self.status_of(&found.place).ok_or(Stop::Errno(ENOENT))?;
        let removes_directory = match self.request.number as c_long {
            SYS_unlinkat => self.int(2) & AT_REMOVEDIR != 0,
            number => number == SYS_rmdir,
        };
        if status.is_dir() && !removes_directory {
            return fail(EISDIR);
        }
        self.own_name(&mut found, ENOTEMPTY)?;
        let removal = self.removal(&found.place);
        self.execute_on(&[(name.index, &found)])?;
        self.named(&found.place, removal);
        Ok(0)
    }

    fn rename(&mut self, old: PathArgument, new: PathArgument) -> Outcome {
        let (mut from, mut to) = (self.find_argument(old, false)?, self.find_argument(new, false)?);
        self.status_of(&from.place).ok_or(Stop::Errno(ENOENT))?;
        // Callers then copy the directory, as they do between file systems.
        self.own_name(&mut from, EXDEV)?;
        self.own_name(&mut to, ENOTEMPTY)?;
        let is_undoable = from.place.stored != to.place.stored
            && (self.request.number != SYS_renameat2 as u64
                || self.arg(4) as u32 & RENAME_EXCHANGE == 0);
        let replaced = self.removal(&to.place).filter(|_| is_undoable);
        self.execute_on(&[(old.index, &from), (new.index, &to)])?;
        let renamed =
            Naming::Renamed { from: self.host_path(&from.place), to: self.host_path(&to.place) };
        self.named(&from.place, None);
        self.named(
            &to.place,
            is_undoable.then(|| match replaced {
                Some(replaced) => Naming::Replaced(Box::new([replaced, renamed])),
                None => renamed,
            }),
        );
        Ok(0)
    }

    /// Returns `None` for a real directory or device, whose attributes stay as they are.
    fn own_attributes(&mut self, name: PathArgument, follows: bool) -> Outcome<Option<Found>> {
        let mut found = self.find_argument(name, follows)?;
        let status = self.status_of(&found.place).ok_or(Stop::Errno(ENOENT))?;
        if found.place.layer == Layer::Base {
            if !status.is_file() && !status.is_symlink() {
                return Ok(None);
            } else if status.is_file() && status.uid() != self.execute(SYS_geteuid, &[])? as u32 {
                self.check_writable(&found.place.stored)?;
            }
        }
        self.take_over(&mut found).map(|()| Some(found))
    }

    fn set_attributes(&mut self, name: PathArgument, follows: bool) -> Outcome {
        let Some(found) = self.own_attributes(name, follows)? else { return Ok(0) };
        if self.request.number != SYS_truncate as u64 {
            return self.execute_on(&[(name.index, &found)]);
        }
        self.before_truncation(&found.place, self.arg(1));
        self.execute_on(&[(name.index, &found)])?;
        self.touch(&found.place, &found.place.stored);
        Ok(0)
    }

    /// Sets a modification time. The pair of times follows the path, in whole seconds or in `unit`.
    fn set_time(&mut self, name: PathArgument, unit: Option<Unit>, follows: bool) -> Outcome {
        let (address, now) =
            (self.arg(name.index + 1), self.kernel.read_clock(self.node, Clock::Wall));
        let time = match unit {
            _ if address == 0 => Some(now),
            None => Some(Unit::Nanos.join(self.read_words::<2>(address)?[1], 0)?),
            Some(unit) => match self.read_words(address)? {
                [_, _, _, fraction] if fraction == UTIME_NOW as u64 => Some(now),
                [_, _, _, fraction] if fraction == UTIME_OMIT as u64 => None,
                [_, _, seconds, fraction] => Some(unit.join(seconds, fraction)?),
            },
        };
        let (found, is_open) = match self.arg(name.index) {
            0 if self.own_open_file(name.start)? => {
                (self.place_of(name.start)?.map(Found::from), true)
            }
            0 => return Ok(0),
            _ => (self.own_attributes(name, follows)?, false),
        };
        let (Some(time), true) = (time, is_open || found.is_some()) else { return Ok(0) };
        if found.as_ref().is_some_and(|it| it.place.layer == Layer::Real) {
            return Err(Stop::Native);
        }
        let stored = stamp(time);
        let times =
            [0, UTIME_OMIT, stored.tv_sec(), stored.tv_nsec()].map(i64::to_le_bytes).concat();
        let path = found.filter(|_| !is_open).map(|it| it.place.stored.into_os_string());
        let text = path.as_ref().map_or(&[][..], |it| it.as_encoded_bytes());
        let start = self.guest.scratch(&[&times, text, b"\0"].concat());
        let (path, flags) =
            path.map_or((0, 0), |_| (start + times.len() as u64, AT_SYMLINK_NOFOLLOW));
        self.execute(SYS_utimensat, &[name.start as u64, path, start, flags as u64])
    }

    /// Gives a stored path at or above `place` the node's time.
    fn touch(&self, place: &Place, stored: &Path) {
        if place.layer != Layer::Real {
            let now = stamp(self.kernel.read_clock(self.node, Clock::Wall));
            let (path, flags) = (self.directory.host_path(stored), UtimensatFlags::NoFollowSymlink);
            // Without it, the file shows the time at which the world started.
            let _ = utimensat(nix::fcntl::AT_FDCWD, &path, &TimeSpec::UTIME_OMIT, &now, flags);
        }
    }

    pub(super) fn created(&mut self, place: &Place) {
        self.touch(place, &place.stored);
        self.named(place, Some(Naming::Created(self.host_path(place))));
    }

    fn removal(&mut self, place: &Place) -> Option<Naming> {
        self.disk().is_watched.then(|| Naming::removal(&self.host_path(place)))?
    }

    /// Records that a directory entry has changed.
    fn named(&mut self, place: &Place, naming: Option<Naming>) {
        self.touch(place, place.stored.parent().unwrap_or(&place.stored));
        // Only the host can follow a link to a path that the real kernel does not have.
        if self.status_of(place).is_some_and(|status| status.is_symlink()) {
            self.kernel.overlay.mark_name(place.seen.file_name().unwrap_or_default());
            self.kernel.overlay.publish(self.guest.channel);
        }
        if let Some(naming) = naming.filter(|_| place.layer != Layer::Real) {
            let now = self.kernel.now;
            self.disk().named(now, naming);
        }
    }
}
