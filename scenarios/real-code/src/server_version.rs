//! Servers in a chosen version: `--server etcd-three@3.4.3`, or `package = "hazelcast@5.4.0"`.
//!
//! Such a package is installed in the user's cache on first use, and its programs come first in the
//! process's search path.

use super::commands::first_line;
use super::recipe::{ProcessRecipe, Recipe};
use super::site::cache_directory;
use locklab_host::RealError;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SCRIPT: &str = include_str!("../servers/install.sh");

/// The file that marks a complete installation. Conda's cannot be moved into place afterwards.
const COMPLETE: &str = "complete";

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
pub(crate) fn select(mut recipe: Recipe, version: &str) -> Result<Recipe, String> {
    let serving = recipe.processes.iter().find(|process| process.serves);
    let package = serving.map_or("", |process| split(&process.package).0).to_owned();
    if !is_plain(&package) {
        let name = &recipe.called;
        return Err(format!("to install version {version}, set `package` in `{name}`"));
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
        let missing = programs(process).filter(|it| !process.path.contains(it));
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
    use crate::deployment::Deployment;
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
        assert!(Deployment::of(&chosen).unwrap().keeps_locks.restart);
    }

    #[test]
    fn a_version_replaces_the_default() {
        let path = |name| recipe(name).unwrap().processes.remove(0).path.join(":");
        assert!(path("hazelcast").ends_with("/hazelcast-5.4.0/bin"));
        assert_eq!(path("hazelcast@5.3.8"), path("hazelcast").replace("5.4.0", "5.3.8"));
    }
}
