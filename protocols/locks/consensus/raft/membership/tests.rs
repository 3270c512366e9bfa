//! Tests of one server out of three: when a change may begin, and when a removed leader steps down.

use crate::raft::log::{Configuration, Index, Position, Proposal, Term};
use crate::raft::message::{
    AppendEntries, Appended, Election, InstallSnapshot, Installed, RaftMessage, RequestVote, Vote,
};
use crate::raft::server::Outbox;
use crate::raft::testing::{hears, leader, step};
use crate::raft::{RaftServer, RaftTimer, State};
use locklab_contract::contract::Input;
use locklab_contract::id::ServerId;

/// Acknowledges the log up to this entry, from the second server.
fn has_up_to(server: &mut RaftServer, index: u64) -> Vec<String> {
    let State::Leader(leader) = server.state() else { panic!("it leads") };
    let appended = Appended { term: Term(1), round: leader.round(), result: Ok(Index(index)) };
    hears(server, 2, RaftMessage::Appended(appended))
}

#[test]
fn a_change_waits_for_the_one_before_and_for_an_entry_of_the_leader() {
    let mut server = leader();
    assert!(!server.may_change(), "its own entry is not committed");
    has_up_to(&mut server, 1);
    assert!(server.may_change());
    let mut hands_over = server.clone();
    hands_over.leader().expect("it leads").transfer = Some(ServerId(2));
    assert!(!hands_over.may_change(), "it hands over");
    let voters = Configuration::from([ServerId(1), ServerId(2)]);
    server.propose_soon(Proposal::Configuration(voters), &mut Outbox::default());
    step(&mut server, Input::Fired(RaftTimer::Append));
    assert!(!server.may_change(), "the last change is not committed");
    has_up_to(&mut server, 2);
    assert!(server.may_change());
    server.state = State::Follower { leader: None };
    assert!(!server.may_change(), "it does not lead");
}

/// A hand-over waits for a server that is behind until the second check of the quorum, and so for an
/// election timeout at least: also if it begins in the moment before a check.
#[test]
fn a_leadership_transfer_is_abandoned_at_the_second_quorum_check() {
    let mut server = leader();
    has_up_to(&mut server, 1);
    server.propose_soon(Proposal::NoOp, &mut Outbox::default());
    step(&mut server, Input::Fired(RaftTimer::Append));
    assert_eq!(step(&mut server, Input::Fired(RaftTimer::Transfer)), Vec::<String>::new());
    step(&mut server, Input::Fired(RaftTimer::CheckQuorum));
    let mut given_up = server.clone();
    let sent = has_up_to(&mut server, 2);
    assert!(sent.iter().any(|sent| sent == "to s2: TimeoutNow term 1"), "{sent:?}");
    has_up_to(&mut given_up, 1);
    step(&mut given_up, Input::Fired(RaftTimer::CheckQuorum));
    assert!(given_up.is_leader());
    let sent = has_up_to(&mut given_up, 2);
    assert!(!sent.iter().any(|sent| sent.contains("TimeoutNow")), "{sent:?}");
}

#[test]
fn a_leader_that_is_removed_leads_until_that_is_committed() {
    let mut server = leader();
    has_up_to(&mut server, 1);
    let voters = Configuration::from([ServerId(2), ServerId(3)]);
    for proposal in [Proposal::NoOp, Proposal::Configuration(voters)] {
        server.propose_soon(proposal, &mut Outbox::default());
    }
    step(&mut server, Input::Fired(RaftTimer::Append));
    let third_has = |server: &mut RaftServer, index| {
        let appended = Appended { term: Term(1), round: 1, result: Ok(Index(index)) };
        hears(server, 3, RaftMessage::Appended(appended))
    };
    has_up_to(&mut server, 3);
    assert!(server.is_leader(), "one of two has it");
    third_has(&mut server, 2);
    assert_eq!(server.commit_index(), Index(2));
    assert!(server.is_leader(), "what is committed came before it");
    let sent = third_has(&mut server, 3);
    assert!(sent.iter().any(|sent| sent.ends_with("TimeoutNow term 1")), "{sent:?}");
    assert!(!server.is_leader());
}

#[test]
fn a_leader_counts_its_broadcasts() {
    let mut server = leader();
    let round = |server: &RaftServer| match server.state() {
        State::Leader(leader) => leader.round(),
        _ => 0,
    };
    assert_eq!(round(&server), 1);
    for more in 2..=3 {
        step(&mut server, Input::Fired(RaftTimer::Heartbeat));
        assert_eq!(round(&server), more);
    }
}

/// Every message with a newer term turns a leader into a follower (figure 2, all servers).
#[test]
fn a_newer_term_deposes_the_leader() {
    let (term, round) = (Term(9), 1);
    let tell = [
        RaftMessage::Vote(Vote { term, granted: true, pre_vote: false }),
        RaftMessage::Vote(Vote { term, granted: false, pre_vote: true }),
        RaftMessage::AppendEntries(AppendEntries {
            term,
            prev_log_index: Index(0),
            prev_log_term: Term(0),
            entries: Vec::new(),
            leader_commit: Index(0),
            round,
        }),
        RaftMessage::Appended(Appended { term, round, result: Ok(Index(0)) }),
        RaftMessage::InstallSnapshot(InstallSnapshot {
            term,
            last: Position::default(),
            offset: 0,
            rows: Vec::new(),
            done: false,
            configuration: Configuration::new(),
            round,
        }),
        RaftMessage::Installed(Installed { term, round, last: Index(0), wants: None }),
        RaftMessage::TimeoutNow(term),
    ];
    for message in tell {
        assert_eq!(message.term(), Some(term), "{message}");
        let mut server = leader();
        hears(&mut server, 2, message.clone());
        assert!(!server.is_leader(), "{message}");
        assert!(server.current_term() >= term, "{message}");
    }
    let (last_log_index, last_log_term) = (Index(0), Term(0));
    let kind = Election::PreVote;
    let asks = RaftMessage::RequestVote(RequestVote { term, last_log_index, last_log_term, kind });
    let would = RaftMessage::Vote(Vote { term, granted: true, pre_vote: true });
    for message in [asks, would] {
        assert_eq!(message.term(), None, "{message}");
        let mut server = leader();
        hears(&mut server, 2, message);
        assert!(server.is_leader());
    }
}
