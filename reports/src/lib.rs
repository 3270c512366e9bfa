//! Locklab, a laboratory for distributed locks: bring yours, and see which guarantees hold under
//! faults, which break, and how.
//!
//! A lock is a [`Protocol`](contract::Protocol): a server and a client as state machines, without
//! clocks, sockets or threads of their own. [`contract`] holds a complete one of some forty lines.
//! Then everything here falls upon it:
//!
//! ```
//! use locklab::locks::ttl::Ttl;
//! use locklab::prelude::*;
//! use locklab::spec::Verdict;
//!
//! let scenario = locklab::catalogue::find("gc-pause-past-lease")?;
//! let lock = Ttl::default();
//! let outcome = locklab::run(&lock, &scenario, 1);
//!
//! // A client stood still until its lease had ended, and another one got the lock.
//! assert!(outcome.verdicts[&Guarantee::MutualExclusion].is_broken());
//! // Its tokens, and a storage that checks them, saved the data.
//! assert_eq!(outcome.verdicts[&Guarantee::NoLostUpdate], Verdict::Held);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # What there is
//!
//! | for | see |
//! | --- | --- |
//! | writing a lock | [`contract`], [`prelude`], [`family`] |
//! | what a lock may guarantee | [`spec`] |
//! | one run, from a test | [`run()`], [`plans()`] |
//! | scenarios, searches, comparisons | [`scenarios`], [`catalogue`] |
//! | named tests of scenario files | [`fault_tests!`] |
//! | the simulator, and each fault | [`sim`] |
//! | every interleaving of a small system | [`model`], [`models`] |
//! | all commands, for your locks | [`main_with`] |
//! | the locks that come with Locklab | [`mod@locks`] |
//!
//! # Features
//!
//! All are on by default. Without any there are the contract, the specification, the simulator and the
//! scenarios. `shelf`: the locks that come with Locklab. `models`: the model checker. `live`: runs of
//! real processes. `cli`: the command line and the pages that it writes, with `models` and `live`.

pub use locklab_protocols::{
    application, contract, family, id, locks, model, prelude, spec, storage, system, text, time,
};
pub use locklab_protocols::{profiles, schemars, serde};
pub use locklab_scenarios as scenarios;
pub use locklab_scenarios::fault_tests::FaultTests;
pub use locklab_scenarios::proptest;
pub use locklab_scenarios::registry::Registry;
pub use locklab_scenarios::search::plans;
pub use locklab_scenarios::sim;
pub use locklab_scenarios::single_run::{SingleRun, run};
pub use locklab_scenarios::{catalogue, trace};

#[cfg(feature = "models")]
pub use locklab_models as models;

#[cfg(feature = "cli")]
pub use locklab_cli::{self as cli, main_with};
#[cfg(feature = "cli")]
pub use locklab_formats::{
    ReplayCommands, advice, borders, checks, diagram, envelope, explorer, gate, html, junit, load,
    markdown, merge, report, staging, summary, tables, terminal,
};
#[cfg(feature = "cli")]
pub use locklab_mutation_testing as mutants;

mod macros;
