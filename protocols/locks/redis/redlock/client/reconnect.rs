//! Connections that are reopened only after a command has failed on them, as in rslock.
//!
//! A command for a closed connection never reaches the server. The client sends a probe instead,
//! which stands for the attempt to reconnect. The command fails when that attempt ends.

use super::{Fx, RedlockClient, Stage};
use crate::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisReply};
use locklab_contract::contract::Effect;
use locklab_contract::prelude::*;

/// A serial number that no key has, so deleting it has no effect.
const PROBE: u32 = 0;

impl RedlockClient {
    /// Handles an input, and replaces each command for a closed connection with a probe.
    pub(super) fn step_with_lazy_reconnects(&mut self, input: InputOf<Self>, fx: &mut Fx) {
        let mut effects = Fx::default();
        match input {
            Input::Message { from: NodeId::Server(server), body: RedisMessage::Reply(reply) }
                if reply.answer == RedisAnswer::Reset =>
            {
                if reply.value.owner == self.me {
                    self.closed.insert(server);
                }
            }
            Input::Message { from: NodeId::Server(server), body: RedisMessage::Reply(reply) }
                if reply.value == self.value(PROBE) =>
            {
                self.reconnect_ended(server, &reply, &mut effects);
            }
            _ => self.handle(input, &mut effects),
        }
        for mut effect in effects.drain() {
            if let Effect::Send { to: NodeId::Server(server), body } = &mut effect
                && let RedisMessage::Request(request) = body
                && self.closed.contains(*server)
            {
                (request.value, request.command) = (self.value(PROBE), RedisCommand::DelIfMine);
            }
            fx.push(effect);
        }
    }

    /// Fails the command that started the attempt. A refused connection stays closed.
    fn reconnect_ended(&mut self, server: ServerId, reply: &RedisReply, fx: &mut Fx) {
        if !self.closed.contains(server) {
            return;
        }
        let is_refused = reply.answer == RedisAnswer::Refused;
        if !is_refused {
            self.closed.remove(server);
        }
        let Some(ballot) = self.ballots.get_mut(&reply.lock) else { return };
        // The server may have executed the command before the connection was closed.
        let answer = match ballot.stage {
            _ if is_refused => RedisAnswer::Refused,
            Stage::Held => ballot.extensions.rejection(),
            _ if ballot.has_vote(server) => return,
            Stage::Asking => RedisAnswer::Reset,
            Stage::Waiting | Stage::Releasing => {
                ballot.again.insert(server);
                RedisAnswer::Deleted(false)
            }
        };
        let serial = ballot.serial;
        self.on_reply(server, &RedisReply { value: self.value(serial), answer, ..*reply }, fx);
    }
}
