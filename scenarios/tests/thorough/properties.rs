//! The properties of every plan: a lock keeps what it promises, and a fault changes nothing before
//! it strikes.
//!
//! The numbers of the plans are drawn by proptest with a fixed seed, so that the same ones are
//! tried each time; `PROPTEST_RNG_SEED=7 PROPTEST_CASES=1000 cargo test --release -p
//! locklab-scenarios --release --test thorough properties` tries others. What fails names the command that makes an
//! artifact of it; those that are kept are in `regressions/`, and no file of proptest is, because
//! its numbers make other plans once plans are drawn otherwise. `locklab search` tries many more.

use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::promise::promised;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::search::draw;
use locklab_sim::Recording;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use proptest::prelude::*;
use proptest::test_runner::TestRunner;

/// Numbers that `locklab search --first-seed` takes.
const NUMBERS: std::ops::RangeInclusive<u64> = 1..=1 << 62;

fn runner(cases: u32) -> TestRunner {
    let mut config = ProptestConfig { failure_persistence: None, ..ProptestConfig::default() };
    if std::env::var_os("PROPTEST_CASES").is_none() {
        config.cases = cases;
    }
    TestRunner::new(config)
}

#[test]
fn every_lock_keeps_its_promises_under_every_plan() {
    for entry in Registry::builtin().entries() {
        let keeps = |number: u64| {
            let scenario = draw(entry, number);
            let lock = entry.build(&scenario);
            let outcome = lock.run(&scenario, number, Recording::Nothing);
            for guarantee in promised(lock.as_ref(), &scenario) {
                if let Some(Verdict::Broken { at, reason, .. }) = outcome.verdicts.get(&guarantee) {
                    let name = entry.name();
                    return Err(TestCaseError::fail(format!(
                        "{name}: {guarantee} broke at {at}: {reason}\ncargo run --release -- \
                         search --protocol {name} --first-seed {number} --runs 1"
                    )));
                }
            }
            Ok(())
        };
        runner(24).run(&NUMBERS, keeps).unwrap_or_else(|error| panic!("{error}"));
    }
}

/// The trace before a moment, with the faults numbered as they are without this one.
fn before(trace: &[TraceEntry], moment: Time, without: Option<usize>) -> Vec<TraceEntry> {
    let renumbered = |fault: &mut usize| {
        if without.is_some_and(|gone| *fault > gone) {
            *fault -= 1;
        }
    };
    let mut early: Vec<TraceEntry> =
        trace.iter().take_while(|traced| traced.at < moment).cloned().collect();
    for traced in &mut early {
        match &mut traced.what {
            TraceEvent::FaultBegins { fault, .. } | TraceEvent::FaultEnds { fault } => {
                renumbered(fault);
            }
            _ => {}
        }
    }
    early
}

#[test]
fn a_fault_changes_nothing_before_it_strikes() {
    let mut compared = 0;
    for entry in Registry::builtin().entries() {
        let strategy = (NUMBERS, any::<prop::sample::Index>());
        let agrees = |(number, which): (u64, prop::sample::Index)| {
            let with = draw(entry, number);
            if with.faults.is_empty() {
                return Ok(());
            }
            let gone = which.index(with.faults.len());
            let mut without = with.clone();
            without.faults.remove(gone);
            let lock = entry.build(&with);
            let one = lock.run(&with, number, Recording::Everything);
            let other = lock.run(&without, number, Recording::Everything);
            let strikes = one.hits[gone].injected.unwrap_or(Time(one.end.0 + 1));
            let one = before(&one.trace, strikes, Some(gone));
            prop_assert_eq!(one, before(&other.trace, strikes, None));
            Ok(())
        };
        runner(6)
            .run(&strategy, agrees)
            .unwrap_or_else(|error| panic!("{}: {error}", entry.name()));
        compared += 1;
    }
    assert!(compared > 10);
}
