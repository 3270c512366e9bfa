//! The fork server: freezes a world and makes copies of it.
//!
//! Everything that guests wait on is emulated, so cloning the kernel copies it. What remains is
//! real: the directory is copied, each process forks and recreates its threads, and each copy
//! reopens its files and shared mappings in the new directory.

use super::abi::*;
use super::channel::{Guest, Lost};
use super::children::Children;
use super::cpu::CpuPin;
use super::directory::Directory;
use super::frozen::{FrozenProcess, Substitutes, refusal};
use super::image::Image;
use super::kernel::Kernel;
use super::process::Tid;
use super::scheduler::Turn;
use super::start_cache::StartCache;
use super::syscall::{Outcome, Stop};
use super::world::World;
use crate::{Config, Error, NodeId};
use std::rc::Rc;

/// A frozen world, from which any number of runs can start, one at a time.
#[derive(Debug)]
pub struct Snapshot {
    template: World,
    processes: Vec<FrozenProcess>,
    image: Image,
    /// The directory of the latest fork, whose unchanged files the next one takes over.
    latest: Option<Rc<Directory>>,
}

impl World {
    /// Freezes the world, for example once its servers are ready, so that runs can start from this
    /// point without paying for the start of each program.
    ///
    /// Random generators that guests have already seeded continue in the same way in every copy. All
    /// disks are synced.
    ///
    /// # Errors
    ///
    /// If this world is itself a copy, or a guest shares memory that cannot be copied.
    pub fn snapshot(mut self) -> Result<Snapshot, Error> {
        self.check_not_failed()?;
        if self.first_slot != 0 {
            return Err(refusal("it is itself a fork"));
        }
        let processes = self.freeze()?;
        self.kernel.nodes.iter_mut().for_each(|node| node.disk.unmount());
        let image = Image::of(&self.directory).map_err(Error::io("read the world's files"))?;
        self.pin = None;
        self.start_cache = Some(Rc::new(StartCache::beside(&self.kernel).into()));
        Ok(Snapshot { template: self, processes, image, latest: None })
    }

    /// Turns the real processes into templates, which only fork.
    pub(super) fn freeze(&mut self) -> Result<Vec<FrozenProcess>, Error> {
        let (mut processes, mut substitutes) = (Vec::new(), Substitutes::new());
        for pid in self.kernel.find_processes(|_, process| process.exit_status.is_none()) {
            let threads = self.kernel.threads_of(pid);
            let mut frozen = FrozenProcess::new(pid, threads.clone());
            self.operate(threads[0], |turn| turn.inspect(&mut frozen, &mut substitutes))?;
            for tid in threads {
                self.operate(tid, |turn| {
                    Ok(turn.guest.order(ORDER_SAVE_THREAD, &[]).map(drop)?)
                })?;
            }
            processes.push(frozen);
        }
        Ok(processes)
    }

    /// Forks those templates of `source` that this world's kernel has a process for.
    pub(super) fn thaw(&mut self, source: &Kernel, all: &[FrozenProcess]) -> Result<(), Error> {
        let cpu = self.pin.as_ref().map(|pin| pin.cpu);
        for frozen in all {
            let leader = frozen.threads[0];
            if !self.kernel.threads.contains_key(&leader) {
                continue;
            }
            let mut template = Guest {
                channel: &self.launcher.channel,
                children: &mut Children::default(),
                spin_timeout: source.config.spin_timeout,
                real_pid: source.processes[&frozen.pid].real_pid,
                slot: source.threads[&leader].slot,
                running: None,
                writes: Vec::new(),
            };
            let forked = template.order(ORDER_FORK, &[0, 0, 1]);
            let real_pid = nix::unistd::Pid::from_raw(forked.unwrap_or_default() as i32);
            if !self.children.adopt(real_pid) {
                let guest = source.describe(frozen.pid);
                return Err(match forked {
                    Err(Lost::Interrupted) => Error::Interrupted,
                    Err(_) => refusal(format!("{guest} has died")),
                    Ok(result) => {
                        let error = std::io::Error::from_raw_os_error(-result as i32);
                        refusal(format!("{guest} cannot be copied: {error}"))
                    }
                });
            }
            self.kernel.process(frozen.pid).real_pid = real_pid;
            self.kernel.thread(leader).real_tid = real_pid.as_raw() as u64;
            self.operate(leader, |turn| {
                cpu.map_or(Ok(()), |cpu| turn.move_to(cpu))?;
                turn.restore(frozen)
            })?;
        }
        Ok(())
    }

    /// Gives orders to a thread without changing the state of its current call.
    fn operate(
        &mut self,
        tid: Tid,
        action: impl FnOnce(&mut Turn<'_>) -> Outcome<()>,
    ) -> Result<(), Error> {
        let guest = self.kernel.describe(self.kernel.threads[&tid].pid);
        self.take_turn(tid, |turn| {
            let outputs = std::mem::take(&mut turn.guest.writes);
            let outcome = action(turn);
            turn.guest.writes = outputs;
            outcome.map_err(|stop| match stop {
                Stop::Errno(errno) => {
                    let error = std::io::Error::from_raw_os_error(errno);
                    refusal(format!("{guest} cannot be copied: {error}")).into()
                }
                other => other,
            })
        })?;
        let is_alive = self.kernel.threads.contains_key(&tid);
        if is_alive { Ok(()) } else { Err(refusal(format!("{guest} has died"))) }
    }
}

impl Snapshot {
    /// Returns a copy of the frozen world, with random streams from the new seed. Its ids, time and
    /// trace hash continue from those of the original.
    ///
    /// # Errors
    ///
    /// If the previous copy has not been dropped, or the system refuses a file or a process.
    pub fn fork(&mut self, config: Config) -> Result<World, Error> {
        self.fork_without(config, &[])
    }

    /// Like [`fork`](Self::fork), but these nodes have [crashed](World::crash) in the copy. Their
    /// processes cost nothing, so one snapshot can serve runs of different sizes.
    ///
    /// # Errors
    ///
    /// As for [`fork`](Self::fork).
    pub fn fork_without(&mut self, config: Config, crashed: &[NodeId]) -> Result<World, Error> {
        let template = &mut self.template;
        template.check_not_failed()?;
        if Rc::strong_count(&template.launcher) > 1 {
            return Err(refusal("the previous fork is still running; drop it first"));
        }
        let pin = CpuPin::acquire();
        let copied = self.image.copy(self.latest.take().as_deref());
        let directory = Rc::new(copied.map_err(Error::io("copy the world's files"))?);
        self.latest = Some(Rc::clone(&directory));
        template.launcher.use_directory(&directory).map_err(Error::io("use the copied files"))?;
        // The previous copy may have been killed in the middle of a turn.
        let channel = &template.launcher.channel;
        let stale = (WAKE + MAX_THREADS..AWAITED_FUTEXES).chain([NATIVE_CALLS, CLOCK_READS]);
        stale.for_each(|index| channel.set(index, 0));
        template.kernel.overlay.publish(channel);

        let mut world = World {
            kernel: template.kernel.clone(),
            children: Children::default(),
            directory,
            launcher: Rc::clone(&template.launcher),
            pin,
            first_slot: MAX_THREADS,
            has_failed: false,
            limits: super::limits::Limits::default(),
            deferred_error: None,
            start_cache: template.start_cache.clone(),
        };
        world.kernel.configure(config);
        world.kernel.destroy_processes(|process| crashed.contains(&process.node));
        // Those real processes belong to the template.
        world.kernel.doomed.clear();
        let thawed = world.thaw(&template.kernel, &self.processes);
        template.has_failed = thawed.is_err();
        thawed.map(|()| world)
    }
}
