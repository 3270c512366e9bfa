//! The locks that `catalogue.rs` omits, in every scenario: `cargo thorough calm::redlock`.
//!
//! Unlike the baseline, these tests check that an expected violation disappears without its fault.

use locklab_scenarios::fault_tests::FaultTests;
use locklab_scenarios::registry::Registry;
use std::process::ExitCode;

fn main() -> ExitCode {
    let all = Registry::builtin();
    let mut names = all.names();
    names.retain(|name| !["ttl", "two-phase", "raft"].contains(name));
    let locks = all.only(&names);
    FaultTests::of(locks.expect("built-in locks")).catalogue().seeds(1).main()
}
