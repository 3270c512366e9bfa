//! The tests that take minutes: those that play hundreds of runs of every lock.
//!
//! `cargo test` leaves them out; `cargo thorough` runs them, and so does CI.

mod anything;
mod clock_rates;
mod envelope;
mod former_lives;
mod schedule;
mod search;
mod suite;
