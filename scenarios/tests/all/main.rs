//! Tests of this crate from the outside, in one program: to link one for each file takes longer than
//! to compile it, and so the files share the cores. `cargo test --test all NAME` runs those of a file.

mod anything;
mod borders;
mod budget;
mod clock_rates;
#[cfg(unix)]
mod compared;
mod correct_locks;
mod determinism;
mod envelope;
mod expectations;
mod former_lives;
mod load;
mod lock_settings;
mod own_lock;
mod properties;
mod raft_random;
mod recorded_run;
mod scenario_bounds;
mod scenario_files;
mod schedule;
mod search;
mod service_settings;
mod shelf;
mod shrink;
mod single_nodes;
mod story;
mod suite;
mod two_phase_random;
