//! Locklab tests distributed locks under injected faults and reports which guarantees are violated,
//! and how.
//!
//! A lock is a [`Protocol`](contract::Protocol): server and client state machines with no direct
//! access to clocks, sockets or threads. [`contract`] has a short, complete example.
//! Once you have one, you can run the test suite against it:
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
//! // A client was paused until its lease had expired, and another one got the lock.
//! assert!(outcome.verdicts[&Guarantee::MutualExclusion].is_broken());
//! // Its tokens, and a storage that checks them, saved the data.
//! assert_eq!(outcome.verdicts[&Guarantee::NoLostUpdate], Verdict::Held);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Start here
//!
//! | Task | See |
//! | --- | --- |
//! | Test a tokio lock on its real servers | [`kit`] |
//! | Write a lock as a state machine | [`contract`], [`prelude`] |
//! | Build a lock on a consensus library | [`contract::Opaque`], [`contract::Wire`], [`data!`] |
//! | Write a lock as async code on madsim | [`async_lock`] |
//! | Run fault scenarios in `cargo test` | [`fault_tests!`] |
//! | Simulate one run | [`Scenario::run`](scenarios::scenario::Scenario::run), [`catalogue`] |
//! | Build the command line for your own locks | [`main_with`] |
//!
//! The names on these pages are Locklab's whole Rust interface. The crates that define them are
//! internal.
//!
//! # Features
//!
//! All features are enabled by default. A state machine's tests need none of them.
//!
//! - `builtin-locks`: the built-in locks.
//! - `async`: async locks on madsim.
//! - `kit`: tests of tokio locks on their real servers.
//! - `cli`: the command line; enables `async` and `builtin-locks`.

#[cfg(feature = "async")]
pub mod async_lock;
pub mod contract;
#[cfg(all(unix, feature = "kit"))]
pub mod kit;
mod macros;

#[cfg(feature = "cli")]
pub use locklab_cli::main_with;
pub use locklab_scenarios::any_lock::AnyLock;
pub use locklab_scenarios::fault_tests::FaultTests;
pub use locklab_scenarios::registry::{RegisteredLock, Registry};
pub use locklab_scenarios::search::{Plans, plans};
pub use locklab_scenarios::single_run::{Grant, SingleRun, run};
#[doc(no_inline)]
pub use {proptest, schemars, serde};

/// What the code of a lock and a scenario in a plain test need, for a glob import.
pub mod prelude {
    #[doc(no_inline)]
    pub use crate::contract::{
        AgreementResult, Assumption, Clock, Command, Completion, Disk, DiskChange, Effects, Facts,
        Fencing, Guarantee, Input, InputOf, LeaseEvent, LockEvent, LockSet, Mode, Never, Node,
        OperatorAct, Promise, Promises as _, Protocol, Reading, Role, Semantics, Servers, Sharing,
        SlotEvent, Span,
    };
    #[doc(no_inline)]
    pub use crate::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token};
    #[doc(no_inline)]
    pub use crate::scenarios::scenario::{Scenario, at, crash, granted, isolate, pause};
    #[doc(no_inline)]
    pub use crate::sim::fault::Target;
    #[doc(no_inline)]
    pub use std::collections::{BTreeMap, BTreeSet};
    #[doc(no_inline)]
    pub use std::time::Duration;
}

/// The workload: how the application on each client uses the lock.
pub mod application {
    pub use locklab_contract::application::Workload;
}

/// The built-in scenarios.
pub mod catalogue {
    pub use locklab_scenarios::catalogue::{all, find};
}

/// Declares a lock's names, settings and model configurations, for [`locks!`] and [`fault_tests!`].
pub mod family {
    pub use locklab_contract::family::{Draw, DrawnValues, Family, InvalidSetting, ListedLock};
}

/// The identities of nodes, locks and owners, and fencing tokens.
pub mod id {
    pub use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token};
}

/// The reference locks. `locks![shelf]` lists all built-in locks.
#[cfg(feature = "builtin-locks")]
pub mod locks {
    /// A lock that is replicated with Raft.
    pub mod raft {
        pub use locklab_protocols::locks::raft::Locks;
    }

    /// A queue of tickets on one server.
    pub mod ticket {
        pub use locklab_protocols::locks::ticket::Locks;
    }

    /// A key that expires, on one server.
    pub mod ttl {
        pub use locklab_protocols::locks::ttl::{Locks, Ttl};
    }

    /// A lock that is granted by two-phase commit.
    pub mod two_phase {
        pub use locklab_protocols::locks::two_phase::Locks;
    }
}

/// The configurations and bounds within which the model checker searches a lock.
pub mod model {
    pub use locklab_contract::model::{
        BorderAxes, BorderVisitor, Bounds, CrashingNodes, ModelConfig, ModelSize, StateConstraint,
        TICK, TimedBorder,
    };
}

/// Builds scenarios in Rust, and searches random ones.
pub mod scenarios {
    /// A workload, faults and expectations, as a value.
    pub mod scenario {
        pub use locklab_scenarios::scenario::{
            Scenario, ScenarioError, at, crash, granted, isolate, pause,
        };
    }

    /// The random search for violated promises.
    pub mod search {
        pub use locklab_scenarios::search::{BrokenPromise, draw, first_finding};
    }
}

/// The faults that the simulator injects, and the outcome of a run.
pub mod sim {
    pub use locklab_contract::time::Time;
    pub use locklab_sim::RunOutcome;

    /// What a fault does, to which nodes, and when.
    pub mod fault {
        pub use locklab_sim::fault::{
            FaultDuration, FaultSpec, Pause, StrikeTime, Target, Targets,
        };
    }
}

/// The verdict of a run on one guarantee.
pub mod spec {
    pub use locklab_core::spec::Verdict;
}

/// The timers of a whole system, by which a model selects those that may fire.
pub mod system {
    pub use locklab_contract::system::SystemTimer;
}

/// Durations as text, for the settings of a lock, and the error of invalid text.
pub mod text {
    pub use locklab_contract::text::{UsageError, duration};
}

/// What the macros expand to.
#[doc(hidden)]
pub mod __private {
    pub use locklab_scenarios::program::knows;
}
