//! The keys of a server configuration that describe its servers as a whole.
//!
//! ```toml
//! ports = { redis = 6379 }
//! setup = [["redis-cli", "-p", "{port}", "SET", "counter", "0"]]
//! keeps_locks = { restart = true, failover = false }
//! real_paths = ["/mnt/shared"]
//! ```
//!
//! A [`Recipe`] cannot gain fields, so these keys are read from the text that it came from.

use super::placeholder::first_invalid;
use super::recipe::{ClientTarget, FailoverCommand, ProcessRecipe, Recipe, ServerCheck};
use super::shipped::recipe_text;
use locklab_host::RealError;
use locklab_sim::names::unknown;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

/// All keys of a server configuration. [`Recipe`] and [`Deployment`] document them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a server configuration")]
pub(crate) struct RecipeFile {
    name: String,
    #[serde(default)]
    about: String,
    #[serde(default)]
    clients_reach: ClientTarget,
    fail_over: Option<FailoverCommand>,
    simulated_as: Option<String>,
    #[serde(default)]
    simulated_with: Map<String, Value>,
    process: Vec<ProcessRecipe>,
    #[serde(default)]
    ports: BTreeMap<String, NonZeroU16>,
    #[serde(default)]
    setup: Vec<Vec<String>>,
    #[serde(default)]
    keeps_locks: KeepsLocks,
    maintenance: Option<ServerCheck>,
    #[serde(default)]
    real_paths: Vec<PathBuf>,
}

/// What a server configuration specifies in addition to its [`Recipe`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Deployment {
    /// The main ports in virtual time, by the name of the process. Others are assigned.
    pub(crate) ports: BTreeMap<String, NonZeroU16>,
    /// Commands that run once when all servers are ready, with the first one's placeholders,
    /// directory and user.
    pub(crate) setup: Vec<Vec<String>>,
    pub(crate) keeps_locks: KeepsLocks,
    /// What an operator may do to a running server without ending any lock.
    pub(crate) maintenance: Option<ServerCheck>,
    /// The real files and directories that all nodes share and may change in virtual time.
    pub(crate) real_paths: Vec<PathBuf>,
}

/// The faults across which the servers promise to keep every lock, and the order of tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct KeepsLocks {
    /// Servers crash or lose power, and restart with their disks.
    pub(crate) restart: bool,
    /// Another server becomes the leader.
    pub(crate) failover: bool,
}

impl RecipeFile {
    pub(crate) fn split(self) -> (Recipe, Deployment) {
        let Self { name, about, clients_reach, fail_over, simulated_as, simulated_with, .. } = self;
        let Self { process: processes, ports, setup, keeps_locks, maintenance, .. } = self;
        let real_paths = self.real_paths;
        let recipe = Recipe {
            name,
            called: String::new(),
            about,
            clients_reach,
            fail_over,
            simulated_as,
            simulated_with,
            processes,
        };
        (recipe, Deployment { ports, setup, keeps_locks, maintenance, real_paths })
    }

    /// Resolves what is relative to the file's directory: `{here}`, `real_paths`, and each
    /// `path` that exists there.
    pub(crate) fn resolve_paths(&mut self, directory: &Path) {
        let here = directory.display().to_string();
        self.real_paths.iter_mut().for_each(|path| *path = directory.join(&*path));
        let mut texts: Vec<&mut String> = self.setup.iter_mut().flatten().collect();
        texts.extend(self.fail_over.iter_mut().flat_map(|failover| &mut failover.run));
        texts.extend(self.maintenance.iter_mut().flat_map(|check| &mut check.run));
        for process in &mut self.process {
            for path in &mut process.path {
                let fixed_part = path.split("/*").next().unwrap_or_default();
                if directory.join(fixed_part).exists() {
                    *path = directory.join(&*path).display().to_string();
                }
            }
            let ProcessRecipe { version, path, files, prepare, start, clean, .. } = process;
            let checks = [Some(&mut process.ready), process.leads.as_mut(), process.flush.as_mut()];
            let checks = checks.into_iter().flatten().map(|check| &mut check.run);
            let lists = [version, path, start, clean].into_iter().chain(prepare).chain(checks);
            texts.extend(lists.flatten().chain(files.values_mut()));
        }
        texts.into_iter().for_each(|text| *text = text.replace("{here}", &here));
    }
}

impl From<RecipeFile> for Recipe {
    fn from(file: RecipeFile) -> Self {
        file.split().0
    }
}

impl Deployment {
    /// Reads the configuration that a recipe is `called`. A recipe that a program has built has
    /// none, and gets the defaults.
    pub(crate) fn of(recipe: &Recipe) -> Result<Self, RealError> {
        let file = Path::new(recipe.source());
        let read = match recipe_text(&recipe.called) {
            Ok(text) => toml::from_str(text).map(RecipeFile::split).map_err(|it| it.to_string()),
            Err(_) if file.is_file() => Recipe::read(file).map_err(|it| it.to_string()),
            Err(_) => return Ok(Self::default()),
        };
        let unreadable = |why| RealError::Server {
            name: recipe.name.clone(),
            how: format!("has a configuration that cannot be read any more: {why}"),
        };
        read.map(|(_, deployment)| deployment).map_err(unreadable)
    }

    /// The main port of a process in virtual time, if the configuration sets it.
    pub(crate) fn port(&self, process: &ProcessRecipe) -> Option<u16> {
        self.ports.get(&process.name).map(|port| port.get())
    }

    /// Whether locks and tokens outlive every restart and failover that these servers can have.
    pub(crate) fn is_durable(&self, recipe: &Recipe) -> bool {
        self.keeps_locks.restart && (self.keeps_locks.failover || !recipe.fails_over())
    }

    /// Validates the values. An error is the offending text, and the reason.
    pub(crate) fn check(&self, recipe: &Recipe) -> Result<(), (String, String)> {
        let names = || recipe.processes.iter().map(|process| process.name.as_str());
        if let Some(name) = self.ports.keys().find(|name| names().all(|it| it != *name)) {
            return Err((name.clone(), unknown("process", name, names())));
        }
        if let Some(path) = self.real_paths.iter().find(|path| !path.exists()) {
            let why = format!("{} in `real_paths` does not exist; create it", path.display());
            return Err(("real_paths".to_owned(), why));
        }
        if self.setup.iter().any(Vec::is_empty) {
            return Err(("setup".to_owned(), "a command in `setup` is empty".to_owned()));
        }
        let count = recipe.each().count();
        match self.setup.iter().flatten().find_map(|word| first_invalid(word, count)) {
            Some(invalid) => {
                let why = format!("`{invalid}` stands for nothing in `setup`");
                Err((invalid, why))
            }
            None => Ok(()),
        }
    }
}
