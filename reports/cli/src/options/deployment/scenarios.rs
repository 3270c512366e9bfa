//! Moves scenarios into the deployment of a registry.

use crate::error::CliError;
use crate::options::named;
use crate::options::overrides::{fits_locks, no_lease, unfit};
use crate::output;
use locklab_limits::advice::find_failure_mode;
use locklab_limits::deployment::{describe, options};
use locklab_limits::limits::Trial;
use locklab_scenarios::questions::{self, COST, Case, Setup};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{LEASE, OVERRIDES_SUFFIX, Overrides, Scenario};
use locklab_sim::fault::FaultSpec;

/// Moves the scenarios that the user named, and checks that each option has an effect.
pub(crate) fn put_into(
    scenarios: Vec<Scenario>,
    registry: &Registry,
    calls: &mut ReplayCommands,
) -> Result<Vec<Scenario>, CliError> {
    check_effect(&scenarios, registry)?;
    calls.with_options(&options(registry.deployment()));
    scenarios.into_iter().map(|scenario| apply(scenario, registry, calls)).collect()
}

/// Moves the scenario of a replayed run, and only warns of an option that has no effect on it.
pub(crate) fn put_into_replay(
    scenario: Scenario,
    registry: &Registry,
    calls: &mut ReplayCommands,
) -> Result<Scenario, CliError> {
    let effect = fits_locks(registry.deployment().numbers(), registry)
        .and_then(|()| check_effect(std::slice::from_ref(&scenario), registry));
    match effect {
        Err(CliError::Asked(why)) => output::tell(&format!("warning: {why}")),
        other => other?,
    }
    calls.with_options(&options(registry.deployment()));
    apply(scenario, registry, calls)
}

/// Fails if `--pause` or `--lease` affects none of these scenarios.
fn check_effect(scenarios: &[Scenario], registry: &Registry) -> Result<(), CliError> {
    let numbers = registry.deployment().numbers();
    // Every run of a table is replayed with the options of the whole table.
    let pauses = |scenario: &Scenario| {
        questions::contains(&scenario.name)
            || scenario.faults.iter().any(|fault| matches!(fault.kind, FaultSpec::Pause(_)))
    };
    if numbers.pause.is_some() && !scenarios.iter().any(pauses) {
        return Err(CliError::asked(
            "`--pause` sets the duration of pause faults, but no selected scenario has one; \
             try `gc-pause-past-lease`",
        ));
    }
    let takes_lease = |it: &Scenario| numbers.put_into(it.clone()).lock.lease() == numbers.lease;
    if numbers.lease.is_some() && !scenarios.iter().any(takes_lease) {
        return Err(no_lease());
    }
    Ok(())
}

/// Moves the default scenarios. It drops those that do not go with the deployment, or that become
/// more than `max_growth` times as long.
pub(crate) fn put_into_built_in(
    scenarios: Vec<Scenario>,
    registry: &Registry,
    calls: &mut ReplayCommands,
    max_growth: u32,
) -> Result<Vec<Scenario>, CliError> {
    calls.with_options(&options(registry.deployment()));
    let length = |scenario: &Scenario| scenario.heal_at + scenario.settle;
    let mut kept = Vec::new();
    let mut first_error = None;
    for scenario in scenarios {
        let limit = length(&scenario).saturating_mul(max_growth);
        match apply(scenario, registry, calls) {
            Ok(moved) => kept.extend((length(&moved) <= limit).then_some(moved)),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    first_error.filter(|_| kept.is_empty()).map_or(Ok(kept), Err)
}

/// Moves one scenario. It gets another name, so that its results are not mistaken for the original's.
pub(crate) fn apply(
    scenario: Scenario,
    registry: &Registry,
    calls: &mut ReplayCommands,
) -> Result<Scenario, CliError> {
    let deployment = registry.deployment();
    if deployment.is_empty() {
        return Ok(scenario);
    }
    let call = calls.call(&scenario.name);
    let mut changed = moved(scenario, &call, registry);
    if deployment.numbers().lease.is_some() && calls.path(&changed.name).is_some() {
        warn_of_locks_without_lease(&call, &changed, registry);
    }
    changed.name += OVERRIDES_SUFFIX;
    changed.about = format!("{} With {}.", changed.about, describe(deployment));
    calls.by_path(&changed.name, &call);
    named::checked_leniently(&changed, registry).map_err(|error| unfit(deployment, &error))
}

/// Cases and trials are generated for the deployment when they are looked up.
fn moved(scenario: Scenario, call: &str, registry: &Registry) -> Scenario {
    let deployment = registry.deployment();
    let numbers = deployment.numbers();
    if Case::named(call).is_some() {
        scenario
    } else if Trial::find(call).is_some() {
        let round_trip = numbers.round_trip.filter(|_| deployment.network().is_none());
        Overrides { round_trip, ..*numbers }.put_into(scenario)
    } else if call == COST {
        locklab_comparison::costs::scenario(&Setup::new(scenario, deployment))
    } else if let Some(resized) = locklab_comparison::fixed::find(call, numbers.lease) {
        deployment.apply(Scenario { expect: scenario.expect, ..resized })
    } else if find_failure_mode(call).is_some() {
        deployment.apply_with(scenario, Overrides::put_into_worst_case)
    } else {
        deployment.apply(scenario)
    }
}

/// Warns of the locks that could have a lease, and that a scenario file sets up without one.
fn warn_of_locks_without_lease(file: &str, scenario: &Scenario, registry: &Registry) {
    for lock in registry.entries().iter().map(RegisteredLock::description) {
        if lock.has(LEASE)
            && scenario.lists_lock(lock)
            && !scenario.lock.of(lock).contains_key(LEASE)
        {
            output::tell(&format!(
                "warning: {file}: the lease has no effect on `{}` here",
                lock.name
            ));
        }
    }
}
