//! Model checker configurations: a protocol, its environment, bounds and expected results.
//!
//! These are plain data, so a lock can define its configurations without depending on the model
//! checker. An untimed search takes a [`ModelConfig`], and a timed search a [`TimedConfig`].

mod border;
mod bounds;
mod config;
mod constraint;
mod erased;
mod prelude;
mod size;
mod timed;

pub use border::{BorderAxes, BorderVisitor, ErasedBorder, TimedBorder};
pub use bounds::{Bounds, CrashingNodes, MAX_IN_FLIGHT};
pub use config::{ABOUT_TOKENS, FENCING, ModelConfig};
pub use constraint::{
    Landmark, LandmarkPredicate, ServerPredicate, StateConstraint, TimerPredicate,
};
pub use prelude::{Prelude, PreludeStage};
pub use size::ModelSize;
pub use timed::{MeasuredTimerPredicate, TICK, TimeBounds, TimedConfig};
