//! Log replication (section 5.3).

#[cfg(test)]
mod tests;

use super::disk::RaftChange;
use super::lock_table::Operation;
use super::log::{Index, LogEntry, Proposal, Term};
use super::message::{AppendEntries, Appended, Conflict, RaftMessage};
use super::server::{Outbox, RaftServer, RaftTimer};
use super::state::{Leader, State};
use locklab_contract::id::{ClientId, ServerId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

impl RaftServer {
    /// Returns the state of the leader; `None` if the server does not lead.
    pub(super) fn leader(&mut self) -> Option<&mut Leader> {
        match &mut self.state {
            State::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// Becomes the leader, and sends a heartbeat to all servers (section 5.2). It comes with an
    /// entry of the new term, because only by committing one does a leader learn what is committed
    /// (section 8).
    pub(super) fn lead(&mut self, out: &mut Outbox) {
        let last = self.persistent.log.last().index;
        self.state = State::Leader(Box::new(Leader {
            followers: BTreeMap::new(),
            first: last.next(),
            round: 0,
            proposals: Vec::new(),
            reads: Vec::new(),
            transfer: None,
            transfer_is_new: false,
            learner: None,
            failed_checks: 0,
        }));
        self.update_followers();
        out.disarm(RaftTimer::Election);
        out.arm(RaftTimer::CheckQuorum, self.settings.election_timeout);
        if let Some(every) = self.settings.transfer_every {
            out.arm(RaftTimer::Transfer, every);
        }
        if let Some(every) = self.settings.reconfigure_every {
            out.arm(RaftTimer::Reconfigure, every);
        }
        self.append(vec![Proposal::NoOp], out);
        self.heartbeat(out);
    }

    /// Returns the server that a client should ask instead, if it is known.
    pub(super) fn leader_hint(&self) -> Option<ServerId> {
        match &self.state {
            State::Follower { leader } => *leader,
            State::Leader(leader) => leader.transfer,
            _ => None,
        }
    }

    /// Takes an operation that a client wants in the log, or redirects the client.
    pub(super) fn propose(&mut self, from: ClientId, operation: Operation, out: &mut Outbox) {
        match self.leader() {
            Some(leader) if leader.transfer.is_none() => {
                self.propose_soon(Proposal::Table(operation), out);
            }
            _ => out.send(from, RaftMessage::Redirect(self.leader_hint())),
        }
    }

    /// Queues a proposal. All that come while the disk is busy go into the log with one write.
    pub(super) fn propose_soon(&mut self, proposal: Proposal, out: &mut Outbox) {
        if let Some(leader) = self.leader() {
            if leader.proposals.is_empty() {
                out.arm(RaftTimer::Append, Duration::ZERO);
            }
            leader.proposals.push(proposal);
        }
    }

    pub(super) fn append_proposals(&mut self, out: &mut Outbox) {
        let Some(leader) = self.leader() else { return };
        let mut proposals = std::mem::take(&mut leader.proposals);
        self.shed_repeats(&mut proposals);
        if !proposals.is_empty() {
            self.append(proposals, out);
            self.broadcast(out);
        }
    }

    /// Appends entries. A leader never overwrites or deletes entries of its log (section 5.3).
    fn append(&mut self, proposals: Vec<Proposal>, out: &mut Outbox) {
        let term = self.persistent.current_term;
        let entry = |proposal| Arc::new(LogEntry { term, proposal });
        let after = self.persistent.log.last().index;
        self.append_after(after, proposals.into_iter().map(entry).collect(), out);
    }

    /// Replaces everything after an index with these entries.
    fn append_after(&mut self, after: Index, entries: Vec<Arc<LogEntry>>, out: &mut Outbox) {
        let new = |entry: &Arc<LogEntry>| matches!(entry.proposal, Proposal::Configuration(_));
        let log = &self.persistent.log;
        let reconfigured = after < log.last().index || entries.iter().any(new);
        let slots = log.chained(after, entries);
        self.persist(RaftChange::Append { after, slots }, out);
        if reconfigured {
            self.find_configuration();
            self.update_followers();
        }
    }

    pub(super) fn heartbeat(&mut self, out: &mut Outbox) {
        if self.is_leader() {
            self.broadcast(out);
            out.arm(RaftTimer::Heartbeat, self.settings.heartbeat);
        }
    }

    fn broadcast(&mut self, out: &mut Outbox) {
        let Some(leader) = self.leader() else { return };
        leader.round += 1;
        let followers: Vec<ServerId> = leader.followers.keys().copied().collect();
        for follower in followers {
            self.replicate(follower, out);
        }
    }

    /// Sends a server its next entries, or the snapshot if these are no longer in the log. Entries
    /// count as received until the server rejects them.
    pub(super) fn replicate(&mut self, to: ServerId, out: &mut Outbox) {
        let State::Leader(leader) = &mut self.state else { return };
        let round = leader.round;
        let Some(progress) = leader.followers.get_mut(&to) else { return };
        let log = &self.persistent.log;
        let previous = log.position(progress.next_index.previous());
        let Some(previous) = previous.filter(|_| progress.sending.is_none()) else {
            self.send_snapshot(to, out);
            return;
        };
        let entries = log.from(progress.next_index, self.settings.append_limit);
        progress.next_index = Index(previous.index.0 + entries.len() as u64).next();
        out.send(
            to,
            RaftMessage::AppendEntries(AppendEntries {
                term: self.persistent.current_term,
                prev_log_index: previous.index,
                prev_log_term: previous.term,
                entries,
                leader_commit: self.commit_index,
                round,
            }),
        );
    }

    /// Handles `AppendEntries` (figure 2, receiver implementation).
    pub(super) fn append_entries(
        &mut self,
        from: ServerId,
        append: AppendEntries,
        out: &mut Outbox,
    ) {
        let (term, round) =
            (self.persistent.current_term, self.round_to_confirm(append.term, append.round));
        // 1. Refuse a leader of an older term.
        let result = if append.term < term {
            let (index, term) = (Index::default(), None);
            Err(Conflict { prev_log_index: append.prev_log_index, index, term })
        } else {
            self.follow(append.term, Some(from), out);
            self.match_entries(append, out)
        };
        let term = self.persistent.current_term;
        out.send(from, RaftMessage::Appended(Appended { term, round, result }));
    }

    /// Returns the round for the reply to a request: 0 if the request is from an earlier term. The
    /// reply carries this server's term, in which the sender may lead again and count rounds from
    /// the start. It would take the old round for a confirmation of its leadership.
    pub(super) fn round_to_confirm(&self, term: Term, round: u64) -> u64 {
        if term < self.persistent.current_term { 0 } else { round }
    }

    /// Applies rules 2 to 5 of `AppendEntries`, and returns the last index that is known to match.
    fn match_entries(
        &mut self,
        append: AppendEntries,
        out: &mut Outbox,
    ) -> Result<Index, Conflict> {
        let AppendEntries { prev_log_index, prev_log_term, mut entries, leader_commit, .. } =
            append;
        let log = &self.persistent.log;
        let last_new = Index(prev_log_index.0 + entries.len() as u64);
        // Discarded entries are committed, so they match.
        let discarded = log.base().index.0.saturating_sub(prev_log_index.0) as usize;
        let mut after = prev_log_index;
        if discarded > 0 {
            entries.drain(..discarded.min(entries.len()));
            after = log.base().index;
        } else if log.term(prev_log_index) != Some(prev_log_term) {
            // 2. Refuse entries if the one before them does not match.
            return Err(self.conflict_at(prev_log_index));
        }
        // 3. Delete a conflicting entry and all that follow it. Entries that match stay: this may
        // be an old message, and what came later must not be lost.
        let known = entries
            .iter()
            .zip(after.0 + 1..)
            .take_while(|(entry, index)| log.term(Index(*index)) == Some(entry.term))
            .count();
        entries.drain(..known);
        after = Index(after.0 + known as u64);
        // 4. Append the new entries.
        if !entries.is_empty() {
            self.append_after(after, entries, out);
        }
        // 5. Follow the leader's commit index, as far as the logs are known to match.
        let last_new = last_new.max(self.persistent.log.base().index);
        self.commit_index = self.commit_index.max(leader_commit.min(last_new));
        self.apply(out);
        Ok(last_new)
    }

    fn conflict_at(&self, prev_log_index: Index) -> Conflict {
        let log = &self.persistent.log;
        match log.term(prev_log_index) {
            None => Conflict { prev_log_index, index: log.last().index.next(), term: None },
            term => Conflict { prev_log_index, index: log.first_of_term_at(prev_log_index), term },
        }
    }

    /// Handles the answer to `AppendEntries`.
    pub(super) fn appended(&mut self, from: ServerId, appended: Appended, out: &mut Outbox) {
        let State::Leader(leader) = &mut self.state else { return };
        let Some(progress) = leader.followers.get_mut(&from) else {
            return;
        };
        if appended.term != self.persistent.current_term {
            return;
        }
        progress.heard = true;
        progress.round = progress.round.max(appended.round);
        // A follower that answers the newest broadcast is sent its next entries. Each broadcast
        // begins such a chain; if the earlier chains went on, a follower that stays behind would be
        // sent more and more, until it does nothing but refuse.
        let newest = appended.round == leader.round;
        let log = &self.persistent.log;
        match appended.result {
            Ok(matched) => {
                progress.match_index = progress.match_index.max(matched);
                progress.next_index = progress.next_index.max(matched.next());
                let behind = progress.next_index <= log.last().index;
                self.advance_commit_index(out);
                if behind && newest {
                    self.replicate(from, out);
                }
            }
            Err(conflict) if conflict.prev_log_index > progress.match_index => {
                // Go back to where the logs may match: by a term at a time, not by an entry (5.3).
                let term = conflict.term;
                let mine = term.and_then(|term| log.last_of_term(term, conflict.prev_log_index));
                let next_index = mine.map_or(conflict.index, Index::next);
                progress.next_index = next_index.max(progress.match_index.next());
                if newest {
                    self.replicate(from, out);
                }
            }
            Err(_) => {}
        }
        self.caught_up(from, out);
        self.answer_reads(out);
    }
}
