//! The fork server: freezes a world and makes copies of it.
//!
//! Everything that guests wait on is emulated, so cloning the kernel copies it. What remains is
//! real: the directory is copied, each process forks and recreates its threads, and each copy
//! reopens its files and shared mappings in the new directory.

use super::abi::*;
use super::channel::SCRATCH_BYTES;
use super::children::Children;
use super::cpu::CpuPin;
use super::directory::Directory;
use super::image::Image;
use super::process::{Pid, Tid};
use super::scheduler::Turn;
use super::syscall::{Outcome, Stop, is_deleted};
use super::world::World;
use crate::{Config, Error, GUEST_ROOT, NodeId};
use libc::*;
use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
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

/// What a fork of a process would share with the original, and so must replace.
#[derive(Debug, Default)]
struct FrozenProcess {
    pid: Pid,
    /// The first of these does the forking.
    threads: Vec<Tid>,
    working_directory: PathBuf,
    files: Vec<OpenFile>,
    mappings: Vec<SharedMapping>,
}

#[derive(Debug)]
struct OpenFile {
    fd: u64,
    /// `None` if it is deleted.
    path: Option<PathBuf>,
    flags: c_int,
    closes_on_exec: bool,
    offset: u64,
}

#[derive(Debug)]
pub(super) struct SharedMapping {
    pub(super) address: u64,
    pub(super) length: u64,
    is_writable: bool,
    pub(super) path: PathBuf,
    pub(super) offset: u64,
    inode: u64,
}

/// The file that stands for each deleted one that is still mapped, by its former path and its inode.
type Substitutes = BTreeMap<(PathBuf, u64), PathBuf>;

impl World {
    /// Freezes the world, for example once its servers are ready, so that runs can start from this
    /// point without paying for the start of each program.
    ///
    /// Copies do not hold the file locks that guests hold now. Random generators that guests have
    /// already seeded continue in the same way in every copy. All disks are synced.
    ///
    /// # Errors
    ///
    /// If this world is itself a copy, or a guest shares memory that cannot be copied.
    pub fn snapshot(mut self) -> Result<Snapshot, Error> {
        self.check_not_failed()?;
        if self.first_slot != 0 {
            return Err(refusal("it is itself a fork"));
        }
        let (mut processes, mut substitutes) = (Vec::new(), Substitutes::new());
        for pid in self.kernel.find_processes(|_, process| process.exit_status.is_none()) {
            let threads = self.kernel.threads_of(pid);
            let mut frozen = FrozenProcess { pid, threads: threads.clone(), ..Default::default() };
            self.operate(threads[0], |turn| turn.inspect(&mut frozen, &mut substitutes))?;
            for tid in threads {
                self.operate(tid, |turn| {
                    Ok(turn.guest.order(ORDER_SAVE_THREAD, &[]).map(drop)?)
                })?;
            }
            processes.push(frozen);
        }
        self.kernel.nodes.iter_mut().for_each(|node| node.disk.unmount());
        let image = Image::of(&self.directory).map_err(Error::io("read the world's files"))?;
        self.pin = None;
        Ok(Snapshot { template: self, processes, image, latest: None })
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
        let cpu = pin.as_ref().map(|pin| pin.cpu);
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
        };
        world.kernel.configure(config);
        world.kernel.destroy_processes(|process| crashed.contains(&process.node));
        // Those real processes belong to the template.
        world.kernel.doomed.clear();
        for frozen in &self.processes {
            let leader = frozen.threads[0];
            if !world.kernel.threads.contains_key(&leader) {
                continue;
            }
            template.operate(leader, |turn| {
                let real_pid = turn.fork_for_real(&[0, 0, 1], Some(&mut world.children))?;
                world.kernel.process(frozen.pid).real_pid = real_pid;
                world.kernel.thread(leader).real_tid = real_pid.as_raw() as u64;
                Ok(())
            })?;
            world.operate(leader, |turn| {
                cpu.map_or(Ok(()), |cpu| turn.move_to(cpu))?;
                turn.restore(frozen)
            })?;
        }
        Ok(world)
    }
}

fn refusal(reason: impl Into<String>) -> Error {
    Error::Fork { reason: reason.into() }
}

impl Turn<'_> {
    /// Pins the thread, and so the threads that it starts, to a CPU. A refusal only costs speed.
    fn move_to(&mut self, cpu: usize) -> Outcome<()> {
        let mut mask = vec![0; cpu / 8 + 1];
        mask[cpu / 8] = 1 << (cpu % 8);
        let arguments = [0, mask.len() as u64, self.guest.scratch(&mask)];
        Ok(self.guest.execute(SYS_sched_setaffinity, &arguments).map(drop)?)
    }

    fn inspect(
        &mut self,
        frozen: &mut FrozenProcess,
        substitutes: &mut Substitutes,
    ) -> Outcome<()> {
        frozen.working_directory = self.working_directory()?;
        for mut mapping in self.shared_mappings()? {
            let is_own = mapping.path.starts_with(GUEST_ROOT);
            if is_own && is_deleted(&mapping.path) {
                mapping.path = self.substitute(&mapping, substitutes)?;
            }
            if is_own {
                frozen.mappings.push(mapping);
            } else if mapping.is_writable && mapping.address != SHARED_ADDRESS {
                let (guest, path) = (self.kernel.describe(self.pid), mapping.path.display());
                return Err(refusal(format!("{guest} has a writable mapping of {path}")).into());
            }
        }
        for fd in self.list_descriptors()? {
            let is_emulated = self.kernel.process(self.pid).fds.contains_key(&(fd as i32));
            if !is_emulated && !(SHARED_FD..=NULL_FD).contains(&fd) {
                frozen.files.extend(self.inspect_file(fd, substitutes)?);
            }
        }
        Ok(())
    }

    /// Copies the mapping of a deleted file, such as a semaphore's, into a file that has a name.
    fn substitute(&mut self, mapping: &SharedMapping, known: &mut Substitutes) -> Outcome<PathBuf> {
        let new = Path::new(GUEST_ROOT).join(format!(".shm/deleted-{}", known.len()));
        let path = known.entry((mapping.path.clone(), mapping.inode)).or_insert(new).clone();
        let file =
            File::options().create(true).append(true).open(self.directory.host_path(&path))?;
        file.set_permissions(Permissions::from_mode(0o666))?;
        // The kernel stops at the end of the file, where reading the memory would kill the guest.
        let fd = self.open_for_real(&path, O_WRONLY)?;
        let written =
            self.execute(SYS_pwrite64, &[fd, mapping.address, mapping.length, mapping.offset]);
        self.execute(SYS_close, &[fd]).and(written).map(|_| path)
    }

    /// The shared mappings of the process, with stored paths.
    pub(super) fn shared_mappings(&mut self) -> Outcome<Vec<SharedMapping>> {
        let (_, maps) = self.read_real_file("/proc/self/maps", SYS_read)?;
        let stored =
            |it: SharedMapping| SharedMapping { path: self.directory.guest_path(&it.path), ..it };
        let maps = String::from_utf8_lossy(&maps);
        Ok(maps.lines().filter_map(parse_shared_mapping).map(stored).collect())
    }

    fn inspect_file(&mut self, fd: u64, substitutes: &Substitutes) -> Outcome<Option<OpenFile>> {
        let path = self.read_link(Path::new(&format!("/proc/self/fd/{fd}")))?;
        if !path.is_absolute() || path.starts_with("/dev") || path.starts_with("/proc") {
            return Ok(None);
        }
        let substitute =
            substitutes.iter().find(|((former, _), _)| *former == path).map(|(_, new)| new);
        let flags = self.execute(SYS_fcntl, &[fd, F_GETFL as u64])? as c_int;
        if let Some(substitute) = substitute {
            // The file may be longer than its mappings.
            let copy = self.open_for_real(substitute, O_WRONLY)?;
            self.copy_file(fd, copy).and(self.execute(SYS_close, &[copy]))?;
        }
        Ok(Some(OpenFile {
            fd,
            path: substitute.cloned().or(Some(path).filter(|path| !is_deleted(path))),
            flags: if substitute.is_some() { flags & !O_TMPFILE } else { flags },
            closes_on_exec: self.execute(SYS_fcntl, &[fd, F_GETFD as u64])? != 0,
            offset: self.guest.execute(SYS_lseek, &[fd, 0, SEEK_CUR as u64])?.max(0) as u64,
        }))
    }

    fn list_descriptors(&mut self) -> Outcome<Vec<u64>> {
        const LENGTH_AT: usize = 16;
        const NAME_AT: usize = 19;
        let (own, entries) = self.read_real_file("/proc/self/fd", SYS_getdents64)?;
        let (mut rest, mut fds) = (entries.as_slice(), Vec::new());
        while let Some(&[low, high]) = rest.get(LENGTH_AT..LENGTH_AT + 2)
            && let Some(name) = rest.get(NAME_AT..u16::from_le_bytes([low, high]).into())
        {
            let digits = name.split(|&byte| byte == 0).next().unwrap_or_default();
            fds.extend(String::from_utf8_lossy(digits).parse().ok().filter(|&fd: &u64| fd != own));
            rest = &rest[NAME_AT + name.len()..];
        }
        Ok(fds)
    }

    /// Has the guest read a whole file with `call`, since the host may lack the permission. Returns
    /// the descriptor that it used, and the bytes.
    fn read_real_file(&mut self, path: &str, call: c_long) -> Outcome<(u64, Vec<u8>)> {
        let (fd, mut bytes) = (self.open_for_real(Path::new(path), O_RDONLY)?, Vec::new());
        loop {
            match self.execute(call, &[fd, self.guest.scratch(&[]), SCRATCH_BYTES as u64])? {
                0 => return self.execute(SYS_close, &[fd]).map(|_| (fd, bytes)),
                length => bytes.extend(self.guest.read_scratch(length as usize)),
            }
        }
    }

    fn restore(&mut self, frozen: &FrozenProcess) -> Outcome<()> {
        for &tid in &frozen.threads[1..] {
            let real_tid =
                self.guest.order(ORDER_RESTORE_THREAD, &[self.kernel.thread(tid).slot])?;
            self.kernel.thread(tid).real_tid = Stop::check(real_tid)? as u64;
        }
        self.execute(SYS_chdir, &[self.scratch_path(&frozen.working_directory)])?;
        frozen.files.iter().try_for_each(|file| self.reopen(file))?;
        for mapping in &frozen.mappings {
            let (access, protection) =
                if mapping.is_writable { (O_RDWR, PROT_WRITE) } else { (O_RDONLY, 0) };
            let fd = self.open_for_real(&mapping.path, access)?;
            let (protection, flags) =
                ((PROT_READ | protection) as u64, (MAP_SHARED | MAP_FIXED) as u64);
            let SharedMapping { address, length, offset, .. } = *mapping;
            self.execute(SYS_mmap, &[address, length, protection, flags, fd, offset])?;
            self.execute(SYS_close, &[fd])?;
            if mapping.is_writable {
                self.follow_mapping(&mapping.path);
            }
        }
        Ok(())
    }

    fn copy_file(&mut self, from: u64, to: u64) -> Outcome<()> {
        // The guest's own descriptor may be only for writing.
        let original = self.open_for_real(Path::new(&format!("/proc/self/fd/{from}")), O_RDONLY)?;
        while self.execute(SYS_sendfile, &[to, original, 0, 1 << 30])? > 0 {}
        self.execute(SYS_close, &[original]).map(drop)
    }

    fn reopen(&mut self, file: &OpenFile) -> Outcome<()> {
        let new = match &file.path {
            Some(path) => self.open_for_real(path, file.flags)?,
            None => {
                let copy =
                    self.open_for_real(&Path::new(GUEST_ROOT).join("tmp"), O_TMPFILE | O_RDWR)?;
                self.copy_file(file.fd, copy)?;
                self.execute(SYS_fcntl, &[copy, F_SETFL as u64, (file.flags & O_APPEND) as u64])?;
                copy
            }
        };
        self.guest.execute(SYS_lseek, &[new, file.offset, SEEK_SET as u64])?;
        let flags = if file.closes_on_exec { O_CLOEXEC } else { 0 };
        self.execute(SYS_dup3, &[new, file.fd, flags as u64])?;
        self.execute(SYS_close, &[new]).map(drop)
    }
}

/// Parses a line of `/proc/self/maps` if it describes a shared mapping.
fn parse_shared_mapping(line: &str) -> Option<SharedMapping> {
    let hex = |text| u64::from_str_radix(text, 16).ok();
    let [range, mode, offset, _, inode, path] = line.splitn(6, ' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let (start, end) = range.split_once('-').filter(|_| mode.ends_with('s'))?;
    Some(SharedMapping {
        address: hex(start)?,
        length: hex(end)?.checked_sub(hex(start)?)?,
        is_writable: mode.contains('w'),
        path: path.trim_start().into(),
        offset: hex(offset)?,
        inode: inode.parse().ok()?,
    })
}
