//! The description of an adapter: `adapter.toml`.
//!
//! ```toml
//! name = "redis-py"
//! about = "redis-py's Lock: SET NX PX with a random value, and scripts that compare it"
//! command = ["python3", "adapter.py"]
//! probe = ["python3", "-c", "import redis"]
//! install = "pip install redis"
//! servers = ["redis", "redis-synced"]
//! ```
//!
//! An adapter is a directory with this file and whatever its command needs. The command runs in
//! that directory.

mod interface;
mod tools;

use super::RealError;
use super::promises::WrittenPromise;
use super::recipe::Recipe;
use super::shipped::{recipe, recipe_text};
use interface::{Interface, WrittenAdapter};
use locklab_host::declaration::Declaration;
use locklab_host::host::{RunMode, RunSpec};
use locklab_protocols::contract::Promise;
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::program;
use locklab_scenarios_core::scenario::ScenarioError;
use locklab_sim::Plan;
use locklab_sim::names::unknown;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The name of the file that describes an adapter.
pub const ADAPTER_FILE: &str = "adapter.toml";

const DEFAULT_LEASE: Duration = Duration::from_secs(1);

/// An adapter: a program that speaks the [line protocol](super::line_protocol) for one lock library.
#[derive(Clone, Debug)]
pub struct Adapter {
    /// The content of its file.
    pub about: AdapterFile,
    /// Where its files are.
    pub(super) files: AdapterFiles,
    /// The file that it was loaded from, if any.
    pub(super) path: Option<PathBuf>,
    interface: Interface,
    /// The variables that it gets in virtual time, besides those that every program inherits.
    pub(super) environment: BTreeMap<String, String>,
}

/// Where the files of an adapter are.
#[derive(Clone, Debug)]
pub(super) enum AdapterFiles {
    /// In this directory.
    Folder(PathBuf),
    /// Embedded in this program, by name.
    Shipped(&'static [(&'static str, &'static str)]),
}

/// The contents of `adapter.toml`.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(from = "WrittenAdapter")]
pub struct AdapterFile {
    /// Its name in reports.
    pub name: String,
    /// A one-line description of the lock.
    pub about: String,
    /// The URL of the library's documentation.
    pub source: String,
    /// The command that runs it, in its directory.
    pub command: Vec<String>,
    /// A command that runs once beforehand, in its directory, such as a compiler.
    pub build: Vec<String>,
    /// A command that fails if a dependency is missing.
    pub probe: Vec<String>,
    /// How to install the dependencies.
    pub install: String,
    /// The server recipes that it supports. The first is the default.
    pub servers: Vec<String>,
    /// The default lease. A shorter lease makes runs faster, but some libraries have a minimum.
    pub lease: Duration,
    /// The most similar built-in lock, whose results are shown next to the library's.
    pub simulated_as: Option<String>,
    /// The options that are sent with `init`.
    pub options: Map<String, Value>,
    /// Promises that replace the default promises for their guarantees.
    pub promises: Vec<WrittenPromise>,
}

impl AdapterFile {
    /// Validates the values, and resolves the paths in `servers` that exist relative to the file's
    /// directory. An error is the offending text, and the reason.
    fn resolve_and_check(&mut self, directory: &Path) -> Result<(), (String, String)> {
        for (key, is_wrong, why) in [
            ("name", self.name.is_empty(), "is empty"),
            ("command", self.command.is_empty(), "is empty"),
            ("servers", self.servers.is_empty(), "is empty"),
            ("lease", self.lease < Duration::from_millis(100), "is shorter than 100ms"),
        ] {
            if is_wrong {
                return Err((format!("{key} ="), format!("`{key}` {why}")));
            }
        }
        if let Some(lock) = &self.simulated_as {
            program::locks().entry(lock).map_err(|why| (format!("{lock:?}"), why.to_string()))?;
        }
        let mut names = Vec::new();
        for called in &mut self.servers {
            let (written, beside) = (format!("{called:?}"), directory.join(&*called));
            if recipe_text(called).is_err() && beside.is_file() {
                *called = beside.components().collect::<PathBuf>().display().to_string();
            }
            names.push(recipe(called).map_err(|why| (written, why))?.name);
        }
        let mut promised = self.promises.iter().flat_map(WrittenPromise::servers);
        match promised.find(|name| !names.contains(name)) {
            Some(name) => {
                let why = unknown(
                    "server configuration for this adapter",
                    name,
                    names.iter().map(String::as_str),
                );
                Err((format!("{name:?}"), why))
            }
            None => Ok(()),
        }
    }
}

impl Adapter {
    /// Reads the adapter at a path: a directory, its `adapter.toml`, or an executable.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or invalid. The message has the line number.
    pub fn load(path: &Path, servers: &[&str]) -> Result<Self, ScenarioError> {
        let file = if path.is_dir() { path.join(ADAPTER_FILE) } else { path.to_owned() };
        let called = file.display().to_string().replace('\n', "\\n");
        let unread = |error: &std::io::Error| {
            let help = format!(
                "pass the directory of an adapter, its `{ADAPTER_FILE}`, or a program; \
                 `locklab adapter new` creates an adapter"
            );
            ScenarioError::unread(&called, error, &help)
        };
        let file = std::path::absolute(&file).map_err(|error| unread(&error))?;
        let folder = file.parent().unwrap_or(Path::new("/")).to_owned();
        if file.extension().is_none_or(|ending| ending != "toml") {
            file.metadata().map_err(|error| unread(&error))?;
            return Ok(Self {
                path: Some(file.clone()),
                ..Self::of_program(&file, folder, servers)
            });
        }
        let bytes = read_input(&file).map_err(|error| unread(&error))?;
        let text = String::from_utf8(bytes).map_err(|_| ScenarioError::not_text(&called))?;
        let help = "`locklab adapter new my-lock` creates a template";
        Ok(Self { path: Some(file), ..Self::parse((&called, &text), folder, help)? })
    }

    /// Reads the text of an `adapter.toml`, whose command runs in this directory.
    #[doc(hidden)]
    pub fn parse(
        (called, text): (&str, &str),
        folder: PathBuf,
        help: &str,
    ) -> Result<Self, ScenarioError> {
        let (mut about, interface) = toml::from_str(text)
            .map(WrittenAdapter::split)
            .map_err(|error| ScenarioError::of_toml(called, text, &error))?;
        about
            .resolve_and_check(&folder)
            .map_err(|(words, why)| ScenarioError::of_words((called, text), &words, why, help))?;
        Ok(Self::new(about, AdapterFiles::Folder(folder), interface))
    }

    fn new(about: AdapterFile, files: AdapterFiles, interface: Interface) -> Self {
        Self { about, files, path: None, interface, environment: BTreeMap::new() }
    }

    /// Sets further variables for its command in virtual time.
    #[doc(hidden)]
    #[must_use]
    pub fn with_environment(self, environment: BTreeMap<String, String>) -> Self {
        Self { environment, ..self }
    }

    /// An executable without an `adapter.toml`.
    fn of_program(program: &Path, folder: PathBuf, servers: &[&str]) -> Self {
        let name = program.file_stem().map_or_else(String::new, |it| it.to_string_lossy().into());
        let command = vec![program.display().to_string()];
        Self::of_command(name, command, folder, servers)
    }

    /// A command without an `adapter.toml`, run in this directory.
    pub fn of_command(
        name: String,
        command: Vec<String>,
        folder: PathBuf,
        servers: &[&str],
    ) -> Self {
        let about = AdapterFile {
            name,
            about: "an adapter without a description".to_owned(),
            source: String::new(),
            command,
            build: Vec::new(),
            probe: Vec::new(),
            install: String::new(),
            servers: servers.iter().map(|&name| name.to_owned()).collect(),
            lease: DEFAULT_LEASE,
            simulated_as: None,
            options: Map::new(),
            promises: Vec::new(),
        };
        Self::new(about, AdapterFiles::Folder(folder), Interface::default())
    }

    /// A shipped adapter.
    pub(super) fn shipped(files: &'static [(&'static str, &'static str)]) -> Self {
        let text =
            files.iter().find(|(name, _)| *name == ADAPTER_FILE).map_or("", |(_, text)| text);
        let written: WrittenAdapter = toml::from_str(text).expect("shipped adapters are tested");
        let (about, interface) = written.split();
        Self::new(about, AdapterFiles::Shipped(files), interface)
    }

    /// The error for a command that cannot be started.
    pub(super) fn start_failed(&self, error: &dyn Display) -> RealError {
        let how = format!("`{}` cannot be started: {error}", self.about.command.join(" "));
        RealError::Adapter { name: self.about.name.clone(), how }
    }

    /// Returns true if its description names these servers.
    pub fn is_for(&self, servers: &Recipe) -> bool {
        self.about.servers.iter().any(|listed| servers.is_called(listed))
    }

    /// Returns a warning if these servers share no kind of process with any recipe that it lists.
    pub fn server_warning(&self, servers: &Recipe) -> Option<String> {
        let has = |name: &str| servers.processes.iter().any(|process| process.name == name);
        let listed = self.about.servers.iter().filter_map(|name| super::recipe(name).ok());
        let kinds: Vec<_> = listed.flat_map(|recipe| recipe.processes).collect();
        (!kinds.is_empty() && !kinds.iter().any(|process| has(&process.name))).then(|| {
            format!(
                "adapter `{}` is for {}, and may not work with `{}`; if it does, add that to \
                 `servers` in adapter.toml",
                self.about.name,
                self.about.servers.join(", "),
                servers.called
            )
        })
    }

    /// The promises in its file for these servers and this lease. There are none for servers that
    /// it does not list.
    pub fn promises(&self, servers: &Recipe, lease: Duration) -> Vec<Promise> {
        let is_for = self.is_for(servers);
        let here = self.about.promises.iter();
        let here = here.filter(|promise| is_for && promise.is_for(&servers.name));
        here.map(|promise| promise.with_lease(lease)).collect()
    }

    /// A run of this adapter that follows its plan, and records no trace.
    pub(crate) fn run_spec<'a>(
        &'a self,
        servers: &'a Recipe,
        plan: Arc<Plan>,
        lease: Duration,
        seed: u64,
    ) -> RunSpec<'a> {
        // The virtual-time engine ends runs itself when the process is asked to stop.
        static NEVER: AtomicBool = AtomicBool::new(false);
        RunSpec {
            name: &self.about.name,
            servers: servers.each().count(),
            promises: Box::new(move |it| self.promises_with_defaults(servers, lease, it)),
            plan,
            seed,
            lease,
            options: self.about.options.clone(),
            mode: RunMode::AsPlanned,
            traces: false,
            stop: &NEVER,
        }
    }

    /// Its written promises, and the default promises for the guarantees that its file does not
    /// mention. Defaults also apply to servers that the file does not list.
    pub fn promises_with_defaults(
        &self,
        servers: &Recipe,
        lease: Duration,
        declaration: Declaration,
    ) -> Vec<Promise> {
        let written = self.about.promises.iter().map(|it| it.with_lease(lease).guarantee);
        let written: Vec<_> = written.collect();
        let mut promises = declaration.default_promises(lease);
        promises.retain(|promise| !written.contains(&promise.guarantee));
        promises.extend(self.promises(servers, lease));
        promises.sort_by_key(|promise| promise.guarantee);
        promises
    }
}
