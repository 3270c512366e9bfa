//! `locklab test`: finds bugs in a lock library from nothing but its adapter's declaration.
//!
//! A *case* is a few scripted sessions (acquire, hold, release) with faults that are tied to their
//! calls and messages. The driver runs a case in virtual time and records a history. The checker
//! finds violations in the history, and decides for each whether a correct lock of the declared
//! class could have caused it. If so, it is a limit of the design, and otherwise a bug.
//!
//! Cases come from a standard suite, from an enumeration of calls and faults, from a swarm
//! search that is guided by new behaviour, and from following up on excused violations. They run
//! in the same environments as scenarios.
//!
//! # Design
//!
//! A scenario describes a steady random workload, and its assumptions are checked before it runs.
//! That cannot express "the second of three waiters gives up", and one long pause anywhere would
//! excuse the whole run. Here, assumptions are checked per holder, against what happened to it.
//!
//! All times in a case are fractions of the lease. Cases run with a short lease, which is cheap
//! because waiters poll less. A violation that depends on timing counts only if it recurs with a
//! lease five times as long, where a library's fixed delays no longer matter.

mod adapter_checks;
mod ageing;
mod aims;
mod artifact;
mod blame;
mod boundaries;
mod capacity;
mod case;
mod checker;
mod confirm;
pub(crate) mod conformance;
mod deadlines;
mod driver;
mod enumeration;
mod experiments;
mod failover;
mod finding;
mod follow_up;
mod history;
mod names;
mod neighbours;
mod own_servers;
mod pairs;
mod plan;
mod preparation;
mod profile;
mod races;
mod rejections;
mod repetitions;
mod replies;
mod runner;
mod scenario_file;
mod script;
mod search;
mod sequences;
mod signature;
mod simplify;
mod sources;
mod story;
mod suite;
mod targets;
mod together;
mod trace;
mod upgrade;
mod workload;

pub use artifact::{Replay, TestArtifact};
pub(crate) use script::Script;
pub use script::scripted_scenario;

use crate::campaign::budget::Budget;
use crate::campaign::{Observer, Settings};
use crate::virtual_time::scripted::Conditions;
use crate::{Adapter, Recipe, Site, VirtualLibrary, WallClockLibrary};
use locklab_driver::RealError;
use locklab_test_report::TestReport;
use preparation::WarmUp;
use profile::Profile;
use runner::Subject;
use std::time::Duration;

/// Like [`VirtualLibrary::open`], for a test or a replay with this lease, whose cases then need no
/// second start of the programs.
///
/// # Errors
///
/// If the servers or adapters do not start.
pub fn open(
    site: Site,
    adapter: Adapter,
    recipe: Recipe,
    lease: Option<Duration>,
    warn: impl Fn(&str) + Send + Sync + 'static,
) -> Result<VirtualLibrary, RealError> {
    let (lease, clients) =
        (lease.unwrap_or(plan::default_lease(&adapter)), Profile::default().clients());
    let conditions = Conditions { clients, ..Conditions::default() };
    let warm_up = WarmUp { adapter: adapter.clone().into(), lease, clients, extra_uses: 0 };
    let library =
        VirtualLibrary::open_prepared(site, adapter, recipe, conditions, warm_up, Box::new(warn))?;
    // A semaphore needs more clients than that world has.
    if library.features.permits > 1 {
        library.snapshots.clear();
    }
    Ok(library)
}

/// Checks the adapter, and then looks for bugs in its library.
///
/// # Errors
///
/// If the servers or adapters do not start, or an adapter violates the line protocol while it is
/// checked.
pub fn test_in_virtual_time(
    library: &VirtualLibrary,
    settings: &Settings,
    observer: &dyn Observer<TestArtifact>,
) -> Result<TestReport, RealError> {
    let (stop, startup) = library.timing();
    Budget::enforce(settings, stop, startup, |budget| {
        plan::test(Subject::Virtual(library), budget, observer)
    })
}

/// Like [`test_in_virtual_time`], for machines without virtual time. It runs only the standard cases.
///
/// # Errors
///
/// As for that function.
pub fn test_in_wall_clock_time(
    library: &WallClockLibrary,
    settings: &Settings,
    observer: &dyn Observer<TestArtifact>,
) -> Result<TestReport, RealError> {
    Budget::enforce(settings, &library.stop, Duration::ZERO, |budget| {
        plan::test(Subject::WallClock(library), budget, observer)
    })
}
