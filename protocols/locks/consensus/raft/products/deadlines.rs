//! Session deadlines that survive a leader change, as in Hazelcast (`RaftSessionService`).
//!
//! The reference leader gives every session its full time again when it is elected. With
//! [`election_extension`](crate::raft::RaftSettings::election_extension), every server also times each
//! session from the last renewal that it applied, so a new leader adds only that extension.

use crate::raft::lock_table::{Consequence, SessionId};
use crate::raft::server::{Outbox, RaftServer, RaftTimer};
use std::time::Duration;

impl RaftServer {
    /// Restarts or cancels the deadlines of the sessions that an applied entry renewed or ended.
    pub(super) fn track_deadlines(&mut self, consequences: &[Consequence], out: &mut Outbox) {
        let Some(extension) = self.settings.election_extension else { return };
        let time = self.settings.session_time();
        for consequence in consequences {
            match *consequence {
                Consequence::Prolonged(session, version) => {
                    self.products.overdue.remove(&session);
                    if let Some(before) = version.checked_sub(1) {
                        out.disarm(RaftTimer::Deadline(session, before));
                    }
                    let extended = time.shortest + extension..=time.longest + extension;
                    out.arm(RaftTimer::Deadline(session, version), extended);
                }
                Consequence::Ended(session, version) => {
                    self.products.overdue.remove(&session);
                    out.disarm(RaftTimer::Deadline(session, version));
                }
                _ => {}
            }
        }
    }

    /// Expires a session if this server leads, and otherwise remembers to do so once it does.
    pub(super) fn deadline_passed(&mut self, session: SessionId, version: u64, out: &mut Outbox) {
        if self.table.session(session).is_some_and(|known| known.version == version) {
            self.products.overdue.insert(session, version);
            if self.knows_what_is_committed() {
                self.propose_expiry(session, version, out);
            }
        }
    }

    /// Takes over the sessions as a new leader. Those that are overdue end at its first check, unless
    /// a renewal arrives before. Those that came from a snapshot have no deadline, and get the full time.
    pub(in crate::raft) fn products_inherit_leases(&mut self, out: &mut Outbox) {
        for (id, session) in self.table.sessions() {
            out.arm(RaftTimer::Session(id, session.version), self.settings.session_time());
        }
        let next_check = Duration::ZERO..=self.settings.service.rules().leader_late;
        for (session, version) in std::mem::take(&mut self.products.overdue) {
            out.arm(RaftTimer::Deadline(session, version), next_check.clone());
        }
    }
}
