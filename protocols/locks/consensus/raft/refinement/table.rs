//! What a step does to the lock table, in the terms of the specification.

use super::has_index_tokens;
use crate::raft::lock_table::{Answer, Consequence, LockTable, Operation};
use crate::raft::log::{Index, Proposal};
use crate::raft::message::RaftMessage;
use crate::raft::{RaftChange, RaftServer};
use locklab_contract::contract::specification::Step;
use locklab_contract::contract::{Effect, Input};
use locklab_contract::id::Token;
use locklab_contract::stable_hash::StableHasher;

// The proof assumes these two rules.
const TABLE_RULE: &str =
    "the lock table changes only by applying each committed entry once, in order";
const TOKEN_RULE: &str = "each grant has the index of its own entry as its token";

/// Applies the newly committed entries to a copy of the table, and compares the results. Products
/// change the table in further ways, and are not checked.
pub(super) fn broken_rule(
    Step { before, after, effects, .. }: &Step<'_, RaftServer>,
) -> Option<&'static str> {
    let compare = |table: &LockTable| (*table != after.table).then_some(TABLE_RULE);
    if after.last_applied != after.commit_index {
        return Some(TABLE_RULE);
    }
    if !has_index_tokens(&after.settings) {
        return None;
    }
    if before.commit_index == after.commit_index {
        return compare(&before.table);
    }
    // The step may already have compacted the entries that it has applied.
    let mut log = before.log().clone();
    for effect in effects.as_slice() {
        match effect {
            Effect::Write(RaftChange::Append { after, slots }) => log.replace_after(*after, slots),
            Effect::Write(RaftChange::Install(snapshot)) => return compare(&snapshot.table),
            _ => {}
        }
    }
    let same_token = after.settings.service.rules().same_token;
    let mut table = before.table.clone();
    for index in (before.commit_index.0 + 1..=after.commit_index.0).map(Index) {
        if let Some(Proposal::Table(operation)) = log.entry(index).map(|entry| &entry.proposal) {
            let mut consequences = Vec::new();
            table.apply(index, operation, same_token, &mut consequences);
            if consequences.iter().filter_map(|it| token_of(it, &table)).any(|it| it.0 != index.0) {
                return Some(TOKEN_RULE);
            }
        }
    }
    compare(&table)
}

/// Returns the token of a grant to a writer or a reader.
fn token_of(consequence: &Consequence, table: &LockTable) -> Option<Token> {
    let Consequence::Granted(lock, owner) = *consequence else { return None };
    let reader = table.reader(lock, owner.client).map(|(_, hold)| hold);
    table.hold(lock).or(reader).map(|hold| hold.token)
}

#[derive(Default)]
pub(super) struct TableChanges {
    /// The tokens of the new grants.
    pub(super) tokens: Vec<u64>,
    /// The ids of the new sessions.
    pub(super) sessions: Vec<u64>,
    /// For each command that is applied again or whose cached answer changes, the result before and
    /// after the step.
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
        let applied = (before.commit_index.0 + 1..=after.commit_index.0).map(Index);
        let commands =
            Vec::from_iter(applied.filter_map(|index| match after.log().entry(index)?.proposal {
                Proposal::Table(Operation::Command { session, sequence, .. }) => {
                    Some((session, sequence))
                }
                _ => None,
            }));
        for (id, session) in new.sessions() {
            let Some(earlier) = old.session(id).filter(|it| it.owner == session.owner) else {
                changes.sessions.push(id.0);
                continue;
            };
            // A session forgets the answers that its client has acknowledged.
            let answers = earlier.answers.range(session.answered_below..);
            for (sequence, was) in answers {
                let is = session.answers.get(sequence).unwrap_or(was);
                if is != was || commands.contains(&(id, *sequence)) {
                    changes.results.push([was, is].map(result));
                }
            }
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
