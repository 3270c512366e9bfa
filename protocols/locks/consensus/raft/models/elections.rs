//! Model configurations for elections, starting from empty servers.
//!
//! There are no clients, so a search covers elections and each leader's first entry, but not
//! tokens. The network holds two messages and may lose any. Any server may campaign repeatedly, up
//! to a maximum term.

use super::led;
use crate::raft::{self, Raft};
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::id::ServerId;
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, StateConstraint};
use std::sync::Arc;

/// The limits of a search without clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RaftReach {
    /// The last term.
    pub terms: u64,
    /// The last index of a log.
    pub entries: u64,
    /// The maximum number of broadcasts of a leader.
    pub rounds: u64,
    /// The number of servers, from the first on, that stand for election.
    pub candidates: usize,
}

impl RaftReach {
    fn constraint(self) -> StateConstraint<Raft> {
        let Self { terms, entries, rounds, candidates } = self;
        let within = move |id: ServerId, server: &raft::RaftServer| {
            let round = match server.state() {
                raft::State::Leader(leader) => leader.round(),
                _ => 0,
            };
            server.current_term().0 <= terms
                && server.log().last().index.0 <= entries
                && round <= rounds
                && (id.index() < candidates
                    || matches!(server.state(), raft::State::Follower { .. }))
        };
        let about = format!(
            "{terms} terms, {entries} log entries, {rounds} broadcasts per leader, \
             {candidates} candidates"
        );
        StateConstraint { about, within: Arc::new(within), fires: Arc::new(|_| true) }
    }
}

/// Returns a configuration of elections among this many servers, with this many crashes, each of
/// which loses what was not synced.
pub fn elections(servers: usize, crashes: u8, reach: RaftReach) -> ModelConfig<Raft> {
    let usual = raft::RaftSettings::default();
    let settings = raft::RaftSettings { snapshot_every: u64::MAX, append_limit: 1, ..usual };
    let mut config = ModelConfig::new(Raft { servers, settings }, 0, 1, Fencing::Writes);
    config.bounds = Bounds {
        server_timers: u8::MAX,
        crashes,
        crashing: CrashingNodes::Servers,
        power_failures: crashes,
        drops: u8::MAX,
        // A candidate asks all others at once.
        in_flight: servers.saturating_sub(1).max(2) as u8,
        in_order: true,
        ..config.bounds
    };
    config.constraint = Some(reach.constraint());
    config.watch = vec![Guarantee::Agreement];
    config.breaks.clear();
    config.goals.clear();
    config.landmarks = vec![led(1, "a leader has committed an entry of its own term")];
    if reach.terms > 1 {
        let name = "a second leader has committed an entry of its own term";
        config.landmarks.push(led(2, name));
    }
    config
}
