//! Connects the planner and the runner to the campaign.

mod cause;
mod follow_ups;
mod leads;
mod progress;
mod replay;
mod scope;
mod tester;
mod workload;

pub use workload::test;
