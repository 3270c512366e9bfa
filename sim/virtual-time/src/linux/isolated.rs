//! A kernel for one starting command, and how its processes then join another kernel.

use super::disk::Disk;
use super::file::{File, FileKind};
use super::kernel::{Kernel, Node};
use super::process::{Process, Spawned, Thread, ThreadState, Wait};
use super::syscall::HOSTS_FILE;
use crate::{Config, Event, GUEST_ROOT, NodeId, ProcessId};
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;
use std::path::Path;

#[derive(Clone, Debug)]
pub(super) struct Isolation {
    /// The number before its first process id.
    pub(super) pid_base: u32,
    /// The slots that its threads must not use.
    pub(super) reserved_slots: BTreeSet<u64>,
    /// Whether a thread is about to make a call that concerns the rest of the world.
    pub(super) has_ended: bool,
}

impl Kernel {
    /// A kernel without processes, with the time, the clocks and the files of this one. Its random
    /// streams follow from the machine, the time and the process ids, and not from the run so far.
    pub(super) fn isolated(&self, node: NodeId, pid_base: u32) -> Self {
        let preempt_percent = Config::default().preempt_percent;
        let mut kernel = Self::new(Config { preempt_percent, ..self.config.clone() });
        let fresh = |it: &Node| {
            let stream = |name| SimRng::new(self.now.0, &(name, it.machine.machine_id, pid_base));
            Node {
                name: it.name.clone(),
                machine: it.machine.clone(),
                disk: Disk::default(),
                clocks: it.clocks,
                clock_reads: 0,
                steps: 0,
                last_start: self.now,
                wall_clock: Default::default(),
                paused: false,
                is_throttled: false,
                timer_check: None,
                entropy: stream("entropy of a start"),
                scheduling: stream("scheduling of a start"),
            }
        };
        (kernel.now, kernel.overlay) = (self.now, self.overlay.clone());
        kernel.nodes = self.nodes.iter().map(fresh).collect();
        kernel.nodes[node.0].machine.last_pid = pid_base;
        // The shim would look these paths up without the host.
        let changeable = [GUEST_ROOT, HOSTS_FILE].map(Path::new).into_iter();
        for path in changeable.chain(self.overlay.real_paths.iter().map(|it| it.as_path())) {
            kernel.overlay.mark_name(path.file_name().unwrap_or_default());
        }
        let reserved_slots = BTreeSet::new();
        kernel.isolation = Some(Isolation { pid_base, reserved_slots, has_ended: false });
        kernel
    }

    /// Whether an isolated command can continue without waiting for the world or for a timer.
    pub(super) fn can_continue_alone(&self) -> bool {
        let is_runnable = |it: &Thread| it.is_woken || !matches!(it.state, ThreadState::Blocked(_));
        self.isolation.as_ref().is_some_and(|it| !it.has_ended)
            && self.threads.values().any(is_runnable)
    }

    /// Adds a copy of the command in an isolated kernel. Its threads continue at that kernel's time.
    pub(super) fn adopt(&mut self, node: NodeId, other: &Self) -> ProcessId {
        let (command, offset) = (ProcessId(self.commands.len() as u32), self.last_serial);
        self.last_serial += other.last_serial;
        self.steps += other.steps;
        self.nodes[node.0].clock_reads += other.nodes[node.0].clock_reads;
        self.recorder.append(&other.recorder);
        self.files_read.extend(other.files_read.iter().cloned());
        self.commands.push(Spawned { stdin: None, ..other.commands[0].clone() });
        for (id, mut pipe) in other.pipes.clone() {
            pipe.passed.iter_mut().flat_map(|it| &mut it.files).for_each(|file| *file += offset);
            self.pipes.insert(id + offset, pipe);
        }
        for (id, file) in &other.files {
            let kind = renumbered(&file.kind, offset, command);
            self.files.insert(id + offset, File { kind, ..file.clone() });
        }
        for (pid, process) in &other.processes {
            let fds = process.fds.iter().map(|(fd, file)| (*fd, file + offset)).collect();
            self.processes.insert(*pid, Process { command, fds, ..process.clone() });
        }
        for (tid, thread) in &other.threads {
            let mut thread = Thread { is_woken: false, not_before: other.now, ..thread.clone() };
            thread.request.held_file.iter_mut().for_each(|file| *file += offset);
            if let ThreadState::Blocked(Wait::Futex { ticket, .. }) = &mut thread.state {
                *ticket += offset;
            }
            self.threads.insert(*tid, thread);
            self.wake(*tid);
        }
        for mut event in other.events.iter().cloned() {
            if let Event::Stdout { process, .. }
            | Event::Stderr { process, .. }
            | Event::Exited { process, .. } = &mut event
            {
                *process = command;
            }
            self.events.push_back(event);
        }
        command
    }
}

/// An isolated command has no connections and no listeners, so only these kinds hold serial numbers.
fn renumbered(kind: &FileKind, offset: u64, owner: ProcessId) -> FileKind {
    let mut kind = kind.clone();
    match &mut kind {
        FileKind::Stream { input, output, .. } => {
            input.iter_mut().chain(output).for_each(|pipe| *pipe += offset);
        }
        FileKind::Output { command, .. } => *command = owner,
        FileKind::Epoll(interests) => {
            for ((fd, file), mut interest) in std::mem::take(interests) {
                interest.turn += offset;
                interests.insert((fd, file + offset), interest);
            }
        }
        _ => {}
    }
    kind
}
