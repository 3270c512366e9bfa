//! The default promises of a lock class, checked against the catalogue.

use locklab_contract::contract::{Assumption, Guarantee};
use locklab_driver::declaration::Declaration;
use locklab_scenarios::{catalogue, promise};
use std::time::Duration;

/// Whether a guarantee is promised in a scenario, or the assumption that the scenario violates.
fn promised(lock: Declaration, guarantee: Guarantee, scenario: &str) -> Result<(), String> {
    let promises = lock.default_promises(Duration::from_secs(10));
    let promise = promises.iter().find(|it| it.guarantee == guarantee).ok_or("no promise")?;
    promise::inside(promise, &catalogue::find(scenario).unwrap()).map_err(|it| it.to_string())
}

#[test]
fn only_a_lease_assumes_short_pauses() {
    for (leases, renews) in [(true, false), (true, true), (false, false)] {
        let lock = Declaration { leases, renews, ..Declaration::default() };
        let exclusion = |scenario| promised(lock, Guarantee::MutualExclusion, scenario);
        assert_eq!(exclusion("calm"), Ok(()));
        assert_eq!(exclusion("holder-crash"), Ok(()));
        let paused = exclusion("gc-pause-past-lease").err().unwrap_or_default();
        assert_eq!(paused.contains("no client pauses"), leases, "{paused}");
    }
}

#[test]
fn an_undisturbed_holder_may_use_three_quarters_of_a_fixed_lease() {
    let lock = Declaration { leases: true, ..Declaration::default() };
    let promises = lock.default_promises(Duration::from_secs(10));
    let holds = promises.iter().flat_map(|it| &it.assumes).filter_map(|it| match it {
        Assumption::HoldAtMost(hold) => Some(*hold),
        _ => None,
    });
    assert_eq!(holds.max(), Some(Duration::from_millis(7500)));
}

#[test]
fn an_unfair_lock_may_starve_a_client() {
    let unfair = promised(Declaration::default(), Guarantee::Progress, "calm");
    assert!(unfair.unwrap_err().contains("only one client uses the lock"));
}

#[test]
fn tokens_protect_the_data_during_a_long_pause() {
    let lock = Declaration { leases: true, tokens: true, ..Declaration::default() };
    assert_eq!(promised(lock, Guarantee::NoLostUpdate, "gc-pause-past-lease"), Ok(()));
}
