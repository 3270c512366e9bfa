//! The same from plain Rust: one run to assert on, and plans that proptest draws.

use locklab::prelude::*;
use locklab::proptest::proptest;
use locklab::proptest::test_runner::{Config, RngSeed};
use locklab::scenarios::scenario::Scenario;
use locklab::sim::fault::{FaultDuration, Pause, StrikeTime, Target};
use row_lock::RowLock;

#[test]
fn a_short_pause_breaks_nothing() {
    let pause = Pause {
        target: Target::Holder.into(),
        lasting: FaultDuration::For(Duration::from_millis(300)),
    };
    let scenario =
        Scenario::new("short-pause").fault(StrikeTime::At(Duration::from_secs(5)), pause.into());
    for seed in 0..20 {
        locklab::run(&RowLock::default(), &scenario, seed).assert_promises();
    }
}

#[test]
fn no_plan_that_is_drawn_breaks_a_promise() {
    let locks = locklab::locks![RowLock];
    let lock = locks.entry("row-lock").expect("it is there");
    // The same plans each time: a test that fails says something of the last change. `search` looks at new ones.
    let config = Config { cases: 100, rng_seed: RngSeed::Fixed(1), ..Config::default() };
    proptest!(config, |(scenario in locklab::plans(lock), seed: u64)| {
        locklab::run(lock.build(&scenario).as_ref(), &scenario, seed).assert_promises();
    });
}
