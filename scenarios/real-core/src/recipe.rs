//! Server recipes: how to start real servers on this machine, when they are ready, and which faults
//! they support.
//!
//! ```toml
//! name = "redis"
//! about = "one Redis, which keeps nothing over a restart"
//!
//! [[process]]
//! name = "redis"
//! package = "redis-server"
//! version = ["redis-server", "--version"]
//! start = ["redis-server", "--port", "{port}", "--bind", "127.0.0.1", "--save", ""]
//! ready = { ask = "PING\r\n", hears = "+PONG" }
//! flush = { ask = "FLUSHALL\r\n", hears = "+OK" }
//! ```
//!
//! Each process runs its commands in its own empty directory, and gets a free loopback port for
//! each port name that it uses. Commands and files may contain these placeholders:
//!
//! - `{port}`, `{port.peer}`: a port of this process, one for each name
//! - `{host}`: its address
//! - `{dir}`: its directory
//! - `{here}`: the directory of the recipe's file
//! - `{number}`: its number among all processes, from 1
//! - `{2.port}`, `{2.host}`, `{2.dir}`: the port, address and directory of the second process
//! - `{link.2}`: a port that forwards to the second process, subject to the faults of that link

use super::commands::first_line;
use super::deployment::{Deployment, RecipeFile};
use super::placeholder::first_invalid;
use super::server_version;
use super::shipped::recipe_text;
use locklab_scenarios_core::input::read_input;
use locklab_scenarios_core::scenario::ScenarioError;
use locklab_sim::fault::DiskLoss;
use locklab_sim::names::unknown;
use locklab_sim::text::duration;
use nix::unistd::{Gid, Uid, User, geteuid};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::time::Duration;

/// How real servers are started.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(from = "RecipeFile")]
pub struct Recipe {
    /// Its name on the command line.
    pub name: String,
    /// Its name or the path of its file, as somebody asked for it.
    pub called: String,
    /// The servers in one line.
    pub about: String,
    /// Where clients are sent.
    pub clients_reach: ClientTarget,
    /// The command that makes another process lead when the one that led is gone; left out where the servers
    /// do that themselves, or nobody does.
    pub fail_over: Option<FailoverCommand>,
    /// The lock of the simulator that has servers like these, where it is not the one of the adapter.
    pub simulated_as: Option<String>,
    /// The settings with which a lock of the simulator has servers like these.
    pub simulated_with: Map<String, Value>,
    /// The processes, in the order in which they are started.
    pub processes: Vec<ProcessRecipe>,
}

/// Where clients are sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientTarget {
    /// They get the address of each process that serves.
    #[default]
    Each,
    /// They get one address, which leads to the process that leads, as a virtual IP address does.
    Leader,
}

/// How another process is made to lead.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailoverCommand {
    /// How long nobody leads before that.
    #[serde(with = "duration")]
    pub after: Duration,
    /// The command, run for the first process that is up.
    pub run: Vec<String>,
}

/// How a process is started. Several alike are one recipe.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProcessRecipe {
    /// Its name.
    pub name: String,
    /// The number of processes like this.
    #[serde(default = "one")]
    pub count: usize,
    /// True if they only get ready together: then all are started before any is waited for.
    #[serde(default)]
    pub together: bool,
    /// The package that contains its program, or `PACKAGE@VERSION` to have it installed.
    #[serde(default)]
    pub package: String,
    /// A command that prints its version, and fails where it is not installed.
    pub version: Vec<String>,
    /// Folders in which its programs are, beside those in which programs usually are; `*` stands for any
    /// name, the last one counts.
    #[serde(default)]
    pub path: Vec<String>,
    /// The user that runs it if root started Locklab, for programs that refuse to be run by root.
    #[serde(default)]
    pub user: Option<String>,
    /// Files that are written into its folder, by their names.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// Commands that are run once in its folder, before it starts for the first time.
    #[serde(default)]
    pub prepare: Vec<Vec<String>>,
    /// True if what the preparation leaves is the same for all processes of this recipe, so that it can be
    /// copied.
    #[serde(default)]
    pub prepared_alike: bool,
    /// The command that is the process.
    pub start: Vec<String>,
    /// The check that it is ready.
    pub ready: ServerCheck,
    /// The check that it leads; left out where the first process always does.
    #[serde(default)]
    pub leads: Option<ServerCheck>,
    /// True if clients are sent to it.
    #[serde(default = "yes")]
    pub serves: bool,
    /// The data that it still has after a power failure.
    #[serde(default)]
    pub power_failure: Durability,
    /// The command that deletes all that it keeps while it runs.
    #[serde(default)]
    pub flush: Option<ServerCheck>,
    /// A command that is run in its folder after it was killed for good, to remove what it leaves elsewhere.
    #[serde(default)]
    pub clean: Vec<String>,
}

/// So many processes of one kind a recipe may have.
const MOST_ALIKE: usize = 99;

fn one() -> usize {
    1
}

fn yes() -> bool {
    true
}

/// The data that a process still has after a power failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Durability {
    /// Everything that it confirmed: it syncs before it answers.
    #[default]
    Everything,
    /// Nothing that matters to a lock: it syncs now and then, or never.
    Nothing,
}

/// A question to a process.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(try_from = "toml::Table")]
pub struct ServerCheck {
    /// Text that is sent to one of its ports.
    pub ask: Option<String>,
    /// The name of that port, if it is not the first.
    pub port: Option<String>,
    /// Text that must be in the answer.
    pub hears: String,
    /// A command that must succeed, in place of a question.
    pub run: Vec<String>,
}

impl TryFrom<toml::Table> for ServerCheck {
    type Error = String;

    fn try_from(table: toml::Table) -> Result<Self, String> {
        let mut check = Self { ask: None, port: None, hears: String::new(), run: Vec::new() };
        for (key, value) in table {
            let text = || match value.as_str() {
                Some(text) => Ok(text.to_owned()),
                None => Err(format!("`{key}` is {value}, and should be text")),
            };
            match key.as_str() {
                "ask" => check.ask = Some(text()?),
                "port" => check.port = Some(text()?),
                "hears" => check.hears = text()?,
                "run" => {
                    let words = value.clone().try_into();
                    check.run = words.map_err(|_| "`run` must be a list of words".to_owned())?;
                }
                _ => return Err(unknown("key", &key, ["ask", "port", "hears", "run"])),
            }
        }
        if check.ask.is_some() && !check.run.is_empty() {
            return Err("it is either `ask` or `run`, not both".to_owned());
        }
        if check.ask.is_none() && !check.hears.is_empty() {
            return Err("who `hears` something must `ask`; for a greeting, ask \"\"".to_owned());
        }
        Ok(check)
    }
}

impl fmt::Display for ServerCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.ask {
            _ if !self.run.is_empty() => write!(f, "`{}` succeeds", self.run.join(" ")),
            Some(ask) => write!(f, "it answers {:?} with {:?}", ask.trim(), self.hears),
            None => f.write_str("its port can be reached"),
        }
    }
}

impl Recipe {
    /// Reads a recipe from a file.
    ///
    /// # Errors
    ///
    /// One message, with its line, if anything about the file is wrong.
    pub fn load(file: &Path) -> Result<Self, ScenarioError> {
        Self::read(file).map(|(recipe, _)| recipe)
    }

    pub(super) fn read(file: &Path) -> Result<(Self, Deployment), ScenarioError> {
        let called = file.display().to_string().replace('\n', "\\n");
        let help = "give the name of a built-in server configuration (see `locklab real --list`), or a path";
        let unread = |error| ScenarioError::unread(&called, &error, help);
        let bytes = read_input(file).map_err(unread)?;
        let text = String::from_utf8(bytes).map_err(|_| ScenarioError::not_text(&called))?;
        let mut read: RecipeFile = toml::from_str(&text)
            .map_err(|error| ScenarioError::of_toml(&called, &text, &error))?;
        if let Some(directory) = file.canonicalize().ok().as_deref().and_then(Path::parent) {
            read.resolve_paths(directory);
        }
        let (recipe, deployment) = read.split();
        let help = "`locklab adapter servers redis` prints one to begin with";
        let checked = recipe.check().and_then(|()| deployment.check(&recipe));
        checked
            .map_err(|(words, why)| ScenarioError::of_words((&called, &text), &words, why, help))?;
        let recipe = Self { called: file.display().to_string(), ..recipe };
        Ok((server_version::with_search_paths(recipe), deployment))
    }

    /// Checks what its types cannot: that commands are there, and every place stands for something. An error is the
    /// words of the file that are wrong, and why.
    pub(super) fn check(&self) -> Result<(), (String, String)> {
        if let Some(one) = self.processes.iter().find(|one| !(1..=MOST_ALIKE).contains(&one.count))
        {
            let why =
                format!("`count` of `{}` is {}, but takes 1 to {MOST_ALIKE}", one.name, one.count);
            return Err((format!("count = {}", one.count), why));
        }
        let count = self.each().count();
        if count == 0 {
            return Err((String::new(), "it has no `[[process]]`".to_owned()));
        }
        for process in self.each() {
            let name = &process.name;
            for (key, words) in [("start", &process.start), ("version", &process.version)] {
                if words.is_empty() {
                    return Err((format!("{key} = []"), format!("`{key}` of `{name}` is empty")));
                }
            }
            let is_name = |file: &&String| Path::new(file).file_name() == Some(file.as_ref());
            if let Some(file) = process.files.keys().find(|file| !is_name(file)) {
                return Err((
                    file.clone(),
                    format!("`{file}` is no name of a file in the folder of `{name}`"),
                ));
            }
            for text in process.templates() {
                if let Some(invalid) = first_invalid(text, count) {
                    let why = format!("`{invalid}` stands for nothing in `{name}`");
                    return Err((invalid, why));
                }
            }
        }
        Ok(())
    }

    /// The reason why it cannot be used here: the first program that is not installed. A package
    /// with a version is installed when it is needed.
    pub fn why_not(&self) -> Option<String> {
        Some(format!("not installed: the package `{}`", self.missing()?.package))
    }

    pub(super) fn missing(&self) -> Option<&ProcessRecipe> {
        self.processes.iter().find(|process| {
            server_version::directory(process).is_none()
                && first_line(&process.version, &process.path, &std::env::temp_dir()).is_none()
        })
    }

    /// Returns true if it has something that an operator can delete.
    pub fn can_be_flushed(&self) -> bool {
        self.each().any(|process| process.flush.is_some())
    }

    /// Returns true if faults can come between its servers.
    pub fn has_links(&self) -> bool {
        let texts = self.each().flat_map(|process| {
            process
                .start
                .iter()
                .chain(process.files.values())
                .chain(process.prepare.iter().flatten())
        });
        texts.into_iter().any(|text| text.contains("{link."))
    }

    /// Returns true if another process leads when the one that led is gone.
    pub fn fails_over(&self) -> bool {
        self.each().filter(|process| process.leads.is_some()).count() > 1
    }

    /// Whether `name` is what it is `called`, or another path to the same file.
    pub(super) fn is_called(&self, name: &str) -> bool {
        let file =
            |name| Path::new(name).canonicalize().ok().filter(|_| recipe_text(name).is_err());
        let (called, name) = (self.source(), server_version::split(name).0);
        called == name || file(name).is_some_and(|it| Some(it) == file(called))
    }

    /// The name or the file that it was read from.
    pub(super) fn source(&self) -> &str {
        let is_file = Path::new(&self.called).exists();
        if is_file { &self.called } else { server_version::split(&self.called).0 }
    }

    /// The slots of the processes whose addresses a client is given.
    pub(super) fn endpoint_slots(&self) -> Vec<usize> {
        let serving = self.each().enumerate().filter(|(_, process)| process.serves);
        let count = match self.clients_reach {
            ClientTarget::Each => usize::MAX,
            ClientTarget::Leader => 1,
        };
        serving.map(|(slot, _)| slot).take(count).collect()
    }

    /// The recipes of all processes, one for each.
    pub(super) fn each(&self) -> impl Iterator<Item = &ProcessRecipe> {
        self.processes.iter().flat_map(|process| std::iter::repeat_n(process, process.count))
    }
}

impl ProcessRecipe {
    /// The user and group to switch to before running its commands, if any.
    pub(super) fn account(&self) -> Result<Option<(Uid, Gid)>, String> {
        let Some(name) = self.user.as_ref().filter(|_| geteuid().is_root()) else {
            return Ok(None);
        };
        let user = User::from_name(name).ok().flatten();
        let user =
            user.ok_or_else(|| format!("is to run as `{name}`, and there is no such user"))?;
        Ok(Some((user.uid, user.gid)))
    }

    /// Returns true if a crash with this loss leaves it without its data.
    pub(super) fn loses_data(&self, loss: DiskLoss) -> bool {
        match loss {
            DiskLoss::Kept => false,
            DiskLoss::Wiped => true,
            DiskLoss::UnsyncedLost => self.power_failure == Durability::Nothing,
        }
    }

    /// Its commands and files: everything that may contain placeholders.
    pub(super) fn templates(&self) -> impl Iterator<Item = &String> {
        let commands = self.prepare.iter().flatten().chain(&self.start).chain(&self.clean);
        let checks = [Some(&self.ready), self.leads.as_ref(), self.flush.as_ref()];
        let checks = checks.into_iter().flatten().flat_map(|check| &check.run);
        commands.chain(self.files.values()).chain(checks)
    }
}
