//! The keys of `adapter.toml`, and their validation.

use crate::error::InvalidValue;
use crate::promises::WrittenPromise;
use crate::shipped::{recipe, recipe_text};
use locklab_contract::text::duration;
use locklab_scenarios::program;
use locklab_sim::names::unknown;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The contents of `adapter.toml`.
#[derive(Clone, PartialEq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "the description of an adapter")]
pub struct AdapterFile {
    /// Its name in reports.
    pub name: String,
    /// A one-line description of the lock.
    #[serde(default)]
    pub about: String,
    /// The URL of the library's documentation.
    #[serde(default)]
    pub source: String,
    /// The command that runs it, in its directory.
    pub command: Vec<String>,
    /// A command that runs once beforehand, in its directory, such as a compiler.
    #[serde(default)]
    pub build: Vec<String>,
    /// A command that fails if a dependency is missing.
    #[serde(default)]
    pub probe: Vec<String>,
    /// How to install the dependencies.
    #[serde(default)]
    pub install: String,
    /// The server recipes that it supports. The first is the default.
    pub servers: Vec<String>,
    /// The default lease. A shorter lease makes runs faster, but some libraries have a minimum.
    #[serde(default = "default_lease", with = "duration")]
    pub lease: Duration,
    /// The most similar built-in lock, whose results are shown next to the library's.
    pub simulated_as: Option<String>,
    /// The options that are sent with `init`.
    #[serde(default)]
    pub options: Map<String, Value>,
    /// Promises that replace the default promises for their guarantees.
    #[serde(default, rename = "promise")]
    pub promises: Vec<WrittenPromise>,
    /// The ways of calling the library, which the option `entry_point` selects. The option is the
    /// first of them by default. The list is empty if there is only one way.
    #[serde(default)]
    pub(crate) entry_points: Vec<String>,
    #[serde(default)]
    pub(crate) lacks: Vec<Lack>,
    /// True if one acquire can take several locks.
    #[serde(default)]
    pub(crate) several_names: bool,
    /// How long the lock may refuse grants after a server starts.
    #[serde(default, deserialize_with = "start_delay")]
    pub(crate) start_delay: Duration,
}

/// A call or setting that the library does not have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Lack {
    /// It has no ownership check. The answers to `check` are then the adapter's or the kit's, and
    /// say nothing about the library.
    Check,
    /// Its acquire has no timeout. The adapter or the kit then abandons the call at its deadline.
    /// The call keeps waiting, and a late grant is released at once.
    TimedAcquire,
    /// The adapter cannot set the lease, because the library or the servers fix it.
    LeaseSetting,
    /// An acquire may give up long before its timeout.
    Waiting,
}

fn start_delay<'de, D: serde::Deserializer<'de>>(input: D) -> Result<Duration, D::Error> {
    let delay = Some(duration::deserialize(input)?).filter(|delay| delay.as_secs() < 3600);
    delay.ok_or_else(|| serde::de::Error::custom("`start_delay` must be under one hour"))
}

pub(super) fn default_lease() -> Duration {
    Duration::from_secs(1)
}

impl AdapterFile {
    /// Reads the keys, and adds the options `entry_point` and `lacks` for the adapter.
    pub(super) fn parse(text: &str) -> Result<Self, toml::de::Error> {
        let mut file: Self = toml::from_str(text)?;
        if let Some(first) = file.entry_points.first() {
            file.options.entry("entry_point").or_insert_with(|| json!(first));
        }
        if !file.lacks.is_empty() {
            file.options.insert("lacks".to_owned(), json!(file.lacks));
        }
        Ok(file)
    }

    pub(crate) fn lacks(&self, lack: Lack) -> bool {
        self.lacks.contains(&lack)
    }

    /// Returns an error message if the option `entry_point` selects none of the declared ones.
    pub(crate) fn unknown_entry_point(&self) -> Option<String> {
        let (selected, known) = (self.options.get("entry_point")?, &self.entry_points);
        let selected = selected.as_str().map_or_else(|| selected.to_string(), str::to_owned);
        (!known.is_empty() && !known.contains(&selected))
            .then(|| unknown("entry point", &selected, known.iter().map(String::as_str)))
    }

    /// Validates the values, and resolves the paths in `servers` that exist relative to the file's
    /// directory.
    pub(super) fn resolve_and_check(&mut self, directory: &Path) -> Result<(), InvalidValue> {
        for (key, is_wrong, why) in [
            ("name", self.name.is_empty(), "is empty"),
            ("command", self.command.is_empty(), "is empty"),
            ("servers", self.servers.is_empty(), "is empty"),
            ("lease", self.lease < Duration::from_millis(100), "is shorter than 100ms"),
        ] {
            if is_wrong {
                return Err(InvalidValue::new(format!("{key} ="), format!("`{key}` {why}")));
            }
        }
        if let Some(lock) = &self.simulated_as {
            program::locks()
                .entry(lock)
                .map_err(|why| InvalidValue::new(format!("{lock:?}"), why))?;
        }
        let mut names = Vec::new();
        // A Rust test supplies its own cluster.
        for called in self.servers.iter_mut().filter(|it| *it != crate::Recipe::CLUSTER) {
            let (written, beside) = (format!("{called:?}"), directory.join(&*called));
            if recipe_text(called).is_err() && beside.is_file() {
                *called = beside.components().collect::<PathBuf>().display().to_string();
            }
            names.push(recipe(called).map_err(|why| InvalidValue::new(written, why))?.name);
        }
        let mut promised = self.promises.iter().flat_map(WrittenPromise::servers);
        match promised.find(|name| !names.contains(name)) {
            Some(name) => {
                let why = unknown(
                    "server configuration for this adapter",
                    name,
                    names.iter().map(String::as_str),
                );
                Err(InvalidValue::new(format!("{name:?}"), why))
            }
            None => Ok(()),
        }
    }
}
