//! Virtual signals.
//!
//! A signal stays pending in the host until a thread that does not block it returns from a system
//! call. Only then is it raised for real, so handlers run at deterministic points.
//!
//! A signal for a process is meant for one thread, which is chosen as Linux's `complete_signal` does.
//! Programs rely on that choice: only in the main thread does a signal wake Python's handler.

use super::kernel::Kernel;
use super::process::{Pid, Tid};
use crate::ExitStatus;
use libc::{SIGCHLD, SIGCONT, SIGKILL, SIGURG, SIGWINCH};

/// One bit for each signal, as in the kernel's `sigset_t`.
pub(super) type SignalSet = u64;

/// The set with one signal, which must be from 1 to 64.
pub(super) const fn bit(signal: i32) -> SignalSet {
    1 << (signal - 1)
}

/// The lowest signal in a set.
pub(super) fn lowest(set: SignalSet) -> Option<i32> {
    (set != 0).then(|| set.trailing_zeros() as i32 + 1)
}

const IGNORED_BY_DEFAULT: SignalSet = bit(SIGCHLD) | bit(SIGCONT) | bit(SIGURG) | bit(SIGWINCH);

/// What a process has set with `sigaction`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Dispositions {
    handled: SignalSet,
    ignored: SignalSet,
    restarting: SignalSet,
    one_shot: SignalSet,
}

impl Dispositions {
    pub(super) fn set(&mut self, signal: i32, handler: u64, flags: i32) {
        let assign = |set: &mut SignalSet, is_member: bool| {
            *set = *set & !bit(signal) | if is_member { bit(signal) } else { 0 };
        };
        assign(&mut self.handled, handler > libc::SIG_IGN as u64);
        assign(&mut self.ignored, handler == libc::SIG_IGN as u64);
        assign(&mut self.restarting, flags & libc::SA_RESTART != 0);
        assign(&mut self.one_shot, flags & libc::SA_RESETHAND != 0);
    }

    /// The dispositions after an `execve`.
    pub(super) fn without_handlers(self) -> Self {
        Self { ignored: self.ignored, ..Self::default() }
    }

    pub(super) fn restarts_calls(self, signal: i32) -> bool {
        self.restarting & bit(signal) != 0
    }

    pub(super) fn reaps_children(self) -> bool {
        self.ignored & bit(SIGCHLD) != 0
    }

    fn without_effect(self) -> SignalSet {
        self.ignored | IGNORED_BY_DEFAULT & !self.handled
    }
}

/// What a thread must do about a signal.
#[derive(Clone, Copy, Debug)]
pub(super) enum Delivery {
    RunHandler { signal: i32, is_for_thread: bool },
    Die(i32),
}

impl Kernel {
    /// Signals a process, and prefers its main thread.
    pub(super) fn signal_process(&mut self, pid: Pid, signal: i32, sender: Pid) {
        self.signal_process_through(pid, pid, signal, sender);
    }

    /// Signals a process. The thread `preferred` gets the signal unless it blocks it or has ended.
    pub(super) fn signal_process_through(
        &mut self,
        pid: Pid,
        preferred: Tid,
        signal: i32,
        sender: Pid,
    ) {
        if signal == SIGKILL {
            return self.exit_process(pid, ExitStatus::Signal(SIGKILL));
        }
        let Some(process) = self.processes.get_mut(&pid) else { return };
        let is_new = process.pending_signals & bit(signal) == 0;
        process.pending_signals |= bit(signal);
        process.last_signal_sender = sender;
        let node = process.node;
        if is_new {
            self.choose_thread(pid, preferred, signal);
        }
        // Somebody may be waiting for it with a signal descriptor.
        self.notify(node);
    }

    /// Whether a thread of this process exists, and waits for a signal or does not block it.
    fn accepts(&self, pid: Pid, tid: Tid, signal: i32) -> bool {
        self.threads.get(&tid).filter(|it| it.pid == pid).is_some_and(|thread| {
            let mask = thread.request.signal_mask.unwrap_or(thread.signal_mask);
            (!mask | thread.request.awaited_signals) & bit(signal) != 0
        })
    }

    /// Chooses and wakes the thread for a pending signal of a process. If all threads block it, the
    /// first that stops doing so gets it.
    fn choose_thread(&mut self, pid: Pid, preferred: Tid, signal: i32) {
        let (mut others, last) = (self.threads_of(pid), self.processes[&pid].last_substitute);
        others.sort_by_key(|tid| *tid < last);
        let chosen =
            [preferred].into_iter().chain(others).find(|it| self.accepts(pid, *it, signal));
        let process = self.process(pid);
        process.signal_threads.remove(&signal);
        let Some(tid) = chosen else { return };
        process.signal_threads.insert(signal, tid);
        if tid != preferred {
            process.last_substitute = tid;
        }
        self.interrupt(tid);
    }

    /// Passes on the signals of a process whose chosen thread has since blocked them or ended.
    pub(super) fn redirect_signals(&mut self, pid: Pid) {
        for (signal, tid) in self.processes[&pid].signal_threads.clone() {
            if self.processes[&pid].pending_signals & bit(signal) == 0 {
                self.process(pid).signal_threads.remove(&signal);
            } else if !self.accepts(pid, tid, signal) {
                self.choose_thread(pid, tid, signal);
            }
        }
    }

    /// True if a process neither handles, ignores nor blocks a signal.
    pub(super) fn dies_of(&self, pid: Pid, signal: i32) -> bool {
        let dispositions = self.processes[&pid].dispositions;
        let blocked = self.threads.get(&pid).map_or(0, |thread| thread.signal_mask);
        (dispositions.handled | dispositions.without_effect() | blocked) & bit(signal) == 0
    }

    pub(super) fn signal_thread(&mut self, tid: Tid, signal: i32) {
        let thread = self.thread(tid);
        let (pid, node) = (thread.pid, thread.node);
        if signal == SIGKILL {
            return self.exit_process(pid, ExitStatus::Signal(SIGKILL));
        }
        thread.pending_signals |= bit(signal);
        self.interrupt(tid);
        self.notify(node);
    }

    /// Wakes a thread if a pending signal affects it.
    fn interrupt(&mut self, tid: Tid) {
        let thread = &self.threads[&tid];
        let mask = thread.request.signal_mask.unwrap_or(thread.signal_mask);
        if self.next_signal(tid, mask).is_some() {
            self.wake(tid);
        }
    }

    /// The signals that are pending for a thread or its process.
    pub(super) fn pending_signals(&self, tid: Tid) -> SignalSet {
        let thread = &self.threads[&tid];
        thread.pending_signals | self.processes[&thread.pid].pending_signals
    }

    /// The pending signals that are not meant for another thread. One that kills the process does so
    /// through any thread, even if the chosen one waits for a stalled disk.
    pub(super) fn available_signals(&self, tid: Tid) -> SignalSet {
        let thread = &self.threads[&tid];
        let process = &self.processes[&thread.pid];
        let others = process.signal_threads.iter().filter(|(_, chosen)| **chosen != tid);
        let taken = others.fold(0, |taken, (signal, chosen)| {
            let awaited = self.threads.get(chosen).map_or(0, |it| it.request.awaited_signals);
            taken | bit(*signal) & (process.dispositions.handled | awaited)
        });
        thread.pending_signals | process.pending_signals & !taken
    }

    /// Returns the next signal that affects a thread under `mask`, and discards ignored ones.
    pub(super) fn next_signal(&mut self, tid: Tid, mask: SignalSet) -> Option<i32> {
        if self.available_signals(tid) & !mask == 0 {
            return None;
        }
        let pid = self.thread(tid).pid;
        let process = &self.processes[&pid];
        let (command, dispositions) =
            (&self.commands[process.command.0 as usize], process.dispositions);
        let unhandled =
            if command.pid == pid { command.needs_handler & !dispositions.handled } else { 0 };
        let discarded = (dispositions.without_effect() | unhandled) & !mask;
        self.process(pid).pending_signals &= !discarded;
        self.thread(tid).pending_signals &= !discarded;
        lowest(self.available_signals(tid) & !mask)
    }

    /// Removes a pending signal. Returns whether it was sent to the thread itself.
    pub(super) fn consume_signal(&mut self, tid: Tid, signal: i32) -> bool {
        let thread = self.thread(tid);
        let (pid, is_for_thread) = (thread.pid, thread.pending_signals & bit(signal) != 0);
        thread.pending_signals &= !bit(signal);
        if !is_for_thread {
            self.process(pid).pending_signals &= !bit(signal);
        }
        is_for_thread
    }

    /// Removes the next signal that affects a thread under `mask`.
    pub(super) fn take_signal(&mut self, tid: Tid, mask: SignalSet) -> Option<Delivery> {
        let signal = self.next_signal(tid, mask)?;
        let is_for_thread = self.consume_signal(tid, signal);
        let pid = self.thread(tid).pid;
        let dispositions = &mut self.process(pid).dispositions;
        if dispositions.handled & bit(signal) == 0 {
            return Some(Delivery::Die(signal));
        }
        dispositions.handled &= !(dispositions.one_shot & bit(signal));
        Some(Delivery::RunHandler { signal, is_for_thread })
    }
}
