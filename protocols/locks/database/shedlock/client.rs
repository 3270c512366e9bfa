//! A service instance: it tries to lock a job's row, runs the job, and frees the row.

use super::{JobMessage, JobRun, ShedLock};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The server of the table.
const TABLE: ServerId = ServerId(1);

/// The statement about this run has timed out; while the job runs, its next extension is due.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobTimeout(pub LockId, pub u64);

/// The state of a job at an instance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum JobStage {
    /// It tries to lock the row.
    Locks,
    /// It runs the job.
    Runs,
    /// It frees the row.
    Unlocks,
}

/// A lock or unlock statement that may have to be retransmitted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct InFlight {
    /// The time in the statement.
    now: Option<Reading>,
    /// What is left of its timeout when the timer fires.
    remaining: Duration,
    was_retransmitted: bool,
}

/// An instance of a service.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct JobClient {
    me: Owner,
    /// True if the clock of the database says which time it is.
    database_time: bool,
    /// The interval between extensions of a running job's lock, if it extends it.
    extend_every: Option<Duration>,
    statement_timeout: Duration,
    retransmit_every: Option<Duration>,
    connection_timeout: Option<Duration>,
    /// The latest statement of each job. Empty without `retransmit_every`.
    in_flight: BTreeMap<LockId, InFlight>,
    /// The number of runs that it has tried to begin.
    runs: u64,
    jobs: BTreeMap<LockId, (u64, JobStage)>,
    /// The jobs for which it looks at its clock, in this order.
    asks_the_time: VecDeque<LockId>,
}

impl JobClient {
    pub(super) fn new(id: ClientId, settings: &ShedLock) -> Self {
        let (me, jobs) = (Owner::first(id), BTreeMap::new());
        let ShedLock { database_time, keep_alive, lease, statement_timeout, .. } = *settings;
        let extend_every = keep_alive.then_some(lease / 2);
        Self {
            me,
            database_time,
            extend_every,
            statement_timeout,
            retransmit_every: settings.retransmit_every,
            connection_timeout: settings.connection_timeout,
            in_flight: BTreeMap::new(),
            runs: 0,
            jobs,
            asks_the_time: VecDeque::new(),
        }
    }

    /// Returns the jobs that it runs, or is about to run or done with.
    pub fn jobs(&self) -> impl Iterator<Item = (LockId, JobStage)> + '_ {
        self.jobs.iter().map(|(lock, (_, stage))| (*lock, *stage))
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.jobs.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.runs += 1;
        self.jobs.insert(lock, (self.runs, JobStage::Locks));
        self.ask_the_time(lock, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        match self.jobs.get_mut(&lock) {
            Some((_, stage @ JobStage::Runs)) => *stage = JobStage::Unlocks,
            _ => return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed }),
        }
        self.ask_the_time(lock, fx);
    }

    fn ask_the_time(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.in_flight.remove(&lock);
        if self.database_time {
            return self.say(lock, None, fx);
        }
        self.asks_the_time.push_back(lock);
        fx.read_clock(Clock::Wall);
    }

    /// Sends the statement that comes next for a job, with the time if it has looked.
    fn say(&mut self, lock: LockId, now: Option<Reading>, fx: &mut Effects<Self>) {
        let Some((number, stage)) = self.jobs.get(&lock).copied() else { return };
        let run = JobRun { owner: self.me, number };
        fx.send(
            TABLE,
            match stage {
                JobStage::Locks => JobMessage::Lock(lock, run, now),
                // Without a reply there is no further extension, so no timeout is needed.
                JobStage::Runs => return fx.send(TABLE, JobMessage::Extend(lock, run, now)),
                JobStage::Unlocks => JobMessage::Unlock(lock, run, now),
            },
        );
        let wait = self.next_wait(lock, now);
        fx.arm(JobTimeout(lock, number), Clock::Monotonic, wait);
    }

    /// Returns the time until a statement that was just sent is retransmitted or times out.
    fn next_wait(&mut self, lock: LockId, now: Option<Reading>) -> Duration {
        let Some(interval) = self.retransmit_every else { return self.statement_timeout };
        let before = self.in_flight.get(&lock);
        let left = before.map_or(self.statement_timeout, |statement| statement.remaining);
        let (wait, was_retransmitted) = (interval.min(left), before.is_some());
        self.in_flight.insert(lock, InFlight { now, remaining: left - wait, was_retransmitted });
        wait
    }

    fn timer_fired(&mut self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        let job = self.jobs.get(&lock);
        let is_waiting = job.is_some_and(|(run, stage)| *run == number && *stage != JobStage::Runs);
        match self.in_flight.get(&lock) {
            Some(statement) if is_waiting && !statement.remaining.is_zero() => {
                self.say(lock, statement.now, fx);
            }
            _ => self.fail(lock, number, fx),
        }
    }

    /// Returns true if this is about the run at hand, at this stage.
    fn is_at(&self, lock: LockId, run: JobRun, stage: JobStage) -> bool {
        run.owner == self.me && self.jobs.get(&lock) == Some(&(run.number, stage))
    }

    fn locked(&mut self, lock: LockId, run: JobRun, done: bool, fx: &mut Effects<Self>) {
        if !self.is_at(lock, run, JobStage::Locks) {
            return;
        }
        fx.disarm(JobTimeout(lock, run.number));
        if done {
            self.jobs.insert(lock, (run.number, JobStage::Runs));
            fx.notify(LockEvent::Granted { lock, token: None });
            self.schedule_extension(lock, run, fx);
        } else {
            self.jobs.remove(&lock);
            fx.notify(LockEvent::Refused { lock, definite: true });
        }
    }

    /// Sends a lock statement again on a new connection, or skips the job if the pool would have
    /// stopped waiting for one. The statement keeps its time, so the wait uses up the lease.
    fn reconnect(&mut self, lock: LockId, run: JobRun, fx: &mut Effects<Self>) {
        let is_current = self.is_at(lock, run, JobStage::Locks);
        let Some(&statement) = self.in_flight.get(&lock).filter(|_| is_current) else { return };
        fx.disarm(JobTimeout(lock, run.number));
        let waited = self.statement_timeout - statement.remaining;
        if self.connection_timeout.is_some_and(|timeout| waited > timeout) {
            return self.fail(lock, run.number, fx);
        }
        self.runs += 1;
        self.jobs.insert(lock, (self.runs, JobStage::Locks));
        self.say(lock, statement.now, fx);
    }

    fn schedule_extension(&self, lock: LockId, run: JobRun, fx: &mut Effects<Self>) {
        if let Some(interval) = self.extend_every.filter(|_| self.is_at(lock, run, JobStage::Runs))
        {
            fx.arm(JobTimeout(lock, run.number), Clock::Monotonic, interval);
        }
    }

    fn unlocked(&mut self, lock: LockId, run: JobRun, done: bool, fx: &mut Effects<Self>) {
        if self.is_at(lock, run, JobStage::Unlocks) {
            self.jobs.remove(&lock);
            fx.disarm(JobTimeout(lock, run.number));
            // An earlier copy of the statement may have freed the row.
            let is_ambiguous = self.in_flight.get(&lock).is_some_and(|it| it.was_retransmitted);
            let failed = if is_ambiguous { Completion::Unknown } else { Completion::Failed };
            let outcome = if done { Completion::Done } else { failed };
            fx.notify(LockEvent::Released { lock, outcome });
        }
    }

    /// No answer came. If the row was locked, it stays so until its time is over.
    fn fail(&mut self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        let Some((_, stage)) = self.jobs.get(&lock).filter(|(run, _)| *run == number) else {
            return;
        };
        let event = match stage {
            JobStage::Locks => LockEvent::Refused { lock, definite: false },
            JobStage::Runs if self.extend_every.is_some() => return self.ask_the_time(lock, fx),
            JobStage::Runs => return,
            JobStage::Unlocks => LockEvent::Released { lock, outcome: Completion::Unknown },
        };
        self.jobs.remove(&lock);
        fx.notify(event);
    }
}

impl Node for JobClient {
    type Message = JobMessage;
    type Timer = JobTimeout;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Clock(_, now) => {
                if let Some(lock) = self.asks_the_time.pop_front() {
                    self.say(lock, Some(now), fx);
                }
            }
            Input::Message { body: JobMessage::Locked(lock, run, done), .. } => {
                self.locked(lock, run, done, fx);
            }
            Input::Message { body: JobMessage::Unlocked(lock, run, done), .. } => {
                self.unlocked(lock, run, done, fx);
            }
            Input::Message { body: JobMessage::Extended(lock, run, true), .. } => {
                self.schedule_extension(lock, run, fx);
            }
            Input::Message { body: JobMessage::Reset(lock, run), .. } => {
                self.reconnect(lock, run, fx)
            }
            Input::Fired(JobTimeout(lock, number)) => self.timer_fired(lock, number, fx),
            _ => {}
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, JobMessage)> {
        let running = self.jobs().filter(|(_, stage)| *stage == JobStage::Runs);
        let deleted = running.filter(|_| act == OperatorAct::DeleteLocks);
        deleted.map(|(lock, _)| (TABLE.into(), JobMessage::Delete(lock))).collect()
    }
}
