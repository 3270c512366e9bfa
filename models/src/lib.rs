//! The model checker: explores every interleaving of a lock, within bounds.
//!
//! It runs the same nodes, [`System`](locklab_contract::system::System) and monitors as the simulator.
//! Where the simulator makes a random choice, the model checker tries each option: which message
//! arrives next, which timer fires, and where a process crashes.
//!
//! ```
//! use locklab_models::{CheckOutcome, Limits, ModelCheck};
//! use locklab_contract::contract::{Fencing, Guarantee};
//! use locklab_protocols::locks::ttl::models::ttl;
//!
//! let limits = Limits { threads: 1, breadth: 100_000, states: 1_000_000 };
//! let report = ttl(2, 1, Fencing::Writes).erased().check(limits, &mut |_| true);
//! let outcome = |of| report.outcomes.iter().find(|(guarantee, _)| *guarantee == of);
//!
//! // After a pause, two clients believe that they hold the lock.
//! let exclusion = outcome(Guarantee::MutualExclusion);
//! assert!(matches!(exclusion, Some((_, CheckOutcome::Broken { .. }))));
//! // In no run does the storage accept a write with an older token.
//! let fence = outcome(Guarantee::FencedWrites);
//! assert!(!matches!(fence, Some((_, CheckOutcome::Broken { .. }))));
//! ```
//!
//! # Time
//!
//! The untimed model has no clocks. An armed timer may fire at any moment or never, and a message
//! may be delayed forever. This covers every pause, clock error and delay, however unlikely. A lock
//! that relies on timing for mutual exclusion therefore fails here, and the shortest counterexample
//! is reported.
//!
//! # Performance
//!
//! A [`SystemState`] is a few numbers (see `interner`). The result of a step is computed once per
//! node state and input, not once per system state (see `expander`). The timed and untimed models
//! share one [`StateSpace`] and differ only in what a [`Timing`] adds to nodes and messages.
//!
//! # Bounds
//!
//! [`Bounds`] limit how often each kind of event may occur, and a [`StateConstraint`] limits server
//! state in protocol terms. Pruned steps are counted and reported with every verdict. To rule out a
//! vacuous pass, a [`ModelConfig`] lists goals and [`Landmark`]s that the search must reach. A
//! [`Prelude`] can start the search from an interesting state.
//!
//! [`Reductions`] visit fewer states within the same bounds, without changing any verdict.
//!
//! # Fencing
//!
//! [`fencing`] states the theorem that makes a lock with increasing tokens safe, and checks it for
//! an unlimited number of acquisitions.
//!
//! [`Bounds`]: locklab_contract::model::Bounds
//! [`StateConstraint`]: locklab_contract::model::StateConstraint
//! [`ModelConfig`]: locklab_contract::model::ModelConfig
//! [`Landmark`]: locklab_contract::model::Landmark
//! [`Prelude`]: locklab_contract::model::Prelude
//!
//! # Omitted steps
//!
//! The search skips deliveries and timer firings that change nothing, and does not model dropping a
//! message. This is sound: every behaviour after such a step is also possible with the message left
//! in flight or the timer left armed, and the monitors see the same node states and events in both
//! cases.
//!
//! That argument does not cover liveness: a timer that fired without effect is gone, and cannot end a
//! wait later. A search that checks `progress` therefore takes these steps too.

mod action;
pub mod catalogue;
mod check;
mod checked;
mod cuts;
pub mod defaults;
mod expander;
mod explore;
pub mod fencing;
mod follow;
mod interner;
mod model_check;
mod node;
mod observer;
mod one_client;
mod recovery;
mod reduction;
mod route;
mod search;
mod state;
mod state_space;
mod storage_only;
mod story;
mod symmetry;
mod three_clients;
pub mod timed;
mod timing;
mod walk;

pub use action::{StepCause, SystemAction};
pub use check::{CheckOutcome, CheckReport, LandmarkResult, Limits, check};
pub use cuts::{Bound, Cuts};
pub use explore::{ExploredState, ExploredStep, Explorer};
pub use follow::{TraceStep, TraceValidator};
pub use model_check::{CheckedSystem, ModelCheck, model_checks};
pub use reduction::Reductions;
pub use route::{CrashPoint, RouteCause, RouteEffect, RouteStep};
pub use search::{SearchProgress, SearchResult, shortest};
pub use state::{InFlightMessage, MAX_NODES, MessageSlot, SystemState};
pub use state_space::{LockModel, StateSpace};
pub use storage_only::{ArbitraryClient, StorageOnlyProtocol};
pub use story::{StepKind, StoryStep, story_of};
pub use timing::{Timing, Untimed};
pub use walk::{WalkLimits, WalkReport, WalkViolation, beyond, walk};
