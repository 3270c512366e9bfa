//! Measurements of a lock: how much of a fault it tolerates, and how much load.
//!
//! [`advice`] ranks locks by the results of the [search](locklab_scenarios::questions), and by the stored
//! [`limits`] of real libraries. [`load`] measures throughput and latency, and [`leadership`] the time
//! without a leader. [`validation`] compares the built-in locks with recorded runs of the products that
//! they imitate.

pub mod advice;
pub mod deployment;
pub mod leadership;
pub mod limits;
pub mod load;
pub mod validation;
pub mod wording;
