//! Connects the planner and the runner to the campaign.

mod cause;
mod follow_ups;
mod progress;
mod replay;
mod tester;
mod workload;

pub use workload::test;
