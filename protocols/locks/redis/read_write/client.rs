//! The client: that of `ttl-watchdog`, with a mode in each request.

use super::ReadWriteMessage;
use crate::common::message::RedisMessage;
use crate::common::{RedisClientTimer, RedisSettings, eviction};
use crate::ttl::TtlClient;
use crate::ttl::watchdog::WatchdogClient;
use locklab_contract::prelude::*;

/// A client of the read-write lock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReadWriteClient {
    watchdog: WatchdogClient,
    /// The mode of the last claim on each lock.
    modes: BTreeMap<LockId, Mode>,
}

impl ReadWriteClient {
    pub(super) fn new(settings: RedisSettings, id: ClientId) -> Self {
        let watchdog = WatchdogClient::new(settings, id, settings.reports_loss);
        Self { watchdog, modes: BTreeMap::new() }
    }

    /// Returns the client of the lease, which knows no modes.
    #[cfg(test)]
    pub(crate) fn watchdog(&self) -> &WatchdogClient {
        &self.watchdog
    }

    fn mode(&self, lock: LockId) -> Mode {
        self.modes.get(&lock).copied().unwrap_or_default()
    }

    /// Hands an input to the client of the lease, and adds the modes to its requests.
    fn pass_on(&mut self, input: InputOf<TtlClient>, fx: &mut Effects<Self>) {
        let mut effects = Effects::<TtlClient>::default();
        self.watchdog.step(input, &mut effects);
        for effect in effects.drain() {
            let message = |body| match body {
                RedisMessage::Request(request) => {
                    ReadWriteMessage::Request(request, self.mode(request.lock))
                }
                RedisMessage::Reply(reply) => ReadWriteMessage::Reply(reply),
            };
            fx.push(effect.lift(message, |timer| timer, |never| never));
        }
    }

    /// Asks for a lock. A claim in another mode is in the way, as that of another client would be.
    fn acquire(&mut self, locks: LockSet, fx: &mut Effects<Self>) {
        let (lock, mode) = (locks.only(), locks.mode());
        if !self.watchdog.claims().any(|(claimed, _)| claimed == lock) {
            self.modes.insert(lock, mode);
        } else if self.mode(lock) != mode {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.pass_on(Input::Command(Command::Acquire { locks }), fx);
    }
}

impl Node for ReadWriteClient {
    type Message = ReadWriteMessage;
    type Timer = RedisClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Command(Command::Acquire { locks }) => self.acquire(locks, fx),
            Input::Message { from, body: ReadWriteMessage::Reply(reply) } => {
                self.pass_on(Input::Message { from, body: RedisMessage::Reply(reply) }, fx);
            }
            Input::Message { body: ReadWriteMessage::Request(..), .. } => {}
            Input::Started(incarnation) => self.pass_on(Input::Started(incarnation), fx),
            Input::Command(command) => self.pass_on(Input::Command(command), fx),
            Input::Fired(timer) => self.pass_on(Input::Fired(timer), fx),
            Input::Clock(clock, reading) => self.pass_on(Input::Clock(clock, reading), fx),
            Input::Drawn(draw) => self.pass_on(Input::Drawn(draw), fx),
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, ReadWriteMessage)> {
        eviction::operated(act, self.watchdog.evictions(), 1, |request| {
            ReadWriteMessage::Request(request, self.mode(request.lock))
        })
    }
}
