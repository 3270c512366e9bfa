//! The public interface of a running world.

use super::abi::FRESH_SINCE;
use super::channel::Guest;
use super::children::Children;
use super::cpu::CpuPin;
use super::directory::Directory;
use super::file::FileKind;
use super::kernel::{Kernel, Task};
use super::launch::{Launcher, find_program, working_directory};
use super::limits::Limits;
use super::process::{INIT, Process, Spawned, Thread, ThreadState, Tid};
use super::scheduler::Turn;
use super::start_cache::StartCache;
use super::syscall::Outcome;
use crate::{Call, Clocks, Command, Config, Error, Event, Network, NodeId, ProcessId, Time};
use locklab_contract::contract::Clock;
use locklab_contract::time::nanos;
use locklab_sim::rng::SimRng;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// Nodes with real processes, which run deterministically in virtual time.
///
/// A world stays on the thread that created it, and its guests die with that thread. Worlds on
/// different threads run in parallel. Dropping a world kills its guests and removes its directory.
///
/// Methods panic if they are given an id from another world.
#[derive(Debug)]
pub struct World {
    pub(super) kernel: Kernel,
    // Fields drop in order: the processes end before their directory is removed.
    pub(super) children: Children,
    pub(super) directory: Rc<Directory>,
    pub(super) launcher: Rc<Launcher>,
    /// `None` while it is frozen, or if the system does not allow pinning.
    pub(super) pin: Option<Rc<CpuPin>>,
    /// Where its threads begin in `WAKE`.
    pub(super) first_slot: u64,
    /// Set after an error, when a guest may still have the turn.
    pub(super) has_failed: bool,
    /// The error of a method that cannot return one. The next `run_until` does.
    pub(super) deferred_error: Option<Error>,
    pub(super) limits: Limits,
    /// That of its snapshot, if it is a fork.
    pub(super) start_cache: Option<Rc<RefCell<StartCache>>>,
}

impl World {
    /// Creates a world without nodes.
    ///
    /// # Errors
    ///
    /// If [`probe`](crate::probe) fails, or the temporary directory is not writable.
    pub fn new(config: Config) -> Result<Self, Error> {
        super::probe()?;
        let launcher = Launcher::new().map_err(Error::io("create shared memory"))?;
        let create = || {
            let directory = Directory::new()?;
            launcher.use_directory(&directory)?;
            launcher.channel.set(FRESH_SINCE, directory.created());
            std::io::Result::Ok(directory)
        };
        let action = format!("create a directory in {}", std::env::temp_dir().display());
        let kernel = Kernel::new(config);
        kernel.overlay.publish(&launcher.channel);
        Ok(Self {
            kernel,
            children: Children::default(),
            directory: Rc::new(create().map_err(Error::io(action))?),
            pin: CpuPin::acquire(),
            launcher: Rc::new(launcher),
            first_slot: 0,
            has_failed: false,
            limits: Limits::default(),
            deferred_error: None,
            start_cache: None,
        })
    }

    /// The true virtual time, which faults of the nodes' clocks do not affect.
    pub fn now(&self) -> Time {
        self.kernel.now
    }

    /// Adds a machine whose host name is `name`. The seed and the name decide its uptime, the small
    /// error of its wall clock, its ids and its random streams. With an even seed, process ids
    /// collide between nodes. It has [its own files](Self::node_path).
    ///
    /// It has its own [address](NodeId::address), to which `name` resolves, and its own ports. A
    /// connection to a loopback port on which the node has never listened goes to the node that
    /// last did. No real port is opened.
    pub fn add_node(&mut self, name: &str) -> NodeId {
        let node = self.kernel.add_node(name);
        self.add_name(node, &self.kernel.nodes[node.0].machine.host_name.clone());
        node
    }

    /// Sets what errors call a node. It has no effect on the run.
    pub fn set_label(&mut self, node: NodeId, label: &str) {
        self.kernel.nodes[node.0].machine.label = label.to_owned();
    }

    /// Starts a command, which runs during the following calls of [`run_until`](Self::run_until).
    /// This also turns on a node that was powered off, with a new uptime and boot id.
    ///
    /// # Errors
    ///
    /// If the program or its working directory does not exist, or the system refuses a process.
    pub fn spawn(&mut self, node: NodeId, command: &Command) -> Result<ProcessId, Error> {
        self.spawn_with_files(node, node, command)
    }

    /// Like [`spawn`](Self::spawn), but the command sees the files of `file_node`.
    ///
    /// # Errors
    ///
    /// As for [`spawn`](Self::spawn).
    pub fn spawn_with_files(
        &mut self,
        node: NodeId,
        file_node: NodeId,
        command: &Command,
    ) -> Result<ProcessId, Error> {
        self.check_not_failed()?;
        let failed = |reason: String| Error::Spawn {
            program: command.program.display().to_string(),
            node: self.kernel.nodes[node.0].name.clone(),
            reason,
        };
        let program =
            find_program(command, |path| self.node_path(file_node, self.resolve(file_node, path)))
                .map_err(|why| failed(why.to_string()))?;
        let slot = self.kernel.free_slot().ok_or_else(|| failed("too many threads".to_owned()))?;
        let directory = self.node_path(file_node, working_directory(command));
        let ignores_permissions = self.kernel.overlay.without_permissions.contains(&node);
        let launched = self.launcher.launch(
            &program,
            command,
            &directory,
            self.first_slot + slot,
            ignores_permissions,
        );
        let real_pid = launched.map_err(|error| failed(error.to_string()))?;
        self.children.adopt(real_pid);

        let kernel = &mut self.kernel;
        let (id, pid) = (ProcessId(kernel.commands.len() as u32), kernel.next_pid(node));
        let stdin = kernel.create_pipe(node);
        let streams = [
            FileKind::Stream { input: Some(stdin), output: None, is_socket: false },
            FileKind::Output { command: id, is_stderr: false },
            FileKind::Output { command: id, is_stderr: true },
        ];
        let fds: BTreeMap<_, _> =
            (0..).zip(streams.map(|it| kernel.create_file(node, it))).collect();
        kernel.commands.push(Spawned {
            pid,
            stdin: Some(stdin),
            output_bytes: 0,
            needs_handler: 0,
            is_shell_line: command.args.first().is_some_and(|it| it == "-c"),
            missing: Vec::new(),
        });
        kernel.power_on(node);
        let process = Process::spawned(pid, real_pid, node, id, program, fds);
        let started = kernel.read_clock(node, Clock::Monotonic);
        kernel.processes.insert(pid, Process { file_node, started, ..process });
        let thread = Thread::new(pid, node, real_pid.as_raw() as u64, slot);
        kernel.threads.insert(pid, Thread { state: ThreadState::New, ..thread });
        kernel.wake(pid);
        self.take_turn(pid, |turn| {
            turn.guest.await_turn()?;
            turn.receive()
        })?;
        Ok(id)
    }

    /// Appends to a command's stdin, without a limit. Does nothing once stdin is closed.
    pub fn write_stdin(&mut self, process: ProcessId, bytes: &[u8]) {
        if let Some(pipe) = self.kernel.commands[process.0 as usize].stdin {
            self.kernel.change_pipe(pipe, |pipe| pipe.bytes.extend(bytes));
        }
    }

    /// Closes a command's stdin.
    pub fn close_stdin(&mut self, process: ProcessId) {
        if let Some(pipe) = self.kernel.commands[process.0 as usize].stdin.take() {
            self.kernel.change_pipe(pipe, |pipe| pipe.has_writer = false);
        }
    }

    /// Sends a signal to a command's first process. To stop it, use [`pause`](Self::pause).
    ///
    /// # Panics
    ///
    /// If `signal` is not from 1 to 64.
    pub fn signal(&mut self, process: ProcessId, signal: i32) {
        assert!((1..=64).contains(&signal), "{signal} is not a signal");
        self.kernel.signal_process(self.kernel.commands[process.0 as usize].pid, signal, INIT);
        self.kill_doomed();
    }

    /// Kills a command and its descendants. There is no [`Event::Exited`].
    pub fn kill(&mut self, process: ProcessId) {
        self.close_stdin(process);
        self.kernel.destroy_processes(|it| it.command == process);
        self.kill_doomed();
    }

    /// Runs until the next event, or returns `None` at `limit`.
    ///
    /// The guest that causes an event does not continue before the next call, so a fault that is
    /// injected in response takes effect at once.
    ///
    /// # Errors
    ///
    /// If a guest spins, floods its output or makes an unsupported call, or the run is
    /// interrupted. The world cannot continue after an error.
    pub fn run_until(
        &mut self,
        limit: Time,
        network: &mut dyn Network,
    ) -> Result<Option<Event>, Error> {
        self.check_not_failed()?;
        self.deferred_error.take().map_or(Ok(()), Err)?;
        self.publish_names()?;
        loop {
            self.check_limits()?;
            self.kernel.apply_tcp_effects(network);
            self.kernel.send_datagrams(network);
            if let Some(event) = self.kernel.events.pop_front() {
                return Ok(Some(event));
            }
            let Some(task) = self.kernel.next_task(limit) else { return Ok(None) };
            match task {
                Task::Run { tid, token } => self.run_thread(tid, token)?,
                Task::CheckTimers(node) => self.kernel.check_timers(node),
                Task::Arrive(segment) => self.kernel.tcp.arrive(segment, self.kernel.now),
                Task::TcpTimer(end) => self.kernel.tcp.on_timer(end, self.kernel.now),
                Task::Receive(datagram) => self.kernel.receive_datagram(datagram),
            }
        }
    }

    /// Stops all processes of a node, as `SIGSTOP` does. Its clocks keep running, and its TCP stack
    /// still accepts connections and acknowledges data.
    pub fn pause(&mut self, node: NodeId) {
        self.kernel.nodes[node.0].paused = true;
    }

    /// Ends a pause.
    pub fn resume(&mut self, node: NodeId) {
        if std::mem::take(&mut self.kernel.nodes[node.0].paused) {
            self.kernel.wake_all(node, |_| true);
        }
    }

    /// Kills all processes of a node and ends its pause. Peers get FIN or RST. There is no
    /// [`Event::Exited`]. To restart a process, spawn it again.
    pub fn crash(&mut self, node: NodeId) {
        self.kernel.destroy_processes(|process| process.node == node);
        self.kernel.nodes[node.0].paused = false;
        self.kill_doomed();
    }

    /// Like [`crash`](Self::crash), but peers are not told, and the node drops all packets until
    /// the next [`spawn`](Self::spawn) on it. Of what it has written since
    /// [`sync_disk`](Self::sync_disk) and not synced, it keeps nothing or, by the seed, a prefix.
    pub fn power_off(&mut self, node: NodeId) {
        self.kernel.tcp.power_off(node);
        self.crash(node);
        let (now, lost) = (self.kernel.now, &mut self.kernel.nodes[node.0]);
        let mut rng = SimRng::new(self.kernel.config.seed, &("power loss", &lost.name, now.0));
        let undone = lost.disk.lose_power(now, &mut rng);
        let undone = undone.and(self.kernel.overlay.forget_memory(&self.directory, node));
        self.deferred_error = undone.map_err(Error::io("drop unsynced writes")).err();
    }

    /// Changes a node's clocks. The closure also gets the current time. Timeouts follow the clocks.
    pub fn change_clocks(&mut self, node: NodeId, change: impl FnOnce(&mut Clocks, Time)) {
        change(&mut self.kernel.nodes[node.0].clocks, self.kernel.now);
        self.kernel.check_timers(node);
        self.kernel.wake_all(node, |thread| thread.request.deadline.is_some());
    }

    /// Moves the wall clock and the monotonic clock of every node ahead, as if all machines had been
    /// suspended together. Timeouts that have then passed expire. [`now`](Self::now) does not change.
    pub fn advance_clocks(&mut self, by: Duration) {
        for node in (0..self.kernel.nodes.len()).map(NodeId) {
            let machine = &mut self.kernel.nodes[node.0].machine;
            for offset in [&mut machine.monotonic_offset, &mut machine.wall_offset] {
                *offset = offset.saturating_add_unsigned(nanos(by));
            }
            self.change_clocks(node, |_, _| {});
        }
    }

    /// A hash of every system call so far: its time, thread and result, and the bytes that it sent.
    pub fn trace_hash(&self) -> u64 {
        self.kernel.recorder.hash()
    }

    /// Every system call so far, if [`Config::log_calls`] is set.
    pub fn calls(&self) -> &[Call] {
        &self.kernel.recorder.calls
    }

    /// The last few system calls, and files in `/proc` and `/sys`, that a command has asked for and
    /// that a world does not have. One of them may be why it has failed.
    pub fn missing_features(&self, process: ProcessId) -> &[String] {
        &self.kernel.commands[process.0 as usize].missing
    }

    /// The real id of the newest process that runs on a node, for a debugger.
    pub fn real_process(&self, node: NodeId) -> Option<u32> {
        let running =
            self.kernel.processes.values().filter(|it| it.node == node && it.exit_status.is_none());
        running.max_by_key(|it| it.started).map(|it| it.real_pid.as_raw() as u32)
    }

    /// How often the guests on a node have read a clock.
    pub fn clock_reads(&self, node: NodeId) -> u64 {
        self.kernel.nodes[node.0].clock_reads
    }

    /// How many turns threads have had, as a deterministic measure of work.
    pub fn steps(&self) -> u64 {
        self.kernel.steps
    }

    pub(super) fn check_not_failed(&self) -> Result<(), Error> {
        if self.has_failed { Err(Error::AlreadyFailed) } else { Ok(()) }
    }

    pub(super) fn run_thread(&mut self, tid: Tid, token: u64) -> Result<(), Error> {
        let thread = self.kernel.threads.get_mut(&tid);
        let Some(thread) = thread.filter(|thread| thread.token == token) else { return Ok(()) };
        thread.is_woken = false;
        let node = &mut self.kernel.nodes[thread.node.0];
        if node.paused {
            return Ok(());
        }
        node.disk.before_turn(self.kernel.now);
        self.take_turn(tid, |turn| turn.serve())
    }

    /// Gives `action` control of a thread.
    pub(super) fn take_turn(
        &mut self,
        tid: Tid,
        action: impl FnOnce(&mut Turn<'_>) -> Outcome<()>,
    ) -> Result<(), Error> {
        let thread = &self.kernel.threads[&tid];
        let guest = Guest {
            channel: &self.launcher.channel,
            children: &mut self.children,
            spin_timeout: self.kernel.config.spin_timeout,
            real_pid: self.kernel.processes[&thread.pid].real_pid,
            slot: self.first_slot + thread.slot,
            running: None,
            writes: Vec::new(),
        };
        let result = Turn::new(&mut self.kernel, &self.directory, guest, tid).run(action);
        self.has_failed |= result.is_err();
        self.kill_doomed();
        result
    }

    fn kill_doomed(&mut self) {
        for real_pid in std::mem::take(&mut self.kernel.doomed) {
            self.children.kill(real_pid);
        }
    }
}
