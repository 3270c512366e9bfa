//! A `[[worker]]` of `app.toml`, and how it is supervised.

use super::config::{Variable, Words};
use super::context::{Context, Paths};
use super::mounts::Mounts;
use super::references::EnvFiles;
use super::start_order::{Condition, HealthCheck};
use super::user::User;
use locklab_contract::text::optional_duration;
use locklab_virtual_time::Recipients;
use nix::sys::signal::Signal;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkerSpec {
    #[serde(default = "default_name")]
    pub(crate) name: String,
    pub(crate) command: Words,
    #[serde(default = "one")]
    pub(crate) count: usize,
    #[serde(default)]
    pub(crate) env: BTreeMap<String, Variable>,
    #[serde(default)]
    pub(crate) env_file: EnvFiles,
    directory: Option<PathBuf>,
    #[serde(default)]
    path: Paths,
    #[serde(default)]
    mounts: Mounts,
    user: Option<User>,
    /// Further host names.
    #[serde(default)]
    pub(crate) hosts: Vec<String>,
    /// What its first start waits for, by the names of other workers.
    #[serde(default)]
    pub(crate) start_after: BTreeMap<String, Condition>,
    pub(crate) health_check: Option<HealthCheck>,
    restart: Option<Restart>,
    /// How often it is restarted after it has failed by itself.
    pub(crate) max_restarts: Option<NonZeroU32>,
    pub(crate) supervisor: Option<Supervisor>,
    stop_signal: Option<StopSignal>,
    #[serde(default, with = "optional_duration")]
    pub(crate) every: Option<Duration>,
    /// The time from the stop signal to `SIGKILL`.
    #[serde(default, with = "optional_duration")]
    pub(crate) grace: Option<Duration>,
    /// Whether it is spared all faults of its own.
    #[serde(default)]
    pub(crate) reliable: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Restart {
    Always,
    OnFailure,
    Never,
    /// Always, but at systemd's default pace and within its start limit.
    Systemd,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Supervisor {
    Docker,
    DockerInit,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "Variable")]
struct StopSignal(Signal);

impl TryFrom<Variable> for StopSignal {
    type Error = &'static str;

    fn try_from(Variable(text): Variable) -> Result<Self, Self::Error> {
        let name = format!("SIG{}", text.to_uppercase().trim_start_matches("SIG"));
        let signal = text.parse::<i32>().map_or_else(|_| name.parse(), Signal::try_from).ok();
        let why = r#"expected a signal that asks a program to end, such as "SIGINT""#;
        signal.filter(|it| *it != Signal::SIGSTOP).map(Self).ok_or(why)
    }
}

fn default_name() -> String {
    "worker".to_owned()
}

fn one() -> usize {
    1
}

impl WorkerSpec {
    pub(crate) fn context(&self) -> Context<'_> {
        Context {
            directory: self.directory.as_deref(),
            path: &self.path.0,
            env: Some(&self.env),
            mounts: Some(&self.mounts),
            user: self.user.as_ref(),
        }
    }

    pub(crate) fn stop_signal(&self) -> Signal {
        self.stop_signal.map_or(Signal::SIGTERM, |it| it.0)
    }

    pub(crate) fn recipients(&self) -> Recipients {
        match self.supervisor {
            None => Recipients::ThroughShells,
            Some(Supervisor::Docker) => Recipients::Init,
            Some(Supervisor::DockerInit) => Recipients::First,
        }
    }

    /// Whether a rolling deploy replaces it. Only a service under an orchestrator has those.
    pub(crate) fn is_deployed(&self) -> bool {
        self.restart() == Restart::Always && self.every.is_none() && !self.reliable
    }

    pub(crate) fn restart(&self) -> Restart {
        self.restart.unwrap_or(if self.every.is_some() { Restart::Never } else { Restart::Always })
    }
}
