//! The Redlock client, which runs one ballot at a time.
//!
//! It reads its clock twice per ballot: before sending the first request, and on reaching a
//! majority. If the validity has ended by then, the ballot fails. The validity timer cannot replace
//! this check, because a client that was paused may receive its queued votes before that timer
//! fires.

mod extension;
mod reconnect;
mod retry;
#[cfg(test)]
mod tests;
mod voting;

use super::{RedisSettings, Redlock};
use crate::common::eviction;
use crate::common::message::{
    RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest, RedisValue,
};
use extension::Extensions;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The timers of a Redlock client. Each carries the number of its ballot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedlockTimer {
    /// The time for answers is over: servers that have not answered are taken for silent.
    Answers(LockId, u32),
    /// The wait after a lost ballot is over: the client holds another one.
    Retry(LockId, u32),
    /// The acquire that began with this ballot took too long.
    GiveUp(LockId, u32),
    /// The release took too long.
    ReleaseOver(LockId, u32),
    /// The validity that counts from this ballot is over.
    Validity(LockId, u32),
    /// The next extension of a held lock is due.
    Extend(LockId, u32),
    /// The validity that counts from this ballot's extension with this number has ended.
    ExtendedValidity(LockId, u32, u32),
}

/// A set of servers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Votes(u64);

impl Votes {
    fn insert(&mut self, server: ServerId) {
        self.0 |= 1 << server.index();
    }

    fn remove(&mut self, server: ServerId) {
        self.0 &= !(1 << server.index());
    }

    /// Returns true if a server is in the set.
    pub(crate) fn contains(self, server: ServerId) -> bool {
        self.0 & (1 << server.index()) != 0
    }

    /// Returns the number of servers in the set.
    pub(crate) fn count(self) -> usize {
        self.0.count_ones() as usize
    }
}

/// The stages of a client with a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Stage {
    /// It waits for votes.
    Asking,
    /// It waits before it asks again.
    Waiting,
    /// It has a majority.
    Held,
    /// It waits for servers to delete its value.
    Releasing,
}

/// The state of a client for one lock that it wants or holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ballot {
    /// The number of the ballot, which is part of its value at the servers.
    pub serial: u32,
    /// The stage that it has reached.
    pub stage: Stage,
    /// The servers that set the value; in a release, those that deleted it.
    pub yes: Votes,
    /// The servers that have another value; in a release, those that had nothing to delete.
    pub no: Votes,
    /// The number of the first ballot of this acquire.
    first: u32,
    /// The number of ballots that were lost.
    lost: u32,
    /// The last wait, where the next one depends on it.
    waited: Duration,
    /// The servers that were asked more than once in the release. If such a server has nothing to
    /// delete, an earlier copy of the request may have deleted it.
    again: Votes,
    /// Set if a ballot that was given up may still find a majority.
    doubtful: bool,
    /// The reading of its clock from which the validity counts; `None` before the first look.
    began: Option<Reading>,
    /// The number of times that the current request was resent.
    repeats: u32,
    /// The servers whose connection failed during the current request.
    refused: Votes,
    /// The servers to which the client must reconnect, because the last attempt timed out on a majority.
    disconnected: Votes,
    /// Set while the client waits for the servers to delete the keys of a failed attempt.
    is_cleaning: bool,
    /// Set if `acquire_timeout` has passed during an attempt, which is then the last.
    is_overdue: bool,
    extensions: Extensions,
}

impl Ballot {
    fn has_vote(&self, server: ServerId) -> bool {
        self.yes.contains(server) || self.no.contains(server)
    }

    /// Forgets the responses to the previous request.
    fn clear_votes(&mut self) {
        (self.yes, self.no) = Default::default();
        self.refused = self.disconnected;
        self.repeats = 0;
    }
}

/// The client of [`Redlock`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RedlockClient {
    settings: RedisSettings,
    servers: usize,
    quorum: usize,
    renews: bool,
    /// The settings in which client libraries differ.
    library: Redlock,
    me: Owner,
    serial: u32,
    ballots: BTreeMap<LockId, Ballot>,
    /// For each lock, the number of the last ballot whose votes are left to expire: its lock was
    /// lost, or it outlasted its validity and the client does not delete orphans.
    lost: BTreeMap<LockId, u32>,
    /// The keys that failed attempts may have left, each with its ballot; see [`Redlock::keeps_votes`].
    kept: BTreeSet<(LockId, ServerId, u32)>,
    /// The servers whose connection is closed; see [`Redlock::reconnects_lazily`].
    closed: Votes,
    /// The lock for whose ballot it looks at its clock.
    looks_for: Option<LockId>,
    /// The lock for whose next wait it draws a number.
    draws_for: Option<LockId>,
}

type Fx = Effects<RedlockClient>;

impl RedlockClient {
    pub(super) fn new(redlock: &Redlock, id: ClientId) -> Self {
        assert!(redlock.servers <= 64, "a set of votes has 64 places");
        Self {
            settings: redlock.settings,
            servers: redlock.servers,
            quorum: redlock.quorum(),
            renews: redlock.renews,
            me: Owner::first(id),
            library: *redlock,
            serial: 0,
            ballots: BTreeMap::new(),
            lost: BTreeMap::new(),
            kept: BTreeSet::new(),
            closed: Votes::default(),
            looks_for: None,
            draws_for: None,
        }
    }

    /// Returns its state for each lock that it wants or holds.
    #[cfg(test)]
    pub(crate) fn ballots(&self) -> &BTreeMap<LockId, Ballot> {
        &self.ballots
    }

    fn handle(&mut self, input: InputOf<Self>, fx: &mut Fx) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Server(server), body: RedisMessage::Reply(reply) } => {
                self.on_reply(server, &reply, fx)
            }
            Input::Fired(timer) => self.fire(timer, fx),
            Input::Clock(Clock::Monotonic, now) => self.looked(now, fx),
            Input::Drawn(draw) => self.drawn(draw, fx),
            _ => {}
        }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Fx) {
        if self.ballots.contains_key(&lock) {
            let definite = true;
            fx.notify(LockEvent::Refused { lock, definite });
            return;
        }
        let first = self.serial + 1;
        let ballot = Ballot {
            serial: first,
            stage: Stage::Asking,
            yes: Votes::default(),
            no: Votes::default(),
            first,
            lost: 0,
            waited: Duration::ZERO,
            again: Votes::default(),
            doubtful: false,
            began: None,
            repeats: 0,
            refused: Votes::default(),
            disconnected: Votes::default(),
            is_cleaning: false,
            is_overdue: false,
            extensions: Extensions::default(),
        };
        self.ballots.insert(lock, ballot);
        let patience = self.settings.acquire_timeout;
        fx.arm(RedlockTimer::GiveUp(lock, first), Clock::Monotonic, patience);
        self.ask(lock, fx);
    }

    /// Begins a ballot with a look at the clock.
    fn ask(&mut self, lock: LockId, fx: &mut Fx) {
        self.serial += 1;
        let Some(ballot) = self.ballots.get_mut(&lock) else {
            return;
        };
        ballot.serial = self.serial;
        ballot.stage = Stage::Asking;
        ballot.clear_votes();
        ballot.began = None;
        self.look(lock, fx);
    }

    fn look(&mut self, lock: LockId, fx: &mut Fx) {
        self.looks_for = Some(lock);
        fx.read_clock(Clock::Monotonic);
    }

    /// Goes on with the ballot for which it looked at its clock: asks the servers, or takes the lock
    /// if there is validity left.
    fn looked(&mut self, now: Reading, fx: &mut Fx) {
        let Some(lock) = self.looks_for.take() else {
            return;
        };
        let Some(ballot) = self.ballots.get_mut(&lock) else {
            return;
        };
        if let Some(began) = ballot.began.filter(|_| self.renews) {
            let elapsed = Duration::from_nanos(now.0.saturating_sub(began.0));
            ballot.extensions = Extensions::after(elapsed);
        }
        match ballot.began {
            Some(_) if !self.library.checks_validity => self.granted(lock, fx),
            None => {
                ballot.began = Some(now);
                self.ask_all(lock, fx);
            }
            Some(began) if now < began + self.settings.validity() => self.granted(lock, fx),
            Some(_) => self.outlasted(lock, fx),
        }
    }

    /// Handles a ballot that outlasted its validity. rslock returns `TtlExceeded` once all servers
    /// have voted, and deletes nothing.
    fn outlasted(&mut self, lock: LockId, fx: &mut Fx) {
        let ballot = self.ballots[&lock];
        if !self.settings.deletes_orphans {
            self.lost.insert(lock, ballot.serial);
        }
        if !self.awaits_every_server(&ballot) {
            self.lose_ballot(lock, fx);
        }
    }

    /// Asks all servers at once. The validity counts from before the first request leaves.
    fn ask_all(&mut self, lock: LockId, fx: &mut Fx) {
        let serial = self.serial;
        let validity = RedlockTimer::Validity(lock, serial);
        fx.arm(validity, Clock::Monotonic, self.settings.validity());
        let lease = self.settings.lease;
        let fenced = false;
        self.send_all(lock, serial, RedisCommand::SetNxPx { lease, fenced }, fx);
        let answers = RedlockTimer::Answers(lock, serial);
        fx.arm(answers, Clock::Monotonic, self.settings.request_timeout);
    }

    fn on_reply(&mut self, server: ServerId, reply: &RedisReply, fx: &mut Fx) {
        let lock = reply.lock;
        let me = self.me;
        let ballot = self.ballots.get_mut(&lock).filter(|ballot| {
            let serial = ballot.serial;
            reply.value == RedisValue { owner: me, serial }
        });
        let stage = ballot.as_ref().map(|ballot| ballot.stage);
        match (reply.answer, stage, ballot) {
            (RedisAnswer::Reset | RedisAnswer::Refused, Some(_), _) => {
                self.connection_failed(lock, server, reply.answer, fx);
            }
            (RedisAnswer::Taken { .. }, Some(Stage::Asking), Some(ballot)) => {
                ballot.yes.insert(server);
                self.count_votes(lock, fx);
            }
            (RedisAnswer::Taken { .. }, Some(Stage::Held), _) => {}
            // No library reads the reply to an attempt that has ended.
            (RedisAnswer::Taken { .. }, ..) if self.settings.reply_timeout.is_some() => {}
            // A vote that the client does not wait for any more is deleted. That of an earlier life
            // expires by itself, and so does that of a lock that was lost.
            (RedisAnswer::Taken { .. }, stage, ballot)
                if reply.value.owner == me && self.lost.get(&lock) != Some(&reply.value.serial) =>
            {
                if let (Some(Stage::Releasing), Some(ballot)) = (stage, ballot) {
                    ballot.again.insert(server);
                }
                send(server, lock, reply.value, RedisCommand::DelIfMine, fx);
            }
            (RedisAnswer::Held, Some(Stage::Asking), Some(ballot)) => {
                ballot.no.insert(server);
                self.count_votes(lock, fx);
            }
            (RedisAnswer::Deleted(_), Some(Stage::Waiting), Some(ballot)) if ballot.is_cleaning => {
                ballot.no.insert(server);
                self.check_cleanup(lock, fx);
            }
            (RedisAnswer::Prolonged { renewal, mine }, Some(Stage::Held), _) => {
                self.extended(lock, server, renewal, mine, fx);
            }
            (RedisAnswer::Deleted(done), Some(Stage::Releasing), Some(ballot)) => {
                if done {
                    ballot.yes.insert(server);
                    ballot.no.remove(server);
                } else if !ballot.yes.contains(server) {
                    ballot.no.insert(server);
                }
                self.judge_release(lock, fx);
            }
            _ => {}
        }
    }

    fn fire(&mut self, timer: RedlockTimer, fx: &mut Fx) {
        let (RedlockTimer::Answers(lock, serial)
        | RedlockTimer::Retry(lock, serial)
        | RedlockTimer::GiveUp(lock, serial)
        | RedlockTimer::ReleaseOver(lock, serial)
        | RedlockTimer::Extend(lock, serial)
        | RedlockTimer::ExtendedValidity(lock, serial, _)
        | RedlockTimer::Validity(lock, serial)) = timer;
        let Some(ballot) = self.ballots.get(&lock).copied() else {
            return;
        };
        let current = ballot.serial == serial;
        if current && matches!(timer, RedlockTimer::Answers(..)) && ballot.stage != Stage::Held {
            self.close_silent_connections(&ballot, fx);
        }
        let awaits_votes = ballot.stage == Stage::Asking
            && self.is_open(&ballot)
            && self.settings.awaits_reply(ballot.repeats + 1);
        let awaits_all_votes = self.library.awaits_all_votes && ballot.stage == Stage::Asking;
        let must_finish = awaits_votes || awaits_all_votes || ballot.is_cleaning;
        match (timer, ballot.stage) {
            (RedlockTimer::Answers(..), _) if current && awaits_votes => {
                let command = RedisCommand::SetNxPx { lease: self.settings.lease, fenced: false };
                self.resend(lock, command, fx);
            }
            (RedlockTimer::Answers(..), _) if current && ballot.is_cleaning => {
                self.continue_cleanup(lock, fx);
            }
            (RedlockTimer::GiveUp(..), _) if ballot.first == serial && must_finish => {
                self.ballots.insert(lock, Ballot { is_overdue: true, ..ballot });
                fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
            }
            (RedlockTimer::Answers(..), _) if current && awaits_all_votes => {
                self.close_ballot(lock, fx);
            }
            (RedlockTimer::Validity(..), Stage::Asking) if !self.library.checks_validity => {}
            (RedlockTimer::Validity(..), Stage::Asking) if current => self.outlasted(lock, fx),
            (RedlockTimer::Answers(..), Stage::Asking) if current => self.lose_ballot(lock, fx),
            (RedlockTimer::Retry(..), Stage::Waiting) if current => self.ask(lock, fx),
            (RedlockTimer::GiveUp(..), Stage::Asking | Stage::Waiting)
                if ballot.first == serial =>
            {
                self.give_up(lock, fx);
            }
            (RedlockTimer::Validity(..), Stage::Held) if current => {
                self.validity_ended(lock, 0, fx)
            }
            (RedlockTimer::ExtendedValidity(_, _, number), Stage::Held) if current => {
                self.validity_ended(lock, number, fx);
            }
            (RedlockTimer::Extend(..), Stage::Held) if current => self.extend(lock, fx),
            (RedlockTimer::Answers(..), Stage::Held) if current => self.send_extension(lock, fx),
            (RedlockTimer::Answers(..), Stage::Releasing) if current => {
                self.delete_again(lock, fx);
            }
            (RedlockTimer::ReleaseOver(..), Stage::Releasing) if current => {
                self.end_release(lock, serial, Completion::Unknown, fx);
            }
            _ => {}
        }
    }

    fn granted(&mut self, lock: LockId, fx: &mut Fx) {
        if let Some(ballot) = self.ballots.get_mut(&lock) {
            ballot.stage = Stage::Held;
            ballot.disconnected = Votes::default();
            fx.disarm(RedlockTimer::Answers(lock, ballot.serial));
            fx.disarm(RedlockTimer::GiveUp(lock, ballot.first));
            let token = None;
            fx.notify(LockEvent::Granted { lock, token });
            self.schedule_first_extension(lock, fx);
        }
    }

    fn release(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else {
            // It was lost before.
            let outcome = Completion::Failed;
            fx.notify(LockEvent::Released { lock, outcome });
            return;
        };
        if ballot.stage != Stage::Held {
            return;
        }
        ballot.stage = Stage::Releasing;
        ballot.clear_votes();
        let serial = ballot.serial;
        fx.disarm(RedlockTimer::Validity(lock, serial));
        let patience = self.settings.release_timeout;
        fx.arm(RedlockTimer::ReleaseOver(lock, serial), Clock::Monotonic, patience);
        self.send_all(lock, serial, RedisCommand::DelIfMine, fx);
        self.delete_kept_votes(lock, fx);
        let answers = RedlockTimer::Answers(lock, serial);
        fx.arm(answers, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Repeats the release at the servers that have not answered, unless a majority of deletions
    /// has become impossible, whatever they answer.
    fn delete_again(&mut self, lock: LockId, fx: &mut Fx) {
        let lacks_a_vote = self.ballots.get(&lock).is_some_and(|ballot| self.lacks_a_vote(ballot));
        let Some(ballot) = self.ballots.get_mut(&lock) else {
            return;
        };
        let serial = ballot.serial;
        let has_failed = ballot.no.count() > self.servers - self.quorum;
        if !lacks_a_vote && (has_failed || self.library.awaits_all_votes) {
            self.end_release(lock, serial, Completion::Unknown, fx);
            return;
        }
        for server in (0..self.servers).map(ServerId::at) {
            if !ballot.has_vote(server) {
                ballot.again.insert(server);
            }
        }
        self.resend(lock, RedisCommand::DelIfMine, fx);
    }

    /// Ends the release if the answers settle how.
    ///
    /// A majority of deletions took the lock from its owner. Fewer deletions do not prove that the
    /// owner had lost the lock before: the missing votes may have expired after the first deletion,
    /// and then it was the release that ended the majority. So the release certainly took no effect
    /// only if no server deleted anything.
    fn judge_release(&mut self, lock: LockId, fx: &mut Fx) {
        let ballot = self.ballots[&lock];
        let (yes, no) = (ballot.yes.count(), ballot.no.count());
        let outcome = if self.lacks_a_vote(&ballot) {
            return;
        } else if yes >= self.quorum {
            Completion::Done
        } else if yes + no < self.servers {
            return;
        } else if yes == 0 && ballot.again.count() == 0 && self.library.reports_failed_release {
            Completion::Failed
        } else {
            Completion::Unknown
        };
        self.end_release(lock, ballot.serial, outcome, fx);
    }

    fn end_release(&mut self, lock: LockId, serial: u32, outcome: Completion, fx: &mut Fx) {
        self.ballots.remove(&lock);
        fx.disarm(RedlockTimer::Answers(lock, serial));
        fx.disarm(RedlockTimer::ReleaseOver(lock, serial));
        fx.notify(LockEvent::Released { lock, outcome });
    }

    fn value(&self, serial: u32) -> RedisValue {
        RedisValue { owner: self.me, serial }
    }

    fn send_all(&self, lock: LockId, serial: u32, command: RedisCommand, fx: &mut Fx) {
        for server in (0..self.servers).map(ServerId::at) {
            send(server, lock, self.value(serial), command, fx);
        }
    }
}

fn send(server: ServerId, lock: LockId, value: RedisValue, command: RedisCommand, fx: &mut Fx) {
    let request = RedisRequest { lock, value, command };
    fx.send(server, RedisMessage::Request(request));
}

impl Node for RedlockClient {
    type Message = RedisMessage;
    type Timer = RedlockTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        if self.library.reconnects_lazily {
            self.step_with_lazy_reconnects(input, fx);
        } else {
            self.handle(input, fx);
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, RedisMessage)> {
        let held = self.ballots.iter().filter(|(_, ballot)| ballot.stage == Stage::Held);
        let evictions = held.map(|(lock, _)| RedisRequest::eviction(*lock, self.me));
        eviction::operated(act, evictions, self.servers, RedisMessage::Request)
    }
}
