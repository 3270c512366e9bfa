//! Writes the preludes of the replicated log.

use crate::raft::{Raft, RaftServer, RaftTimer};
use locklab_contract::application::AppTimer;
use locklab_contract::contract::Servers;
use locklab_contract::id::{ClientId, LockId, NodeId, ServerId};
use locklab_contract::model::{Landmark, Prelude, PreludeStage};
use locklab_contract::system::SystemTimer;
use std::ops::RangeInclusive;

/// A prelude that is being written.
pub(super) struct Script {
    /// The servers that hear of what happens.
    reached: Vec<NodeId>,
    /// The number of servers that are a majority of all.
    majority: usize,
    stages: Vec<PreludeStage<Raft>>,
    /// The number of entries that the first server has appended.
    pub(super) entries: u64,
    /// The number of its broadcasts.
    pub(super) rounds: u64,
}

pub(super) fn server(number: usize) -> NodeId {
    NodeId::Server(ServerId::at(number - 1))
}

fn client(number: usize) -> NodeId {
    NodeId::Client(ClientId::at(number - 1))
}

/// Returns a condition on one server.
fn at(
    number: usize,
    name: &'static str,
    holds: impl Fn(&RaftServer) -> bool + Send + Sync + 'static,
) -> Landmark<Raft> {
    Landmark::new(name, move |all: Servers<'_, Raft>| {
        all.get(ServerId::at(number - 1)).is_some_and(&holds)
    })
}

impl Script {
    /// Starts a prelude in which only the first `reached` servers take part.
    pub(super) fn new(servers: usize, reached: usize) -> Self {
        let reached = (1..=reached).map(server).collect();
        Self { reached, majority: servers / 2 + 1, stages: Vec::new(), entries: 0, rounds: 0 }
    }

    pub(super) fn prelude(&self, about: &str) -> Prelude<Raft> {
        Prelude { about: about.to_owned(), stages: self.stages.clone() }
    }

    /// Makes a server campaign among these voters until it leads.
    pub(super) fn elect(&mut self, candidate: usize, voters: RangeInclusive<usize>) {
        let nodes = Vec::from_iter(voters.chain([candidate]).map(server));
        let leads = at(candidate, "a server that campaigns is elected", RaftServer::is_leader);
        let timeout = SystemTimer::Server(RaftTimer::Election);
        self.stages
            .push(PreludeStage::among(&nodes).after(server(candidate), timeout).until(leads));
    }

    /// Delivers messages until the first server has applied a new entry, and the servers are idle.
    fn commit(&mut self, stage: PreludeStage<Raft>) {
        (self.entries, self.rounds) = (self.entries + 1, self.rounds + 1);
        let entry = self.entries;
        let applied = at(1, "s1 commits its next entry", move |it| it.last_applied().0 >= entry);
        self.stages.extend([stage.until(applied), PreludeStage::among(&self.reached)]);
    }

    pub(super) fn elect_first(&mut self) {
        self.elect(1, 2..=self.majority);
        self.commit(PreludeStage::among(&self.reached));
    }

    pub(super) fn heartbeat(&mut self) {
        let heartbeat = SystemTimer::Server(RaftTimer::Heartbeat);
        self.stages.push(PreludeStage::among(&self.reached).after(server(1), heartbeat));
        self.rounds += 1;
    }

    /// Returns a stage in which the servers and one client exchange messages.
    fn with_client(&self, number: usize) -> PreludeStage<Raft> {
        PreludeStage::among(&[&self.reached[..], &[client(number)]].concat())
    }

    /// Makes a client begin, find the leader and open a session. Its request for the lock is then in flight.
    pub(super) fn opens_session(&mut self, number: usize) {
        let begin = SystemTimer::Application(AppTimer::Begin);
        self.commit(self.with_client(number).after(client(number), begin));
        self.stages.push(PreludeStage::over([(server(1), client(number))]));
    }

    /// Commits a client's request for the lock, and delivers the response.
    pub(super) fn asks(&mut self, number: usize) {
        self.commit(self.with_client(number));
        let is_held = at(1, "c1 gets the lock", |server| {
            server.table().owner(LockId(1)).is_some_and(|owner| owner.client == ClientId(1))
        });
        let response = PreludeStage::over([(server(1), client(number))]);
        self.stages.extend([response, PreludeStage::over([]).until(is_held)]);
    }
}
