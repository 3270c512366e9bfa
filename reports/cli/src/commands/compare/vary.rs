//! `--vary`: one column for each lock and value.

use super::plan::Scope;
use crate::error::CliError;
use crate::options::named::{self, library};
use crate::options::{deployment, overrides};
use locklab_contract::text::{UsageError, parse_duration};
use locklab_formats::outcomes::Sweep;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{LEASE, Overrides};
use std::collections::BTreeSet;
use std::str::FromStr;

/// The options that can vary. Any other key is a setting of the locks.
const OPTIONS: [&str; 4] = ["hold", "rtt", "pause", "clock-rate"];

const MAX_VALUES: usize = 12;

/// A key with its values.
#[derive(Clone, Debug)]
pub(super) struct Vary {
    pub(super) key: String,
    values: Vec<String>,
}

impl FromStr for Vary {
    type Err = UsageError;

    fn from_str(text: &str) -> Result<Self, UsageError> {
        let parts = text.split_once('=').filter(|(_, values)| !values.contains('='));
        let (key, values) =
            parts.ok_or("write one key and its values, as in `lease=5s,10s,30s`")?;
        let values = Vec::from_iter(values.split(',').map(|value| value.trim().to_owned()));
        if BTreeSet::from_iter(&values).len() < values.len()
            || !(2..=MAX_VALUES).contains(&values.len())
        {
            return Err(
                format!("list 2 to {MAX_VALUES} different values, separated by commas").into()
            );
        }
        Ok(Self { key: key.trim().replace("clock_rate", "clock-rate"), values })
    }
}

impl Vary {
    fn is_option(&self) -> bool {
        OPTIONS.contains(&&*self.key)
    }

    /// Describes the sweep of these locks for a report.
    pub(super) fn sweep(&self, locks: &Registry) -> Sweep {
        let locks = locks.names().into_iter().map(str::to_owned).collect();
        Sweep {
            key: self.key.clone(),
            is_option: self.is_option(),
            values: self.values.clone(),
            locks,
        }
    }

    /// Returns each lock with each value.
    pub(super) fn columns(&self, locks: &Registry, scope: Scope) -> Result<Registry, CliError> {
        let error = |why: &str| CliError::Asked(format!("`--vary {}`: {why}", self.key));
        if let Some(why) = self.conflict(locks, scope) {
            return Err(error(why));
        }
        let mut columns = Vec::new();
        for lock in locks.entries() {
            for value in &self.values {
                let column = match self.is_option() {
                    true => self.with_option(lock, value),
                    false => self.with_setting(lock, value),
                };
                columns.push(column.map_err(|why| error(&why))?);
            }
        }
        columns.iter().try_for_each(deployment::check)?;
        Ok(locks.with_entries(columns))
    }

    fn conflict(&self, locks: &Registry, scope: Scope) -> Option<&'static str> {
        Some(match scope {
            Scope::ManyLocks | Scope::AllLocks => {
                "name one to eight locks, as in `compare ttl raft`"
            }
            Scope::Scenarios if self.is_option() => {
                "with `--scenario`, only a lock setting can vary"
            }
            _ if library::any_in(locks) => "a real library cannot vary; use `lease --adapter`",
            _ if self.key == LEASE && locks.deployment().numbers().lease.is_some() => ALSO_SET,
            _ => return None,
        })
    }

    fn with_setting(&self, lock: &RegisteredLock, value: &str) -> Result<RegisteredLock, String> {
        let separator = if lock.preset().is_some() { ',' } else { ':' };
        let configured = named::lock(&format!("{}{separator}{}={value}", lock.name(), self.key));
        let configured =
            configured.map_err(|why| format!("{why}; `{}` can vary too", OPTIONS.join("`, `")))?;
        Ok(configured.deployed(lock.deployment()))
    }

    fn with_option(&self, lock: &RegisteredLock, value: &str) -> Result<RegisteredLock, String> {
        let shared = lock.deployment();
        let numbers = self.numbers(shared.numbers().clone(), value)?;
        let own = Deployment::new(shared.file().cloned(), numbers, shared.placement().clone())
            .map_err(|error| error.to_string())?;
        let option = format!("--{} {}", self.key, ReplayCommands::quote(value));
        let label = format!("{} {option}", lock.name());
        let arguments = format!("--protocol {} {option}", ReplayCommands::quote(lock.name()));
        program::set_lock_arguments(&label, arguments);
        Ok(lock.deployed(&own).labelled(label))
    }

    fn numbers(&self, mut numbers: Overrides, value: &str) -> Result<Overrides, String> {
        let was_set = match &*self.key {
            "hold" => numbers.hold.replace(parse_duration(value)?).is_some(),
            "rtt" => numbers.round_trip.replace(parse_duration(value)?).is_some(),
            "pause" => numbers.pause.replace(parse_duration(value)?).is_some(),
            _ => numbers.clock_rate.replace(overrides::clock_rate(value)?.to_field()).is_some(),
        };
        if was_set { Err(ALSO_SET.to_owned()) } else { Ok(numbers) }
    }
}

const ALSO_SET: &str = "the option of that name sets it too; remove one of them";
