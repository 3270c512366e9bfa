//! The descriptor table, and the calls that create, duplicate and close descriptors.
//!
//! Real and emulated descriptors share one number space: each emulated one is also a real duplicate
//! of `/dev/null`, which holds its number and its close-on-exec flag.

use super::super::abi::{MAX_FDS, NULL_FD, SHARED_FD};
use super::super::file::{FileId, FileKind, PIPE_CAPACITY};
use super::super::machine::pid_number;
use super::{Outcome, Stop, Turn, fail};
use libc::*;

/// How long a thread waits before it tries a contended file lock again, in nanoseconds.
const LOCK_RETRY: u64 = 1_000_000;

fn is_reserved(fd: i32) -> bool {
    (SHARED_FD..=NULL_FD).contains(&(fd as u64))
}

impl Turn<'_> {
    pub(super) fn descriptor_call(&mut self, number: c_long) -> Option<Outcome> {
        let fd = self.int(0);
        Some(match number {
            SYS_close | SYS_fcntl | SYS_dup | SYS_dup2 | SYS_dup3 if is_reserved(fd) => fail(EBADF),
            SYS_dup2 | SYS_dup3 if is_reserved(self.int(1)) => fail(EBADF),
            SYS_close => {
                self.set_descriptor(fd, None);
                Err(Stop::Native)
            }
            SYS_close_range => self.close_range(fd as u32, self.int(1) as u32, self.int(2) as u32),
            SYS_dup | SYS_dup2 | SYS_dup3 => self.duplicate(),
            SYS_fcntl => self.fcntl(),
            SYS_flock if self.int(1) & LOCK_UN != 0 => Err(Stop::Native),
            SYS_flock => self.lock_file((self.int(1) | LOCK_NB) as u64),
            SYS_ioctl => self.ioctl(),
            SYS_fstat => self.stat(self.arg(1)),
            SYS_pipe => self.pipe(0),
            SYS_pipe2 => self.pipe(self.int(1)),
            SYS_eventfd | SYS_eventfd2 => {
                let flags = if number == SYS_eventfd2 { self.int(1) } else { 0 };
                let is_semaphore = flags & EFD_SEMAPHORE != 0;
                self.open(FileKind::Counter { value: (fd as u32).into(), is_semaphore }, flags)
            }
            SYS_lseek | SYS_pread64 | SYS_preadv | SYS_pwrite64 | SYS_pwritev => fail(ESPIPE),
            SYS_getdents | SYS_fchdir => fail(ENOTDIR),
            SYS_ftruncate | SYS_fallocate | SYS_fstatfs => fail(EINVAL),
            _ => return None,
        })
    }

    /// The file behind a descriptor, if it is emulated.
    pub(crate) fn lookup(&self, fd: i32) -> Option<FileId> {
        self.kernel.processes[&self.pid].fds.get(&fd).copied()
    }

    /// The file that the call operates on.
    pub(super) fn target(&self) -> Outcome<FileId> {
        self.request.held_file.or_else(|| self.lookup(self.int(0))).ok_or(Stop::Errno(EBADF))
    }

    /// Creates a file and a descriptor for it. `flags` may have `O_NONBLOCK` and `O_CLOEXEC`.
    pub(super) fn open(&mut self, kind: FileKind, flags: i32) -> Outcome {
        let file = self.kernel.create_file(self.node, kind);
        self.kernel.file(file).is_nonblocking = flags & O_NONBLOCK != 0;
        self.install(file, flags)
    }

    /// Creates a descriptor, which takes over one reference to `file`.
    pub(super) fn install(&mut self, file: FileId, flags: i32) -> Outcome {
        let command = if flags & O_CLOEXEC != 0 { F_DUPFD_CLOEXEC } else { F_DUPFD };
        let fd = self.execute(SYS_fcntl, &[NULL_FD, command as u64, 0]);
        match fd {
            Ok(fd) => self.set_descriptor(fd as i32, Some(file)),
            Err(_) => self.kernel.release_file(file),
        }
        fd
    }

    /// Opens two files and stores their descriptors at `address`.
    pub(super) fn open_pair(&mut self, kinds: [FileKind; 2], flags: i32, address: u64) -> Outcome {
        let [first, second] = kinds.map(|kind| self.open(kind, flags));
        self.write(address, &[first? as i32, second? as i32].map(i32::to_le_bytes).concat());
        Ok(0)
    }

    /// Changes the table, here and in the shim, and releases the file that was there.
    fn set_descriptor(&mut self, fd: i32, file: Option<FileId>) {
        let fds = &mut self.kernel.process(self.pid).fds;
        let old = match file {
            Some(file) => fds.insert(fd, file),
            None => fds.remove(&fd),
        };
        if let Some(old) = old {
            self.kernel.release_file(old);
        }
        self.mark_descriptor(fd as u64, file.is_some());
    }

    fn mark_descriptor(&mut self, fd: u64, is_emulated: bool) {
        if fd < MAX_FDS {
            let map = self.kernel.process(self.pid).fd_map_address;
            self.write(map.wrapping_add(fd), &[is_emulated.into()]);
            self.request.is_atomic = true;
        }
    }

    /// Tells a new program's shim which descriptors it has inherited.
    pub(super) fn inherit_descriptors(&mut self) -> Outcome<()> {
        for fd in self.kernel.process(self.pid).fds.keys().copied().collect::<Vec<_>>() {
            if self.guest.execute(SYS_fcntl, &[fd as u64, F_GETFD as u64])? < 0 {
                self.set_descriptor(fd, None);
            } else {
                self.mark_descriptor(fd as u64, true);
            }
        }
        (SHARED_FD..=NULL_FD).for_each(|fd| self.mark_descriptor(fd, true));
        Ok(())
    }

    fn duplicate(&mut self) -> Outcome {
        let (new, file) = (self.execute_request()?, self.lookup(self.int(0)));
        if let Some(file) = file {
            self.kernel.file(file).references += 1;
        }
        self.set_descriptor(new as i32, file);
        Ok(new)
    }

    fn close_range(&mut self, first: u32, last: u32, flags: u32) -> Outcome {
        for (first, last) in
            [(first, last.min(SHARED_FD as u32 - 1)), (first.max(NULL_FD as u32 + 1), last)]
        {
            if first <= last {
                self.execute(SYS_close_range, &[first.into(), last.into(), flags.into()])?;
            }
        }
        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            let fds = self.kernel.process(self.pid).fds.keys().copied();
            let closed: Vec<_> = fds.filter(|&fd| (first..=last).contains(&(fd as u32))).collect();
            closed.into_iter().for_each(|fd| self.set_descriptor(fd, None));
        }
        Ok(0)
    }

    fn fcntl(&mut self) -> Outcome {
        match (self.int(1), self.lookup(self.int(0))) {
            (F_DUPFD | F_DUPFD_CLOEXEC, _) => self.duplicate(),
            (F_GETFD | F_SETFD, _) => Err(Stop::Native),
            (F_GETFL, Some(file)) => {
                let file = self.kernel.file(file);
                let access = match file.kind {
                    FileKind::Stream { output: None, .. } => O_RDONLY,
                    FileKind::Stream { input: None, .. } | FileKind::Output { .. } => O_WRONLY,
                    _ => O_RDWR,
                };
                Ok((access | if file.is_nonblocking { O_NONBLOCK } else { 0 }).into())
            }
            (F_SETFL, Some(file)) => {
                self.kernel.file(file).is_nonblocking = self.int(2) & O_NONBLOCK != 0;
                Ok(0)
            }
            (F_GETPIPE_SZ | F_SETPIPE_SZ, Some(_)) => Ok(PIPE_CAPACITY as i64),
            (_, Some(_)) => fail(EINVAL),
            (F_SETFL, None) => {
                self.request.args[2] &= !(O_DIRECT as u64);
                Err(Stop::Native)
            }
            (F_SETLK | F_SETLKW, None) => self.lock_file(F_SETLK as u64),
            (F_OFD_SETLK | F_OFD_SETLKW, None) => self.lock_file(F_OFD_SETLK as u64),
            (F_GETLK, None) => self.test_file_lock(),
            (_, None) => Err(Stop::Native),
        }
    }

    /// Reports the holder of a conflicting lock by its virtual id.
    fn test_file_lock(&mut self) -> Outcome {
        const PID_AT: u64 = 24;
        self.execute_request()?;
        let real = self.read_int(self.arg(2).wrapping_add(PID_AT))?;
        if let Some(&holder) =
            self.kernel.find_processes(|_, it| it.real_pid.as_raw() == real).last()
        {
            self.write_int(self.arg(2) + PID_AT, pid_number(holder) as i32);
        }
        Ok(0)
    }

    /// File locks are real, so a blocking lock polls with its nonblocking `operation`.
    fn lock_file(&mut self, operation: u64) -> Outcome {
        if self.request.deadline.is_none() && !self.own_open_file(self.int(0))? {
            return Ok(0);
        }
        match self.execute(self.request.number as c_long, &[self.arg(0), operation, self.arg(2)]) {
            Err(Stop::Errno(EAGAIN | EACCES)) if operation as i32 != self.int(1) => {
                self.request.deadline = None;
                let blocked = self.block_restartably(super::Wait::Nothing);
                self.set_timeout(Some(LOCK_RETRY));
                blocked
            }
            outcome => outcome,
        }
    }

    fn ioctl(&mut self) -> Outcome {
        let file = self.target()?;
        match self.int(1) as Ioctl {
            FIOCLEX | FIONCLEX => return Err(Stop::Native),
            FIONBIO => self.kernel.file(file).is_nonblocking = self.read_int(self.arg(2))? != 0,
            FIONREAD => {
                let unread = match self.kernel.files[&file].kind {
                    FileKind::TcpStream(end) => self.kernel.tcp.unread_bytes(end),
                    FileKind::Udp(ref socket) => {
                        socket.unread.front().map_or(0, |it| it.bytes.len())
                    }
                    FileKind::Stream { input: Some(pipe), .. } => {
                        self.kernel.pipes.get(&pipe).map_or(0, |pipe| match pipe.socket_type {
                            SOCK_DGRAM => pipe.message_lengths.front().copied().unwrap_or(0),
                            _ => pipe.bytes.len(),
                        })
                    }
                    _ => 0,
                };
                self.write_int(self.arg(2), unread as i32);
            }
            request if self.family(file).is_some() => return self.interface_request(request),
            _ => return fail(ENOTTY),
        }
        Ok(0)
    }

    pub(super) fn stat(&mut self, address: u64) -> Outcome {
        let file = self.target()?;
        let (kind, device) = match self.kernel.file(file).kind {
            FileKind::Stream { is_socket: false, .. } | FileKind::Output { .. } => (S_IFIFO, 0),
            FileKind::Random => (S_IFCHR, makedev(1, 9)),
            FileKind::Counter { .. } | FileKind::Timer { .. } => (0, 0),
            FileKind::Signals(_) | FileKind::Epoll(_) => (0, 0),
            _ => (S_IFSOCK, 0),
        };
        let (links, mode, block_size) = (1, u64::from(kind | 0o666), 4096);
        let mut status = [0; size_of::<stat>() / 8];
        status[..8].copy_from_slice(&[0, file, links, mode, 0, device, 0, block_size]);
        self.write_words(address, &status);
        Ok(0)
    }

    fn pipe(&mut self, flags: i32) -> Outcome {
        let pipe = Some(self.kernel.create_pipe(self.node));
        let end = |input, output| FileKind::Stream { input, output, is_socket: false };
        self.open_pair([end(pipe, None), end(None, pipe)], flags, self.arg(0))
    }
}
