//! Runs one thread until it blocks, is preempted, or ends.

use super::abi::*;
use super::channel::{Guest, Lost};
use super::directory::Directory;
use super::kernel::Kernel;
use super::machine::pid_number;
use super::process::{Pid, Reply, Request, ThreadState, Tid};
use super::signal::Delivery;
use super::syscall::{Outcome, Stop};
use crate::{Error, Event, ExitStatus, NodeId, Time};
use locklab_contract::contract::Clock;
use nix::unistd::Pid as RealId;

/// How many emulated calls a thread may make in a row before it must yield.
const CALLS_PER_TURN: u32 = 100;

/// Each yield in a row takes this many nanoseconds longer than the last, up to the limit. So a busy
/// loop lets virtual time pass at little cost, while a short burst of work takes almost none.
const YIELD_STEP: u64 = 5_000;
const YIELD_LIMIT: u64 = 5_000_000;

/// After this many yields in a row for reading clocks, a thread is waiting for a time, as Celery's
/// scheduler does for its last 10 ms. Its yields then grow geometrically, up to the same limit.
const CLOCK_POLLS: u32 = 4;

/// A thread that has made this many calls without waiting is in a busy loop. Preemption ends most
/// of its turns before it must yield, so its yields then follow from its calls: their interval halves
/// with every [`BUSY_STEP`] further ones.
const BUSY_STREAK: u64 = 100_000;
const BUSY_STEP: u64 = 10_000;

/// One thread's turn to run. The modules in `syscall` add a method for each system call.
pub(super) struct Turn<'a> {
    pub(super) kernel: &'a mut Kernel,
    pub(super) directory: &'a Directory,
    pub(super) guest: Guest<'a>,
    pub(super) node: NodeId,
    pub(super) pid: Pid,
    pub(super) tid: Tid,
    /// The thread's current call, which is moved back when the turn ends.
    pub(super) request: Request,
    /// The number of calls in this turn, including the current one.
    calls: u32,
}

impl<'a> Turn<'a> {
    pub(super) fn new(
        kernel: &'a mut Kernel,
        directory: &'a Directory,
        mut guest: Guest<'a>,
        tid: Tid,
    ) -> Self {
        let thread = kernel.thread(tid);
        let (node, pid, mut request) =
            (thread.node, thread.pid, std::mem::take(&mut thread.request));
        guest.writes = std::mem::take(&mut request.outputs);
        Self { kernel, directory, guest, node, pid, tid, request, calls: 0 }
    }

    /// Runs `action`, and deals with whatever has stopped it.
    pub(super) fn run(
        mut self,
        action: impl FnOnce(&mut Self) -> Outcome<()>,
    ) -> Result<(), Error> {
        let result = action(&mut self).or_else(|stop| self.handle_stop(stop));
        match self.kernel.threads.get_mut(&self.tid) {
            Some(thread) => thread.request = Request { outputs: self.guest.writes, ..self.request },
            None => self.release_held_file(),
        }
        result
    }

    /// Answers the thread's calls until it has to wait.
    pub(super) fn serve(&mut self) -> Outcome<()> {
        self.kernel.steps += 1;
        self.kernel.nodes[self.node.0].steps += 1;
        loop {
            self.calls += 1;
            let reply = match self.kernel.thread(self.tid).state {
                ThreadState::Done(reply) => reply,
                ThreadState::New | ThreadState::Blocked(_) => {
                    let Some(reply) = self.attempt()? else { continue };
                    self.kernel.thread(self.tid).state = ThreadState::Done(reply);
                    self.preempt(reply)?;
                    reply
                }
            };
            self.reply(reply)?;
            self.receive()?;
        }
    }

    pub(super) fn must_yield(&self) -> bool {
        self.calls >= CALLS_PER_TURN || self.kernel.nodes[self.node.0].is_throttled
    }

    /// Yields in a loop without system calls, unless that has used about the CPU time of a timeout.
    pub(super) fn yield_in_spin(&mut self) -> Outcome {
        let used = 4 * super::spin::STANDSTILL * self.kernel.thread(self.tid).spins;
        Err(if used > self.guest.spin_timeout { Lost::Spinning.into() } else { Stop::Yield })
    }

    /// Counts a finished call. Returns true if it is one at which a busy loop yields.
    fn extend_streak(&mut self) -> bool {
        let thread = self.kernel.thread(self.tid);
        thread.streak += 1;
        thread.streak.checked_sub(BUSY_STREAK).is_some_and(|excess| {
            let interval = u64::from(CALLS_PER_TURN) >> (excess / BUSY_STEP).min(63);
            excess % interval.max(1) == 0
        })
    }

    /// Tries the current call. Returns `None` if a new program has replaced it with its first.
    fn attempt(&mut self) -> Outcome<Option<Reply>> {
        let outcome = self.dispatch();
        for real_pid in std::mem::take(&mut self.kernel.doomed) {
            self.guest.children.kill(real_pid);
        }
        if !self.kernel.threads.contains_key(&self.tid) {
            self.record(0);
            return Err(Stop::Exited);
        }
        match outcome {
            Ok(value) => Ok(Some(Reply::Value(value))),
            Err(Stop::Errno(errno)) => Ok(Some(Reply::Value(-i64::from(errno)))),
            Err(Stop::Native) => Ok(Some(Reply::Native)),
            Err(Stop::Replaced) => {
                self.record(0);
                self.receive().map(|()| None)
            }
            Err(Stop::Yield) => {
                self.kernel.thread(self.tid).state = ThreadState::Done(Reply::Value(0));
                Err(Stop::Yield)
            }
            Err(stop) => Err(stop),
        }
    }

    /// Decides whether other threads run before this one sees the result of its call.
    fn preempt(&mut self, reply: Reply) -> Outcome<()> {
        if self.request.is_atomic {
            return Ok(());
        } else if self.extend_streak() || self.must_yield() {
            return Err(Stop::Yield);
        }
        let percent = self.kernel.config.preempt_percent;
        let is_chosen = matches!(reply, Reply::Value(_))
            && self.kernel.nodes[self.node.0].scheduling.percent(percent);
        // The caller must be able to react to an event before the thread continues.
        if is_chosen || !self.kernel.events.is_empty() { Err(Stop::Preempted) } else { Ok(()) }
    }

    /// Lets the thread return from its call and run until it makes the next one.
    fn reply(&mut self, reply: Reply) -> Outcome<()> {
        self.release_held_file();
        self.record(if let Reply::Value(value) = reply { value } else { 0 });
        let has_raised = self.raise_signal()?;

        let channel = self.guest.channel;
        channel.set(MONOTONIC, self.kernel.read_clock(self.node, Clock::Monotonic));
        channel.set(WALL, self.kernel.read_clock(self.node, Clock::Wall));
        channel.set(PID, pid_number(self.pid).into());
        channel.set(TID, pid_number(self.tid).into());
        channel.set(PROCESS_READS, self.kernel.process(self.pid).clock_reads);
        channel.set(WALL_READ_LIMIT, self.kernel.nodes[self.node.0].wall_clock.left);
        let disk = &self.kernel.nodes[self.node.0].disk;
        channel.set(WATCHES_WRITES, (disk.is_watched || disk.is_stalled).into());
        channel.set(PENDING_SIGNALS, self.kernel.available_signals(self.tid));
        channel.set(NUMBER, self.request.number);
        let loan = self.offer_shortcuts();
        self.guest.running = Some(RealId::from_raw(self.kernel.thread(self.tid).real_tid as i32));
        let resumed = match (reply, self.request.signal_mask.filter(|_| has_raised)) {
            (Reply::Native, _) => self.guest.order(ORDER_RETURN_NATIVE, &self.request.args),
            (Reply::Value(value), None) => self.guest.order(ORDER_RETURN, &[value as u64]),
            (Reply::Value(value), Some(mask)) => {
                self.guest.order(ORDER_RETURN_UNMASKED, &[value as u64, mask])
            }
        };
        self.guest.running = None;
        // What a guest has sent counts even if it has crashed since.
        self.record_native_calls()?;
        loan.map_or(Ok(()), |loan| self.settle(loan))?;
        Ok(resumed.map(drop)?)
    }

    /// Raises the next pending signal for real, so that its handler runs when the call returns.
    fn raise_signal(&mut self) -> Outcome<bool> {
        let mask = self.signal_mask();
        match self.kernel.take_signal(self.tid, mask) {
            None => Ok(false),
            Some(Delivery::Die(signal)) => {
                self.kernel.exit_process(self.pid, ExitStatus::Signal(signal));
                Err(Stop::Exited)
            }
            Some(Delivery::RunHandler { signal, is_for_thread }) => {
                let info = self.guest.scratch(&self.signal_info(signal, is_for_thread));
                let real_pid = self.guest.real_pid.as_raw() as u64;
                let arguments =
                    [real_pid, self.kernel.thread(self.tid).real_tid, signal as u64, info];
                self.guest.execute(libc::SYS_rt_tgsigqueueinfo, &arguments)?;
                Ok(true)
            }
        }
    }

    /// Adds to the trace what the thread has done without the host.
    fn record_native_calls(&mut self) -> Outcome<()> {
        let channel = self.guest.channel;
        let native_calls = channel.take(NATIVE_CALLS);
        if native_calls > 2 * BUDGET {
            return Err(Lost::Corrupt("the call log overflows").into());
        }
        for entry in (0..native_calls).map(|index| channel.get(NATIVE_LOG + index)) {
            let (number, errno) = (entry & 0xffff_ffff, (entry >> 32) as i64);
            self.kernel.recorder.record(self.kernel.now, self.node, self.tid, number, -errno, &[]);
        }
        let reads = channel.take(CLOCK_READS).min(2 * BUDGET);
        self.kernel.nodes[self.node.0].clock_reads += reads;
        self.kernel.process(self.pid).clock_reads += reads;
        if self.kernel.nodes[self.node.0].wall_clock.count(channel.take(WALL_READS).min(reads)) {
            self.kernel.events.push_back(Event::ClockRead { node: self.node });
        }
        let thread = self.kernel.thread(self.tid);
        thread.clock_polls = if reads >= BUDGET * 7 / 8 { thread.clock_polls + 1 } else { 0 };
        Ok(())
    }

    /// Copies the thread's new request out of the shared memory.
    pub(super) fn receive(&mut self) -> Outcome<()> {
        let channel = self.guest.channel;
        self.request = Request {
            number: channel.get(NUMBER),
            args: std::array::from_fn(|index| channel.get(ARGUMENTS + index as u64)),
            inputs: channel.regions()?,
            ..Request::default()
        };
        let thread = self.kernel.thread(self.tid);
        thread.state = ThreadState::New;
        thread.spins = if self.request.number == REQUEST_SPIN { thread.spins + 1 } else { 0 };
        // A program inherits its mask, but the shim blocks all signals while it loads one.
        if self.request.number != REQUEST_START {
            thread.signal_mask = channel.get(SIGNAL_MASK);
        }
        self.kernel.redirect_signals(self.pid);
        Ok(())
    }

    fn record(&mut self, result: i64) {
        self.kernel.recorder.record(
            self.kernel.now,
            self.node,
            self.tid,
            self.request.number,
            result,
            &self.request.traced,
        );
    }

    fn release_held_file(&mut self) {
        if let Some(file) = self.request.held_file.take() {
            self.kernel.release_file(file);
        }
    }

    /// Schedules the thread's next turn, or returns why the run must end.
    fn handle_stop(&mut self, stop: Stop) -> Result<(), Error> {
        let (tid, now) = (self.tid, self.kernel.now);
        match stop {
            Stop::Block(wait) => {
                let thread = self.kernel.thread(tid);
                (thread.state, thread.yields, thread.streak) = (ThreadState::Blocked(wait), 0, 0);
                if let Some(at) =
                    self.request.deadline.and_then(|it| self.kernel.due(self.node, it))
                {
                    self.kernel.run_after(tid, at);
                }
            }
            Stop::Yield => {
                let is_throttled = self.kernel.nodes[self.node.0].is_throttled;
                let thread = self.kernel.thread(tid);
                let factor = if thread.clock_polls > CLOCK_POLLS { 4 } else { 1 };
                thread.yields = (thread.yields * factor + 1).min(YIELD_LIMIT / YIELD_STEP);
                let delay = if is_throttled { YIELD_LIMIT } else { thread.yields * YIELD_STEP };
                self.kernel.run_after(tid, Time(now.0.saturating_add(delay)));
            }
            Stop::Preempted => self.kernel.run_after(tid, now),
            Stop::Outside => self.kernel.isolation.iter_mut().for_each(|it| it.has_ended = true),
            Stop::Exited => {}
            Stop::Lost(lost) => return self.handle_loss(lost),
            Stop::Fatal(error) => return Err(*error),
            Stop::Errno(_) | Stop::Native | Stop::Replaced => {
                return self.handle_loss(Lost::Corrupt("it gave an unexpected answer"));
            }
        }
        Ok(())
    }

    fn handle_loss(&mut self, lost: Lost) -> Result<(), Error> {
        let guest = self.kernel.describe(self.pid);
        match lost {
            Lost::Died(status) => {
                self.kernel.exit_process(self.pid, status);
                Ok(())
            }
            Lost::Spinning => Err(Error::Spin { guest, timeout: self.guest.spin_timeout }),
            Lost::Blocked => Err(Error::Blocked { guest }),
            Lost::Corrupt(problem) => Err(Error::Protocol { guest, problem }),
            Lost::Interrupted => Err(Error::Interrupted),
        }
    }
}
