//! The adapters of Locklab for common lock libraries, as embedded files. This crate is internal.

use std::sync::LazyLock;

/// The names and texts of an adapter's files.
pub type Files = Vec<(&'static str, &'static str)>;

macro_rules! adapters {
    ($($name:literal: $($file:literal)* $(+ $kit:ident)?;)*) => {
        /// The adapters by name. Go, Java and Rust adapters also get their kit, in `kit/`.
        pub static ADAPTERS: LazyLock<Vec<(&str, Files)>> = LazyLock::new(|| vec![$({
            let own = [
                ("adapter.toml", include_str!(concat!($name, "/adapter.toml"))),
                $(($file, include_str!(concat!($name, "/", $file))),)*
            ];
            ($name, [&own[..], $(locklab_kits::$kit)?].concat())
        },)*]);
    };
}

adapters! {
    "redis-py": "adapter.py";
    "redis-py-sentinel": "adapter.py";
    "redis-py-cluster": "adapter.py";
    "python-redis-lock": "adapter.py";
    "pottery": "adapter.py";
    "node-redlock": "adapter.js";
    "rslock": "src/main.rs" "package.toml" + RUST;
    "postgres-advisory": "adapter.py";
    "mariadb-get-lock": "adapter.py";
    "etcd": "adapter.py";
    "kazoo": "adapter.py";
    "dynamodb": "adapter.py";
    "tooz": "adapter.py";
    "pymongo": "adapter.py";
    "nats-kv": "adapter.py";
    "ioredis": "adapter.js";
    "redisson": "RedissonAdapter.java" "pom.xml" + JAVA;
    "curator": "CuratorAdapter.java" "pom.xml" + JAVA;
    "shedlock": "ShedLockAdapter.java" "pom.xml" + JAVA;
    "dynamodb-lock-client": "DynamoDbAdapter.java" "pom.xml" + JAVA;
    "hazelcast": "HazelcastAdapter.java" "pom.xml" + JAVA;
    "redsync": "main.go" "go.mod" "go.sum" + GO;
    "etcd-go": "main.go" "go.mod" "go.sum" + GO;
    "consul": "main.go" "go.mod" "go.sum" + GO;
    "client-go": "main.go" "go.mod" "go.sum" + GO;
}

macro_rules! files {
    ($($name:literal)*) => {
        &[$(($name, include_str!(concat!("scenarios/", $name, ".toml"))),)*]
    };
}

/// The names and texts of the scenarios that apply only to real servers.
pub const SCENARIOS: &[(&str, &str)] = files! {
    "server-restart"
    "connection-reset"
    "half-open"
    "pause-and-reset"
    "operator-flush"
    "leader-gone"
    "leader-gone-unreplicated"
};
