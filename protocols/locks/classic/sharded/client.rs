//! The client: a ticket lock client that caches the location of each shard.

use super::{ShardedLock, ShardedMessage, SlotId, SlotPlace};
use crate::ticket::TicketClient;
use locklab_contract::contract::Effect;
use locklab_contract::prelude::*;

/// A client of the divided locks.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ShardedClient {
    settings: ShardedLock,
    /// Its places in the lines.
    tickets: TicketClient,
    /// The newest places that it was told of slots that have moved.
    places: BTreeMap<SlotId, SlotPlace>,
}

impl ShardedClient {
    pub(super) fn new(settings: ShardedLock, id: ClientId) -> Self {
        Self { settings, tickets: TicketClient::new(id), places: BTreeMap::new() }
    }

    /// Returns the newest place of a slot that the client was told.
    fn place(&self, slot: SlotId) -> SlotPlace {
        let told = self.places.get(&slot).copied();
        told.unwrap_or_else(|| self.settings.first_place(slot))
    }

    /// Returns the places that it was told.
    #[cfg(test)]
    pub(crate) fn places(&self) -> &BTreeMap<SlotId, SlotPlace> {
        &self.places
    }

    fn moved(&mut self, lock: LockId, to: SlotPlace, fx: &mut Effects<Self>) {
        let slot = self.settings.slot(lock);
        if to.moves > self.place(slot).moves {
            self.places.insert(slot, to);
            self.with_tickets(fx, |tickets, fx| tickets.ask_again(lock, fx));
        }
    }

    /// Lets the client of the ticket lock do something. What it sends goes to the server of the lock's slot.
    fn with_tickets(
        &mut self,
        fx: &mut Effects<Self>,
        act: impl FnOnce(&mut TicketClient, &mut Effects<TicketClient>),
    ) {
        let mut theirs = Effects::<TicketClient>::default();
        act(&mut self.tickets, &mut theirs);
        for effect in theirs.drain() {
            fx.push(match effect {
                Effect::Send { body, .. } => {
                    let to = self.place(self.settings.slot(body.lock())).server.into();
                    Effect::Send { to, body: ShardedMessage::Ticket(body) }
                }
                other => other.lift(ShardedMessage::Ticket, |timer| timer, |change| change),
            });
        }
    }
}

impl Node for ShardedClient {
    type Message = ShardedMessage;
    type Timer = <TicketClient as Node>::Timer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let input = match input {
            Input::Message { from, body: ShardedMessage::Ticket(body) } => {
                Input::Message { from, body }
            }
            Input::Message { body: ShardedMessage::Moved(lock, to), .. } => {
                return self.moved(lock, to, fx);
            }
            Input::Message { .. } => return,
            Input::Started(incarnation) => Input::Started(incarnation),
            Input::Fired(timer) => Input::Fired(timer),
            Input::Command(command) => Input::Command(command),
            Input::Clock(clock, reading) => Input::Clock(clock, reading),
            Input::Drawn(number) => Input::Drawn(number),
        };
        self.with_tickets(fx, |tickets, fx| tickets.step(input, fx));
    }
}
