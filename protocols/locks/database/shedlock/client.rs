//! A service instance: it tries to lock a job's row, runs the job, and frees the row.

use super::connection::{Connection, Next};
use super::statement::{JobStatement, JobStatementId, JobTimes};
use super::{JobMessage, JobRun, ShedLock, TABLE};
use locklab_contract::contract::Disconnect;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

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

/// An instance of a service.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct JobClient {
    me: Owner,
    /// True if the clock of the database says which time it is.
    database_time: bool,
    /// The interval between extensions of a running job's lock, if it extends it.
    extend_every: Option<Duration>,
    statement_timeout: Duration,
    /// True if `lockAtLeastFor` exceeds `lockAtMostFor`, which `LockConfiguration` rejects.
    is_misconfigured: bool,
    /// A connection that has not been used, or `None` without `retransmit_every`.
    new_connection: Option<Connection>,
    connections: BTreeMap<LockId, Connection>,
    /// The jobs whose connections wait for a random number, in this order.
    draws_for: VecDeque<LockId>,
    /// The number of runs that it has tried to begin.
    runs: u64,
    jobs: BTreeMap<LockId, (u64, JobStage)>,
    /// The running jobs whose extension was refused. Their unlock throws, and sends nothing
    /// (`AbstractSimpleLock.checkValidity`).
    invalid: BTreeSet<LockId>,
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
            is_misconfigured: settings.lock_at_least > lease,
            new_connection: Connection::new(id, settings),
            connections: BTreeMap::new(),
            draws_for: VecDeque::new(),
            runs: 0,
            jobs,
            invalid: BTreeSet::new(),
            asks_the_time: VecDeque::new(),
        }
    }

    /// Returns the jobs that it runs, or is about to run or done with.
    pub(crate) fn jobs(&self) -> impl Iterator<Item = (LockId, JobStage)> + '_ {
        self.jobs.iter().map(|(lock, (_, stage))| (*lock, *stage))
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.is_misconfigured || self.jobs.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.runs += 1;
        self.jobs.insert(lock, (self.runs, JobStage::Locks));
        self.begin_statement(lock, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.invalid.remove(&lock) {
            self.jobs.remove(&lock);
        }
        match self.jobs.get_mut(&lock) {
            Some((_, stage @ JobStage::Runs)) => *stage = JobStage::Unlocks,
            _ => return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed }),
        }
        self.begin_statement(lock, fx);
    }

    /// Begins the statement that a job's stage calls for.
    fn begin_statement(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if let Some(new) = &self.new_connection {
            self.connections.entry(lock).or_insert_with(|| new.clone()).cancel();
        }
        self.ask_the_time(lock, fx);
    }

    fn ask_the_time(&mut self, lock: LockId, fx: &mut Effects<Self>) {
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
                _ if self.new_connection.is_some() => {
                    return self.submit(lock, run, stage, now, fx);
                }
                JobStage::Locks => JobMessage::Lock(lock, run, now),
                // Without a reply there is no further extension, so no timeout is needed.
                JobStage::Runs => return fx.send(TABLE, JobMessage::Extend(lock, run, now)),
                JobStage::Unlocks => JobMessage::Unlock(lock, run, now),
            },
        );
        fx.arm(JobTimeout(lock, number), Clock::Monotonic, self.statement_timeout);
    }

    fn submit(
        &mut self,
        lock: LockId,
        run: JobRun,
        stage: JobStage,
        now: Option<Reading>,
        fx: &mut Effects<Self>,
    ) {
        let times = now.map(JobTimes::from);
        let statement = match stage {
            JobStage::Locks => JobStatement::Lock(times),
            JobStage::Runs => JobStatement::Extend(times),
            JobStage::Unlocks => JobStatement::Unlock(times),
        };
        self.advance(lock, fx, |connection, fx| connection.submit(lock, run, statement, now, fx));
    }

    /// Passes an input to a job's connection, and acts on the result.
    fn advance(
        &mut self,
        lock: LockId,
        fx: &mut Effects<Self>,
        input: impl FnOnce(&mut Connection, &mut Effects<Self>) -> Next,
    ) {
        let Some(next) = self.connections.get_mut(&lock).map(|it| input(it, fx)) else { return };
        let Some((number, stage)) = self.jobs.get(&lock).copied() else { return };
        let run = JobRun { owner: self.me, number };
        match (next, stage) {
            (Next::Draw, _) => {
                self.draws_for.push_back(lock);
                fx.draw(2);
            }
            (Next::Resubmit, _) => self.ask_the_time(lock, fx),
            (Next::Executed { done }, JobStage::Locks) => self.locked(lock, run, done, fx),
            (Next::Executed { done: true }, JobStage::Runs) => {
                self.schedule_extension(lock, run, fx);
            }
            (Next::Executed { done: false }, JobStage::Runs) => self.extension_refused(lock, run),
            // A failed extension ends the extensions.
            (Next::Wait, _) | (_, JobStage::Runs) => {}
            (Next::Fail, _) => self.fail(lock, number, fx),
            (Next::Executed { done }, JobStage::Unlocks) => self.unlocked(lock, run, done, fx),
        }
    }

    fn responded(&mut self, id: JobStatementId, done: bool, fx: &mut Effects<Self>) {
        if id.run.owner == self.me {
            self.advance(id.lock, fx, |connection, fx| connection.responded(id, done, fx));
        }
    }

    fn timer_fired(&mut self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        if self.connections.get(&lock).is_some_and(|connection| connection.has_timer(number)) {
            self.advance(lock, fx, |connection, fx| connection.timer_fired(number, fx));
        } else {
            self.fail(lock, number, fx);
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

    fn schedule_extension(&self, lock: LockId, run: JobRun, fx: &mut Effects<Self>) {
        if let Some(interval) = self.extend_every.filter(|_| self.is_at(lock, run, JobStage::Runs))
        {
            fx.arm(JobTimeout(lock, run.number), Clock::Monotonic, interval);
        }
    }

    /// ShedLock sends no extension if the application's clock shows that the lock has expired, so
    /// only a refusal by the database's clock invalidates the lock.
    fn extension_refused(&mut self, lock: LockId, run: JobRun) {
        if self.database_time && self.is_at(lock, run, JobStage::Runs) {
            self.invalid.insert(lock);
        }
    }

    fn unlocked(&mut self, lock: LockId, run: JobRun, done: bool, fx: &mut Effects<Self>) {
        if self.is_at(lock, run, JobStage::Unlocks) {
            self.jobs.remove(&lock);
            fx.disarm(JobTimeout(lock, run.number));
            let outcome = if done { Completion::Done } else { Completion::Failed };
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
            JobStage::Runs if self.extend_every.is_some() => return self.begin_statement(lock, fx),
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
            Input::Message { body: JobMessage::Extended(lock, run, false), .. } => {
                self.extension_refused(lock, run);
            }
            Input::Message { body: JobMessage::Response(id, done), .. } => {
                self.responded(id, done, fx);
            }
            Input::Drawn(draw) => {
                if let Some(lock) = self.draws_for.pop_front()
                    && let Some(connection) = self.connections.get_mut(&lock)
                {
                    connection.drawn(lock, draw == 0, fx);
                }
            }
            Input::Fired(JobTimeout(lock, number)) => self.timer_fired(lock, number, fx),
            _ => {}
        }
    }

    fn disconnected(&mut self, end: Disconnect, fx: &mut Effects<Self>) {
        if let Ok(lock) = u32::try_from(end.connection) {
            self.advance(LockId(lock), fx, Connection::reset);
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, JobMessage)> {
        let running = self.jobs().filter(|(_, stage)| *stage == JobStage::Runs);
        let deleted = running.filter(|_| act == OperatorAct::DeleteLocks);
        deleted.map(|(lock, _)| (TABLE.into(), JobMessage::Delete(lock))).collect()
    }
}
