//! A ticket lock on one server.
//!
//! The server numbers the requests for a lock and grants them in order. The number is the fencing
//! token. There is no lease: an owner keeps the lock until it releases it, however long it pauses,
//! so safety does not depend on clocks or pauses. The cost is that a client that crashes
//! permanently keeps its lock forever.
//!
//! This is the smallest built-in lock and the best one to read first. It is entirely in this
//! directory, apart from one line in `locks.rs`.

mod client;
#[cfg(test)]
mod conformance;
mod models;
mod server;

pub(crate) use client::REPEAT;
pub use client::TicketClient;
pub use server::{Line, Lines, Ticket, TicketServer};

use locklab_contract::contract::Pace;
use locklab_contract::family::{CompiledFamily, Family, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A ticket lock on one server.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
pub struct TicketLock {}

/// A request of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TicketRequest {
    /// The client.
    pub owner: Owner,
    /// The number of the acquire that it is about, counted by the client; a copy has the same.
    pub serial: u64,
    /// The lock.
    pub lock: LockId,
}

/// The messages between clients and the server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum TicketMessage {
    /// A client asks for a place in the line, or for the state of the one that it has.
    Take(TicketRequest),
    /// The lock is given to a request, with this token.
    Serve(TicketRequest, Token),
    /// A client gives back the lock, or its place in the line.
    Return(TicketRequest),
    /// The place is free.
    Returned(TicketRequest),
    /// A client gives up the place of a former life of its own, which nobody needs any more.
    Abandon(TicketRequest),
}

impl TicketMessage {
    /// Returns the lock that it is about.
    pub(crate) fn lock(&self) -> LockId {
        let (Self::Take(request)
        | Self::Serve(request, _)
        | Self::Return(request)
        | Self::Returned(request)
        | Self::Abandon(request)) = self;
        request.lock
    }
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("ticket");

#[cfg(test)]
locklab_conformance::suite!(Locks, "ticket");

impl Family for Locks {
    type Protocol = TicketLock;

    fn locks() -> Vec<ListedLock<TicketLock>> {
        let about = "a single server with a FIFO queue; no lease";
        vec![ListedLock { about, usual: TicketLock::default() }]
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<TicketLock>> {
        models::all(size)
    }
}

impl Protocol for TicketLock {
    type Message = TicketMessage;
    type Server = TicketServer;
    type Client = TicketClient;

    fn name(&self) -> &'static str {
        "ticket"
    }

    fn server(&self, _: ServerId, disk: &Lines) -> TicketServer {
        TicketServer::new(disk.clone())
    }

    fn aged_disk(&self, _: ServerId) -> Lines {
        Lines::aged()
    }

    fn client(&self, id: ClientId, (): &()) -> TicketClient {
        TicketClient::new(id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| server.owner(lock)).collect()
    }

    fn unfinished_work(&self, all: Servers<'_, Self>, clients: &[&TicketClient]) -> Option<String> {
        let server = all.get(ServerId(1))?;
        clients.iter().find_map(|client| client.unfinished_work(server))
    }

    fn promises(&self) -> Vec<Promise> {
        // A release, and the answer to the next in line.
        let pace = Pace {
            recovery: REPEAT * 2,
            messages: 2,
            repeat: REPEAT,
            patience: Duration::MAX,
            line: true,
            poll: None,
        };
        promises_at(pace, &[])
    }

    fn semantics(&self) -> Semantics {
        Semantics {
            fenced: true,
            keeps_until_released: true,
            asks_until_answered: true,
            ..Semantics::default()
        }
    }
}

/// Returns the promises of lines that hand a lock over at this pace, where it needs these assumptions besides.
pub(crate) fn promises_at(pace: Pace, others: &[Assumption]) -> Vec<Promise> {
    let disks = Assumption::DisksKeepSyncedWrites;
    let data = Assumption::StorageKeepsWrites;
    let served = [
        Assumption::ClientsStayUp,
        // One lock at a time: two clients that each wait for the other's wait for ever.
        Assumption::HoldAtMost(Duration::from_secs(60)),
        Assumption::ServersGoneAtMost(0),
        Assumption::StorageComesBack,
        disks,
    ];
    let fenced = |min| [Assumption::FencingAtLeast(min), disks, data];
    vec![
        Promise::of(Guarantee::GrantExclusion, [disks]),
        Promise::of(Guarantee::MutualExclusion, [disks]),
        Promise::of(Guarantee::TokenOrder, [disks]),
        Promise::of(Guarantee::FencedWrites, fenced(Fencing::Writes)),
        Promise::of(Guarantee::OwnerServed, fenced(Fencing::Writes)),
        Promise::of(Guarantee::NoLostUpdate, fenced(Fencing::ReadsAndWrites)),
        Promise::of(Guarantee::LeaseKept, [disks]),
        Promise::of(Guarantee::Linearizable, [disks]),
        Promise::progress(pace, &[&served, others]),
    ]
    .and_never_wasted(&[])
}
