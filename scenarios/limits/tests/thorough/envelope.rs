//! The amounts of a fault that count as tolerated in an envelope.

use locklab_contract::contract::Guarantee;
use locklab_limits::envelope::{
    GuaranteeCount, Measure, Probe, ProbeVerdict, PromiseExtent, ScalableFault, ToleranceSearch,
    border, promised,
};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Overrides;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

const EXCLUSION: Measure = Measure::Guarantee(Guarantee::MutualExclusion);
const AVAILABILITY: Measure = Measure::Availability(900);

fn probe(protocol: &str, amount: u64) -> Probe {
    let builtin = Registry::builtin();
    let entry = builtin.entry(protocol).expect("it is built in");
    let scenario = ScalableFault::Pause.scenario(amount);
    Probe::of(entry, &scenario, 1..9, &AtomicBool::new(false)).expect("nobody stopped it")
}

/// Clients that wait for each other never hold a lock at once.
#[test]
fn a_lock_that_deadlocks_is_not_safe_for_that() {
    let of = |protocol: &str, measure| {
        let find = ToleranceSearch { measure, most: 2_000, step: 2_000, promised: None };
        border(find, &mut |amount| Some(probe(protocol, amount))).expect("nobody stopped it")
    };
    let bare = of("two-phase-bare", EXCLUSION);
    assert_eq!((bare.tolerates, bare.breaks_at, bare.stuck), (None, None, true), "{bare:?}");
    // Availability says the same.
    assert_eq!(of("two-phase-bare", AVAILABILITY).tolerates, None);
    let fine = of("two-phase-wait-die", EXCLUSION);
    assert_eq!((fine.tolerates, fine.stuck), (Some(2_000), false), "{fine:?}");
}

#[test]
fn a_lock_is_not_available_where_a_client_waits_for_ever() {
    let progress = GuaranteeCount { held: 19, broken: 1, unknown: 0, first_broken: Some(7) };
    let guarantees = BTreeMap::from([(Guarantee::Progress, progress)]);
    let probe = Probe { runs: 20, guarantees, served: 95, waited: 100, felt: 20 };
    assert_eq!(probe.verdict(AVAILABILITY), ProbeVerdict::Breaks(Some(7)));
    let served = Probe { guarantees: BTreeMap::new(), ..probe };
    assert_eq!(served.verdict(AVAILABILITY), ProbeVerdict::Holds);
}

/// Somebody who waits for ever where nothing goes wrong would make every amount prove nothing.
#[test]
fn without_a_fault_every_lock_serves_everybody() {
    let builtin = Registry::builtin();
    let stop = AtomicBool::new(false);
    let mut stuck = Vec::new();
    for over in [ScalableFault::Pause, ScalableFault::Partition] {
        for entry in builtin.entries() {
            let probe =
                Probe::of(entry, &over.scenario(0), 1..21, &stop).expect("nobody stopped it");
            if probe
                .guarantees
                .get(&Guarantee::Progress)
                .is_some_and(|progress| progress.broken > 0)
            {
                stuck.push((over.name(), entry.name().to_owned()));
            }
        }
    }
    // It promises no progress where clients take two locks.
    stuck.retain(|(_, lock)| lock != "two-phase-bare");
    assert_eq!(stuck, []);
}

#[test]
fn a_promise_ends_where_its_assumptions_end() {
    let builtin = Registry::builtin();
    let of = |lock: &str, over, guarantee| {
        promised(builtin.entry(lock).expect("it is there"), over, guarantee, &Overrides::default())
    };
    // A lease of 10 s, of which a fifth is margin for clocks.
    let pause = of("ttl", ScalableFault::Pause, Guarantee::MutualExclusion);
    let PromiseExtent::UpTo(pause) = pause else { panic!("{pause:?}") };
    assert!((1_000..3_000).contains(&pause), "{pause}");
    // With a fence over reads and writes a pause loses nothing, however long.
    assert_eq!(
        of("ttl", ScalableFault::Pause, Guarantee::NoLostUpdate),
        PromiseExtent::UpTo(ScalableFault::Pause.most())
    );
    let naive = of("ttl-naive", ScalableFault::Pause, Guarantee::TokenOrder);
    assert_eq!(naive, PromiseExtent::Not(None));
}
