//! The proptest strategy: its restrictions, and how it shrinks.

use locklab_contract::contract::Guarantee;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::plans;
use locklab_scenarios::single_run::run;
use locklab_sim::fault::FaultDuration;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngSeed, TestCaseError, TestError, TestRunner};
use std::cell::OnceCell;
use std::time::Duration;

fn runner(seed: u64) -> TestRunner {
    let rng_seed = RngSeed::Fixed(seed);
    TestRunner::new(Config { rng_seed, failure_persistence: None, ..Config::default() })
}

#[test]
fn ten_faults_shrink_to_those_that_matter() {
    let locks = Registry::builtin();
    let lock = locks.entry("ttl").unwrap();
    let has_two_holders = |scenario: &Scenario, seed| {
        run(lock.build(scenario).as_ref(), scenario, seed).is_broken(Guarantee::MutualExclusion)
    };
    // Some settings of this lock are unsafe without any fault.
    let violates = |scenario: &Scenario, seed| {
        has_two_holders(scenario, seed) && !has_two_holders(&scenario.without_faults(), seed)
    };
    let mut sizes = Vec::new();
    for seed in 1..=3 {
        let first = OnceCell::new();
        let strategy = (plans(lock).faults(10..=10).clients(4..=5), 0..100_u64);
        let result = runner(seed).run(&strategy, |(scenario, seed)| {
            if violates(&scenario, seed) {
                first.get_or_init(|| scenario);
                return Err(TestCaseError::fail("two holders"));
            }
            Ok(())
        });
        let Err(TestError::Fail(_, (small, seed))) = result else { panic!("{result:?}") };
        let first = first.get().unwrap();
        assert!(violates(&small, seed));
        assert_eq!(first.faults.len(), 10);
        for index in 0..small.faults.len() {
            let mut fewer = small.clone();
            fewer.faults.remove(index);
            assert!(!violates(&fewer, seed), "fault {index} is not needed:\n{}", small.to_toml());
        }
        sizes.push(small.faults.len());
        assert!(
            small.clients <= first.clients && small.heal_at <= first.heal_at,
            "{}",
            small.to_toml()
        );
    }
    // A fault can also matter because it shifts the timing of the others.
    sizes.sort_unstable();
    assert!(matches!(sizes[..], [1..=2, 1..=2, 1..=3]), "{sizes:?}");
}

#[test]
fn faults_and_runs_shrink_in_length() {
    let locks = Registry::builtin();
    let strategy = plans(locks.entry("ttl").unwrap()).fault_kinds(["pause"]).faults(3..=3);
    let has_long_pause = |scenario: &Scenario| {
        let is_long = |lasting| lasting >= FaultDuration::For(Duration::from_millis(200));
        scenario.faults.iter().any(|fault| is_long(fault.kind.lasting()))
    };
    let result = runner(1).run(&strategy, |scenario| match has_long_pause(&scenario) {
        true => Err(TestCaseError::fail("a long pause")),
        false => Ok(()),
    });
    let Err(TestError::Fail(_, small)) = result else { panic!("{result:?}") };
    assert_eq!((small.faults.len(), small.clients), (1, 1));
    assert!(small.faults[0].kind.lasting() < FaultDuration::For(Duration::from_millis(270)));
    // Generated scenarios heal after at least 5 s, and the pause must still fit.
    assert!(small.heal_at <= Duration::from_secs(3), "{}", small.to_toml());
}

#[test]
fn generated_scenarios_meet_the_restrictions() {
    let (locks, limit) = (Registry::builtin(), Duration::from_millis(500));
    let strategy = plans(locks.entry("redlock").unwrap())
        .fault_kinds(["pause", "crash"])
        .faults(2..=3)
        .clients(2..=2)
        .max_fault_duration(limit);
    let mut runner = runner(1);
    for _ in 0..30 {
        let scenario = strategy.new_tree(&mut runner).unwrap().current();
        assert!(scenario.clients == 2 && (2..=3).contains(&scenario.faults.len()));
        for fault in &scenario.faults {
            assert!(["pause", "crash"].contains(&fault.kind.name()));
            assert!(matches!(fault.kind.lasting(), FaultDuration::For(time) if time <= limit));
        }
    }
}

#[test]
fn restrictions_that_no_scenario_meets_are_an_error() {
    let locks = Registry::builtin();
    let strategy = plans(locks.entry("ttl").unwrap()).fault_kinds(["cancel"]).faults(1..=1);
    let error = strategy.new_tree(&mut runner(1)).unwrap_err();
    assert!(error.message().contains("no scenario for `ttl`"), "{error}");
}

#[test]
#[should_panic(expected = "did you mean `pause`?")]
fn a_misspelled_fault_kind_gets_a_suggestion() {
    let _ = plans(Registry::builtin().entry("ttl").unwrap()).fault_kinds(["puase"]);
}
