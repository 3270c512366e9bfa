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
//! An adapter is a folder with this file and whatever its command needs; the command runs in that folder.

use super::RealError;
use super::promises::WrittenPromise;
use super::recipe::Recipe;
use super::shipped::recipe;
use crate::input::read_input;
use crate::program;
use crate::scenario::ScenarioError;
use locklab_protocols::contract::Promise;
use locklab_sim::names::unknown;
use locklab_sim::text::duration;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The name of the file that describes an adapter.
pub const ADAPTER_FILE: &str = "adapter.toml";

/// An adapter: a program that speaks the [line protocol](super::line_protocol) for one lock library.
#[derive(Clone, Debug)]
pub struct Adapter {
    /// The content of its file.
    pub about: AdapterFile,
    /// Where its files are.
    pub(super) files: AdapterFiles,
    /// The file that it was loaded from, if any.
    pub(super) path: Option<PathBuf>,
}

/// Where the files of an adapter are.
#[derive(Clone, Debug)]
pub(super) enum AdapterFiles {
    /// In this folder.
    Folder(PathBuf),
    /// In this program, by their names.
    Shipped(&'static [(&'static str, &'static str)]),
}

/// The description of an adapter in its file.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdapterFile {
    /// Its name in reports.
    pub name: String,
    /// The lock in one line.
    #[serde(default)]
    pub about: String,
    /// Where its promises are from.
    #[serde(default)]
    pub source: String,
    /// The command that runs it, in its folder.
    pub command: Vec<String>,
    /// A command that is run once before it, in its folder: a compiler, say.
    #[serde(default)]
    pub build: Vec<String>,
    /// A command that fails where something is missing that the adapter needs.
    #[serde(default)]
    pub probe: Vec<String>,
    /// The way to install what is missing.
    #[serde(default)]
    pub install: String,
    /// The recipes of servers that it is meant for; the first is the usual one.
    pub servers: Vec<String>,
    /// The lease in runs, unless somebody asks for another one. Shorter leases make shorter runs, and
    /// some libraries take none under so many seconds.
    #[serde(default = "one_second", with = "duration")]
    pub lease: Duration,
    /// The lock of the simulator that is nearest to it: its predictions stand beside what came out.
    #[serde(default)]
    pub simulated_as: Option<String>,
    /// Options that its `init` gets.
    #[serde(default)]
    pub options: Map<String, Value>,
    /// The promises of its documentation.
    #[serde(default, rename = "promise")]
    pub promises: Vec<WrittenPromise>,
}

fn one_second() -> Duration {
    Duration::from_secs(1)
}

impl AdapterFile {
    /// Checks what its types cannot. An error is the words of the file that are wrong, and why.
    fn check(&self) -> Result<(), (String, String)> {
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
        for called in &self.servers {
            names.push(recipe(called).map_err(|why| (format!("{called:?}"), why))?.name);
        }
        let mut promised = self.promises.iter().flat_map(WrittenPromise::servers);
        match promised.find(|name| !names.contains(name)) {
            Some(name) => {
                let why = unknown("recipe of this adapter", name, names.iter().map(String::as_str));
                Err((format!("{name:?}"), why))
            }
            None => Ok(()),
        }
    }
}

impl Adapter {
    /// Reads the adapter at a path: the folder of one, its file, or a program by itself.
    ///
    /// # Errors
    ///
    /// One message, with its line, if anything about the file is wrong.
    pub fn load(path: &Path, servers: &[&str]) -> Result<Self, ScenarioError> {
        let file = if path.is_dir() { path.join(ADAPTER_FILE) } else { path.to_owned() };
        let called = file.display().to_string().replace('\n', "\\n");
        let unread = |error: &std::io::Error| {
            let help = format!("give the folder of an adapter, its `{ADAPTER_FILE}`, or a program");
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
        let about: AdapterFile = toml::from_str(&text)
            .map_err(|error| ScenarioError::of_toml(&called, &text, &error))?;
        let help = "`locklab adapter new my-lock` makes one to begin with";
        about
            .check()
            .map_err(|(words, why)| ScenarioError::of_words((&called, &text), &words, why, help))?;
        Ok(Self { about, files: AdapterFiles::Folder(folder), path: Some(file) })
    }

    /// A program without a description: nothing is known of it but how it is called.
    fn of_program(program: &Path, folder: PathBuf, servers: &[&str]) -> Self {
        let name = program.file_stem().map_or_else(String::new, |it| it.to_string_lossy().into());
        let command = vec![program.display().to_string()];
        Self::of_command(name, command, folder, servers)
    }

    /// A command without a description, run in this folder.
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
            lease: one_second(),
            simulated_as: None,
            options: Map::new(),
            promises: Vec::new(),
        };
        Self { about, files: AdapterFiles::Folder(folder), path: None }
    }

    /// An adapter that comes with Locklab.
    pub(super) fn shipped(files: &'static [(&'static str, &'static str)]) -> Self {
        let text =
            files.iter().find(|(name, _)| *name == ADAPTER_FILE).map_or("", |(_, text)| text);
        let about = toml::from_str(text).expect("what comes with the program is tested");
        Self { about, files: AdapterFiles::Shipped(files), path: None }
    }

    /// The error for a command that cannot be started.
    pub(super) fn start_failed(&self, error: &dyn Display) -> RealError {
        let how = format!("`{}` cannot be started: {error}", self.about.command.join(" "));
        RealError::Adapter { name: self.about.name.clone(), how }
    }

    /// Returns true if its description names these servers.
    pub fn is_for(&self, servers: &Recipe) -> bool {
        self.about.servers.contains(&servers.called)
    }

    /// Its promises on these servers, with this lease: none on others than it is meant for.
    pub fn promises(&self, servers: &Recipe, lease: Duration) -> Vec<Promise> {
        let is_for = self.is_for(servers);
        let here = self.about.promises.iter();
        let here = here.filter(|promise| is_for && promise.is_for(&servers.name));
        here.map(|promise| promise.with_lease(lease)).collect()
    }
}
