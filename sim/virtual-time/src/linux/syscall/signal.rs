//! Sending signals and waiting for them. Guests can signal only processes on their own node.

use super::super::file::FileKind;
use super::super::machine::{pid_number, pid_on};
use super::super::process::{Pid, Process};
use super::super::signal::lowest;
use super::{Outcome, Turn, Wait, fail};
use libc::*;

impl Turn<'_> {
    pub(super) fn signal_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_rt_sigaction => self.note_action(),
            SYS_kill => self.kill(),
            SYS_tkill => self.kill_thread(self.int(0), self.int(1)),
            SYS_tgkill => self.kill_thread(self.int(1), self.int(2)),
            SYS_pause => self.block(Wait::Nothing),
            SYS_rt_sigsuspend => self.read_words(self.arg(0)).and_then(|[mask]| {
                self.request.signal_mask = Some(mask);
                self.block(Wait::Nothing)
            }),
            SYS_rt_sigtimedwait => self.await_signal(),
            SYS_rt_sigpending => {
                self.write_words(self.arg(0), &[self.kernel.pending_signals(self.tid)]);
                Ok(0)
            }
            SYS_signalfd => self.signal_file(0),
            SYS_signalfd4 => self.signal_file(self.int(3)),
            _ => return None,
        })
    }

    /// The shim has installed an action, and tells the host.
    fn note_action(&mut self) -> Outcome {
        let (signal, [handler, flags]) = (self.int(0), self.read_words(self.arg(1))?);
        if !(1..=64).contains(&signal) {
            return fail(EINVAL);
        }
        self.kernel.process(self.pid).dispositions.set(signal, handler, flags as i32);
        Ok(0)
    }

    /// Returns `None` for signal 0, which only tests whether the target exists.
    fn check_signal(&self, signal: i32) -> Outcome<Option<i32>> {
        match signal {
            0 => Ok(None),
            SIGSTOP | SIGTSTP | SIGTTIN | SIGTTOU => self.unsupported("with a stop signal"),
            1..=64 => Ok(Some(signal)),
            _ => fail(EINVAL),
        }
    }

    /// Whether a process is among those that `selector` names in `kill` and `wait4`.
    pub(super) fn is_selected(&self, selector: i32, pid: Pid, process: &Process) -> bool {
        process.node == self.node
            && match selector {
                1.. => pid_number(pid) == selector.unsigned_abs(),
                0 => process.group == self.kernel.processes[&self.pid].group,
                -1 => pid != self.pid,
                _ => pid_number(process.group) == selector.unsigned_abs(),
            }
    }

    fn kill(&mut self) -> Outcome {
        let signal = self.check_signal(self.int(1))?;
        let targets = self.kernel.find_processes(|pid, it| self.is_selected(self.int(0), pid, it));
        if let Some(signal) = signal {
            targets.iter().for_each(|&pid| self.kernel.signal_process(pid, signal, self.pid));
        }
        if targets.is_empty() { fail(ESRCH) } else { Ok(0) }
    }

    fn kill_thread(&mut self, tid: i32, signal: i32) -> Outcome {
        let (tid, signal) = (pid_on(self.node, tid as u32), self.check_signal(signal)?);
        if !self.kernel.threads.contains_key(&tid) {
            return fail(ESRCH);
        }
        if let Some(signal) = signal {
            self.kernel.signal_thread(tid, signal);
        }
        Ok(0)
    }

    fn await_signal(&mut self) -> Outcome {
        let [set] = self.read_words(self.arg(0))?;
        self.request.awaited_signals = set;
        if let Some(signal) = lowest(self.kernel.available_signals(self.tid) & set) {
            let is_for_thread = self.kernel.consume_signal(self.tid, signal);
            self.write(self.arg(1), &self.signal_info(signal, is_for_thread));
            return Ok(signal.into());
        }
        self.read_deadline(self.arg(2), None)?;
        if self.has_timed_out() { fail(EAGAIN) } else { self.block(Wait::Change) }
    }

    fn signal_file(&mut self, flags: i32) -> Outcome {
        let [set] = self.read_words(self.arg(1))?;
        if self.int(0) == -1 {
            return self.open(FileKind::Signals(set), flags);
        }
        match &mut self.kernel.file(self.target()?).kind {
            FileKind::Signals(kept) => *kept = set,
            _ => return fail(EINVAL),
        }
        Ok(self.int(0).into())
    }

    /// The `siginfo_t` of a signal.
    pub(crate) fn signal_info(&self, signal: i32, is_for_thread: bool) -> Vec<u8> {
        let (code, sender) = match is_for_thread {
            true => (SI_TKILL, self.pid),
            false => (SI_USER, self.kernel.processes[&self.pid].last_signal_sender),
        };
        encode_signal_info(signal, code, sender, 0)
    }
}

pub(super) fn encode_signal_info(signal: i32, code: i32, sender: Pid, status: i32) -> Vec<u8> {
    let mut info =
        [signal, 0, code, 0, pid_number(sender) as i32, 0, status].map(i32::to_le_bytes).concat();
    info.resize(size_of::<siginfo_t>(), 0);
    info
}
