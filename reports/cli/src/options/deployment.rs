//! `--system` and the regions, which with the scenario overrides describe the user's deployment.

mod scenarios;

pub(crate) use scenarios::{apply, put_into, put_into_built_in, put_into_replay};

use crate::error::CliError;
use crate::ignored;
use crate::options::named;
use crate::options::overrides::{HEADING, fits_locks};
use crate::output;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use locklab_limits::deployment::options;
use locklab_scenarios::deployment::{Deployment, Placement, SystemFile, Usage};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{LEASE, Overrides, Scenario};
use std::path::Path;
use std::sync::Arc;

/// Describes a deployment.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = HEADING)]
pub(crate) struct DeploymentOptions {
    /// Your deployment, as a scenario file without faults: workload, network, regions, disks and
    /// lock settings. The other options of this group edit it
    #[arg(long, value_name = "FILE")]
    pub(crate) system: Option<String>,
    /// Regions of the servers, assigned round-robin: `zone-1` to `zone-3`, or `america`, `europe`
    /// and `asia`. With --rtt, regions can have any names, and that is the time between them
    #[arg(long, value_name = "PLACES", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    pub(crate) servers_in: Vec<String>,
    /// Regions of the clients, assigned round-robin; `load` measures each one separately. Nodes
    /// that you do not place are in `zone-1` or `america`, or with --rtt in the first region
    #[arg(long, value_name = "PLACES", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    pub(crate) clients_in: Vec<String>,
}

impl DeploymentOptions {
    pub(crate) fn is_given(&self) -> bool {
        self.system.is_some() || !self.servers_in.is_empty() || !self.clients_in.is_empty()
    }

    /// Applies the deployment to these locks, and warns about settings that they or the command
    /// ignore.
    pub(crate) fn deploy(
        &self,
        registry: Registry,
        numbers: Overrides,
        usage: Usage,
    ) -> Result<Registry, CliError> {
        fits_locks(&numbers, &registry)?;
        self.deploy_with_any_lease(registry, numbers, usage)
    }

    /// Like [`deploy`](Self::deploy), but accepts a lease for locks that have none.
    pub(crate) fn deploy_with_any_lease(
        &self,
        registry: Registry,
        numbers: Overrides,
        usage: Usage,
    ) -> Result<Registry, CliError> {
        let file = self.system.as_deref().map(|path| read(path, &registry, usage)).transpose()?;
        let placement =
            Placement { servers: self.servers_in.clone(), clients: self.clients_in.clone() };
        let deployment = Deployment::new(file, numbers, placement).map_err(CliError::asked)?;
        let registry = registry.deployed(&deployment);
        // Advice reports a lock that rejects the numbers as not tested.
        if self.is_given() || usage == Usage::Table {
            registry.entries().iter().try_for_each(check)?;
        }
        Ok(registry)
    }
}

fn read(path: &str, registry: &Registry, usage: Usage) -> Result<Arc<SystemFile>, CliError> {
    output::reads(Path::new(path))?;
    let file = SystemFile::load(path, &named::readers(registry))?;
    for warning in file.warnings(usage) {
        output::tell(&format!("warning: {warning}"));
    }
    ignored::record(file.ignored_settings());
    let mut gaps =
        named::warn_of_lacked_settings(Path::new(path), file.scenario(), registry.entries());
    // As with `--lease`, a system's lease is for the locks that have one.
    if registry.entries().iter().any(RegisteredLock::has_lease) {
        gaps.retain(|gap| !matches!(gap, Gap::IgnoredSetting { key, .. } if key == LEASE));
    }
    ignored::record(gaps);
    Ok(Arc::new(file))
}

/// Checks that a lock can run in its deployment.
pub(crate) fn check(lock: &RegisteredLock) -> Result<(), CliError> {
    let deployment = lock.deployment();
    if deployment.is_empty() {
        return Ok(());
    }
    let scenario = deployment.surround(deployment.numbers().put_into(Scenario::default()));
    let scenario = Scenario { faults: Vec::new(), ..scenario };
    match lock
        .settings(&scenario)
        .err()
        .map(|it| it.to_string())
        .or_else(|| scenario.why_not_for(&*lock.build(&scenario)))
    {
        None => Ok(()),
        Some(why) => Err(CliError::Asked(format!(
            "`{}` cannot run with `{}`: {why}",
            lock.argument(),
            options(deployment).trim()
        ))),
    }
}
