//! Validates product profiles against the real libraries that they imitate.
//!
//! Both sides of a pair run the same [`Case`]s. Running a library is slow and needs its servers, so
//! each of its runs is kept as a [`Record`]. Records do not depend on the profile: [`compare`]
//! checks a changed profile against them without running the library again.

mod case;
mod comparison;
mod record;
mod suite;

pub use case::Case;
pub use comparison::{ProfileError, compare, runs_hash};
pub use record::{Observed, Record};
