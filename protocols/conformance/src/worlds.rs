//! Small runs of every lock under all monitors, whose messages, writes and verdicts must not
//! change.
//!
//! Each line of `golden/worlds.txt` is a run of a small `World`: lock, seed, number of
//! observations, a hash of all messages, observations, writes and verdicts, and the violated
//! guarantees. A change to a lock, the application, the storage or a monitor changes the hashes.
//! Review the other differences, in the transcripts and in the catalogue; then `LOCKLAB_REWRITE=1
//! cargo test --lib worlds` rewrites the file.

mod world;

use super::{Conformance, compare_with_golden};
use locklab_core::contract::Erased;
use locklab_core::family::Family;
use std::path::Path;
use world::World;

const SEEDS: std::ops::RangeInclusive<u64> = 1..=5;

/// Compares small runs of a family with its golden file.
pub fn check<F: Family<Protocol: Conformance>>(directory: &Path) {
    let locks: Vec<_> =
        F::locks().iter().map(|lock| Erased::new(lock.usual.in_a_small_world())).collect();
    let of = |seed| -> String { locks.iter().map(|lock| World::play(lock, seed)).collect() };
    let lines: String = SEEDS.map(of).collect();
    compare_with_golden(directory, "worlds", &lines);
}
