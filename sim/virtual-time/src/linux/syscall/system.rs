//! Facts about the machine, randomness, and the calls that have a fixed answer.

use super::super::abi::MAX_TRANSFER;
use super::super::directory::GUEST_GROUP;
use super::super::machine::pid_number;
use super::super::procfs::{KERNEL_RELEASE, MEMORY_BYTES};
use super::super::recorder::call_name;
use super::super::timer::SECOND;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use locklab_contract::contract::Clock;

/// Calls that succeed without an effect.
#[rustfmt::skip]
const IGNORED: &[c_long] = &[
    SYS_sync_file_range, SYS_fadvise64,
    SYS_readahead, SYS_mlock, SYS_munlock, SYS_mlockall, SYS_munlockall, SYS_set_robust_list,
    SYS_sched_setaffinity, SYS_sched_setscheduler, SYS_sched_setparam, SYS_sched_getscheduler,
    SYS_setpriority, SYS_ioprio_set,
];

/// Calls that fail with `ENOSYS`, and that runtimes routinely do without.
const OPTIONAL: &[c_long] =
    &[SYS_clone3, SYS_rseq, SYS_statx, SYS_pidfd_open, SYS_membarrier, SYS_copy_file_range];

/// Other calls that fail with `ENOSYS`, as on a kernel without them.
#[rustfmt::skip]
const ABSENT: &[c_long] = &[
    SYS_openat2, SYS_pkey_alloc, SYS_io_uring_setup, SYS_io_setup, SYS_timer_create, SYS_fchmodat2,
    SYS_inotify_init, SYS_inotify_init1, SYS_get_mempolicy, SYS_set_mempolicy, SYS_mbind,
    SYS_preadv2, SYS_pwritev2, SYS_sched_getattr, SYS_perf_event_open, SYS_mseal, SYS_sendmmsg,
    SYS_recvmmsg, SYS_futex_waitv, SYS_pidfd_send_signal, SYS_userfaultfd, SYS_move_pages, SYS_mlock2,
    SYS_name_to_handle_at, SYS_landlock_create_ruleset, SYS_sched_setattr, SYS_bpf, SYS_keyctl,
];

/// Calls that fail with `EOPNOTSUPP`, as on a file system without extended attributes.
#[rustfmt::skip]
const EXTENDED_ATTRIBUTES: &[c_long] = &[
    SYS_getxattr, SYS_lgetxattr, SYS_fgetxattr, SYS_setxattr, SYS_lsetxattr, SYS_fsetxattr,
    SYS_listxattr, SYS_llistxattr, SYS_flistxattr, SYS_removexattr, SYS_fremovexattr,
];

#[rustfmt::skip]
const CREDENTIAL_CHANGES: &[c_long] = &[
    SYS_setuid, SYS_setgid, SYS_setreuid, SYS_setregid, SYS_setresuid, SYS_setresgid,
];

/// The most supplementary groups that a guest can set.
const MAX_GROUPS: usize = 256;

pub(super) fn has_fixed_answer(number: c_long) -> bool {
    [IGNORED, OPTIONAL, ABSENT, EXTENDED_ATTRIBUTES].iter().any(|calls| calls.contains(&number))
}

impl Turn<'_> {
    pub(super) fn system_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_getrandom => {
                let bytes = self.random_bytes(self.arg(1).min(MAX_TRANSFER) as usize);
                self.answer(0, &bytes, bytes.len() as i64)
            }
            SYS_uname => {
                let name = &self.kernel.nodes[self.node.0].machine.host_name;
                let fields = ["Linux", name, KERNEL_RELEASE, "#1", "x86_64", ""];
                self.answer(0, fields.map(|it| format!("{it:\0<65}")).concat().as_bytes(), 0)
            }
            SYS_sysinfo => {
                let (uptime, unit) = (self.uptime() / SECOND, 1);
                let info =
                    [uptime, 0, 0, 0, MEMORY_BYTES, MEMORY_BYTES / 2, 0, 0, 0, 0, 1, 0, 0, unit];
                self.write_words(self.arg(0), &info);
                Ok(0)
            }
            // Computation takes no virtual time.
            SYS_getrusage => self.answer(1, &[0; size_of::<rusage>()], 0),
            SYS_times => {
                self.answer(0, &[0; size_of::<tms>()], (self.uptime() / (SECOND / 100)) as i64)
            }
            // There is one CPU.
            SYS_sched_getaffinity if self.int(1) < 8 => fail(EINVAL),
            SYS_sched_getaffinity => self.answer(2, &1_u64.to_le_bytes(), 8),
            SYS_getcpu => self.answer(0, &[0; 4], 0).and(self.answer(1, &[0; 4], 0)),
            SYS_sched_getparam => self.answer(1, &[0; 4], 0),
            // The raw call returns 20 minus the nice value.
            SYS_getpriority => Ok(20),
            SYS_prlimit64 if self.int(0) != 0 && self.int(0) as u32 != pid_number(self.pid) => {
                fail(EPERM)
            }
            SYS_prlimit64 => {
                self.request.args[0] = 0;
                Err(Stop::Native)
            }
            SYS_capget | SYS_capset => self.capabilities(number),
            SYS_prctl => match self.int(0) {
                PR_SET_NAME | PR_GET_NAME | PR_GET_DUMPABLE | PR_CAPBSET_READ => Err(Stop::Native),
                // Entry points give up root with these.
                PR_SET_KEEPCAPS | PR_GET_KEEPCAPS | PR_CAPBSET_DROP | PR_SET_SECUREBITS
                | PR_GET_SECUREBITS | PR_CAP_AMBIENT | PR_SET_NO_NEW_PRIVS
                | PR_GET_NO_NEW_PRIVS => Err(Stop::Native),
                PR_SET_PDEATHSIG | PR_SET_DUMPABLE | PR_SET_TIMERSLACK | PR_SET_THP_DISABLE => {
                    Ok(0)
                }
                _ => fail(EINVAL),
            },
            // Callers then copy with `read` and `write`.
            SYS_sendfile | SYS_splice => fail(EINVAL),
            SYS_setgroups => self.set_groups(),
            SYS_getgroups => self.get_groups(),
            _ if CREDENTIAL_CHANGES.contains(&number) => self.change_credentials(),
            _ if IGNORED.contains(&number) => Ok(0),
            _ if OPTIONAL.contains(&number) => fail(ENOSYS),
            _ if ABSENT.contains(&number) => {
                self.note_missing(format!("{}()", call_name(self.request.number)));
                fail(ENOSYS)
            }
            _ if EXTENDED_ATTRIBUTES.contains(&number) => fail(EOPNOTSUPP),
            _ => return None,
        })
    }

    /// Stores `bytes` through the pointer in argument `index`, and returns `result`.
    fn answer(&mut self, index: usize, bytes: &[u8], result: i64) -> Outcome {
        self.write(self.arg(index), bytes);
        Ok(result)
    }

    /// The real kernel would take the guest's process id for that of an unrelated process.
    fn capabilities(&mut self, number: c_long) -> Outcome {
        let [header] = self.read_words(self.arg(0))?;
        let (version, pid) = (header as u32, (header >> 32) as u32);
        if pid == 0 {
            return Err(Stop::Native);
        } else if pid != pid_number(self.pid) && pid != pid_number(self.tid) {
            return fail(ESRCH);
        }
        let own = self.guest.scratch(&u64::from(version).to_le_bytes());
        self.execute(number, &[own, self.arg(1)])
    }

    fn uptime(&self) -> u64 {
        self.kernel.read_clock(self.node, Clock::Monotonic)
    }

    pub(super) fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        let entropy = &mut self.kernel.nodes[self.node.0].entropy;
        std::iter::repeat_with(|| entropy.number().to_le_bytes()).flatten().take(count).collect()
    }

    /// A guest that gives up root keeps the group with which it enters its directory.
    fn set_groups(&mut self) -> Outcome {
        let count = self.arg(0) as u32 as usize;
        if count > MAX_GROUPS {
            return fail(EINVAL);
        }
        let wanted = self.read(self.arg(1), count * size_of::<gid_t>())?;
        let list = self.guest.scratch(&[&wanted[..], &GUEST_GROUP.to_le_bytes()].concat());
        self.execute(SYS_setgroups, &[count as u64 + 1, list])
    }

    /// That group has no name, so it is hidden.
    fn get_groups(&mut self) -> Outcome {
        let tid = self.kernel.thread(self.tid).real_tid;
        let status = std::fs::read_to_string(format!("/proc/{tid}/status")).unwrap_or_default();
        let line = status.lines().find_map(|it| it.strip_prefix("Groups:")).unwrap_or_default();
        let groups = line.split_whitespace().filter_map(|it| it.parse::<gid_t>().ok());
        let groups = Vec::from_iter(groups.filter(|it| *it != GUEST_GROUP).map(u32::to_le_bytes));
        match self.int(0) {
            0 => Ok(groups.len() as i64),
            room if room < groups.len() as i32 => fail(EINVAL),
            _ => self.answer(1, &groups.concat(), groups.len() as i64),
        }
    }

    /// The kernel forgets on such a change that the guest must die with the host.
    fn change_credentials(&mut self) -> Outcome {
        let result = self.execute_request()?;
        self.execute(SYS_prctl, &[PR_SET_PDEATHSIG as u64, SIGKILL as u64])?;
        Ok(result)
    }
}
