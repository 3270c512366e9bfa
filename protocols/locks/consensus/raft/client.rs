//! The client: it finds the leader, maintains a session, and acquires and releases locks in it.
//!
//! It contacts one server, follows redirects, and tries the next server after a timeout. A retried
//! request keeps its sequence number, so it takes effect once. The reference client measures its
//! session on its own clock, from when it *sent* the latest acknowledged renewal. The servers start
//! counting later, so the client is the first to notice expiry. It then abandons the session with
//! all its locks and requests, notifies its application once, and opens a new session.

mod confirm;
mod connection;
mod home;
mod loss;
mod outage;
mod recheck;
mod session;
#[cfg(test)]
mod tests;
pub(super) mod watch;

use self::connection::Connection;
use self::outage::Outage;
use self::session::{Attempts, Standing};
use self::watch::Watch;
use super::lock_table::{Answer, Operation, RaftRequest, Reply, Sequence, SessionId};
use super::message::{Holder, Query, RaftMessage};
use super::node_settings::NodeSettings;
use super::settings::RaftSettings;
use locklab_contract::contract::{
    Clock, Command, Completion, Effects, Input, InputOf, LockEvent, LockSet, Mode, Node,
    OperatorAct,
};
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
    /// The time at which a connection listener tells the application of a loss.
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
    /// An acquire that stands in the queues of its locks.
    Waits(LockSet),
    /// An acquire whose cancellation is on its way.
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
    InTime,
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
    /// Set if any server was heard from since the retry timer was armed.
    heard: bool,
    connection: Connection,
    standing: Standing,
    attempts: Attempts,
    /// The number of the last command.
    sequence: Sequence,
    asked: BTreeMap<Sequence, PendingRequest>,
    /// The number of the last question.
    question: u64,
    /// Set while that question has no answer.
    questioning: bool,
    /// The locks that it holds, with the number of releases that free each.
    held: BTreeMap<LockId, u32>,
    /// The locks of a session that is over, while the application has not been told.
    lost: BTreeSet<LockId>,
    /// The lock of which it asks whether it is still its own, and the number of the first question about that.
    confirms: Option<(LockId, u64)>,
    /// The locks of which the servers have said of late that they are its own.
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
            heard: false,
            connection: Connection::default(),
            standing: Standing::None,
            attempts: Attempts::default(),
            sequence: Sequence::default(),
            asked: BTreeMap::new(),
            question: 0,
            questioning: false,
            held: BTreeMap::new(),
            lost: BTreeSet::new(),
            confirms: None,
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
        match self.standing {
            Standing::Open(session) => Some(session),
            _ => None,
        }
    }

    /// Returns the server that it asks.
    pub fn leader(&self) -> ServerId {
        self.leader
    }

    /// Returns its requests that are not over yet.
    pub fn asked(&self) -> &BTreeMap<Sequence, PendingRequest> {
        &self.asked
    }

    /// Returns the locks that it holds, with the number of releases that free each.
    pub fn held(&self) -> &BTreeMap<LockId, u32> {
        &self.held
    }

    fn command(&mut self, command: Command, fx: &mut Fx) {
        if let Command::Acquire { locks } = &command {
            self.recover(locks, fx);
        }
        match command {
            Command::Acquire { locks } if self.reveals_loss(&locks) => {
                self.tell_of_losses(fx);
                locks
                    .iter()
                    .for_each(|lock| fx.notify(LockEvent::Refused { lock, definite: true }));
            }
            Command::Acquire { locks } if self.settings.blocking_queries => {
                self.wait_for(locks.only(), fx);
            }
            Command::Acquire { locks } => {
                let sequence = self.ask(PendingRequest::Acquire(locks), fx);
                if !self.settings.acquire_timeout.is_zero() {
                    let patience = self.settings.acquire_timeout;
                    fx.arm(RaftClientTimer::GiveUp(sequence), Clock::Monotonic, patience);
                }
            }
            Command::Release { lock } => {
                let Some(depth) = self.held.get_mut(&lock) else {
                    self.lost.remove(&lock);
                    // It was lost before, and the servers may or may not have freed it by now.
                    fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
                    return;
                };
                *depth -= 1;
                if *depth == 0 {
                    self.held.remove(&lock);
                    self.unwatch(lock, fx);
                }
                self.ask(PendingRequest::Release(lock), fx);
            }
        }
    }

    /// Makes a request under a new number.
    fn ask(&mut self, asked: PendingRequest, fx: &mut Fx) -> Sequence {
        self.sequence = Sequence(self.sequence.0 + 1);
        let sequence = self.sequence;
        self.asked.insert(sequence, asked);
        if self.standing == Standing::None {
            self.open(fx);
        }
        self.send(sequence, fx);
        self.retry_later(fx);
        sequence
    }

    /// Sends a command, or sends it again under the same number.
    fn send(&self, sequence: Sequence, fx: &mut Fx) {
        let Standing::Open(session) = self.standing else {
            return;
        };
        let request = match self.asked.get(&sequence) {
            Some(PendingRequest::Acquire(locks)) if self.is_unlocking(locks) => return,
            Some(PendingRequest::Acquire(locks)) => RaftRequest::Acquire {
                locks: locks.clone(),
                wait: !self.settings.acquire_timeout.is_zero() || self.settings.try_lock_queues,
            },
            Some(PendingRequest::Release(lock)) => RaftRequest::Release { lock: *lock },
            Some(PendingRequest::Cancel(acquire)) => RaftRequest::Cancel { acquire: *acquire },
            Some(PendingRequest::Waits(_) | PendingRequest::GivenUp(_)) | None => return,
        };
        let first = self.asked.keys().take(1).chain(self.outage.stranded.keys()).min();
        let answered_below = first.copied().unwrap_or(sequence);
        let owner = self.me;
        let command = Operation::Command { owner, session, sequence, answered_below, request };
        self.transmit(self.leader, RaftMessage::Propose(command), fx);
    }

    fn hear(&mut self, from: ServerId, body: RaftMessage, fx: &mut Fx) {
        match body {
            RaftMessage::Redirect(leader) => return self.redirected(from, leader, fx),
            RaftMessage::Disconnected => return self.disconnected(from, fx),
            RaftMessage::WatchFailed(query) => return self.watch_failed(from, query, fx),
            RaftMessage::StaleHolder(holder) => return self.learn_stale(holder, fx),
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
            RaftMessage::Holder(holder) => self.learn(holder, fx),
            RaftMessage::Watched(holder) => self.watched(holder, fx),
            _ => {}
        }
        self.heard = true;
        self.connected(from, fx);
        self.redirections = 0;
        self.attach(from, fx);
        self.resend_watches(false, fx);
    }

    /// Handles the answer of a server that does not lead.
    fn redirected(&mut self, from: ServerId, leader: Option<ServerId>, fx: &mut Fx) {
        self.redirect_stream(from, leader, fx);
        self.redirect_monitors(from, fx);
        if leader.is_none() {
            self.limit_releases(fx);
        }
        if from != self.leader {
            return;
        }
        // A server that has crashed or has no leader closes its connections.
        self.is_attached &= leader.is_some();
        if leader.is_none() && std::mem::take(&mut self.connection.is_kept) {
            self.suspended(fx);
        }
        match leader {
            // Servers that are not up to date may send a client in circles.
            Some(leader) if self.redirections < self.servers => {
                self.redirections += 1;
                self.move_to(leader);
                self.ask_again(fx);
            }
            // No server leads, or not yet. A new leader makes itself known within a heartbeat, and
            // a renewal must not wait for longer: nor for each question that is answered like that.
            _ if self.retry == Retry::InTime => {
                self.retry = Retry::Soon;
                self.heard = false;
                fx.arm(RaftClientTimer::Retry, Clock::Monotonic, self.settings.heartbeat);
            }
            _ => {}
        }
    }

    fn answered(&mut self, sequence: Sequence, answer: Answer, fx: &mut Fx) {
        let Some(asked) = self.asked.get(&sequence).cloned() else {
            return;
        };
        match (asked, answer) {
            (
                PendingRequest::Acquire(locks)
                | PendingRequest::Waits(locks)
                | PendingRequest::GivenUp(locks),
                Answer::Granted { token },
            ) => {
                self.over(sequence, fx);
                // Who reads writes nothing that a token could protect, and others may have the same one.
                let token = (self.settings.token && locks.mode() != Mode::READ).then_some(token);
                for lock in locks.iter() {
                    *self.held.entry(lock).or_default() += 1;
                    self.cache(lock, fx);
                    fx.notify(LockEvent::Granted { lock, token });
                    self.monitor(lock, fx);
                }
            }
            (PendingRequest::Acquire(locks), Answer::Refused | Answer::Cancelled)
                if self.settings.blocking_queries =>
            {
                self.over(sequence, fx);
                self.rejected(locks.only(), fx);
            }
            (PendingRequest::Release(lock), _) if self.unreported.contains(&sequence) => {
                self.unreported.remove(&sequence);
                self.over(sequence, fx);
                self.unlocked(lock, fx);
                self.resume_acquires(lock, fx);
            }
            (PendingRequest::Acquire(locks), Answer::Queued) => {
                self.asked.insert(sequence, PendingRequest::Waits(locks));
                if self.settings.acquire_timeout.is_zero() {
                    return self.give_up(sequence, fx);
                }
                fx.arm(RaftClientTimer::Query, Clock::Monotonic, self.settings.query_every);
            }
            (
                PendingRequest::Acquire(locks)
                | PendingRequest::Waits(locks)
                | PendingRequest::GivenUp(locks),
                Answer::Refused | Answer::Cancelled,
            ) => {
                self.over(sequence, fx);
                for lock in locks.iter() {
                    fx.notify(LockEvent::Refused { lock, definite: true });
                }
            }
            (PendingRequest::Release(lock), answer) => {
                self.over(sequence, fx);
                let done = answer == Answer::Released;
                let outcome = if done { Completion::Done } else { Completion::Failed };
                fx.notify(LockEvent::Released { lock, outcome });
                self.unlocked(lock, fx);
            }
            // This is the answer to the acquire: cancelled, or decided before.
            (PendingRequest::Cancel(acquire), answer) => {
                self.asked.remove(&sequence);
                self.answered(acquire, answer, fx);
            }
            _ => {}
        }
    }

    fn over(&mut self, sequence: Sequence, fx: &mut Fx) {
        self.asked.remove(&sequence);
        self.outage.limited.remove(&sequence);
        self.outage.interrupted.remove(&sequence);
        fx.disarm(RaftClientTimer::GiveUp(sequence));
    }

    /// Gives up an acquire after its timeout. The log decides if it was granted before.
    fn give_up(&mut self, sequence: Sequence, fx: &mut Fx) {
        let Some(asked) = self.asked.get(&sequence).cloned() else {
            return;
        };
        if let PendingRequest::Release(lock) = asked {
            return self.fail_release(sequence, lock, fx);
        }
        let (PendingRequest::Acquire(locks) | PendingRequest::Waits(locks)) = asked else {
            return;
        };
        if self.session().is_some() {
            self.asked.insert(sequence, PendingRequest::GivenUp(locks));
            self.ask(PendingRequest::Cancel(sequence), fx);
        } else {
            // It was never sent.
            self.asked.remove(&sequence);
            for lock in locks.iter() {
                fx.notify(LockEvent::Refused { lock, definite: true });
            }
        }
    }

    /// Asks for the holder of a lock that it waits for: the grant may have been lost on its way, or
    /// the leader that was to send it.
    fn query(&mut self, fx: &mut Fx) {
        let waits = self.asked.values().find_map(|asked| match asked {
            PendingRequest::Waits(locks) => locks.iter().next(),
            _ => None,
        });
        let Some(lock) = self.confirms.map(|(lock, _)| lock).or(waits) else {
            self.questioning = false;
            return;
        };
        self.question += 1;
        self.questioning = true;
        self.transmit(self.leader, RaftMessage::Query(Query { number: self.question, lock }), fx);
        fx.arm(RaftClientTimer::Query, Clock::Monotonic, self.settings.query_every);
        self.retry_later(fx);
    }

    fn learn(&mut self, Holder { number, lock, holder }: Holder, fx: &mut Fx) {
        // Servers may take longer than until the question is repeated, and an answer to any of them will do.
        let confirms = self.confirms.is_some_and(|(asked, first)| asked == lock && number >= first);
        if number != self.question && !confirms {
            return;
        }
        self.questioning = false;
        let mine = holder
            .filter(|(owner, session, ..)| *owner == self.me && self.session() == Some(*session));
        if confirms {
            self.confirmed(lock, mine.is_some(), fx);
        } else if let Some((_, _, sequence, token)) = mine {
            match self.rechecks_by_query() {
                true => self.answered(sequence, Answer::Granted { token }, fx),
                false => self.replied(sequence, Answer::Granted { token }, fx),
            }
        }
    }

    /// Returns true if anything waits for an answer.
    fn is_waiting(&self) -> bool {
        let unanswered = |asked: &PendingRequest| {
            !matches!(asked, PendingRequest::Waits(_) | PendingRequest::GivenUp(_))
        };
        self.attempts.unanswered.is_some()
            || self.questioning
            || self.asked.values().any(unanswered)
            || self.watches.values().any(Watch::awaits_response)
    }

    fn retry_later(&mut self, fx: &mut Fx) {
        if self.retry == Retry::Never {
            self.retry = Retry::InTime;
            self.heard = false;
            fx.arm(RaftClientTimer::Retry, Clock::Monotonic, self.settings.request_timeout);
        }
    }

    /// Repeats what was not answered, at the next server if this one was not heard from at all.
    fn retry(&mut self, fx: &mut Fx) {
        let slept = self.is_asleep();
        self.retry = Retry::Never;
        self.redirections = 0;
        if !self.is_waiting() {
            return;
        }
        if !self.heard {
            self.connection.is_down =
                self.settings.handshakes && self.session().is_some() && !self.connection.is_kept;
            self.move_to(ServerId::at((self.leader.index() + 1) % self.servers));
            if !slept && self.backs_off(fx) {
                return;
            }
        }
        self.retry_later(fx);
        if self.attempts.unanswered.is_some() {
            self.attempt(fx);
        }
        self.send_all(fx);
    }

    /// Repeats everything at another server.
    fn ask_again(&mut self, fx: &mut Fx) {
        self.repeat_attempt(fx);
        self.send_all(fx);
    }

    fn send_all(&mut self, fx: &mut Fx) {
        let unanswered: Vec<Sequence> = self.asked.keys().copied().collect();
        for sequence in unanswered {
            self.send(sequence, fx);
        }
        if self.questioning {
            self.query(fx);
        }
        self.resend_watches(true, fx);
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
            Input::Message { from: NodeId::Server(from), body } => self.hear(from, body, fx),
            Input::Drawn(jitter) => self.sleep(jitter, fx),
            Input::Fired(timer) => match timer {
                RaftClientTimer::Retry => self.retry(fx),
                RaftClientTimer::Renew if self.may_reconnect() => {
                    fx.arm(RaftClientTimer::Ping, Clock::Monotonic, Duration::ZERO);
                }
                RaftClientTimer::Renew | RaftClientTimer::Ping => self.renew_in_time(fx),
                RaftClientTimer::Validity(number) => self.outdated(number, fx),
                RaftClientTimer::Query => self.query(fx),
                RaftClientTimer::GiveUp(sequence) => self.give_up(sequence, fx),
                RaftClientTimer::Cached(lock) => _ = self.cached.remove(&lock),
                RaftClientTimer::Watch(lock) => self.watch_again(lock, fx),
                RaftClientTimer::ReadTimeout => self.read_timed_out(fx),
                RaftClientTimer::Listener => self.tell_of_losses(fx),
                RaftClientTimer::Failover => self.is_attached = false,
                RaftClientTimer::Unlock => self.release_suspended(fx),
            },
            _ => {}
        }
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.ask_whose(lock, fx);
    }

    /// Every server is told, and the one that leads does it.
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
