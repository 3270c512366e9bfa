//! Compares locks on the same scenarios and seeds.
//!
//! A [`suite`] runs every lock in every scenario, and aggregates the runs into verdicts and
//! [`measures`]. The table of `compare` adds [`fixed`] scenarios for each row, and the [`costs`] of
//! each lock.

pub mod costs;
pub mod estimate;
pub mod fixed;
pub mod measures;
pub mod suite;
