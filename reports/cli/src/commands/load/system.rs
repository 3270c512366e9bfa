//! The system whose throughput `load` measures.

use super::{Load, topology};
use crate::error::CliError;
use crate::options::named::{self, product_notes};
use crate::options::overrides::unfit;
use locklab_limits::load::default_scenario;
use locklab_scenarios::deployment::Usage;
use locklab_scenarios::input::read_toml;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::span;
use locklab_sim::network::Delay;
use std::path::Path;

impl Load {
    pub(super) fn locks(&self) -> Result<Registry, CliError> {
        let numbers = self.numbers.numbers();
        if numbers.pause.is_some() || numbers.clock_rate.is_some() {
            return Err(CliError::asked(
                "`load` injects no faults; remove `--pause` and `--clock-rate`",
            ));
        }
        let states_lease = numbers.lease.is_some() || self.deployment.system.is_some();
        let settings = states_lease.then(product_notes::own_timeouts);
        let registry = named::protocols_in(&self.protocols, settings.as_ref())?;
        let mut options = self.deployment.clone();
        if numbers.round_trip.is_none() {
            // These regions may be the scenario's own, so its topology is edited instead.
            options.servers_in.clear();
            options.clients_in.clear();
        }
        options.deploy(registry, numbers, Usage::Load)
    }

    pub(super) fn base_scenario(&self, registry: &Registry) -> Result<Scenario, CliError> {
        let mut scenario = match &self.scenario {
            Some(name) => named::scenario(name, registry, &mut ReplayCommands::default())?,
            None => default_scenario(),
        };
        let deployment = registry.deployment();
        if !deployment.is_empty() {
            // There is no fault to recover from, so only longer jobs make a run longer.
            let Scenario { settle, progress_within, .. } = scenario;
            let moved = Scenario {
                settle,
                progress_within,
                faults: Vec::new(),
                ..deployment.apply(scenario)
            };
            scenario =
                named::checked_leniently(&moved, registry).map_err(|it| unfit(deployment, &it))?;
        }
        let mut limits = scenario.client.values().map(|own| own.sections);
        if scenario.workload.sections.is_some() || limits.any(|sections| sections.is_some()) {
            return Err(CliError::Asked(format!(
                "in `{}` `sections` limits the requests of each client, but a load test needs a \
                 continuous workload: remove it",
                deployment.file().map_or(&*scenario.name, |file| file.path())
            )));
        }
        scenario.group_commit |= self.group_commit;
        let regions = &self.deployment.servers_in;
        if let Some(first) = regions.first() {
            let moved = topology(&scenario, first).and_then(|it| it.with_servers_in(regions));
            scenario.network.topology = Some(moved.map_err(CliError::asked)?);
        }
        Ok(scenario)
    }

    /// Real servers batch their syncs. A file can say otherwise.
    pub(super) fn batches_syncs(&self, lock: &RegisteredLock, scenario: &Scenario) -> bool {
        let is_stated = lock.deployment().file().is_some_and(|file| file.sets("group_commit"));
        let is_stated = is_stated || self.scenario.as_deref().is_some_and(states_group_commit);
        let is_real = lock.product().is_some() || !lock.description().runs_on.is_empty();
        scenario.group_commit || is_real && !is_stated
    }

    /// States the numbers on which the rates depend.
    pub(super) fn assumptions(&self, scenario: &Scenario, registry: &Registry) -> String {
        let batching = registry.entries().iter().filter(|it| self.batches_syncs(it, scenario));
        let batching = match Vec::from_iter(batching.map(RegisteredLock::name)) {
            names if names.is_empty() => "not batched".to_owned(),
            names if names.len() == registry.entries().len() => "batched".to_owned(),
            names => format!("batched only by {}", names.join(", ")),
        };
        let service = match scenario.service_time {
            Delay::Uniform(least, most) => format!("{} to {}", span(least), span(most)),
            other => span(other.plain()),
        };
        format!(
            "These rates assume that a server takes {service} per message, on one core, and {} per \
             disk sync. Syncs are {batching}. The number of clients is {}, and that of locks {}. For \
             your machines, set `service_time` and `sync_time` in a `--system` file.",
            span(scenario.sync_time),
            scenario.clients,
            scenario.workload.locks,
        )
    }
}

/// Returns true if the argument of `--scenario` is a file with this key.
fn states_group_commit(scenario: &str) -> bool {
    let file = Path::new(scenario);
    let table = file.is_file().then(|| read_toml(file).ok()?.parse::<toml::Table>().ok());
    table.flatten().is_some_and(|table| table.contains_key("group_commit"))
}
