//! The tests that need an optimised build. `cargo thorough` runs them.

mod collectors;
mod history_files;
mod jepsen_models;
