//! The adapters that come with Locklab, to try and to copy.

mod project;

pub use project::{copy_adapter, new_project};

use super::adapter::{ADAPTER_FILE, Adapter};
use locklab_sim::names::unknown;
use std::path::Path;

/// The files of an adapter, by their names.
type Files = &'static [(&'static str, &'static str)];

/// Lists an adapter's files. Go, Java and Rust adapters also get the sources of their kit, in `kit/`.
macro_rules! files {
    ($name:literal: $($file:literal)*; go) => {
        files!($name: $($file)* "go.mod" "go.sum"; "go/" "build.sh"; "go/":
            "go.mod" "adapter.go" "protocol.go")
    };
    ($name:literal: $($file:literal)*; rust) => {
        files!($name: $($file)* "package.toml"; "rust/" "package.toml"; "rust/":
            "src/lib.rs" "src/calls.rs" "src/protocol.rs")
    };
    ($name:literal: $($file:literal)*; java) => {
        files!($name: $($file)* "pom.xml"; "java/" "build.sh"; "java/src/main/java/locklab/adapter/":
            "About.java" "Adapter.java" "Grant.java" "Holder.java" "Locklab.java" "Request.java"
            "Resource.java" "Settings.java")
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
    "rslock": "src/main.rs" + rust;
    "postgres-advisory": "adapter.py";
    "mariadb-get-lock": "adapter.py";
    "etcd": "adapter.py";
    "kazoo": "adapter.py";
    "dynamodb": "adapter.py";
    "tooz": "adapter.py";
    "pymongo": "adapter.py";
    "nats-kv": "adapter.py";
    "ioredis": "adapter.js";
    "redisson": "RedissonAdapter.java" + java;
    "curator": "CuratorAdapter.java" + java;
    "shedlock": "ShedLockAdapter.java" + java;
    "dynamodb-lock-client": "DynamoDbAdapter.java" + java;
    "hazelcast": "HazelcastAdapter.java" + java;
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
