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

mod file;
mod tools;

pub use file::AdapterFile;
pub(crate) use file::Lack;

use super::RealError;
use super::recipe::Recipe;
use crate::secrets;
use locklab_contract::contract::Promise;
use locklab_driver::declaration::Declaration;
use locklab_driver::host::{RunMode, RunSpec};
use locklab_scenarios::input::read_toml;
use locklab_scenarios::scenario::ScenarioError;
use locklab_sim::Plan;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The name of the file that describes an adapter.
pub(crate) const ADAPTER_FILE: &str = "adapter.toml";

/// An adapter: a program that speaks the [line protocol](locklab_driver::line_protocol) for one lock library.
#[derive(Clone, Debug)]
pub struct Adapter {
    /// The content of its file.
    pub about: AdapterFile,
    /// Where its files are.
    pub(super) files: AdapterFiles,
    /// The file that it was loaded from, if any.
    pub(super) path: Option<PathBuf>,
    /// The variables that it gets in virtual time, besides those that every program inherits.
    pub(super) environment: BTreeMap<String, String>,
    /// The options in its file.
    own_options: Map<String, Value>,
}

/// Where the files of an adapter are.
#[derive(Clone, Debug)]
pub(super) enum AdapterFiles {
    /// In this directory.
    Folder(PathBuf),
    /// Embedded in this program, by name.
    Shipped(&'static [(&'static str, &'static str)]),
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
        let text = read_toml(&file).map_err(|error| unread(&error))?;
        let help = "`locklab adapter new my-lock` creates a template";
        Ok(Self { path: Some(file), ..Self::parse(&called, &text, folder, help)? })
    }

    /// Reads the text of an `adapter.toml`, whose command runs in this directory.
    pub fn parse(
        called: &str,
        text: &str,
        folder: PathBuf,
        help: &str,
    ) -> Result<Self, ScenarioError> {
        secrets::known().add_file(text);
        let mut about = AdapterFile::parse(text)
            .map_err(|error| ScenarioError::of_toml(called, text, &error))?;
        about.resolve_and_check(&folder).map_err(|invalid| invalid.in_file(called, text, help))?;
        Ok(Self::new(about, AdapterFiles::Folder(folder)))
    }

    fn new(about: AdapterFile, files: AdapterFiles) -> Self {
        let own_options = about.options.clone();
        Self { about, files, path: None, environment: BTreeMap::new(), own_options }
    }

    /// Has the secrets in its options, commands and variables masked. Returns true if there are any.
    pub(crate) fn add_secrets(&self) -> bool {
        let AdapterFile { options, command, build, probe, .. } = &self.about;
        let mut known = secrets::known();
        let has_inherited = !self.environment.is_empty() && known.add_inherited();
        known.add_settings("", &json!({ "options": options, "commands": [command, build, probe] }))
            || has_inherited
    }

    /// Its options as a finding records them. A replay takes a secret from the adapter's file, or asks for it.
    pub(crate) fn saved_options(&self) -> Map<String, Value> {
        let saved = self.about.options.iter().filter_map(|(key, value)| {
            let saved = secrets::saved_option(key, value);
            (saved == *value || self.own_options.get(key) != Some(value))
                .then(|| (key.clone(), saved))
        });
        saved.collect()
    }

    /// Sets further variables for its command in virtual time, which come from those of this process.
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
            command,
            servers: servers.iter().map(|&name| name.to_owned()).collect(),
            lease: file::default_lease(),
            ..AdapterFile::default()
        };
        Self::new(about, AdapterFiles::Folder(folder))
    }

    /// A shipped adapter.
    pub(super) fn shipped(files: &'static [(&'static str, &'static str)]) -> Self {
        let text =
            files.iter().find(|(name, _)| *name == ADAPTER_FILE).map_or("", |(_, text)| text);
        let about = AdapterFile::parse(text).expect("shipped adapters are tested");
        Self::new(about, AdapterFiles::Shipped(files))
    }

    /// The error for a command that cannot be started.
    pub(super) fn start_failed(&self, error: &dyn Display) -> RealError {
        let how = format!("`{}` cannot be started: {error}", self.about.command.join(" "));
        let how = secrets::mask_report(&how).into_owned();
        RealError::Adapter { name: self.about.name.clone(), how }
    }

    /// Returns true if its description names these servers.
    pub fn is_for(&self, servers: &Recipe) -> bool {
        self.about.servers.iter().any(|listed| servers.is_called(listed))
    }

    /// Returns a warning if these servers share no kind of process with any recipe that it lists.
    pub fn server_warning(&self, servers: &Recipe) -> Option<String> {
        let has = |name: &str| servers.processes.iter().any(|process| process.name == name);
        let listed = self.about.servers.iter().filter_map(|name| crate::recipe(name).ok());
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
    pub(crate) fn promises(&self, servers: &Recipe, lease: Duration) -> Vec<Promise> {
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
    pub(crate) fn promises_with_defaults(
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
