//! Mutates a corpus scenario.

use super::Draw;
use super::faults::FaultDraw;
use crate::promise;
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use locklab_contract::contract::Promise;
use locklab_sim::network::Network;
use locklab_sim::rng::SimRng;

/// Derives the scenario with this number from `parent`, by up to three small changes. A change
/// removes, adds or moves a fault, copies a fault from `other`, or replaces the network, the
/// workload or the settings.
///
/// If `parent` satisfies the assumptions of a promise, the result usually does too.
pub fn mutate(
    entry: &RegisteredLock,
    parent: &Scenario,
    other: &Scenario,
    number: u64,
) -> Scenario {
    let mut draw = Draw { rng: SimRng::new(number, &("mutate", entry.name())) };
    let named = Scenario { name: format!("mutated-{number}"), ..parent.clone() };
    let lock = entry.build(&named);
    let promises = lock.promises();
    let kept: Vec<&Promise> =
        promises.iter().filter(|promise| promise::inside(promise, &named).is_ok()).collect();
    let aim = (!kept.is_empty() && !draw.rng.percent(12)).then(|| draw.one_of(&kept));
    let mut scenario = named;
    let known = KnownLocks::of(vec![entry.description().clone()]);
    for _ in 0..draw.rng.between(1, 3) {
        let changed = draw.changed(entry, &scenario, other);
        let Ok(changed) = changed.checked(&known) else { continue };
        // Promises depend on the settings, so the changed lock may have different assumptions.
        let lock = entry.build(&changed);
        let keeps = aim.is_none_or(|aim| {
            let promises = lock.promises();
            let mut of_it = promises.iter().filter(|one| one.guarantee == aim.guarantee);
            of_it.any(|promise| promise::inside(promise, &changed).is_ok())
        });
        if changed.is_for(lock.as_ref()) && keeps {
            scenario = changed;
        }
    }
    scenario
}

impl Draw {
    /// Returns the scenario with one random change.
    fn changed(
        &mut self,
        entry: &RegisteredLock,
        scenario: &Scenario,
        other: &Scenario,
    ) -> Scenario {
        let mut changed = scenario.clone();
        let lease = changed.lock.lease_or_default();
        let faults = changed.faults.len();
        match self.rng.below(10) {
            0 | 1 if faults > 1 => drop(changed.faults.remove(self.position(faults))),
            2 | 3 if faults > 0 => {
                let position = self.position(faults);
                let kind = changed.faults[position].kind.clone();
                if let Some(drawn) = self.fault(entry, scenario) {
                    changed.faults[position].when = drawn.when;
                    changed.faults[position].kind = kind;
                }
            }
            4 if !other.faults.is_empty() => {
                let position = self.position(other.faults.len());
                changed.faults.push(other.faults[position].clone());
            }
            5 => {
                changed.network = Network { transport: changed.network.transport, ..self.network() }
            }
            6 => changed.workload = self.workload(lease),
            7 => {
                let lock = self.lock(entry.description(), lease);
                changed.lock = lock;
            }
            _ => changed.faults.extend(self.fault(entry, scenario)),
        }
        changed
    }

    fn fault(
        &mut self,
        entry: &RegisteredLock,
        scenario: &Scenario,
    ) -> Option<locklab_sim::fault::Fault> {
        const MAX_KINDS: u32 = 70;
        let lock = entry.build(scenario);
        let mut faults = FaultDraw::new(&mut self.rng, scenario, lock.as_ref(), MAX_KINDS);
        faults.draw(&scenario.faults)
    }
}
