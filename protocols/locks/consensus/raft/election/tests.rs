//! Tests of one server out of three: late votes, and late requests to take over, count for nothing, and its own
//! vote outlives it.

use crate::raft::log::{Configuration, Index, Term};
use crate::raft::message::{Election, RaftMessage, RequestVote, Vote};
use crate::raft::testing::{hears, server, step, vote};
use crate::raft::{RaftDisk, RaftServer, RaftSettings, RaftTimer, State};
use locklab_contract::contract::{Disk, Effect, Effects, Input, Node};
use locklab_contract::id::{Incarnation, NodeId, ServerId};

/// Asserts that the server ignores this message.
#[track_caller]
fn ignores(server: &mut RaftServer, body: &RaftMessage) {
    let before = server.clone();
    assert_eq!(hears(server, 2, body.clone()), Vec::<String>::new(), "{body}");
    assert_eq!(*server, before, "{body}");
}

#[test]
fn only_votes_for_the_current_election_count() {
    let mut server = server(4);
    ignores(&mut server, &vote(5, true));
    step(&mut server, Input::Fired(RaftTimer::Election));
    assert!(matches!(server.state(), State::PreCandidate { .. }));
    for late in [vote(4, true), vote(3, true), vote(4, false)] {
        ignores(&mut server, &late);
    }
    let elects = [
        "to s2: RequestVote term 5, last 0.0".to_owned(),
        "to s3: RequestVote term 5, last 0.0".to_owned(),
    ];
    assert_eq!(hears(&mut server, 2, vote(5, true)), elects);
    assert!(matches!(server.state(), State::Candidate { .. }));
    for late in [vote(5, true), vote(4, false)] {
        ignores(&mut server, &late);
    }
    hears(&mut server, 3, vote(5, false));
    assert!(server.is_leader());
}

/// Found by messages without sense on a busy machine: it followed itself, and then had no word from its leader.
#[test]
fn a_message_with_the_servers_own_id_is_ignored() {
    let mut server = server(4);
    let before = server.clone();
    for body in [RaftMessage::TimeoutNow(Term(4)), RaftMessage::TimeoutNow(Term(9)), vote(5, true)]
    {
        assert_eq!(hears(&mut server, 1, body), Vec::<String>::new());
    }
    assert_eq!(server, before);
}

#[test]
fn timeout_now_starts_an_election_only_on_a_non_leading_voter_of_that_term() {
    let mut follower = server(4);
    ignores(&mut follower, &RaftMessage::TimeoutNow(Term(3)));
    let mut summoned = follower.clone();
    hears(&mut summoned, 2, RaftMessage::TimeoutNow(Term(4)));
    assert!(matches!(summoned.state(), State::Candidate { .. }));
    assert_eq!(summoned.current_term(), Term(5));

    let mut removed = follower.clone();
    removed.configuration.1 = Configuration::from([ServerId(2), ServerId(3)]);
    ignores(&mut removed, &RaftMessage::TimeoutNow(Term(4)));

    let mut leader = summoned;
    hears(&mut leader, 2, vote(5, false));
    assert!(leader.is_leader());
    ignores(&mut leader, &RaftMessage::TimeoutNow(Term(5)));
    ignores(&mut leader, &RaftMessage::TimeoutNow(Term(4)));
}

/// Figure 2 of the paper: `votedFor` is on stable storage before the server answers.
#[test]
fn a_vote_survives_a_power_failure_right_after_the_reply() {
    let request = RaftMessage::RequestVote(RequestVote {
        term: Term(4),
        last_log_index: Index(0),
        last_log_term: Term(0),
        kind: Election::Vote,
    });
    let mut fx = Effects::<RaftServer>::default();
    let from = NodeId::Server(ServerId(2));
    server(4).step(Input::Message { from, body: request.clone() }, &mut fx);
    let mut written = RaftDisk { current_term: Term(4), ..RaftDisk::default() };
    let mut durable = written.clone();
    let answer = fx.drain().find_map(|effect| {
        match effect {
            Effect::Write(change) => written.apply(change),
            Effect::Sync => durable = written.clone(),
            Effect::Send { body, .. } => return Some(body),
            _ => {}
        }
        None
    });
    assert_eq!(answer, Some(vote(4, false)));

    let all_servers = (0..3).map(ServerId::at).collect();
    let mut back = RaftServer::new(ServerId(1), all_servers, RaftSettings::default(), &durable);
    step(&mut back, Input::Started(Incarnation(2)));
    let refusal = RaftMessage::Vote(Vote { term: Term(4), granted: false, pre_vote: false });
    assert_eq!(hears(&mut back, 3, request), [format!("to s3: {refusal}")], "it voted twice");
}

/// A process that crashed before its sync leaves its writes in the page cache, where the next one reads them.
#[test]
fn a_restarted_server_syncs_before_it_acts() {
    let mut fx = Effects::<RaftServer>::default();
    server(4).step(Input::Started(Incarnation(2)), &mut fx);
    assert!(matches!(fx.drain().next(), Some(Effect::Sync)));
}
