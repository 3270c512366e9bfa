//! The trade-off in choosing a lease duration.
//!
//! A longer lease tolerates longer holder pauses, but makes other clients wait longer after the
//! holder crashes. This module measures both.

use super::{FaultBorder, Measure, Probe, ScalableFault, ToleranceSearch, border};
use crate::any_lock::AnyLock;
use crate::registry::RegisteredLock;
use crate::scenario::{OwnNumbers, Scenario};
use locklab_protocols::contract::{Event, Guarantee, HostEvent, LockEvent, Observation, Trigger};
use locklab_protocols::id::NodeId;
use locklab_sim::fault::{Crash, DiskLoss, FaultDuration, FaultSpec, StrikeTime, Target, Targets};
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, runs_are_stopped};
use rayon::prelude::*;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The two sides of a border are brought as close as a part of the lease.
const PARTS: u32 = 100;

/// The longest lease that can be asked about: four of them are ten minutes.
const LONGEST: Duration = Duration::from_secs(150);

/// The benefit of a lease, and its cost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaseTradeOff {
    /// The lease.
    pub lease: Duration,
    /// For how many milliseconds an owner may stand still before another one works beside it.
    pub pause: FaultBorder,
    /// The time that the death of an owner costs the next one.
    pub wait: LeaseCost,
}

/// The time from the death of an owner to the next grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LeaseCost {
    /// No owner died in any run.
    NotTested,
    /// At worst so long.
    AtWorst(Duration),
    /// In some run nobody got the lock any more.
    InVain,
}

impl LeaseTradeOff {
    /// The longest lease that can be asked about.
    pub const LONGEST: Duration = LONGEST;

    /// Plays pauses and a death on these seeds, with this lease and otherwise somebody's own numbers; `None` if `stop` was
    /// set meanwhile.
    pub fn of(
        entry: &RegisteredLock,
        lease: Duration,
        numbers: &OwnNumbers,
        seeds: Range<u64>,
        stop: &AtomicBool,
    ) -> Option<Self> {
        let numbers = OwnNumbers { lease: Some(lease), pause: None, ..numbers.clone() };
        let fault = ScalableFault::Pause;
        let mut probe = |amount| {
            let scenario = numbers.put_into_worst_case(fault.scenario(amount));
            Probe::of(entry, &scenario, seeds.clone(), stop)
        };
        let step = u64::try_from((lease / PARTS).as_millis()).unwrap_or(u64::MAX).max(1);
        let measure = Measure::Guarantee(Guarantee::MutualExclusion);
        let find =
            ToleranceSearch { measure, most: fault.most_with(Some(lease)), step, promised: None };
        let pause = border(find, &mut probe)?;
        let scenario = numbers.put_into(owner_dies());
        let lock = entry.build(&scenario);
        let waits: Vec<LeaseCost> = seeds
            .into_par_iter()
            .map(|seed| wait_for_dead(lock.as_ref(), &scenario, seed))
            .collect();
        if stop.load(Ordering::Relaxed) || runs_are_stopped() {
            return None;
        }
        let wait = waits.into_iter().max().unwrap_or(LeaseCost::NotTested);
        Some(Self { lease, pause, wait })
    }
}

/// Plays one run, and hears in it when an owner dies and when the next one is granted the lock.
fn wait_for_dead(lock: &dyn AnyLock, scenario: &Scenario, seed: u64) -> LeaseCost {
    let (mut died, mut next) = (None, None);
    let mut hear = |traced: TraceEntry| {
        if let TraceEvent::Seen(Observation { node: NodeId::Client(_), event, .. }) = &traced.what {
            match event {
                Event::Host(HostEvent::Crashed) => died = Some(traced.at),
                Event::Lock(LockEvent::Granted { .. }) if died.is_some() => next = Some(traced.at),
                _ => {}
            }
        }
        if next.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    lock.run(scenario, seed, Recording::Told(&mut hear));
    match (died, next) {
        (None, _) => LeaseCost::NotTested,
        (Some(died), Some(next)) => LeaseCost::AtWorst(next.since(died)),
        (Some(_), None) => LeaseCost::InVain,
    }
}

/// Two clients, of which one dies for good while it has the lock: the other one waits for nobody else.
fn owner_dies() -> Scenario {
    let when = StrikeTime::Event {
        event: Trigger::Granted,
        nth: 2,
        at: Targets::default(),
        after: Duration::ZERO,
    };
    let death = Crash {
        target: Target::Subject.into(),
        lasting: FaultDuration::ForEver,
        disk: DiskLoss::Kept,
        flush: false,
    };
    Scenario::new("owner-dies")
        .clients(2)
        .heal_at(Duration::from_secs(20))
        .progress_within(Duration::from_secs(60))
        .settle(Duration::from_secs(90))
        .fault(when, FaultSpec::Crash(death))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::Registry;

    #[test]
    fn a_longer_lease_bears_longer_pauses_and_makes_others_wait_longer() {
        let of = |name: &str, seconds| {
            let shelf = Registry::shelf();
            let entry = shelf.entry(name).expect("it is on the shelf");
            let numbers =
                OwnNumbers { hold: Some(Duration::from_millis(500)), ..OwnNumbers::default() };
            let lease = Duration::from_secs(seconds);
            LeaseTradeOff::of(entry, lease, &numbers, 1..9, &AtomicBool::new(false))
                .expect("nobody stopped it")
        };
        for seconds in [4, 40] {
            let LeaseTradeOff { pause, wait, .. } = of("ttl", seconds);
            let lease = Duration::from_secs(seconds);
            let LeaseCost::AtWorst(wait) = wait else { panic!("a lease ends: {wait:?}") };
            let held = Duration::from_millis(pause.tolerates.expect("short pauses do no harm"));
            // The lease less the work before the pause, and what is left of the lease when an owner dies.
            assert!(held > lease - Duration::from_secs(1) && held <= lease, "{held:?}");
            assert!(wait > lease - Duration::from_secs(1), "{wait:?}");
            assert!(wait < lease + Duration::from_secs(1), "{wait:?}");
        }
    }
}
