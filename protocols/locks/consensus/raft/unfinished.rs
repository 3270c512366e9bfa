//! What must hold when no message is in flight, and none was lost.
//!
//! These conditions only read states. They call none of the nodes' decisions, which they check.

use super::client::{PendingRequest, RaftClient};
use super::lock_table::{LockTable, Session};
use super::service::LockService;
use super::{Raft, RaftServer};
use locklab_contract::contract::Servers;

/// Describes the first condition that does not hold. Without a leader, only a timeout can help.
pub(super) fn work(
    lock: &Raft,
    servers: Servers<'_, Raft>,
    clients: &[&RaftClient],
) -> Option<String> {
    let leader = lock.leader(servers)?;
    // Some products abandon a lock or poll for it by design.
    let clients = if lock.settings.service == LockService::REFERENCE { clients } else { &[] };
    let of_client = |client: &&RaftClient| {
        in_session(client, leader.table(), leader.table().session(client.session()?)?)
    };
    in_log(leader, servers)
        .or_else(|| in_queues(leader.table()))
        .or_else(|| clients.iter().find_map(of_client))
}

/// The leader has applied its last entry if a majority has it. After a reordering, a follower can
/// lack entries until the next heartbeat.
fn in_log(leader: &RaftServer, servers: Servers<'_, Raft>) -> Option<String> {
    let (last, voters) = (leader.log().last(), leader.configuration());
    let copies = servers.live().filter(|(id, it)| voters.contains(id) && it.log().last() == last);
    (2 * copies.count() > voters.len() && leader.last_applied() < last.index)
        .then(|| format!("the leader has not applied entry {}, which a majority has", last.index.0))
}

/// Each queued request still waits, and is behind another request or a holder.
fn in_queues(table: &LockTable) -> Option<String> {
    let mut firsts = table.locks().filter_map(|(id, lock)| Some((id, *lock.queue.front()?)));
    firsts.find_map(|(id, first @ (session, sequence))| {
        let waiter =
            table.session(session).and_then(|it| Some((it.owner, it.waits.get(&sequence)?)));
        let Some((owner, wanted)) = waiter else {
            return Some(format!("the queue of {id} starts with a request that has ended"));
        };
        let mut locks = table.locks().filter(|(id, _)| wanted.iter().any(|it| it == *id));
        let is_blocked = locks.any(|(id, lock)| {
            lock.hold.is_some()
                || lock.queue.front() != Some(&first)
                || table.readers(id).count() > 0
        });
        (!is_blocked)
            .then(|| format!("{id} is free, but is not granted to {owner}, its first waiter"))
    })
}

/// A client knows of each lock of its session, unless a request about it needs a retry.
fn in_session(client: &RaftClient, table: &LockTable, session: &Session) -> Option<String> {
    let mut unknown = session.holds.iter().filter(|lock| !client.held().contains_key(lock));
    let (lock, owner) = (unknown.next()?, session.owner);
    let request = table.hold(*lock).and_then(|hold| client.asked().get(&hold.sequence));
    match request {
        Some(PendingRequest::Waits(_)) => Some(format!("{owner} is not told that it holds {lock}")),
        _ if client.asked().is_empty() => {
            Some(format!("{owner} holds {lock}, but has given it up"))
        }
        _ => None,
    }
}
