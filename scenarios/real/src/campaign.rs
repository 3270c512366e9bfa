//! The part of `locklab test` that libraries and applications share.
//!
//! A `Workload` supplies cases, and its `Runner` runs, checks and simplifies them. The campaign
//! orders the cases, runs them on several threads within a budget, and turns violations into
//! findings: it confirms, announces, shrinks, groups and saves them.

pub(crate) mod artifact;
pub(crate) mod budget;
pub(crate) mod case_file;
pub(crate) mod fault;
pub(crate) mod findings;
pub(crate) mod injector;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod schedule;
pub(crate) mod shrink;
pub(crate) mod story;
pub(crate) mod tally;
#[cfg(test)]
mod tests;
pub(crate) mod workload;

pub use artifact::ArtifactError;
pub use budget::{Settings, TestOptions};
pub use case_file::CaseFileError;
pub use replay::ReplayLimits;
pub use workload::Observer;
