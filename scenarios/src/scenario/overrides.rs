//! Overrides for the timing values of a scenario.
//!
//! Most built-in scenarios use a 10 s lease, a 15 s pause and a single data centre. Overrides
//! replace these values while keeping the same faults. The scenario's explicit expectations no
//! longer apply, but the lock's promises still do.

use super::{KnownLocks, LEASE, Scenario, at};
use crate::scenario::DEFAULT_LEASE;
use locklab_contract::contract::Span;
use locklab_contract::id::ClientId;
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::{ClockRate, FaultDuration, FaultSpec, StrikeTime, Target};
use locklab_sim::network::Delay;
use std::time::Duration;

/// Ends the name of a scenario whose values were overridden, so that its results are not mistaken
/// for the original's.
pub const OVERRIDES_SUFFIX: &str = "-own-numbers";

/// The number of critical sections that may pass before a fault is injected.
const SECTIONS: u32 = 5;

/// The number of other clients' critical sections that may pass before a polling client is granted
/// the lock.
const TURNS: u32 = 15;

/// Overrides for a scenario. Unset values keep the scenario's own.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Overrides {
    /// The lease of all locks that have one.
    pub lease: Option<Duration>,
    /// The duration of the work in a critical section.
    pub hold: Option<Duration>,
    /// The network round-trip time.
    pub round_trip: Option<Duration>,
    /// The duration of every process pause.
    pub pause: Option<Duration>,
    /// The clock drift: server clocks run fast and client clocks slow by this percentage. Read it
    /// with [`Percent::from_field`].
    pub clock_rate: Option<u32>,
}

impl Overrides {
    /// Returns true if nothing is overridden.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Applies the overrides to a standard failure scenario, without making it
    /// easier: work that outlasted the default lease outlasts the new one, and a pause may fall
    /// anywhere between two renewals.
    #[must_use]
    pub fn put_into_worst_case(&self, scenario: Scenario) -> Scenario {
        let mut scenario = self.put_into(scenario);
        let lease = self.lease.unwrap_or(DEFAULT_LEASE);
        if lease > DEFAULT_LEASE {
            let of_all = self.hold.is_none().then_some((&mut scenario.workload.hold, TURNS));
            let own = scenario
                .client
                .values_mut()
                .filter_map(|own| Some((own.hold.as_mut()?, own.sections?)));
            for (hold, turns) in own.chain(of_all).filter(|(hold, _)| hold.longest > DEFAULT_LEASE)
            {
                let longer = stretch(hold, lease);
                scenario.heal_at += longer * turns.min(SECTIONS);
                scenario.settle += longer * turns;
                scenario.progress_within += longer * turns;
            }
        }
        if self.lease.is_some() || self.hold.is_some() {
            pause_in_an_old_session(&mut scenario, lease);
        }
        scenario
    }

    /// Applies the overrides to a scenario, which keeps its name.
    #[must_use]
    pub fn put_into(&self, mut scenario: Scenario) -> Scenario {
        if self.is_empty() {
            return scenario;
        }
        scenario.clear_expectations();
        // Do not add a lease to a scenario whose locks have none.
        let lease = self.lease.filter(|_| KnownLocks::of_program().can_set(LEASE, &scenario));
        if let Some(lease) = lease {
            scenario.lock.set_lease(lease);
            // A waiter may need up to two leases to be granted the lock.
            let longer = lease.saturating_sub(DEFAULT_LEASE) * 2;
            scenario.settle += longer;
            scenario.progress_within += longer;
        }
        if let Some(hold) = self.hold {
            // A fault may be triggered by any of the first few critical sections, and waiters must
            // then wait for the longer sections of other clients.
            let longer = hold.saturating_sub(scenario.workload.hold.longest);
            scenario.workload.hold = hold.into();
            scenario.heal_at += longer * SECTIONS;
            scenario.settle += longer * TURNS;
            scenario.progress_within += longer * TURNS;
        }
        if let Some(round_trip) = self.round_trip {
            let delay = Delay::Constant(round_trip / 2);
            scenario.network.delay = delay;
            scenario.network.topology = None;
            scenario.network.links.iter_mut().for_each(|link| link.delay = delay);
        }
        if let Some(pause) = self.pause {
            scenario = with_pauses_of(pause, scenario);
        }
        if let Some(percent) = self.clock_rate {
            scenario.faults.retain(|fault| !matches!(fault.kind, FaultSpec::ClockRate(_)));
            let (all, error) = (Percent::ALL.ppm(), Percent::from_field(percent).ppm());
            let rate = |target: Target, ppm| {
                let percent = Percent::from_ppm(ppm).to_field();
                let lasting = FaultDuration::UntilHeal;
                FaultSpec::ClockRate(ClockRate { target: target.into(), percent, lasting })
            };
            scenario = scenario
                .fault(at(Duration::ZERO), rate(Target::Servers, all + error))
                .fault(at(Duration::ZERO), rate(Target::Clients, all.saturating_sub(error)));
        }
        scenario
    }
}

/// Scales a hold time by the ratio of `lease` to the default lease, and returns the increase in its
/// maximum.
fn stretch(hold: &mut Span, lease: Duration) -> Duration {
    let before = hold.longest;
    let [shortest, longest] = [hold.shortest, before].map(|time| {
        let millis = time.as_millis() * lease.as_millis() / DEFAULT_LEASE.as_millis();
        Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX))
    });
    *hold = (shortest..=longest).into();
    longest - before
}

/// Moves each event-triggered pause to the last client, and adds up to half a lease to that
/// client's think time. Otherwise the pause would hit a new session, which still has its whole
/// lease.
fn pause_in_an_old_session(scenario: &mut Scenario, lease: Duration) {
    let last = ClientId::at(scenario.clients - 1);
    let (think, hold) = (scenario.workload.think, scenario.workload.hold);
    for fault in &mut scenario.faults {
        if let (StrikeTime::Event { at, .. }, FaultSpec::Pause(_)) = (&mut fault.when, &fault.kind)
        {
            *at = Target::Client(last).into();
            scenario.client.entry(last).or_default().think =
                Some((think.shortest..=think.longest + lease / 2).into());
            scenario.heal_at += lease + hold.longest * TURNS;
        }
    }
}

/// Sets the duration of every pause, and delays the heal so that none is cut short.
fn with_pauses_of(pause: Duration, mut scenario: Scenario) -> Scenario {
    let mut longer = Duration::ZERO;
    for fault in &mut scenario.faults {
        if let FaultSpec::Pause(known) = &mut fault.kind {
            if let FaultDuration::For(before) = known.lasting {
                let more = pause.saturating_sub(before);
                longer = longer.max(more);
                // Keep the gap between recurring pauses unchanged.
                if let StrikeTime::Recurring { every, .. } = &mut fault.when {
                    *every += more;
                }
            }
            known.lasting = FaultDuration::For(pause);
        }
    }
    scenario.heal_at += longer;
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue;
    use crate::registry::Registry;
    use crate::scenario::KnownLocks;
    use locklab_contract::contract::Guarantee;
    use locklab_core::spec::Verdict;
    use locklab_sim::Recording;

    const SECOND: Duration = Duration::from_secs(1);

    /// Returns true if a holder's pause violates mutual exclusion in any of a few runs.
    fn two_owners(numbers: &Overrides) -> bool {
        let scenario = catalogue::find("gc-pause-past-lease").expect("it comes with Locklab");
        let scenario = numbers.put_into(scenario);
        let lock = Registry::builtin().build("ttl", &scenario).expect("it is built in");
        (1..=10).any(|seed| {
            let found = lock.run(&scenario, seed, Recording::Nothing).verdicts;
            matches!(found[&Guarantee::MutualExclusion], Verdict::Broken { .. })
        })
    }

    #[test]
    fn mutual_exclusion_holds_only_if_the_lease_outlasts_the_pause() {
        let of = |lease, pause| Overrides {
            lease: Some(SECOND * lease),
            pause: Some(SECOND * pause),
            ..Overrides::default()
        };
        assert!(two_owners(&Overrides::default()));
        assert!(two_owners(&of(10, 15)));
        assert!(!two_owners(&of(60, 15)));
        assert!(!two_owners(&of(10, 1)));
        assert!(two_owners(&of(60, 90)));
    }

    #[test]
    fn every_catalogue_scenario_stays_valid_with_overrides() {
        let numbers = Overrides {
            lease: Some(SECOND * 45),
            hold: Some(SECOND * 2),
            round_trip: Some(SECOND / 10),
            pause: Some(SECOND * 70),
            clock_rate: Some(5),
        };
        let mut refused = Vec::new();
        for scenario in catalogue::all() {
            assert_eq!(Overrides::default().put_into(scenario.clone()), scenario);
            let name = scenario.name.clone();
            let has_lease = KnownLocks::builtin().can_set("lease", &scenario);
            let changed = match numbers.put_into(scenario).checked(&KnownLocks::builtin()) {
                Ok(changed) => changed,
                Err(wrong) => {
                    refused.push(format!("{name}: {wrong}"));
                    continue;
                }
            };
            assert_eq!(changed.lock.lease(), has_lease.then_some(SECOND * 45), "{name}");
            assert_eq!(changed.network.delay, Delay::Constant(SECOND / 20));
        }
        assert_eq!(refused, [""; 0]);
    }
}
