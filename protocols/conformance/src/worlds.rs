//! Small runs of every lock under all monitors, whose messages, writes and verdicts must not
//! change.
//!
//! Each line of `golden/worlds.txt` is a run of a small `World`: lock, seed, number of
//! observations, a hash, the letters of the guarantees that held, and the violations. The hash covers
//! what traces and metrics show: messages, timers, observations, and the times of writes and syncs.
//! It covers no private state, so a change to a monitor changes only the verdicts that it affects.
//! `LOCKLAB_REWRITE=1 cargo test --lib worlds` rewrites the file.

mod world;

use super::{Conformance, compare_with_golden};
use locklab_contract::contract::Erased;
use locklab_contract::family::Family;
use std::path::Path;
pub(crate) use world::World;

const SEEDS: std::ops::RangeInclusive<u64> = 1..=5;

/// Compares small runs of a family with its golden file.
pub fn check<F: Family<Protocol: Conformance>>(directory: &Path) {
    let locks: Vec<_> =
        F::locks().iter().map(|lock| Erased::new(lock.usual.in_a_small_world())).collect();
    let of = |seed| -> String { locks.iter().map(|lock| World::new(lock, seed).run()).collect() };
    let lines: String = SEEDS.map(of).collect();
    compare_with_golden(directory, "worlds", &lines);
}
