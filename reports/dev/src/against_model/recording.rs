//! A lock whose simulated servers record their inputs and responses.

use locklab_contract::contract::{
    Effect, Effects, Event, Input, InputOf, LeaseEvent, Node, Promise, Protocol, Reading,
    Semantics, ServerStates, Servers,
};
use locklab_contract::id::{ClientId, LockId, Owner, ServerId};
use locklab_locks_redis::common::keys::Keys;
use locklab_locks_redis::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisRequest};
use locklab_locks_redis::common::{Redis, RedisTimer};
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

/// Something that a simulated server went through.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ServerStep {
    /// It started, with these keys left on its disk.
    Started(Keys),
    /// It was given a command.
    Command {
        /// The command.
        request: RedisRequest,
        /// The reading of its clock, if it looked.
        now: Option<Reading>,
        /// Its answer.
        answer: RedisAnswer,
    },
    /// The lease on a lock ran out.
    Expired {
        /// The lock.
        lock: LockId,
    },
}

/// The steps of the servers of one lock, each by itself. They are no part of any state: two logs are
/// always equal.
#[derive(Clone, Debug, Default)]
struct Log(Arc<Mutex<Vec<Vec<ServerStep>>>>);

impl Log {
    fn add(&self, server: ServerId, lived: ServerStep) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() <= server.index() {
            all.resize(server.index() + 1, Vec::new());
        }
        all[server.index()].push(lived);
    }
}

impl PartialEq for Log {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Log {}

impl PartialOrd for Log {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Log {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl Hash for Log {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// A lock on Redis-like servers that tell what they go through.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct RecordingLock<P> {
    lock: P,
    log: Log,
}

/// Such a server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RecordingRedis {
    redis: Redis,
    id: ServerId,
    /// The request that it is at.
    request: Option<RedisRequest>,
    log: Log,
}

impl<P> RecordingLock<P> {
    pub(super) fn of(lock: P) -> Self {
        Self { lock, log: Log::default() }
    }

    /// Takes the steps of each server out of the log.
    pub(super) fn lived(&self) -> Vec<Vec<ServerStep>> {
        std::mem::take(&mut self.log.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Node for RecordingRedis {
    type Message = RedisMessage;
    type Timer = RedisTimer;
    type Disk = Keys;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let (mut now, mut deletion) = (None, None);
        match &input {
            Input::Message { body: RedisMessage::Request(request), .. } => {
                self.request = Some(*request);
                deletion = self.request.filter(|request| request.command == RedisCommand::Del);
            }
            Input::Clock(_, reading) => now = Some(*reading),
            _ => {}
        }
        let before = fx.as_slice().len();
        self.redis.step(input, fx);
        for effect in &fx.as_slice()[before..] {
            match effect {
                Effect::Notify(Event::Lease(LeaseEvent::Expired { lock, .. })) => {
                    // The model reports an operator's `DEL` as the end of the lease, without a reply.
                    let step = deletion.map_or(ServerStep::Expired { lock: *lock }, |request| {
                        ServerStep::Command { request, now, answer: RedisAnswer::Deleted(true) }
                    });
                    self.log.add(self.id, step);
                }
                Effect::Send { body: RedisMessage::Reply(reply), .. } => {
                    if let Some(request) = self.request.take() {
                        let answer = reply.answer;
                        self.log.add(self.id, ServerStep::Command { request, now, answer });
                    }
                }
                _ => {}
            }
        }
    }
}

/// The servers of an overheard lock, as those of the lock itself.
struct RecordedServers<'a, P: Protocol<Server = Redis, Message = RedisMessage>>(
    Servers<'a, RecordingLock<P>>,
);

impl<P: Protocol<Server = Redis, Message = RedisMessage>> ServerStates<Redis>
    for RecordedServers<'_, P>
{
    fn count(&self) -> usize {
        self.0.count()
    }

    fn state(&self, id: ServerId) -> Option<&Redis> {
        Some(&self.0.get(id)?.redis)
    }
}

impl<P: Protocol<Server = Redis, Message = RedisMessage>> Protocol for RecordingLock<P> {
    type Message = RedisMessage;
    type Server = RecordingRedis;
    type Client = P::Client;

    fn name(&self) -> &'static str {
        self.lock.name()
    }

    fn servers(&self) -> usize {
        self.lock.servers()
    }

    fn server(&self, id: ServerId, disk: &Keys) -> RecordingRedis {
        self.log.add(id, ServerStep::Started(disk.clone()));
        RecordingRedis {
            redis: self.lock.server(id, disk),
            id,
            request: None,
            log: self.log.clone(),
        }
    }

    fn aged_disk(&self, id: ServerId) -> Keys {
        self.lock.aged_disk(id)
    }

    fn client(&self, id: ClientId, disk: &<P::Client as Node>::Disk) -> P::Client {
        self.lock.client(id, disk)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        self.lock.owners(Servers::of_states(&RecordedServers(servers)), lock)
    }

    fn promises(&self) -> Vec<Promise> {
        self.lock.promises()
    }

    fn semantics(&self) -> Semantics {
        self.lock.semantics()
    }
}
