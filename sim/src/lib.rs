//! The deterministic simulator: one seed, one run, for ever.
//!
//! A [`Plan`] says everything about a run but the protocol and the seed: who works how hard, how
//! the network, the clocks and the disks behave, and which [faults](fault) strike when. [`run`]
//! plays it: the world is one event queue in one task, which pops the next event, moves the clock to
//! it, and steps the node in place. What happens becomes one stream of
//! observations, from which come the verdicts, the measures, the trace and the hash.
//!
//! What chance decides in a run can be [written down](write_down) as a [`Schedule`] and
//! [played](play) again without the seed.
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
pub mod chance;
pub mod clock;
mod coverage;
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
mod run;
mod runtime;
pub mod schedule;
pub mod sessions;
pub use locklab_core::text;
mod stop;
mod target;
pub mod trace;
pub mod updates;
mod world;

pub use after_pause::AfterPause;
pub use budget::least_memory;
pub use outcome::RunOutcome;
pub use plan::Plan;
pub use run::{Recording, Simulator, play, run, write_down};
pub use schedule::Schedule;
pub use stop::{resume_runs, runs_are_stopped, stop_all_runs};
