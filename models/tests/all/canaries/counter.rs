//! A deliberately broken lock. Its one server grants every request with a token from a counter,
//! whose durability is configurable.

use locklab_contract::prelude::*;
use locklab_contract::serde::{Deserialize, Serialize};

/// How the server stores its counter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Keeps {
    /// The counter is only in memory.
    Nothing,
    /// The counter is written to disk but not synced.
    Unsynced,
    /// The counter is written and synced.
    Synced,
    /// Every client gets token 1.
    Always1,
    /// Like `Unsynced`, but the server starts with two owners.
    TwoOwners,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Counter {
    pub(crate) keeps: Keeps,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab_contract::serde")]
pub(crate) enum Say {
    /// A request for a token.
    Ask(Owner),
    /// The reply, which grants the lock.
    Number(Token),
}

/// The persisted counter.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(crate = "locklab_contract::serde")]
pub(crate) struct Kept(u64);

impl Disk for Kept {
    type Change = u64;

    fn apply(&mut self, change: u64) {
        self.0 = change;
    }
}

/// The server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Giver {
    keeps: Keeps,
    last: u64,
    owners: Vec<Owner>,
}

impl Node for Giver {
    type Message = Say;
    type Timer = Never;
    type Disk = Kept;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let Input::Message { from, body: Say::Ask(owner) } = input else { return };
        match self.keeps {
            Keeps::Always1 => self.last = 1,
            _ => self.last += 1,
        }
        if self.keeps != Keeps::Nothing {
            fx.write(self.last);
        }
        if self.keeps == Keeps::Synced {
            fx.sync();
        }
        if !self.owners.contains(&owner) {
            self.owners.push(owner);
        }
        let lock = LockId(1);
        fx.notify(LeaseEvent::Granted { lock, owner, lease: None });
        fx.send(from, Say::Number(Token(self.last)));
    }
}

/// The client, which treats every reply as a grant.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Taker {
    me: Owner,
}

impl Node for Taker {
    type Message = Say;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let lock = LockId(1);
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { .. }) => {
                fx.send(ServerId(1), Say::Ask(self.me));
            }
            Input::Command(Command::Release { lock }) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            Input::Message { body: Say::Number(token), .. } => {
                fx.notify(LockEvent::Granted { lock, token: Some(token) });
            }
            _ => {}
        }
    }
}

impl Protocol for Counter {
    type Message = Say;
    type Server = Giver;
    type Client = Taker;

    fn name(&self) -> &'static str {
        "counter"
    }

    fn server(&self, _: ServerId, disk: &Kept) -> Giver {
        let owners = if self.keeps == Keeps::TwoOwners { 1..3 } else { 0..0 };
        let owners = owners.map(|id| Owner::first(ClientId(id))).collect();
        Giver { keeps: self.keeps, last: disk.0, owners }
    }

    fn client(&self, id: ClientId, (): &()) -> Taker {
        Taker { me: Owner::first(id) }
    }

    fn owners(&self, servers: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        servers.live().flat_map(|(_, server)| server.owners.clone()).collect()
    }

    fn agreement(&self, servers: Servers<'_, Self>, _: ServerId, _: &mut Facts) -> AgreementResult {
        let owners = |(_, server): (ServerId, &Giver)| server.owners.len();
        match servers.live().map(owners).sum::<usize>() {
            0 => AgreementResult::NothingToAgree,
            1 => AgreementResult::Kept,
            _ => AgreementResult::Broken("it has given itself to two".to_owned()),
        }
    }
}
