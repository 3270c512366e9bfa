//! What a step does to the lock table, in the terms of the specification.

use super::has_index_tokens;
use crate::raft::RaftServer;
use crate::raft::lock_table::Answer;
use crate::raft::message::RaftMessage;
use locklab_contract::contract::Input;
use locklab_contract::contract::specification::Step;
use locklab_contract::stable_hash::StableHasher;

#[derive(Default)]
pub(super) struct TableChanges {
    /// The tokens of the new grants.
    pub(super) tokens: Vec<u64>,
    /// The ids of the new sessions.
    pub(super) sessions: Vec<u64>,
    /// For each command whose cached answer changes, the result before and after the step.
    pub(super) results: Vec<[u64; 2]>,
}

impl TableChanges {
    pub(super) fn of(Step { before, input, after, .. }: &Step<'_, RaftServer>) -> Self {
        let (old, new, mut changes) = (&before.table, &after.table, Self::default());
        // A snapshot replaces the table without applying any entry.
        if matches!(input, Input::Message { body: RaftMessage::InstallSnapshot(_), .. }) {
            return changes;
        }
        for (id, lock) in new.locks().filter(|_| has_index_tokens(&after.settings)) {
            let [was, is] = [old.hold(id), lock.hold].map(|it| it.map(|it| (it.session, it.token)));
            changes.tokens.extend(is.filter(|_| is != was).map(|(_, token)| token.0));
        }
        for (id, session) in new.sessions() {
            let Some(earlier) = old.session(id).filter(|it| it.owner == session.owner) else {
                changes.sessions.push(id.0);
                continue;
            };
            // A session forgets the answers that its client has acknowledged.
            let answers = earlier.answers.range(session.answered_below..);
            let pairs = answers.filter_map(|(number, it)| Some([it, session.answers.get(number)?]));
            changes.results.extend(pairs.filter(|[was, is]| was != is).map(|it| it.map(result)));
        }
        changes
    }

    pub(super) fn indexes(&self) -> impl Iterator<Item = u64> {
        self.tokens.iter().chain(&self.sessions).copied()
    }
}

fn result(answer: &Answer) -> u64 {
    if *answer == Answer::Queued { 0 } else { StableHasher::hash_of(answer).max(1) }
}
