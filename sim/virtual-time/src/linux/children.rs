//! The real processes of a world. All of them are children of the host.

use crate::ExitStatus;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use std::collections::BTreeSet;
use std::time::Duration;

/// The processes that have not been reaped. Only these are ever signalled, so a process id that
/// the kernel has reused cannot be hit. Dropping the set kills them.
#[derive(Debug, Default)]
pub(super) struct Children {
    running: BTreeSet<Pid>,
    /// Those that have waited in a loop without a system call, and so probably will again.
    pub(super) spinners: BTreeSet<Pid>,
}

impl Children {
    /// Adds a process. Returns false if it is not a child of the host.
    pub(super) fn adopt(&mut self, pid: Pid) -> bool {
        let peek = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        pid.as_raw() > 0 && waitid(Id::Pid(pid), peek).is_ok() && self.running.insert(pid)
    }

    /// Reaps a process if it has ended by itself.
    pub(super) fn try_reap(&mut self, pid: Pid) -> Option<ExitStatus> {
        let status = match waitpid(pid, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::Exited(_, code)) => ExitStatus::Code(code),
            Ok(WaitStatus::Signaled(_, signal, _)) => ExitStatus::Signal(signal as i32),
            Ok(_) => return None,
            Err(_) => ExitStatus::Signal(libc::SIGKILL),
        };
        self.running.remove(&pid);
        Some(status)
    }

    /// Kills a process and waits until it is gone, so that its file locks are released.
    pub(super) fn kill(&mut self, pid: Pid) {
        if self.running.remove(&pid) {
            let _ = kill(pid, Signal::SIGKILL);
            while waitpid(pid, None) == Err(Errno::EINTR) {}
        }
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        while let Some(&pid) = self.running.first() {
            self.kill(pid);
        }
    }
}

/// Returns true if a debugger has stopped a process.
pub fn is_held_by_debugger(pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"));
    status.is_ok_and(|it| it.contains("\nState:\tt"))
}

/// The CPU time that a process has used.
pub(super) fn cpu_time(pid: Pid) -> Duration {
    clock_getcpuclockid(pid).and_then(|clock| clock.now()).map_or(Duration::ZERO, Duration::from)
}
