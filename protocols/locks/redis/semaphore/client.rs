//! The client: it reads its wall clock before each request, and relies on a permit for less than a
//! lease.

use super::SemaphoreMessage;
use crate::common::message::{RedisCommand, RedisMessage, RedisRequest};
use crate::common::{Fx, RedisClientTimer, RedisSettings, eviction};
use crate::ttl::plain::PlainClient;
use locklab_contract::contract::Effect;
use locklab_contract::prelude::*;
use std::collections::VecDeque;

/// A client of the semaphore.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SemaphoreClient {
    plain: PlainClient,
    /// Requests that wait for a reading of the wall clock, which are the next inputs.
    asking: VecDeque<RedisRequest>,
}

impl SemaphoreClient {
    pub(super) fn new(settings: RedisSettings, id: ClientId) -> Self {
        Self { plain: PlainClient::new(settings, id), asking: VecDeque::new() }
    }

    /// Iterates over its claims, in the order of their locks.
    #[cfg(test)]
    pub(crate) fn claims(&self) -> impl Iterator<Item = (LockId, &crate::common::Claim)> {
        self.plain.claims()
    }

    /// Passes an input to the TTL client, and adds a timestamp to each request for a permit.
    fn forward(&mut self, input: Input<RedisMessage, RedisClientTimer>, fx: &mut Effects<Self>) {
        let mut effects = Fx::default();
        self.plain.step(input, &mut effects);
        for effect in effects.drain() {
            if let Effect::Send { body: RedisMessage::Request(request), .. } = &effect
                && matches!(request.command, RedisCommand::SetNxPx { .. })
            {
                self.asking.push_back(*request);
                fx.read_clock(Clock::Wall);
                continue;
            }
            let message = |body| match body {
                RedisMessage::Request(request) => SemaphoreMessage::Return(request),
                RedisMessage::Reply(reply) => SemaphoreMessage::Reply(reply),
            };
            fx.push(effect.lift(message, |timer| timer, |never| never));
        }
    }
}

impl Node for SemaphoreClient {
    type Message = SemaphoreMessage;
    type Timer = RedisClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.forward(Input::Started(incarnation), fx),
            Input::Command(command) => self.forward(Input::Command(command), fx),
            Input::Message { from, body: SemaphoreMessage::Reply(reply) } => {
                self.forward(Input::Message { from, body: RedisMessage::Reply(reply) }, fx);
            }
            Input::Fired(timer) => self.forward(Input::Fired(timer), fx),
            Input::Drawn(draw) => self.forward(Input::Drawn(draw), fx),
            Input::Clock(_, now) => {
                if let Some(request) = self.asking.pop_front() {
                    fx.send(ServerId(1), SemaphoreMessage::Take(request, now));
                }
            }
            Input::Message { .. } => {}
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, SemaphoreMessage)> {
        eviction::operated(act, self.plain.evictions(), 1, SemaphoreMessage::Return)
    }
}
