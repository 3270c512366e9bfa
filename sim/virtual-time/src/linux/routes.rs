//! The system calls that guests may make to the real kernel.
//!
//! Every other call goes to the host, which emulates it or ends the run. A call belongs here only
//! if it cannot block, reach the network, change a real file, or reveal real time, randomness or process ids.

use super::abi::{ROUTE_BY_FD, ROUTE_COUNT, ROUTE_NATIVE, ROUTE_PATH, ROUTE_WRITE, ROUTES};
use super::channel::Channel;
use libc::*;

/// Calls that need no translation.
#[rustfmt::skip]
const NATIVE: &[c_long] = &[
    SYS_brk, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_mincore, SYS_arch_prctl,
    SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getresuid, SYS_getresgid,
    SYS_umask, SYS_getrlimit, SYS_setrlimit, SYS_clock_getres, SYS_memfd_create,
    SYS_sched_get_priority_min, SYS_sched_get_priority_max,
];

/// Calls whose first argument is a descriptor. The host handles those on emulated descriptors.
#[rustfmt::skip]
const BY_FD: &[c_long] = &[
    SYS_read, SYS_readv, SYS_pread64, SYS_preadv, SYS_write, SYS_writev, SYS_pwrite64, SYS_pwritev,
    SYS_close, SYS_lseek, SYS_fstat, SYS_ioctl, SYS_getdents, SYS_fchdir,
    SYS_ftruncate, SYS_fallocate, SYS_fstatfs, SYS_newfstatat,
    SYS_bind, SYS_listen, SYS_accept, SYS_accept4, SYS_connect, SYS_shutdown, SYS_getsockname,
    SYS_getpeername, SYS_getsockopt, SYS_setsockopt, SYS_sendto, SYS_sendmsg, SYS_recvfrom,
    SYS_recvmsg,
];

/// Those of them that change a file's content.
const WRITES: &[c_long] = &[SYS_write, SYS_writev, SYS_pwrite64, SYS_pwritev, SYS_ftruncate];

/// Calls that only look a path up. The host handles those with a special one.
const LOOKUPS: &[c_long] =
    &[SYS_stat, SYS_lstat, SYS_statfs, SYS_access, SYS_chdir, SYS_faccessat, SYS_faccessat2];

/// Calls on paths, by the positions of the paths among their arguments.
#[rustfmt::skip]
const ON_PATHS: &[(&[u32], &[c_long])] = &[
    (&[0], &[
        SYS_open, SYS_readlink, SYS_stat, SYS_lstat, SYS_statfs, SYS_access, SYS_chdir, SYS_mkdir,
        SYS_rmdir, SYS_unlink, SYS_chmod, SYS_chown, SYS_lchown, SYS_truncate, SYS_mknod,
    ]),
    (&[1], &[
        SYS_openat, SYS_newfstatat, SYS_faccessat, SYS_faccessat2, SYS_mkdirat, SYS_unlinkat,
        SYS_fchmodat, SYS_fchownat, SYS_utimensat, SYS_symlink,
    ]),
    (&[2], &[SYS_symlinkat]),
    (&[0, 1], &[SYS_rename, SYS_link]),
    (&[1, 3], &[SYS_renameat, SYS_renameat2, SYS_linkat]),
];

/// Writes the routing table for the shim.
pub(super) fn publish(channel: &Channel) {
    let mut routes = [0; ROUTE_COUNT as usize];
    let mut add = |calls: &[c_long], flag| calls.iter().for_each(|&it| routes[it as usize] |= flag);
    add(NATIVE, ROUTE_NATIVE);
    add(BY_FD, ROUTE_BY_FD);
    add(WRITES, ROUTE_WRITE);
    add(LOOKUPS, ROUTE_NATIVE);
    for (positions, calls) in ON_PATHS {
        positions.iter().for_each(|position| add(calls, ROUTE_PATH << position));
    }
    (ROUTES..).zip(routes).for_each(|(index, route)| channel.set(index, route));
}
