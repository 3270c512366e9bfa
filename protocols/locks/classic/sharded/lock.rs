//! A ticket lock sharded across several servers, with shard migration.
//!
//! To scale beyond one server, locks are assigned to shards (*slots*, as in Redis Cluster). Each
//! shard, including the wait queues of its locks, is on one server at a time. A client contacts the
//! server that it believes has the shard, and is redirected if the shard has moved.
//!
//! # Migration
//!
//! Two servers must never serve the same shard, so it moves in three steps:
//!
//! 1. The old server persists the transfer, stops serving the shard, and sends its queues until
//!    they are acknowledged.
//! 2. The new server persists the queues, starts serving them, and acknowledges. Transfers are
//!    numbered, so a late duplicate has no effect.
//! 3. The old server deletes the queues and redirects clients.
//!
//! A crash of either server only delays the transfer, because the queues are always durable on one
//! of them.
//!
//! # What triggers a migration
//!
//! Either a rolling replacement ([`moves_every`](ShardedLock::moves_every)) or rebalancing
//! ([`slow_after`](ShardedLock::slow_after)). For rebalancing, servers ping each other every
//! second, and a lightly loaded server takes a shard from one that responds late.

mod client;
#[cfg(test)]
mod conformance;
mod message;
mod models;
mod server;

pub use client::ShardedClient;
pub use message::{ShardedMessage, SlotId, SlotMove, SlotPlace};
pub use server::{ShardedServer, ShardedTimer, SlotChange, SlotRecord, SlotRecords};

use crate::ticket::{self, Lines};
use locklab_contract::contract::Pace;
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::optional_duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The number of neighbouring locks that are a range.
const RANGE: u32 = 16;

/// A ticket lock sharded across several servers.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct ShardedLock {
    /// The number of servers.
    #[schemars(range(min = 1, max = 64))]
    pub servers: usize,
    /// The number of shards. Each shard is on one server at a time and moves as a unit.
    #[schemars(range(min = 1, max = 1024))]
    pub slots: u32,
    /// How locks are assigned to shards.
    pub placement: SlotPlacement,
    /// Interval at which each server takes a shard from its predecessor, as in a rolling
    /// replacement; disabled if unset.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "365days", "read_by" = "servers"))]
    pub moves_every: Option<Duration>,
    /// Response timeout after which a server is considered overloaded, and a server with less than
    /// half its load takes over one of its shards; disabled if unset.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "500ms", "read_by" = "servers"))]
    pub slow_after: Option<Duration>,
}

/// How locks are assigned to shards.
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
#[serde(rename_all = "kebab-case")]
pub enum SlotPlacement {
    /// By hash, which spreads adjacent locks across servers.
    #[default]
    Hash,
    /// By ranges of sixteen adjacent locks, which keeps both scans and hot spots on one server.
    Ranges,
}

impl Default for ShardedLock {
    /// Returns a lock on three servers with sixteen slots that stay where they are.
    fn default() -> Self {
        Self {
            servers: 3,
            slots: 16,
            placement: SlotPlacement::Hash,
            moves_every: None,
            slow_after: None,
        }
    }
}

impl ShardedLock {
    /// Returns the slot of a lock.
    pub(crate) fn slot(&self, lock: LockId) -> SlotId {
        let slots = u64::from(self.slots);
        let number = u64::from(lock.0);
        let slot = match self.placement {
            // Fibonacci hashing (Knuth, The Art of Computer Programming, volume 3, section 6.4): 2^64 over the golden ratio.
            SlotPlacement::Hash => {
                let hash = number.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
                (hash * slots) >> 32
            }
            SlotPlacement::Ranges => number.saturating_sub(1) / u64::from(RANGE) % slots,
        };
        SlotId(u32::try_from(slot).expect("it is less than the number of slots"))
    }

    /// Returns the place of a slot before it moved for the first time: each server has as many neighbouring ones.
    pub(crate) fn first_place(&self, slot: SlotId) -> SlotPlace {
        let server = slot.0 as usize * self.servers / self.slots as usize;
        SlotPlace { moves: 0, server: ServerId::at(server) }
    }

    /// Returns the shortest time between two moves of a server; `None` if slots stay where they are.
    fn shortest_stay(&self) -> Option<Duration> {
        let several = self.servers > 1;
        let relieved = self.slow_after.map(|_| server::LOOK_EVERY);
        self.moves_every.into_iter().chain(relieved).min().filter(|_| several)
    }
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("sharded");

#[cfg(test)]
locklab_conformance::suite!(Locks, "sharded");

impl Family for Locks {
    type Protocol = ShardedLock;

    fn locks() -> Vec<ListedLock<ShardedLock>> {
        let about = "locks sharded across servers, with shard migration; no lease";
        vec![ListedLock { about, usual: ShardedLock::default() }]
    }

    fn also_called() -> &'static [(&'static str, &'static str)] {
        &[("sharding", "sharded"), ("partitioned", "sharded"), ("hash-slots", "sharded")]
    }

    fn on_servers(
        protocol: &ShardedLock,
        servers: usize,
    ) -> Option<Result<ShardedLock, InvalidSetting>> {
        let wrong = InvalidSetting::servers("must be between 1 and 64");
        let right = (1..=64).contains(&servers);
        Some(if right { Ok(ShardedLock { servers, ..*protocol }) } else { Err(wrong) })
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<ShardedLock>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        let draw = |key, percent, from| Draw { key, percent, from: DrawnValues::OneOf(from) };
        vec![
            draw("moves_every", 70, &["1s", "2s", "5s"]),
            draw("slots", 50, &["1", "2", "64"]),
            draw("placement", 20, &["ranges"]),
            draw("slow_after", 20, &["1ms", "20ms", "200ms"]),
        ]
    }

    fn drawn_servers() -> &'static [usize] {
        &[2, 3, 3, 5]
    }
}

impl Protocol for ShardedLock {
    type Message = ShardedMessage;
    type Server = ShardedServer;
    type Client = ShardedClient;

    fn name(&self) -> &'static str {
        "sharded"
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, id: ServerId, disk: &SlotRecords) -> ShardedServer {
        ShardedServer::new(*self, id, disk)
    }

    fn client(&self, id: ClientId, (): &()) -> ShardedClient {
        ShardedClient::new(*self, id)
    }

    fn aged_disk(&self, id: ServerId) -> SlotRecords {
        let aged = Lines::aged().0.into_iter();
        SlotRecords::with_lines(aged.filter_map(|(lock, line)| {
            let slot = self.slot(lock);
            (self.first_place(slot).server == id).then_some((slot, lock, line))
        }))
    }

    /// Returns the first in line at every server that serves the slot. While it is on its way nobody does, and the first
    /// in line is the one at the old server; unless the new one has the lines already and is down.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let mut is_served = false;
        let mut owners = Vec::new();
        for (_, server) in servers.live().filter(|(_, server)| server.serves(lock)) {
            is_served = true;
            owners.extend(server.owner(lock));
        }
        if is_served {
            return owners;
        }
        let not_there_yet = |place: SlotPlace| {
            servers.get(place.server).is_some_and(|next| next.place(lock).moves < place.moves)
        };
        let gives =
            servers.live().find(|(_, server)| server.leaves_for(lock).is_some_and(not_there_yet));
        gives.and_then(|(_, server)| server.owner(lock)).into_iter().collect()
    }

    fn promises(&self) -> Vec<Promise> {
        let pace = Pace {
            recovery: ticket::REPEAT * 2,
            messages: 2,
            repeat: ticket::REPEAT,
            patience: Duration::MAX,
            line: true,
            poll: None,
        };
        let Some(stay) = self.shortest_stay() else { return ticket::promises_at(pace, &[]) };
        // A client may ask in vain while the slot is on its way, and then be sent on from server to server.
        let hops = u32::try_from(self.servers).unwrap_or(u32::MAX);
        let pace = Pace {
            recovery: pace.recovery + ticket::REPEAT * 2 * hops,
            messages: 4 + 4 * hops,
            ..pace
        };
        let others = [
            Assumption::UsualDelayAtMost(stay / 16),
            Assumption::SyncAtMost(stay / 16),
            Assumption::UsualLossAtMostPercent(10),
        ];
        let mut promises = ticket::promises_at(pace, &others);
        promises.push(Promise::of(Guarantee::Agreement, [Assumption::DisksKeepSyncedWrites]));
        promises
    }

    /// Checks that a slot that has just moved is served by one server at the most, and that one of them has it.
    fn agreement(
        &self,
        servers: Servers<'_, Self>,
        stepped: ServerId,
        _: &mut Facts,
    ) -> AgreementResult {
        let moved = servers.get(stepped).and_then(ShardedServer::last_moved);
        let Some(slot) = moved.filter(|_| servers.live().count() == servers.count()) else {
            return AgreementResult::NothingToAgree;
        };
        let have: Vec<ServerId> =
            servers.live().filter(|(_, server)| server.has(slot)).map(|(id, _)| id).collect();
        let serve = servers.live().filter(|(_, server)| server.served().any(|one| one == slot));
        match (have.len(), serve.count()) {
            (0, _) => AgreementResult::Broken(format!("no server claims shard {}", slot.0)),
            (_, 0 | 1) => AgreementResult::Kept,
            _ => AgreementResult::Broken(format!("{have:?} all serve shard {}", slot.0)),
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locks_are_spread_evenly_and_neighbours_of_a_range_are_together() {
        let hashed = ShardedLock::default();
        let mut counts = [0_u32; 16];
        for lock in 1..=1_600 {
            counts[hashed.slot(LockId(lock)).0 as usize] += 1;
        }
        assert!(counts.iter().all(|count| (90..=110).contains(count)), "{counts:?}");
        let ranges = ShardedLock { placement: SlotPlacement::Ranges, ..hashed };
        assert_eq!(ranges.slot(LockId(1)), ranges.slot(LockId(RANGE)));
        assert_ne!(ranges.slot(LockId(1)), ranges.slot(LockId(RANGE + 1)));
    }

    #[test]
    fn every_server_begins_with_as_many_slots() {
        let sharded = ShardedLock { servers: 4, ..ShardedLock::default() };
        let places = (0..16).map(|slot| sharded.first_place(SlotId(slot)).server.index());
        assert_eq!(places.collect::<Vec<_>>(), [0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3]);
    }
}
