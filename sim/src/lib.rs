//! The deterministic simulator. Every run can be reproduced from its seed.
//!
//! A [`Plan`] specifies everything about a run except the protocol and the seed: the workload, the
//! behaviour of the network, clocks and disks, and the [faults](fault) to inject. [`run`] executes
//! it with a single event queue: it pops the next event, advances the clock and steps the affected
//! node. Verdicts, metrics, the trace and the trace hash are all computed from the resulting stream
//! of observations.
//!
//! A run's random decisions can be [recorded](record_schedule) as a [`Schedule`] and [replayed](replay)
//! without the seed.
//!
//! ```
//! use locklab_protocols::locks::ttl::Ttl;
//! use locklab_sim::{Plan, Recording, run};
//!
//! let once = run(&Ttl::default(), &Plan::default(), 7, Recording::Nothing);
//! let again = run(&Ttl::default(), &Plan::default(), 7, Recording::Nothing);
//! assert_eq!(once.hash, again.hash);
//! ```

pub mod aborts;
pub mod after_pause;
pub mod aim;
pub mod bounds;
mod budget;
pub mod clock;
mod coverage;
pub mod explore;
pub mod fault;
pub mod fault_engine;
pub mod links;
pub mod load;
pub mod measures;
pub mod names;
pub mod network;
mod node_set;
pub mod observer;
pub mod outcome;
pub mod owners;
pub mod plan;
pub mod queue;
mod resolution;
pub mod rng;
mod run;
mod runtime;
pub mod schedule;
pub mod sessions;
mod stop;
pub mod survey;
mod target;
pub mod tcp;
pub mod trace;
pub mod updates;
mod waste;
mod world;

pub use after_pause::AfterPause;
pub use budget::min_memory;
pub use outcome::RunOutcome;
pub use plan::Plan;
pub use run::{Recording, Simulator, TraceListener, record_schedule, replay, run};
pub use schedule::Schedule;
pub use stop::{resume_runs, runs_are_stopped, stop_all_runs};
