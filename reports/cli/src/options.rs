//! The options that several commands share, and the locks and scenarios that they select.

pub mod adapter;
pub(crate) mod deployment;
pub(crate) mod jobs;
pub(crate) mod join;
pub mod named;
pub(crate) mod overrides;
pub(crate) mod replay;
pub(crate) mod require;
pub(crate) mod run_budget;
