//! The client: a ticket lock client that talks to one member, sends heartbeats and gets no token.

use super::{ILock, MemberMessage};
use crate::ticket::{TicketClient, TicketMessage};
use locklab_contract::contract::{Effect, Event};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The timers of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum MemberClientTimer {
    /// A request has no reply yet.
    Repeat(<TicketClient as Node>::Timer),
    /// The next heartbeat is due.
    Heartbeat,
}

/// A client of one member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberClient {
    me: Owner,
    member: ServerId,
    heartbeat: Duration,
    /// The locks that it holds or waits for. An idle client has nothing to lose, and so sends no
    /// heartbeats.
    active: BTreeSet<LockId>,
    tickets: TicketClient,
}

impl MemberClient {
    pub(super) fn new(settings: &ILock, id: ClientId) -> Self {
        Self {
            me: Owner::first(id),
            member: settings.member_of(id),
            heartbeat: settings.client_heartbeat(),
            active: BTreeSet::new(),
            tickets: TicketClient::new(id),
        }
    }

    /// Steps the ticket client. If that completes a release, the release has this outcome.
    fn forward(
        &mut self,
        input: InputOf<TicketClient>,
        outcome: Completion,
        fx: &mut Effects<Self>,
    ) {
        let is_reply = matches!(input, Input::Message { .. });
        let mut theirs = Effects::<TicketClient>::default();
        self.tickets.step(input, &mut theirs);
        for effect in theirs.drain() {
            match effect {
                // A restarted client has a new UUID, and cannot free the locks of the old one.
                Effect::Send { body: TicketMessage::Abandon(_), .. } => {}
                Effect::Send { body, .. } => fx.send(self.member, MemberMessage::Ticket(body)),
                Effect::Notify(Event::Lock(LockEvent::Granted { lock, .. })) => {
                    fx.notify(LockEvent::Granted { lock, token: None });
                }
                Effect::Notify(Event::Lock(LockEvent::Released { lock, .. })) if is_reply => {
                    if self.active.remove(&lock) && self.active.is_empty() {
                        fx.disarm(MemberClientTimer::Heartbeat);
                    }
                    fx.notify(LockEvent::Released { lock, outcome });
                }
                other => {
                    fx.push(other.lift(MemberMessage::Ticket, MemberClientTimer::Repeat, |it| it));
                }
            }
        }
    }
}

impl Node for MemberClient {
    type Message = MemberMessage;
    type Timer = MemberClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let input = match input {
            Input::Message { from, body: MemberMessage::Ticket(body) } => {
                Input::Message { from, body }
            }
            Input::Message { from, body: MemberMessage::NotOwner(request) } => {
                let reply = Input::Message { from, body: TicketMessage::Returned(request) };
                return self.forward(reply, Completion::Failed, fx);
            }
            Input::Started(incarnation) => {
                self.me.incarnation = incarnation;
                Input::Started(incarnation)
            }
            Input::Fired(MemberClientTimer::Repeat(timer)) => Input::Fired(timer),
            Input::Fired(MemberClientTimer::Heartbeat) if !self.active.is_empty() => {
                fx.send(self.member, MemberMessage::Heartbeat(self.me.incarnation));
                return fx.arm(MemberClientTimer::Heartbeat, Clock::Monotonic, self.heartbeat);
            }
            Input::Command(command) => {
                if let Command::Acquire { locks } = &command {
                    if self.active.is_empty() {
                        fx.arm(MemberClientTimer::Heartbeat, Clock::Monotonic, self.heartbeat);
                    }
                    self.active.insert(locks.only());
                }
                Input::Command(command)
            }
            _ => return,
        };
        self.forward(input, Completion::Done, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, MemberMessage)> {
        let closed = (self.member.into(), MemberMessage::ClientClosed(self.me));
        Vec::from_iter((!self.active.is_empty()).then_some(closed))
    }
}
