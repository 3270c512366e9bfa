//! Each test takes a correct step, and then falsifies its input or its result.

use super::*;
use crate::raft::log::Term;
use crate::raft::message::{AppendEntries, Appended, Election, Holder, Query, RequestVote, Vote};
use crate::raft::{Raft, RaftTimer, Read};
use locklab_contract::prelude::{ClientId, Effects, InputOf, LockId, Node, Protocol};
use std::sync::Arc;

#[derive(Clone)]
struct Taken {
    before: RaftServer,
    input: InputOf<RaftServer>,
    after: RaftServer,
    effects: Effects<RaftServer>,
}

impl Taken {
    fn new(before: &RaftServer, input: InputOf<RaftServer>) -> Self {
        let (mut after, mut effects) = (before.clone(), Effects::<RaftServer>::default());
        after.step(input.clone(), &mut effects);
        assert_eq!(broken_rule(&Step::new(before, &input, &after, &effects)), None);
        Self { before: before.clone(), input, after, effects }
    }

    #[track_caller]
    fn breaks(&self, rule: &str, falsify: impl FnOnce(&mut Self)) {
        let mut it = self.clone();
        falsify(&mut it);
        let broken = broken_rule(&Step::new(&it.before, &it.input, &it.after, &it.effects));
        assert!(broken.is_some_and(|broken| broken.contains(rule)), "{broken:?}");
    }
}

fn follower() -> RaftServer {
    Raft { servers: 3, ..Raft::default() }.server(ServerId(1), &Default::default())
}

fn message(body: RaftMessage) -> InputOf<RaftServer> {
    Input::Message { from: ServerId(2).into(), body }
}

fn vote(term: u64, pre_vote: bool) -> InputOf<RaftServer> {
    message(RaftMessage::Vote(Vote { term: Term(term), granted: true, pre_vote }))
}

fn election() -> Taken {
    let campaign = Taken::new(&follower(), Input::Fired(RaftTimer::Election));
    Taken::new(&Taken::new(&campaign.after, vote(1, true)).after, vote(1, false))
}

fn append(term: u64, after: u64, entry_term: u64) -> InputOf<RaftServer> {
    message(RaftMessage::AppendEntries(AppendEntries {
        term: Term(term),
        prev_log_index: Index(after),
        prev_log_term: Term(0),
        entries: vec![Arc::new(LogEntry { term: Term(entry_term), proposal: Proposal::NoOp })],
        leader_commit: Index(0),
        round: 1,
    }))
}

#[test]
fn a_stale_vote_or_an_unsynced_entry_cannot_make_a_leader() {
    election().breaks("votes of its own term", |it| it.input = vote(0, false));
    election().breaks("synced", |it| drop(it.effects.drain()));
}

#[test]
fn a_vote_is_given_once_and_only_for_a_current_log() {
    let request = |last| {
        let (last_log_index, last_log_term) = (Index(last), Term(last));
        let kind = Election::Transfer;
        message(RaftMessage::RequestVote(RequestVote {
            term: Term(2),
            last_log_index,
            last_log_term,
            kind,
        }))
    };
    let voted = Taken::new(&election().after, request(1));
    voted.breaks("up to date", |it| it.input = request(0));
    voted.breaks("at most once in a term", |it| it.before.persistent.current_term = Term(2));
}

#[test]
fn a_commit_needs_acknowledgements_of_the_current_term() {
    let reply = |term| {
        message(RaftMessage::Appended(Appended {
            term: Term(term),
            round: 1,
            result: Ok(Index(1)),
        }))
    };
    let leader = election().after;
    Taken::new(&leader, reply(1)).breaks("acknowledged in this term", |it| it.input = reply(0));
    Taken::new(&leader, reply(0)).breaks("a majority has", |it| it.after.commit_index = Index(1));
}

#[test]
fn a_follower_does_only_what_its_leaders_message_supports() {
    let appended = Taken::new(&follower(), append(1, 0, 1));
    appended.breaks("the entry before them matches", |it| it.input = append(1, 5, 1));
    let repeated = Taken::new(&appended.after, append(1, 0, 1));
    repeated.breaks("acknowledges only", |it| it.input = append(1, 5, 1));
    appended.breaks("its leader has committed", |it| it.after.commit_index = Index(1));
    Taken::new(&appended.after, append(2, 0, 2))
        .breaks("takes its leader's entries", |it| it.input = append(2, 0, 1));
}

#[test]
fn membership_changes_only_through_the_log_and_after_a_commit() {
    let idle = Taken::new(&election().after, Input::Fired(RaftTimer::Reconfigure));
    let fewer = || [ServerId(1), ServerId(2)].into();
    idle.breaks("latest configuration", |it| it.after.configuration.1 = fewer());
    idle.breaks("membership changes", |it| {
        it.after.leader().expect("it leads").proposals.push(Proposal::Configuration(fewer()));
    });
}

#[test]
fn a_read_needs_a_later_broadcast_and_a_commit_of_the_current_term() {
    let body = RaftMessage::Query(Query { number: 1, lock: LockId(1) });
    let asked = Taken::new(&election().after, Input::Message { from: ClientId(1).into(), body });
    let read: fn(&mut Taken) -> &mut Read = |it| &mut it.after.leader().expect("it leads").reads[0];
    asked.breaks("after it arrives", |it| read(it).round -= 1);
    asked.breaks("reads only after a commit", |it| read(it).read_index = Some(Index(0)));
    asked.breaks("a majority has answered", |it| {
        let holder = Holder { number: 1, lock: LockId(1), holder: None };
        it.effects.send(ClientId(1), RaftMessage::Holder(holder));
    });
}

#[test]
fn the_table_is_what_the_committed_entries_give() {
    let owner = locklab_contract::id::Owner::first(ClientId(1));
    let open =
        crate::raft::lock_table::Operation::OpenSession { owner, attempt: 1, instead_of: None };
    let entry = Arc::new(LogEntry { term: Term(1), proposal: Proposal::Table(open) });
    let Input::Message { body: RaftMessage::AppendEntries(append), .. } = append(1, 0, 1) else {
        unreachable!()
    };
    let append = AppendEntries { entries: vec![entry], leader_commit: Index(1), ..append };
    let applied = Taken::new(&follower(), message(RaftMessage::AppendEntries(append)));
    applied.breaks("each committed entry", |it| it.after.table = it.before.table.clone());
    let timeout = Taken::new(&applied.after, Input::Fired(RaftTimer::Election));
    timeout.breaks("each committed entry", |it| it.after.table = Default::default());
}

#[test]
fn a_follower_may_pass_on_the_answer_to_a_read_but_not_give_one() {
    use locklab_contract::contract::Effect;
    let holder = Holder { number: 1, lock: LockId(1), holder: None };
    let relay = RaftMessage::Relay(Box::new(ClientMessage::Holder(holder)), ClientId(1));
    let direct = Effect::Send { to: ClientId(1).into(), body: RaftMessage::Holder(holder) };
    let mut passed_on = Taken::new(&follower(), message(relay.clone()));
    passed_on.effects.push(direct);
    let Taken { before, input, after, effects } = &passed_on;
    assert_eq!(broken_rule(&Step::new(before, input, after, effects)), None);
    passed_on.breaks("a read is answered only", |it| it.input = vote(0, false));
    passed_on.breaks("a read is answered only", |it| it.effects.send(ServerId(3), relay));
}

#[test]
fn a_leader_appends_one_change_at_a_time() {
    let acknowledged = Appended { term: Term(1), round: 1, result: Ok(Index(1)) };
    let leader = Taken::new(&election().after, message(RaftMessage::Appended(acknowledged))).after;
    let once = Taken::new(&leader, Input::Fired(RaftTimer::Reconfigure));
    once.breaks("membership changes", |it| it.after.configuration.0 = Index(2));
    let twice = Taken::new(&once.after, Input::Fired(RaftTimer::Reconfigure)).after;
    let appended = Taken::new(&twice, Input::Fired(RaftTimer::Append));
    assert_eq!(appended.after.configuration().len(), 2);
    appended.breaks("that it has proposed", |it| it.before = leader);
}
