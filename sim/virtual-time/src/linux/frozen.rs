//! Records the real files and mappings of a frozen process, and gives a fork of it its own.

use super::abi::*;
use super::channel::SCRATCH_BYTES;
use super::file_locks::FileLock;
use super::process::{Pid, Tid};
use super::scheduler::Turn;
use super::syscall::{Outcome, Stop, is_deleted};
use crate::{Error, GUEST_ROOT};
use libc::*;
use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// What a fork of a process would share with the original, and so must replace.
#[derive(Debug, Default)]
pub(super) struct FrozenProcess {
    pub(super) pid: Pid,
    /// The first of these does the forking.
    pub(super) threads: Vec<Tid>,
    working_directory: PathBuf,
    files: Vec<OpenFile>,
    mappings: Vec<SharedMapping>,
}

#[derive(Debug)]
struct OpenFile {
    fd: u64,
    /// `None` if it is deleted.
    path: Option<PathBuf>,
    flags: c_int,
    closes_on_exec: bool,
    offset: u64,
    locks: Vec<FileLock>,
}

#[derive(Debug)]
pub(super) struct SharedMapping {
    pub(super) address: u64,
    pub(super) length: u64,
    is_writable: bool,
    pub(super) path: PathBuf,
    pub(super) offset: u64,
    inode: u64,
}

/// The file that stands for each deleted one that is still mapped, by its former path and its inode.
pub(super) type Substitutes = BTreeMap<(PathBuf, u64), PathBuf>;

impl FrozenProcess {
    pub(super) fn new(pid: Pid, threads: Vec<Tid>) -> Self {
        Self { pid, threads, ..Self::default() }
    }
}

pub(super) fn refusal(reason: impl Into<String>) -> Error {
    Error::Fork { reason: reason.into() }
}

impl Turn<'_> {
    /// Pins the thread, and so the threads that it starts, to a CPU. A refusal only costs speed.
    pub(super) fn move_to(&mut self, cpu: usize) -> Outcome<()> {
        let mut mask = vec![0; cpu / 8 + 1];
        mask[cpu / 8] = 1 << (cpu % 8);
        let arguments = [0, mask.len() as u64, self.guest.scratch(&mask)];
        Ok(self.guest.execute(SYS_sched_setaffinity, &arguments).map(drop)?)
    }

    pub(super) fn inspect(
        &mut self,
        frozen: &mut FrozenProcess,
        substitutes: &mut Substitutes,
    ) -> Outcome<()> {
        frozen.working_directory = self.working_directory()?;
        for mut mapping in self.shared_mappings()? {
            let is_own = mapping.path.starts_with(GUEST_ROOT);
            if is_own && is_deleted(&mapping.path) {
                mapping.path = self.substitute(&mapping, substitutes)?;
            }
            if is_own {
                frozen.mappings.push(mapping);
            } else if mapping.is_writable && mapping.address != SHARED_ADDRESS {
                let (guest, path) = (self.kernel.describe(self.pid), mapping.path.display());
                return Err(refusal(format!("{guest} has a writable mapping of {path}")).into());
            }
        }
        for fd in self.list_descriptors()? {
            let is_emulated = self.kernel.process(self.pid).fds.contains_key(&(fd as i32));
            if !is_emulated && !(SHARED_FD..=NULL_FD).contains(&fd) {
                frozen.files.extend(self.inspect_file(fd, substitutes)?);
            }
        }
        Ok(())
    }

    /// Copies the mapping of a deleted file, such as a semaphore's, into a file that has a name.
    fn substitute(&mut self, mapping: &SharedMapping, known: &mut Substitutes) -> Outcome<PathBuf> {
        let new = Path::new(GUEST_ROOT).join(format!(".shm/deleted-{}", known.len()));
        let path = known.entry((mapping.path.clone(), mapping.inode)).or_insert(new).clone();
        let file =
            File::options().create(true).append(true).open(self.directory.host_path(&path))?;
        file.set_permissions(Permissions::from_mode(0o666))?;
        // The kernel stops at the end of the file, where reading the memory would kill the guest.
        let fd = self.open_for_real(&path, O_WRONLY)?;
        let written =
            self.execute(SYS_pwrite64, &[fd, mapping.address, mapping.length, mapping.offset]);
        self.execute(SYS_close, &[fd]).and(written).map(|_| path)
    }

    /// The shared mappings of the process, with stored paths.
    pub(super) fn shared_mappings(&mut self) -> Outcome<Vec<SharedMapping>> {
        let (_, maps) = self.read_real_file("/proc/self/maps", SYS_read)?;
        let stored =
            |it: SharedMapping| SharedMapping { path: self.directory.guest_path(&it.path), ..it };
        let maps = String::from_utf8_lossy(&maps);
        Ok(maps.lines().filter_map(parse_shared_mapping).map(stored).collect())
    }

    fn inspect_file(&mut self, fd: u64, substitutes: &Substitutes) -> Outcome<Option<OpenFile>> {
        let path = self.read_link(Path::new(&format!("/proc/self/fd/{fd}")))?;
        if !path.is_absolute() || path.starts_with("/dev") || path.starts_with("/proc") {
            return Ok(None);
        }
        let substitute =
            substitutes.iter().find(|((former, _), _)| *former == path).map(|(_, new)| new);
        let flags = self.execute(SYS_fcntl, &[fd, F_GETFL as u64])? as c_int;
        if let Some(substitute) = substitute {
            // The file may be longer than its mappings.
            let copy = self.open_for_real(substitute, O_WRONLY)?;
            self.copy_file(fd, copy).and(self.execute(SYS_close, &[copy]))?;
        }
        let (_, info) = self.read_real_file(&format!("/proc/self/fdinfo/{fd}"), SYS_read)?;
        Ok(Some(OpenFile {
            fd,
            locks: String::from_utf8_lossy(&info).lines().filter_map(FileLock::parse).collect(),
            path: substitute.cloned().or(Some(path).filter(|path| !is_deleted(path))),
            flags: if substitute.is_some() { flags & !O_TMPFILE } else { flags },
            closes_on_exec: self.execute(SYS_fcntl, &[fd, F_GETFD as u64])? != 0,
            offset: self.guest.execute(SYS_lseek, &[fd, 0, SEEK_CUR as u64])?.max(0) as u64,
        }))
    }

    fn list_descriptors(&mut self) -> Outcome<Vec<u64>> {
        const LENGTH_AT: usize = 16;
        const NAME_AT: usize = 19;
        let (own, entries) = self.read_real_file("/proc/self/fd", SYS_getdents64)?;
        let (mut rest, mut fds) = (entries.as_slice(), Vec::new());
        while let Some(&[low, high]) = rest.get(LENGTH_AT..LENGTH_AT + 2)
            && let Some(name) = rest.get(NAME_AT..u16::from_le_bytes([low, high]).into())
        {
            let digits = name.split(|&byte| byte == 0).next().unwrap_or_default();
            fds.extend(String::from_utf8_lossy(digits).parse().ok().filter(|&fd: &u64| fd != own));
            rest = &rest[NAME_AT + name.len()..];
        }
        Ok(fds)
    }

    /// Has the guest read a whole file with `call`, since the host may lack the permission. Returns
    /// the descriptor that it used, and the bytes.
    fn read_real_file(&mut self, path: &str, call: c_long) -> Outcome<(u64, Vec<u8>)> {
        let (fd, mut bytes) = (self.open_for_real(Path::new(path), O_RDONLY)?, Vec::new());
        loop {
            match self.execute(call, &[fd, self.guest.scratch(&[]), SCRATCH_BYTES as u64])? {
                0 => return self.execute(SYS_close, &[fd]).map(|_| (fd, bytes)),
                length => bytes.extend(self.guest.read_scratch(length as usize)),
            }
        }
    }

    pub(super) fn restore(&mut self, frozen: &FrozenProcess) -> Outcome<()> {
        for &tid in &frozen.threads[1..] {
            let real_tid =
                self.guest.order(ORDER_RESTORE_THREAD, &[self.kernel.thread(tid).slot])?;
            self.kernel.thread(tid).real_tid = Stop::check(real_tid)? as u64;
        }
        self.execute(SYS_chdir, &[self.scratch_path(&frozen.working_directory)])?;
        frozen.files.iter().try_for_each(|file| self.reopen(file))?;
        for mapping in &frozen.mappings {
            let (access, protection) =
                if mapping.is_writable { (O_RDWR, PROT_WRITE) } else { (O_RDONLY, 0) };
            let fd = self.open_for_real(&mapping.path, access)?;
            let (protection, flags) =
                ((PROT_READ | protection) as u64, (MAP_SHARED | MAP_FIXED) as u64);
            let SharedMapping { address, length, offset, .. } = *mapping;
            self.execute(SYS_mmap, &[address, length, protection, flags, fd, offset])?;
            self.execute(SYS_close, &[fd])?;
            if mapping.is_writable {
                self.follow_mapping(&mapping.path);
            }
        }
        // Closing any descriptor of a file releases its record locks, so this comes last.
        for file in &frozen.files {
            file.locks.iter().try_for_each(|lock| self.lock_again(file.fd, *lock))?;
        }
        Ok(())
    }

    fn copy_file(&mut self, from: u64, to: u64) -> Outcome<()> {
        // The guest's own descriptor may be only for writing.
        let original = self.open_for_real(Path::new(&format!("/proc/self/fd/{from}")), O_RDONLY)?;
        while self.execute(SYS_sendfile, &[to, original, 0, 1 << 30])? > 0 {}
        self.execute(SYS_close, &[original]).map(drop)
    }

    fn reopen(&mut self, file: &OpenFile) -> Outcome<()> {
        let new = match &file.path {
            Some(path) => self.open_for_real(path, file.flags)?,
            None => {
                let copy =
                    self.open_for_real(&Path::new(GUEST_ROOT).join("tmp"), O_TMPFILE | O_RDWR)?;
                self.copy_file(file.fd, copy)?;
                self.execute(SYS_fcntl, &[copy, F_SETFL as u64, (file.flags & O_APPEND) as u64])?;
                copy
            }
        };
        self.guest.execute(SYS_lseek, &[new, file.offset, SEEK_SET as u64])?;
        let flags = if file.closes_on_exec { O_CLOEXEC } else { 0 };
        self.execute(SYS_dup3, &[new, file.fd, flags as u64])?;
        self.execute(SYS_close, &[new]).map(drop)
    }
}

/// Parses a line of `/proc/self/maps` if it describes a shared mapping.
fn parse_shared_mapping(line: &str) -> Option<SharedMapping> {
    let hex = |text| u64::from_str_radix(text, 16).ok();
    let [range, mode, offset, _, inode, path] = line.splitn(6, ' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let (start, end) = range.split_once('-').filter(|_| mode.ends_with('s'))?;
    Some(SharedMapping {
        address: hex(start)?,
        length: hex(end)?.checked_sub(hex(start)?)?,
        is_writable: mode.contains('w'),
        path: path.trim_start().into(),
        offset: hex(offset)?,
        inode: inode.parse().ok()?,
    })
}
