//! The tests that take minutes: those that play hundreds of runs of every lock.
//!
//! `cargo test` leaves them out; `cargo thorough` runs them, and so does CI.

mod anything;
mod applicability;
mod borders;
mod clock_rates;
mod correct_locks;
mod determinism;
mod directed_search;
mod expectations;
mod former_lives;
mod plans;
mod product_clients;
mod product_errors;
mod product_jobs;
mod product_outages;
mod products;
mod properties;
mod raft_random;
mod recorded_run;
mod schedule;
mod search;
mod shrink;
mod suite;
mod two_phase_random;

/// Returns an eighth of this number, or all of it if `LOCKLAB_FULL` is set, as it is before a release.
fn share_of(seeds: u64) -> u64 {
    if std::env::var_os("LOCKLAB_FULL").is_some() { seeds } else { seeds.div_ceil(8) }
}
