//! The CPU time and the memory of every command, of `fault_tests!` and of `locklab::kit`.
//!
//! ```text
//! cargo bench -p locklab --bench commands -- [--seed N] [TEXT]...
//! cargo bench -p locklab --bench commands --profile release    # the build of `cargo install`
//! ```
//!
//! Each case runs on a usual input, and on one that is ten times as large in one dimension. Inputs
//! come from the seed, which is new each time unless it is given. `TEXT` selects the cases that
//! contain it. `LOCKLAB` may hold the absolute path of another build to measure. The cases with real
//! servers need Redis and `redis-py`, and one ratio needs `jq`. The exit code is 2 if a case could
//! not be measured.

#[cfg(unix)]
mod cases;
#[cfg(unix)]
mod inputs;
#[cfg(unix)]
mod libraries;
#[cfg(unix)]
mod measure;
#[cfg(unix)]
mod tables;

use std::process::ExitCode;

#[cfg(unix)]
fn main() -> ExitCode {
    let done = measure::serve().or_else(libraries::serve).unwrap_or_else(tables::print);
    done.unwrap_or_else(|error| {
        eprintln!("commands: {error}");
        ExitCode::from(2)
    })
}

#[cfg(not(unix))]
fn main() -> ExitCode {
    eprintln!("commands: this benchmark needs Unix");
    ExitCode::from(2)
}

#[cfg(unix)]
type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
