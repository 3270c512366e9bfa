//! The three reference locks in every scenario: `cargo test gc_pause_past_lease::ttl`.
//!
//! One seed is enough here, because the baseline in `cargo thorough` runs more.

use locklab_scenarios::fault_tests::FaultTests;
use locklab_scenarios::registry::Registry;
use std::process::ExitCode;

fn main() -> ExitCode {
    let locks = Registry::builtin().only(&["ttl", "two-phase", "raft"]);
    FaultTests::of(locks.expect("built-in locks")).catalogue().seeds(1).main()
}
