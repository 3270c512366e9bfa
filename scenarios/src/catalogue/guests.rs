//! Runs a built-in scenario on locks that it was not written for.
//!
//! The `protocols` of a catalogue file are the locks whose results it predicts. Any other lock that
//! has the necessary capabilities runs it as a *guest*. A guest must keep its promises, but the
//! scenario need not exercise them.

use super::{GENERAL, cluster, current_name, files, orders};
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::{KnownLocks, Scenario};
use locklab_contract::family::InvalidSetting;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

/// The maximum number of locks in a side-by-side comparison. With more locks, the scenarios in a
/// family's own directory get no guests, because that would multiply the number of runs.
pub const MAX_COMPARED: usize = 8;

/// Returns the catalogue for these locks, with guests. The fault tests, `compare` and the gate all
/// select their scenarios here. One in the directory of a family gets guests only if it lists one of
/// the locks, except that a user's cluster runs those of Raft. Up to [`MAX_COMPARED`] locks also run
/// with their durations in the other order.
pub fn catalogue_for(locks: &Registry) -> Vec<Scenario> {
    let is_relevant = |scenario: &Scenario| {
        is_general(scenario)
            || locks.entries().iter().any(|it| scenario.lists_lock(it.description()))
    };
    let clusters = locks.entries().iter().filter(|lock| cluster::is_own_cluster(lock));
    let clusters = Vec::from_iter(clusters.map(|lock| (lock, cluster::reports_leader(lock))));
    let mut all = Vec::new();
    for mut scenario in super::all() {
        let mut variants = BTreeMap::new();
        let is_for_clusters = cluster::contains(&scenario.name);
        let unadmitted = scenario.clone();
        if is_relevant(&scenario) {
            scenario = admit(scenario, locks);
        }
        for (lock, reports_leader) in clusters.iter().filter(|_| is_for_clusters) {
            let name = lock.description().name;
            let original = scenario.clone().only_for(name);
            if why_unfit(&original, lock).is_some() {
                continue;
            }
            scenario.protocols.insert(name.to_owned());
            let servers = if *reports_leader { 0 } else { lock.build(&original).servers() };
            for variant in cluster::variants(&unadmitted, servers) {
                scenario.protocols.remove(name);
                variants
                    .entry(variant.name.clone())
                    .or_insert(variant)
                    .protocols
                    .insert(name.to_owned());
            }
        }
        all.push(scenario);
        all.extend(variants.into_values());
    }
    if locks.entries().len() <= MAX_COMPARED {
        all.extend(orders::of_locks(locks.entries().iter().filter(|lock| is_simulated(lock))));
    }
    all
}

/// Returns why a user's lock does not run a scenario that is meant for locks of its kind.
pub(crate) fn why_skipped(scenario: &Scenario, lock: &RegisteredLock) -> Option<String> {
    let is_meant = match cluster::contains(&scenario.name) {
        true => cluster::is_own_cluster(lock),
        false => is_general(scenario) && lock.is_own(),
    };
    is_meant.then(|| missing_capability(scenario, lock))?
}

fn is_general(scenario: &Scenario) -> bool {
    GENERAL.iter().any(|(name, _)| *name == current_name(&scenario.name))
}

/// Adds each of these locks to a built-in scenario, unless it lacks a capability.
pub fn admit(mut scenario: Scenario, locks: &Registry) -> Scenario {
    let is_open = is_general(&scenario) || locks.entries().len() <= MAX_COMPARED;
    for lock in locks.entries().iter().filter(|lock| is_simulated(lock)) {
        if !is_open && !runs_by_role(&scenario, lock) {
            continue;
        }
        if !scenario.lists_lock(lock.description()) && missing_capability(&scenario, lock).is_none()
        {
            scenario = scenario.only_for(lock.description().name);
        }
    }
    scenario
}

fn is_simulated(lock: &RegisteredLock) -> bool {
    lock.product().is_some()
        || KnownLocks::of_program().get(lock.description().name).is_some()
        || lock.is_own()
}

/// Returns true if a lock runs a scenario's faults even if it lacks the scenario's cluster size or
/// settings.
fn runs_by_role(scenario: &Scenario, lock: &RegisteredLock) -> bool {
    cluster::contains(&scenario.name) && cluster::is_own_cluster(lock)
}

/// Returns why a lock could not run a scenario even if the scenario listed it.
pub fn missing_capability(scenario: &Scenario, lock: &RegisteredLock) -> Option<String> {
    let scenario = scenario.clone().only_for(lock.description().name);
    why_unfit(&scenario, lock).or_else(|| scenario.why_not_for(lock.build(&scenario).as_ref()))
}

/// Returns why a lock cannot be built as a scenario describes it.
fn why_unfit(scenario: &Scenario, lock: &RegisteredLock) -> Option<String> {
    let description = lock.description();
    if !runs_by_role(scenario, lock) {
        // A setting of the listed locks is part of what the scenario tests.
        let mut own = scenario.lock.keys_for_some().map(|(_, key)| key);
        let lacked = scenario.settings_lacked_by(description).into_iter().next();
        if let Some(key) = lacked.or_else(|| own.find(|key| !description.has(key))) {
            return Some(format!("it requires the lock setting `{key}`"));
        }
        if scenario.servers.is_some() && !description.chooses_servers {
            return Some("it requires a lock with a configurable number of servers".to_owned());
        }
    }
    let of_nodes = scenario.node_settings_for(description).into_iter();
    let all = of_nodes.map(|(_, own)| scenario.lock.with(&own)).chain([scenario.lock.clone()]);
    for settings in all {
        if let Err(InvalidSetting { key, reason: why }) =
            description.check(&settings.of(description), scenario.servers)
        {
            return Some(format!("the lock rejects its settings: `{key}` {why}"));
        }
    }
    None
}

/// Returns true if this built-in scenario was written for other locks.
pub(crate) fn is_guest(lock: &str, scenario: &str) -> bool {
    #[derive(Deserialize, Default)]
    #[serde(default)]
    struct Listed {
        protocols: Vec<String>,
    }
    static FILES: LazyLock<BTreeMap<&str, (&str, OnceLock<Listed>)>> = LazyLock::new(|| {
        files().into_iter().map(|file| (file.name, (file.text, OnceLock::new()))).collect()
    });
    let name = scenario.strip_suffix(crate::scenario::OVERRIDES_SUFFIX).unwrap_or(scenario);
    FILES.get(current_name(cluster::original_name(name))).is_some_and(|(text, listed)| {
        let Listed { protocols } = listed.get_or_init(|| toml::from_str(text).unwrap_or_default());
        !protocols.is_empty() && !protocols.iter().any(|listed| listed == lock)
    })
}
