//! Commitment (section 5.4.2), and the application of committed entries.

use super::log::{Index, Proposal};
use super::server::{Outbox, RaftServer};
use super::state::State;
use locklab_contract::id::ServerId;

impl RaftServer {
    /// Commits what a majority has, if it is of the current term: an entry of an older term could
    /// still be overwritten, and is committed with one that follows it (section 5.4.2, figure 8).
    pub(super) fn advance_commit_index(&mut self, out: &mut Outbox) {
        let State::Leader(leader) = &self.state else { return };
        let last = self.persistent.log.last().index;
        let matched = |server: &ServerId| match leader.followers.get(server) {
            Some(progress) => progress.match_index,
            None if *server == self.id => last,
            None => Index::default(),
        };
        let mut matches: Vec<Index> = self.configuration.1.iter().map(matched).collect();
        matches.sort_unstable();
        // More than half of the voters have the log up to here.
        let majority = matches[(matches.len() - 1) / 2];
        if majority > self.commit_index
            && self.persistent.log.term(majority) == Some(self.persistent.current_term)
        {
            self.commit_index = majority;
            self.apply(out);
        }
    }

    /// Applies committed entries (figure 2, rules for all servers).
    pub(super) fn apply(&mut self, out: &mut Outbox) {
        let mut consequences = Vec::new();
        while self.last_applied < self.commit_index {
            let index = self.last_applied.next();
            let Some(entry) = self.persistent.log.entry(index).cloned() else { break };
            self.last_applied = index;
            match &entry.proposal {
                Proposal::Table(operation) => {
                    self.apply_operation(index, operation, &mut consequences, out)
                }
                Proposal::NoOp if self.leader().is_some_and(|leader| leader.first == index) => {
                    self.restart_leases(out);
                }
                Proposal::NoOp | Proposal::Configuration(_) => {}
            }
        }
        self.configuration_committed(out);
        self.compact(out);
    }
}
