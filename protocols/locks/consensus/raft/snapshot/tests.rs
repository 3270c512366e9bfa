//! Tests of the interval between snapshots, and of sending one to another server.

use super::*;
use crate::raft::lock_table::{LockRow, Operation, Reply, SessionId};
use crate::raft::log::{Position, Term};
use crate::raft::message::ClientMessage;
use crate::raft::testing::{hears, leader, server, step};
use locklab_contract::contract::Input;
use locklab_contract::id::{ClientId, Owner};

#[test]
fn a_large_table_waits_for_a_longer_log() {
    assert_eq!(entries_between(128, 0), 128);
    assert_eq!(entries_between(128, 1_024), 128);
    assert_eq!(entries_between(128, 1_032), 129);
    assert_eq!(entries_between(128, 20_000), 2_500);
    assert_eq!(entries_between(u64::MAX, 20_000), u64::MAX, "never");
}

/// Returns a snapshot of five sessions.
fn snapshot() -> Snapshot {
    let mut table = LockTable::default();
    for client in 1..=5 {
        let owner = Owner::first(ClientId(client));
        let open = Operation::OpenSession { owner, attempt: 1, instead_of: None };
        table.apply(Index(u64::from(client)), &open, false, &mut Vec::new());
    }
    let last = Position { index: Index(9), term: Term(1), digest: 7 };
    Snapshot { last, configuration: (0..3).map(ServerId::at).collect(), table }
}

/// Returns a leader that sends a snapshot to the second server, which has two rows, two at a time.
fn sends() -> RaftServer {
    let mut leader = leader();
    leader.settings.edit().snapshot_chunk = 2;
    let snapshot = Arc::new(snapshot());
    leader.persistent.log.begin_after(snapshot.last);
    leader.persistent.snapshot = Some(snapshot.clone());
    let follower = leader.leader().expect("it leads").followers.get_mut(&ServerId(2));
    follower.expect("it follows").sending =
        Some(OutgoingSnapshot { offset: 2, ..OutgoingSnapshot::of(&snapshot) });
    leader
}

fn installed(last: u64, wants: Option<usize>) -> RaftMessage {
    RaftMessage::Installed(Installed { term: Term(1), round: 1, last: Index(last), wants })
}

#[test]
fn a_requested_chunk_is_sent_once() {
    let mut leader = sends();
    let nothing: [String; 0] = [];
    assert_eq!(hears(&mut leader, 2, installed(9, Some(2))), nothing, "it was sent before");
    let next = "to s2: InstallSnapshot term 1, up to 9.1, 1 rows from 4, the last, round 1";
    assert_eq!(hears(&mut leader, 2, installed(9, Some(4))), [next]);
    assert_eq!(hears(&mut leader, 2, installed(9, Some(4))), nothing);
}

#[test]
fn a_repeated_confirmation_of_an_older_snapshot_sends_nothing() {
    assert_eq!(hears(&mut sends(), 2, installed(8, None)), [] as [String; 0]);
    assert_eq!(hears(&mut sends(), 2, installed(9, None)).len(), 1, "the log follows at once");
}

#[test]
fn a_reply_for_another_snapshot_is_ignored() {
    let mut leader = sends();
    assert_eq!(hears(&mut leader, 2, installed(8, Some(4))), [] as [String; 0]);
    let offset = |server: &RaftServer| match &server.state {
        State::Leader(leader) => {
            leader.followers[&ServerId(2)].sending.as_ref().map(|one| one.offset)
        }
        _ => None,
    };
    assert_eq!(offset(&leader), Some(2));
    hears(&mut leader, 2, installed(8, None));
    assert_eq!(offset(&leader), Some(2), "it has less than what it is sent");
    hears(&mut leader, 2, installed(9, None));
    assert_eq!(offset(&leader), None);
}

fn install(term: u64, rows: Vec<LockRow>, done: bool) -> RaftMessage {
    let Snapshot { last, configuration, .. } = snapshot();
    let (term, round, offset) = (Term(term), 1, 0);
    RaftMessage::InstallSnapshot(InstallSnapshot {
        term,
        last,
        configuration,
        offset,
        rows,
        done,
        round,
    })
}

#[test]
fn a_snapshot_from_an_older_term_is_rejected() {
    let mut follower = server(4);
    let before = follower.clone();
    let all = snapshot().table.rows();
    let refuses = "to s2: wants row 0 of the snapshot up to 9, term 4, round 0";
    assert_eq!(hears(&mut follower, 2, install(3, all.clone(), true)), [refuses]);
    assert_eq!(follower, before);
    let takes = "to s2: has everything up to 9, term 4, round 1";
    assert_eq!(hears(&mut follower, 2, install(4, all, true)), [takes]);
    assert_eq!(follower.table(), &snapshot().table);
    assert_eq!((follower.commit_index(), follower.last_applied()), (Index(9), Index(9)));
    assert_eq!(follower.log().last(), snapshot().last);
}

#[test]
fn a_snapshot_below_the_commit_index_is_not_installed() {
    let mut follower = server(4);
    follower.table = LockTable::of_rows(snapshot().table.rows()[..1].to_vec());
    follower.commit_index = Index(9);
    let before = follower.table.clone();
    hears(&mut follower, 2, install(4, Vec::new(), true));
    assert_eq!(*follower.table(), before);
}

#[test]
fn a_follower_that_receives_only_snapshots_reports_its_pings() {
    let Snapshot { last, configuration, table } = snapshot();
    let rows = table.rows();
    let whole = InstallSnapshot {
        term: Term(1),
        last,
        configuration,
        offset: 0,
        rows,
        done: true,
        round: 1,
    };
    let install = || RaftMessage::InstallSnapshot(whole.clone());
    let (client, session) = (ClientId(1), SessionId(1));
    let ping = |number| Operation::KeepAlive { owner: Owner::first(client), session, number };
    let from_client =
        |number| Input::Message { from: client.into(), body: RaftMessage::Propose(ping(number)) };
    let mut follower = server(1);
    follower.settings.edit().sticky_sessions = true;
    hears(&mut follower, 2, install());
    // The leader's reply to the first ping connects the client.
    step(&mut follower, from_client(1));
    let alive = ClientMessage::Reply(Reply::Alive { session, number: 1 });
    hears(&mut follower, 2, RaftMessage::Relay(Box::new(alive), client));
    let answer = RaftMessage::Reply(Reply::Alive { session, number: 2 });
    assert_eq!(step(&mut follower, from_client(2)), [format!("to c1: {answer}")]);

    let report = RaftMessage::Forward(Box::new(ClientMessage::Propose(ping(2))), client);
    let sent = hears(&mut follower, 2, install());
    assert!(sent.contains(&format!("to s2: {report}")), "{sent:?}");
}
