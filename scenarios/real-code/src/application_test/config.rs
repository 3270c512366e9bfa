//! The description of an application: `app.toml`.

use super::context::{Context, Paths, Setup, add_env_files, why_invalid};
use super::invariant::Invariant;
use super::limits::{Limits, Target};
use super::server::{Entry, Server};
use crate::Recipe;
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::scenario::ScenarioError;
use locklab_sim::text::optional_duration;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The name of the file that describes an application.
pub const APP_FILE: &str = "app.toml";

/// The name of the progress check in reports.
pub(super) const PROGRESS: &str = "work resumes";

/// The name of the built-in check that no worker ends in a crash loop.
pub(super) const RECOVERY: &str = "workers recover";

const MAX_WORKERS: usize = 32;
const TIMES: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(100)..=Duration::from_secs(86_400);

const HELP: &str = "`locklab test DIR --new` creates a working example";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AppFile {
    #[serde(default)]
    servers: Vec<Entry>,
    pub(super) build: Option<Words>,
    #[serde(default)]
    pub(super) setup: Setup,
    /// Once the file is loaded, every `env` includes the variables of its `env_file`.
    #[serde(default)]
    pub(super) env: BTreeMap<String, Variable>,
    #[serde(default)]
    env_file: Paths,
    /// The directories that come first in `PATH`.
    #[serde(default)]
    pub(super) path: Paths,
    /// The shortest run.
    #[serde(default, with = "optional_duration")]
    pub(super) duration: Option<Duration>,
    /// How long the workers run before the snapshot.
    #[serde(default, with = "optional_duration")]
    pub(super) warm_up: Option<Duration>,
    /// How long after the faults a check may go on failing.
    #[serde(default, with = "optional_duration")]
    pub(super) recovery: Option<Duration>,
    #[serde(default, rename = "worker")]
    pub(super) workers: Vec<WorkerSpec>,
    #[serde(default, rename = "invariant")]
    pub(super) invariants: Vec<Invariant>,
    /// Prints the amount of finished work.
    pub(super) progress: Option<Words>,
    #[serde(default, rename = "endpoint")]
    pub(super) endpoints: Vec<Endpoint>,
    #[serde(default)]
    pub(super) faults: Limits,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WorkerSpec {
    #[serde(default = "default_name")]
    pub(super) name: String,
    pub(super) command: Words,
    #[serde(default = "one")]
    pub(super) count: usize,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Variable>,
    #[serde(default)]
    env_file: Paths,
    directory: Option<PathBuf>,
    #[serde(default)]
    path: Paths,
    /// Further host names.
    #[serde(default)]
    pub(super) hosts: Vec<String>,
    restart: Option<Restart>,
    #[serde(default, with = "optional_duration")]
    pub(super) every: Option<Duration>,
    /// The time from `SIGTERM` to `SIGKILL`.
    #[serde(default, with = "optional_duration")]
    pub(super) grace: Option<Duration>,
    /// Whether it is spared all faults of its own.
    #[serde(default)]
    pub(super) reliable: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Restart {
    Always,
    OnFailure,
    Never,
    /// Always, but at systemd's default pace and within its start limit.
    Systemd,
}

/// An HTTP server that records its requests.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Endpoint {
    pub(super) name: String,
    #[serde(default = "http_port")]
    pub(super) port: std::num::NonZeroU16,
    pub(super) reply: Option<String>,
}

/// A command: a list of words, or a line for the shell.
#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) struct Words(pub(super) Vec<String>);

#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) struct Variable(pub(super) String);

fn default_name() -> String {
    "worker".to_owned()
}

fn one() -> usize {
    1
}

fn http_port() -> std::num::NonZeroU16 {
    std::num::NonZeroU16::new(80).expect("it is not zero")
}

impl Words {
    pub(super) fn shell(line: &str) -> Self {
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

impl WorkerSpec {
    pub(super) fn context(&self) -> Context<'_> {
        Context { directory: self.directory.as_deref(), path: &self.path.0, env: Some(&self.env) }
    }

    /// Whether a rolling deploy replaces it. Only a service under an orchestrator has those.
    pub(super) fn is_deployed(&self) -> bool {
        self.restart() == Restart::Always && self.every.is_none() && !self.reliable
    }

    pub(super) fn restart(&self) -> Restart {
        self.restart.unwrap_or(if self.every.is_some() { Restart::Never } else { Restart::Always })
    }
}

/// The offending text of the file, and the reason.
pub(super) type Problem = (String, String);

/// The first header that has single brackets instead of double ones, or the reverse.
fn wrong_brackets(text: &str) -> Option<Problem> {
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
        Some((header.to_owned(), why))
    })
}

impl AppFile {
    /// Reads the file in this directory, and the configurations of its servers.
    pub(super) fn load(directory: &Path) -> Result<(Self, Vec<Recipe>), ScenarioError> {
        let file = directory.join(APP_FILE);
        let called = file.display().to_string().replace('\n', "\\n");
        let bytes = read_input(&file).map_err(|why| ScenarioError::unread(&called, &why, HELP))?;
        let text = String::from_utf8(bytes).map_err(|_| ScenarioError::not_text(&called))?;
        let placed =
            |(words, why): Problem| ScenarioError::of_words((&called, &text), &words, why, HELP);
        let mut read: Self = toml::from_str(&text).map_err(|why| {
            wrong_brackets(&text)
                .map_or_else(|| ScenarioError::of_toml(&called, &text, &why), placed)
        })?;
        read.read_env_files(directory).map_err(placed)?;
        let recipes = read.recipes(directory).and_then(|it| read.check(&it).map(|()| it));
        Ok((read, recipes.map_err(placed)?))
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = &Server> {
        self.servers.iter().map(|entry| &entry.0)
    }

    pub(super) fn env_files(&self) -> impl Iterator<Item = &PathBuf> {
        let own = self.workers.iter().map(|it| &it.env_file);
        let own = own.chain(self.setup.0.iter().map(|it| &it.env_file));
        own.chain([&self.env_file]).flat_map(|it| &it.0)
    }

    pub(super) fn contexts(&self) -> impl Iterator<Item = Context<'_>> {
        let workers = self.workers.iter().map(WorkerSpec::context);
        workers.chain(self.setup.0.iter().map(|it| it.context()))
    }

    fn read_env_files(&mut self, directory: &Path) -> Result<(), Problem> {
        let own = self.workers.iter_mut().map(|it| (&mut it.env, &it.env_file));
        let own = own.chain(self.setup.0.iter_mut().map(|it| (&mut it.env, &it.env_file)));
        own.chain([(&mut self.env, &self.env_file)])
            .try_for_each(|(env, files)| add_env_files(env, files, directory))
    }

    pub(super) fn longest_schedule(&self) -> Duration {
        self.workers.iter().filter_map(|it| it.every).max().unwrap_or_default()
    }

    fn recipes(&mut self, directory: &Path) -> Result<Vec<Recipe>, Problem> {
        let mut recipes = Vec::new();
        for Entry(server) in &mut self.servers {
            let recipe = server.recipe(directory, &recipes);
            recipes.push(recipe.map_err(|why| (format!("{:?}", server.config), why))?);
            self.faults.rename(&server.hosts, &server.name)?;
        }
        Ok(recipes)
    }

    fn check(&self, recipes: &[Recipe]) -> Result<(), Problem> {
        let fail = |words: &str, why: String| Err((words.to_owned(), why));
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
        for (key, time) in times
            .into_iter()
            .chain(intervals.map(|it| ("every", it)))
            .chain(self.workers.iter().map(|it| ("grace", it.grace)))
        {
            if time.is_some_and(|it| !TIMES.contains(&it)) {
                return fail(&format!("{key} ="), format!("`{key}` must be from 100ms to 1day"));
            }
        }
        for (name, value) in self.contexts().filter_map(|it| it.env).flatten().chain(&self.env) {
            why_invalid(name, &value.0).map_or(Ok(()), |why| fail(name, why))?;
        }
        self.check_names(recipes)
    }

    fn check_names(&self, recipes: &[Recipe]) -> Result<(), Problem> {
        // A finding's directory has only the letters and digits of the name.
        let letters =
            |name: &str| name.to_lowercase().replace(|it: char| !it.is_alphanumeric(), "");
        let mut names = BTreeSet::from([String::new(), letters(PROGRESS)]);
        for name in self.invariants.iter().map(|it| it.name.as_str()) {
            if !names.insert(letters(name)) {
                return Err((
                    format!("{name:?}"),
                    "each invariant needs a `name` of its own".into(),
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
                return Err((format!("{:?}", server.config), why));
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
                return Err((format!("{name:?}"), why));
            }
        }
        Ok(())
    }
}
