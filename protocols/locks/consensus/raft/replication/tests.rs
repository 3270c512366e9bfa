//! Tests of replication with overwritten entries, and with repeated or outdated messages.

use super::*;
use crate::raft::log::Configuration;
use crate::raft::message::{InstallSnapshot, Query};
use crate::raft::testing::{hears, server, step, vote};
use locklab_contract::contract::{Effect, Effects, Input, Node};
use locklab_contract::id::{ClientId, LockId};

fn append(term: u64, after: (u64, u64), entries: &[(u64, Proposal)]) -> RaftMessage {
    let entry = |(term, proposal): &(u64, Proposal)| {
        Arc::new(LogEntry { term: Term(*term), proposal: proposal.clone() })
    };
    RaftMessage::AppendEntries(AppendEntries {
        term: Term(term),
        prev_log_index: Index(after.0),
        prev_log_term: Term(after.1),
        entries: entries.iter().map(entry).collect(),
        leader_commit: Index(0),
        round: 1,
    })
}

#[test]
fn an_overwritten_configuration_no_longer_applies() {
    let mut follower = server(1);
    let all_servers = follower.configuration().clone();
    let fewer = Configuration::from([ServerId(1), ServerId(2)]);
    let reconfigured = append(1, (0, 0), &[(1, Proposal::Configuration(fewer.clone()))]);
    hears(&mut follower, 2, reconfigured);
    assert_eq!(*follower.configuration(), fewer);
    hears(&mut follower, 3, append(2, (0, 0), &[(2, Proposal::NoOp)]));
    assert_eq!(*follower.configuration(), all_servers);
}

/// Discarded entries are committed, so an old message about them matches.
#[test]
fn compacted_entries_count_as_matching() {
    let mut follower = server(1);
    let no_ops: Vec<(u64, Proposal)> = (0..4).map(|_| (1, Proposal::NoOp)).collect();
    hears(&mut follower, 2, append(1, (0, 0), &no_ops[..3]));
    follower.persistent.log.discard_up_to(Index(2));
    let matches = |up_to| [format!("to s2: matches up to {up_to}, term 1, round 1")];
    assert_eq!(hears(&mut follower, 2, append(1, (1, 1), &no_ops[..1])), matches(2));
    assert_eq!(hears(&mut follower, 2, append(1, (0, 0), &no_ops[..1])), matches(2));
    assert_eq!(hears(&mut follower, 2, append(1, (1, 1), &no_ops[..3])), matches(4));
    assert_eq!(follower.log().last().index, Index(4));
}

/// Returns the reply of a follower in term 2.
fn reply_to(request: RaftMessage) -> RaftMessage {
    let mut fx = Effects::<RaftServer>::default();
    server(2).step(Input::Message { from: ServerId(2).into(), body: request }, &mut fx);
    let reply = fx.as_slice().iter().find_map(|effect| match effect {
        Effect::Send { body, .. } => Some(body.clone()),
        _ => None,
    });
    reply.expect("a reply")
}

/// A rejection carries the follower's term, in which the same server may lead again.
#[test]
fn the_rejection_of_a_request_from_an_earlier_term_confirms_no_read() {
    let (term, round, empty) = (Term(1), 50, server(1));
    let RaftMessage::AppendEntries(heartbeat) = append(1, (0, 0), &[]) else { unreachable!() };
    let (last, configuration) = (empty.log().last(), empty.configuration().clone());
    let snapshot =
        InstallSnapshot { term, last, configuration, offset: 0, rows: vec![], done: true, round };
    for outdated in [
        RaftMessage::AppendEntries(AppendEntries { round, ..heartbeat }),
        RaftMessage::InstallSnapshot(snapshot),
    ] {
        let mut leader = server(1);
        step(&mut leader, Input::Fired(RaftTimer::Election));
        hears(&mut leader, 2, vote(2, true));
        hears(&mut leader, 2, vote(2, false));
        let acknowledge = |leader: &mut RaftServer| {
            step(leader, Input::Fired(RaftTimer::Heartbeat));
            let (round, result) = (leader.leader().expect("it leads").round, Ok(Index(1)));
            hears(leader, 3, RaftMessage::Appended(Appended { term: Term(2), round, result }));
        };
        acknowledge(&mut leader);
        let body = RaftMessage::Query(Query { number: 1, lock: LockId(1) });
        step(&mut leader, Input::Message { from: ClientId(1).into(), body });
        step(&mut leader, Input::Fired(RaftTimer::Heartbeat));
        hears(&mut leader, 2, reply_to(outdated.clone()));
        assert_eq!(leader.reads().len(), 1, "the reply to `{outdated}` confirmed the read");
        acknowledge(&mut leader);
        assert!(leader.reads().is_empty());
    }
}
