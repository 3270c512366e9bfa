//! Options that override the timing values of scenarios.

use crate::error::CliError;
use crate::options::named;
use crate::output;
use clap::Args;
use locklab_contract::text::percent::Percent;
use locklab_contract::text::{UsageError, parse_duration};
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{Overrides, Scenario};
use std::time::Duration;

pub(crate) const HEADING: &str = "Scenario overrides";

/// Overrides for the workload, network and clocks.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = HEADING)]
pub(crate) struct SystemOptions {
    /// How long a client holds the lock
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    hold: Option<Duration>,
    /// Network round-trip time
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    rtt: Option<Duration>,
    /// Clock drift: server clocks run PERCENT faster than real time, and client clocks PERCENT slower
    #[arg(long, value_name = "PERCENT", value_parser = clock_rate)]
    clock_rate: Option<Percent>,
}

/// Overrides for the system, the lease and the pause duration.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = HEADING)]
pub(crate) struct OverrideOptions {
    /// Lease duration, for locks that use leases
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    lease: Option<Duration>,
    #[command(flatten)]
    system: SystemOptions,
    /// Duration of each pause fault
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pause: Option<Duration>,
}

pub(crate) fn clock_rate(text: &str) -> Result<Percent, UsageError> {
    let rate: Percent = text.parse()?;
    if rate.ppm() == 0 || rate >= Percent::ALL {
        return Err("clock drift must be greater than 0% and less than 100%".into());
    }
    Ok(rate)
}

impl SystemOptions {
    /// Returns the overrides, with this lease.
    pub(crate) fn with_lease(&self, lease: Option<Duration>) -> Overrides {
        let Self { hold, rtt, clock_rate } = *self;
        let clock_rate = clock_rate.map(Percent::to_field);
        Overrides { lease, hold, round_trip: rtt, pause: None, clock_rate }
    }
}

impl OverrideOptions {
    /// Returns the overrides.
    pub(crate) fn numbers(&self) -> Overrides {
        Overrides { pause: self.pause, ..self.system.with_lease(self.lease) }
    }
}

/// Fails if `--lease` applies to none of these locks, and warns if it applies only to some.
pub(crate) fn fits_locks(numbers: &Overrides, registry: &Registry) -> Result<(), CliError> {
    let lacking = registry.entries().iter().filter(|lock| !lock.has_lease());
    let lacking: Vec<&str> = lacking.map(RegisteredLock::name).collect();
    if numbers.lease.is_none() || lacking.is_empty() {
        return Ok(());
    }
    if lacking.len() == registry.entries().len() {
        return Err(no_lease());
    }
    output::tell(&format!("warning: the lease has no effect on `{}`", lacking.join("`, `")));
    Ok(())
}

/// Fails if these locks do not accept this lease.
pub(crate) fn fits_lease(lease: Duration, registry: &Registry) -> Result<(), CliError> {
    let numbers = Overrides { lease: Some(lease), ..Overrides::default() };
    fits_locks(&numbers, registry)?;
    let scenario = numbers.put_into(Scenario::default());
    named::checked_leniently(&scenario, registry)
        .map(drop)
        .map_err(|wrong| unfit(&numbers.into(), &wrong))
}

/// Attributes an error in a scenario to the options that changed it, because no file contains it.
pub(crate) fn unfit(deployment: &Deployment, error: &CliError) -> CliError {
    let why = match error {
        CliError::Scenario(error) => error.message().to_owned(),
        other => other.to_string(),
    };
    CliError::Asked(format!(
        "with `{}`: {why}",
        locklab_limits::deployment::options(deployment).trim()
    ))
}

pub(crate) fn no_lease() -> CliError {
    CliError::Asked(
        "`--lease` has no effect: the selected locks do not use a lease in the selected scenarios"
            .to_owned(),
    )
}

#[cfg(unix)]
impl OverrideOptions {
    pub(crate) fn is_given(&self) -> bool {
        let SystemOptions { hold, rtt, clock_rate } = self.system;
        self.lease.or(self.pause).or(hold).or(rtt).is_some() || clock_rate.is_some()
    }
}
