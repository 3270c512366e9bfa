//! What the faults of servers excuse. That depends on what the deployment promises.

use super::holds::{Hold, USABLE_LEASE};
use super::{Assumption, Checker};
use crate::library_test::case::Action;
use crate::library_test::history::{Disturbance, Victim};
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::Cause;
use std::collections::BTreeSet;
use std::time::Duration;

/// No cluster replaces a server that has been silent for this short a time.
const HARMLESS_SILENCE: Duration = Duration::from_millis(400);

impl Checker<'_> {
    fn serves_clients(&self, server: usize) -> bool {
        self.history.messages().any(|(_, message)| message.server == server)
    }

    /// True for a fault of a server that neither leads nor serves a client. It can block a renewal
    /// that waits for replication, but cannot shorten a fixed lease.
    pub(super) fn is_bystander(&self, fault: &Disturbance) -> bool {
        let Victim::Server { index, was_leader } = fault.victim else { return false };
        self.profile.class() == LockClass::FixedLease
            && !was_leader
            && !self.serves_clients(index)
            && !matches!(fault.action, Action::IsolateServer(..))
    }

    /// True if another server may have taken over during or after this fault.
    pub(super) fn may_cause_election(&self, fault: &Disturbance) -> bool {
        let is_outage = fault.action.stops_server()
            || fault.action.server().is_some() && fault.to.since(fault.from) > HARMLESS_SILENCE;
        let has_standby = || !(0..self.profile.servers).all(|it| self.serves_clients(it));
        is_outage
            && self.profile.servers > 1
            && (self.history.elections.iter().any(|at| *at >= fault.from)
                || !self.is_bystander(fault) && has_standby())
    }

    /// The assumption that a fault violates, if it may make the servers forget a grant.
    pub(super) fn loss_of_data(&self, fault: &Disturbance) -> Option<Assumption> {
        let keeps = self.profile.keeps_locks;
        let fails_over = !keeps.failover && self.may_cause_election(fault);
        let has_election = self.history.elections.iter().any(|at| *at >= fault.from);
        match fault.action {
            Action::Flush(_) => Some(Assumption::NoOperator),
            Action::JumpServerClock(..) => Some(Assumption::ServerClocks),
            action if !action.stops_server() => {
                fails_over.then_some(Assumption::LeaderStaysReachable)
            }
            _ if keeps.failover && self.spares_majority(fault) => None,
            _ if !(keeps.restart || fails_over && has_election) => {
                Some(Assumption::ServersKeepData)
            }
            _ => fails_over.then_some(Assumption::LeaderStaysUp),
        }
    }

    /// True if most servers have never stopped, up to and including this fault.
    fn spares_majority(&self, fault: &Disturbance) -> bool {
        let faults = self.history.disturbances.iter();
        let stops = faults.filter(|it| it.from <= fault.from && it.action.stops_server());
        let stopped = stops.filter_map(|it| match it.victim {
            Victim::Server { index, .. } => Some(index),
            Victim::Client(_) => None,
        });
        stopped.collect::<BTreeSet<_>>().len() * 2 < self.profile.servers
    }

    /// Why the servers may have forgotten something that they did between these times.
    pub(super) fn server_excuse(&self, from: Time, to: Time) -> Option<Assumption> {
        let is_in_effect = |it: &&Disturbance| {
            // Servers whose clocks disagree keep doing so.
            let lasts = matches!(it.action, Action::JumpServerClock(..));
            it.from <= to && (lasts || self.history.recovered(it) >= from)
        };
        let faults = self.history.disturbances.iter().filter(is_in_effect);
        faults.filter_map(|it| self.loss_of_data(it)).min()
    }

    /// Why the servers may have forgotten this grant by `at`.
    pub(super) fn forgotten(&self, hold: &Hold<'_>, at: Time) -> Option<Assumption> {
        let excuse = self.server_excuse(hold.asked, at);
        excuse.filter(|_| !self.is_kept_by_majority(hold, at))
    }

    /// True if independent servers all granted the lock, and most of them have had no fault since.
    fn is_kept_by_majority(&self, hold: &Hold<'_>, at: Time) -> bool {
        let (history, servers) = (self.history, self.profile.servers);
        let mut disturbed = BTreeSet::new();
        for fault in history.disturbances.iter().filter(|it| it.from <= at) {
            match fault.victim {
                Victim::Server { index, .. } if fault.from > hold.granted => {
                    disturbed.insert(index)
                }
                _ => return false,
            };
        }
        !self.profile.elects && disturbed.len() * 2 < servers && self.is_unanimous(hold)
    }

    /// True if every server was asked for the lock, and either nobody else had asked before or all
    /// gave the same replies. A client that had to compete may have had a bare majority.
    fn is_unanimous(&self, hold: &Hold<'_>) -> bool {
        let client = hold.record.client;
        let replies_of = |server| {
            let requests = self.history.requests(client, (hold.asked, hold.granted));
            let arrivals = Vec::from_iter(requests.filter(|(_, it)| it.server == server));
            let first = arrivals.first()?.0;
            let replies = self.history.messages().map(|(_, it)| it).filter(|it| {
                (it.client, it.server, it.is_request) == (client, server, false) && it.sent >= first
            });
            Some(Vec::from_iter(replies.take(arrivals.len()).map(|it| &it.text)))
        };
        let replies: Option<Vec<_>> = (0..self.profile.servers).map(replies_of).collect();
        let is_first = self.records.iter().all(|it| {
            std::ptr::eq(*it, hold.record)
                || it.acquire().is_none_or(|call| call.asked > hold.granted)
        });
        replies.is_some_and(|all| is_first || all.iter().all(|it| !it.is_empty() && *it == all[0]))
    }

    /// The excuse for not noticing a loss, if an operator has removed the lock. The session that
    /// held it may live on, and then its renewals show nothing.
    pub(super) fn removal(&self, hold: &Hold<'_>, lost: Time) -> Option<Assumption> {
        let is_removal = |it: &Disturbance| {
            matches!(it.action, Action::Flush(_)) && (hold.asked..=lost).contains(&it.from)
        };
        let is_renewed = self.profile.class() == LockClass::RenewedLease;
        (is_renewed && self.history.disturbances.iter().any(is_removal))
            .then_some(Assumption::NoOperator)
    }

    /// True if a fault of the servers was no interruption for this holder: they kept giving it the
    /// replies that it had received before, in time for every renewal.
    pub(super) fn was_served_through(
        &self,
        hold: &Hold<'_>,
        fault: &Disturbance,
        at: Time,
    ) -> bool {
        let applies = self.profile.keeps_locks.failover
            && self.profile.class() == LockClass::RenewedLease
            && fault.action.server().is_some()
            && fault.from > hold.granted;
        if !applies {
            return false;
        }
        let replies = self.history.messages().filter(|(when, it)| {
            it.client == hold.record.client && !it.is_request && (hold.granted..=at).contains(when)
        });
        // The replies to the check of the fresh grant say nothing about renewal.
        let settled = hold.record.calls.get(1).and_then(|it| it.answered).unwrap_or(hold.granted);
        let (mut usual, mut times) = (BTreeSet::new(), vec![hold.granted]);
        for (when, reply) in replies.filter(|(when, _)| *when > settled) {
            usual.extend((when < fault.from).then(|| reply.shape()));
            times.extend(usual.contains(&reply.shape()).then_some(reply.sent));
        }
        times.push(at);
        let longest = self.history.ticks(USABLE_LEASE);
        !usual.is_empty() && times.windows(2).all(|pair| pair[1] < pair[0] + longest)
    }

    /// Blames the servers if only they had faults, across which they promise to keep locks.
    pub(super) fn blames_servers(&self, (from, to): (Time, Time)) -> Option<Cause> {
        let faults = || self.history.disturbances.iter().filter(|it| it.from <= to);
        let is_promised = |it: &Disturbance| {
            self.history.recovered(it) >= from
                && (it.action.stops_server() || self.may_cause_election(it))
        };
        (faults().all(|it| it.client().is_none())
            && faults().any(is_promised)
            && self.server_excuse(from, to).is_none())
        .then_some(Cause::ServersKeepLocks)
    }
}
