//! The lock settings, the network and the clocks of a trial.

use super::Conditions;
use super::trial::{HOLDER, Injection, Trial};
use locklab_contract::text::percent::Percent;
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::deployment::{Deployment, delays};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{Target, Targets};
use locklab_sim::network::{Delay, Link, Network};
use std::time::Duration;

impl Conditions {
    /// Returns these conditions, combined with the settings in the lock's name and its deployment.
    #[must_use]
    pub(crate) fn for_lock(&self, entry: &RegisteredLock) -> Self {
        let deployment = entry.deployment();
        let longest = deployment.network().map(|network| delay_range(network).1);
        let round_trip = longest.map(|delay| Duration::from_micros(delay.as_micros() as u64 * 2));
        Self {
            lease: entry.preset_lease().or(self.lease).or_else(|| entry.stated_lease()),
            job: self.job.or(deployment.job()),
            round_trip: round_trip.or(self.round_trip).or(deployment.numbers().round_trip),
            clock_rate: self.clock_rate.or(deployment.numbers().clock_rate),
            ..*self
        }
    }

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

/// Returns a short delay of a network, and its longest.
pub(super) fn delay_range(network: &Network) -> (Duration, Duration) {
    let shortest = delays(network).map(Delay::plain).min().unwrap_or_default();
    (shortest, delays(network).map(Delay::longest).max().unwrap_or_default())
}
