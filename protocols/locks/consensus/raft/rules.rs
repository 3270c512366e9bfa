//! The rules on which Raft's safety rests, as conditions on one step of one server.
//!
//! They follow figure 2 of the paper, and chapter 4 of the dissertation. They say what a step *may*
//! do and never what it must do, so timeouts, batching and retransmission are free to change. They
//! call none of the server's own decisions, since those are what they check.

#[cfg(test)]
mod tests;

use super::log::{Index, Log, Proposal};
use super::message::{AppendEntries, Appended, Installed, RaftMessage, Vote};
use super::server::RaftServer;
use super::state::{Leader, State};
use locklab_contract::contract::step_rules::{self, StepRule};
use locklab_contract::contract::{Disk, Effect, Input};
use locklab_contract::id::{NodeId, ServerId};

type Step<'a> = step_rules::Step<'a, RaftServer>;

pub(super) const RULES: &[StepRule<RaftServer>] = &[
    ("the term, the vote and the log are synced before a message leaves", persists_first),
    ("a term never decreases, and has at most one vote", votes_once),
    ("a vote goes only to a candidate whose log is at least as up to date", restricts_votes),
    ("a leader is elected by a majority of the votes of its own term", counts_votes),
    ("an entry is removed only if it conflicts with the leader's log", keeps_entries),
    ("a follower acknowledges only entries that match the leader's log", acknowledges_matches),
    ("a leader counts only what a follower has acknowledged in this term", counts_acknowledgements),
    ("a leader commits only an entry of its own term that a majority has", commits_by_majority),
    ("a follower commits only what its leader has committed and matched", follows_commits),
    ("a server uses the latest configuration in its log", uses_latest_configuration),
    (
        "membership changes by one server, after a commit in this term and of the last change",
        changes_safely,
    ),
];

fn persists_first(step: &Step<'_>) -> bool {
    let effects = step.effects.as_slice();
    let first_send = effects.iter().position(|effect| matches!(effect, Effect::Send { .. }));
    let early = &effects[..first_send.unwrap_or(effects.len())];
    let last_sync = early.iter().rposition(|effect| matches!(effect, Effect::Sync));
    let mut disk = step.before.kept.clone();
    for effect in &early[..last_sync.unwrap_or(0)] {
        if let Effect::Write(change) = effect {
            disk.apply(change.clone());
        }
    }
    disk == step.after.kept
}

fn votes_once(Step { before, after, .. }: &Step<'_>) -> bool {
    let keeps_vote = before.voted_for().is_none() || before.voted_for() == after.voted_for();
    after.current_term() > before.current_term()
        || after.current_term() == before.current_term() && keeps_vote
}

fn restricts_votes(step: &Step<'_>) -> bool {
    let is_vote =
        |it: &_| matches!(it, RaftMessage::Vote(Vote { granted: true, pre_vote: false, .. }));
    let is_deserved = |(candidate, message)| {
        let (&RaftMessage::RequestVote(request), last) = (message, step.before.log().last()) else {
            return false;
        };
        (step.after.current_term(), step.after.voted_for()) == (request.term, Some(candidate))
            && (request.last_log_term, request.last_log_index) >= (last.term, last.index)
    };
    !sent(step).any(is_vote) || received(step).is_some_and(is_deserved)
}

fn counts_votes(step: &Step<'_>) -> bool {
    let Step { before, after, .. } = step;
    let term = after.current_term();
    let vote = RaftMessage::Vote(Vote { term, granted: true, pre_vote: false });
    let has_voted = |server: ServerId| {
        let was_counted =
            matches!(&before.state, State::Candidate { votes } if votes.contains(&server));
        was_counted && before.current_term() == term
            || received(step) == Some((server, &vote))
            || server == after.id && after.voted_for() == Some(server)
    };
    match &after.state {
        State::Candidate { votes } => votes.iter().copied().all(has_voted),
        State::Leader(_) => earlier_leadership(step).is_some() || is_majority(after, has_voted),
        State::Follower { .. } | State::PreCandidate { .. } => true,
    }
}

fn keeps_entries(step: &Step<'_>) -> bool {
    let (old, new) = (step.before.log(), step.after.log());
    let conflicts = |index, term| old.term(index).is_some_and(|own| own != term);
    // A position includes a digest of all entries up to it.
    new.base().index > old.last().index
        || new.position(old.last().index) == Some(old.last())
        || match current_message(step) {
            Some((_, RaftMessage::AppendEntries(append))) => {
                let mut entries = (append.prev_log_index.0 + 1..).zip(&append.entries);
                entries.any(|(index, entry)| conflicts(Index(index), entry.term))
            }
            Some((_, RaftMessage::InstallSnapshot(it))) => conflicts(it.last.index, it.last.term),
            _ => false,
        }
}

fn acknowledges_matches(step: &Step<'_>) -> bool {
    let known = matched_with_leader(step).max(step.after.commit_index);
    sent(step).filter_map(acknowledged).all(|index| index <= known)
}

fn counts_acknowledgements(step: &Step<'_>) -> bool {
    let State::Leader(leader) = &step.after.state else { return true };
    leader.followers.iter().all(|(server, it)| it.match_index <= replicated_on(step, *server))
}

fn commits_by_majority(step: &Step<'_>) -> bool {
    let (before, index) = (step.before, step.after.commit_index);
    earlier_leadership(step).is_none()
        || index <= before.commit_index
        || before.log().term(index) == Some(before.current_term())
            && is_majority(before, |server| {
                server == before.id || replicated_on(step, server) >= index
            })
}

fn follows_commits(step: &Step<'_>) -> bool {
    let allowed = match current_message(step) {
        Some((_, RaftMessage::AppendEntries(it))) => {
            it.leader_commit.min(matched_with_leader(step))
        }
        Some((_, RaftMessage::InstallSnapshot(it))) if step.after.log().base() == it.last => {
            it.last.index
        }
        _ => Index::default(),
    };
    earlier_leadership(step).is_some()
        || step.after.commit_index <= allowed.max(step.before.commit_index)
}

fn uses_latest_configuration(Step { after, .. }: &Step<'_>) -> bool {
    let logged = after.log().configuration(after.log().last().index).map(|(_, voters)| voters);
    let compacted = after.kept.snapshot.as_ref().map(|snapshot| &snapshot.configuration);
    after.configuration() == logged.or(compacted).unwrap_or(&after.everybody)
}

fn changes_safely(step: &Step<'_>) -> bool {
    let server = step.after;
    let State::Leader(leader) = &server.state else { return true };
    let old = earlier_leadership(step).map_or(0, |leader| leader.proposals.len());
    leader.proposals.iter().skip(old).all(|proposal| {
        let Proposal::Configuration(next) = proposal else { return true };
        let (changed_at, voters) = &server.configuration;
        voters.symmetric_difference(next).count() <= 1
            && *changed_at <= server.commit_index
            && server.log().term(server.commit_index) == Some(server.current_term())
    })
}

/// The message of another server that caused the step.
fn received<'a>(step: &Step<'a>) -> Option<(ServerId, &'a RaftMessage)> {
    match step.input {
        Input::Message { from: NodeId::Server(from), body } => Some((*from, body)),
        _ => None,
    }
}

/// The same, if the message belongs to the server's current term.
fn current_message<'a>(step: &Step<'a>) -> Option<(ServerId, &'a RaftMessage)> {
    received(step).filter(|(_, message)| message.term() == Some(step.after.current_term()))
}

fn sent<'a>(step: &Step<'a>) -> impl Iterator<Item = &'a RaftMessage> {
    let effects = step.effects.as_slice().iter();
    effects
        .filter_map(|effect| if let Effect::Send { body, .. } = effect { Some(body) } else { None })
}

/// The index up to which a reply confirms the leader's log.
fn acknowledged(message: &RaftMessage) -> Option<Index> {
    match message {
        RaftMessage::Appended(Appended { result: Ok(index), .. })
        | RaftMessage::Installed(Installed { last: index, wants: None, .. }) => Some(*index),
        _ => None,
    }
}

/// The leader's state before the step, if the server already led the current term.
fn earlier_leadership<'a>(step: &Step<'a>) -> Option<&'a Leader> {
    let State::Leader(leader) = &step.before.state else { return None };
    (step.before.current_term() == step.after.current_term()).then_some(leader)
}

/// The last index that a follower has acknowledged in this term, including in this step.
fn replicated_on(step: &Step<'_>, server: ServerId) -> Index {
    let known = earlier_leadership(step).and_then(|leader| leader.followers.get(&server));
    let new = current_message(step).filter(|(from, _)| *from == server);
    known.map(|it| it.match_index).max(new.and_then(|(_, it)| acknowledged(it))).unwrap_or_default()
}

/// The index up to which this step's `AppendEntries` shows that the two logs are equal.
fn matched_with_leader(step: &Step<'_>) -> Index {
    let Some((_, RaftMessage::AppendEntries(append))) = current_message(step) else {
        return Index::default();
    };
    let AppendEntries { prev_log_index, prev_log_term, entries, .. } = append;
    // A discarded entry is committed, so every leader has it.
    let has = |log: &Log, index, term| index < log.base().index || log.term(index) == Some(term);
    let mut new = (prev_log_index.0 + 1..).zip(entries);
    let matches = has(step.before.log(), *prev_log_index, *prev_log_term)
        && new.all(|(index, entry)| has(step.after.log(), Index(index), entry.term));
    Index(if matches { prev_log_index.0 + entries.len() as u64 } else { 0 })
}

fn is_majority(server: &RaftServer, counts: impl Fn(ServerId) -> bool) -> bool {
    let voters = server.configuration();
    2 * voters.iter().filter(|voter| counts(**voter)).count() > voters.len()
}
