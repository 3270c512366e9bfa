//! Blocking queries, the server's side: a client is notified when a lock becomes free.
//!
//! The leader answers a watch at once with the current holder. If the lock is held, it keeps the
//! watch and answers a second time when the lock is released. Watches exist only in that server's
//! memory, so they fail with an error when its process dies. A server that steps down keeps them
//! until the key changes in its own table, and only then finds that it cannot serve a consistent
//! read (`agent/blockingquery/blockingquery.go`).

use crate::raft::lock_table::Consequence;
use crate::raft::message::{Holder, Query, RaftMessage};
use crate::raft::server::{Outbox, RaftServer};
use locklab_contract::id::{ClientId, NodeId};

impl RaftServer {
    /// Handles a client's watch on a lock.
    pub(super) fn watch(&mut self, client: ClientId, query: Query, out: &mut Outbox) {
        if !self.is_leader() {
            let redirect = self.leader_hint().map(|leader| RaftMessage::Redirect(Some(leader)));
            return out.send(client, redirect.unwrap_or(RaftMessage::WatchFailed(query)));
        }
        // A new leader's table may lack the latest grant. The client will retry.
        if !self.knows_what_is_committed() {
            return;
        }
        let answer = self.holder(client, query);
        if answer.holder.is_some() {
            // A delayed copy of an older watch must not replace the current one.
            let number = self.products.watches.entry((query.lock, client)).or_default();
            *number = query.number.max(*number);
        }
        out.send(client, RaftMessage::Watched(answer));
    }

    /// Answers the watches on the locks that these consequences free.
    pub(super) fn notify_watchers(&mut self, consequences: &[Consequence], out: &mut Outbox) {
        if !self.products.watches.is_empty() {
            consequences.iter().for_each(|consequence| self.end_watches(consequence, out));
        }
    }

    fn end_watches(&mut self, consequence: &Consequence, out: &mut Outbox) {
        let (Consequence::Released(freed, _)
        | Consequence::Expired(freed, _)
        | Consequence::Deleted(freed, _)) = *consequence
        else {
            return;
        };
        let on_lock = (freed, ClientId(0))..=(freed, ClientId(u32::MAX));
        let due: Vec<_> =
            self.products.watches.range(on_lock).map(|(key, number)| (*key, *number)).collect();
        for ((lock, client), number) in due {
            self.products.watches.remove(&(lock, client));
            let response = match self.is_leader() {
                true => RaftMessage::Watched(Holder { number, lock, holder: None }),
                false => RaftMessage::WatchFailed(Query { number, lock }),
            };
            out.send(client, response);
        }
    }

    /// Returns an error for each open watch.
    pub(super) fn watch_errors(&self) -> Vec<(NodeId, RaftMessage)> {
        let errors = self.products.watches.iter().map(|(&(lock, client), &number)| {
            (client.into(), RaftMessage::WatchFailed(Query { number, lock }))
        });
        errors.collect()
    }
}
