//! When the servers may lose a lock. That depends on what the deployment promises.

use super::holds::Hold;
use super::{Assumption, Checker, Excuse, USABLE_LEASE};
use crate::library_test::case::{Action, BRIEF};
use crate::library_test::history::{Disturbance, Victim};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_test_report::Rule;
use std::collections::BTreeSet;
use std::time::Duration;

/// No cluster replaces a server that has been silent for this short a time.
const HARMLESS_SILENCE: Duration = Duration::from_millis(400);

/// A fault through which the servers may lose what they did before `until`.
pub(super) struct DataLoss<'a> {
    pub(super) fault: &'a Disturbance,
    pub(super) excuse: Excuse,
    pub(super) until: Time,
}

impl<'a> Checker<'a> {
    fn is_standby(&self, server: usize) -> bool {
        !self.profile.has_quorum && self.history.messages().all(|(_, it)| it.server != server)
    }

    /// True for a fault of a standby. It can block a renewal, but cannot shorten a fixed lease.
    pub(super) fn is_bystander(&self, fault: &Disturbance) -> bool {
        let Victim::Server { index, was_leader: false } = fault.victim else { return false };
        self.profile.class() == LockClass::FixedLease
            && self.is_standby(index)
            && !matches!(fault.action, Action::IsolateServer(..))
    }

    /// True if another server may have taken over during or after this fault.
    pub(super) fn may_cause_election(&self, fault: &Disturbance) -> bool {
        let is_outage = fault.action.stops_server() || fault.to > fault.from + HARMLESS_SILENCE;
        let has_standby = || (0..self.profile.servers).any(|server| self.is_standby(server));
        is_outage
            && fault.client().is_none()
            && self.profile.servers > 1
            && (self.history.has_election(fault) || !self.is_bystander(fault) && has_standby())
    }

    fn data_loss(&self, fault: &'a Disturbance) -> Option<DataLoss<'a>> {
        let (keeps, servers) = (self.profile.keeps_locks, self.profile.servers);
        let fails_over = !keeps.failover && self.may_cause_election(fault);
        let earlier = self.history.disturbances.iter().filter(|other| other.from <= fault.from);
        let stopped = victims(earlier.filter(|other| other.action.stops_server()));
        let is_cluster = servers > 1 && !self.profile.has_quorum;
        let repaired = if is_cluster { self.history.recovered(fault) } else { fault.from };
        let (assumption, until) = match fault.action {
            Action::Flush(_) => (Assumption::NoOperator, fault.to + self.history.ticks(BRIEF)),
            Action::JumpServerClock(..) if self.profile.keeps_time => return None,
            Action::JumpServerClock(..) => (Assumption::ServerClocks, fault.to),
            action if !action.stops_server() => {
                fails_over.then_some((Assumption::LeaderStaysReachable, repaired))?
            }
            _ if keeps.failover && stopped.len() * 2 < servers => return None,
            _ if keeps.restart || fails_over && self.history.has_election(fault) => {
                fails_over.then_some((Assumption::LeaderStaysUp, repaired))?
            }
            _ => (Assumption::ServersKeepData, repaired),
        };
        Some(DataLoss { fault, excuse: assumption.broken_by(fault), until })
    }

    /// The faults through which the servers may have lost this grant by `at`.
    pub(super) fn data_losses(&self, hold: &Hold<'a>, at: Time) -> Vec<DataLoss<'a>> {
        let faults = self.history.faults_of(hold.record.client, at);
        let losses = faults.filter_map(|fault| self.data_loss(fault));
        let made = self.earliest_grant(hold) - self.history.ticks(BRIEF);
        losses.filter(|loss| loss.until >= made && !self.keeps_quorum(hold, at)).collect()
    }

    pub(super) fn may_have_two_leaders(&self, hold: &Hold<'a>) -> bool {
        self.data_losses(hold, hold.granted).iter().any(|loss| self.may_cause_election(loss.fault))
    }

    /// True if a majority of independent servers has granted the lock, and has had no fault since.
    /// If a majority gave the same replies to a successful acquire, all of it has granted the lock.
    pub(super) fn keeps_quorum(&self, hold: &Hold<'a>, at: Time) -> bool {
        let (faults, client) = (self.faults(hold, at), hold.record.client);
        let cuts_votes = |fault: &&Disturbance| {
            matches!(fault.action, Action::IsolateServer(..))
                || fault.client().is_some() && fault.action.interrupts()
        };
        if !self.profile.has_quorum || faults.iter().any(cuts_votes) {
            return false;
        }
        let faulty = victims(faults.into_iter());
        let healthy = (0..self.profile.servers).filter(|server| !faulty.contains(server));
        let votes = healthy.map(|it| self.history.replies((client, it), hold.asked..=hold.granted));
        let votes = Vec::from_iter(votes.filter(|replies| !replies.is_empty()));
        let count = |vote| votes.iter().filter(|other| *other == vote).count();
        votes.iter().any(|vote| count(vote) * 2 > self.profile.servers)
    }

    /// True if servers that promise to keep locks answered every renewal as usual through a fault.
    pub(super) fn was_served(&self, hold: &Hold<'a>, fault: &Disturbance, at: Time) -> bool {
        // The replies to the check of the fresh grant say nothing about renewal.
        let checked = hold.record.calls.get(1).and_then(|call| call.answered);
        let replies = self.history.messages().filter(|(when, it)| {
            it.client == hold.record.client
                && !it.is_request
                && checked < Some(*when)
                && *when <= at
        });
        let (mut usual, mut times) = (BTreeSet::new(), vec![hold.granted]);
        let is_promised = self.profile.keeps_locks.failover && fault.client().is_none();
        for (when, reply) in replies.take_while(|_| is_promised) {
            usual.extend((when < fault.from).then(|| reply.shape()));
            times.extend(usual.contains(&reply.shape()).then_some(reply.sent));
        }
        times.push(at);
        let longest = self.history.ticks(USABLE_LEASE);
        !usual.is_empty() && times.windows(2).all(|pair| pair[1] < pair[0] + longest)
    }

    /// Blames the servers if only they had faults, across which they promise to keep locks.
    pub(super) fn blame_servers(&self, hold: &Hold<'a>, at: Time) -> Option<Rule> {
        let faults = Vec::from_iter(self.history.unrecovered(hold.asked, at));
        let tries_them = |it: &&Disturbance| {
            it.action.stops_server()
                || matches!(it.action, Action::JumpServerClock(..))
                || self.may_cause_election(it)
        };
        (!self.profile.has_quorum
            && faults.iter().all(|it| it.client().is_none() && self.data_loss(it).is_none())
            && faults.iter().any(tries_them))
        .then_some(Rule::ServersKeepLocks)
    }
}

/// The servers that these faults struck.
pub(super) fn victims<'a>(faults: impl Iterator<Item = &'a Disturbance>) -> BTreeSet<usize> {
    faults.filter_map(Disturbance::server).collect()
}
