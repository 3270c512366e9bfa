//! Commitment (section 5.4.2), and the application of committed entries.

use super::lock_table::{Consequence, Operation, SessionId};
use super::log::{Index, Proposal};
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use super::state::State;
use locklab_contract::contract::{LeaseEvent, SessionEvent, Span};
use locklab_contract::id::{LockId, Owner, ServerId};
use std::time::Duration;

impl RaftServer {
    /// Commits what a majority has, if it is of the current term: an entry of an older term could
    /// still be overwritten, and is committed with one that follows it (section 5.4.2, figure 8).
    pub(super) fn advance(&mut self, out: &mut Outbox) {
        let State::Leader(leader) = &self.state else {
            return;
        };
        let last = self.kept.log.last().index;
        let matched = |server: &ServerId| match leader.followers.get(server) {
            Some(progress) => progress.match_index,
            None if *server == self.id => last,
            None => Index::default(),
        };
        let mut matches: Vec<Index> = self.configuration.1.iter().map(matched).collect();
        matches.sort_unstable();
        // More than half of the voters have the log up to here.
        let majority = matches[(matches.len() - 1) / 2];
        if majority > self.commit_index
            && self.kept.log.term(majority) == Some(self.kept.current_term)
        {
            self.commit_index = majority;
            self.apply(out);
        }
    }

    /// Applies committed entries (figure 2, rules for all servers).
    pub(super) fn apply(&mut self, out: &mut Outbox) {
        let mut then = Vec::new();
        while self.last_applied < self.commit_index {
            let index = self.last_applied.next();
            let Some(entry) = self.kept.log.entry(index).cloned() else {
                break;
            };
            self.last_applied = index;
            match &entry.proposal {
                Proposal::Table(operation) => {
                    self.create_counters(operation);
                    let same_token = self.settings.service.rules().same_token;
                    self.table.apply(index, operation, same_token, &mut then);
                    if !self.settings.service.rules().grant_renews {
                        self.table.keep_deadlines(operation, &mut then);
                    }
                    self.notify_watchers(&then, out);
                    self.delete_counters(&then);
                    self.track_deadlines(&then, out);
                    self.plan_checkpoints(operation, &then, out);
                    self.begin_lock_delays(&then, out);
                    for consequence in then.drain(..) {
                        if self.is_leader() {
                            self.tell(consequence, out);
                        }
                    }
                }
                Proposal::NoOp if self.leader().is_some_and(|leader| leader.first == index) => {
                    self.begin_leases(out);
                }
                Proposal::NoOp | Proposal::Configuration(_) => {}
            }
        }
        self.configuration_committed(out);
        self.compact(out);
    }

    /// Acts on a consequence of an entry: answers a client, sets a timer or reports an event.
    fn tell(&mut self, consequence: Consequence, out: &mut Outbox) {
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

    /// Reports that the lease of a session begins, where a later grant will not begin it anew.
    fn report_session(&self, id: SessionId, lease: Duration, out: &mut Outbox) {
        if !self.settings.service.rules().grant_renews
            && let Some(session) = self.table.session(id)
        {
            out.notify(SessionEvent::Renewed { owner: session.owner, session: id.0, lease });
        }
    }

    /// Gives each session its full time again, because a new leader does not know how long ago it
    /// was renewed. The time counts from when the leader knows all sessions, so none ends too
    /// early. The price is that the lock of a dead owner comes free later, by up to one lease for
    /// each change of leader, unless there are checkpoints.
    fn begin_leases(&mut self, out: &mut Outbox) {
        if self.settings.election_extension.is_some() {
            return self.inherit_deadlines(out);
        }
        for (id, session) in self.table.sessions() {
            let time = self.time_left(id);
            let lease = Some(time.shortest);
            self.plan_checkpoint(id, out);
            out.arm(RaftTimer::Session(id, session.version), time);
            let owner = session.owner;
            let renewed = |lock: &_| LeaseEvent::Renewed { lock: *lock, owner, lease };
            session.holds.iter().for_each(|lock| out.notify(renewed(lock)));
            self.report_session(id, time.shortest, out);
        }
    }

    /// Proposes the end of a session whose time is over by the leader's clock. Only the log
    /// decides, and a renewal that comes first there makes the proposal void.
    pub(super) fn session_is_over(&mut self, session: SessionId, version: u64, out: &mut Outbox) {
        if self.table.session(session).is_some_and(|session| session.version == version) {
            let expire = Operation::ExpireSession { session, version };
            self.propose_soon(Proposal::Table(expire), out);
        }
    }
}
