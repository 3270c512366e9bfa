//! Model configurations: clients contend while their lock's shard migrates and servers crash.

use super::ShardedLock;
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::id::LockId;
use locklab_contract::model::{
    Bounds, CrashingNodes, Landmark, ModelConfig, ModelSize, StateConstraint,
};
use locklab_contract::prelude::Servers;
use std::sync::Arc;
use std::time::Duration;

/// Any lock: there is only one slot.
const LOCK: LockId = LockId(1);

/// Returns the configurations that are checked in this size.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<ShardedLock>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let (servers, clients) = (size.servers.unwrap_or(2), size.clients());
    let moves_every = Some(Duration::from_secs(1));
    let lock = ShardedLock { servers, slots: 1, moves_every, ..ShardedLock::default() };
    let suite = ModelConfig::fault_suite(&lock, clients);
    let mut configs = vec![moving(servers, clients, 2), dying(servers, clients)];
    configs.extend(suite.map(|config| config.checking(Guarantee::Agreement)));
    configs
}

/// The slot moves so many times, at any moment.
fn moving(servers: usize, clients: usize, moves: u64) -> ModelConfig<ShardedLock> {
    let every = Some(Duration::from_secs(1));
    let lock = ShardedLock { servers, slots: 1, moves_every: every, ..ShardedLock::default() };
    let mut config = ModelConfig::new(lock, clients, 1, Fencing::ReadsAndWrites);
    config = config.on_connections().with_second_tries();
    // A server asks for the slot, and one repeats the hand-over.
    config.bounds.server_timers = u8::try_from(moves).expect("a few") + 1;
    config.breaks.clear();
    config.watch.push(Guarantee::Agreement);
    config.goals = vec![Goal::Granted, Goal::Contention];
    config.constraint = Some(StateConstraint {
        about: format!("the slot moves at most {moves} times"),
        within: Arc::new(move |_, server| {
            server.place(LOCK).moves.max(server.leaves_for(LOCK).map_or(0, |to| to.moves)) <= moves
        }),
        fires: Arc::new(|_| true),
    });
    config.landmarks = vec![Landmark {
        name: "a lock is held on a server to which its slot has moved",
        is_here: Arc::new(|servers: Servers<'_, ShardedLock>| {
            let mut served = servers.live().filter(|(_, server)| server.serves(LOCK));
            served.any(|(_, server)| server.place(LOCK).moves > 0 && server.has_owner())
        }),
    }];
    config
}

/// A server dies anywhere, with what it has not synced, while the slot goes away and comes back.
fn dying(servers: usize, clients: usize) -> ModelConfig<ShardedLock> {
    let mut config = moving(servers, clients, 2);
    let crashing = CrashingNodes::Servers;
    // What a client or a server repeats adds nothing to what a slow link does, but for many states.
    let (retries, server_timers) = (0, 2);
    config.bounds =
        Bounds { crashes: 1, power_failures: 1, crashing, retries, server_timers, ..config.bounds };
    config
}
