//! The tests that take minutes: the comparison of everything against its baseline, every output that README and book show, the
//! pages in a browser, comparisons in parts, and simulator and model held against each other.
//!
//! `cargo test` leaves them out; `cargo thorough` runs them, and so does CI.

mod advice;
mod applications;
mod browser;
mod commands;
mod comparison;
mod deployments;
mod fault_effects;
mod fuzz;
mod gate_evidence;
mod hostile;
mod joined;
mod kits;
mod long_run;
mod outcomes;
mod own_lock;
#[cfg(unix)]
mod pages;
mod paths;
mod products;
#[path = "../all/program.rs"]
mod program;
mod shards;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[path = "../processes/small_lock.rs"]
mod small_lock;
mod staging;
mod untested;
mod virtual_time;
