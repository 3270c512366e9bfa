//! Locklab's measurements of real lock libraries, as embedded files. This crate is internal.

/// Each product's profile, adapter and servers.
pub const PAIRS: &str = include_str!("pairs.toml");

/// The differences between the profiles and the real libraries.
pub const RESULTS: &str = include_str!("results.json");

/// The measured limits of the real libraries.
pub const LIMITS: &str = include_str!("limits.json");

/// The names and texts of the scenarios that advice uses as known violations.
pub mod counterexamples {
    macro_rules! files {
        ($($constant:ident = $name:literal)*) => {$(
            #[doc = $name]
            pub const $constant: (&str, &str) =
                ($name, include_str!(concat!("counterexamples/", $name, ".toml")));
        )*};
    }

    files! {
        CLIENT_GO_LATE_ELECTION = "client-go-late-election"
        ETCD_MUTEX_LATE_GRANT = "etcd-mutex-late-grant"
        ETCD_MUTEX_SHORT_PAUSE = "etcd-mutex-short-pause"
        KAZOO_OUTAGE = "kazoo-outage"
        POSTGRES_PARTITION_AT_GRANT = "postgres-partition-at-grant"
        REDIS_PY_LATE_GRANT = "redis-py-late-grant"
        REDSYNC_ONE_SERVER_VANISHES = "redsync-one-server-vanishes"
    }
}
