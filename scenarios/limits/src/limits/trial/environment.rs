//! The lock settings, the network and the clocks of a trial.

use super::{HOLDER, Injection, Trial};
use locklab_contract::text::percent::Percent;
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{Target, Targets};
use locklab_sim::network::{Delay, Link, Network};
use std::time::Duration;

/// The system of a trial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Conditions {
    pub(super) lease: Option<Duration>,
    pub(super) round_trip: Option<Duration>,
    /// The holder's clock is slow by this much, and all others are fast.
    pub(super) clock_rate: Option<u32>,
    /// Whether a product runs with its own default timeouts, rather than the common ones.
    pub(super) product_timeouts: bool,
    pub(super) fenced: bool,
}

impl Conditions {
    /// Returns the shortest and the longest delay of a message.
    pub(super) fn delays(&self) -> (Duration, Duration) {
        let default = (Duration::from_millis(1), Duration::from_millis(10));
        self.round_trip.map_or(default, |round_trip| (round_trip / 2, round_trip / 2))
    }

    /// Returns a time within which restarted servers elect a leader and clients reconnect.
    pub(super) fn recovery(&self) -> Duration {
        Duration::from_secs(10) + self.delays().1 * 50
    }

    /// Returns the clock drift as a fraction.
    pub(super) fn drift(&self) -> f64 {
        let ppm = self.clock_rate.map_or(0, |rate| Percent::from_field(rate).ppm());
        ppm as f64 / Percent::ALL.ppm() as f64
    }

    /// Returns a scenario with these conditions, in a deployment. Messages are never lost.
    pub(super) fn configure(&self, mut scenario: Scenario, deployment: &Deployment) -> Scenario {
        if self.product_timeouts {
            scenario.lock.set_of("where-possible", TIMEOUTS, "product");
        }
        scenario.network.delay =
            self.round_trip.map_or_else(Delay::default, |time| Delay::Constant(time / 2));
        let mut scenario = deployment.surround(scenario);
        if let Some(lease) = self.lease {
            scenario.lock.set_lease(lease);
        }
        let Network { transport, delay, topology, links, .. } = scenario.network;
        let links = links.into_iter().map(|it| link(it.from, it.to, it.delay)).collect();
        scenario.network = Network { transport, delay, topology, links, ..Network::default() };
        scenario
    }
}

impl Trial {
    /// Gives the holder's links the longest delay, and all others the shortest. Regions and skewed
    /// distributions keep their random delays, and the search allows a margin for them.
    pub(super) fn slow_down_holder(&self, network: &mut Network) {
        let (Delay::Uniform(shortest, longest), None) = (network.delay, &network.topology) else {
            return;
        };
        let holder = || Targets::from(Target::Client(HOLDER));
        let ends = match self.injection {
            Injection::HolderDeaf | Injection::OvertakenWrite | Injection::PausedWrite => {
                vec![(holder(), Target::Storage.into())]
            }
            _ => vec![(holder(), Targets::default()), (Targets::default(), holder())],
        };
        network.delay = Delay::Constant(shortest);
        let slow = ends.into_iter().map(|(from, to)| link(from, to, Delay::Constant(longest)));
        network.links.splice(..0, slow);
    }
}

fn link(from: Targets, to: Targets, delay: Delay) -> Link {
    Link { from, to, delay, loss_percent: 0, duplicate_percent: 0 }
}
