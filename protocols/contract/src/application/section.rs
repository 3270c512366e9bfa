//! The application's state machine, which runs critical sections in sequence.

mod backlog;
mod choice;
mod conversion;
mod data;
mod task_queue;
#[cfg(test)]
mod tests;

use super::arrivals::{Arrivals, Scheduler};
use super::workload::{LockOrder, Workload};
use crate::contract::{
    Clock, Command, EffectList, Input, LockEvent, LockSet, Mode, Never, Sharing, WorkEvent,
};
use crate::id::{ClientId, Incarnation, LockId, Owner, Token, Version};
use crate::storage::{Request, StorageMessage};
use backlog::Backlog;
use choice::Choice;
use conversion::Downgrade;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use task_queue::TaskQueue;

/// The timers of an application, all on its monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AppTimer {
    /// The delay before the next critical section, or before a retry after a denial.
    Begin,
    /// The work between read and write.
    Worked,
    /// The gap between the check and the write.
    Write,
    /// The timeout after which a storage request is retried.
    Repeat,
    /// The time until the next critical section of an open-loop workload arrives.
    Arrival,
    /// The end of the time that the application keeps working after it is notified of a lost lock.
    #[serde(rename = "Heeds")]
    StopsWork,
}

/// Writes the names that trace files use.
impl std::fmt::Debug for AppTimer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Begin => "Begin",
            Self::Worked => "Worked",
            Self::Write => "Write",
            Self::Repeat => "Repeat",
            Self::Arrival => "Arrival",
            Self::StopsWork => "Heeds",
        })
    }
}

/// A lock that the section has been granted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Held {
    lock: LockId,
    token: Option<Token>,
    read: Version,
    /// False once the client has reported that the lock is lost.
    believed: bool,
}

/// The progress of an application through its section.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Phase {
    /// Between two sections, or waiting to retry.
    Thinking,
    /// Waiting for the next lock to be granted.
    Acquiring,
    /// Waiting for the storage's reply to the read for the held lock at this index.
    Reading(usize),
    Working,
    /// The check has passed, and the write is the next step.
    Committed,
    /// Waiting for the storage's reply to the write for the held lock at this index.
    Writing(usize),
    /// Waiting for write mode on the lock that it holds in read mode.
    Upgrading,
    /// Releasing its locks, one after the other.
    Releasing,
    /// After the last section.
    Finished,
    /// Waiting for the ownership check of the held lock at this position.
    Asking(usize),
    /// Waiting for read mode on the lock that it holds in write mode.
    Downgrading,
    /// Releasing write mode while it keeps read mode.
    ReleasingWriteMode,
}

/// The application in a client's process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Application {
    workload: Arc<Workload>,
    /// True if the protocol takes sets of locks.
    takes_sets: bool,
    sharing: Sharing,
    me: Owner,
    phase: Phase,
    wanted: Vec<LockId>,
    held: Vec<Held>,
    /// The number of times that the newest held lock has been granted in this section.
    depth: u32,
    /// The number of requested locks that have no response yet.
    asked: u32,
    /// The number of releases that its client has not reported yet.
    released: u32,
    sections: u32,
    /// Whether this section is read-only; `None` until that is chosen.
    reads: Option<bool>,
    /// The mode of this section, if the lock uses all six modes.
    mode: Choice<Mode>,
    /// Whether this section upgrades.
    upgrades: Choice<bool>,
    /// How a writer becomes a reader, if the workload downgrades and the lock can.
    downgrade: Option<Downgrade>,
    /// The queued sections of an open-loop workload.
    backlog: Option<Box<Backlog>>,
    /// The pending jobs, if they are scheduled by [`Scheduler::TaskQueue`].
    queue: Option<Box<TaskQueue>>,
    request: Option<Request>,
    requests: u64,
}

/// The effects of an application; it has no disk.
pub type AppEffects = EffectList<StorageMessage, AppTimer, Never>;

/// The inputs of an application.
pub type AppInput = Input<StorageMessage, AppTimer>;

/// The output of one step of an application.
#[derive(Default, Debug)]
pub struct AppOutput {
    /// Messages to the storage, timers, events.
    pub effects: AppEffects,
    /// Commands to its client, in order.
    pub commands: Vec<Command>,
    /// The lock whose ownership the client must [verify](crate::contract::Node::ask_owner).
    pub asks: Option<LockId>,
}

impl Application {
    /// Creates the application of a client.
    pub fn new(client: ClientId, workload: Arc<Workload>, takes_sets: bool) -> Self {
        Self {
            workload: workload.of(client),
            takes_sets,
            sharing: Sharing::Alone,
            me: Owner::first(client),
            phase: Phase::Thinking,
            wanted: Vec::new(),
            held: Vec::new(),
            depth: 0,
            asked: 0,
            released: 0,
            sections: 0,
            reads: None,
            mode: Choice::Disabled,
            upgrades: Choice::Disabled,
            downgrade: None,
            backlog: None,
            queue: None,
            request: None,
            requests: 0,
        }
    }

    /// Makes the application request modes, if the lock has them.
    #[must_use]
    pub(crate) fn sharing(self, sharing: Sharing) -> Self {
        Self { sharing, ..self }
    }

    /// Makes the application choose one of all six modes for each critical section, if some are
    /// read-only.
    #[must_use]
    pub(crate) fn in_all_modes(self, all: bool) -> Self {
        Self { mode: Choice::pending_if(all && self.workload.reads > 0), ..self }
    }

    /// Makes some read-only critical sections upgrade to write mode, if the lock supports
    /// conversion.
    #[must_use]
    pub(crate) fn converting(self, converts: bool) -> Self {
        Self { upgrades: Choice::pending_if(converts && self.workload.upgrades > 0), ..self }
    }

    /// Sets how scheduled jobs are started, if the workload has them.
    #[must_use]
    pub(crate) fn with_scheduler(self, scheduler: Scheduler) -> Self {
        let is_scheduled = matches!(self.workload.arrivals, Arrivals::Scheduled(_));
        Self {
            queue: (is_scheduled && scheduler == Scheduler::TaskQueue).then(Box::default),
            ..self
        }
    }

    /// Handles one input.
    pub fn step(&mut self, input: AppInput, out: &mut AppOutput) {
        match input {
            Input::Started(incarnation) => self.start(incarnation, out),
            Input::Fired(AppTimer::Begin) if self.phase == Phase::Thinking => {
                self.skip_locked(out);
                self.want(out);
            }
            Input::Fired(AppTimer::Worked) if self.phase == Phase::Working => match self.reads {
                Some(true) if self.writes_after_all() => self.upgrade(out),
                Some(true) => self.stop(out),
                _ if self.workload.asks_owner => self.ask_owner(0, out),
                _ => self.check(out),
            },
            Input::Fired(AppTimer::Write) if self.phase == Phase::Committed => {
                self.ask_storage(Phase::Writing(0), out);
            }
            Input::Fired(AppTimer::StopsWork)
                if self.phase == Phase::Working && self.held.iter().any(|held| !held.believed) =>
            {
                self.stop(out);
            }
            Input::Fired(AppTimer::Repeat) => self.repeat(out),
            Input::Fired(AppTimer::Arrival) if self.queue.is_some() => Self::wake_queue(out),
            Input::Clock(clock, now) if self.queue.is_some() => self.poll_queue(clock, now, out),
            Input::Fired(AppTimer::Arrival) if self.backlog.is_some() => {
                out.effects.read_clock(self.clock_of_arrivals());
            }
            Input::Clock(_, reading) => self.on_clock_reading(reading, out),
            Input::Message { body: StorageMessage::Reply { owner, number, reply }, .. }
                if self
                    .request
                    .is_some_and(|request| (request.owner, request.number) == (owner, number)) =>
            {
                self.answered(reply, out);
            }
            Input::Drawn(draw) if self.draws_interval() => self.interval_drawn(draw, out),
            Input::Drawn(draw) if self.phase == Phase::Thinking => self.drawn(draw, out),
            _ => {}
        }
    }

    /// Handles an event that its client reports.
    pub fn on_lock_event(&mut self, event: LockEvent, out: &mut AppOutput) {
        let is_held_up = self.is_idle() && self.waits_for_client();
        match event {
            LockEvent::Granted { .. } | LockEvent::Refused { .. } => {
                self.asked = self.asked.saturating_sub(1);
            }
            LockEvent::Released { .. } => self.released = self.released.saturating_sub(1),
            LockEvent::Lost { .. } | LockEvent::Confirmed { .. } => {}
        }
        self.handle(event, out);
        if is_held_up && !self.waits_for_client() {
            self.rest(out);
        }
    }

    fn handle(&mut self, event: LockEvent, out: &mut AppOutput) {
        match event {
            LockEvent::Granted { lock, token } => self.granted(lock, token, out),
            LockEvent::Refused { .. } if self.phase == Phase::Acquiring => {
                if self.skips_job(out) {
                    return;
                }
                self.phase = Phase::Thinking;
                out.effects.arm(AppTimer::Begin, Clock::Monotonic, self.workload.retry);
            }
            LockEvent::Refused { .. }
                if matches!(self.phase, Phase::Upgrading | Phase::Downgrading) =>
            {
                self.stop(out);
            }
            LockEvent::Refused { .. } => {}
            LockEvent::Lost { lock } => self.lost(lock, out),
            LockEvent::Released { .. } if self.phase == Phase::Releasing => self.release(out),
            LockEvent::Released { .. } if self.phase == Phase::ReleasingWriteMode => {
                self.ask_storage(Phase::Reading(0), out);
            }
            LockEvent::Released { .. } => {}
            LockEvent::Confirmed { lock } => {
                if let Phase::Asking(position) = self.phase
                    && self.held[position].lock == lock
                {
                    self.ask_owner(position + 1, out);
                }
            }
        }
    }

    fn start(&mut self, incarnation: Incarnation, out: &mut AppOutput) {
        self.me.incarnation = incarnation;
        self.open(out);
        self.think(out);
    }

    fn think(&mut self, out: &mut AppOutput) {
        self.wanted.clear();
        self.held.clear();
        self.depth = 0;
        self.reads = None;
        self.mode.set_if_enabled(Choice::Pending);
        self.upgrades.set_if_enabled(Choice::Pending);
        self.request = None;
        if self.workload.sections == Some(self.sections) {
            self.phase = Phase::Finished;
        } else {
            self.phase = Phase::Thinking;
            // A pending call blocks its caller, and its response must not count for the next
            // section.
            if !self.waits_for_client() {
                self.rest(out);
            }
        }
    }

    /// Waits for the next section, or starts it if one is already queued.
    fn rest(&mut self, out: &mut AppOutput) {
        match self.backlog {
            None => out.effects.arm(AppTimer::Begin, Clock::Monotonic, self.workload.think),
            Some(_) if self.queue.is_some() => Self::wake_queue(out),
            Some(_) => self.begin_next(out),
        }
    }

    /// Returns true between two sections.
    fn is_idle(&self) -> bool {
        self.phase == Phase::Thinking && self.wanted.is_empty()
    }

    /// Returns true if another section can start.
    fn is_free(&self) -> bool {
        self.is_idle() && !self.waits_for_client()
    }

    /// Returns true while a call to its client has not returned.
    fn waits_for_client(&self) -> bool {
        self.asked > 0 || self.released > 0
    }

    /// Abandons a denied request if `skips_locked` is set and no lock is held.
    fn skip_locked(&mut self, out: &mut AppOutput) {
        if self.workload.skips_locked && self.held.is_empty() {
            for lock in std::mem::take(&mut self.wanted) {
                out.effects.notify(WorkEvent::Skips { lock });
            }
        }
    }

    /// Requests the next lock, or starts reading once all locks are held.
    fn acquire(&mut self, out: &mut AppOutput) {
        let missing = self.wanted.iter().find(|lock| !self.holds_in_full(**lock));
        let Some(lock) = missing.copied() else {
            self.report_job(out);
            self.ask_storage(Phase::Reading(0), out);
            return;
        };
        let locks = if self.takes_sets && self.workload.order == LockOrder::Set {
            if self.phase == Phase::Acquiring {
                // The set is granted atomically, so its other grants follow.
                return;
            }
            let missing = self.wanted.iter().filter(|lock| !self.holds_in_full(**lock));
            missing.copied().collect()
        } else {
            LockSet::from(lock)
        };
        self.phase = Phase::Acquiring;
        let has_modes = self.sharing == Sharing::Modes;
        let reads = has_modes && self.reads == Some(true);
        let mode = match self.mode {
            Choice::Made(mode) => mode,
            _ if reads => Mode::READ,
            _ => Mode::Exclusive,
        };
        for lock in locks.iter() {
            if has_modes {
                out.effects.notify(WorkEvent::Chooses { lock, mode });
            }
            out.effects.notify(WorkEvent::Acquires { lock });
        }
        self.asked += locks.iter().count() as u32;
        out.commands.push(Command::Acquire { locks: locks.in_mode(mode) });
    }

    fn holds_in_full(&self, lock: LockId) -> bool {
        match self.held.iter().position(|held| held.lock == lock) {
            None => false,
            Some(position) if position + 1 == self.held.len() => self.depth == self.full_depth(),
            Some(_) => true,
        }
    }

    /// Returns how often each lock is taken; sets are taken once.
    fn full_depth(&self) -> u32 {
        if self.takes_sets && self.workload.order == LockOrder::Set {
            1
        } else {
            self.workload.depth.max(1)
        }
    }

    fn granted(&mut self, lock: LockId, token: Option<Token>, out: &mut AppOutput) {
        if self.phase == Phase::Upgrading && self.held.iter().any(|held| held.lock == lock) {
            return self.upgraded(token, out);
        }
        if self.phase == Phase::Downgrading && self.held.iter().any(|held| held.lock == lock) {
            return self.downgraded(lock, token, out);
        }
        let asked = self.phase == Phase::Acquiring
            && self.wanted.contains(&lock)
            && !self.holds_in_full(lock);
        if !asked {
            // A grant that the section no longer waits for is released at once.
            self.release_lock(lock, out);
            return;
        }
        match self.held.iter_mut().find(|held| held.lock == lock) {
            Some(held) => {
                held.token = token;
                self.depth += 1;
            }
            None => {
                let read = Version::default();
                self.held.push(Held { lock, token, read, believed: true });
                self.depth = 1;
            }
        }
        self.acquire(out);
    }

    fn lost(&mut self, lock: LockId, out: &mut AppOutput) {
        let Some(held) = self.held.iter_mut().find(|held| held.lock == lock) else {
            return;
        };
        held.believed = false;
        match self.phase {
            // After the check, the write is sent without checking again.
            Phase::Committed | Phase::Releasing | Phase::Finished => {}
            // Shutting down takes time, and the work does not check the lock meanwhile.
            Phase::Working if !self.workload.works_on.is_zero() => {
                out.effects.notify(WorkEvent::ContinuesAfterLoss { lock });
                out.effects.arm(AppTimer::StopsWork, Clock::Monotonic, self.workload.works_on);
            }
            // A request for another lock may be pending. If it is granted, that lock is released.
            Phase::Thinking
            | Phase::Acquiring
            | Phase::Reading(_)
            | Phase::Working
            | Phase::Asking(_)
            | Phase::Upgrading
            | Phase::Downgrading
            | Phase::ReleasingWriteMode
            | Phase::Writing(_) => self.stop(out),
        }
    }

    /// Ends the section: stops all work and releases every lock.
    fn stop(&mut self, out: &mut AppOutput) {
        self.request = None;
        out.effects.disarm(AppTimer::Repeat);
        out.effects.disarm(AppTimer::Worked);
        if self.phase == Phase::Thinking {
            // Cancel the pending retry of this section.
            out.effects.disarm(AppTimer::Begin);
        }
        if !self.workload.works_on.is_zero() {
            out.effects.disarm(AppTimer::StopsWork);
            for held in self.held.iter().filter(|held| !held.believed) {
                out.effects.notify(WorkEvent::StopsAfterLoss { lock: held.lock });
            }
        }
        self.phase = Phase::Releasing;
        self.release(out);
    }

    /// Releases the locks in reverse order of acquisition, each as many times as it was acquired.
    fn release(&mut self, out: &mut AppOutput) {
        while let Some(held) = self.held.last().copied() {
            if held.believed && self.depth > 0 {
                self.depth -= 1;
                self.release_lock(held.lock, out);
                return;
            }
            self.held.pop();
            self.depth = self.full_depth();
        }
        self.sections += 1;
        self.think(out);
    }

    fn release_lock(&mut self, lock: LockId, out: &mut AppOutput) {
        out.effects.notify(WorkEvent::Releases { lock });
        self.released += 1;
        out.commands.push(Command::Release { lock });
    }
}
