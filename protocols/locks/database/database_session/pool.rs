//! The sessions of a pooler in transaction mode.
//!
//! A statement that finds no idle session waits for the first that becomes free. Meanwhile PgBouncer
//! opens one more, and only one at a time (`find_server` and `launch_new_connection` in
//! `src/objects.c`). Simultaneous requests for a lock therefore tend to share a session.

use super::lock_manager::Backend;
use super::state::{DatabaseServer, SessionTimer};
use super::{Statement, TransactionPooler};
use locklab_contract::prelude::*;
use std::collections::VecDeque;

/// The number of sessions that a round-robin pooler opens.
const MIN_POOLED: u64 = 3;

/// How many statements take as long as opening a session, which starts a process.
const STATEMENTS_PER_OPEN: u32 = 5;

type Fx = Effects<DatabaseServer>;

/// The statements that wait for a session.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct PoolQueue {
    /// Each with its connection, and true if it is a rollback.
    statements: VecDeque<(u64, Statement, bool)>,
    opening: Option<Backend>,
}

impl DatabaseServer {
    /// Returns the session that executes a connection's statement: its own, or one of the pool.
    pub(super) fn session_of(&mut self, number: u64) -> Backend {
        let known = self.connections.get(&number).and_then(|connection| connection.backend);
        let backend = known.or_else(|| self.take_idle()).unwrap_or_else(|| {
            self.pooled += 1;
            Backend(self.pooled)
        });
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.backend = Some(backend);
        }
        backend
    }

    /// Takes the next idle session from the pool.
    fn take_idle(&mut self) -> Option<Backend> {
        match self.settings.transaction_pooler {
            TransactionPooler::RoundRobin if self.pooled < MIN_POOLED => None,
            TransactionPooler::RoundRobin => self.idle.pop_front(),
            TransactionPooler::LastUsed | TransactionPooler::None => self.idle.pop_back(),
        }
    }

    /// Queues a statement if no session is idle and opening one takes time. Returns true if so.
    pub(super) fn waits_for_session(
        &mut self,
        number: u64,
        statement: Statement,
        is_rollback: bool,
        fx: &mut Fx,
    ) -> bool {
        let waits = self.settings.transaction_pooler == TransactionPooler::LastUsed
            && !self.settings.statement_time.is_zero()
            && self.idle.is_empty()
            && self.connections.get(&number).is_some_and(|one| one.backend.is_none());
        if waits {
            self.queue.statements.push_back((number, statement, is_rollback));
            self.serve_queue(fx);
        }
        waits
    }

    /// Adds a session to the pool when it has opened, or has finished its statement.
    pub(super) fn reuse(&mut self, session: Backend, fx: &mut Fx) {
        self.idle.extend(self.queue.opening.take_if(|opening| *opening == session));
        let user = self.connections.iter_mut().find(|(_, one)| one.backend == Some(session));
        if let Some((&number, connection)) = user
            && let Some(result) = connection.pending.take()
        {
            self.idle.extend(connection.backend.take());
            self.respond(number, result, fx);
        }
        self.serve_queue(fx);
    }

    /// Runs waiting statements on the idle sessions, and opens another session if any remain.
    fn serve_queue(&mut self, fx: &mut Fx) {
        while !self.idle.is_empty()
            && let Some((number, statement, is_rollback)) = self.queue.statements.pop_front()
        {
            self.run(number, statement, is_rollback, fx);
        }
        if !self.queue.statements.is_empty() && self.queue.opening.is_none() {
            self.pooled += 1;
            self.queue.opening = Some(Backend(self.pooled));
            let delay = self.settings.statement_time * STATEMENTS_PER_OPEN;
            fx.arm(SessionTimer::Reusable(self.pooled), Clock::Monotonic, delay);
        }
    }
}
