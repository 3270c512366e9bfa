//! The client: like that of [`Ttl`](crate::ttl::Ttl), but it also looks for the primary.

#[cfg(test)]
mod tests;

use super::{Claims, RedisAnswer, RedisClientTimer, RedisMessage, RedisReply, ReplicatedMessage};
use crate::common::{Claim, Fx};
use locklab_core::prelude::*;

/// The client of [`TtlReplicated`](super::TtlReplicated).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReplicatedClient {
    claims: Claims,
    /// Set if it has followed a redirection since its last request that timed out. It follows only
    /// one at once, and then waits: between two failovers, both servers may be replicas.
    redirected: bool,
}

impl ReplicatedClient {
    pub(super) fn new(claims: Claims) -> Self {
        Self { claims, redirected: false }
    }

    /// Iterates over its claims, in the order of their locks.
    pub fn claims(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.claims.iter()
    }

    /// Makes the other server the one that gets the next request.
    fn turn(&mut self) {
        self.claims.server = other(self.claims.server);
    }

    fn hear(&mut self, from: ServerId, reply: &RedisReply, fx: &mut Fx<ReplicatedMessage>) {
        match reply.answer {
            RedisAnswer::ReadOnly if self.claims.waits(reply.lock, reply.value) => {
                if from == self.claims.server && !self.redirected {
                    self.redirected = true;
                    self.turn();
                    self.claims.repeat(reply.lock, fx);
                }
            }
            RedisAnswer::ReadOnly => {}
            _ => {
                // A server that executes a command is the primary, or believes to be.
                self.claims.server = from;
                self.claims.hear(reply, fx);
            }
        }
    }
}

/// Returns the other one of the two servers.
pub(super) fn other(server: ServerId) -> ServerId {
    ServerId(3 - server.0)
}

impl Node for ReplicatedClient {
    type Message = ReplicatedMessage;
    type Timer = RedisClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.claims.start(incarnation),
            Input::Command(Command::Acquire { locks }) => self.claims.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.claims.release(lock, fx),
            Input::Message {
                from: NodeId::Server(server),
                body: ReplicatedMessage::Client(RedisMessage::Reply(reply)),
            } => self.hear(server, &reply, fx),
            Input::Fired(timer) => {
                // A client whose request timed out turns to the other server. A repeated request
                // goes there; a deletion goes to the server that got the request.
                let asks_again = matches!(timer, RedisClientTimer::Repeat(..));
                let gives_up =
                    matches!(timer, RedisClientTimer::GiveUp(lock, _) if self.claims.asks(lock));
                if asks_again || gives_up {
                    self.redirected = false;
                }
                if asks_again {
                    self.turn();
                }
                self.claims.fire(timer, fx);
                if gives_up {
                    self.turn();
                }
            }
            Input::Drawn(draw) => self.claims.drawn(draw, fx),
            _ => {}
        }
    }
}
