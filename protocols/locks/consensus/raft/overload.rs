//! Load shedding by a leader whose log has fallen behind.
//!
//! A client retries when its reply is late. If each copy went into the log, a log that was slow
//! once would stay behind for good, and every session would expire before its client learned of it.

use super::lock_table::Operation;
use super::log::Proposal;
use super::server::RaftServer;

/// A log is overloaded if this many batches, of one round trip each, wait to be committed.
const MAX_BATCHES: usize = 16;

impl RaftServer {
    /// Drops the proposals that repeat an uncommitted entry, if the log is overloaded. That entry
    /// answers the client.
    pub(super) fn shed_repeats(&self, proposals: &mut Vec<Proposal>) {
        let log = &self.persistent.log;
        let waiting = log.last().index.0.saturating_sub(self.commit_index.0);
        let max = self.settings.append_limit.saturating_mul(MAX_BATCHES);
        if usize::try_from(waiting).is_ok_and(|waiting| waiting < max) {
            return;
        }
        let backlog = log.from(self.commit_index.next(), usize::MAX);
        proposals.retain(|new| !backlog.iter().any(|entry| repeats(new, &entry.proposal)));
    }
}

/// Returns true if both make the same request, in any attempt.
fn repeats(new: &Proposal, earlier: &Proposal) -> bool {
    use Operation::{KeepAlive, OpenSession, OpenSessionFor};
    let (Proposal::Table(new), Proposal::Table(earlier)) = (new, earlier) else { return false };
    match (new, earlier) {
        (OpenSession { owner: one, .. }, OpenSession { owner: other, .. })
        | (OpenSessionFor { owner: one, .. }, OpenSessionFor { owner: other, .. }) => one == other,
        (KeepAlive { session: one, .. }, KeepAlive { session: other, .. }) => one == other,
        _ => new == earlier,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::RaftTimer;
    use crate::raft::message::RaftMessage;
    use crate::raft::testing::{leader, step};
    use locklab_contract::contract::Input;
    use locklab_contract::id::{ClientId, Incarnation, Owner};

    /// Asks for a session, and returns whether the log grew.
    fn is_appended(leader: &mut RaftServer, client: u32, attempt: u64) -> bool {
        let before = leader.log().last().index;
        let owner = Owner { client: ClientId(client), incarnation: Incarnation(1) };
        let open = Operation::OpenSession { owner, attempt, instead_of: None };
        step(
            leader,
            Input::Message { from: owner.client.into(), body: RaftMessage::Propose(open) },
        );
        step(leader, Input::Fired(RaftTimer::Append));
        leader.log().last().index > before
    }

    #[test]
    fn an_overloaded_log_takes_new_requests_but_no_repeats() {
        let mut leader = leader();
        let max = leader.settings.append_limit * MAX_BATCHES;
        let taken = (1..=2 * max as u64).filter(|attempt| is_appended(&mut leader, 1, *attempt));
        assert_eq!(taken.count(), max - 1, "the leader's first entry waits too");
        assert!(is_appended(&mut leader, 2, 1));
        assert!(!is_appended(&mut leader, 2, 2));
    }
}
