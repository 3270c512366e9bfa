//! Starting, replacing and ending threads and processes.

use super::super::abi::*;
use super::super::channel::{Lost, Region};
use super::super::directory::seen_path;
use super::super::machine::{pid_number, pid_on};
use super::super::process::{Pid, Process, Thread, Tid};
use super::super::timer::Timer;
use super::signal::encode_signal_info;
use super::{Outcome, Stop, Turn, Wait, fail};
use crate::{Error, ExitStatus};
use libc::*;
use locklab_contract::contract::Clock;
use std::os::unix::ffi::OsStrExt;

/// The flags that store or clear a thread id. The host does that, with the virtual id.
const ID_FLAGS: i32 = CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID;

/// The flags that a new process may have. A `vfork` is done as a `fork`.
const FORK_FLAGS: i32 = CSIGNAL | ID_FLAGS | CLONE_VFORK | CLONE_VM;

/// A process id as the result of a call.
fn returned(pid: Pid) -> i64 {
    pid_number(pid).into()
}

impl Turn<'_> {
    pub(super) fn process_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_clone => self.clone_thread(self.int(0), self.arg(1)),
            SYS_fork | SYS_vfork => self.clone_thread(SIGCHLD, 0),
            SYS_execve => self.exec(),
            SYS_exit if self.kernel.threads_of(self.pid).len() > 1 => self.exit_thread(),
            SYS_exit | SYS_exit_group => {
                self.kernel.exit_process(self.pid, ExitStatus::Code(self.int(0) & 0xff));
                Err(Stop::Exited)
            }
            SYS_set_tid_address => {
                self.kernel.thread(self.tid).exit_futex = self.arg(0);
                Ok(returned(self.tid))
            }
            SYS_wait4 => self.wait4(),
            SYS_waitid => self.waitid(),
            SYS_getppid => Ok(returned(self.kernel.process(self.pid).parent)),
            SYS_getpgrp => Ok(returned(self.kernel.process(self.pid).group)),
            SYS_getpgid => self.named_process().map(|(_, process)| returned(process.group)),
            SYS_getsid => self.named_process().map(|(_, process)| returned(process.session)),
            SYS_setpgid => {
                let group = pid_on(self.node, self.int(1).unsigned_abs());
                self.named_process().map(|(pid, process)| {
                    process.group = if group == 0 { pid } else { group };
                    0
                })
            }
            SYS_setsid if self.kernel.process(self.pid).group == self.pid => fail(EPERM),
            SYS_setsid => {
                let process = self.kernel.process(self.pid);
                (process.group, process.session) = (self.pid, self.pid);
                Ok(returned(self.pid))
            }
            _ => return None,
        })
    }

    /// The process in argument 0, where 0 means the caller.
    fn named_process(&mut self) -> Outcome<(Pid, &mut Process)> {
        let pid = if self.int(0) == 0 { self.pid } else { pid_on(self.node, self.int(0) as u32) };
        let process = self.kernel.processes.get_mut(&pid);
        Ok((pid, process.ok_or(Stop::Errno(ESRCH))?))
    }

    fn clone_thread(&mut self, flags: i32, stack: u64) -> Outcome {
        let slot = self.kernel.free_slot().ok_or(Stop::Errno(EAGAIN))?;
        let first_slot = self.guest.slot - self.kernel.thread(self.tid).slot;
        self.guest.channel.set(WAKE + first_slot + slot, 0);
        let tid = self.kernel.next_pid(self.node);
        let mut thread = if flags & CLONE_THREAD != 0 {
            let arguments = [slot, (flags & !ID_FLAGS) as u32 as u64, stack, self.arg(4)];
            let real_tid = Stop::check(self.guest.order(ORDER_START_THREAD, &arguments)?)?;
            Thread::new(self.pid, self.node, real_tid as u64, slot)
        } else if flags & !FORK_FLAGS == 0 && flags & (CLONE_VM | CLONE_VFORK) != CLONE_VM {
            self.fork(tid, slot, stack)?
        } else if flags & CLONE_PIDFD != 0 {
            return fail(EINVAL);
        } else {
            return self.unsupported(&format!("with flags {flags:#x}"));
        };

        thread.signal_mask = self.signal_mask();
        if flags & CLONE_PARENT_SETTID != 0 {
            self.write_int(self.arg(2), pid_number(tid) as i32);
            self.request.is_atomic = true;
        }
        if flags & CLONE_CHILD_SETTID != 0 {
            let bytes = pid_number(tid).to_le_bytes().into();
            thread.request.outputs.push(Region { address: self.arg(3), bytes });
        }
        if flags & CLONE_CHILD_CLEARTID != 0 {
            thread.exit_futex = self.arg(3);
        }
        self.kernel.threads.insert(tid, thread);
        self.kernel.wake(tid);
        Ok(returned(tid))
    }

    fn fork(&mut self, pid: Tid, slot: u64, stack: u64) -> Outcome<Thread> {
        let real_pid = Stop::check(self.guest.order(ORDER_FORK, &[slot, stack])?)?;
        let real_pid = nix::unistd::Pid::from_raw(real_pid as i32);
        if !self.guest.children.adopt(real_pid) {
            return Err(Lost::Corrupt("it reported a child process that does not exist").into());
        }
        let child = Process {
            real_pid,
            parent: self.pid,
            parent_thread: self.tid,
            started: self.kernel.read_clock(self.node, Clock::Monotonic),
            clock_reads: 0,
            pending_signals: 0,
            signal_threads: Default::default(),
            last_substitute: pid,
            alarm: Timer::default(),
            ..self.kernel.process(self.pid).clone()
        };
        child.fds.values().for_each(|&file| self.kernel.file(file).references += 1);
        self.kernel.processes.insert(pid, child);
        Ok(Thread::new(pid, self.node, real_pid.as_raw() as u64, slot))
    }

    fn exec(&mut self) -> Outcome {
        let path = self.read_path(self.arg(0))?;
        self.request.traced = path.as_os_str().as_bytes().to_vec();
        let place = self.find(AT_FDCWD, &path, true)?.place;
        self.execute(SYS_access, &[self.scratch_path(&place.stored), X_OK as u64])?;
        if !self.host_path(&place).is_file() {
            return fail(EACCES);
        }
        let error = self.guest.order(ORDER_EXEC, &self.request.args)?;
        if self.guest.channel.get(NUMBER) != REQUEST_START {
            return Stop::check(error);
        }

        // The caller is the only thread left, and takes the id of the process.
        let thread = self.kernel.threads.remove(&self.tid);
        self.kernel.threads_of(self.pid).into_iter().for_each(|tid| self.kernel.remove_thread(tid));
        let real_tid = self.guest.real_pid.as_raw() as u64;
        self.kernel
            .threads
            .extend(thread.map(|it| (self.pid, Thread { real_tid, exit_futex: 0, ..it })));
        self.tid = self.pid;
        let process = self.kernel.process(self.pid);
        (process.dispositions, process.program) =
            (process.dispositions.without_handlers(), place.seen);
        Err(Stop::Replaced)
    }

    /// The shim's first request in a new program. Returns the program's signal mask.
    pub(super) fn start_program(&mut self) -> Outcome {
        self.kernel.process(self.pid).fd_map_address = self.arg(0);
        self.inherit_descriptors()?;
        let random = self.random_bytes(16);
        self.write(self.arg(1), &random);
        Ok(self.signal_mask() as i64)
    }

    pub(super) fn note_program(&mut self) -> Outcome {
        let path = self.read_path(self.arg(0))?;
        let program = seen_path(&self.working_directory()?).join(path);
        // `/proc/self/exe` must not lead to itself.
        let is_link = program.starts_with("/proc");
        let program =
            if is_link { self.find(AT_FDCWD, &program, true)?.place.seen } else { program };
        self.kernel.process(self.pid).program = program;
        Ok(0)
    }

    pub(super) fn report_load_failure(&mut self) -> Outcome {
        let path = self.read_path(self.arg(0))?;
        let cause = std::io::Error::from_raw_os_error(self.int(1));
        Err(Error::Spawn {
            program: self.kernel.process(self.pid).program.display().to_string(),
            node: self.kernel.nodes[self.node.0].name.clone(),
            reason: format!("cannot load {} as an x86-64 program: {cause}", path.display()),
        }
        .into())
    }

    fn exit_thread(&mut self) -> Outcome {
        let futex = self.kernel.thread(self.tid).exit_futex;
        self.write_int(futex, 0);
        // The real kernel clears this word once the thread has left its stack, which ends the turn.
        self.execute(SYS_set_tid_address, &[SHARED_ADDRESS + TURN * 8])?;
        self.guest.execute(SYS_exit, &[0])?;
        self.futex_wake(futex, i32::MAX, u32::MAX, false);
        self.kernel.remove_thread(self.tid);
        self.kernel.redirect_signals(self.pid);
        Err(Stop::Exited)
    }

    /// Waits for a child to end. Returns `None` if none has and `options` says not to wait.
    fn await_child(&mut self, selector: i32, options: i32) -> Outcome<Option<(Pid, ExitStatus)>> {
        let is_child =
            |pid, it: &Process| it.parent == self.pid && self.is_selected(selector, pid, it);
        let children = self.kernel.find_processes(is_child);
        match children.iter().find_map(|&pid| Some((pid, self.kernel.processes[&pid].exit_status?)))
        {
            Some((pid, status)) => {
                if options & WNOWAIT == 0 {
                    self.kernel.processes.remove(&pid);
                }
                Ok(Some((pid, status)))
            }
            None if children.is_empty() => fail(ECHILD),
            None if options & WNOHANG != 0 => Ok(None),
            None => self.block_restartably(Wait::Change),
        }
    }

    fn wait4(&mut self) -> Outcome {
        let Some((pid, status)) = self.await_child(self.int(0), self.int(2))? else { return Ok(0) };
        let encoded = match status {
            ExitStatus::Code(code) => code << 8,
            ExitStatus::Signal(signal) => signal,
        };
        self.write_int(self.arg(1), encoded);
        self.write(self.arg(3), &[0; size_of::<rusage>()]);
        Ok(returned(pid))
    }

    fn waitid(&mut self) -> Outcome {
        let selector = match self.int(0) as idtype_t {
            P_ALL => -1,
            P_PID => self.int(1),
            P_PGID => self.int(1).wrapping_neg(),
            _ => return fail(EINVAL),
        };
        let info = match self.await_child(selector, self.int(3))? {
            Some((pid, ExitStatus::Code(code))) => {
                encode_signal_info(SIGCHLD, CLD_EXITED, pid, code)
            }
            Some((pid, ExitStatus::Signal(by))) => encode_signal_info(SIGCHLD, CLD_KILLED, pid, by),
            None => encode_signal_info(0, 0, 0, 0),
        };
        self.write(self.arg(2), &info);
        Ok(0)
    }
}
