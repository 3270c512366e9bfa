//! A server's volatile state: its connections, locks, replication role and timers.

use super::DatabaseLock;
use super::disk::{DatabaseDisk, DatabaseRole, TokenTable};
use super::lock_manager::{Backend, LockManager};
use super::message::{ConnectionRequest, StatementResult, Timeline};
use super::pool::PoolQueue;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The timers of the server, most of them for the connection with this number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SessionTimer {
    /// The lock timeout of its statement.
    LockTimeout(u64),
    /// The deadlock check of its statement.
    DeadlockCheck(u64),
    /// The primary's next heartbeat to its standby.
    Heartbeat,
    /// The standby has received nothing since the heartbeat with this number.
    Silence(u64),
    /// The session has executed no statement for its idle timeout.
    Idle(u64),
    /// The pooled session with this number has opened, or has finished its statement.
    Reusable(u64),
    /// The timeout of the semisynchronous commit at this log position.
    SemiSync(u64),
}

/// A connection of a client, as the server sees it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct ServedConnection {
    pub(super) request: ConnectionRequest,
    /// Whether it has a statement without a result.
    pub(super) is_busy: bool,
    /// The result of its last statement.
    pub(super) result: Option<StatementResult>,
    /// The session that executes its statements. Behind a pooler it has one only as long as it needs it.
    pub(super) backend: Option<Backend>,
    /// The result of a statement that still occupies its pooled session.
    pub(super) pending: Option<StatementResult>,
    /// Whether the connection has ended while its statement is blocked, unnoticed by the session.
    pub(super) closed: bool,
}

/// A database server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct DatabaseServer {
    pub(super) settings: DatabaseLock,
    pub(super) life: Incarnation,
    pub(super) connections: BTreeMap<u64, ServedConnection>,
    /// The number of connections that were ever accepted.
    pub(super) accepted: u64,
    /// The idle sessions of the pool, least recently used first.
    pub(super) idle: VecDeque<Backend>,
    /// The number of sessions in the pool.
    pub(super) pooled: u64,
    pub(super) queue: PoolQueue,
    pub(super) locks: LockManager,
    /// Free locks whose next owner is being chosen at random.
    pub(super) drawn_for: VecDeque<LockId>,
    pub(super) tokens: TokenTable,
    /// The row locks that have been granted since the server restarted.
    pub(super) recovered: BTreeSet<LockId>,
    pub(super) pair: PairState,
}

impl DatabaseServer {
    pub(super) fn new(settings: DatabaseLock, me: ServerId, disk: &DatabaseDisk) -> Self {
        Self {
            settings,
            life: Incarnation::default(),
            connections: BTreeMap::new(),
            accepted: 0,
            idle: VecDeque::new(),
            pooled: 0,
            queue: PoolQueue::default(),
            locks: LockManager::default(),
            drawn_for: VecDeque::new(),
            tokens: disk.tokens.clone(),
            recovered: BTreeSet::new(),
            pair: PairState::new(me, disk.role, settings.is_pair()),
        }
    }

    /// Returns the locks that are held or awaited.
    pub fn locks(&self) -> &LockManager {
        &self.locks
    }

    /// Returns the clients that are connected, in the order in which they came.
    #[cfg(test)]
    pub(crate) fn clients(&self) -> impl Iterator<Item = Owner> + '_ {
        self.connections.values().map(|connection| connection.request.owner)
    }

    /// Returns the sessions of clients at this server, each with a number that no other ever has.
    pub(super) fn sessions(&self, me: ServerId) -> impl Iterator<Item = (ClientId, u64)> + '_ {
        let life = (me.index() as u64) << 56 | u64::from(self.life.0) << 32;
        let owned = self.connections.iter().filter(|_| !self.settings.is_pooled());
        owned.map(move |(number, one)| (one.request.owner.client, life | number))
    }

    /// Returns true if it grants locks.
    pub(crate) fn is_primary(&self) -> bool {
        self.pair.role == DatabaseRole::Primary
    }
}

/// The state of one server of a pair.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct PairState {
    pub(super) me: ServerId,
    pub(super) role: DatabaseRole,
    /// The timeline that it writes, or follows.
    pub(super) timeline: Timeline,
    /// The number of the last change in it.
    pub(super) position: u64,
    /// The answers of a primary that wait until the standby has a change: its number, the connection and the result.
    pub(super) unconfirmed: Vec<(u64, u64, StatementResult)>,
    /// The number of heartbeats that a standby has received.
    pub(super) heard: u64,
    /// Whether a primary commits without its synchronous standby, until that has caught up.
    pub(super) alone: bool,
}

impl PairState {
    /// Begins in the role that the disk remembers, or else with the first server as the primary.
    fn new(me: ServerId, role: Option<(u64, DatabaseRole)>, is_pair: bool) -> Self {
        let first = me == ServerId(1) || !is_pair;
        let usual = (1, if first { DatabaseRole::Primary } else { DatabaseRole::Standby });
        let (number, role) = role.unwrap_or(usual);
        let timeline = Timeline { number, life: Incarnation::default() };
        Self { me, role, timeline, position: 0, unconfirmed: Vec::new(), heard: 0, alone: false }
    }
}
