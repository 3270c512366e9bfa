//! Reads of a lock's holder without a log entry (section 8; `ReadIndex` in the dissertation,
//! section 6.4).
//!
//! A leader responds from its own table after establishing two facts. It knows everything that was
//! committed before the query arrived, once an entry of its own term is committed. It was still the
//! leader when the query arrived, once a majority has acknowledged a later broadcast.

use super::message::{Holder, Query, RaftMessage};
use super::server::{Outbox, RaftServer};
use super::state::{AnswerRecord, Read, State};
use locklab_contract::id::{ClientId, ServerId};

impl RaftServer {
    /// Returns the questions that wait for their answers.
    pub(crate) fn reads(&self) -> &[Read] {
        match &self.state {
            State::Leader(leader) => &leader.reads,
            _ => &[],
        }
    }

    /// Takes a client's question about the holder of a lock.
    pub(super) fn query(&mut self, client: ClientId, query: Query, out: &mut Outbox) {
        let commit_index = self.commit_index;
        let Some(leader) = self.leader() else {
            out.send(client, RaftMessage::Redirect(self.leader_hint()));
            return;
        };
        let read_index = (commit_index >= leader.first).then_some(commit_index);
        // The next broadcast is the first that is sent after the question came.
        let round = leader.round + 1;
        leader.reads.retain(|read| read.client != client);
        leader.reads.push(Read { client, query, round, read_index });
    }

    /// Answers the questions that are due: a majority has answered their broadcast, and the table
    /// has reached their read index.
    pub(super) fn answer_reads(&mut self, out: &mut Outbox) {
        let (id, commit_index, applied) = (self.id, self.commit_index, self.last_applied);
        let State::Leader(leader) = &mut self.state else {
            return;
        };
        if leader.reads.is_empty() {
            return;
        }
        let answered = |server: &ServerId| match leader.followers.get(server) {
            Some(progress) => progress.round,
            None if *server == id => leader.round,
            None => 0,
        };
        let mut rounds: Vec<u64> = self.configuration.1.iter().map(answered).collect();
        rounds.sort_unstable();
        let confirmed = rounds[(rounds.len() - 1) / 2];
        if commit_index >= leader.first {
            for read in &mut leader.reads {
                read.read_index.get_or_insert(commit_index);
            }
        }
        let is_due = |read: &Read| {
            read.round <= confirmed && read.read_index.is_some_and(|index| index <= applied)
        };
        let due: Vec<Read> = leader.reads.iter().copied().filter(is_due).collect();
        leader.reads.retain(|read| !is_due(read));
        for Read { client, query, .. } in due {
            self.answered = Some(AnswerRecord { client, number: query.number, applied });
            out.send(client, RaftMessage::Holder(self.holder(client, query)));
        }
    }

    /// Returns the answer to a question by this server's table, however old that is.
    pub(super) fn holder(&self, client: ClientId, Query { number, lock }: Query) -> Holder {
        let holder = (self.table.owner(lock).zip(self.table.hold(lock)))
            .or_else(|| self.table.reader(lock, client))
            .map(|(owner, hold)| (owner, hold.session, hold.sequence, hold.token));
        Holder { number, lock, holder }
    }
}
