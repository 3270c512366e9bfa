use super::*;
use crate::raft::lock_table::{LockTable, Operation};
use crate::raft::log::{LogEntry, Term};
use crate::raft::{Raft, RaftChange, Snapshot};
use locklab_contract::prelude::{ClientId, Disk, Owner, Protocol, ServerId};
use std::sync::Arc;

fn voters(ids: &[u32]) -> Configuration {
    ids.iter().copied().map(ServerId).collect()
}

/// Returns a server whose third entry of four removes s3, and which has compacted this many.
fn compacted(entries: u64, snapshot_voters: &[u32]) -> (RaftServer, Facts) {
    let mut server =
        Raft { servers: 3, ..Raft::default() }.server(ServerId(1), &Default::default());
    let change = Proposal::Configuration(voters(&[1, 2]));
    let log = [(1, Proposal::NoOp), (1, Proposal::NoOp), (1, change), (2, Proposal::NoOp)];
    let log = log.map(|(term, proposal)| Arc::new(LogEntry { term: Term(term), proposal }));
    let slots = server.log().chained(Index(0), log.into());
    server.persistent.apply(RaftChange::Append { after: Index(0), slots });
    let mut facts = Facts::default();
    extend(&server, Index(0), &mut facts);

    let last = server.log().position(Index(entries)).unwrap();
    let configuration = voters(snapshot_voters);
    let snapshot = Arc::new(Snapshot { last, configuration, table: LockTable::default() });
    server.persistent.apply(RaftChange::Compact { snapshot, discard: last.index });
    server.last_applied = last.index;
    server.find_configuration();
    (server, facts)
}

#[track_caller]
fn assert_rejected((server, facts): (RaftServer, Facts), reason: &str) {
    let found = check(&server, &facts).unwrap_err();
    assert!(found.contains(reason), "{found}");
}

#[test]
fn a_snapshot_has_the_voters_of_its_last_entry() {
    for (entries, right, wrong) in [(2, &[1, 2, 3][..], &[1, 2][..]), (4, &[1, 2], &[1, 2, 3])] {
        let (server, facts) = compacted(entries, right);
        assert_eq!(check(&server, &facts), Ok(()));
        assert_rejected(compacted(entries, wrong), "has other voters than the log");
    }
}

#[test]
fn a_server_uses_the_latest_voters() {
    let (mut server, facts) = compacted(2, &[1, 2, 3]);
    server.configuration.1 = voters(&[1, 2, 3]);
    assert_rejected((server, facts), "uses other voters");
}

#[test]
fn a_snapshot_fits_the_log_and_the_table() {
    let (mut server, facts) = compacted(2, &[1, 2, 3]);
    Arc::make_mut(server.persistent.snapshot.as_mut().unwrap()).last.term = Term(2);
    assert_rejected((server, facts), "does not continue its snapshot");

    let (mut server, facts) = compacted(2, &[1, 2, 3]);
    let open =
        Operation::OpenSession { owner: Owner::first(ClientId(1)), attempt: 1, instead_of: None };
    server.table.apply(Index(2), &open, false, &mut Vec::new());
    assert_rejected((server, facts), "another lock table");
}
