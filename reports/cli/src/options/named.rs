//! Resolves the lock and scenario names given on the command line.

mod hints;
pub(crate) mod library;
pub(crate) mod product_notes;
pub(crate) mod table;

use crate::error::CliError;
use crate::ignored;
use crate::output;
use locklab_contract::family::Description;
use locklab_limits::advice::{default_failure_modes, find_failure_mode};
use locklab_limits::limits::Trial;
use locklab_protocols::profiles::Product;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::catalogue::{self, guests};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{KnownLocks, RunBudget, Scenario};
use locklab_scenarios::{program, questions};
use locklab_text::terminal::many;
use std::collections::BTreeSet;
use std::path::Path;

/// The maximum number of reasons that an error lists.
const SHOWN: usize = 8;

/// Returns the lock with this name or alias.
pub(crate) fn lock(name: &str) -> Result<&'static RegisteredLock, CliError> {
    program::locks().entry(name).map_err(|error| hints::not_a_lock(name, error))
}

/// Like [`lock`], for the model checker, whose configurations have their own settings.
pub(crate) fn modelled_lock(name: &str) -> Result<&'static RegisteredLock, CliError> {
    let lock = lock(name)?;
    if lock.preset().is_none() {
        return Ok(lock);
    }
    Err(CliError::Asked(format!(
        "the model checker cannot use the settings in `{name}`, because its models have their own\n  \
         help: name `{}`, and choose the size of a model with `--servers`",
        lock.description().name
    )))
}

/// Warns of each of the user's locks whose runs do not repeat.
pub(crate) fn warn_unless_repeatable<'a>(locks: impl IntoIterator<Item = &'a RegisteredLock>) {
    for lock in locks.into_iter().filter(|lock| lock.is_own()) {
        if let Some(divergence) = lock.divergence() {
            output::tell(&format!("warning: `{}` is {divergence}.", lock.name()));
        }
    }
}

/// Returns a registry that contains only this lock.
pub fn only(name: &str) -> Result<Registry, CliError> {
    warn_unless_repeatable([lock(name)?]);
    program::locks().only(&[name]).map_err(CliError::asked)
}

/// Returns these locks in the order of the registry, or all locks if none is named.
pub(crate) fn protocols(names: &[String]) -> Result<Registry, CliError> {
    protocols_in(names, None)
}

/// As [`protocols`], with only the notes that apply under the lock settings of this scenario.
pub(crate) fn protocols_in(
    names: &[String],
    scenario: Option<&Scenario>,
) -> Result<Registry, CliError> {
    let builtin = program::locks();
    if names.is_empty() {
        warn_unless_repeatable(builtin.entries());
        return Ok(builtin.clone());
    }
    let mut meant: Vec<RegisteredLock> = Vec::new();
    for name in names {
        let found = lock(name)?;
        if meant.iter().all(|known| known.name() != found.name()) {
            meant.push(found.clone());
        }
    }
    let order = Vec::from_iter(
        builtin.entries().iter().chain(builtin.products()).map(RegisteredLock::name),
    );
    meant.sort_by_key(|lock| order.iter().position(|name| *name == lock.description().name));
    let chosen = builtin.with_entries(meant);
    warn_unless_repeatable(chosen.entries());
    let mut told = BTreeSet::new();
    for note in chosen.entries().iter().flat_map(|lock| product_notes::notes(lock, scenario)) {
        if told.insert(note.clone()) {
            output::tell(&note);
        }
    }
    Ok(chosen)
}

/// Returns the named scenarios without duplicates, or all built-in ones, and their replay commands.
pub(crate) fn scenarios(
    names: &[String],
    registry: &Registry,
) -> Result<(Vec<Scenario>, ReplayCommands), CliError> {
    let mut calls = ReplayCommands::default();
    if names.is_empty() {
        return Ok((default_scenarios(registry)?, calls));
    }
    let mut chosen: Vec<Scenario> = Vec::new();
    for name in names {
        let found = scenario(name, registry, &mut calls)?;
        match chosen.iter().find(|known| known.name == found.name) {
            None => chosen.push(found),
            Some(known) if *known == found => {}
            Some(_) => {
                let message = format!("two different scenarios are named `{}`", found.name);
                return Err(CliError::Asked(message));
            }
        }
    }
    Ok((chosen, calls))
}

/// Returns the scenarios that any of these locks runs by default.
fn default_scenarios(registry: &Registry) -> Result<Vec<Scenario>, CliError> {
    let standard = if library::any_in(registry) { &catalogue::FOR_LIBRARIES[..] } else { &[] };
    let standard = standard.iter().map(|it| scenario(it, registry, &mut ReplayCommands::default()));
    let mut all = standard.collect::<Result<Vec<_>, _>>()?;
    let dangers =
        [false, true].into_iter().flat_map(default_failure_modes).map(|danger| danger.scenario);
    let others = match library::only_in(registry) {
        true => table::scenarios(registry),
        false => built_in_scenarios(registry).into_iter().chain(dangers).collect(),
    };
    for scenario in others {
        if all.iter().all(|known| known.name != scenario.name) {
            all.push(budgeted(scenario, registry)?);
        }
    }
    Ok(all)
}

/// Returns the catalogue, and the scenarios of the table that `compare` prints.
pub(crate) fn built_in_scenarios(registry: &Registry) -> Vec<Scenario> {
    let all = guests::catalogue_for(registry).into_iter();
    all.chain(registry.async_scenarios()).chain(table::scenarios(registry)).collect()
}

/// Warns about each setting of a file that one of these locks ignores or adjusts, and returns those
/// gaps. The verdict is then about a different system than the file describes, so `--quiet` does not
/// hide this.
pub(crate) fn warn_of_lacked_settings<'a>(
    file: &Path,
    scenario: &Scenario,
    locks: impl IntoIterator<Item = &'a RegisteredLock>,
) -> Vec<Gap> {
    let mut locks: Vec<&Description> = locks.into_iter().map(RegisteredLock::description).collect();
    locks.dedup_by_key(|lock| lock.name);
    for warning in scenario.setting_warnings(file, &locks) {
        output::tell(&format!("warning: {warning}"));
    }
    scenario.ignored_settings(&file.display().to_string(), &locks)
}

/// Rejects `run LOCK SCENARIO`, in which the two arguments are swapped.
pub(crate) fn check_order(first: &str, second: &str) -> Result<(), CliError> {
    let locks = program::locks();
    let swapped = locks.entry(first).is_ok()
        && locks.entry(second).is_err()
        && scenario(second, locks, &mut ReplayCommands::default()).is_ok();
    if swapped {
        return Err(CliError::Asked(format!(
            "`{second}` is a scenario, not a lock; the scenario comes first: `run {second} {first}`"
        )));
    }
    Ok(())
}

/// Fails if a scenario does not apply to a lock.
pub(crate) fn meets(scenario: &Scenario, lock: &dyn AnyLock) -> Result<(), CliError> {
    let Some(why) = scenario.why_not_for(lock) else { return Ok(()) };
    let scenario = &scenario.name;
    let protocol = lock.name();
    Err(CliError::Asked(format!("scenario `{scenario}` does not apply to `{protocol}`: {why}")))
}

/// The locks and scenarios of a comparison.
#[derive(Debug)]
pub(crate) struct Chosen {
    pub(crate) registry: Registry,
    pub(crate) scenarios: Vec<Scenario>,
    /// A sentence about the locks or scenarios that were skipped.
    pub(crate) left_out: Option<String>,
}

/// Drops the locks and scenarios that would have no run, unless the user named them.
///
/// # Errors
///
/// If no scenario applies to any lock.
pub(crate) fn those_that_meet(
    registry: Registry,
    locks_are_named: bool,
    mut scenarios: Vec<Scenario>,
    scenarios_are_named: bool,
) -> Result<Chosen, CliError> {
    let registry = if locks_are_named { registry } else { with_products(&registry, &scenarios)? };
    let is_for = |scenario: &Scenario, entry: &RegisteredLock| {
        scenario.is_for(entry.build(scenario).as_ref())
    };
    let all_locks = registry.entries().len();
    let all_scenarios = scenarios.len();
    let meets_any = |entry: &&RegisteredLock| scenarios.iter().any(|one| is_for(one, entry));
    let busy: Vec<&str> =
        registry.entries().iter().filter(meets_any).map(RegisteredLock::name).collect();
    if busy.is_empty() {
        if let ([scenario], [entry]) = (&scenarios[..], registry.entries()) {
            meets(scenario, entry.build(scenario).as_ref())?;
        }
        let why = scenarios.iter().flat_map(|scenario| {
            let lock = registry.entries().first().map(|entry| entry.build(scenario));
            let why = lock.and_then(|lock| scenario.why_not_for(lock.as_ref()));
            why.map(|why| format!("\n  {} with {}: {why}", scenario.name, registry.names()[0]))
        });
        let why: String = why.take(SHOWN).collect();
        let message = format!("none of these scenarios applies to any of these locks{why}");
        return Err(CliError::Asked(message));
    }
    let locks = if locks_are_named { registry.names() } else { busy };
    let locks = registry.only(&locks).map_err(CliError::asked)?;
    if !scenarios_are_named {
        scenarios.retain(|scenario| locks.entries().iter().any(|entry| is_for(scenario, entry)));
    }
    let idle = (all_locks - locks.entries().len(), all_scenarios - scenarios.len());
    let left_out = match idle {
        (0, 0) => None,
        (0, count) => Some(format!(
            "skipped: {} of the catalogue, not applicable to these locks",
            many(count, "scenario")
        )),
        (count, _) => Some(format!(
            "skipped: {} to which none of these scenarios applies",
            many(count, "lock")
        )),
    };
    Ok(Chosen { registry: locks, scenarios, left_out })
}

/// Adds the products that the scenarios name, so that what they specify for those is checked.
fn with_products(registry: &Registry, scenarios: &[Scenario]) -> Result<Registry, CliError> {
    let named: Vec<&str> =
        scenarios.iter().flat_map(Scenario::products).map(Product::name).collect();
    let products = registry.products().filter(|lock| named.contains(&lock.name()));
    let mut names = registry.names();
    for lock in products {
        product_notes::notes(lock, None).iter().for_each(|note| output::tell(note));
        names.push(lock.name());
    }
    Ok(registry.only(&names).map_err(CliError::asked)?.deployed(registry.deployment()))
}

/// Validates a scenario again after options have changed it.
pub fn checked(scenario: Scenario, registry: &Registry) -> Result<Scenario, CliError> {
    Ok(scenario.checked(&readers(registry))?)
}

/// Like [`checked`], for a scenario that may come from a file whose warnings were already printed.
pub(crate) fn checked_leniently(
    scenario: &Scenario,
    registry: &Registry,
) -> Result<Scenario, CliError> {
    let name = format!("scenario {}", scenario.name);
    Ok(Scenario::from_toml_lenient(&name, &scenario.to_toml(), &readers(registry))?)
}

/// Applies the requested run limits to a built-in scenario.
fn budgeted(scenario: Scenario, registry: &Registry) -> Result<Scenario, CliError> {
    if registry.budget() == RunBudget::default() {
        return Ok(scenario);
    }
    checked_leniently(&scenario, registry)
}

/// Returns the locks whose settings a scenario file may contain.
pub(crate) fn readers(registry: &Registry) -> KnownLocks<'_> {
    KnownLocks::of_program().for_registry(registry)
}

/// Finds a built-in scenario by name, or reads a scenario file. Warns if one of these locks ignores
/// a setting of the file.
pub(crate) fn scenario(
    name: &str,
    registry: &Registry,
    calls: &mut ReplayCommands,
) -> Result<Scenario, CliError> {
    let found = find_scenario(name, registry, calls)?;
    if calls.path(&found.name) == Some(name) {
        let locks = registry.entries().iter().filter(|lock| found.is_for(&*lock.build(&found)));
        ignored::record(warn_of_lacked_settings(Path::new(name), &found, locks));
    }
    Ok(found)
}

/// As [`scenario`], for a caller that runs none of the simulated locks.
#[cfg(unix)]
pub(crate) fn scenario_for_real_locks(
    name: &str,
    calls: &mut ReplayCommands,
) -> Result<Scenario, CliError> {
    find_scenario(name, &Registry::empty(), calls)
}

/// As [`scenario`], without warnings.
pub(crate) fn find_scenario(
    name: &str,
    registry: &Registry,
    calls: &mut ReplayCommands,
) -> Result<Scenario, CliError> {
    if let Some(found) = catalogue::get(name) {
        return budgeted(guests::admit(found, registry), registry);
    }
    if let Some(found) = locklab_comparison::fixed::find(name, None) {
        return budgeted(found, registry);
    }
    if let Some(found) = registry.async_scenarios().into_iter().find(|found| found.name == name) {
        return budgeted(found, registry);
    }
    if let Some(case) = questions::Case::named(name) {
        let setup = match registry.entries() {
            [lock] => questions::Setup::of(lock, Scenario::default()),
            _ => questions::Setup::new(Scenario::default(), registry.deployment()),
        };
        return checked_leniently(&setup.scenario(&case), registry);
    }
    if let Some(trial) = Trial::find(name) {
        return checked_leniently(&trial.scenario_in(registry.deployment()), registry);
    }
    if let Some(found) = locklab_limits::limits::known::scenario(name) {
        return checked_leniently(&found, registry);
    }
    if let Some(found) = find_failure_mode(name) {
        return budgeted(found, registry);
    }
    #[cfg(unix)]
    if let Some(found) = library::scenario(name) {
        return budgeted(found, registry);
    }
    let path = Path::new(name);
    let is_path = name.contains(std::path::MAIN_SEPARATOR) || name.ends_with(".toml");
    if is_path || path.is_file() {
        output::reads(path)?;
        let found = match library::scripted_scenario(path)? {
            Some(found) => found,
            None => Scenario::load(path, &readers(registry))?,
        };
        calls.by_path(&found.name, name);
        return Ok(found);
    }
    Err(hints::not_a_scenario(name))
}
