//! Scenarios, and the suites and searches that run locks against them.
//!
//! A [`Scenario`](scenario::Scenario) describes a workload, the faults to inject, the expected
//! results and the coverage goals. The built-in [`catalogue`] has fault-free scenarios, each kind
//! of fault on its own, and reconstructions of published incidents. A lock under test is an
//! [`AnyLock`](any_lock::AnyLock), and the [`registry`] lists the available locks.
//!
//! A [`suite`] runs each lock in each scenario on the same seeds and aggregates the runs into one
//! [cell](judge::Cell) per lock, scenario and guarantee. Each cell is checked in two ways. A
//! guarantee that the lock [promises](promise) must hold if the scenario satisfies its assumptions.
//! The scenario's expectations must also be met, including expected violations: if one is no longer
//! found, the test has lost its ability to detect it.
//!
//! # Test your own lock
//!
//! Implement [`Protocol`](locklab_protocols::contract::Protocol), whose documentation has a
//! complete lock in about forty lines, and add it with `.with(..)`. This example adds a lock with
//! custom settings:
//!
//! ```
//! use locklab_protocols::contract::Guarantee;
//! use locklab_protocols::locks::ttl::Ttl;
//! use locklab_protocols::redis::RedisSettings;
//! use locklab_scenarios::judge::Judgement;
//! use locklab_scenarios::{catalogue, registry::Registry, suite::compare};
//! use std::sync::atomic::AtomicBool;
//! use std::time::Duration;
//!
//! // A lease of four seconds, all of which its holder uses: no margin at all.
//! let lease = Duration::from_secs(4);
//! let settings = RedisSettings { lease, drift_percent: 0, ..RedisSettings::default() };
//! let mine = Ttl { settings, ..Ttl::default() };
//!
//! let registry = Registry::empty().with(mine);
//! let scenarios = [catalogue::find("calm")?, catalogue::find("gc-pause-past-lease")?];
//! let found = compare(&registry, &scenarios, 0..5, &|_| {}, &AtomicBool::new(false));
//!
//! let verdict = |scenario: &str, guarantee: Guarantee| {
//!     let mut cells = found.cells.iter();
//!     cells.find(|c| c.scenario == scenario && c.guarantee == guarantee).map(|c| c.verdict)
//! };
//! assert_eq!(verdict("calm", Guarantee::MutualExclusion), Some(Judgement::Held));
//! assert_eq!(
//!     verdict("gc-pause-past-lease", Guarantee::MutualExclusion),
//!     Some(Judgement::Broken),
//! );
//! assert_eq!(
//!     verdict("gc-pause-past-lease", Guarantee::NoLostUpdate),
//!     Some(Judgement::Held), // Its tokens and the fence save the data.
//! );
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! To write your own scenario file, see [`scenario`].

#[cfg(all(unix, feature = "live"))]
pub mod live;

/// Third-party lock libraries, in any language, on their real servers.
#[cfg(all(unix, feature = "live"))]
pub mod real {
    pub use crate::async_lock;
    pub use locklab_real_code::*;
}

/// Other names for [`live`] and [`real`], kept for compatibility.
#[cfg(all(unix, feature = "live"))]
pub mod hosts {
    pub use crate::{live as lock_processes, real as real_libraries};
}

pub use locklab_scenarios_core::*;
