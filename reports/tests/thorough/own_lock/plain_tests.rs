//! A single run is validated, configured and judged like a fault test.

use super::quirky_lease::{Lease, PANICS, Quirky, SOUND};
use locklab::prelude::*;
use locklab_contract::contract::Trigger;
use locklab_scenarios::scenario::after;

const LONG: Duration = Duration::from_secs(20);
const LOCK: Lease = Lease { lease: Duration::from_secs(10), quirk: SOUND };

fn paused(lasting: Duration) -> Scenario {
    Scenario::new("paused").fault(after(Trigger::Checked), pause(Target::Holder, lasting))
}

#[test]
fn the_lease_of_a_scenario_applies_and_the_run_has_its_history() {
    let scenario = paused(LONG / 4).set("lease", "2s");
    let run = scenario.run::<Quirky<SOUND>>(1);
    run.assert_promises();
    let grants = run.grants();
    assert_eq!((grants[1].at - grants[0].at).as_secs_f64().round(), 2.0);
    assert_eq!([grants[0].token, grants[1].token], [Some(Token(1)), Some(Token(2))]);
    assert!(run.trace.len() > grants.len());
    assert_eq!(locklab::run(&Lease { lease: LONG / 10, ..LOCK }, &scenario, 1).grants(), grants);
    assert!(
        locklab::run(&locklab::locks::ttl::Ttl::default(), &scenario, 1)
            .is_broken(Guarantee::MutualExclusion)
    );
}

#[test]
#[should_panic(expected = "the lock has a lease of 10s, and not of 2s")]
fn a_lease_that_cannot_be_applied_is_an_error() {
    locklab::run(&LOCK, &paused(LONG).set("lease", "2s"), 1);
}

#[test]
#[should_panic(expected = "the lock has a lease of 10s, and not of 12s")]
fn a_slightly_shorter_lease_is_an_error_too() {
    locklab::run(&LOCK, &paused(LONG).set("lease", "12s"), 1);
}

#[test]
#[should_panic(expected = "did you mean `lease`")]
fn an_unknown_setting_is_an_error() {
    paused(LONG).set("leas", "2s").run::<Quirky<SOUND>>(1);
}

#[test]
#[should_panic(expected = "`server 9` does not exist")]
fn a_fault_on_a_missing_server_is_an_error() {
    locklab::run(
        &LOCK,
        &Scenario::new("missing").fault(granted(), isolate(Target::Server(ServerId(9)), LONG)),
        1,
    );
}

#[test]
#[should_panic(expected = "fault 1 (pause) was never injected")]
fn a_fault_that_never_fires_fails() {
    let scenario = Scenario::new("never").fault(after(Trigger::Voted), pause(Target::Holder, LONG));
    locklab::run(&LOCK, &scenario, 1).assert_promises();
}

#[test]
#[should_panic(expected = "no-lost-update was expected to be held but was violated")]
fn a_violated_requirement_fails() {
    let scenario = paused(LONG).fencing(Fencing::None);
    locklab::run(&LOCK, &scenario.require(Guarantee::NoLostUpdate), 1).assert_promises();
}

#[test]
#[should_panic(expected = "agreement was violated at 20.618 s: a panic in s1")]
fn a_panic_fails() {
    Scenario::new("restart")
        .fault(granted(), crash(Target::Servers, LONG))
        .run::<Quirky<PANICS>>(1)
        .assert_promises();
}

#[test]
fn the_readme_shows_the_test_of_the_example() {
    let test = include_str!("../../../examples/raft-rs-lock/tests/failover.rs");
    assert!(include_str!("../../../../README.md").contains(test));
}

#[test]
fn a_lock_on_monotonic_clocks_need_not_notice_a_jump() {
    let text =
        "name = 'jump'\n[[fault]]\nwhen = '2s'\nclock-jump = { target = 'servers', by = '1h' }";
    let scenario = Scenario::from_toml("jump.toml", text).unwrap();
    let run = scenario.run::<Quirky<SOUND>>(1);
    assert_eq!(run.hits[0].count, 0);
    let expectations = locklab_scenarios::judge::Expectations::of(&LOCK, &scenario);
    assert!(expectations.guarantees.values().all(|it| it.expected.is_none()));
    run.assert_promises();
}
