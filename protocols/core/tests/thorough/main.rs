//! The tests that need an optimised build. `cargo thorough` runs them.

mod history_files;
mod jepsen_models;
mod linearizable_differential;
mod long_histories;
