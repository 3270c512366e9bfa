//! Servers in a chosen version: `--server etcd-three@3.4.3`, or `package = "hazelcast@5.4.0"`.
//!
//! Such a package is installed in the user's cache on first use, and its programs come first in the
//! process's search path. So do those of a package without a version that the user has put there.

use super::ConfigError;
use super::commands::first_line;
use super::recipe::{ProcessRecipe, Recipe};
use super::site::cache_directory;
use locklab_driver::RealError;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SCRIPT: &str = locklab_servers::INSTALL_SCRIPT;

/// The file that marks a complete installation. Conda's cannot be moved into place afterwards.
const COMPLETE: &str = "complete";

/// The packages that conda-forge has, with their names there, and whether Debian 12 has them too.
const IN_CONDA: [(&str, &str, bool); 9] = [
    ("redis-server", "redis-server", true),
    ("postgresql", "postgresql", true),
    ("etcd-server", "etcd", true),
    ("rabbitmq-server", "rabbitmq-server", true),
    ("valkey-server", "valkey-server", false),
    ("mysql-server", "mysql-server mysql-client", false),
    ("mongodb", "mongodb", false),
    ("consul", "consul", false),
    ("kubernetes-server", "kubernetes-server", false),
];

/// Where the `package` of a server comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PackageSource<'a> {
    /// Debian 12 has it, and conda-forge may have it under these names.
    Debian(Option<&'static str>),
    /// Debian 12 lacks it, and conda-forge has it under these names.
    Conda(&'static str),
    /// It has a version, so Locklab installs it on first use.
    Versioned,
    /// It is written as `PACKAGE (COMMAND)`, and this command installs it.
    Command(&'a str),
}

/// Returns where a package comes from. An unknown one is assumed to be Debian's.
pub fn package_source(package: &str) -> PackageSource<'_> {
    if let Some((_, command)) = package.split_once('(') {
        return PackageSource::Command(command.trim_end_matches(')'));
    }
    match IN_CONDA.iter().find(|(name, ..)| *name == package) {
        Some((_, names, false)) => PackageSource::Conda(names),
        None if split(package).1.is_some() => PackageSource::Versioned,
        known => PackageSource::Debian(known.map(|(_, names, _)| *names)),
    }
}

/// Returns the command with which a conda `tool` installs a package where Locklab looks for it.
pub fn conda_command(package: &str, tool: &str) -> Option<String> {
    let (_, names, _) = IN_CONDA.iter().find(|(name, ..)| *name == package)?;
    let prefix = prefix(package)?.display().to_string();
    let prefix = shlex::try_quote(&prefix).ok()?;
    Some(format!(
        "{tool} create --yes --prefix {prefix} --override-channels --channel conda-forge {names}"
    ))
}

/// Splits `NAME@VERSION`. Any other text is a name.
pub(crate) fn split(text: &str) -> (&str, Option<&str>) {
    let is_version = |(_, version): &(&str, &str)| {
        version.starts_with(|c: char| c.is_ascii_digit())
            && !version.ends_with(".toml")
            && is_plain(version)
    };
    text.rsplit_once('@').filter(is_version).map_or((text, None), |(name, it)| (name, Some(it)))
}

fn is_plain(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

/// Gives a version to the package that serves the clients.
pub(crate) fn select(mut recipe: Recipe, version: &str) -> Result<Recipe, ConfigError> {
    let serving = recipe.processes.iter().find(|process| process.serves);
    let package = serving.map_or("", |process| split(&process.package).0).to_owned();
    if !is_plain(&package) {
        return Err(ConfigError::NoPackage { recipe: recipe.called, version: version.to_owned() });
    }
    for process in recipe.processes.iter_mut().filter(|it| split(&it.package).0 == package) {
        let replaced = programs(process);
        process.path.retain(|it| Some(it) != replaced.as_ref());
        process.package = format!("{package}@{version}");
    }
    Ok(with_search_paths(Recipe { called: format!("{}@{version}", recipe.called), ..recipe }))
}

/// Lets the processes find the programs of their versions.
pub(crate) fn with_search_paths(mut recipe: Recipe) -> Recipe {
    for process in &mut recipe.processes {
        let advised = prefix(&process.package).map(|it| it.join("bin")).filter(|it| it.is_dir());
        let programs = programs(process).or(advised.map(|it| it.display().to_string()));
        let missing = programs.filter(|it| !process.path.contains(it));
        process.path.splice(0..0, missing);
    }
    recipe
}

/// The directory of a process's package, if that has a version.
pub(crate) fn directory(process: &ProcessRecipe) -> Option<PathBuf> {
    let (package, version) = split(&process.package);
    let name = format!("{package}-{}", version.filter(|_| is_plain(package))?);
    Some(cache_directory().unwrap_or_else(|| "/nonexistent".into()).join("servers").join(name))
}

/// Where [`advice`] puts a package that has no version.
fn prefix(package: &str) -> Option<PathBuf> {
    Some(cache_directory().filter(|_| is_plain(package))?.join("servers").join(package))
}

/// The lines that tell how to install the first missing package of a recipe.
pub(crate) fn advice(recipe: &Recipe) -> String {
    let Some(process) = recipe.missing().filter(|it| !it.package.is_empty()) else {
        return String::new();
    };
    let has = |tool: &&str| which::which(tool).is_ok();
    let (package, is_root) = (&process.package, nix::unistd::geteuid().is_root());
    let source = package_source(package);
    let sudo = if is_root { "" } else { "sudo " };
    let apt = (has(&"apt-get") && matches!(source, PackageSource::Debian(_)))
        .then(|| format!("{sudo}apt-get install --yes --no-install-recommends {package}"));
    // Only the system's package creates the user to which root switches.
    let needs_user = is_root && process.user.is_some() && apt.is_some();
    let tool = ["micromamba", "mamba", "conda"].into_iter().find(has);
    let conda = conda_command(package, tool.unwrap_or("micromamba")).filter(|_| !needs_user);
    let (command, other) = match (source, conda, apt) {
        (PackageSource::Command(own), ..) => (own.to_owned(), None),
        (_, conda, Some(apt)) if conda.is_none() || tool.is_none() => (apt, conda),
        (_, Some(conda), _) => (conda, None),
        _ => return String::new(),
    };
    let other = other.map(|it| format!("\n  or, with micromamba and without root,\n    {it}"));
    format!("\n  help: to install it, run\n    {command}{}", other.unwrap_or_default())
}

fn programs(process: &ProcessRecipe) -> Option<String> {
    Some(directory(process)?.join("bin").display().to_string())
}

/// Installs the versions that are missing, and checks that the processes would run them.
pub(crate) fn install(recipe: &Recipe) -> Result<(), RealError> {
    for process in &recipe.processes {
        let (Some(directory), (package, Some(version))) =
            (directory(process), split(&process.package))
        else {
            continue;
        };
        let error = |why: String| RealError::Server {
            name: recipe.name.clone(),
            how: format!("cannot get {package} {version}: {why}"),
        };
        install_in(&directory, package, version).map_err(|why| error(why.to_string()))?;
        let said = first_line(&process.version, &process.path, &directory).unwrap_or_default();
        if !said.contains(version) {
            let command = process.version.join(" ");
            return Err(error(format!("`{command}` prints {said:?} after the installation")));
        }
    }
    Ok(())
}

fn install_in(directory: &Path, package: &str, version: &str) -> io::Result<()> {
    if directory.join(COMPLETE).exists() {
        return Ok(());
    }
    let unwritable = |error| {
        let place = directory.display();
        io::Error::other(format!("{place}: {error}; set XDG_CACHE_HOME to a writable directory"))
    };
    fs::create_dir_all(directory).map_err(unwritable)?;
    let lock = File::create(directory.with_added_extension("lock")).map_err(unwritable)?;
    lock.lock()?;
    if directory.join(COMPLETE).exists() {
        return Ok(());
    }
    fs::remove_dir_all(directory).and_then(|()| fs::create_dir(directory))?;
    let mut script = Command::new("sh");
    script.args(["-c", SCRIPT, "install.sh", package, version]).current_dir(directory);
    if !script.stdin(Stdio::null()).stdout(io::stderr()).status()?.success() {
        return Err(io::Error::other("see the output above, and check that the version exists"));
    }
    File::create(directory.join(COMPLETE)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recipe;

    #[test]
    fn only_a_plain_version_is_split_off() {
        assert_eq!(split("a@b/etcd.toml@3.5.0-rc.1"), ("a@b/etcd.toml", Some("3.5.0-rc.1")));
        for name in ["etcd", "etcd@", "etcd@new", "me@2/etcd", "etcd@3.toml", "etcd@3;ls"] {
            assert_eq!(split(name), (name, None));
        }
    }

    #[test]
    fn a_version_applies_to_the_serving_package_and_keeps_the_configuration() {
        let chosen = recipe("kubernetes@1.33.1").unwrap();
        let [etcd, server] = &chosen.processes[..] else { panic!() };
        assert!(etcd.path.is_empty() && server.path[0].ends_with("/kubernetes-server-1.33.1/bin"));
        assert_eq!((&*chosen.name, &*chosen.called), ("kubernetes", "kubernetes@1.33.1"));
        assert!(chosen.keeps_locks.restart);
    }

    #[test]
    fn a_version_replaces_the_default() {
        let path = |name| recipe(name).unwrap().processes.remove(0).path.join(":");
        assert!(path("hazelcast").ends_with("/hazelcast-5.4.0/bin"));
        assert_eq!(path("hazelcast@5.3.8"), path("hazelcast").replace("5.4.0", "5.3.8"));
    }
}
