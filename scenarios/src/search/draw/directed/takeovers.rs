//! Scenarios in which a fault hits a cluster just as it expires the lease of a dead holder.
//!
//! No client repeats that work if it is lost, so a server that tries it only once keeps the lock
//! forever. It takes a few round trips, which independent faults rarely hit. A first run without
//! the fault therefore finds its time.

use super::super::{Draw, fallback, millis};
use super::assumptions::with_progress_bound;
use crate::registry::RegisteredLock;
use crate::scenario::{Scenario, after, at, crash, granted, isolate, pause};
use locklab_contract::contract::Trigger;
use locklab_contract::time::Time;
use locklab_sim::Recording;
use locklab_sim::fault::{FaultDuration, Target};
use locklab_sim::rng::SimRng;

/// Returns the takeover scenario for a run whose seed is `number`, or `None` if no lease expires.
pub(in crate::search) fn draw_takeover(entry: &RegisteredLock, number: u64) -> Option<Scenario> {
    let mut draw = Draw { rng: SimRng::new(number, &("takeover", entry.name())) };
    let mut death = crash(Target::Subject, millis(1));
    *death.lasting_mut() = FaultDuration::ForEver;
    let scenario = fallback(entry, number).fault(granted(), death);
    let lock = entry.build(&scenario);

    let probe = scenario.clone().fault(after(Trigger::Expired), pause(Target::Subject, millis(1)));
    let probe = Scenario { settle: millis(1), progress_within: millis(1), ..probe };
    let outcome = probe.is_for(&*lock).then(|| lock.run(&probe, number, Recording::Nothing))?;
    let expiry = outcome.hits.last()?.injected?.since(Time::ZERO);

    // Short outages lose messages without causing an election.
    let lengths = [10, 30, 100, 1_000, 5_000].map(millis);
    let start = expiry.saturating_sub(draw.one_of(&lengths[..4]));
    let length = expiry - start + draw.one_of(&lengths);
    let outage = match draw.rng.below(4) {
        0 => crash(Target::Leader, length),
        1 => crash(Target::Followers, length),
        _ => isolate(Target::Leader, length),
    };
    let scenario = scenario.fault(at(start), outage).heal_at(start + length + millis(1));
    Some(with_progress_bound(scenario, &*lock))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::promise::finite_work::promised;
    use locklab_contract::contract::Guarantee;

    #[test]
    fn the_outage_starts_shortly_before_the_expiry_and_progress_is_required() {
        let registry = crate::registry::Registry::builtin();
        let entry = registry.entries().iter().find(|entry| entry.name() == "raft").unwrap();
        for number in 1..=8 {
            let mut scenario = draw_takeover(entry, number).unwrap();
            let lock = entry.build(&scenario);
            assert!(promised(&*lock, &scenario).contains(&Guarantee::Progress), "{number}");

            let start = scenario.faults[1].when.moment().unwrap();
            scenario.faults[1].when = after(Trigger::Expired);
            scenario.heal_at = start + millis(5_000);
            let outcome = lock.run(&scenario, number, Recording::Nothing);
            let lead = outcome.hits[1].injected.unwrap().since(Time::ZERO + start);
            assert!((millis(10)..=millis(1_000)).contains(&lead), "{number}: {lead:?}");
        }
    }
}
