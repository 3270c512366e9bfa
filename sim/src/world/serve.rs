//! Simulates per-message service time on servers.

use super::World;
use crate::load::{ServerLoad, Station};
use crate::network::Delay;
use crate::plan::Plan;
use locklab_contract::id::NodeId;
use locklab_contract::system::HostInput;
use locklab_contract::time::Time;
use std::time::Duration;

/// Returns a load tracker for each server, or none if the plan has no service time.
pub(super) fn stations(plan: &Plan, ids: &[NodeId], seed: u64) -> Vec<Station> {
    if plan.service_time == Delay::Constant(Duration::ZERO) {
        return Vec::new();
    }
    let servers = ids.iter().filter(|id| matches!(id, NodeId::Server(_)));
    servers.map(|id| Station::new(*id, seed)).collect()
}

impl World {
    /// Returns the service time of an input. It is zero except for messages at servers.
    #[inline(always)]
    pub(super) fn service(&mut self, slot: usize, input: &HostInput) -> Duration {
        let Some(station) = self.stations.get_mut(slot) else { return Duration::ZERO };
        station.begins(self.now);
        if !matches!(input, HostInput::Message(..)) {
            return Duration::ZERO;
        }
        station.takes();
        self.service_time(slot)
    }

    /// Measures a server's queue before it changes.
    pub(super) fn measure_queue(&mut self, slot: usize) {
        if let Some(station) = self.stations.get_mut(slot) {
            station.measure(self.now, self.nodes[slot].withheld_messages.len());
        }
    }

    /// Records that a message with this arrival time has left the queue.
    pub(super) fn record_dequeue(&mut self, slot: usize, arrived: Time) {
        if let Some(station) = self.stations.get_mut(slot) {
            station.measure(self.now, self.nodes[slot].withheld_messages.len() + 1);
            station.leaves(self.now, arrived);
        }
    }

    /// Clears the queue of a node that is about to crash.
    pub(super) fn clear_queue(&mut self, slot: usize) {
        self.measure_queue(slot);
        if let Some(station) = self.stations.get_mut(slot) {
            for message in &self.nodes[slot].withheld_messages {
                station.leaves(self.now, message.arrived);
            }
            station.rests(self.now);
        }
    }

    /// Returns the load of each server at the end of the run.
    pub(super) fn loads(&mut self, end: Time) -> Vec<ServerLoad> {
        for station in &mut self.stations {
            self.observer.measures.load.add_server(station.busy_by_second(end));
        }
        let stations = std::mem::take(&mut self.stations).into_iter().zip(&self.nodes);
        let finish = |(station, node): (Station, &super::NodeState)| {
            station.finish(end, node.withheld_messages.iter().map(|message| message.arrived))
        };
        stations.map(finish).collect()
    }
}
