//! The keys of `adapter.toml` that describe the library's interface.
//!
//! ```toml
//! entry_points = ["explicit", "with"]
//! lacks = ["check", "timed-acquire"]
//! ```
//!
//! An [`AdapterFile`] cannot gain fields, so the file is read as a [`WrittenAdapter`] and split.

use super::{Adapter, AdapterFile, DEFAULT_LEASE};
use crate::promises::WrittenPromise;
use locklab_sim::names::unknown;
use locklab_sim::text::duration;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::time::Duration;

/// All keys of `adapter.toml`. [`AdapterFile`] and [`Interface`] document them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "the description of an adapter")]
pub(super) struct WrittenAdapter {
    name: String,
    #[serde(default)]
    about: String,
    #[serde(default)]
    source: String,
    command: Vec<String>,
    #[serde(default)]
    build: Vec<String>,
    #[serde(default)]
    probe: Vec<String>,
    #[serde(default)]
    install: String,
    servers: Vec<String>,
    #[serde(default = "default_lease", with = "duration")]
    lease: Duration,
    simulated_as: Option<String>,
    #[serde(default)]
    options: Map<String, Value>,
    #[serde(default)]
    promise: Vec<WrittenPromise>,
    #[serde(default)]
    entry_points: Vec<String>,
    #[serde(default)]
    lacks: Vec<Lack>,
    #[serde(default)]
    several_names: bool,
    #[serde(default, deserialize_with = "start_delay", serialize_with = "duration::serialize")]
    start_delay: Duration,
}

fn start_delay<'de, D: serde::Deserializer<'de>>(input: D) -> Result<Duration, D::Error> {
    let delay = Some(duration::deserialize(input)?).filter(|delay| delay.as_secs() < 3600);
    delay.ok_or_else(|| serde::de::Error::custom("`start_delay` must be under one hour"))
}

fn default_lease() -> Duration {
    DEFAULT_LEASE
}

/// What `adapter.toml` specifies in addition to its [`AdapterFile`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Interface {
    entry_points: Vec<String>,
    lacks: Vec<Lack>,
    several_names: bool,
    start_delay: Duration,
}

/// A call or setting that the library does not have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Lack {
    Check,
    TimedAcquire,
    LeaseSetting,
    Waiting,
}

impl WrittenAdapter {
    /// The interface also reaches the adapter, as the options `entry_point` and `lacks`.
    pub(super) fn split(self) -> (AdapterFile, Interface) {
        let Self { name, about, source, command, build, probe, install, servers, .. } = self;
        let Self { lease, simulated_as, mut options, promise, entry_points, lacks, .. } = self;
        if let Some(first) = entry_points.first() {
            options.entry("entry_point").or_insert_with(|| json!(first));
        }
        if !lacks.is_empty() {
            options.insert("lacks".to_owned(), json!(lacks));
        }
        let file = AdapterFile {
            name,
            about,
            source,
            command,
            build,
            probe,
            install,
            servers,
            lease,
            simulated_as,
            options,
            promises: promise,
        };
        let Self { several_names, start_delay, .. } = self;
        (file, Interface { entry_points, lacks, several_names, start_delay })
    }
}

impl From<WrittenAdapter> for AdapterFile {
    fn from(written: WrittenAdapter) -> Self {
        written.split().0
    }
}

impl Adapter {
    /// The ways of calling the library, which the option `entry_point` selects. The option is the
    /// first of them by default. The list is empty if there is only one way.
    pub(crate) fn entry_points(&self) -> &[String] {
        &self.interface.entry_points
    }

    /// Returns true if one acquire can take several locks.
    pub(crate) fn takes_several_names(&self) -> bool {
        self.interface.several_names
    }

    /// How long the lock may refuse grants after a server starts.
    pub(crate) fn start_delay(&self) -> Duration {
        self.interface.start_delay
    }

    /// Returns an error message if the option `entry_point` selects none of the declared ones.
    pub(crate) fn unknown_entry_point(&self) -> Option<String> {
        let (selected, known) = (self.about.options.get("entry_point")?, self.entry_points());
        let selected = selected.as_str().map_or_else(|| selected.to_string(), str::to_owned);
        (!known.is_empty() && !known.contains(&selected))
            .then(|| unknown("entry point", &selected, known.iter().map(String::as_str)))
    }

    /// Returns true if the library has no ownership check. The answers to `check` are then the
    /// adapter's or the kit's, and say nothing about the library.
    pub(crate) fn lacks_check(&self) -> bool {
        self.interface.lacks.contains(&Lack::Check)
    }

    /// Returns true if the library's acquire has no timeout. The adapter or the kit then abandons
    /// the call at its deadline. The call keeps waiting, and a late grant is released at once.
    pub(crate) fn lacks_timed_acquire(&self) -> bool {
        self.interface.lacks.contains(&Lack::TimedAcquire)
    }

    /// Returns true if an acquire may give up long before its timeout.
    pub(crate) fn lacks_waiting(&self) -> bool {
        self.interface.lacks.contains(&Lack::Waiting)
    }

    /// Returns true if the adapter cannot set the lease, because the library or the servers fix it.
    pub(crate) fn lacks_lease_setting(&self) -> bool {
        self.interface.lacks.contains(&Lack::LeaseSetting)
    }
}
