//! `locklab adapter requirements`: prints the commands that install servers and client libraries.

use crate::error::CliError;
use crate::output;
use clap::{Args, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_real as host;
use locklab_real::{Adapter, PackageSource, Recipe};
use std::collections::BTreeSet;
use std::env;

/// The Homebrew formula for each package that a server definition names.
const HOMEBREW_FORMULAS: [(&str, &str); 7] = [
    ("redis-server", "redis"),
    ("postgresql", HOMEBREW_POSTGRES),
    ("etcd-server", "etcd"),
    ("mariadb-server", "mariadb"),
    ("mysql-server", "mysql"),
    ("rabbitmq-server", "rabbitmq"),
    ("pgbouncer", "pgbouncer"),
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
    /// Print the commands for these servers instead of each adapter's default (repeatable)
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
    has_npm: bool,
    /// The installed program that creates conda environments.
    conda: Option<&'static str>,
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
            // A named adapter needs only its default server, which is the first.
            let count = if self.adapters.is_empty() { usize::MAX } else { 1 };
            servers.extend(adapters.iter().flat_map(|it| it.about.servers.iter().take(count)));
        }
        let recipes = servers.into_iter().map(|name| host::recipe(name).map_err(CliError::asked));
        let recipes = recipes.collect::<Result<Vec<_>, _>>()?;
        let detected = [("apt-get", Manager::Apt), ("brew", Manager::Brew)];
        let detected = detected.into_iter().find(|(program, _)| which::which(program).is_ok());
        let system = System {
            manager: self.manager.or(detected.map(|found| found.1)).unwrap_or(Manager::Conda),
            has_sudo: which::which("sudo").is_ok(),
            in_python_environment: ["VIRTUAL_ENV", "CONDA_PREFIX"]
                .iter()
                .any(|name| env::var_os(name).is_some()),
            has_npm: which::which("npm").is_ok(),
            conda: ["micromamba", "mamba", "conda"]
                .into_iter()
                .find(|tool| which::which(tool).is_ok()),
        };
        output::print(&script(&adapters, &recipes, &system));
        Ok(Exit::Fine)
    }
}

fn script(adapters: &[Adapter], recipes: &[Recipe], system: &System) -> String {
    let mut installs: BTreeSet<&str> = adapters.iter().map(|it| &*it.about.install).collect();
    let mut packages = BTreeSet::new();
    for process in recipes.iter().flat_map(|recipe| &recipe.processes) {
        match host::package_source(&process.package) {
            PackageSource::Command(command) => installs.insert(command),
            _ => packages.insert(process.package.as_str()),
        };
    }
    installs.remove("");
    packages.remove("");
    if system.manager == Manager::Apt {
        // Debian packages these separately from Python and Node.js.
        packages.extend(needs_venv(&installs, system).then_some("python3-venv"));
        packages.extend((any_uses("npm", &installs) && !system.has_npm).then_some("npm"));
    }
    let mut lines = package_commands(&packages, system);
    lines.extend(client_commands(&installs, system));
    if lines.is_empty() {
        lines.push("# Nothing to install: no `install` or `package` is set.".to_owned());
    }
    lines.join("\n") + "\n"
}

fn package_commands(names: &BTreeSet<&str>, system: &System) -> Vec<String> {
    let mut lines = Vec::new();
    let mut packages = Vec::new();
    for &name in names {
        let formula = HOMEBREW_FORMULAS.iter().find(|(known, _)| *known == name);
        match (system.manager, host::package_source(name), formula) {
            (_, PackageSource::Versioned, _) => {
                lines.push(comment(&format!("Locklab installs `{name}` on first use.")));
            }
            (Manager::Apt, PackageSource::Debian(_), _) => packages.push(name),
            (Manager::Brew, _, Some((_, formula))) => packages.push(formula),
            (Manager::Conda, PackageSource::Debian(Some(it)) | PackageSource::Conda(it), _) => {
                packages.push(it);
            }
            (Manager::Apt, PackageSource::Conda(_), _) => lines.push(outside_debian(name, system)),
            _ => lines.push(comment(&format!("Install the equivalent of Debian's `{name}`."))),
        }
    }
    if packages.is_empty() {
        return lines;
    }
    let list = packages.join(" ");
    let sudo = if system.has_sudo { "sudo " } else { "" };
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

/// Installs a package that Debian 12 lacks. One unknown name would make apt install nothing.
fn outside_debian(package: &str, system: &System) -> String {
    match host::conda_command(package, system.conda.unwrap_or("micromamba")) {
        Some(command) if system.conda.is_some() => command,
        Some(command) => {
            comment(&format!("Debian 12 lacks `{package}`. Install micromamba, and run: {command}"))
        }
        None => comment(&format!("Debian 12 lacks `{package}`. Install it from conda-forge.")),
    }
}

fn uses(tool: &str, install: &str) -> bool {
    install.split_whitespace().next() == Some(tool)
}

fn any_uses(tool: &str, installs: &BTreeSet<&str>) -> bool {
    installs.iter().any(|install| uses(tool, install))
}

fn needs_venv(installs: &BTreeSet<&str>, system: &System) -> bool {
    any_uses("pip", installs) && !system.in_python_environment
}

fn client_commands(installs: &BTreeSet<&str>, system: &System) -> Vec<String> {
    let mut lines = Vec::new();
    if needs_venv(installs, system) {
        lines.push("python3 -m venv .venv\n. .venv/bin/activate".to_owned());
    }
    lines.extend(installs.iter().map(|install| {
        match INSTALLERS.iter().any(|tool| uses(tool, install)) {
            true => (*install).to_owned(),
            false => comment(&format!("Also needed: {install}")),
        }
    }));
    if any_uses("npm", installs) {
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
        let system =
            System { manager, has_sudo: true, in_python_environment, has_npm: true, conda: None };
        let script = script(&[host::adapter(adapter).unwrap()], &recipes, &system);
        script.lines().map(str::to_owned).collect()
    }

    #[test]
    fn debian_gets_its_packages_once_and_a_virtual_environment() {
        assert_eq!(
            commands("redis-py", &["redis", "redis-five"], Manager::Apt)[1..],
            [
                "sudo apt-get update",
                "sudo apt-get install --yes --no-install-recommends python3-venv redis-server",
                "python3 -m venv .venv",
                ". .venv/bin/activate",
                "pip install redis",
            ]
        );
    }

    #[test]
    fn homebrew_gets_its_formula_names_and_a_comment_for_unknown_packages() {
        let lines = commands("kazoo", &["zookeeper", "etcd", "moto"], Manager::Brew);
        assert!(lines[0].starts_with('#') && lines[0].contains("zookeeper"), "{lines:?}");
        assert_eq!(
            lines[2..],
            ["brew install etcd", "pip install 'moto[server]'", "pip install kazoo"]
        );
    }
}
