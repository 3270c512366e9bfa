//! The adapters that come with Locklab, to try and to copy.

use super::adapter::{ADAPTER_FILE, Adapter};
use locklab_sim::names::unknown;
use std::path::Path;

/// The files of an adapter, by their names.
type Files = &'static [(&'static str, &'static str)];

/// Lists an adapter's files. Go and Java adapters also get the sources of their kit, in `kit/`.
macro_rules! files {
    ($name:literal: $($file:literal)*; go) => {
        files!($name: $($file)* "go.mod" "go.sum"; "go/" "build.sh"; "go/":
            "go.mod" "adapter.go" "protocol.go")
    };
    ($name:literal: $($file:literal)*; java) => {
        files!($name: $($file)* "pom.xml"; "java/" "build.sh"; "java/src/main/java/locklab/adapter/":
            "About.java" "Adapter.java" "Grant.java" "Locklab.java" "Request.java" "Resource.java"
            "Settings.java")
    };
    ($name:literal: $($file:literal)*; $($kit:literal $script:literal; $sources:literal: $($source:literal)*)?) => {
        &[
            (ADAPTER_FILE, include_str!(concat!("../adapters/", $name, "/adapter.toml"))),
            $(($file, include_str!(concat!("../adapters/", $name, "/", $file))),)*
            $(
                (concat!("kit/", $script), include_str!(concat!("../kits/", $kit, $script))),
                $((concat!("kit/", $source), include_str!(concat!("../kits/", $sources, $source))),)*
            )?
        ]
    };
}

macro_rules! adapters {
    ($($name:literal: $($file:literal)* $(+ $kit:ident)?;)*) => {
        const ADAPTERS: &[(&str, Files)] = &[$(($name, files!($name: $($file)*; $($kit)?)),)*];
    };
}

adapters! {
    "redis-py": "adapter.py";
    "redis-py-sentinel": "adapter.py";
    "redis-py-cluster": "adapter.py";
    "python-redis-lock": "adapter.py";
    "pottery": "adapter.py";
    "node-redlock": "adapter.js";
    "rslock": "package.toml" "src/main.rs";
    "postgres-advisory": "adapter.py";
    "mariadb-get-lock": "adapter.py";
    "etcd": "adapter.py";
    "kazoo": "adapter.py";
    "dynamodb": "adapter.py";
    "ioredis": "adapter.js";
    "redisson": "RedissonAdapter.java" + java;
    "curator": "CuratorAdapter.java" + java;
    "shedlock": "ShedLockAdapter.java" + java;
    "dynamodb-lock-client": "DynamoDbAdapter.java" + java;
    "redsync": "main.go" + go;
    "etcd-go": "main.go" + go;
    "consul": "main.go" + go;
    "client-go": "main.go" + go;
}

/// The adapters that come with Locklab.
pub fn adapters() -> Vec<Adapter> {
    ADAPTERS.iter().map(|(_, files)| Adapter::shipped(files)).collect()
}

/// The adapter of this name, or at this path.
///
/// # Errors
///
/// One message, if there is none, or anything about its file is wrong.
pub fn adapter(name: &str) -> Result<Adapter, String> {
    let known = ADAPTERS.iter().find(|(known, _)| *known == name);
    if let Some((_, files)) = known {
        return Ok(Adapter::shipped(files));
    }
    let path = Path::new(name);
    if path.exists() || name.contains(std::path::MAIN_SEPARATOR) || name.ends_with(".toml") {
        return Adapter::load(path, &["redis"]).map_err(|error| error.to_string());
    }
    Err(unknown("adapter", name, ADAPTERS.iter().map(|(name, _)| *name)))
}

/// Copies an adapter that comes with Locklab into a new folder, with a name of its own.
///
/// # Errors
///
/// If there is no such adapter, the folder exists, or it cannot be written.
pub fn copy_adapter(name: &str, folder: &Path) -> Result<(), String> {
    let known = ADAPTERS.iter().find(|(known, _)| *known == name);
    let names = || ADAPTERS.iter().map(|(name, _)| *name);
    let (_, files) = known.ok_or_else(|| unknown("adapter", name, names()))?;
    let refused = |error: std::io::Error| format!("cannot write `{}`: {error}", folder.display());
    if folder.exists() {
        return Err(format!("`{}` already exists; choose a new directory", folder.display()));
    }
    let own = folder.file_name().unwrap_or_default().to_string_lossy();
    for (file, text) in *files {
        let path = folder.join(file);
        std::fs::create_dir_all(path.parent().unwrap_or(folder)).map_err(refused)?;
        let text = match *file {
            ADAPTER_FILE => description_of_copy(text, name, &own),
            _ => (*text).to_owned(),
        };
        std::fs::write(path, text).map_err(refused)?;
    }
    Ok(())
}

/// Returns the `adapter.toml` of a copy: renamed, without the original's source and profile, and
/// with its promises commented out.
fn description_of_copy(text: &str, name: &str, own: &str) -> String {
    let (kept, promises) = text.split_at(text.find("[[promise]]").unwrap_or(text.len()));
    let is_own = |line: &&str| !line.starts_with("source =") && !line.starts_with("simulated_as =");
    let lines = kept.trim_end().lines().filter(is_own).map(|line| match line.split_once(" = ") {
        Some(("name", _)) => format!("name = {own:?}"),
        Some(("about", _)) => format!("about = \"copied from {name}\""),
        _ => line.to_owned(),
    });
    let about = "
# What the library's documentation promises. Promises are optional: each replaces the default promise for its
# guarantee. A violation of a promise, in a scenario that satisfies its assumptions, fails the command.
#";
    let promises = promises.lines().map(|line| format!("# {line}").trim_end().to_owned());
    let lines = lines.chain([about.to_owned()]).chain(promises).collect::<Vec<_>>();
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shipped::recipes;
    use locklab_scenarios_core::registry::Registry;

    #[test]
    fn every_adapter_can_be_read_and_names_what_there_is() {
        let recipes: Vec<String> = recipes().into_iter().map(|recipe| recipe.name).collect();
        for (adapter, (name, _)) in adapters().iter().zip(ADAPTERS) {
            assert_eq!(adapter.about.name, *name);
            for server in &adapter.about.servers {
                assert!(recipes.contains(server), "{name}: there is no recipe `{server}`");
            }
            if let Some(simulated) = &adapter.about.simulated_as {
                assert!(Registry::shelf().entry(simulated).is_ok(), "{name}: `{simulated}`");
            }
        }
    }
}
