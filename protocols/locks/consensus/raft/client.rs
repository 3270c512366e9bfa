//! The client: it finds the leader, maintains a session, and acquires and releases locks in it.
//!
//! It contacts one server, follows redirects, and tries the next server after a timeout. A retried
//! request keeps its sequence number, so it takes effect once. The reference client measures its
//! session on its own clock, from when it *sent* the latest acknowledged renewal. The servers start
//! counting later, so the client is the first to notice expiry. It then abandons the session with
//! all its locks and requests, notifies its application once, and opens a new session.
//!
//! The reference client is `requests`, `retry` and `session`, and `confirm` for ownership checks.
//! The other modules imitate real client libraries, and do nothing with the default settings.

mod confirm;
mod connection;
mod home;
mod loss;
mod outage;
mod recheck;
mod requests;
mod retry;
mod session;
#[cfg(test)]
mod tests;
pub(super) mod watch;

use self::connection::Connection;
use self::outage::Outage;
use self::session::{Attempts, SessionState};
use self::watch::Watch;
use super::lock_table::{Answer, Operation, Reply, Sequence, SessionId};
use super::message::RaftMessage;
use super::node_settings::NodeSettings;
use super::settings::RaftSettings;
use locklab_contract::contract::{Clock, Effects, Input, InputOf, LockSet, Node, OperatorAct};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The timers of a client, all on its monotonic clock.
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
    /// Set while a sticky session is bound to that server.
    is_attached: bool,
    /// The number of redirections that it has followed since it last waited.
    redirections: usize,
    retry: Retry,
    /// Set if any server has responded since the retry timer was armed.
    has_response: bool,
    connection: Connection,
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
    /// The locks whose ownership the servers have recently confirmed.
    cached: BTreeSet<LockId>,
    /// The locks that it waits for or holds, if it uses blocking queries.
    watches: BTreeMap<LockId, Watch>,
    watch_number: u64,
    /// The releases that the application did not request, and is not notified of.
    unreported: BTreeSet<Sequence>,
    outage: Outage,
    /// The grants that wait for a renewal, each with the first attempt that confirms it.
    unconfirmed: BTreeMap<Sequence, (u64, Answer)>,
}

type Fx = Effects<RaftClient>;

impl RaftClient {
    pub(super) fn new(id: ClientId, servers: usize, settings: RaftSettings) -> Self {
        Self {
            settings: NodeSettings::new(settings),
            servers,
            me: Owner::first(id),
            leader: ServerId::at(id.index() % servers),
            is_attached: false,
            redirections: 0,
            retry: Retry::Never,
            has_response: false,
            connection: Connection::default(),
            session: SessionState::None,
            attempts: Attempts::default(),
            sequence: Sequence::default(),
            pending: BTreeMap::new(),
            query_number: 0,
            is_querying: false,
            held: BTreeMap::new(),
            lost: BTreeSet::new(),
            ownership_check: None,
            cached: BTreeSet::new(),
            watches: BTreeMap::new(),
            watch_number: 0,
            unreported: BTreeSet::new(),
            outage: Outage::default(),
            unconfirmed: BTreeMap::new(),
        }
    }

    /// Returns its session, if one is open.
    pub fn session(&self) -> Option<SessionId> {
        match self.session {
            SessionState::Open(session) => Some(session),
            _ => None,
        }
    }

    /// Returns the server that it asks.
    pub fn leader(&self) -> ServerId {
        self.leader
    }

    /// Returns its requests that are not over yet.
    pub fn asked(&self) -> &BTreeMap<Sequence, PendingRequest> {
        &self.pending
    }

    /// Returns the locks that it holds, with the number of releases that free each.
    pub fn held(&self) -> &BTreeMap<LockId, u32> {
        &self.held
    }

    fn on_message(&mut self, from: ServerId, body: RaftMessage, fx: &mut Fx) {
        match body {
            RaftMessage::Redirect(leader) => return self.redirected(from, leader, fx),
            RaftMessage::Disconnected => return self.disconnected(from, fx),
            RaftMessage::WatchFailed(query) => return self.watch_failed(from, query, fx),
            RaftMessage::StaleHolder(holder) => return self.on_stale_holder(holder, fx),
            RaftMessage::Reply(Reply::Opened { owner, attempt, session }) if owner == self.me => {
                self.opened(attempt, session, fx);
            }
            RaftMessage::Reply(Reply::Alive { .. }) if self.has_timed_out() => return,
            RaftMessage::Reply(Reply::Alive { session, number }) => self.alive(session, number, fx),
            RaftMessage::Reply(Reply::Gone { session }) if self.session() == Some(session) => {
                self.session_gone(fx);
            }
            RaftMessage::Reply(Reply::Answer { session, sequence, answer })
                if self.session() == Some(session) =>
            {
                self.replied(sequence, answer, fx);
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
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(command) => self.command(command, fx),
            Input::Message { .. } if self.is_asleep() => {}
            Input::Message { from: NodeId::Server(from), body } => self.on_message(from, body, fx),
            Input::Drawn(jitter) => self.sleep(jitter, fx),
            Input::Fired(timer) => match timer {
                RaftClientTimer::Retry => self.retry(fx),
                RaftClientTimer::Renew if self.may_reconnect() => {
                    fx.arm(RaftClientTimer::Ping, Clock::Monotonic, Duration::ZERO);
                }
                RaftClientTimer::Renew | RaftClientTimer::Ping => self.renew(fx),
                RaftClientTimer::Validity(number) => self.validity_ended(number, fx),
                RaftClientTimer::Query => self.query(fx),
                RaftClientTimer::GiveUp(sequence) => self.give_up(sequence, fx),
                RaftClientTimer::Cached(lock) => _ = self.cached.remove(&lock),
                RaftClientTimer::Watch(lock) => self.watch_again(lock, fx),
                RaftClientTimer::ReadTimeout => self.read_timed_out(fx),
                RaftClientTimer::Listener => self.report_losses(fx),
                RaftClientTimer::Failover => self.is_attached = false,
                RaftClientTimer::Unlock => self.release_suspended(fx),
            },
            _ => {}
        }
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
