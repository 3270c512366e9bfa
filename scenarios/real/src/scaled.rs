//! Scales a scenario to a shorter lease, with all other durations in proportion.

use super::RealError;
use locklab_contract::text::parse_duration;
use locklab_contract::time::nanos;
use locklab_scenarios::any_lock::hosted::unsupported_setting;
use locklab_scenarios::scenario::{DEFAULT_LEASE, LockSettings, Scenario};
use std::time::Duration;
use toml::Value;

/// The keys of a scenario that hold words, or are about other locks.
const NOT_TIMES: [&str; 7] =
    ["name", "about", "source", "lock", "expect", "sometimes", "protocols"];

/// The scenario at the pace of a lock with this lease: a pause of one lease and a half stays that. Where the
/// scenario has a longer lease than usual, so has the lock. What it says of certain locks is left out, for it
/// meets another one.
///
/// # Errors
///
/// If no time of the scenario can be as short or as long as that would be.
pub fn scaled(scenario: &Scenario, lease: Duration) -> Result<Scenario, RealError> {
    if let Some(how) = unsupported_setting(scenario) {
        return Err(RealError::Scenario { name: scenario.name.clone(), how });
    }
    let before = scenario.lock.lease_or_default();
    let (to, from) = (nanos(lease), nanos(before.min(DEFAULT_LEASE)));
    let lease = lease.mul_f64(before.max(DEFAULT_LEASE).div_duration_f64(DEFAULT_LEASE));
    let mut leased = Scenario { lock: LockSettings::default(), ..scenario.clone() };
    leased.lock.set_lease(lease);
    let mut table: toml::Table =
        toml::from_str(&leased.to_toml()).expect("a scenario has a form in TOML");
    for (key, value) in &mut table {
        if !NOT_TIMES.contains(&key.as_str()) {
            scale(value, to, from);
        }
    }
    for key in ["servers", "expect", "sometimes", "protocols"] {
        table.remove(key);
    }
    let text = toml::to_string(&table).expect("it was one before");
    Scenario::from_toml(&scenario.name, &text).map_err(|error| {
        let how = format!("cannot be played with a lease of {lease:?}: {}", error.message());
        RealError::Scenario { name: scenario.name.clone(), how }
    })
}

/// Scales every duration in a value, with or without a sign.
fn scale(value: &mut Value, to: u64, from: u64) {
    match value {
        Value::String(text) => {
            let (sign, rest) = match text.split_at_checked(1) {
                Some((sign @ ("+" | "-"), rest)) => (sign, rest),
                _ => ("", text.as_str()),
            };
            if let Ok(time) = parse_duration(rest) {
                let scaled = u128::from(nanos(time)) * u128::from(to) / u128::from(from.max(1));
                let scaled = Duration::from_nanos(u64::try_from(scaled).unwrap_or(u64::MAX));
                *text = format!("{sign}{}", humantime::format_duration(scaled));
            }
        }
        Value::Array(all) => all.iter_mut().for_each(|one| scale(one, to, from)),
        Value::Table(table) => table.iter_mut().for_each(|(_, one)| scale(one, to, from)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_scenarios::catalogue;

    /// Returns the scenarios that real servers can be in; all others are refused.
    fn playable() -> impl Iterator<Item = Scenario> {
        let is_playable = |one: &Scenario| {
            one.key_of_simulated_servers().is_none() && one.locks_of_nodes().next().is_none()
        };
        let (playable, others): (Vec<Scenario>, Vec<Scenario>) =
            catalogue::all().into_iter().partition(is_playable);
        assert!(
            playable.len() > 100 && others.iter().all(|one| scaled(one, DEFAULT_LEASE).is_err())
        );
        playable.into_iter()
    }

    #[test]
    fn at_its_own_pace_a_scenario_stays_what_it_is() {
        for scenario in playable() {
            let lease = scenario.lock.lease().unwrap_or(DEFAULT_LEASE).min(DEFAULT_LEASE);
            let same = scaled(&scenario, lease).expect("it stays as it is");
            assert_eq!(same.plan(), scenario.plan(), "{}", scenario.name);
        }
    }

    #[test]
    fn every_scenario_can_be_played_ten_times_as_fast() {
        for scenario in playable() {
            let lease = scenario.lock.lease().unwrap_or(DEFAULT_LEASE);
            let fast = scaled(&scenario, lease.min(DEFAULT_LEASE) / 10).expect("it can be");
            assert_eq!(fast.heal_at, scenario.heal_at / 10, "{}", scenario.name);
            assert_eq!(fast.lock.lease(), Some(lease / 10));
            for (one, other) in fast.faults.iter().zip(&scenario.faults) {
                assert_eq!(one.when.delay(), other.when.delay() / 10, "{}", scenario.name);
            }
        }
    }
}
