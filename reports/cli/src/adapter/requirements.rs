//! `locklab adapter requirements`: prints the commands that install servers and client libraries.

use crate::error::CliError;
use crate::output;
use clap::{Args, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_scenarios::real::{self as host, Adapter, Recipe};
use std::collections::BTreeSet;
use std::env;

/// For each Debian package that a server definition names, the Homebrew and conda-forge packages.
const SERVER_PACKAGES: [(&str, &str, Option<&str>); 7] = [
    ("redis-server", "redis", Some("redis-server")),
    ("postgresql", HOMEBREW_POSTGRES, Some("postgresql")),
    ("etcd-server", "etcd", Some("etcd")),
    ("mariadb-server", "mariadb", None),
    ("mysql-server", "mysql", Some("mysql-server mysql-client")),
    ("rabbitmq-server", "rabbitmq", Some("rabbitmq-server")),
    ("pgbouncer", "pgbouncer", None),
];

/// Homebrew does not put this formula on the path.
const HOMEBREW_POSTGRES: &str = "postgresql@17";

/// An adapter's `install` is a command if it starts with one of these, and advice otherwise.
const INSTALLERS: [&str; 7] = ["pip", "npm", "go", "cargo", "mvn", "gem", "uv"];

/// Prints the commands that install what adapters need.
#[derive(Args, Debug)]
pub(super) struct Requirements {
    /// Names of shipped adapters, or paths to adapters [default: all shipped adapters]
    #[arg(value_name = "ADAPTER")]
    adapters: Vec<String>,
    /// Print the commands for these servers instead of the adapters' own (repeatable)
    #[arg(long = "server", value_name = "CONFIG")]
    servers: Vec<String>,
    /// The package manager for servers [default: apt or brew if installed, otherwise conda]
    #[arg(long, value_enum)]
    manager: Option<Manager>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum Manager {
    Apt,
    Brew,
    Conda,
}

/// The parts of the user's system that the commands depend on.
struct System {
    manager: Manager,
    /// Root needs no `sudo`, and containers often have none.
    has_sudo: bool,
    in_python_environment: bool,
}

impl Requirements {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        let named = self.adapters.iter().map(|name| host::adapter(name).map_err(CliError::asked));
        let mut adapters = named.collect::<Result<Vec<_>, _>>()?;
        if adapters.is_empty() && self.servers.is_empty() {
            adapters = host::adapters();
        }
        let mut servers: Vec<&String> = self.servers.iter().collect();
        if servers.is_empty() {
            servers.extend(adapters.iter().flat_map(|adapter| &adapter.about.servers));
        }
        let recipes = servers.into_iter().map(|name| host::recipe(name).map_err(CliError::asked));
        let recipes = recipes.collect::<Result<Vec<_>, _>>()?;
        let detected = [("apt-get", Manager::Apt), ("brew", Manager::Brew)];
        let detected = detected.into_iter().find(|(program, _)| is_on_path(program));
        let system = System {
            manager: self.manager.or(detected.map(|found| found.1)).unwrap_or(Manager::Conda),
            has_sudo: is_on_path("sudo"),
            in_python_environment: ["VIRTUAL_ENV", "CONDA_PREFIX"]
                .iter()
                .any(|name| env::var_os(name).is_some()),
        };
        output::print(&script(&adapters, &recipes, &system));
        Ok(Exit::Fine)
    }
}

fn is_on_path(program: &str) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

fn script(adapters: &[Adapter], recipes: &[Recipe], system: &System) -> String {
    let mut installs: BTreeSet<&str> = adapters.iter().map(|it| &*it.about.install).collect();
    let mut packages = BTreeSet::new();
    for process in recipes.iter().flat_map(|recipe| &recipe.processes) {
        // A server that is not a system package is written as `PACKAGE (COMMAND)`.
        match process.package.split_once('(') {
            Some((_, command)) => installs.insert(command.trim_end_matches(')')),
            None => packages.insert(process.package.as_str()),
        };
    }
    installs.remove("");
    packages.remove("");
    let mut lines = server_commands(&packages, system);
    lines.extend(client_commands(&installs, system));
    if lines.is_empty() {
        lines.push("# Nothing to install: no `install` or `package` is set.".to_owned());
    }
    lines.join("\n") + "\n"
}

fn server_commands(debian_packages: &BTreeSet<&str>, system: &System) -> Vec<String> {
    let (mut lines, mut packages) = (Vec::new(), Vec::new());
    for debian in debian_packages {
        let known = SERVER_PACKAGES.iter().find(|(name, ..)| name == debian);
        let package = match system.manager {
            Manager::Apt => Some(*debian),
            Manager::Brew => known.map(|(_, brew, _)| *brew),
            Manager::Conda => known.and_then(|(.., conda)| *conda),
        };
        match package {
            Some(package) => packages.push(package),
            None => lines.push(comment(&format!("Install the equivalent of Debian's `{debian}`."))),
        }
    }
    if packages.is_empty() {
        return lines;
    }
    let (list, sudo) = (packages.join(" "), if system.has_sudo { "sudo " } else { "" });
    lines.push(comment("Locklab starts its own servers, so no system service has to run."));
    lines.push(match system.manager {
        Manager::Apt => format!(
            "{sudo}apt-get update\n{sudo}apt-get install --yes --no-install-recommends {list}"
        ),
        Manager::Brew => format!("brew install {list}"),
        Manager::Conda => format!(
            "conda create --yes --prefix ./locklab-servers --override-channels \
             --channel conda-forge {list}\nexport PATH=\"$PATH:$PWD/locklab-servers/bin\""
        ),
    });
    if packages.contains(&HOMEBREW_POSTGRES) {
        lines.push(format!("export PATH=\"$(brew --prefix {HOMEBREW_POSTGRES})/bin:$PATH\""));
    }
    lines
}

fn client_commands(installs: &BTreeSet<&str>, system: &System) -> Vec<String> {
    let uses = |tool: &str, install: &str| install.split_whitespace().next() == Some(tool);
    let any_uses = |tool| installs.iter().any(|install| uses(tool, install));
    let mut lines = Vec::new();
    if any_uses("pip") && !system.in_python_environment {
        lines.push("python3 -m venv .venv\n. .venv/bin/activate".to_owned());
    }
    lines.extend(installs.iter().map(|install| {
        match INSTALLERS.iter().any(|tool| uses(tool, install)) {
            true => (*install).to_owned(),
            false => comment(&format!("Also needed: {install}")),
        }
    }));
    if any_uses("npm") {
        // Built-in adapters run in a temporary directory.
        lines.push("export NODE_PATH=\"$(npm root)\"".to_owned());
    }
    lines
}

fn comment(text: &str) -> String {
    format!("# {}", text.replace('\n', " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commands(adapter: &str, servers: &[&str], manager: Manager) -> Vec<String> {
        let recipes: Vec<Recipe> = servers.iter().map(|it| host::recipe(it).unwrap()).collect();
        let in_python_environment = manager != Manager::Apt;
        let system = System { manager, has_sudo: true, in_python_environment };
        let script = script(&[host::adapter(adapter).unwrap()], &recipes, &system);
        script.lines().map(str::to_owned).collect()
    }

    #[test]
    fn debian_gets_its_packages_once_and_a_virtual_environment() {
        assert_eq!(
            commands("redis-py", &["redis", "redis-five"], Manager::Apt)[1..],
            [
                "sudo apt-get update",
                "sudo apt-get install --yes --no-install-recommends redis-server",
                "python3 -m venv .venv",
                ". .venv/bin/activate",
                "pip install redis",
            ]
        );
    }

    #[test]
    fn other_systems_get_their_own_names_or_a_comment() {
        let lines = commands("kazoo", &["zookeeper", "etcd", "moto"], Manager::Brew);
        assert!(lines[0].starts_with('#') && lines[0].contains("zookeeper"), "{lines:?}");
        assert_eq!(
            lines[2..],
            ["brew install etcd", "pip install 'moto[server]'", "pip install kazoo"]
        );
    }
}
