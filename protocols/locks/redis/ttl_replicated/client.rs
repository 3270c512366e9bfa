//! The client: that of `ttl` or `ttl-watchdog`, with primary discovery.

#[cfg(test)]
mod tests;

use super::{
    RedisAnswer, RedisClientTimer, RedisMessage, RedisReply, ReplicatedMessage, TtlReplicated,
};
use crate::common::{Fx, Phase, eviction};
use crate::ttl::TtlClient;
use crate::ttl::plain::PlainClient;
use crate::ttl::watchdog::WatchdogClient;
use locklab_contract::prelude::*;

/// The client of [`TtlReplicated`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReplicatedClient {
    inner: SingleServerClient,
    /// Whether it has followed a redirection since its last timeout. It follows only one and then
    /// waits, because between two failovers both servers may be replicas.
    redirected: bool,
}

/// The client that talks to whichever server is believed to be the primary.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum SingleServerClient {
    Plain(PlainClient),
    Renewing(WatchdogClient),
}

impl ReplicatedClient {
    pub(super) fn new(lock: &TtlReplicated, id: ClientId) -> Self {
        let settings = lock.settings;
        let inner = if lock.renews {
            SingleServerClient::Renewing(WatchdogClient::new(settings, id, settings.reports_loss))
        } else {
            SingleServerClient::Plain(PlainClient::new(settings, id))
        };
        Self { inner, redirected: false }
    }

    /// Iterates over its claims, in the order of their locks.
    #[cfg(test)]
    pub(crate) fn claims(&self) -> impl Iterator<Item = (LockId, &crate::common::Claim)> {
        let claims: Vec<_> = match &self.inner {
            SingleServerClient::Plain(client) => client.claims().collect(),
            SingleServerClient::Renewing(client) => client.claims().collect(),
        };
        claims.into_iter()
    }

    fn plain_mut(&mut self) -> &mut PlainClient {
        match &mut self.inner {
            SingleServerClient::Plain(client) => client,
            SingleServerClient::Renewing(client) => client.plain_mut(),
        }
    }

    /// Passes an input to the inner client, and wraps the messages that it sends.
    fn forward(&mut self, input: InputOf<TtlClient>, fx: &mut Fx<ReplicatedMessage>) {
        let mut effects = Effects::<TtlClient>::default();
        match &mut self.inner {
            SingleServerClient::Plain(client) => client.step(input, &mut effects),
            SingleServerClient::Renewing(client) => client.step(input, &mut effects),
        }
        lift(effects, fx);
    }

    /// Returns true if a request for this lock has no reply yet.
    fn is_asking(&mut self, lock: LockId) -> bool {
        self.plain_mut().claims().any(|(id, claim)| id == lock && claim.phase == Phase::Asking)
    }

    /// Sends the next request to the other server.
    fn switch_server(&mut self) {
        let client = self.plain_mut();
        client.server = other(client.server);
    }

    fn on_reply(&mut self, from: ServerId, reply: RedisReply, fx: &mut Fx<ReplicatedMessage>) {
        let client = self.plain_mut();
        if reply.answer != RedisAnswer::ReadOnly {
            // A server that executes a command is the primary, or believes that it is.
            if reply.answer != RedisAnswer::Reset {
                client.server = from;
            }
            let body = RedisMessage::Reply(reply);
            return self.forward(Input::Message { from: from.into(), body }, fx);
        }
        let phase = client.phase_of(reply.lock, reply.value);
        let is_pending = matches!(phase, Some(Phase::Asking | Phase::Releasing));
        if is_pending && from == client.server && !self.redirected {
            self.redirected = true;
            self.switch_server();
            let mut effects = Fx::default();
            self.plain_mut().transmit(reply.lock, &mut effects);
            lift(effects, fx);
        }
    }

    /// After a timeout, a repeated request goes to the other server. A deletion that undoes an
    /// abandoned request still goes to the server that got the request.
    fn on_timer(&mut self, timer: RedisClientTimer, fx: &mut Fx<ReplicatedMessage>) {
        let repeats = matches!(timer, RedisClientTimer::Repeat(..));
        let asking = match timer {
            RedisClientTimer::GiveUp(lock, _) if self.is_asking(lock) => Some(lock),
            _ => None,
        };
        if repeats {
            self.redirected = false;
            self.switch_server();
        }
        self.forward(Input::Fired(timer), fx);
        if asking.is_some_and(|lock| !self.is_asking(lock)) {
            self.redirected = false;
            self.switch_server();
        }
    }
}

fn lift(mut effects: Fx, fx: &mut Fx<ReplicatedMessage>) {
    for effect in effects.drain() {
        fx.push(effect.lift(ReplicatedMessage::Client, |timer| timer, |never| never));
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
            Input::Started(incarnation) => self.forward(Input::Started(incarnation), fx),
            Input::Command(command) => self.forward(Input::Command(command), fx),
            Input::Message {
                from: NodeId::Server(server),
                body: ReplicatedMessage::Client(RedisMessage::Reply(reply)),
            } => self.on_reply(server, reply, fx),
            Input::Fired(timer) => self.on_timer(timer, fx),
            Input::Drawn(draw) => self.forward(Input::Drawn(draw), fx),
            _ => {}
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, ReplicatedMessage)> {
        let evictions: Vec<_> = match &self.inner {
            SingleServerClient::Plain(client) => client.evictions().collect(),
            SingleServerClient::Renewing(client) => client.evictions().collect(),
        };
        eviction::operated(act, evictions.into_iter(), 2, ReplicatedMessage::from)
    }
}
