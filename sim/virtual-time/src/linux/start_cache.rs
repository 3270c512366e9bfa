//! Pays for the start of a command once, however many forks of a snapshot repeat it.
//!
//! The command first runs in [isolation](super::isolated), until it is about to use the network or a
//! file that can change. By then it has usually loaded its runtime and its libraries. It is frozen
//! there, and the world gets a fork of it. Everything that it can have seen is part of its key in the
//! cache, so a run is the same whether or not the cache has the command.

use super::abi::{MAX_THREADS, WAKE};
use super::children::Children;
use super::frozen::FrozenProcess;
use super::kernel::{Kernel, Task};
use super::launch::working_directory;
use super::overlay::Layer;
use super::timer::SECOND;
use super::world::World;
use crate::{Command, Error, NodeId, ProcessId, Time};
use locklab_contract::contract::Clock;
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::rc::Rc;

/// The limits of a cache: its commands, their threads, and the bytes of their own memory.
const MAX_STARTS: usize = 64;
const MAX_SLOTS: usize = 384;
const MAX_MEMORY: u64 = 512 << 20;

/// A world with more threads may lack the slots for an isolated command.
const MAX_WORLD_THREADS: usize = 256;

/// What an isolated command can observe.
#[derive(PartialEq, Debug)]
struct Key {
    node: NodeId,
    time: Time,
    pid_base: u32,
    /// The readings of both clocks, now and a second later.
    clocks: [[u64; 2]; 2],
    /// The node's own paths, and whether each exists. Directory listings show that.
    owned: Vec<(PathBuf, bool)>,
    special_names: Vec<u64>,
    command: String,
    logs_calls: bool,
}

#[derive(Debug)]
struct Start {
    key: Key,
    kernel: Kernel,
    processes: Vec<FrozenProcess>,
    memory: u64,
    _children: Children,
}

#[derive(Debug)]
pub(super) struct StartCache {
    starts: Vec<Start>,
    /// The slots of the snapshot's own threads.
    reserved_slots: BTreeSet<u64>,
    /// Runs repeat their starts in cycles, on which evicting the oldest would never hit.
    eviction: SimRng,
}

fn slots(kernel: &Kernel) -> impl Iterator<Item = u64> {
    kernel.threads.values().map(|thread| thread.slot)
}

/// The resident memory of a kernel's processes that no file backs.
fn memory(kernel: &Kernel) -> u64 {
    let pages = |pid| {
        let text = std::fs::read_to_string(format!("/proc/{pid}/statm")).ok()?;
        let mut numbers = text.split(' ').skip(1).map(|it| it.parse::<u64>().ok());
        Some(numbers.next()??.saturating_sub(numbers.next()??))
    };
    kernel.processes.values().filter_map(|it| pages(it.real_pid)).sum::<u64>() * 4096
}

impl StartCache {
    pub(super) fn beside(snapshot: &Kernel) -> Self {
        let eviction = SimRng::new(0, &"eviction");
        Self { starts: Vec::new(), reserved_slots: slots(snapshot).collect(), eviction }
    }

    /// Removes a start from the cache, unless the world has given its slots to other threads.
    fn take(&mut self, key: &Key, world: &Kernel) -> Option<Start> {
        let start = self.starts.swap_remove(self.starts.iter().position(|it| it.key == *key)?);
        let used = BTreeSet::from_iter(slots(world));
        let is_free = slots(&start.kernel).all(|slot| !used.contains(&slot));
        is_free.then_some(start)
    }

    fn slots(&self) -> impl Iterator<Item = u64> {
        self.starts.iter().flat_map(|start| slots(&start.kernel))
    }

    fn make_room(&mut self) {
        while self.starts.len() >= MAX_STARTS
            || self.slots().count() > MAX_SLOTS
            || self.starts.iter().map(|it| it.memory).sum::<u64>() > MAX_MEMORY
        {
            self.starts.swap_remove(self.eviction.below(self.starts.len() as u64) as usize);
        }
    }
}

impl World {
    /// Like [`spawn`](Self::spawn) with a closed stdin. It is much cheaper if another fork of the
    /// same snapshot has started this command on this node at exactly this time.
    ///
    /// The command sees current clocks and files, and has its own process ids and random numbers.
    /// Those that it draws while it loads depend on the time, and not on the seed of the fork.
    ///
    /// # Errors
    ///
    /// As for [`spawn`](Self::spawn) and [`run_until`](Self::run_until).
    pub fn spawn_cached(&mut self, node: NodeId, command: &Command) -> Result<ProcessId, Error> {
        self.check_not_failed()?;
        let kernel = &mut self.kernel;
        let directory = kernel.overlay.locate(node, working_directory(command).to_owned());
        let is_possible = directory.layer == Layer::Base
            && !kernel.nodes[node.0].paused
            && kernel.threads.len() <= MAX_WORLD_THREADS;
        let Some(cache) = self.start_cache.clone().filter(|_| is_possible) else {
            return self.spawn_without_input(node, command);
        };
        let Some(pid_base) = kernel.nodes[node.0].machine.next_pid_range(kernel.now) else {
            return self.spawn_without_input(node, command);
        };
        kernel.power_on(node);
        let (mut isolated, mut cache) = (kernel.isolated(node, pid_base), cache.borrow_mut());
        let key = self.key(&isolated, node, pid_base, command);
        let start = match cache.take(&key, &self.kernel) {
            Some(start) => start,
            None => {
                cache.make_room();
                let reserved = cache.reserved_slots.iter().copied().chain(cache.slots());
                if let Some(isolation) = &mut isolated.isolation {
                    isolation.reserved_slots.extend(reserved.chain(slots(&self.kernel)));
                }
                self.start_isolated(isolated, key, command)?
            }
        };
        let process = self.kernel.adopt(node, &start.kernel);
        let channel = &self.launcher.channel;
        slots(&start.kernel).for_each(|slot| channel.set(WAKE + MAX_THREADS + slot, 0));
        self.thaw(&start.kernel, &start.processes).inspect_err(|_| self.has_failed = true)?;
        cache.starts.push(start);
        Ok(process)
    }

    fn spawn_without_input(&mut self, node: NodeId, command: &Command) -> Result<ProcessId, Error> {
        self.spawn(node, command).inspect(|process| self.close_stdin(*process))
    }

    fn key(&self, isolated: &Kernel, node: NodeId, pid_base: u32, command: &Command) -> Key {
        let (time, overlay) = (isolated.now, &isolated.overlay);
        let readings = |clock| {
            [time.0, time.0 + SECOND].map(|at| isolated.read_clock_at(node, clock, Time(at)))
        };
        let exists = |path: &PathBuf| self.node_path(node, path).symlink_metadata().is_ok();
        Key {
            node,
            time,
            pid_base,
            clocks: [Clock::Monotonic, Clock::Wall].map(readings),
            owned: overlay.owned_by(node).map(|path| (path.clone(), exists(path))).collect(),
            special_names: overlay.special_names.to_vec(),
            command: format!("{command:?}"),
            logs_calls: isolated.config.log_calls,
        }
    }

    fn start_isolated(
        &mut self,
        kernel: Kernel,
        key: Key,
        command: &Command,
    ) -> Result<Start, Error> {
        kernel.overlay.publish(&self.launcher.channel);
        let mut world = Self {
            kernel,
            children: Children::default(),
            directory: Rc::clone(&self.directory),
            launcher: Rc::clone(&self.launcher),
            pin: self.pin.clone(),
            first_slot: 0,
            has_failed: false,
            deferred_error: None,
            limits: Default::default(),
            start_cache: None,
        };
        let processes = world.run_alone(key.node, command).and_then(|()| world.freeze());
        self.kernel.overlay.publish(&self.launcher.channel);
        self.has_failed = world.has_failed;
        let (processes, memory) = (processes?, memory(&world.kernel));
        Ok(Start { key, kernel: world.kernel, processes, memory, _children: world.children })
    }

    /// The limit of a second ends a busy loop.
    fn run_alone(&mut self, node: NodeId, command: &Command) -> Result<(), Error> {
        let limit = Time(self.kernel.now.0 + SECOND);
        self.spawn_without_input(node, command)?;
        while self.kernel.can_continue_alone()
            && let Some(task) = self.kernel.next_task(limit)
        {
            if let Task::Run { tid, token } = task {
                self.run_thread(tid, token)?;
            }
        }
        Ok(())
    }
}
