//! Gives the copy of a process the file locks that the original holds.

use super::scheduler::Turn;
use super::syscall::Outcome;
use libc::*;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct FileLock {
    /// The command of `fcntl` that takes it, or `None` for `flock`.
    command: Option<c_int>,
    is_exclusive: bool,
    start: i64,
    /// Zero reaches to the end of the file.
    length: i64,
}

impl FileLock {
    /// Parses a line of `/proc/self/fdinfo/FD`, such as `lock: 1: FLOCK ADVISORY WRITE 7 08:01:42 0 EOF`.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let ["lock:", _, kind, _, access, _, _, start, end] =
            Vec::from_iter(line.split_whitespace())[..]
        else {
            return None;
        };
        let command = match kind {
            "FLOCK" => None,
            "POSIX" => Some(F_SETLK),
            "OFDLCK" => Some(F_OFD_SETLK),
            _ => return None,
        };
        let start: i64 = start.parse().ok()?;
        let length = end.parse::<i64>().map_or(0, |end| (end - start).saturating_add(1));
        Some(Self { command, is_exclusive: access == "WRITE", start, length })
    }
}

impl Turn<'_> {
    /// Processes that share an open file each get their own in a copy. Only the oldest then gets its
    /// exclusive lock, so a refusal is no error.
    pub(super) fn lock_again(&mut self, fd: u64, lock: FileLock) -> Outcome<()> {
        let Some(command) = lock.command else {
            let operation = if lock.is_exclusive { LOCK_EX } else { LOCK_SH } | LOCK_NB;
            return Ok(self.guest.execute(SYS_flock, &[fd, operation as u64]).map(drop)?);
        };
        let kind = if lock.is_exclusive { F_WRLCK } else { F_RDLCK };
        // This is a `struct flock`, whose offset counts from the start of the file.
        let record = [kind.into(), lock.start, lock.length, 0].map(i64::to_ne_bytes).concat();
        let arguments = [fd, command as u64, self.guest.scratch(&record)];
        Ok(self.guest.execute(SYS_fcntl, &arguments).map(drop)?)
    }
}
