//! Configurations for a model checker, as data: a protocol in a setting, bounds, and what must be
//! found.
//!
//! Nothing here searches, so the folder of a lock can hold its configurations without depending on
//! the crate that does. An untimed search takes a [`ModelConfig`], a search in which time passes a
//! [`TimedConfig`].

mod border;
mod bounds;
mod config;
mod constraint;
mod erased;
mod prelude;
mod size;
mod timed;

pub use border::{BorderAxes, BorderVisitor, ErasedBorder, TimedBorder};
pub use bounds::{Bounds, CrashingNodes, MOST_IN_FLIGHT};
pub use config::{ABOUT_TOKENS, CONTENTION, ModelConfig, VIEWS};
pub use constraint::{
    Landmark, LandmarkPredicate, ServerPredicate, StateConstraint, TimerPredicate,
};
pub use prelude::{Prelude, PreludeStep};
pub use size::ModelSize;
pub use timed::{MeasuredTimerPredicate, TICK, TimeBounds, TimedConfig};
