//! Lease checkpoints (etcd-io/etcd, `server/lease/lessor.go`).
//!
//! A new leader does not know the age of a session. Without checkpoints it resets each to its full
//! TTL, so a crashed owner's lock is never freed while leaders change more often than leases
//! expire. With checkpoints, the log records how much of a lease has elapsed. Each interval is
//! measured from when the renewal or the last checkpoint was applied, so no time is counted twice.

use crate::raft::lock_table::{Consequence, LeaseCheckpoint, Operation, SessionId};
use crate::raft::log::Proposal;
use crate::raft::server::{Outbox, RaftServer, RaftTimer};
use locklab_contract::contract::Span;

impl RaftServer {
    /// Returns the time that a new leader gives a session: the remainder after its last checkpoint,
    /// plus an election timeout in which the client can find this leader, but at most the full TTL.
    pub(in crate::raft) fn products_resume(&self, id: SessionId, out: &mut Outbox) -> Option<Span> {
        let every = self.settings.checkpoint_every?;
        self.plan_checkpoint(id, out);
        let used = every.saturating_mul(self.table.checkpoint(id).map_or(0, |last| last.count));
        let full = self.session_time(id);
        let less = used.min(full.shortest).saturating_sub(self.settings.election_timeout);
        Some((full.shortest - less..=full.longest - less).into())
    }

    /// Begins the next interval of the sessions that an applied entry renewed, or took a checkpoint of.
    pub(super) fn plan_checkpoints(
        &self,
        applied: &Operation,
        consequences: &[Consequence],
        out: &mut Outbox,
    ) {
        if let Operation::Checkpoint(last) = applied
            && self.table.checkpoint(last.session) == Some(*last)
        {
            self.plan_checkpoint(last.session, out);
        }
        for consequence in consequences {
            if let Consequence::Prolonged(session, _) = consequence {
                self.plan_checkpoint(*session, out);
            }
        }
    }

    /// Begins the next interval of a session, if this server leads and the session could outlast it.
    fn plan_checkpoint(&self, session: SessionId, out: &mut Outbox) {
        if let Some(every) = self.settings.checkpoint_interval()
            && self.is_leader()
            && let Some(last) = self.table.checkpoint(session)
        {
            let next = LeaseCheckpoint { count: last.count.saturating_add(1), ..last };
            out.arm(RaftTimer::Checkpoint(next), every);
        }
    }

    /// Proposes a checkpoint, unless its session was renewed meanwhile.
    pub(super) fn checkpoint(&mut self, due: LeaseCheckpoint, out: &mut Outbox) {
        if self.table.session(due.session).is_some_and(|one| one.version == due.version) {
            self.propose_soon(Proposal::Table(Operation::Checkpoint(due)), out);
        }
    }
}
