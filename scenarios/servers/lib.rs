//! The server configurations of Locklab, as embedded files. This crate is internal.

/// The script that installs a chosen version of a server.
pub const INSTALL_SCRIPT: &str = include_str!("install.sh");

macro_rules! files {
    ($($name:literal)*) => {
        &[$(($name, include_str!(concat!($name, ".toml"))),)*]
    };
}

/// The names and texts of the server configurations.
pub const RECIPES: &[(&str, &str)] = files! {
    "redis"
    "redis-synced"
    "redis-sentinel"
    "redis-sentinel-three"
    "redis-cluster"
    "redis-five"
    "valkey"
    "memcached"
    "postgres"
    "postgres-standby"
    "patroni"
    "pgbouncer"
    "mariadb"
    "mysql"
    "mongodb"
    "mongodb-three"
    "etcd"
    "etcd-three"
    "zookeeper"
    "zookeeper-three"
    "zookeeper-stock"
    "consul"
    "consul-three"
    "hazelcast"
    "nats-three"
    "rabbitmq"
    "kubernetes"
    "moto"
};
