//! The description of an application: `app.toml`.

use super::context::{Context, Overrides, Paths, Setup, check_variable};
use super::error::ApplicationError;
use super::invariant::Invariant;
use super::limits::{Limits, Target};
use super::mounts::Mounts;
use super::references::{EnvFiles, Sources};
use super::server::{Entry, Server};
use super::worker::{Restart, WorkerSpec};
use crate::error::InvalidValue;
use crate::{Recipe, secrets};
use locklab_contract::text::optional_duration;
use locklab_scenarios::input::read_toml;
use locklab_scenarios::scenario::ScenarioError;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

/// The name of the file that describes an application.
pub const APP_FILE: &str = "app.toml";

/// The name of the progress check in reports.
pub(crate) const PROGRESS: &str = "work resumes";

/// The name of the built-in check that no worker ends in a crash loop.
pub(crate) const RECOVERY: &str = "workers recover";

const MAX_WORKERS: usize = 32;
const TIMES: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(100)..=Duration::from_secs(86_400);

const HELP: &str = "`locklab test DIR --new` creates a working example";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AppFile {
    #[serde(default)]
    servers: Vec<Entry>,
    pub(crate) build: Option<Words>,
    /// If it is present, `build` gets only these variables of the shell, and those that tools need.
    pub(crate) build_env: Option<Vec<String>>,
    /// The files from which references take their values.
    #[serde(default, rename = "variables")]
    _variables: EnvFiles,
    #[serde(default)]
    pub(crate) mounts: Mounts,
    #[serde(default)]
    pub(crate) setup: Setup,
    /// Once the file is loaded, every `env` includes the variables of its `env_file`.
    #[serde(default)]
    pub(crate) env: BTreeMap<String, Variable>,
    #[serde(default)]
    env_file: EnvFiles,
    /// The directories that come first in `PATH`.
    #[serde(default)]
    pub(crate) path: Paths,
    /// The shortest run.
    #[serde(default, with = "optional_duration")]
    pub(crate) duration: Option<Duration>,
    /// How long the workers run before the snapshot.
    #[serde(default, with = "optional_duration")]
    pub(crate) warm_up: Option<Duration>,
    /// How long after the faults a check may go on failing.
    #[serde(default, with = "optional_duration")]
    pub(crate) recovery: Option<Duration>,
    #[serde(default, rename = "worker")]
    pub(crate) workers: Vec<WorkerSpec>,
    #[serde(default, rename = "invariant")]
    pub(crate) invariants: Vec<Invariant>,
    /// Prints the amount of finished work.
    pub(crate) progress: Option<Words>,
    /// What the application's queue promises.
    pub(crate) delivery: Option<Delivery>,
    #[serde(default, rename = "endpoint")]
    pub(crate) endpoints: Vec<Endpoint>,
    #[serde(default)]
    pub(crate) faults: Limits,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Delivery {
    /// The job of a worker that crashes is never lost, and may therefore be done twice.
    AtLeastOnce,
}

/// An HTTP server that records its requests.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Endpoint {
    pub(crate) name: String,
    #[serde(default = "http_port")]
    pub(crate) port: std::num::NonZeroU16,
    pub(crate) reply: Option<String>,
}

/// A command: a list of words, or a line for the shell.
#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Words(pub(crate) Vec<String>);

#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Variable(pub(crate) String);

fn http_port() -> std::num::NonZeroU16 {
    std::num::NonZeroU16::new(80).expect("it is not zero")
}

impl Words {
    pub(crate) fn shell(line: &str) -> Self {
        Self(["sh", "-c", line].map(str::to_owned).into())
    }
}

impl TryFrom<toml::Value> for Words {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, Self::Error> {
        let words = match value {
            toml::Value::String(line) if line.trim().is_empty() => Vec::new(),
            toml::Value::String(line) => Self::shell(&line).0,
            list => list.try_into().unwrap_or_default(),
        };
        let why = r#"expected a command, such as ["python3", "worker.py"] or "python3 worker.py""#;
        if words.is_empty() { Err(why) } else { Ok(Self(words)) }
    }
}

impl TryFrom<toml::Value> for Variable {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, Self::Error> {
        match value {
            toml::Value::String(text) => Ok(Self(text)),
            toml::Value::Integer(_) | toml::Value::Boolean(_) => Ok(Self(value.to_string())),
            _ => Err("expected the value of a variable, in quotes"),
        }
    }
}

/// The first header that has single brackets instead of double ones, or the reverse.
fn wrong_brackets(text: &str) -> Option<InvalidValue> {
    text.lines().find_map(|line| {
        let header = line.split('#').next()?.trim();
        let name = header.strip_prefix('[')?.strip_suffix(']')?;
        let (is_double, name) = (name.starts_with('['), name.trim_matches(['[', ']', ' ']));
        let (key, rest) = name.split_once('.').unwrap_or((name, ""));
        let why = match (key.trim_end_matches('s'), is_double) {
            (key @ ("worker" | "invariant" | "endpoint"), false)
                if rest.is_empty() || !text.contains(&format!("[[{key}]]")) =>
            {
                let name = if rest.is_empty() {
                    String::new()
                } else {
                    format!(", and `name = {rest:?}` below it")
                };
                format!("write `[[{key}]]` with double brackets, once for each {key}{name}")
            }
            ("server", false) => r#"write `servers = ["redis"]` at the top of the file"#.to_owned(),
            ("fault" | "env", true) => format!("write `[{name}]` with single brackets"),
            _ => return None,
        };
        Some(InvalidValue::new(header, why))
    })
}

impl AppFile {
    /// Reads the file in this directory, and the configurations of its servers.
    pub(crate) fn load(
        directory: &Path,
        overrides: &Overrides,
    ) -> Result<(Self, Vec<Recipe>), ScenarioError> {
        let file = directory.join(APP_FILE);
        let called = file.display().to_string().replace('\n', "\\n");
        let text = read_toml(&file).map_err(|why| ScenarioError::unread(&called, &why, HELP))?;
        // A shell would take the carriage returns of a script for parts of its words.
        let text = text.replace("\r\n", "\n");
        let placed = |invalid: InvalidValue| invalid.in_file(&called, &text, HELP);
        let invalid = |why| {
            wrong_brackets(&text)
                .map_or_else(|| ScenarioError::of_toml(&called, &text, &why), placed)
        };
        secrets::known().add_file(&text);
        let mut document = toml::de::DeTable::parse(&text).map_err(invalid)?;
        let sources =
            Sources::resolve(document.get_mut(), directory, &overrides.env).map_err(|it| {
                placed(InvalidValue::new(text.get(it.span).unwrap_or_default(), it.reason))
            })?;
        let mut read = Self::deserialize(toml::Deserializer::from(document)).map_err(invalid)?;
        read.read_env_files(&sources).map_err(placed)?;
        read.servers().for_each(Server::add_secrets);
        let recipes = read.recipes(directory).and_then(|it| read.check(&it).map(|()| it));
        Ok((read, recipes.map_err(placed)?))
    }

    pub(crate) fn servers(&self) -> impl Iterator<Item = &Server> {
        self.servers.iter().map(|entry| &entry.0)
    }

    pub(crate) fn contexts(&self) -> impl Iterator<Item = Context<'_>> {
        let workers = self.workers.iter().map(WorkerSpec::context);
        workers.chain(self.setup.0.iter().map(|it| it.context()))
    }

    pub(crate) fn all_variables(&self) -> impl Iterator<Item = (&String, &Variable)> {
        self.contexts().filter_map(|it| it.env).flatten().chain(&self.env)
    }

    /// Completes the secrets with those of the mounts, and with the names that reports must show.
    pub(crate) fn add_secrets(&self, directory: &Path) -> Result<(), ApplicationError> {
        let mut mounts = self.contexts().filter_map(|it| it.mounts).chain([&self.mounts]);
        let added = mounts.try_for_each(|it| it.add_secrets(directory));
        let own = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let names = self.servers().flat_map(Server::names).chain([&own]);
        let names = names.chain(self.workers.iter().map(|it| &it.name));
        let names = names.chain(self.endpoints.iter().map(|it| &it.name));
        let names = names.chain(self.invariants.iter().map(|it| &it.name));
        names.for_each(|name| secrets::known().keep_readable(name));
        added
    }

    fn read_env_files(&mut self, sources: &Sources<'_>) -> Result<(), InvalidValue> {
        let own = self.workers.iter_mut().map(|it| (&mut it.env, &it.env_file));
        own.chain(self.setup.0.iter_mut().map(|it| (&mut it.env, &it.env_file)))
            .try_for_each(|(env, files)| sources.add_files(env, files, &self.env))?;
        sources.add_files(&mut self.env, &self.env_file, &BTreeMap::new())
    }

    pub(crate) fn longest_schedule(&self) -> Duration {
        self.workers.iter().filter_map(|it| it.every).max().unwrap_or_default()
    }

    fn recipes(&mut self, directory: &Path) -> Result<Vec<Recipe>, InvalidValue> {
        let mut recipes = Vec::new();
        for Entry(server) in &mut self.servers {
            let recipe = server.recipe(directory, &recipes);
            recipes.push(
                recipe.map_err(|why| InvalidValue::new(format!("{:?}", server.config), why))?,
            );
            self.faults.rename(&server.hosts, &server.name)?;
        }
        Ok(recipes)
    }

    fn check(&self, recipes: &[Recipe]) -> Result<(), InvalidValue> {
        let fail = |words: &str, why: String| Err(InvalidValue::new(words, why));
        if self.servers.is_empty() && self.endpoints.is_empty() {
            return fail(
                "servers",
                r#"it has no servers; add some, as in `servers = ["redis"]`"#.into(),
            );
        }
        if self.workers.iter().all(|worker| worker.reliable) {
            return fail(
                "reliable",
                "it has no worker to disturb; add a `[[worker]]` with a `command`".into(),
            );
        }
        let mut total = 0;
        for count in self.workers.iter().map(|worker| worker.count) {
            total = count.saturating_add(total);
            if count == 0 || total > MAX_WORKERS {
                let why = format!("`count` must be at least 1, and at most {MAX_WORKERS} in total");
                return fail(&format!("count = {count}"), why);
            }
        }
        let servers =
            recipes.iter().flat_map(|it| &it.processes).map(|it| (&*it.name, Target::Server));
        let mut targets = BTreeMap::from_iter(servers);
        targets.extend(self.workers.iter().map(|it| (&*it.name, Target::Worker)));
        targets.extend(self.endpoints.iter().map(|it| (&*it.name, Target::Endpoint)));
        self.faults.check(&targets)?;
        self.invariants.iter().try_for_each(|it| it.check(&targets))?;
        let intervals = self.workers.iter().map(|it| it.every);
        let intervals = intervals.chain(self.invariants.iter().map(|it| it.every));
        let times =
            [("duration", self.duration), ("warm_up", self.warm_up), ("recovery", self.recovery)];
        let health = self.workers.iter().filter_map(|it| it.health_check.as_ref());
        for (key, time) in times
            .into_iter()
            .chain(intervals.map(|it| ("every", it)))
            .chain(self.workers.iter().map(|it| ("grace", it.grace)))
            .chain(health.flat_map(|it| [("interval", it.interval), ("timeout", it.timeout)]))
        {
            if time.is_some_and(|it| !TIMES.contains(&it)) {
                return fail(&format!("{key} ="), format!("`{key}` must be from 100ms to 1day"));
            }
        }
        for (name, value) in self.all_variables() {
            check_variable(name, &value.0).map_err(|why| InvalidValue::new(name, why))?;
        }
        if self
            .workers
            .iter()
            .any(|it| it.max_restarts.is_some() && it.restart() != Restart::OnFailure)
        {
            return fail("max_restarts", r#"`max_restarts` needs `restart = "on-failure"`"#.into());
        }
        super::start_order::check(&self.workers)?;
        self.check_names(recipes)
    }

    fn check_names(&self, recipes: &[Recipe]) -> Result<(), InvalidValue> {
        // A finding's directory has only the letters and digits of the name.
        let letters =
            |name: &str| name.to_lowercase().replace(|it: char| !it.is_alphanumeric(), "");
        let mut names = BTreeSet::from([String::new(), letters(PROGRESS)]);
        for name in self.invariants.iter().map(|it| it.name.as_str()) {
            if !names.insert(letters(name)) {
                return Err(InvalidValue::new(
                    format!("{name:?}"),
                    "each invariant needs a `name` of its own",
                ));
            }
        }
        let mut hosts = BTreeSet::new();
        for (server, recipe) in self.servers().zip(recipes) {
            let own = BTreeSet::from_iter(recipe.processes.iter().map(|it| it.name.as_str()));
            if let Some(name) = own.into_iter().find(|name| !hosts.insert(*name)) {
                let why = format!(
                    "two servers have the host name `{name}`; remove one, or rename it, as in `{{ config = \"redis\", hosts = [\"cache\"] }}`"
                );
                return Err(InvalidValue::new(format!("{:?}", server.config), why));
            }
        }
        // Workers may share a name: they are numbered through.
        let workers = BTreeSet::from_iter(self.workers.iter().map(|it| &it.name));
        let aliases = self.servers().map(|it| &it.hosts);
        let aliases = aliases.chain(self.workers.iter().map(|it| &it.hosts)).flatten();
        for name in self.endpoints.iter().map(|it| &it.name).chain(workers).chain(aliases) {
            let is_allowed = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
            let is_host_name = name.starts_with(|it: char| it.is_ascii_alphabetic())
                && name.len() < 60
                && name.chars().all(is_allowed);
            if !is_host_name || !hosts.insert(name) {
                let why =
                    format!("{name:?} must be an unused host name, of letters, digits and `-`");
                return Err(InvalidValue::new(format!("{name:?}"), why));
            }
        }
        Ok(())
    }
}
