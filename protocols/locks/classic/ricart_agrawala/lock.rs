//! The Ricart-Agrawala algorithm: a peer-to-peer lock in which each client asks all others for
//! permission.
//!
//! A client sends a request with its logical timestamp to every other client, and holds the lock
//! once all have agreed. A client that holds the lock, or requested it earlier, defers its
//! agreement until it has finished. Requests are ordered by timestamp and then by client number, so
//! grant timestamps increase and serve as fencing tokens.
//!
//! The 1981 algorithm assumes no message loss or crashes. Here requests are retried until all
//! clients agree, and a client persists its clock before agreeing or requesting. Otherwise it could
//! restart with an earlier clock and overtake a request that it had agreed to. No lock is granted
//! while any client is down.

#[cfg(test)]
mod conformance;
mod models;
mod peer;

pub use peer::{LogicalClocks, Peer, PeerRequest, PeerTimer};

use locklab_contract::contract::{NoServer, Pace};
use locklab_contract::family::{CompiledFamily, Family, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Ricart and Agrawala's lock.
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
pub struct RicartAgrawala {}

/// The messages between clients. A timestamp is that of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum PeerMessage {
    /// The sender wants the lock, with this timestamp.
    Request(LockId, u64),
    /// The sender agrees to the request with this timestamp.
    Agree(LockId, u64),
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("ricart_agrawala");

#[cfg(test)]
locklab_conformance::suite!(Locks, "ricart_agrawala");

impl Family for Locks {
    type Protocol = RicartAgrawala;

    fn locks() -> Vec<ListedLock<RicartAgrawala>> {
        let about = "peer-to-peer: a client needs permission from all peers, ordered by timestamp";
        vec![ListedLock { about, usual: RicartAgrawala::default() }]
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<RicartAgrawala>> {
        models::all(size)
    }
}

impl Protocol for RicartAgrawala {
    type Message = PeerMessage;
    type Server = NoServer<PeerMessage>;
    type Client = Peer;

    fn name(&self) -> &'static str {
        "ricart-agrawala"
    }

    fn servers(&self) -> usize {
        0
    }

    fn server(&self, _: ServerId, (): &()) -> NoServer<PeerMessage> {
        NoServer::default()
    }

    fn client(&self, id: ClientId, disk: &LogicalClocks) -> Peer {
        self.peer(id, 1, disk)
    }

    fn peer(&self, id: ClientId, clients: usize, disk: &LogicalClocks) -> Peer {
        Peer::new(id, clients, disk)
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }

    fn unfinished_work(&self, _: Servers<'_, Self>, peers: &[&Peer]) -> Option<String> {
        peers.iter().find_map(|peer| peer.unfinished_work(peers))
    }

    fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::ClientDisksKeepSyncedWrites;
        let data = Assumption::StorageKeepsWrites;
        // The agreement of the last owner.
        let pace = Pace {
            recovery: peer::REPEAT * 2,
            messages: 2,
            repeat: peer::REPEAT,
            patience: Duration::MAX,
            line: true,
            poll: None,
        };
        let served = [
            Assumption::ClientsComeBack,
            // One lock at a time: two clients that each wait for the other's wait for ever.
            Assumption::HoldAtMost(Duration::from_secs(60)),
            Assumption::StorageComesBack,
            disks,
            Assumption::TimeFor(pace),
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
            Promise::of(Guarantee::Progress, served),
        ]
        .and_never_wasted(&[])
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
