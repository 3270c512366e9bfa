//! The model checker: every interleaving of a lock, within bounds.
//!
//! The simulator samples runs; this exhausts them. The nodes are the same, stepped by the same
//! [`System`](locklab_core::system::System), and judged by the same monitors. What the
//! simulator draws at random is here each possible choice in turn: which message arrives next,
//! which timer fires, where a process dies.
//!
//! ```
//! use locklab_models::{CheckOutcome, Limits, ModelCheck};
//! use locklab_core::contract::{Fencing, Guarantee};
//! use locklab_protocols::locks::ttl::models::ttl;
//!
//! let limits = Limits { threads: 1, breadth: 100_000, states: 1_000_000 };
//! let report = ttl(2, 1, Fencing::Writes).erased().check(limits, &mut |_| true);
//! let outcome = |of| report.outcomes.iter().find(|(guarantee, _)| *guarantee == of);
//!
//! // A pause is a pause: two clients believe that they hold the lock.
//! let exclusion = outcome(Guarantee::MutualExclusion);
//! assert!(matches!(exclusion, Some((_, CheckOutcome::Broken { .. }))));
//! // No run makes the storage take a write with an older token.
//! let fence = outcome(Guarantee::FencedWrites);
//! assert!(!matches!(fence, Some((_, CheckOutcome::Broken { .. }))));
//! ```
//!
//! # Time
//!
//! There is none. A timer that runs may fire at any moment, or never; a message may take for
//! ever. Every pause, every clock error and every delay is therefore among the runs, however
//! unlikely: a process that is not scheduled for a while is a process that stands still. A lock
//! that is exclusive only while clocks are good is not exclusive here, and the shortest way to the
//! break is the story to tell.
//!
//! # How it is fast
//!
//! A [`SystemState`] is a handful of numbers (see `interner`); what a step leads to is computed once
//! for each node state and input, and not once for each state of the system (see `expander`).
//! With and without time it is one [`StateSpace`]; the two differ by what a [`Timing`] adds to nodes
//! and messages.
//!
//! # How far it goes
//!
//! [`Bounds`] say how often everything may happen, and a [`StateConstraint`] how far a server may go
//! in terms of its protocol. Each move that one of them forbids is counted, and told with every
//! verdict. So that an empty search cannot pass, a [`ModelConfig`] names goals and [`Landmark`]s that
//! must be found. A search may begin where something is at stake ([`Prelude`]). Of states that differ only by who
//! is who of nodes that are alike one is gone on from, where a configuration says which these are
//! (see `symmetry`). Independent moves are tried in every order.
//!
//! [`Bounds`]: locklab_core::model::Bounds
//! [`StateConstraint`]: locklab_core::model::StateConstraint
//! [`ModelConfig`]: locklab_core::model::ModelConfig
//! [`Landmark`]: locklab_core::model::Landmark
//! [`Prelude`]: locklab_core::model::Prelude
//!
//! # What is not looked at, and why that is sound
//!
//! A delivery or a timer that changes nothing is skipped, and so is a message that is thrown
//! away: what can happen after it can also happen while the message stays in the network for
//! ever and the timer goes on running. What the guarantees look at (nodes, and what was seen of
//! them) is the same in both.

mod action;
pub mod catalogue;
mod check;
mod checked;
mod cuts;
mod expander;
mod explore;
mod follow;
mod interner;
mod model_check;
mod node;
mod observer;
mod route;
mod search;
mod state;
mod state_space;
mod storage_only;
mod story;
mod symmetry;
pub mod timed;
mod timing;
mod walk;

pub use action::{StepCause, SystemAction};
pub use check::{CheckOutcome, CheckReport, LandmarkResult, Limits, check};
pub use cuts::{Bound, Cuts};
pub use explore::{ExploredState, ExploredStep, Explorer};
pub use follow::{TraceStep, TraceValidator};
pub use model_check::{CheckedSystem, ModelCheck, model_checks};
pub use route::{CrashPoint, RouteCause, RouteEffect, RouteStep};
pub use search::{SearchProgress, SearchResult, shortest, shortest_while};
pub use state::{InFlightMessage, MOST_NODES, MessageSlot, SystemState};
pub use state_space::{LockModel, StateSpace};
pub use storage_only::{ArbitraryClient, StorageOnlyProtocol};
pub use story::{StepKind, StoryStep, tell};
pub use timing::{Timing, Untimed};
pub use walk::{WalkLimits, WalkReport, WalkViolation, beyond, walk};
