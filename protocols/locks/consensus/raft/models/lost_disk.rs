//! The configuration in which a server loses its disk.

use super::{RaftSize, Script, raft};
use locklab_contract::contract::{Erased, Guarantee};
use locklab_contract::model::ModelConfig;

/// Returns a configuration in which a grant is on only two of three servers. If one of them loses its
/// disk, it can elect the third, which then issues the same token again.
pub(crate) fn lost_disk() -> ModelConfig<Erased> {
    let size = RaftSize {
        terms: 1,
        entries: 0,
        rounds: 0,
        candidates: &[3],
        expiries: 0,
        server_timers: 1,
        ..RaftSize::default()
    };
    let mut script = Script::new(size.servers, 2);
    script.elect_first();
    script.opens_session(1);
    script.asks(1);
    let mut config = raft(size);
    config.symmetric_nodes.clear();
    config.goals.clear();
    config.landmarks.clear();
    config.bounds.in_flight = 5;
    config.constraint = Some(size.constraint((script.entries, script.rounds)));
    config.prelude =
        Some(script.prelude("s1 leads, c1 holds the lock, and s3 has received nothing"));
    config
        .ignoring(&[Guarantee::Agreement])
        .erased()
        .with_a_lost_disk()
        .violating(&[Guarantee::TokenOrder])
}
