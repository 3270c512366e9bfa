//! The regions of a deployment.

use locklab_sim::network::{Delay, Network, RoundTrips, Topology, TopologyError};
use std::cmp::Reverse;
use std::time::Duration;

/// The round trip within a region, unless a topology has its own.
const LOCAL_ROUND_TRIP: Duration = Duration::from_millis(1);

/// The regions of the nodes, which are assigned round-robin. An empty list changes nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Placement {
    /// The regions of the servers.
    pub servers: Vec<String>,
    /// The regions of the clients.
    pub clients: Vec<String>,
}

/// Why the nodes cannot be placed in their regions.
#[derive(Debug, thiserror::Error)]
pub enum PlacementError {
    /// No built-in topology has the first region.
    #[error("{0}\n  help: to name your own regions, also pass `--rtt`")]
    UnknownRegion(TopologyError),
    /// The topology lacks another region, or a route.
    #[error(transparent)]
    Topology(TopologyError),
}

impl Placement {
    /// Applies the placement to a network. With several regions, `round_trip` is the time between
    /// any two of them, and they can have any names.
    pub(super) fn network(
        &self,
        described: Option<&Network>,
        round_trip: Option<Duration>,
    ) -> Result<Option<Network>, PlacementError> {
        let first = self.servers.first().or(self.clients.first());
        if described.is_none() && first.is_none() {
            return Ok(None);
        }
        let mut network = described.cloned().unwrap_or_default();
        if let Some(region) = first.filter(|_| network.topology.is_none()) {
            network.topology = Some(match round_trip {
                Some(_) => all_in(region),
                None => Topology::with_place(region).map_err(PlacementError::UnknownRegion)?,
            });
        }
        if let Some(round_trip) = round_trip {
            network.delay = Delay::Constant(round_trip / 2);
            network.links.iter_mut().for_each(|link| link.delay = network.delay);
        }
        network.topology = network.topology.map(|it| self.edit(it, round_trip)).transpose()?;
        Ok(Some(network))
    }

    fn edit(
        &self,
        mut topology: Topology,
        round_trip: Option<Duration>,
    ) -> Result<Topology, PlacementError> {
        if !self.servers.is_empty() {
            topology.servers.clone_from(&self.servers);
        }
        if !self.clients.is_empty() {
            topology.clients.clone_from(&self.clients);
        }
        if let Some(round_trip) = round_trip {
            topology.round_trips = equidistant(&topology, round_trip);
        }
        // This call also checks that every route is known.
        topology.clone().with_servers_in(&topology.servers).map_err(PlacementError::Topology)
    }
}

fn all_in(region: &str) -> Topology {
    Topology {
        round_trips: RoundTrips::Own([].into()),
        servers: vec![region.to_owned()],
        clients: vec![region.to_owned()],
        storage: region.to_owned(),
    }
}

fn equidistant(topology: &Topology, round_trip: Duration) -> RoundTrips {
    let all = topology.regions();
    let time = |from, to| match from == to && all.len() > 1 {
        true => topology.round_trips.between(from, to).unwrap_or(LOCAL_ROUND_TRIP).min(round_trip),
        false => round_trip,
    };
    let row = |from| all.iter().map(|to| ((*to).to_owned(), time(from, *to))).collect();
    RoundTrips::Own(all.iter().map(|from| ((*from).to_owned(), row(*from))).collect())
}

pub(super) fn put_farthest_client_first(topology: &mut Topology) {
    let Topology { round_trips, servers, clients, storage } = topology;
    clients.sort_by_key(|client| {
        let peers = servers.iter().chain([&*storage]);
        Reverse(peers.filter_map(|peer| round_trips.between(client, peer)).sum::<Duration>())
    });
}
