//! Membership changes, one server at a time, and leadership transfer (dissertation, chapter 4 and
//! section 3.10).
//!
//! Two configurations that differ by one server have no disjoint majorities. So a server may follow
//! the newest configuration in its log as soon as it is there, committed or not, and no two leaders
//! can be elected in one term by majorities of different configurations. That holds only for
//! successive ones: a change waits until the one before it is committed, and until the leader has
//! committed an entry of its own term (Ongaro on the raft-dev list, 2015: without this, two leaders
//! in turn could each begin a change that the other never saw). Joint consensus allows any change
//! at once, and would need a second rule for every majority; one server at a time is enough to
//! replace servers, and is what most implementations do.

#[cfg(test)]
mod tests;

use super::log::{Configuration, Index, Proposal};
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use super::state::{Progress, State};
use locklab_contract::id::ServerId;

impl RaftServer {
    /// Finds the latest configuration in the log, which counts, committed or not (section 4.1).
    pub(super) fn find_configuration(&mut self) {
        let found = self.persistent.log.configuration(self.persistent.log.last().index);
        self.configuration = match (found, &self.persistent.snapshot) {
            (Some((index, configuration)), _) => (index, configuration.clone()),
            (None, Some(snapshot)) => (snapshot.last.index, snapshot.configuration.clone()),
            (None, None) => (Index::default(), self.all_servers.clone()),
        };
    }

    /// Returns the configuration that was in force at an applied entry.
    pub(super) fn configuration_at(&self, index: Index) -> Configuration {
        match (self.persistent.log.configuration(index), &self.persistent.snapshot) {
            (Some((_, configuration)), _) => configuration.clone(),
            (None, Some(snapshot)) => snapshot.configuration.clone(),
            (None, None) => self.all_servers.clone(),
        }
    }

    /// Makes the leader replicate to all voters, and to one server that may vote soon.
    pub(super) fn update_followers(&mut self) {
        let (id, last) = (self.id, self.persistent.log.last().index);
        let State::Leader(leader) = &mut self.state else {
            return;
        };
        let voters = &self.configuration.1;
        leader.learner = leader.learner.filter(|learner| !voters.contains(learner));
        let learner = leader.learner;
        leader.followers.retain(|server, _| voters.contains(server) || learner == Some(*server));
        for server in voters.iter().copied().chain(learner).filter(|server| *server != id) {
            leader.followers.entry(server).or_insert_with(|| Progress::after(last));
        }
    }

    /// Returns true if another change may begin: the last one is committed, and so is an entry of
    /// the leader's own term.
    fn may_change(&self) -> bool {
        let committed = self.configuration.0 <= self.commit_index;
        let State::Leader(leader) = &self.state else {
            return false;
        };
        committed && leader.first <= self.commit_index && leader.transfer.is_none()
    }

    /// Removes one server from the configuration, or lets the removed one catch up, to be added
    /// again (section 4.2.1).
    pub(super) fn reconfigure(&mut self, out: &mut Outbox) {
        if let Some(every) = self.settings.reconfigure_every.filter(|_| self.is_leader()) {
            out.arm(RaftTimer::Reconfigure, every);
        }
        if !self.may_change() || self.has_proposed_change() {
            return;
        }
        let voters = &self.configuration.1;
        let outside = self.all_servers.difference(voters).next().copied();
        match outside {
            Some(server) => {
                if let Some(leader) = self.leader() {
                    leader.learner = Some(server);
                }
                self.update_followers();
                self.replicate(server, out);
            }
            None => {
                let next = self.commit_index.0 as usize % voters.len();
                let removed = voters.iter().nth(next).copied();
                let left = voters.iter().copied().filter(|server| Some(*server) != removed);
                self.propose_soon(Proposal::Configuration(left.collect()), out);
            }
        }
    }

    /// Returns true if a change waits to be appended to the log.
    fn has_proposed_change(&self) -> bool {
        let is_change = |proposal: &_| matches!(proposal, Proposal::Configuration(_));
        matches!(&self.state, State::Leader(leader) if leader.proposals.iter().any(is_change))
    }

    /// Lets a server vote, or take over, if it has caught up far enough.
    pub(super) fn caught_up(&mut self, from: ServerId, out: &mut Outbox) {
        let last = self.persistent.log.last().index;
        let State::Leader(leader) = &self.state else {
            return;
        };
        let Some(progress) = leader.followers.get(&from) else {
            return;
        };
        let matched = progress.match_index;
        if leader.transfer == Some(from) && matched == last {
            out.send(from, RaftMessage::TimeoutNow(self.persistent.current_term));
        }
        let pending = self.has_proposed_change();
        let learner = leader.learner == Some(from);
        if learner && !pending && matched >= self.commit_index && self.may_change() {
            let mut voters = self.configuration.1.clone();
            voters.insert(from);
            self.propose_soon(Proposal::Configuration(voters), out);
        }
    }

    /// Steps down once a configuration without this leader is committed; until then it leads
    /// (section 4.2.2).
    pub(super) fn configuration_committed(&mut self, out: &mut Outbox) {
        let (index, voters) = &self.configuration;
        if !self.is_leader() || voters.contains(&self.id) || *index > self.commit_index {
            return;
        }
        if let Some(successor) = self.furthest() {
            out.send(successor, RaftMessage::TimeoutNow(self.persistent.current_term));
        }
        self.follow(self.persistent.current_term, None, out);
    }

    /// Returns the voter with the longest matching log.
    fn furthest(&mut self) -> Option<ServerId> {
        let voters = self.configuration.1.clone();
        let followers = &self.leader()?.followers;
        let voting = followers.iter().filter(|(server, _)| voters.contains(server));
        voting.max_by_key(|(_, progress)| progress.match_index).map(|(server, _)| *server)
    }

    /// Begins to hand over to the next server (section 3.10): takes no more proposals, and asks
    /// that server to begin an election once it has the whole log.
    pub(super) fn begin_transfer(&mut self, out: &mut Outbox) {
        let (id, voters) = (self.id, self.configuration.1.clone());
        let every = self.settings.transfer_every;
        let Some(leader) = self.leader() else { return };
        if let Some(every) = every {
            out.arm(RaftTimer::Transfer, every);
        }
        if leader.transfer.is_some() {
            // The last one is not over.
            return;
        }
        let later = voters.range(id..).chain(voters.range(..id));
        let target = later.copied().find(|server| *server != id);
        leader.transfer = target;
        leader.transfer_is_new = true;
        if let Some(target) = target {
            self.caught_up(target, out);
        }
    }
}
