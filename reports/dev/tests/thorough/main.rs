//! The slow tests. Run them with `cargo thorough`.

#![cfg(unix)]

mod published_results;
mod stored_runs;
mod validate_command;
mod validation;
