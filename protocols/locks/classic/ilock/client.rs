//! The client: a ticket lock client that talks to one member and receives no token.

use super::MemberMessage;
use crate::ticket::TicketClient;
use locklab_core::contract::{Effect, Event};
use locklab_core::prelude::*;

/// A client of one member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberClient {
    member: ServerId,
    tickets: TicketClient,
}

impl MemberClient {
    pub(super) fn new(id: ClientId, member: ServerId) -> Self {
        Self { member, tickets: TicketClient::new(id) }
    }
}

impl Node for MemberClient {
    type Message = MemberMessage;
    type Timer = <TicketClient as Node>::Timer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let input = match input {
            Input::Message { from, body: MemberMessage::Ticket(body) } => {
                Input::Message { from, body }
            }
            Input::Started(incarnation) => Input::Started(incarnation),
            Input::Fired(timer) => Input::Fired(timer),
            Input::Command(command) => Input::Command(command),
            _ => return,
        };
        let mut theirs = Effects::<TicketClient>::default();
        self.tickets.step(input, &mut theirs);
        for effect in theirs.drain() {
            match effect {
                Effect::Send { body, .. } => fx.send(self.member, MemberMessage::Ticket(body)),
                Effect::Notify(Event::Lock(LockEvent::Granted { lock, .. })) => {
                    fx.notify(LockEvent::Granted { lock, token: None });
                }
                other => fx.push(other.lift(MemberMessage::Ticket, |timer| timer, |change| change)),
            }
        }
    }
}
