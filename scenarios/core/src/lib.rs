//! The scenario format, suites, searches and stories of Locklab.
//!
//! Use it through [`locklab`](https://docs.rs/locklab). Its hidden items are not a stable interface.

pub mod any_lock;
pub mod artifact;
#[cfg(feature = "async")]
pub mod async_lock;
pub mod catalogue;
#[doc(hidden)]
pub mod causes;
#[doc(hidden)]
pub mod deployment;
#[doc(hidden)]
pub mod determinism;
pub mod envelope;
pub mod fault_tests;
pub mod history;
pub mod input;
pub mod judge;
#[doc(hidden)]
pub mod leadership;
pub mod limits;
pub mod load;
pub mod program;
pub mod promise;
#[doc(hidden)]
pub mod questions;
pub mod recorded_run;
pub mod registry;
pub mod scenario;
pub mod search;
pub mod shrink;
pub mod single_run;
pub mod story;
pub mod suite;
pub mod test_report;
pub mod trace;
pub mod validation;

pub use locklab_host::declaration;

/// The version of proptest that [`search::plans`] uses.
pub use proptest;

/// The simulator, for inspecting the outcomes of runs.
pub use locklab_sim as sim;
