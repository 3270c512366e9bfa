//! The leader's part of the lock service: it replies to clients and times their sessions.
//!
//! The lock table has no clock. The leader keeps a timer for each session, and proposes the
//! session's expiry when that timer fires. The `products_` hooks imitate other lock services, and do
//! nothing in the reference lock.

use super::lock_table::{Consequence, Operation, SessionId};
use super::log::{Index, Proposal};
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use locklab_contract::contract::{LeaseEvent, SessionEvent, Span};
use locklab_contract::id::{LockId, Owner};
use std::time::Duration;

impl RaftServer {
    /// Applies a committed operation to the lock table. Only the leader acts on its consequences.
    pub(super) fn apply_operation(
        &mut self,
        index: Index,
        operation: &Operation,
        consequences: &mut Vec<Consequence>,
        out: &mut Outbox,
    ) {
        self.products_before_apply(operation);
        self.table.apply(index, operation, self.settings.service.rules().same_token, consequences);
        self.products_after_apply(operation, consequences, out);
        for consequence in consequences.drain(..) {
            if self.is_leader() {
                self.act_on(consequence, out);
            }
        }
    }

    /// Acts on a consequence of an entry: answers a client, sets a timer or reports an event.
    fn act_on(&mut self, consequence: Consequence, out: &mut Outbox) {
        match consequence {
            Consequence::Answered(owner, reply) => {
                out.send(owner.client, RaftMessage::Reply(reply))
            }
            Consequence::Prolonged(session, version) => {
                if let Some(before) = version.checked_sub(1) {
                    out.disarm(RaftTimer::Session(session, before));
                }
                out.arm(RaftTimer::Session(session, version), self.session_time(session));
                self.report_session(session, self.session_time(session).shortest, out);
            }
            Consequence::Ended(session, version) => {
                out.disarm(RaftTimer::Session(session, version));
            }
            Consequence::Granted(lock, owner) => {
                let lease = Some(self.lease_on(lock, owner));
                out.notify(LeaseEvent::Granted { lock, owner, lease });
                if !self.settings.service.rules().grant_renews
                    && let Some(SessionId(session)) = self.holding_session(lock, owner)
                {
                    out.notify(SessionEvent::Attached { owner, session, lock });
                }
            }
            Consequence::Renewed(lock, owner) => {
                let lease = Some(self.lease_on(lock, owner));
                out.notify(LeaseEvent::Renewed { lock, owner, lease });
            }
            Consequence::Released(lock, owner) => {
                out.notify(LeaseEvent::Released { lock, owner, by: owner });
            }
            Consequence::Expired(lock, owner) | Consequence::Deleted(lock, owner) => {
                out.notify(LeaseEvent::Expired { lock, owner });
            }
        }
    }

    /// Returns how long a session lasts after each renewal.
    pub(super) fn session_time(&self, session: SessionId) -> Span {
        self.settings.session_time_of(self.table.lease(session).unwrap_or(self.settings.lease))
    }

    fn holding_session(&self, lock: LockId, owner: Owner) -> Option<SessionId> {
        let reader = self.table.reader(lock, owner.client).map(|(_, hold)| hold);
        self.table.hold(lock).or(reader).map(|hold| hold.session)
    }

    fn lease_on(&self, lock: LockId, owner: Owner) -> Duration {
        let time = self.holding_session(lock, owner).map(|session| self.session_time(session));
        time.unwrap_or_else(|| self.settings.session_time()).shortest
    }

    /// Tells the monitors that the lease of a session begins, if they count leases from the session
    /// and not from the grant.
    fn report_session(&self, id: SessionId, lease: Duration, out: &mut Outbox) {
        if !self.settings.service.rules().grant_renews
            && let Some(session) = self.table.session(id)
        {
            out.notify(SessionEvent::Renewed { owner: session.owner, session: id.0, lease });
        }
    }

    /// Restarts every session's timer, once a new leader has applied all earlier entries.
    ///
    /// The leader does not know when a session was last renewed, so it allows a full lease from now.
    /// Every renewal that an earlier leader answered was sent before now. A client counts from
    /// sending it, and trusts its session for `drift_percent` less than a lease. So no lease ends
    /// early, unless the rates of the two clocks differ by more than that.
    /// In exchange, each election can delay freeing a crashed owner's lock by up to one lease.
    pub(super) fn restart_leases(&mut self, out: &mut Outbox) {
        if self.settings.election_extension.is_some() {
            return self.products_inherit_leases(out);
        }
        for (id, session) in self.table.sessions() {
            let time = self.products_resume(id, out).unwrap_or_else(|| self.session_time(id));
            let lease = Some(time.shortest);
            out.arm(RaftTimer::Session(id, session.version), time);
            let owner = session.owner;
            let renewed = |lock: &_| LeaseEvent::Renewed { lock: *lock, owner, lease };
            session.holds.iter().for_each(|lock| out.notify(renewed(lock)));
            self.report_session(id, time.shortest, out);
        }
    }

    /// Proposes the expiry of a session whose timer has fired. Only the log decides: a renewal
    /// that precedes the proposal there makes it void.
    pub(super) fn propose_expiry(&mut self, session: SessionId, version: u64, out: &mut Outbox) {
        if self.table.session(session).is_some_and(|session| session.version == version) {
            let expire = Operation::ExpireSession { session, version };
            self.propose_soon(Proposal::Table(expire), out);
        }
    }
}
