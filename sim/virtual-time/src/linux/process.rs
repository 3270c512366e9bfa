//! Virtual processes and threads.

use super::abi::MAX_THREADS;
use super::channel::Region;
use super::file::{FileId, PipeId};
use super::kernel::Kernel;
use super::signal::{Dispositions, SignalSet};
use super::timer::{Deadline, Timer};
use crate::{Event, ExitStatus, NodeId, ProcessId, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// A process id that is unique in the world. Guests see its [number](super::machine::pid_number).
pub(super) type Pid = u32;

/// A thread id. A process's first thread has the id of the process.
pub(super) type Tid = u32;

/// The parent of spawned commands and of orphans. It is not a process.
pub(super) const INIT: Pid = 1;

/// A command that the caller has spawned.
#[derive(Clone, Debug)]
pub(super) struct Spawned {
    pub(super) pid: Pid,
    /// The pipe to its stdin, until the caller closes it.
    pub(super) stdin: Option<PipeId>,
    pub(super) output_bytes: u64,
    /// Whether its first argument is `-c`.
    pub(super) is_shell_line: bool,
    /// The signals that its first process ignores unless it handles them.
    pub(super) needs_handler: SignalSet,
    /// The system calls and system files that it has asked for in vain, the latest last.
    pub(super) missing: Vec<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Process {
    pub(super) real_pid: nix::unistd::Pid,
    pub(super) node: NodeId,
    /// The node whose files it sees.
    pub(super) file_node: NodeId,
    pub(super) command: ProcessId,
    /// Its node's monotonic clock when it was created.
    pub(super) started: u64,
    pub(super) clock_reads: u64,
    pub(super) parent: Pid,
    /// The thread that has created it, which is the first choice for its `SIGCHLD`.
    pub(super) parent_thread: Tid,
    pub(super) group: Pid,
    pub(super) session: Pid,
    pub(super) program: PathBuf,
    /// Its emulated descriptors. All others are real.
    pub(super) fds: BTreeMap<i32, FileId>,
    /// The address of the shim's `emulated_fds`.
    pub(super) fd_map_address: u64,
    pub(super) dispositions: Dispositions,
    pub(super) pending_signals: SignalSet,
    /// The thread that each of them is meant for, unless all threads block it.
    pub(super) signal_threads: BTreeMap<i32, Tid>,
    /// The last thread that got a signal in place of another. The next search begins there.
    pub(super) last_substitute: Tid,
    pub(super) last_signal_sender: Pid,
    pub(super) alarm: Timer,
    /// Set when it has ended and its parent has not waited for it yet.
    pub(super) exit_status: Option<ExitStatus>,
}

impl Process {
    /// The first process of a command, which leads its own session.
    pub(super) fn spawned(
        pid: Pid,
        real_pid: nix::unistd::Pid,
        node: NodeId,
        command: ProcessId,
        program: PathBuf,
        fds: BTreeMap<i32, FileId>,
    ) -> Self {
        Self {
            real_pid,
            node,
            file_node: node,
            command,
            started: 0,
            clock_reads: 0,
            parent: INIT,
            parent_thread: INIT,
            group: pid,
            session: pid,
            program,
            fds,
            fd_map_address: 0,
            dispositions: Dispositions::default(),
            pending_signals: 0,
            signal_threads: BTreeMap::new(),
            last_substitute: pid,
            last_signal_sender: INIT,
            alarm: Timer::default(),
            exit_status: None,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Thread {
    pub(super) pid: Pid,
    pub(super) node: NodeId,
    pub(super) real_tid: u64,
    /// Where it waits for its turn, below `MAX_THREADS`.
    pub(super) slot: u64,
    pub(super) state: ThreadState,
    /// The call that it is in. A thread that is not running is always in one.
    pub(super) request: Request,
    /// Identifies its latest `Task::Run`.
    pub(super) token: u64,
    /// Whether that task is about to run, rather than waiting for a deadline.
    pub(super) is_woken: bool,
    /// Until this time, a cached start has already run it.
    pub(super) not_before: Time,
    /// How often it has yielded since it last waited for something.
    pub(super) yields: u64,
    /// How many calls it has made since then.
    pub(super) streak: u64,
    /// How often in a row it has been made to yield in a loop without system calls.
    pub(super) spins: u32,
    /// How often in a row it has spent its budget on little but reading clocks.
    pub(super) clock_polls: u32,
    pub(super) signal_mask: SignalSet,
    pub(super) pending_signals: SignalSet,
    /// The futex that is cleared and woken when it exits, or 0.
    pub(super) exit_futex: u64,
    /// The descriptor that it will probably use next.
    pub(super) likely_fd: Option<i32>,
}

impl Thread {
    /// A thread that will return 0 from the call that created it.
    pub(super) fn new(pid: Pid, node: NodeId, real_tid: u64, slot: u64) -> Self {
        Self {
            pid,
            node,
            real_tid,
            slot,
            state: ThreadState::Done(Reply::Value(0)),
            request: Request { number: libc::SYS_clone as u64, ..Request::default() },
            token: 0,
            is_woken: false,
            not_before: Time::ZERO,
            yields: 0,
            streak: 0,
            spins: 0,
            clock_polls: 0,
            signal_mask: 0,
            pending_signals: 0,
            exit_futex: 0,
            likely_fd: None,
        }
    }
}

/// The progress of a thread's current call.
#[derive(Clone, Copy, Debug)]
pub(super) enum ThreadState {
    New,
    Blocked(Wait),
    Done(Reply),
}

/// What a blocked thread waits for, besides its deadline and signals.
#[derive(Clone, Copy, Debug)]
pub(super) enum Wait {
    Nothing,
    /// A change to any descriptor or child process on its node.
    Change,
    /// A futex wake. Lower tickets are woken first.
    Futex {
        address: u64,
        bits: u32,
        is_shared: bool,
        ticket: u64,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Reply {
    Value(i64),
    /// The guest executes the request itself.
    Native,
}

/// A system call, with the state that it keeps while it is blocked.
#[derive(Clone, Debug, Default)]
pub(super) struct Request {
    pub(super) number: u64,
    pub(super) args: [u64; 6],
    /// The guest memory that has been read for it.
    pub(super) inputs: Vec<Region>,
    /// The guest memory that it changes.
    pub(super) outputs: Vec<Region>,
    pub(super) deadline: Option<Deadline>,
    /// The signal mask while it waits, if that is not the thread's.
    pub(super) signal_mask: Option<SignalSet>,
    /// The signals that it waits for with `sigwait`.
    pub(super) awaited_signals: SignalSet,
    /// The file that it waits on, which stays open even if another thread closes the descriptor.
    pub(super) held_file: Option<FileId>,
    /// The bytes that it has transferred so far.
    pub(super) transferred: usize,
    /// The length and the flags of its control messages, if files came with its data.
    pub(super) control: Option<(usize, i32)>,
    /// Whether no other thread may run until its outputs are applied.
    pub(super) is_atomic: bool,
    /// Its data for the trace.
    pub(super) traced: Vec<u8>,
}

impl Kernel {
    pub(super) fn thread(&mut self, tid: Tid) -> &mut Thread {
        self.threads.get_mut(&tid).expect("the thread exists")
    }

    pub(super) fn process(&mut self, pid: Pid) -> &mut Process {
        self.processes.get_mut(&pid).expect("the process exists")
    }

    pub(super) fn threads_of(&self, pid: Pid) -> Vec<Tid> {
        self.threads.iter().filter(|(_, thread)| thread.pid == pid).map(|(&tid, _)| tid).collect()
    }

    pub(super) fn find_processes(&self, filter: impl Fn(Pid, &Process) -> bool) -> Vec<Pid> {
        self.processes.iter().filter(|(pid, it)| filter(**pid, it)).map(|(&pid, _)| pid).collect()
    }

    pub(super) fn free_slot(&self) -> Option<u64> {
        let used: BTreeSet<u64> = self.threads.values().map(|thread| thread.slot).collect();
        let mut free = (0..MAX_THREADS).filter(|slot| !used.contains(slot));
        match &self.isolation {
            // Its threads keep their slots in later worlds, which use the low ones.
            Some(isolation) => free.rfind(|slot| !isolation.reserved_slots.contains(slot)),
            None => free.next(),
        }
    }

    /// Names a process for error messages.
    pub(super) fn describe(&self, pid: Pid) -> String {
        let process = &self.processes[&pid];
        format!("`{}` on {}", process.program.display(), self.nodes[process.node.0].machine.label)
    }

    pub(super) fn remove_thread(&mut self, tid: Tid) {
        if let Some(file) = self.threads.remove(&tid).and_then(|thread| thread.request.held_file) {
            self.release_file(file);
        }
    }

    /// Ends a process and tells its parent, or the caller if it is a command's first process.
    pub(super) fn exit_process(&mut self, pid: Pid, status: ExitStatus) {
        let Some(process) = self.processes.get(&pid).filter(|it| it.exit_status.is_none()) else {
            return;
        };
        let Process { parent, parent_thread, command, .. } = *process;
        self.tear_down(pid);
        self.process(pid).exit_status = Some(status);
        if self.commands[command.0 as usize].pid == pid {
            self.events.push_back(Event::Exited { process: command, status });
        }
        if self.processes.get(&parent).is_none_or(|parent| parent.dispositions.reaps_children()) {
            self.processes.remove(&pid);
        }
        self.signal_process_through(parent, parent_thread, libc::SIGCHLD, pid);
    }

    /// Removes processes at once, without a word to anybody.
    pub(super) fn destroy_processes(&mut self, filter: impl Fn(&Process) -> bool) {
        for pid in self.find_processes(|_, process| filter(process)) {
            if self.processes.get(&pid).is_some_and(|process| process.exit_status.is_none()) {
                self.tear_down(pid);
            }
            self.processes.remove(&pid);
        }
    }

    /// Releases everything that a running process has.
    fn tear_down(&mut self, pid: Pid) {
        for tid in self.threads_of(pid) {
            self.remove_thread(tid);
        }
        let process = self.process(pid);
        process.alarm = Timer::default();
        let (real_pid, node, fds) =
            (process.real_pid, process.node, std::mem::take(&mut process.fds));
        self.doomed.push(real_pid);
        fds.into_values().for_each(|file| self.release_file(file));
        self.processes.retain(|_, child| child.parent != pid || child.exit_status.is_none());
        for child in self.processes.values_mut().filter(|child| child.parent == pid) {
            child.parent = INIT;
        }
        self.notify(node);
    }
}
