//! The user's own system: a file that describes it, and the options that edit that file.
//!
//! A lock [carries](crate::registry::Registry::deployed) its deployment, so every search of that
//! lock starts from the same system. The settings in a lock's name override the options, the
//! options override the file, and the file overrides a scenario.

mod file;
mod regions;

pub use file::{SystemFile, Usage};
pub use regions::{Placement, PlacementError};

use crate::scenario::{Overrides, Scenario};
use locklab_sim::network::{Delay, Network, Topology};
use std::sync::Arc;
use std::time::Duration;

/// A system without faults. The default changes nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deployment {
    file: Option<Arc<SystemFile>>,
    numbers: Overrides,
    placement: Placement,
    /// The network that results from the other fields, unless the numbers alone describe it.
    network: Option<Network>,
}

impl From<Overrides> for Deployment {
    fn from(numbers: Overrides) -> Self {
        Self { numbers, ..Self::default() }
    }
}

impl Deployment {
    /// Creates a deployment by applying the options to a system file, or to the default system.
    ///
    /// # Errors
    ///
    /// If a region is unknown, or has no route to another.
    pub fn new(
        file: Option<Arc<SystemFile>>,
        numbers: Overrides,
        placement: Placement,
    ) -> Result<Self, PlacementError> {
        let described = file.as_ref().and_then(|file| file.network());
        let network = placement.network(described, numbers.round_trip)?;
        Ok(Self { file, numbers, placement, network })
    }

    /// Returns it with these overrides where it has none of its own.
    #[must_use]
    pub fn or(&self, others: &Overrides) -> Self {
        let own = &self.numbers;
        let numbers = Overrides {
            lease: own.lease.or(others.lease),
            hold: self.job().or(others.hold),
            round_trip: own.round_trip.or(others.round_trip),
            pause: own.pause.or(others.pause),
            clock_rate: own.clock_rate.or(others.clock_rate),
        };
        Self { numbers, ..self.clone() }
    }

    /// Returns it with another lease.
    #[must_use]
    pub fn with_lease(&self, lease: Duration) -> Self {
        Self { numbers: Overrides { lease: Some(lease), ..self.numbers }, ..self.clone() }
    }

    /// Returns true if it changes nothing.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns true if it has a system file or a network, in addition to its
    /// [overrides](Self::numbers).
    pub fn has_environment(&self) -> bool {
        self.file.is_some() || self.network.is_some()
    }

    /// Returns the system file, if any.
    pub fn file(&self) -> Option<&Arc<SystemFile>> {
        self.file.as_ref()
    }

    /// Returns the overrides that were given as options.
    pub fn numbers(&self) -> &Overrides {
        &self.numbers
    }

    /// The regions that were given as options.
    pub fn placement(&self) -> &Placement {
        &self.placement
    }

    /// The network, if the file or the regions describe one.
    pub fn network(&self) -> Option<&Network> {
        self.network.as_ref()
    }

    /// The longest job, if an option or the file states it.
    pub fn job(&self) -> Option<Duration> {
        self.numbers.hold.or_else(|| self.file.as_ref()?.job())
    }

    /// Moves a scenario into this system. It keeps its faults and the rest of its workload.
    pub fn apply(&self, scenario: Scenario) -> Scenario {
        self.apply_with(scenario, Overrides::put_into)
    }

    /// Like [`apply`](Self::apply), with a function that fits the scenario's times to the numbers.
    pub fn apply_with(
        &self,
        scenario: Scenario,
        fit: fn(&Overrides, Scenario) -> Scenario,
    ) -> Scenario {
        let lease = self.numbers.lease.or_else(|| self.file.as_ref()?.scenario().lock.lease());
        let mut scenario = fit(&Overrides { lease, hold: self.job(), ..self.numbers }, scenario);
        if self.has_environment() {
            scenario.clear_expectations();
        }
        self.set_environment(&mut scenario);
        if let Some(file) = &self.file {
            file.set_traffic(&mut scenario);
            scenario.workload.hold = self.numbers.hold.map_or(scenario.workload.hold, Into::into);
        }
        scenario
    }

    /// Gives a generated scenario the network, the disks and the lock settings, but not the
    /// clients. Client 1, which is its holder, is in the region that is farthest from the servers.
    pub fn surround(&self, mut scenario: Scenario) -> Scenario {
        self.set_environment(&mut scenario);
        scenario.network.topology.iter_mut().for_each(regions::put_farthest_client_first);
        scenario
    }

    fn set_environment(&self, scenario: &mut Scenario) {
        if let Some(file) = &self.file {
            file.set_environment(scenario);
            self.numbers.lease.into_iter().for_each(|lease| scenario.lock.set_lease(lease));
        }
        if let Some(network) = &self.network {
            scenario.network = network.clone();
        }
    }
}

/// Returns the delay of each kind of link in a network.
pub fn delays(network: &Network) -> impl Iterator<Item = Delay> {
    let common = network.topology.is_none().then_some(network.delay);
    let placed = network.topology.iter().flat_map(Topology::delays);
    placed.chain(common).chain(network.links.iter().map(|link| link.delay))
}
