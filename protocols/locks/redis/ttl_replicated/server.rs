//! The server, which is the primary or its replica.

#[cfg(test)]
mod tests;

use super::client::other;
use super::{
    RedisAnswer, RedisMessage, RedisReply, RedisRequest, ReplicaChange, ReplicaDisk,
    ReplicatedMessage, Stream, TtlReplicated,
};
use crate::common::keys::{Keys, KeysChange};
use crate::common::{Retransmissions, Store, StoreTimer};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The timers of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ReplicaTimer {
    /// A timer of its key table.
    Store(StoreTimer),
    /// The next ping of a primary is due.
    Ping,
    /// A replica has heard nothing from its primary since the message of this number.
    Failover(u64),
    /// The change of this number was not acknowledged in time.
    Wait(u64),
}

impl From<StoreTimer> for ReplicaTimer {
    fn from(timer: StoreTimer) -> Self {
        Self::Store(timer)
    }
}

/// A grant that is answered when the replica has it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Waiter {
    offset: u64,
    client: NodeId,
    reply: RedisReply,
}

/// The role of a server, with the state that goes with it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Part {
    Primary {
        /// The number of the last change that the replica has acknowledged.
        acknowledged: u64,
        waiters: Vec<Waiter>,
        /// The time until it drops its replica, or `None` if it never does.
        connected_for: Option<Duration>,
    },
    Replica {
        /// The stream that its state belongs to; `None` before the first copy.
        stream: Option<Stream>,
        /// The number of messages that it has heard from the primary.
        heard: u64,
    },
}

/// A server of [`TtlReplicated`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    setting: TtlReplicated,
    id: ServerId,
    life: Incarnation,
    epoch: u64,
    /// The number of the last change.
    offset: u64,
    part: Part,
    store: Store,
    retransmissions: Retransmissions,
    /// A request that waits for a reading of the wall clock, which is the next input.
    asked: Option<(NodeId, RedisRequest)>,
}

type Fx = Effects<Replica>;

const NEW_REPLICA: Part = Part::Replica { stream: None, heard: 0 };

fn new_primary(connected_for: Option<Duration>) -> Part {
    Part::Primary { acknowledged: 0, waiters: Vec::new(), connected_for }
}

impl Replica {
    pub(super) fn new(setting: &TtlReplicated, id: ServerId, disk: &ReplicaDisk) -> Self {
        let (epoch, primary) = disk.role.unwrap_or((1, id == ServerId(1)));
        Self {
            setting: *setting,
            id,
            life: Incarnation::default(),
            epoch,
            offset: 0,
            part: if primary { new_primary(setting.replica_timeout) } else { NEW_REPLICA },
            store: Store::new(&setting.settings, &disk.keys),
            retransmissions: Retransmissions::new(&setting.settings),
            asked: None,
        }
    }

    /// Returns true if it believes to be the primary.
    pub(crate) fn is_primary(&self) -> bool {
        matches!(self.part, Part::Primary { .. })
    }

    /// Returns the highest epoch that it knows.
    #[cfg(test)]
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns its keys. Those of a replica count for nothing until it is promoted.
    pub(crate) fn keys(&self) -> &Keys {
        self.store.keys()
    }

    /// Returns the stream of its own changes.
    fn stream(&self) -> Stream {
        Stream { epoch: self.epoch, life: self.life }
    }

    fn send_to_peer(&self, body: ReplicatedMessage, fx: &mut Fx) {
        fx.send(other(self.id), body);
    }

    fn start(&mut self, life: Incarnation, fx: &mut Fx) {
        self.life = life;
        // Its role must be durable, whatever the settings say about its keys.
        fx.sync();
        self.store.start(fx);
        self.begin(fx);
    }

    /// Begins to act in its role.
    fn begin(&mut self, fx: &mut Fx) {
        match self.part {
            Part::Primary { .. } => self.ping(fx),
            Part::Replica { heard, .. } => {
                let timer = ReplicaTimer::Failover(heard);
                fx.arm(timer, Clock::Monotonic, self.setting.failover_timeout);
                let epoch = self.epoch;
                self.send_to_peer(ReplicatedMessage::Missing { epoch }, fx);
            }
        }
    }

    fn ping(&mut self, fx: &mut Fx) {
        if let Part::Primary { connected_for: Some(left), .. } = &mut self.part {
            *left = left.saturating_sub(self.setting.ping_every);
        }
        self.replicate(None, fx);
        fx.arm(ReplicaTimer::Ping, Clock::Monotonic, self.setting.ping_every);
    }

    fn replicate(&self, change: Option<KeysChange>, fx: &mut Fx) {
        let stream = self.stream();
        let offset = self.offset;
        let change = ReplicatedMessage::Change { stream, offset, change };
        self.send_to_peer(change, fx);
    }

    /// Takes another role. The account of all locks that it has a key for changes with it.
    fn change_role(&mut self, epoch: u64, part: Part, fx: &mut Fx) {
        self.epoch = epoch;
        self.part = part;
        self.offset = 0;
        self.asked = None;
        self.retransmissions = Retransmissions::new(&self.setting.settings);
        let primary = self.is_primary();
        for (lock, _) in self.store.keys().iter() {
            fx.notify(LeaseEvent::Replaced { lock });
        }
        fx.write(ReplicaChange::Role { epoch, primary });
        fx.sync();
        self.begin(fx);
    }

    /// Promotes a replica that has heard nothing for too long. Leases that have run out since then
    /// end now, by its own clock.
    fn promote(&mut self, fx: &mut Fx) {
        let disconnected = self.setting.replica_timeout.map(|_| Duration::ZERO);
        self.change_role(self.epoch + 1, new_primary(disconnected), fx);
        self.store.run(fx);
    }

    /// Makes it a replica, because the other server has a higher epoch.
    fn demote(&mut self, epoch: u64, fx: &mut Fx) {
        if let Part::Primary { waiters, .. } = &self.part {
            for waiter in waiters {
                answer(waiter.client, &waiter.reply, RedisAnswer::ReadOnly, fx);
            }
        }
        fx.disarm(ReplicaTimer::Ping);
        self.change_role(epoch, NEW_REPLICA, fx);
    }

    /// Compares epochs with the sender of a message, and returns true if they are the same. Becomes
    /// a replica first if the sender's is higher; a primary tells the sender if it is lower.
    fn same_epoch(&mut self, epoch: u64, fx: &mut Fx) -> bool {
        if epoch > self.epoch {
            self.demote(epoch, fx);
        } else if epoch < self.epoch && self.is_primary() {
            self.replicate(None, fx);
        }
        epoch == self.epoch
    }

    fn request(&mut self, from: NodeId, request: &RedisRequest, fx: &mut Fx) {
        if !self.is_primary() {
            let reply = request.reply(RedisAnswer::ReadOnly);
            fx.send(from, ReplicatedMessage::Client(RedisMessage::Reply(reply)));
        } else if self.store.needs_reading(request) {
            self.asked = Some((from, *request));
            fx.read_clock(Clock::Wall);
        } else {
            self.execute(from, request, None, fx);
        }
    }

    fn execute(&mut self, from: NodeId, request: &RedisRequest, now: Option<Reading>, fx: &mut Fx) {
        let (answer, change) = match self.retransmissions.response_to(request) {
            Some(answer) => (answer, None),
            None => self.store.execute(request, now, fx),
        };
        self.retransmissions.record(request, answer);
        self.changed(change, fx);
        let reply = request.reply(answer);
        let offset = self.offset;
        let granted = matches!(answer, RedisAnswer::Taken { .. });
        match &mut self.part {
            Part::Primary { acknowledged, waiters, connected_for }
                if self.setting.wait_for_replica
                    && granted
                    && *acknowledged < offset
                    && *connected_for != Some(Duration::ZERO) =>
            {
                let client = from;
                waiters.push(Waiter { offset, client, reply });
                let timer = ReplicaTimer::Wait(offset);
                fx.arm(timer, Clock::Monotonic, self.setting.wait_timeout);
            }
            _ if request.is_eviction() => {}
            _ => fx.send(from, ReplicatedMessage::Client(RedisMessage::Reply(reply))),
        }
    }

    fn changed(&mut self, change: Option<KeysChange>, fx: &mut Fx) {
        if change.is_some() {
            self.offset += 1;
            self.replicate(change, fx);
        }
    }

    fn acknowledge(&mut self, offset: u64, fx: &mut Fx) {
        let Part::Primary { acknowledged, waiters, connected_for } = &mut self.part else {
            return;
        };
        *connected_for = self.setting.replica_timeout;
        *acknowledged = offset.max(*acknowledged);
        waiters.retain(|waiter| {
            let waits = waiter.offset > offset;
            if !waits {
                fx.disarm(ReplicaTimer::Wait(waiter.offset));
                answer(waiter.client, &waiter.reply, waiter.reply.answer, fx);
            }
            waits
        });
    }

    fn waited(&mut self, offset: u64, fx: &mut Fx) {
        let Part::Primary { waiters, .. } = &mut self.part else {
            return;
        };
        waiters.retain(|waiter| {
            let waits = waiter.offset != offset;
            if !waits {
                answer(waiter.client, &waiter.reply, RedisAnswer::NoReplicas, fx);
            }
            waits
        });
    }

    /// Handles a sign of life of its primary. Returns true if its state belongs to that stream.
    fn on_primary_message(&mut self, theirs: Stream, fx: &mut Fx) -> bool {
        if !self.same_epoch(theirs.epoch, fx) {
            return false;
        }
        let Part::Replica { stream, heard } = &mut self.part else {
            return false;
        };
        fx.disarm(ReplicaTimer::Failover(*heard));
        *heard += 1;
        let timer = ReplicaTimer::Failover(*heard);
        fx.arm(timer, Clock::Monotonic, self.setting.failover_timeout);
        *stream == Some(theirs)
    }

    fn follow(&mut self, theirs: Stream, offset: u64, change: Option<KeysChange>, fx: &mut Fx) {
        let known = self.on_primary_message(theirs, fx);
        if self.is_primary() || theirs.epoch != self.epoch {
            return;
        }
        match change {
            Some(change) if known && offset == self.offset + 1 => {
                self.store.apply(change, fx);
                self.offset = offset;
            }
            _ if known && offset <= self.offset => {}
            _ => {
                let epoch = self.epoch;
                self.send_to_peer(ReplicatedMessage::Missing { epoch }, fx);
                return;
            }
        }
        self.confirm(theirs, fx);
    }

    fn confirm(&self, stream: Stream, fx: &mut Fx) {
        let offset = self.offset;
        self.send_to_peer(ReplicatedMessage::Acknowledged { stream, offset }, fx);
    }

    fn copy(&mut self, theirs: Stream, offset: u64, keys: Keys, fx: &mut Fx) {
        let known = self.on_primary_message(theirs, fx);
        let Part::Replica { stream, .. } = &mut self.part else {
            return;
        };
        if theirs.epoch != self.epoch || (known && offset < self.offset) {
            return;
        }
        *stream = Some(theirs);
        self.offset = offset;
        self.store.replace(keys.clone(), ReplicaChange::Copy(keys), fx);
        self.confirm(theirs, fx);
    }

    fn on_server_message(&mut self, body: ReplicatedMessage, fx: &mut Fx) {
        match body {
            ReplicatedMessage::Change { stream, offset, change } => {
                self.follow(stream, offset, change, fx)
            }
            ReplicatedMessage::Copy { stream, offset, keys } => self.copy(stream, offset, keys, fx),
            ReplicatedMessage::Acknowledged { stream, offset } => {
                if self.same_epoch(stream.epoch, fx) && stream == self.stream() {
                    self.acknowledge(offset, fx);
                }
            }
            ReplicatedMessage::Missing { epoch } => {
                if self.same_epoch(epoch, fx) && self.is_primary() {
                    let copy = ReplicatedMessage::Copy {
                        stream: self.stream(),
                        offset: self.offset,
                        keys: self.store.keys().clone(),
                    };
                    self.send_to_peer(copy, fx);
                }
            }
            ReplicatedMessage::Client(_) => {}
        }
    }

    fn fire(&mut self, timer: ReplicaTimer, fx: &mut Fx) {
        match (timer, &self.part) {
            // A replica ends no lease itself: it waits for the change of its primary.
            (ReplicaTimer::Store(timer), part)
                if timer == StoreTimer::Flush || matches!(part, Part::Primary { .. }) =>
            {
                let change = self.store.fire(timer, fx);
                self.changed(change, fx);
            }
            (ReplicaTimer::Ping, Part::Primary { .. }) => self.ping(fx),
            (ReplicaTimer::Wait(offset), _) => self.waited(offset, fx),
            (ReplicaTimer::Failover(word), Part::Replica { heard, .. }) if word == *heard => {
                self.promote(fx);
            }
            _ => {}
        }
    }
}

fn answer(client: NodeId, reply: &RedisReply, answer: RedisAnswer, fx: &mut Fx) {
    let reply = RedisReply { answer, ..*reply };
    fx.send(client, ReplicatedMessage::Client(RedisMessage::Reply(reply)));
}

impl Node for Replica {
    type Message = ReplicatedMessage;
    type Timer = ReplicaTimer;
    type Disk = ReplicaDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(life) => self.start(life, fx),
            Input::Message {
                from,
                body: ReplicatedMessage::Client(RedisMessage::Request(request)),
            } => self.request(from, &request, fx),
            Input::Message { from: NodeId::Server(_), body } => self.on_server_message(body, fx),
            Input::Clock(Clock::Wall, now) => {
                let expiry = self.store.recheck(now, fx);
                self.changed(expiry, fx);
                if let Some((from, request)) = self.asked.take() {
                    self.execute(from, &request, Some(now), fx);
                }
            }
            Input::Fired(timer) => self.fire(timer, fx),
            _ => {}
        }
    }

    fn closed_connections(&self) -> Vec<(NodeId, ReplicatedMessage)> {
        let resets = self.retransmissions.resets().filter(|_| self.setting.settings.leaks_holds());
        resets.map(|(client, reset)| (client, ReplicatedMessage::Client(reset.into()))).collect()
    }
}
