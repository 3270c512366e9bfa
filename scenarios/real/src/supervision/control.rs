//! Sends signals to a child process, and reads its status.

use super::clocks::Epoch;
use locklab_contract::time::Time;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use std::io;
use std::time::Duration;

/// The time that a signal may take to do its work.
const PATIENCE: Duration = Duration::from_secs(10);

/// A process that this one started: what it is told by signals, and what became of it.
#[derive(Debug)]
pub struct ProcessControl {
    pid: Pid,
    /// True if signals are for all processes that it started, too.
    with_descendants: bool,
    /// True if it stood still when it was last looked at.
    stands: bool,
    /// The way in which it ended, once that is known.
    ended: Option<WaitStatus>,
}

/// The end of a process that its host did not kill.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// Something else killed it, by this signal.
    Killed(Signal),
    /// It ended by itself, in this way.
    ByItself(String),
}

impl ProcessControl {
    /// The control of a process by itself.
    pub fn of_one(id: u32) -> io::Result<Self> {
        Self::new(id, false)
    }

    /// The control of a process with all that it starts: a server may be many processes, and a command
    /// may be a script that starts the program.
    pub(crate) fn of_all(id: u32) -> io::Result<Self> {
        Self::new(id, true)
    }

    fn new(id: u32, with_descendants: bool) -> io::Result<Self> {
        let pid = Pid::from_raw(i32::try_from(id).map_err(io::Error::other)?);
        Ok(Self { pid, with_descendants, stands: false, ended: None })
    }

    /// Its number.
    pub(crate) fn id(&self) -> i32 {
        self.pid.as_raw()
    }

    /// Stops it, and returns when it stands still; false if it is dead.
    pub fn stop(&mut self) -> bool {
        self.stands() || (self.signal(Signal::SIGSTOP) && self.becomes(PATIENCE, |it| it.stands))
    }

    /// Lets it go on.
    pub fn go_on(&mut self) {
        self.signal(Signal::SIGCONT);
    }

    /// Returns true if it stands still, whoever stopped it.
    pub fn stands(&mut self) -> bool {
        while self.look() {}
        self.stands && self.ended.is_none()
    }

    /// Returns true if it is dead.
    pub(crate) fn is_over(&mut self) -> bool {
        while self.look() {}
        self.ended.is_some()
    }

    /// Kills it, and returns when it is dead.
    pub fn kill(&mut self) {
        if self.signal(Signal::SIGKILL) {
            self.becomes(PATIENCE, |it| it.ended.is_some());
        }
    }

    /// Asks it to end, and kills it if it has not after a while.
    pub(crate) fn end_within(&mut self, signal: Signal, patience: Duration) {
        self.signal(Signal::SIGCONT);
        // Its other processes are its own business: it tells them, or they notice.
        if self.ended.is_none() && kill(self.pid, signal).is_ok() {
            self.becomes(patience, |it| it.ended.is_some());
        }
        self.kill();
    }

    fn signal(&mut self, signal: Signal) -> bool {
        // A process that has not been waited for keeps its number.
        if self.ended.is_some() {
            return false;
        }
        let others = if self.with_descendants { descendants(self.pid) } else { Vec::new() };
        let done = kill(self.pid, signal).is_ok();
        for other in others {
            let _dead = kill(other, signal);
        }
        done
    }

    /// Waits until something is so; returns false if it is dead or takes too long.
    fn becomes(&mut self, patience: Duration, is_so: impl Fn(&Self) -> bool) -> bool {
        let begun = Epoch::now();
        loop {
            while self.look() {}
            if is_so(self) {
                return true;
            }
            if self.ended.is_some() || begun.time() >= Time::ZERO + patience {
                return false;
            }
            std::thread::sleep(Duration::from_micros(200));
        }
    }

    /// Takes note of the next change of its state; returns false if there is none.
    fn look(&mut self) -> bool {
        if self.ended.is_some() {
            return false;
        }
        let flags = WaitPidFlag::WUNTRACED | WaitPidFlag::WCONTINUED | WaitPidFlag::WNOHANG;
        match waitpid(self.pid, Some(flags)).unwrap_or(WaitStatus::Exited(self.pid, -1)) {
            WaitStatus::StillAlive => return false,
            WaitStatus::Stopped(..) => self.stands = true,
            WaitStatus::Continued(_) => self.stands = false,
            status => self.ended = Some(status),
        }
        true
    }

    /// The way in which it ended, once it has said its last word.
    pub fn end(&mut self) -> End {
        self.becomes(PATIENCE, |it| it.ended.is_some());
        match self.ended {
            Some(WaitStatus::Exited(_, code)) => {
                End::ByItself(format!("it exited with code {code}"))
            }
            Some(WaitStatus::Signaled(_, signal, _)) if is_own_fault(signal) => {
                End::ByItself(format!("it was terminated by {signal}"))
            }
            Some(WaitStatus::Signaled(_, signal, _)) => End::Killed(signal),
            _ => End::ByItself("it closed its output".to_owned()),
        }
    }
}

/// Returns true if a process gets a signal for what it did, and not from somebody else.
fn is_own_fault(signal: Signal) -> bool {
    use Signal::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
    [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP].contains(&signal)
}

/// All processes that a process started, and those that they did, whatever group they are in.
fn descendants(of: Pid) -> Vec<Pid> {
    let mut found = vec![of];
    let mut next = 0;
    while let Some(one) = found.get(next).copied() {
        next += 1;
        // Each thread has the children that it started.
        let Ok(threads) = std::fs::read_dir(format!("/proc/{one}/task")) else { continue };
        for thread in threads.flatten() {
            let children = std::fs::read_to_string(thread.path().join("children"));
            let children = children.unwrap_or_default();
            found.extend(
                children.split_whitespace().filter_map(|id| id.parse().ok()).map(Pid::from_raw),
            );
        }
    }
    found.split_off(1)
}

/// Ends processes that this one did not start, with all that they started: first in an orderly way, for some
/// leave things behind otherwise.
pub(crate) fn end_all(processes: &[i32]) {
    let all: Vec<Pid> = processes.iter().copied().map(Pid::from_raw).collect();
    let others: Vec<Pid> = all.iter().flat_map(|one| descendants(*one)).collect();
    for (signal, patience) in
        [(Signal::SIGTERM, Duration::from_secs(1)), (Signal::SIGKILL, Duration::ZERO)]
    {
        for process in all.iter().chain(&others) {
            let _dead = kill(*process, Signal::SIGCONT).and_then(|()| kill(*process, signal));
        }
        let begun = Epoch::now();
        let lives = |process: &Pid| kill(*process, None).is_ok();
        while all.iter().any(lives) && begun.time() < Time::ZERO + patience {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Kills every process that this one or its children started, but for one.
pub(crate) fn end_orphans(but_for: u32) {
    let left = descendants(Pid::this());
    for process in left.into_iter().filter(|one| u32::try_from(one.as_raw()) != Ok(but_for)) {
        let _dead = kill(process, Signal::SIGKILL);
    }
}

impl Drop for ProcessControl {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Raises the limit on open files, because each connection is one.
pub fn open_many_files() {
    const MAX_FILES: u64 = 1 << 16;
    if let Ok((current, max)) = getrlimit(Resource::RLIMIT_NOFILE)
        && current < max.min(MAX_FILES)
    {
        // With a lower limit, the oldest connections are closed sooner.
        let _unchanged = setrlimit(Resource::RLIMIT_NOFILE, max.min(MAX_FILES), max);
    }
}
