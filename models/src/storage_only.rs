//! Checks the storage on its own, against arbitrary clients.
//!
//! There is no lock: each client may use any of a few unique tokens at any time. Whatever the
//! storage guarantees here, it guarantees with every lock whose tokens are unique.

use locklab_contract::contract::NoServer;
use locklab_contract::prelude::*;

/// No lock at all.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StorageOnlyProtocol {
    /// The number of clients.
    pub clients: u32,
    /// The number of tokens that each of them may have.
    pub tokens: u32,
}

/// A client that grants itself every lock that it requests.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ArbitraryClient {
    clients: u32,
    tokens: u32,
    me: ClientId,
    wants: Option<LockId>,
}

impl Node for ArbitraryClient {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Command(Command::Acquire { locks }) => {
                self.wants = Some(locks.only());
                fx.draw(self.tokens);
            }
            Input::Drawn(draw) => {
                if let Some(lock) = self.wants.take() {
                    let number = draw * self.clients + self.me.0;
                    fx.notify(LockEvent::Granted { lock, token: Some(Token(u64::from(number))) });
                }
            }
            Input::Command(Command::Release { lock }) => {
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            _ => {}
        }
    }
}

impl Protocol for StorageOnlyProtocol {
    type Message = Never;
    type Server = NoServer;
    type Client = ArbitraryClient;

    fn name(&self) -> &'static str {
        "storage"
    }

    fn servers(&self) -> usize {
        0
    }

    fn server(&self, _: ServerId, (): &()) -> NoServer {
        NoServer::default()
    }

    fn client(&self, id: ClientId, (): &()) -> ArbitraryClient {
        ArbitraryClient { clients: self.clients, tokens: self.tokens, me: id, wants: None }
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}
