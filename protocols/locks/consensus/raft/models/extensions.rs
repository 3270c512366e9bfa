//! Model configurations for snapshots, leadership transfer and membership changes.
//!
//! Each search starts just before one of these, and runs until the next leader is elected. That
//! leader must preserve what the first one committed.

use super::{RaftSize, Script, after_a_grant, raft};
use crate::raft::log::Index;
use crate::raft::{Raft, RaftServer, State};
use locklab_contract::contract::Servers;
use locklab_contract::id::ServerId;
use locklab_contract::model::{CrashingNodes, Landmark, ModelConfig, StateConstraint};
use std::sync::Arc;
use std::time::Duration;

/// Any interval: time does not count here.
const SOMETIMES: Option<Duration> = Some(Duration::from_secs(1));

/// The size of a search that ends with the second leader.
pub(super) const SECOND_LEADER: RaftSize = RaftSize {
    servers: 3,
    clients: 2,
    terms: 2,
    entries: 2,
    rounds: 1,
    candidates: &[1, 2],
    crashes: 0,
    crashing: CrashingNodes::Servers,
    expiries: 1,
    server_timers: 1,
    retries: 0,
};

/// Returns a configuration in which the last of three servers has heard nothing yet, and can hear it
/// from a snapshot alone: the leader keeps no entry that it has applied. That server may lead next.
/// There are two clients, for the third one would ask it first.
pub fn snapshots() -> ModelConfig<Raft> {
    let size = RaftSize { candidates: &[1, 3], server_timers: 3, ..SECOND_LEADER };
    let mut config = after_a_grant(size, 2);
    config.setting.protocol.settings.snapshot_every = 1;
    // What was sent to the last server is still on its way.
    config.bounds.in_flight = 4;
    if let Some(prelude) = &mut config.prelude {
        prelude.about += "; s3 has received nothing";
    }
    // No log has what it must apply first.
    let has_it = |servers: Servers<'_, Raft>| {
        servers.get(ServerId(3)).is_some_and(|server| server.last_applied() > Index::default())
    };
    let name = "s3 has installed a snapshot";
    config.landmarks.push(Landmark { name, is_here: Arc::new(has_it) });
    config
}

/// Returns a configuration in which a leader hands over to the next server while a client holds the
/// lock. Nobody else stands for election.
pub fn hand_over(servers: usize, clients: usize) -> ModelConfig<Raft> {
    let mut config = raft(RaftSize { servers, clients, ..SECOND_LEADER });
    config.setting.protocol.settings.transfer_every = SOMETIMES;
    if let Some(prelude) = &mut config.prelude {
        prelude.about += "; with leadership transfer";
    }
    if let Some(StateConstraint { about, within, .. }) = &mut config.constraint {
        let size = within.clone();
        *about += ", elections only by leadership transfer";
        *within = Arc::new(move |id, server| {
            size(id, server) && !matches!(server.state(), State::PreCandidate { .. })
        });
    }
    config
}

/// Returns a configuration in which a leader removes a server, itself perhaps, and adds it again.
pub fn reconfiguration(servers: usize) -> ModelConfig<Raft> {
    let size =
        RaftSize { servers, clients: 0, entries: 3, rounds: 2, server_timers: 3, ..SECOND_LEADER };
    let mut config = raft(size);
    config.setting.protocol.settings.reconfigure_every = SOMETIMES;
    let mut script = Script::new(servers, servers);
    script.elect_first();
    config.constraint = Some(size.constraint((script.entries, script.rounds)));
    config.prelude = Some(script.prelude("s1 leads; with membership changes"));
    let is_without = move |servers: Servers<'_, Raft>| {
        let fewer = |server: &RaftServer| {
            server.configuration().len() < server.all_servers.len()
                && server.configuration.0 <= server.commit_index()
        };
        servers.live().any(|(_, server)| fewer(server))
    };
    let name = "a configuration without one of the servers is committed";
    config.landmarks.push(Landmark { name, is_here: Arc::new(is_without) });
    config
}
