//! The tests that take minutes: the comparison of everything against its baseline, every output that README and book show, the
//! pages in a browser, comparisons in parts, and simulator and model held against each other.
//!
//! `cargo test` leaves them out; `cargo thorough` runs them, and so does CI.

mod browser;
mod comparison;
mod hostile;
mod long_run;
#[cfg(unix)]
mod pages;
mod paths;
#[path = "../all/program.rs"]
#[expect(dead_code, reason = "the other tests use the rest")]
mod program;
mod shards;
mod staging;
mod validation;
