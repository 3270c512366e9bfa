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

mod cluster;
mod file;

pub use cluster::NodeCommand;

use super::commands::first_line;
use super::server_version;
use super::shipped::recipe_text;
use locklab_contract::text::duration;
use locklab_sim::fault::DiskLoss;
use locklab_sim::names::unknown;
use nix::unistd::{Gid, Uid, User, geteuid};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How real servers are started.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a server configuration")]
pub struct Recipe {
    /// Its name on the command line.
    pub name: String,
    /// Its name or the path of its file, as the user gave it.
    #[serde(skip)]
    pub called: String,
    /// Whether its file has a secret. The passwords of the built-in ones are public.
    #[serde(skip)]
    pub(crate) has_secrets: bool,
    /// The servers in one line.
    #[serde(default)]
    pub about: String,
    /// Where clients are sent.
    #[serde(default)]
    pub clients_reach: ClientTarget,
    /// The command that makes another process lead when the one that led is gone; left out where the servers
    /// do that themselves, or nobody does.
    pub fail_over: Option<FailoverCommand>,
    /// The lock of the simulator that has servers like these, where it is not the one of the adapter.
    pub simulated_as: Option<String>,
    /// The settings with which a lock of the simulator has servers like these.
    #[serde(default)]
    pub simulated_with: Map<String, Value>,
    /// The processes, in the order in which they are started.
    #[serde(rename = "process")]
    pub processes: Vec<ProcessRecipe>,
    /// The main ports in virtual time, by the name of the process. Others are assigned.
    #[serde(default)]
    pub(crate) ports: BTreeMap<String, NonZeroU16>,
    /// Commands that run once when all servers are ready, with the first one's placeholders,
    /// directory and user.
    #[serde(default)]
    pub(crate) setup: Vec<Vec<String>>,
    #[serde(default)]
    pub(crate) keeps_locks: KeepsLocks,
    /// What an operator may do to a running server without ending any lock.
    pub(crate) maintenance: Option<ServerCheck>,
    /// The real files and directories that all nodes share and may change in virtual time.
    #[serde(default)]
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
    /// A server's wall clock jumps. See [`Recipe::keeps_time`] for the default.
    pub(crate) clock_jump: Option<bool>,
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
    /// Further variables of its commands in virtual time.
    #[serde(skip)]
    pub(crate) environment: BTreeMap<String, String>,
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
    /// The main port of a process in virtual time, if the configuration sets it.
    pub(crate) fn port(&self, process: &ProcessRecipe) -> Option<u16> {
        self.ports.get(&process.name).map(|port| port.get())
    }

    /// Whether locks and tokens outlive every restart and failover that these servers can have.
    pub(crate) fn is_durable(&self) -> bool {
        self.keeps_locks.restart && (self.keeps_locks.failover || !self.fails_over())
    }

    /// Whether locks outlive a jump of a server's wall clock. As a state machine does, a cluster
    /// of three or more promises that by default.
    pub(crate) fn keeps_time(&self) -> bool {
        self.keeps_locks.clock_jump.unwrap_or(self.keeps_locks.failover && self.each().count() >= 3)
    }

    /// Whether these are the user's own servers, with a promise that a test can put on trial.
    pub(crate) fn is_on_trial(&self) -> bool {
        recipe_text(&self.called).is_err()
            && (self.keeps_locks.restart || self.keeps_locks.failover)
    }

    /// Whether only the traffic between its servers shows which one leads.
    pub(crate) fn elects_silently(&self) -> bool {
        self.keeps_locks.failover
            && self.each().count() > 1
            && self.each().all(|it| it.leads.is_none())
    }

    /// The reason why it cannot be used here: the first program that is not installed. A package
    /// with a version is installed when it is needed.
    pub fn why_not(&self) -> Option<String> {
        let ProcessRecipe { package, version, .. } = self.missing()?;
        Some(match package.is_empty() {
            true => format!("not installed: its command `{}` did not run", version.join(" ")),
            false => format!("not installed: the package `{package}`"),
        })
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

/// The `user` of a process does not exist. The message follows the name of the process.
#[derive(Debug, thiserror::Error)]
#[error("is to run as `{0}`, and there is no such user")]
pub(super) struct UnknownUser(String);

impl ProcessRecipe {
    /// The user and group to switch to before running its commands, if any.
    pub(super) fn account(&self) -> Result<Option<(Uid, Gid)>, UnknownUser> {
        let Some(name) = self.user.as_ref().filter(|_| geteuid().is_root()) else {
            return Ok(None);
        };
        let user = User::from_name(name).ok().flatten();
        let user = user.ok_or_else(|| UnknownUser(name.clone()))?;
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
