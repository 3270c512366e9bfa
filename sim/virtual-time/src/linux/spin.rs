//! Makes a thread yield if it waits for another in a loop around the `pause` instruction.
//!
//! The moment at which the host notices such a loop depends on the real machine. That cannot change
//! the run if the loop has stopped changing the thread's state, so the host compares two samples.
//! It takes them with `ptrace`, because a signal would leave traces on the stack of a thread that
//! is only busy. If `ptrace` is forbidden, the loop ends the run like any other.

use super::os::signal_thread;
use libc::user_regs_struct;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;
use std::time::Duration;

/// The CPU time for which a thread's state must stay the same: that of thousands of iterations.
pub(super) const STANDSTILL: Duration = Duration::from_micros(500);

/// The bytes of `pause`, as a little-endian number.
const PAUSE: u16 = 0x90f3;

/// The words around the stack pointer in which a loop may count, including the red zone.
const STACK_WORDS: std::ops::Range<i64> = -16..32;

/// What has been seen of a running thread.
#[derive(Debug, Default)]
pub(super) struct SpinWatch {
    /// The state of the thread after a `pause`, and the CPU time of its process.
    sample: Option<(State, Duration)>,
}

#[derive(Debug, PartialEq)]
struct State {
    registers: user_regs_struct,
    stack: Vec<Option<i64>>,
    calls: u64,
}

impl SpinWatch {
    /// Samples a thread that has made this many calls in the shim. Returns true if it will yield.
    pub(super) fn check(&mut self, pid: Pid, tid: Pid, calls: u64, used: Duration) -> bool {
        if self.sample.as_ref().is_some_and(|(_, then)| used < *then + STANDSTILL) {
            return false;
        }
        let is_stuck = while_stopped(pid, tid, || {
            let state = state_after_pause(tid, calls)?;
            let is_same = self.sample.as_ref().is_some_and(|(earlier, _)| *earlier == state);
            self.sample = Some((state, super::children::cpu_time(pid)));
            // The shim takes this signal as an order to yield.
            is_same.then(|| signal_thread(pid.as_raw(), tid.as_raw(), libc::SIGSYS))
        });
        is_stuck.is_some()
    }
}

/// `pause` is slow, so that is where most samples of its loop fall.
fn state_after_pause(tid: Pid, calls: u64) -> Option<State> {
    let registers = ptrace::getregs(tid).ok()?;
    let word = |base: u64, offset| ptrace::read(tid, base.wrapping_add_signed(offset) as _).ok();
    (word(registers.rip, -2)? as u16 == PAUSE).then(|| {
        let stack = STACK_WORDS.map(|index| word(registers.rsp, 8 * index)).collect();
        State { registers, stack, calls }
    })
}

fn while_stopped<T>(pid: Pid, tid: Pid, inspect: impl FnOnce() -> Option<T>) -> Option<T> {
    ptrace::seize(tid, ptrace::Options::empty()).ok()?;
    let _ = ptrace::interrupt(tid);
    // The exit status of the process is left for its usual reader.
    let flags = WaitPidFlag::WSTOPPED | WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT;
    let wait = || waitid(Id::Pid(tid), flags | WaitPidFlag::__WALL);
    let status = std::iter::repeat_with(wait).find(|it| *it != Err(Errno::EINTR))?;
    let (result, signal) = match status {
        // A signal of its own has come first.
        Ok(WaitStatus::PtraceEvent(_, signal, 0)) => (None, Some(signal)),
        Ok(WaitStatus::PtraceEvent(..)) => (inspect(), None),
        _ => (None, None),
    };
    // Only its tracer can reap a thread that has died.
    if ptrace::detach(tid, signal).is_err() && tid != pid {
        let _ = waitpid(tid, Some(WaitPidFlag::__WALL));
    }
    result
}
