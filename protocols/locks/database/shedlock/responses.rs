//! The database's side of its connections.
//!
//! As with TCP, a retransmitted statement is executed once, and a grant is retransmitted until it is
//! acknowledged. A late grant therefore reaches an instance whose own packets are held up.

use super::statement::JobStatementId;
use super::{JobMessage, JobTableServer, ShedLock};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The timer of the database: the grant for this statement is retransmitted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobRetransmission(JobStatementId);

type Fx = Effects<JobTableServer>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Response {
    id: JobStatementId,
    done: bool,
    /// How much longer it is retransmitted. Zero unless it is a grant without an acknowledgement.
    remaining: Duration,
    retransmit_every: Duration,
    was_retransmitted: bool,
}

/// The last response on each connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Responses {
    last: BTreeMap<(LockId, Owner), Response>,
}

impl Responses {
    /// Returns true if this statement's connection was used since the database started.
    pub(super) fn is_open(&self, id: JobStatementId) -> bool {
        self.last.contains_key(&(id.lock, id.run.owner))
    }

    /// Returns true if the statement is a copy or is outdated. A copy gets the original response.
    pub(super) fn repeat(&self, id: JobStatementId, fx: &mut Fx) -> bool {
        let Some(last) = self.last.get(&(id.lock, id.run.owner)) else { return false };
        if last.id == id {
            fx.send(id.run.owner.client, JobMessage::Response(id, last.done));
        }
        id.sequence <= last.id.sequence
    }

    pub(super) fn send(&mut self, id: JobStatementId, done: bool, fx: &mut Fx) {
        let (remaining, retransmit_every) = (Duration::ZERO, Duration::ZERO);
        let response = Response { id, done, remaining, retransmit_every, was_retransmitted: false };
        self.last.insert((id.lock, id.run.owner), response);
        fx.send(id.run.owner.client, JobMessage::Response(id, done));
    }

    /// Schedules retransmissions of the grant that was just sent, until its statement times out.
    pub(super) fn retransmit_until_acknowledged(
        &mut self,
        id: JobStatementId,
        settings: &ShedLock,
        fx: &mut Fx,
    ) {
        let Some(grant) = self.last.get_mut(&(id.lock, id.run.owner)) else { return };
        grant.remaining = settings.statement_timeout;
        grant.retransmit_every = settings.retransmit_every.unwrap_or(grant.remaining);
        fx.arm(JobRetransmission(id), Clock::Monotonic, grant.retransmit_every);
    }

    pub(super) fn retransmit(&mut self, timer: JobRetransmission, fx: &mut Fx) {
        let JobRetransmission(id) = timer;
        let Some(grant) = self.unacknowledged(id) else { return };
        grant.remaining = grant.remaining.saturating_sub(grant.retransmit_every);
        grant.was_retransmitted = true;
        fx.send(id.run.owner.client, JobMessage::Response(id, true));
        fx.arm(timer, Clock::Monotonic, grant.retransmit_every);
    }

    pub(super) fn acknowledged(&mut self, id: JobStatementId, fx: &mut Fx) {
        if let Some(grant) = self.unacknowledged(id) {
            grant.remaining = Duration::ZERO;
            fx.disarm(JobRetransmission(id));
        }
    }

    fn unacknowledged(&mut self, id: JobStatementId) -> Option<&mut Response> {
        let last = self.last.get_mut(&(id.lock, id.run.owner));
        last.filter(|last| last.id == id && !last.remaining.is_zero())
    }

    /// Returns the resets of all connections, except where one could overtake a grant that is held
    /// up: the kernel delivers what a crashed process has written before it closes the connection.
    pub(super) fn resets(&self) -> impl Iterator<Item = (NodeId, JobMessage)> {
        let settled =
            self.last.values().filter(|it| it.remaining.is_zero() || !it.was_retransmitted);
        settled.map(|last| (last.id.run.owner.client.into(), JobMessage::Reset(last.id)))
    }
}
