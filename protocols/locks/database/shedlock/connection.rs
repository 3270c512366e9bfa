//! An instance's connection to the database, and a pool such as HikariCP.
//!
//! A statement is sent once, and fails if it times out or its connection is reset. With
//! [`connection_timeout`](ShedLock::connection_timeout), it may first have to wait
//! for the pool to open a connection or to test an idle one (`HikariPool.getConnection`).

use super::statement::{JobStatement, JobStatementId};
use super::{JobClient, JobMessage, JobRun, JobTimeout, ShedLock, TABLE};
use locklab_contract::prelude::*;

/// The time after which the pool tests a connection before it hands it out (`aliveBypassWindowMs`).
const IDLE_AFTER: Duration = Duration::from_millis(500);

/// The number in the [`JobTimeout`] that marks a connection as idle. Runs are numbered from 1.
const IDLE: u64 = 0;

/// The number in the [`JobTimeout`] at which a statement or a wait for the pool times out.
const DEADLINE: u64 = u64::MAX;

/// The longest sleep of the pool between two attempts to connect (`PoolEntryCreator`).
pub(super) const MAX_BACKOFF: Duration = Duration::from_secs(5);

type Fx = Effects<JobClient>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum State {
    /// Never used. If the first statement is reset within the pool's timeout, it counts as still
    /// waiting for a connection.
    New,
    /// Used a moment ago, so the pool does not test it.
    Fresh,
    /// Not used by this job lately. Other code that shares the pool may have used it.
    Idle,
    /// Reset while it was fresh, so the pool still hands it out.
    Broken,
    /// The pool has to open a new one.
    Closed,
}

/// A statement that has no response yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct InFlight {
    id: JobStatementId,
    statement: JobStatement,
    /// The longest sleep before it is sent again, if it is a `Connect` that is refused.
    backoff: Duration,
}

/// What the instance has to do next about a statement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    Wait,
    /// Draw whether other code has kept the connection fresh, for [`Connection::drawn`].
    Draw,
    /// The pool has a connection: read the clock again, and resubmit the statement.
    Resubmit,
    /// The statement was executed. It changed the row or not.
    Executed {
        done: bool,
    },
    /// The statement failed, and may or may not have been executed.
    Fail,
}

/// The connection that one job of an instance uses.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Connection {
    retransmit_every: Duration,
    statement_timeout: Duration,
    /// Set if there is a pool.
    connection_timeout: Option<Duration>,
    state: State,
    starts_fresh: bool,
    sequence: u64,
    in_flight: Option<InFlight>,
    /// The statement that waits for the pool.
    waiting: Option<(JobRun, JobStatement)>,
}

impl Connection {
    /// Returns `None` if jobs have no connections of their own.
    ///
    /// The first instance sends its first statement at once. A search for limits runs one seed, and
    /// must not miss a late grant because of a draw.
    pub(super) fn new(client: ClientId, settings: &ShedLock) -> Option<Self> {
        let connection_timeout = settings.pool_timeout();
        Some(Self {
            retransmit_every: settings.retransmit_every?,
            statement_timeout: settings.statement_timeout,
            connection_timeout,
            state: if connection_timeout.is_some() { State::New } else { State::Fresh },
            starts_fresh: client == ClientId(1),
            sequence: 0,
            in_flight: None,
            waiting: None,
        })
    }

    /// Forgets the current statement, because another one follows.
    pub(super) fn cancel(&mut self) {
        (self.in_flight, self.waiting) = (None, None);
    }

    /// Sends a statement, or the one that has waited for the pool, with the current time.
    pub(super) fn submit(
        &mut self,
        lock: LockId,
        run: JobRun,
        statement: JobStatement,
        now: Option<Reading>,
        fx: &mut Fx,
    ) -> Next {
        if let Some((run, waited)) = self.waiting.take() {
            return self.send(lock, run, waited.sent_at(now), fx);
        }
        if let (State::New, Some(timeout)) = (self.state, self.connection_timeout) {
            fx.arm(JobTimeout(lock, IDLE), Clock::Monotonic, timeout);
        }
        match self.state {
            State::New if self.starts_fresh => self.send(lock, run, statement, fx),
            State::Fresh => self.send(lock, run, statement, fx),
            State::Broken => {
                self.state = State::Closed;
                Next::Fail
            }
            State::New | State::Idle => {
                self.waiting = Some((run, statement));
                Next::Draw
            }
            State::Closed => {
                self.waiting = Some((run, statement));
                self.send(lock, run, JobStatement::Connect, fx)
            }
        }
    }

    /// Continues after [`Next::Draw`].
    pub(super) fn drawn(&mut self, lock: LockId, is_fresh: bool, fx: &mut Fx) {
        let Some((run, statement)) = self.waiting else { return };
        self.waiting.take_if(|_| is_fresh);
        self.send(lock, run, if is_fresh { statement } else { JobStatement::Connect }, fx);
    }

    fn send(&mut self, lock: LockId, run: JobRun, statement: JobStatement, fx: &mut Fx) -> Next {
        self.sequence += 1;
        let id = JobStatementId { lock, run, sequence: self.sequence };
        let mut timeout = self.statement_timeout;
        if statement == JobStatement::Connect {
            timeout = self.connection_timeout.unwrap_or(timeout);
        }
        fx.arm(JobTimeout(lock, DEADLINE), Clock::Monotonic, timeout);
        self.in_flight = Some(InFlight { id, statement, backoff: self.retransmit_every });
        fx.send(TABLE, JobMessage::Request(id, statement));
        Next::Wait
    }

    /// Returns true if the [`JobTimeout`] with this number is for the connection.
    pub(super) fn has_timer(&self, number: u64) -> bool {
        matches!(number, IDLE | DEADLINE) || self.in_flight.is_some()
    }

    pub(super) fn timer_fired(&mut self, number: u64, fx: &mut Fx) -> Next {
        match (number, self.in_flight) {
            (IDLE, _) => self.become_idle(),
            (DEADLINE, Some(_)) => return self.close(fx),
            (_, Some(InFlight { id, statement: JobStatement::Connect, .. })) => {
                fx.send(TABLE, JobMessage::Request(id, JobStatement::Connect));
            }
            _ => {}
        }
        Next::Wait
    }

    pub(super) fn responded(&mut self, id: JobStatementId, done: bool, fx: &mut Fx) -> Next {
        let Some(sent) = self.in_flight.take_if(|sent| sent.id == id) else { return Next::Wait };
        disarm(id, fx);
        if self.connection_timeout.is_some() {
            self.state = State::Fresh;
            fx.arm(JobTimeout(id.lock, IDLE), Clock::Monotonic, IDLE_AFTER);
        }
        match sent.statement {
            JobStatement::Connect => Next::Resubmit,
            _ => Next::Executed { done },
        }
    }

    fn become_idle(&mut self) {
        self.state = match self.state {
            State::New | State::Fresh | State::Idle => State::Idle,
            State::Broken | State::Closed => State::Closed,
        };
    }

    /// Handles the end of the connection.
    pub(super) fn reset(&mut self, fx: &mut Fx) -> Next {
        match self.in_flight {
            Some(sent @ InFlight { id, statement: JobStatement::Connect, backoff }) => {
                let sleep = self.retransmit_every..=backoff;
                fx.arm(JobTimeout(id.lock, id.run.number), Clock::Monotonic, sleep);
                let backoff = (backoff * 2).min(MAX_BACKOFF).max(backoff);
                self.in_flight = Some(InFlight { backoff, ..sent });
                return Next::Wait;
            }
            Some(InFlight { id, statement, .. }) if self.state == State::New => {
                (self.state, self.waiting) = (State::Closed, Some((id.run, statement)));
                return self.send(id.lock, id.run, JobStatement::Connect, fx);
            }
            Some(_) => return self.close(fx),
            None if self.connection_timeout.is_none() => return Next::Wait,
            None => {}
        }
        self.state = match self.state {
            State::Fresh | State::Broken => State::Broken,
            State::New | State::Idle | State::Closed => State::Closed,
        };
        Next::Wait
    }

    fn close(&mut self, fx: &mut Fx) -> Next {
        if let Some(InFlight { id, .. }) = self.in_flight {
            disarm(id, fx);
            fx.close(TABLE, id.lock.0.into());
        }
        self.cancel();
        if self.connection_timeout.is_some() {
            self.state = State::Closed;
        }
        Next::Fail
    }
}

fn disarm(id: JobStatementId, fx: &mut Fx) {
    fx.disarm(JobTimeout(id.lock, id.run.number));
    fx.disarm(JobTimeout(id.lock, DEADLINE));
}
