//! The client: it reads its wall clock before each request, and relies on a permit for less than a
//! lease.

use super::SemaphoreMessage;
use crate::common::eviction;
use crate::common::message::{RedisCommand, RedisMessage, RedisRequest};
use crate::common::{Claim, Claims, Fx, RedisClientTimer, RedisSettings};
use locklab_contract::contract::Effect;
use locklab_contract::prelude::*;
use std::collections::VecDeque;

/// A client of the semaphore.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SemaphoreClient {
    claims: Claims,
    /// Requests that wait for a reading of the wall clock, which are the next inputs.
    asking: VecDeque<RedisRequest>,
}

impl SemaphoreClient {
    pub(super) fn new(settings: RedisSettings, id: ClientId) -> Self {
        Self { claims: Claims::new(settings, id), asking: VecDeque::new() }
    }

    /// Iterates over its claims, in the order of their locks.
    pub fn claims(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.claims.iter()
    }

    /// Puts a time stamp on what the claims send, where one is needed.
    fn pass_on(&mut self, mut effects: Fx<RedisMessage>, fx: &mut Effects<Self>) {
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
        let mut effects = Fx::<RedisMessage>::default();
        match input {
            Input::Started(incarnation) => self.claims.start(incarnation),
            Input::Command(Command::Acquire { locks }) => {
                self.claims.acquire(locks.only(), &mut effects);
            }
            Input::Command(Command::Release { lock }) => self.claims.release(lock, &mut effects),
            Input::Message { body: SemaphoreMessage::Reply(reply), .. } => {
                self.claims.hear(&reply, &mut effects);
            }
            Input::Fired(timer) => self.claims.fire(timer, &mut effects),
            Input::Clock(_, now) => {
                if let Some(request) = self.asking.pop_front() {
                    fx.send(ServerId(1), SemaphoreMessage::Take(request, now));
                }
            }
            Input::Drawn(draw) => self.claims.drawn(draw, &mut effects),
            Input::Message { .. } => {}
        }
        self.pass_on(effects, fx);
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, SemaphoreMessage)> {
        eviction::operated(act, self.claims.evictions(), 1, SemaphoreMessage::Return)
    }
}
