//! Tests a lock on tokio against its real servers, from an ordinary `#[test]`.
//!
//! Implement [`Lock`], and give a [`Test`] a server's name or your own [`Cluster`]. It runs the cases of `locklab test`:
//! it starts the servers and several copies of its own program in virtual time, and injects faults
//! at their messages. It needs Linux on x86-64 and the server's programs, but not `locklab` itself.
//!
//! ```no_run
//! # struct Client;
//! # struct Guard;
//! # impl Client {
//! #     fn new(_: &str, _: std::time::Duration) -> Result<Self> { Ok(Self) }
//! #     async fn lock(&self, _: &str) -> Result<Guard> { Ok(Guard) }
//! # }
//! # impl Guard {
//! #     fn is_held(&self) -> bool { true }
//! #     async fn unlock(self) -> Result<bool> { Ok(true) }
//! # }
//! use locklab::kit::{Feature, Lock, Request, Result, Settings, Test};
//!
//! struct Lease(Client);
//!
//! impl Lock for Lease {
//!     type Guard = Guard;
//!     const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews];
//!
//!     async fn connect(settings: &Settings) -> Result<Self> {
//!         Ok(Self(Client::new(&settings.endpoints[0], settings.lease)?))
//!     }
//!     async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
//!         Ok(Some(self.0.lock(&request.name).await?))
//!     }
//!     async fn check(&self, guard: &mut Guard) -> Result<bool> {
//!         Ok(guard.is_held())
//!     }
//!     async fn release(&self, guard: Guard) -> Result<Option<bool>> {
//!         Ok(Some(guard.unlock().await?))
//!     }
//! }
//!
//! // In a `#[test]`:
//! Test::new("redis-synced").run::<Lease>();
//! ```

mod campaign;
mod cluster;
mod failure;
mod findings;
mod process;

pub use cluster::{Cluster, Node};
#[doc(inline)]
pub use locklab_kits::rust::{Feature, Lock, Request, Result, Settings, serve};

use locklab_real::Recipe;
use process::Caller;
use std::collections::BTreeMap;
use std::path::Path;

const DEFAULT_RUNS: u64 = 200;

/// A test of a [`Lock`] on its real servers.
///
/// Each client is a new process that runs the calling test again, up to this call. The code before
/// the call must therefore be safe to repeat. The clients get the test's environment variables.
#[derive(Clone, Debug)]
#[must_use = "a test does nothing until it is run"]
pub struct Test {
    /// The name or the path of the servers' configuration, or else the name of the cluster.
    server: String,
    cluster: Option<Cluster>,
    runs: u64,
    seed: u64,
    adapter_toml: String,
    accepted: BTreeMap<String, String>,
    required: Vec<String>,
}

impl Test {
    /// Creates a test on a built-in server configuration, such as `redis-synced`, `redis-five`,
    /// `postgres` or `etcd-three`, or on the configuration at a path.
    pub fn new(server: &str) -> Self {
        let (server, (cluster, adapter_toml, accepted, required)) =
            (server.to_owned(), Default::default());
        Self { server, cluster, runs: DEFAULT_RUNS, seed: 1, adapter_toml, accepted, required }
    }

    /// Creates a test on your own servers. Its first cases try their disks, their changes of leader
    /// and their clocks.
    pub fn on(cluster: Cluster) -> Self {
        Self { cluster: Some(cluster), ..Self::new(Recipe::CLUSTER) }
    }

    /// Sets the number of cases, which is 200 by default. The test has no limit on its time, so its
    /// result does not depend on the speed of the machine.
    pub fn runs(self, runs: u64) -> Self {
        Self { runs, ..self }
    }

    /// Sets the seed of the random cases, which is 1 by default.
    pub fn seed(self, seed: u64) -> Self {
        Self { seed, ..self }
    }

    /// Adds lines of an `adapter.toml`, such as `lease = "5s"`, `lacks = ["check"]` or `[options]`.
    pub fn adapter_toml(mut self, lines: &str) -> Self {
        self.adapter_toml += &format!("{lines}\n");
        self
    }

    /// Keeps a known bug from failing [`run`](Self::run). A failure prints its signatures.
    pub fn accept(mut self, signature: &str, reason: &str) -> Self {
        self.accepted.insert(signature.to_owned(), reason.to_owned());
        self
    }

    /// Fails the test if a guarantee such as `mutual-exclusion` is violated, even at a limit of the
    /// design. [`run`](Self::run) also fails if no case exercised it.
    pub fn require(mut self, guarantee: &str) -> Self {
        self.required.push(guarantee.to_owned());
        self
    }

    /// Replays the failures that this test has saved in `locklab-regressions/`, and then looks for
    /// a new one.
    ///
    /// # Panics
    ///
    /// Panics with the story of the first bug. It also panics if the result is inconclusive, a
    /// server is not installed, or the machine cannot run programs in virtual time.
    #[track_caller]
    pub fn run<L: Lock>(self) {
        conclude::<L>(|caller| campaign::search(&self, caller));
    }

    /// Runs only the scenario in this file. A scripted one, such as the `scenario.toml` of a failure,
    /// runs once. Any other runs as in `locklab run`, with five seeds from [`seed`](Self::seed) on.
    ///
    /// # Panics
    ///
    /// Panics as [`run`](Self::run) does, and if a fault of the scenario was not injected.
    #[track_caller]
    pub fn run_scenario<L: Lock>(self, file: impl AsRef<Path>) {
        conclude::<L>(|caller| campaign::scenario(&self, caller, file.as_ref()));
    }
}

/// The report of a test that has passed, or why it has not.
type Verdict = std::result::Result<String, failure::Failure>;

#[track_caller]
fn conclude<L: Lock>(test: impl FnOnce(&Caller) -> Verdict) {
    let Some(position) = process::host_or_serve::<L>() else { return };
    match Caller::new(position).and_then(|caller| test(&caller)) {
        Ok(report) => println!("{report}"),
        Err(failure) => panic!("{failure}"),
    }
}
