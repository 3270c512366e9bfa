//! Measurements of a lock: how much of a fault it tolerates, and how much load.
//!
//! [`limits`] and [`envelope`] search for the largest fault that is safe. [`load`] measures
//! throughput and latency, and [`leadership`] the time without a leader. [`validation`] compares
//! the built-in locks with recorded runs of the products that they imitate. [`advice`] ranks
//! locks by their limits.

pub mod advice;
pub mod deployment;
pub mod envelope;
pub mod leadership;
pub mod limits;
pub mod load;
pub mod validation;
pub mod wording;
