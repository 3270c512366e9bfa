//! Finds the first call with which a starting command could notice or affect anything but itself.
//!
//! Until that call, the command has seen only its clocks and files that no node has changed.

use super::super::file::FileKind;
use super::super::overlay::{Layer, Place};
use super::{Outcome, Stop, Turn};
use crate::GUEST_ROOT;
use libc::*;
use std::path::Path;

/// The one file of the base layer that can change.
pub(crate) const HOSTS_FILE: &str = "/etc/hosts";

/// The most threads and processes that an isolated command may have at once, and create in all.
const MAX_THREADS: usize = 64;
const MAX_CREATED: u32 = 200;

/// Calls that stay within the command, provided that their paths do.
#[rustfmt::skip]
const PRIVATE: &[c_long] = &[
    SYS_read, SYS_readv, SYS_write, SYS_writev, SYS_lseek, SYS_ioctl, SYS_fstat, SYS_close, SYS_close_range,
    SYS_dup, SYS_dup2, SYS_dup3, SYS_pipe, SYS_pipe2, SYS_eventfd2, SYS_socket, SYS_socketpair,
    SYS_getsockname, SYS_getpeername, SYS_getsockopt, SYS_setsockopt,
    SYS_poll, SYS_ppoll, SYS_select, SYS_pselect6, SYS_epoll_create, SYS_epoll_create1, SYS_epoll_ctl,
    SYS_epoll_wait, SYS_epoll_pwait, SYS_nanosleep, SYS_clock_nanosleep, SYS_sched_yield,
    SYS_open, SYS_openat, SYS_stat, SYS_lstat, SYS_newfstatat, SYS_statfs, SYS_access, SYS_faccessat,
    SYS_faccessat2, SYS_readlink, SYS_readlinkat, SYS_getdents64, SYS_getcwd, SYS_chdir,
    SYS_execve, SYS_exit, SYS_exit_group, SYS_set_tid_address, SYS_wait4, SYS_waitid, SYS_getppid,
    SYS_getpgrp, SYS_rt_sigaction, SYS_tgkill, SYS_getrandom, SYS_uname, SYS_sysinfo, SYS_getrusage,
    SYS_times, SYS_sched_getaffinity, SYS_getcpu, SYS_sched_getparam, SYS_getpriority, SYS_prlimit64,
    SYS_capget, SYS_prctl, SYS_mkdir, SYS_getgroups,
];

impl Turn<'_> {
    /// Ends the isolation of a starting command, if there is one. The call is tried again later.
    pub(super) fn leave_isolation(&self) -> Outcome<()> {
        if self.kernel.isolation.is_some() { Err(Stop::Outside) } else { Ok(()) }
    }

    pub(super) fn isolate_call(&self, number: c_long) -> Outcome<()> {
        let Some(isolation) = &self.kernel.isolation else { return Ok(()) };
        let is_private = match number {
            SYS_fcntl => [F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL]
                .contains(&self.int(1)),
            // libc asks for a name service's socket at once. `connect_unix` goes on only if there is none.
            SYS_connect => self.lookup(self.int(0)).is_some_and(|file| {
                matches!(self.kernel.files[&file].kind, FileKind::UnixSocket { .. })
            }),
            SYS_mmap => self.int(2) == PROT_READ && self.int(3) & MAP_ANONYMOUS == 0,
            SYS_clone | SYS_fork | SYS_vfork => {
                let last = self.kernel.nodes[self.node.0].machine.last_pid;
                self.kernel.threads.len() < MAX_THREADS && last - isolation.pid_base < MAX_CREATED
            }
            _ => PRIVATE.contains(&number) || super::system::has_fixed_answer(number),
        };
        if is_private { Ok(()) } else { Err(Stop::Outside) }
    }

    pub(super) fn isolate_path(&self, place: &Place) -> Outcome<()> {
        let is_constant = match place.layer {
            Layer::Base => place.seen != Path::new(HOSTS_FILE),
            Layer::Generated => true,
            Layer::Own | Layer::Shared | Layer::Real => false,
        };
        if is_constant { Ok(()) } else { self.leave_isolation() }
    }

    /// Like `isolate_path`, for a directory on the way. The world's own is never a link.
    pub(super) fn isolate_ancestor(&self, place: &Place) -> Outcome<()> {
        if place.seen == Path::new(GUEST_ROOT) { Ok(()) } else { self.isolate_path(place) }
    }
}
