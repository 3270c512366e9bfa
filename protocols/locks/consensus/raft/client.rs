//! The client: it finds the leader, maintains a session, and acquires and releases locks in it.
//!
//! It contacts one server, follows redirects, and tries the next server after a timeout. A retried
//! request keeps its sequence number, so it takes effect once. The reference client measures its
//! session on its own clock, from when it *sent* the latest acknowledged renewal. The servers start
//! counting later, so the client is the first to notice expiry. It then abandons the session with
//! all its locks and requests, notifies its application once, and opens a new session. If it held a
//! lock, it lets the old session run out.
//!
//! The reference client is `requests`, `retry` and `session`, and `confirm` for ownership checks.
//! `products` imitates real client libraries. With the default settings its state affects nothing,
//! and a function `f_with_products` is the same as `f`.

mod confirm;
pub(super) mod products;
mod requests;
mod retry;
mod session;
#[cfg(test)]
mod tests;

use self::products::Products;
use self::session::{Attempts, SessionState};
use super::lock_table::{Operation, Reply, Sequence, SessionId};
use super::message::RaftMessage;
use super::node_settings::NodeSettings;
use super::settings::RaftSettings;
use locklab_contract::contract::{Command, Effects, Input, InputOf, LockSet, Node, OperatorAct};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The timers of a client, all on its monotonic clock. Only products use those from `Cached` on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RaftClientTimer {
    /// The next repetition of everything that was not answered.
    Retry,
    /// The next renewal of the session.
    Renew,
    /// The end of the validity that counts from the attempt with this number.
    Validity(u64),
    /// The next question about the holder of a lock that the client waits for.
    Query,
    /// The time at which the client gives up this request.
    GiveUp(Sequence),
    /// The end of the time for which the client takes it from memory that it owns this lock.
    Cached(LockId),
    /// The next blocking query on this lock.
    Watch(LockId),
    /// The time at which a connection listener notifies the application of a loss.
    Listener,
    /// The time at which the client closes a silent connection.
    ReadTimeout,
    /// A renewal that waits until an overdue [`ReadTimeout`](Self::ReadTimeout) has fired.
    Ping,
    /// The time after which a client with a sticky session may leave its silent server.
    Failover,
    /// The release of the locks whose work a connection listener has stopped.
    Unlock,
}

/// A request that is not over yet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PendingRequest {
    /// An acquire without an answer.
    Acquire(LockSet),
    /// An acquire that is queued for its locks.
    Waits(LockSet),
    /// An acquire whose cancellation is in flight.
    GivenUp(LockSet),
    /// A release of a lock.
    Release(LockId),
    /// A cancellation of the acquire with this number.
    Cancel(Sequence),
}

/// The time at which a client repeats what was not answered.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Retry {
    /// Not at all: nothing waits for an answer.
    Never,
    /// After the request timeout.
    AfterTimeout,
    /// Within a heartbeat: the server that was asked knows of no leader.
    Soon,
    /// After a sleep between two rounds of connection attempts.
    AfterSleep,
}

/// A client of the lock service.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftClient {
    settings: NodeSettings,
    servers: usize,
    me: Owner,
    /// The server that it asks.
    leader: ServerId,
    /// The number of redirections that it has followed since it last waited.
    redirections: usize,
    retry: Retry,
    /// Set if any server has responded since the retry timer was armed.
    has_response: bool,
    session: SessionState,
    attempts: Attempts,
    /// The number of the last command.
    sequence: Sequence,
    pending: BTreeMap<Sequence, PendingRequest>,
    /// The number of the last query about a lock's holder.
    query_number: u64,
    /// Set while that query has no answer.
    is_querying: bool,
    /// The locks that it holds, with the number of releases that free each.
    held: BTreeMap<LockId, u32>,
    /// The locks of an ended session, until the application is notified.
    lost: BTreeSet<LockId>,
    /// The lock whose ownership it is checking, and the number of the first query about it.
    ownership_check: Option<(LockId, u64)>,
    products: Products,
}

type Fx = Effects<RaftClient>;

impl RaftClient {
    pub(super) fn new(id: ClientId, servers: usize, settings: RaftSettings) -> Self {
        Self {
            settings: NodeSettings::new(settings),
            servers,
            me: Owner::first(id),
            leader: ServerId::at(id.index() % servers),
            redirections: 0,
            retry: Retry::Never,
            has_response: false,
            session: SessionState::None,
            attempts: Attempts::default(),
            sequence: Sequence::default(),
            pending: BTreeMap::new(),
            query_number: 0,
            is_querying: false,
            held: BTreeMap::new(),
            lost: BTreeSet::new(),
            ownership_check: None,
            products: Products::default(),
        }
    }

    /// Returns its session, if one is open.
    pub(crate) fn session(&self) -> Option<SessionId> {
        match self.session {
            SessionState::Open(session) => Some(session),
            _ => None,
        }
    }

    /// Returns the server that it asks.
    #[cfg(test)]
    pub(crate) fn leader(&self) -> ServerId {
        self.leader
    }

    /// Returns its requests that are not over yet.
    pub(crate) fn asked(&self) -> &BTreeMap<Sequence, PendingRequest> {
        &self.pending
    }

    /// Returns the locks that it holds, with the number of releases that free each.
    pub(crate) fn held(&self) -> &BTreeMap<LockId, u32> {
        &self.held
    }

    fn handle(&mut self, input: InputOf<Self>, fx: &mut Fx) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks, fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Server(from), body } => self.on_message(from, body, fx),
            Input::Fired(RaftClientTimer::Retry) => self.retry(fx),
            Input::Fired(RaftClientTimer::Renew) => self.renew(fx),
            Input::Fired(RaftClientTimer::Validity(number)) => self.validity_ended(number, fx),
            Input::Fired(RaftClientTimer::Query) => self.query(fx),
            Input::Fired(RaftClientTimer::GiveUp(sequence)) => self.give_up(sequence, fx),
            _ => {}
        }
    }

    fn on_message(&mut self, from: ServerId, body: RaftMessage, fx: &mut Fx) {
        match body {
            RaftMessage::Redirect(leader) => return self.redirected(from, leader, fx),
            RaftMessage::StaleHolder(holder) => return self.on_stale_holder(holder, fx),
            RaftMessage::Reply(Reply::Opened { owner, attempt, session }) if owner == self.me => {
                self.opened(attempt, session, fx);
            }
            RaftMessage::Reply(Reply::Alive { session, number }) => self.alive(session, number, fx),
            RaftMessage::Reply(Reply::Gone { session }) if self.session() == Some(session) => {
                self.lose_session_with_products(fx);
            }
            RaftMessage::Reply(Reply::Answer { session, sequence, answer })
                if self.session() == Some(session) =>
            {
                self.answered_with_products(sequence, answer, fx);
            }
            RaftMessage::Holder(holder) => self.on_holder(holder, fx),
            RaftMessage::Watched(holder) => self.watched(holder, fx),
            _ => {}
        }
        self.has_response = true;
        self.connected(from, fx);
        self.redirections = 0;
        self.attach(from, fx);
        self.resend_watches(false, fx);
    }
}

impl Node for RaftClient {
    type Message = RaftMessage;
    type Timer = RaftClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        self.handle_with_products(input, fx);
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.check_ownership(lock, fx);
    }

    /// The request goes to every server, and the leader executes it.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, RaftMessage)> {
        let Some(session) = self.session() else { return Vec::new() };
        let operations = match act {
            OperatorAct::EndSession => vec![Operation::CloseSession { session }],
            OperatorAct::DeleteLocks => {
                let locks = self.held.keys();
                locks.map(|lock| Operation::DeleteLock { session, lock: *lock }).collect()
            }
        };
        let to_all = |operation: Operation| {
            let servers = (0..self.servers).map(|server| ServerId::at(server).into());
            servers.map(move |server| (server, RaftMessage::Propose(operation.clone())))
        };
        operations.into_iter().flat_map(to_all).collect()
    }
}
