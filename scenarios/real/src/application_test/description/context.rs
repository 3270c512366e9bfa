//! Where a command runs, and with which variables.

use super::config::{Variable, Words};
use super::error::ApplicationError;
use super::mounts::Mounts;
use super::references::EnvFiles;
use super::user::User;
use crate::secrets;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What a command line changes about an application. A finding records it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Overrides {
    /// Variables for the workers, the checks and `setup`. They take precedence over those of `app.toml`.
    pub env: BTreeMap<String, String>,
    /// The only kinds of fault to inject. If it is empty, `[faults]` alone decides.
    pub faults: Vec<String>,
    /// The variables whose values a finding has left out of `env`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) secrets: Vec<String>,
}

/// The keys that a worker or a step of `setup` adds to those of the whole application.
#[derive(Clone, Copy, Default)]
pub(crate) struct Context<'a> {
    pub(crate) directory: Option<&'a Path>,
    pub(crate) path: &'a [PathBuf],
    pub(crate) env: Option<&'a BTreeMap<String, Variable>>,
    pub(crate) mounts: Option<&'a Mounts>,
    pub(crate) user: Option<&'a User>,
}

/// One path, or a list of them.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Paths(pub(crate) Vec<PathBuf>);

/// One command, or a list of tables.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Setup(pub(crate) Vec<Step>);

/// A command that runs before the workers.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Step {
    pub(crate) name: Option<String>,
    pub(crate) command: Words,
    directory: Option<PathBuf>,
    #[serde(default)]
    path: Paths,
    #[serde(default)]
    pub(crate) env: BTreeMap<String, Variable>,
    #[serde(default)]
    pub(crate) env_file: EnvFiles,
    #[serde(default)]
    mounts: Mounts,
    user: Option<User>,
}

impl Overrides {
    /// What a finding may record.
    pub(crate) fn without_secrets(&self) -> Self {
        let mut env = self.env.clone();
        let is_secret = |name: &String, value: &mut String| {
            self.secrets.contains(name) || secrets::is_secret(name, value)
        };
        let secrets = env.extract_if(.., is_secret).map(|(name, _)| name).collect();
        Self { env, secrets, faults: self.faults.clone() }
    }

    /// Takes the secrets that are not in `env` from variables of this process.
    pub(crate) fn restore_secrets(&mut self) -> Result<(), ApplicationError> {
        let mut missing = Vec::new();
        for name in &self.secrets {
            let given = self.env.remove(name);
            match given.or(secrets::supplied(name)) {
                Some(value) => _ = self.env.insert(name.clone(), value),
                None => missing.push(name.clone()),
            }
        }
        if missing.is_empty() { Ok(()) } else { Err(ApplicationError::MissingSecrets(missing)) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl TryFrom<toml::Value> for Paths {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, Self::Error> {
        match value {
            toml::Value::String(path) => Ok(Self(vec![path.into()])),
            list => list.try_into().map(Self).or(Err("expected a path, or a list of paths")),
        }
    }
}

impl TryFrom<toml::Value> for Setup {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        let steps = match value {
            toml::Value::Array(list) if list.iter().any(toml::Value::is_table) => list,
            table @ toml::Value::Table(_) => vec![table],
            command => return Ok(Self(vec![Step::new(None, Words::try_from(command)?)])),
        };
        let steps = steps.into_iter().map(|it| it.try_into::<Step>());
        steps.collect::<Result<_, _>>().map(Self).map_err(|why| why.message().to_owned())
    }
}

impl Step {
    pub(crate) fn new(name: Option<String>, command: Words) -> Self {
        let (directory, path, env, env_file, mounts, user) = Default::default();
        Self { name, command, directory, path, env, env_file, mounts, user }
    }

    pub(crate) fn context(&self) -> Context<'_> {
        Context {
            directory: self.directory.as_deref(),
            path: &self.path.0,
            env: Some(&self.env),
            mounts: Some(&self.mounts),
            user: self.user.as_ref(),
        }
    }
}

/// Why a variable cannot be given to a program. Each case has the variable's name.
#[derive(Debug, thiserror::Error)]
pub enum InvalidVariable {
    /// The name is empty, or contains `=` or NUL.
    #[error("{0:?} is not the name of a variable")]
    Name(String),
    /// The value contains NUL.
    #[error("the value of {0:?} contains a NUL character")]
    Value(String),
}

pub(crate) fn check_variable(name: &str, value: &str) -> Result<(), InvalidVariable> {
    if name.is_empty() || name.contains(['=', '\0']) {
        return Err(InvalidVariable::Name(name.to_owned()));
    }
    if value.contains('\0') { Err(InvalidVariable::Value(name.to_owned())) } else { Ok(()) }
}
