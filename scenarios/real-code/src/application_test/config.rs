//! The description of an application: `app.toml`.

use super::invariant::Invariant;
use super::limits::{Limits, Target};
use crate::{Recipe, recipe, recipe_text};
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::scenario::ScenarioError;
use locklab_sim::text::optional_duration;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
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
    servers: Vec<String>,
    pub(super) build: Option<Words>,
    pub(super) setup: Option<Words>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Variable>,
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

impl AppFile {
    /// Reads the file in this directory, and the configurations of its servers.
    pub(super) fn load(directory: &Path) -> Result<(Self, Vec<Recipe>), ScenarioError> {
        let file = directory.join(APP_FILE);
        let called = file.display().to_string().replace('\n', "\\n");
        let bytes = read_input(&file).map_err(|why| ScenarioError::unread(&called, &why, HELP))?;
        let text = String::from_utf8(bytes).map_err(|_| ScenarioError::not_text(&called))?;
        let read: Self =
            toml::from_str(&text).map_err(|why| ScenarioError::of_toml(&called, &text, &why))?;
        let recipes = read.recipes(directory).and_then(|it| read.check(&it).map(|()| it));
        let placed =
            |(words, why): Problem| ScenarioError::of_words((&called, &text), &words, why, HELP);
        Ok((read, recipes.map_err(placed)?))
    }

    pub(super) fn longest_schedule(&self) -> Duration {
        self.workers.iter().filter_map(|it| it.every).max().unwrap_or_default()
    }

    fn recipes(&self, directory: &Path) -> Result<Vec<Recipe>, Problem> {
        let read = |name: &String| {
            let beside = directory.join(name);
            let is_file = recipe_text(name).is_err() && beside.is_file();
            let called = if is_file { beside.display().to_string() } else { name.clone() };
            recipe(&called).map_err(|why| (format!("{name:?}"), why))
        };
        self.servers.iter().map(read).collect()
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
        let variables = self.workers.iter().flat_map(|it| it.env.keys()).chain(self.env.keys());
        if let Some(name) = variables.into_iter().find(|it| it.is_empty() || it.contains('=')) {
            return fail(name, format!("{name:?} is not the name of a variable"));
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
        for (written, recipe) in self.servers.iter().zip(recipes) {
            let own = BTreeSet::from_iter(recipe.processes.iter().map(|it| it.name.as_str()));
            if let Some(name) = own.into_iter().find(|name| !hosts.insert(*name)) {
                let why = format!(
                    "two servers have the host name `{name}`; remove one, or copy its configuration with `locklab adapter servers` and rename the process"
                );
                return Err((format!("{written:?}"), why));
            }
        }
        // Workers may share a name: they are numbered through.
        let workers = BTreeSet::from_iter(self.workers.iter().map(|it| &it.name));
        for name in self.endpoints.iter().map(|it| &it.name).chain(workers) {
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
