//! Small runs of every lock, watched by all monitors: everything that is sent, written and judged
//! must be the same as before.
//!
//! Each line of `golden/worlds.txt` is a run of a small [`World`]: lock, seed, number of
//! observations, a hash of everything that was sent, observed, written and judged, and the broken
//! guarantees. A change of a lock, of an application, of the storage or of a monitor changes
//! hashes. Look at what else changed, in the transcripts and in the catalogue; then
//! `LOCKLAB_REWRITE=1 cargo test -p locklab-protocols --lib worlds` rewrites the file.

mod world;

use super::{Conformance, Inspection, hold_against_golden};
use crate::contract::Erased;
use crate::family::Family;
use world::World;

const SEEDS: std::ops::RangeInclusive<u64> = 1..=5;

struct Worlds;

impl Inspection for Worlds {
    fn inspect<F: Family<Protocol: Conformance>>(&mut self, folder: &'static str) {
        let locks: Vec<_> =
            F::locks().iter().map(|lock| Erased::new(lock.usual.in_a_small_world())).collect();
        let of = |seed| -> String { locks.iter().map(|lock| World::play(lock, seed)).collect() };
        let lines: String = SEEDS.map(of).collect();
        hold_against_golden(folder, "worlds", &lines);
    }
}

#[test]
fn small_worlds_go_as_they_went() {
    crate::locks::inspect(&mut Worlds);
}
