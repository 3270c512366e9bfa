//! Injects and heals the faults of servers, and follows their elections.

use super::Driver;
use super::faults::{Timer, node_name};
use crate::RealError;
use crate::library_test::case::{Action, Links, Server, Trigger};
use crate::library_test::history::{Disturbance, Entry, Victim};
use locklab_host::environment::OPERATOR_FAULT;
use locklab_sim::fault::{DiskLoss, LinkFault, ResetEnds};
use std::time::Duration;

/// The time that a restarted server may take to become ready.
const SERVER_START_TIMEOUT: Duration = Duration::from_secs(120);

impl Driver<'_> {
    pub(super) fn resolve(&self, server: Server) -> Victim {
        let leader = self.leader.map_or(0, |it| it.index());
        let index = match server {
            Server::Leader => leader,
            Server::Follower => usize::from(leader == 0),
            Server::At(index) => index,
        };
        Victim::Server { index, was_leader: index == leader }
    }

    /// A partition can accompany any fault, but a server's processes have one fault at a time.
    pub(super) fn can_disturb(&self, victim: Victim, action: Action) -> bool {
        let is_same = |it: &&Disturbance| self.victim_slot(it.victim) == self.victim_slot(victim);
        action.is_partition() || self.active().filter(is_same).all(|it| it.action.is_partition())
    }

    pub(super) fn disturb_server(&mut self, action: Action, slot: usize, client: usize) {
        match action {
            Action::RestartServer(..) => self.environment.kill(slot),
            Action::PowerOffServer(..) => self.environment.power_off(slot),
            Action::PauseServer(..) => self.environment.pause(slot),
            Action::StallDisk(..) => self.environment.stall_disk(slot, Some(0)),
            Action::Flush(_) => self.environment.flush_server(slot, OPERATOR_FAULT),
            Action::Maintain(_) => self.environment.maintain_server(slot),
            Action::PartitionServer(_, links, _) => self.partition(slot, links),
            Action::IsolateServer(..) => {
                let is_inside = |it| it == slot || it == self.slot(client);
                let (inside, outside) = (self.nodes(is_inside), self.nodes(|it| !is_inside(it)));
                self.put_rules(&[(&inside, &outside), (&outside, &inside)], LinkFault::Cut);
            }
            _ => {}
        }
    }

    /// An operator's command that fails on healthy servers tests nothing, and must excuse nothing.
    pub(super) fn command_failed(&self) -> Result<(), RealError> {
        let is_command =
            |it: &Disturbance| matches!(it.action, Action::Flush(_) | Action::Maintain(_));
        let mut faults = self.history.disturbances.iter().filter(|it| it.client().is_none());
        let are_healthy = faults.clone().all(is_command);
        let Some(last) = faults.next_back().filter(|_| are_healthy) else { return Ok(()) };
        let key = if matches!(last.action, Action::Flush(_)) { "flush" } else { "maintenance" };
        let how = format!("failed its `{key}` command; correct it in the server configuration");
        Err(RealError::Server { name: node_name(last.victim), how })
    }

    fn partition(&mut self, slot: usize, links: Links) {
        let (own, servers) = (self.nodes(|it| it == slot), self.profile.servers);
        let others = self.nodes(|it| match links {
            Links::All => it != slot,
            Links::Bridge => it != slot && it == (slot + 1) % servers,
            Links::Peers | Links::ToPeers | Links::FromPeers => it != slot && it < servers,
        });
        let both = [(&own, &others), (&others, &own)];
        let cut = match links {
            Links::ToPeers => &both[..1],
            Links::FromPeers => &both[1..],
            Links::All | Links::Peers | Links::Bridge => &both,
        };
        self.put_rules(cut, LinkFault::Cut);
    }

    /// Ends a fault of a server's processes or disk, and returns what the server does.
    pub(super) fn heal_server(&mut self, index: usize) -> Result<&'static str, RealError> {
        let Disturbance { victim, action, .. } = self.history.disturbances[index];
        let slot = self.victim_slot(victim);
        match action {
            Action::PauseServer(..) => {
                self.environment.resume(slot);
                return Ok("resumes");
            }
            Action::StallDisk(..) => {
                self.environment.stall_disk(slot, None);
                return Ok("has a working disk again");
            }
            Action::PowerOffServer(..) => {
                self.environment.lose_data(slot, DiskLoss::UnsyncedLost)?;
                // A client that only waits for a reply would otherwise depend on TCP keep-alive,
                // which is a setting of the application, and takes hours by default.
                let own = self.nodes(|it| it == slot);
                let clients = self.nodes(|it| it >= self.profile.servers);
                self.environment.reset_connections(0, &clients, &own, ResetEnds::Both);
            }
            _ => {}
        }
        self.environment.restart_server(slot)?;
        self.timers.push((self.now() + SERVER_START_TIMEOUT, Timer::ServerOverdue(index)));
        Ok("restarts")
    }

    /// A member of a cluster may need the others in order to become ready.
    pub(super) fn server_overdue(&mut self, index: usize) -> Result<(), RealError> {
        let faults = self.history.disturbances.iter().filter(|it| it.client().is_none());
        let deadline = faults.map(|it| it.to + SERVER_START_TIMEOUT).max();
        let Some(deadline) = deadline.filter(|it| *it > self.now()) else {
            let name = node_name(self.history.disturbances[index].victim);
            let how = "did not become ready after a restart".to_owned();
            return Err(RealError::Server { name, how });
        };
        self.timers.push((deadline, Timer::ServerOverdue(index)));
        Ok(())
    }

    pub(super) fn server_ready(&mut self, server: usize) {
        let is_own =
            |index: usize| self.victim_slot(self.history.disturbances[index].victim) == server;
        let overdue = self.timers.iter().enumerate().find_map(|(place, (_, timer))| match *timer {
            Timer::ServerOverdue(index) if is_own(index) => Some((place, index)),
            _ => None,
        });
        if let Some((place, index)) = overdue {
            self.timers.remove(place);
            self.history.disturbances[index].to = self.now();
            self.extend_deadlines(self.history.disturbances[index]);
        }
        self.log(Entry::Fault(format!("s{}", server + 1), "is ready".to_owned()));
    }

    /// Records a change of the leader, and injects the faults that wait for their phase's first.
    pub(super) fn watch_leader(&mut self) {
        let Some(&leader) = self.environment.leaders().first() else { return };
        if self.leader.replace(leader).is_none_or(|former| former == leader) {
            return;
        }
        self.history.elections.push(self.now());
        self.log(Entry::Fault(leader.to_string(), "is now the leader".to_owned()));
        for index in self.first_live..self.actors.len() {
            for number in 0..self.actors[index].session.faults.len() {
                let actor = &self.actors[index];
                let fault = actor.session.faults[number];
                let is_due = fault.trigger == Trigger::Election && Some(fault.phase) == actor.phase;
                if is_due && self.elected.insert((index, number)) {
                    self.inject((index, number));
                }
            }
        }
    }
}
