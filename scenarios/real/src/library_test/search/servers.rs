//! The twists that disturb servers.

use super::random::Generator;
use crate::library_test::case::{
    Action, BRIEF, Case, Fault, LEASE, Links, Phase, Server, Ticks, Trigger,
};
use crate::library_test::failover::{self, FAILOVER};
use crate::library_test::suite;

impl Generator<'_> {
    /// One fault of one server, too short for most failovers.
    pub(super) fn add_server_fault(&mut self, case: &mut Case, index: usize) {
        let (server, short) = (self.any_server(), self.ticks(BRIEF, 150));
        let medium = self.size(150, 3 * LEASE);
        let action = match self.rng.below(if self.profile.servers > 1 { 10 } else { 7 }) {
            0 | 1 => Action::PauseServer(server, short),
            2 => Action::PauseServer(server, medium),
            3 => Action::RestartServer(server, medium),
            4 => Action::RestartServer(Server::Leader, short),
            5 => Action::PowerOffServer(server, short),
            6 => Action::StallDisk(server, medium),
            7 => Action::PartitionServer(server, Links::All, medium),
            // Replication lags.
            _ => {
                Action::PartitionServer(Server::Leader, Links::ToPeers, self.pick(&[short, medium]))
            }
        };
        let fault = self.place(action, &case.sessions[index]);
        case.sessions[index].faults.push(fault);
    }

    /// A fault that makes a cluster do without this server.
    fn outage_of(&mut self, server: Server, ticks: Ticks) -> Action {
        self.pick(&failover::outages(server, ticks))
    }

    /// The leader fails under a holder, possibly after a lag, and possibly with a second fault
    /// during or after the election.
    pub(super) fn fail_over(&mut self, mut case: Case) -> Case {
        let ticks = self.size(2 * FAILOVER, 3 * LEASE);
        let (mut holder, mut waiter) = failover::holder_and_waiter(self.profile, ticks + LEASE);
        let (earliest, latest) = failover::fault_times(self.profile);
        let begins = self.ticks(earliest, latest);
        let action = self.outage_of(Server::Leader, ticks);
        let during =
            |ticks, action| Fault { phase: Phase::Hold, trigger: Trigger::After(ticks), action };
        holder.faults.push(match self.rng.percent(30) {
            true => self.place(action, &holder),
            false => during(begins, action),
        });
        if self.rng.percent(30) {
            let lag = Action::PartitionServer(Server::Follower, Links::FromPeers, begins + BRIEF);
            holder = holder.with(Phase::Acquire, Trigger::After(0), lag);
        }
        if self.rng.percent(30) {
            let (server, ticks) =
                (self.pick(&[Server::Leader, Server::Follower]), self.size(BRIEF, LEASE));
            let second = self.outage_of(server, ticks);
            let fault = during(begins + self.ticks(1, FAILOVER), second);
            holder.faults.push(self.pick(&[fault, Fault { trigger: Trigger::Election, ..fault }]));
        }
        if self.rng.percent(50) {
            waiter.start = self.ticks(0, holder.hold);
        }
        // Clients may prefer different servers.
        holder.client = self.rng.below(2) as usize * 2;
        case.sessions = suite::case(self.profile, case.lease(), vec![holder, waiter]).sessions;
        let case = if self.rng.percent(40) { failover::with_new_waiter(case) } else { case };
        failover::with_long_lease(case, self.profile)
    }

    /// Several servers have the same fault, together or in turn.
    pub(super) fn roll_through_servers(&mut self, case: &mut Case) {
        let (count, ticks) = (self.profile.servers, self.size(BRIEF, 300));
        let (gap, jump) = (self.pick(&[0, 5, 2 * ticks]), self.size(LEASE, 64 * LEASE) as i32);
        let (kind, first) = (self.rng.below(3), self.rng.below(count as u64) as usize);
        let affected = self.pick(&[count / 2 + 1, count]);
        let (mut holder, mut waiter) = failover::holder_and_waiter(self.profile, 2 * LEASE);
        for turn in 0..affected {
            let server = Server::At((first + turn) % count);
            let action = match kind {
                0 => Action::RestartServer(server, ticks),
                1 => Action::PowerOffServer(server, ticks),
                _ => Action::JumpServerClock(server, jump),
            };
            holder = holder.with(Phase::Hold, Trigger::After(BRIEF + gap * turn as Ticks), action);
        }
        waiter.start = self.pick(&[BRIEF, waiter.start]);
        case.sessions = suite::case(self.profile, case.lease(), vec![holder, waiter]).sessions;
    }

    /// An operator acts while a client holds the lock or waits for it, and the client carries on.
    pub(super) fn add_operator(&mut self, case: &mut Case, index: usize) {
        let maintains =
            self.profile.can_maintain && (!self.profile.can_flush || self.rng.percent(60));
        let action = if maintains { Action::Maintain } else { Action::Flush };
        let servers = if self.profile.elects { 1 } else { self.profile.servers };
        let session = &mut case.sessions[index];
        session.hold = session.hold.max(suite::long_hold(self.profile));
        let first = self.place(action(Server::Leader), session);
        let others = (1..servers).map(|it| Fault { action: action(Server::At(it)), ..first });
        session.faults.extend([first].into_iter().chain(others));
        self.add_rival(case, index, 50, None);
    }
}
