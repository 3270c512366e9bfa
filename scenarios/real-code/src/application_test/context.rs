//! Where a command runs, and with which variables.

use super::config::{Problem, Variable, Words};
use dotenv::{EnvLoader, EnvSequence};
use locklab_scenarios_core::input::read_input;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What a command line changes about an application. A finding records it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Overrides {
    /// Variables for the workers, the checks and `setup`. They take precedence over those of `app.toml`.
    pub env: BTreeMap<String, String>,
    /// The only kinds of fault to inject. If it is empty, `[faults]` alone decides.
    pub faults: Vec<String>,
}

/// The keys that a worker or a step of `setup` adds to those of the whole application.
#[derive(Clone, Copy, Default)]
pub(super) struct Context<'a> {
    pub(super) directory: Option<&'a Path>,
    pub(super) path: &'a [PathBuf],
    pub(super) env: Option<&'a BTreeMap<String, Variable>>,
}

/// One path, or a list of them.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) struct Paths(pub(super) Vec<PathBuf>);

/// One command, or a list of tables.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) struct Setup(pub(super) Vec<Step>);

/// A command that runs before the workers.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    pub(super) name: Option<String>,
    pub(super) command: Words,
    directory: Option<PathBuf>,
    #[serde(default)]
    path: Paths,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Variable>,
    #[serde(default)]
    pub(super) env_file: Paths,
}

impl Overrides {
    pub(super) fn is_empty(&self) -> bool {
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
    pub(super) fn new(name: Option<String>, command: Words) -> Self {
        let (directory, path, env, env_file) = Default::default();
        Self { name, command, directory, path, env, env_file }
    }

    pub(super) fn context(&self) -> Context<'_> {
        Context { directory: self.directory.as_deref(), path: &self.path.0, env: Some(&self.env) }
    }
}

/// Reads a file of `KEY=VALUE` lines, in the syntax of Docker Compose. A value can refer to an earlier
/// one, but not to a variable of this process.
///
/// # Errors
///
/// One message, with the place of the problem.
pub fn read_env_file(file: &Path) -> Result<BTreeMap<String, String>, String> {
    let shown = file.display();
    let bytes = read_input(file).map_err(|why| format!("cannot read `{shown}`: {why}"))?;
    let loader = EnvLoader::with_reader(&bytes[..]).sequence(EnvSequence::InputOnly);
    match loader.substitution(true).load() {
        Ok(variables) => Ok(variables.into_iter().collect()),
        Err(dotenv::Error::Parse(why, _)) => {
            Err(format!("{shown}:{}: {}; write KEY=VALUE", why.line(), why.kind()))
        }
        Err(why) => Err(format!("cannot read `{shown}`: {why}")),
    }
}

/// Adds the variables of files to a table. The table takes precedence, and then the last file.
pub(super) fn add_env_files(
    env: &mut BTreeMap<String, Variable>,
    Paths(files): &Paths,
    directory: &Path,
) -> Result<(), Problem> {
    for file in files.iter().rev() {
        let read = read_env_file(&directory.join(file));
        for (key, value) in read.map_err(|why| (file.display().to_string(), why))? {
            env.entry(key).or_insert(Variable(value));
        }
    }
    Ok(())
}

/// Why a variable cannot be given to a program, if it cannot.
pub(super) fn why_invalid(name: &str, value: &str) -> Option<String> {
    if name.is_empty() || name.contains(['=', '\0']) {
        return Some(format!("{name:?} is not the name of a variable"));
    }
    value.contains('\0').then(|| format!("the value of {name:?} contains a NUL character"))
}
