//! All unsafe code of the crate: shared memory, futexes, and the setup of a new guest process.
#![allow(unsafe_code, reason = "the standard library has no safe form of these operations")]

use super::abi::{MAX_FDS, NULL_FD, SHARED_FD, SHIM_FD};
use std::ffi::{CString, OsString};
use std::fs::File;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use std::{io, ptr};

/// A mapping of a file that guests map too.
///
/// Guests can change any word at any time, so it is only ever accessed through atomics, for which
/// every bit pattern is valid.
#[derive(Debug)]
pub(super) struct SharedMemory {
    start: *const AtomicU64,
    words: usize,
}

impl SharedMemory {
    /// Maps the first `words` words of `file`, which must be sealed against shrinking.
    pub(super) fn map(file: &File, words: usize) -> io::Result<Self> {
        let (protection, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: the kernel chooses the address, so no existing mapping is affected.
        let start =
            unsafe { libc::mmap(ptr::null_mut(), words * 8, protection, libc::MAP_SHARED, fd, 0) };
        if start == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        Ok(Self { start: start.cast(), words })
    }

    pub(super) fn words(&self) -> &[AtomicU64] {
        // SAFETY: the mapping is page-aligned, has this length, and lives as long as `self`.
        unsafe { std::slice::from_raw_parts(self.start, self.words) }
    }
}

impl Drop for SharedMemory {
    fn drop(&mut self) {
        // SAFETY: this is the mapping made in `map`, and no borrow of it outlives `self`.
        unsafe { libc::munmap(self.start.cast_mut().cast(), self.words * 8) };
    }
}

/// Sleeps while the low half of `word` is `value`. Returns false on a timeout.
pub(super) fn futex_wait(word: &AtomicU64, value: u32, timeout: Duration) -> bool {
    let timeout =
        libc::timespec { tv_sec: timeout.as_secs() as _, tv_nsec: timeout.subsec_nanos().into() };
    // SAFETY: the kernel only reads `word` and `timeout`, which outlive the call.
    let result = unsafe {
        libc::syscall(libc::SYS_futex, word.as_ptr(), libc::FUTEX_WAIT, value, &raw const timeout)
    };
    result == 0 || io::Error::last_os_error().raw_os_error() != Some(libc::ETIMEDOUT)
}

/// Wakes one thread that sleeps on `word`.
pub(super) fn futex_wake(word: &AtomicU64) {
    // SAFETY: the kernel uses the address only as a key.
    unsafe { libc::syscall(libc::SYS_futex, word.as_ptr(), libc::FUTEX_WAKE, 1) };
}

/// Sends a signal to one thread of a process.
pub(super) fn signal_thread(pid: i32, tid: i32, signal: i32) {
    // SAFETY: the call takes no pointers.
    unsafe { libc::syscall(libc::SYS_tgkill, pid, tid, signal) };
}

/// Makes `command` start with the shim's descriptors, and with none of the host's settings that
/// could differ between invocations.
pub(super) fn prepare_guest(command: &mut Command, shared: &File, shim: &File, null: &File) {
    let descriptors = [(shared, SHARED_FD), (shim, SHIM_FD), (null, NULL_FD)]
        .map(|(file, number)| (file.as_raw_fd(), number as RawFd));
    // SAFETY: the closure runs between fork and exec. It makes only system calls, which are
    // async-signal-safe, and neither allocates nor takes a lock.
    unsafe { command.pre_exec(move || reset_process(descriptors)) };
}

/// Makes `command` execute `path` once it is prepared, with an environment of any strings in this order.
pub(super) fn execute(
    command: &mut Command,
    path: &str,
    arguments: Vec<OsString>,
    environment: Vec<OsString>,
) -> io::Result<()> {
    let terminated = |all: Vec<OsString>| {
        all.into_iter().map(|it| CString::new(it.into_vec())).collect::<Result<Vec<_>, _>>()
    };
    let (path, strings) = (CString::new(path)?, [terminated(arguments)?, terminated(environment)?]);
    let [arguments, environment] = strings
        .each_ref()
        .map(|all| Vec::from_iter(all.iter().map(|it| it.as_ptr().expose_provenance()).chain([0])));
    // SAFETY: as in `prepare_guest`. Both lists end with a null pointer, and the closure owns their strings.
    unsafe {
        command.pre_exec(move || {
            let _owned = &strings;
            libc::execve(path.as_ptr(), arguments.as_ptr().cast(), environment.as_ptr().cast());
            Err(io::Error::last_os_error())
        })
    };
    Ok(())
}

/// Gives `command` this supplementary group and no other. Only root can, and only its guests need one.
pub(super) fn set_group(command: &mut Command, group: u32) {
    // SAFETY: as in `prepare_guest`. The kernel reads only `group`.
    unsafe {
        command.pre_exec(move || {
            libc::setgroups(1, &raw const group);
            Ok(())
        })
    };
}

/// Makes `command` run as a user and a group. With `keeps_files`, it keeps root's access to files, and
/// no other privilege.
pub(super) fn change_user(command: &mut Command, user: u32, group: u32, keeps_files: bool) {
    const CAP_DAC_OVERRIDE: u64 = 1;
    const CAP_FOWNER: u64 = 3;
    const VERSION_3: u32 = 0x2008_0522;
    let change = move || {
        let check = |result: i32| if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) };
        let kept: u32 = 1 << CAP_DAC_OVERRIDE | 1 << CAP_FOWNER;
        let (mut header, sets) = ([VERSION_3, 0], [kept, kept, kept, 0, 0, 0]);
        // SAFETY: these calls change only the state of the new process, and use only locals.
        unsafe {
            if keeps_files {
                // Otherwise `setuid` would drop the capabilities, and `access` would ignore them.
                check(libc::prctl(libc::PR_SET_SECUREBITS, libc::SECBIT_NO_SETUID_FIXUP as u64))?;
            }
            check(libc::setgid(group))?;
            check(libc::setuid(user))?;
            if !keeps_files {
                return Ok(());
            }
            check(libc::syscall(libc::SYS_capset, header.as_mut_ptr(), sets.as_ptr()) as i32)?;
            [CAP_DAC_OVERRIDE, CAP_FOWNER].into_iter().try_for_each(|capability| {
                let raise = libc::PR_CAP_AMBIENT_RAISE as u64;
                check(libc::prctl(libc::PR_CAP_AMBIENT, raise, capability, 0_u64, 0_u64))
            })
        }
    };
    // SAFETY: as in `prepare_guest`.
    unsafe { command.pre_exec(change) };
}

fn reset_process(descriptors: [(RawFd, RawFd); 3]) -> io::Result<()> {
    const STACK_SIZE: u64 = 8 << 20;
    const CLOSE_RANGE_CLOEXEC: u32 = 4;
    let check = |result: i32| if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) };
    let limits = [
        (libc::RLIMIT_NOFILE, NULL_FD + 1, MAX_FDS),
        (libc::RLIMIT_STACK, STACK_SIZE, STACK_SIZE),
        (libc::RLIMIT_CORE, 0, 0),
    ];
    let default_action = [0_u64; 4];
    // SAFETY: these calls change only the state of the new process, and read only locals.
    unsafe {
        check(libc::setsid())?;
        // A container may forbid this. The probe finds that out.
        libc::personality(libc::ADDR_NO_RANDOMIZE as _);
        libc::umask(0o022);
        for (resource, soft, hard) in limits {
            let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
            check(libc::getrlimit(resource, &raw mut limit))?;
            limit.rlim_max = limit.rlim_max.min(hard);
            limit.rlim_cur = limit.rlim_max.min(soft);
            check(libc::setrlimit(resource, &raw const limit))?;
        }
        for signal in 1..=64 {
            libc::syscall(
                libc::SYS_rt_sigaction,
                signal,
                default_action.as_ptr(),
                0_usize,
                8_usize,
            );
        }
        libc::syscall(libc::SYS_close_range, 3, u32::MAX, CLOSE_RANGE_CLOEXEC);
        for (from, to) in descriptors {
            check(libc::dup2(from, to))?;
        }
    }
    Ok(())
}
