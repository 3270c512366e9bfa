//! Compares what a server derives from its log with a shadow log that is never compacted.
//!
//! A server that has discarded entries knows their effect only from its snapshot, which may be wrong.
//! The shadow records the membership at each entry when a leader first appends it. An index and a
//! term identify an entry and all before it, so one shadow serves all branches of the log.

#[cfg(test)]
mod tests;

use crate::raft::log::{Configuration, Index, Position, Proposal};
use crate::raft::server::RaftServer;
use locklab_contract::contract::Facts;
use locklab_contract::stable_hash::StableHasher;

/// The kind of the facts. Each has the hash of the voters from an index on, within one term. A term
/// that begins with all servers needs none.
const VOTERS: &str = "voters";

fn identify(voters: &Configuration) -> u64 {
    StableHasher::hash_of(voters)
}

fn voters_at(position: Position, facts: &Facts) -> Option<u64> {
    let changes = facts.about(VOTERS, position.term.0);
    changes.take_while(|(index, _)| *index <= position.index.0).last().map(|(_, voters)| voters)
}

/// Adds the entries of a server's log that follow an index.
pub(super) fn extend(server: &RaftServer, after: Index, facts: &mut Facts) {
    let log = server.log();
    for index in (after.0 + 1..=log.last().index.0).map(Index) {
        let (Some(entry), Some(previous)) = (log.entry(index), log.position(index.previous()))
        else {
            continue;
        };
        let voters = match &entry.proposal {
            Proposal::Configuration(voters) => Some(identify(voters)),
            _ if entry.term != previous.term => voters_at(previous, facts),
            _ => None,
        };
        if let Some(voters) = voters {
            facts.state((VOTERS, entry.term.0, index.0), voters);
        }
    }
}

/// Checks a server's membership and snapshot. Its table is compared with those of the other servers.
pub(super) fn check(server: &RaftServer, facts: &Facts) -> Result<(), String> {
    let id = server.id;
    let are_voters_at = |position, voters: &Configuration| match voters_at(position, facts) {
        Some(logged) => identify(voters) == logged,
        None => *voters == server.all_servers,
    };
    if let Some(snapshot) = &server.persistent.snapshot {
        let index = snapshot.last.index;
        if server.log().position(index) != Some(snapshot.last) {
            return Err(format!("the log of {id} does not continue its snapshot at entry {index}"));
        }
        if !are_voters_at(snapshot.last, &snapshot.configuration) {
            return Err(format!(
                "the snapshot of {id} has other voters than the log at entry {index}"
            ));
        }
        if index == server.last_applied() && snapshot.table != *server.table() {
            return Err(format!(
                "the snapshot of {id} has another lock table than entry {index} gives"
            ));
        }
    }
    if !are_voters_at(server.log().last(), server.configuration()) {
        return Err(format!("{id} uses other voters than the latest in its log"));
    }
    Ok(())
}
