//! A node that crashes between a write and its sync must sync before it sends anything.
//!
//! The restarted node reads the write from the page cache. If it replies from that state, a later
//! power failure undoes something that it has confirmed.

use crate::Conformance;
use crate::worlds::World;
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::family::Family;
use std::path::Path;

/// Runs each lock of a family, with each of its variants, and interrupts a quarter of the syncs.
pub fn check<F: Family<Protocol: Conformance>>(_: &Path) {
    for lock in F::locks() {
        for (seed, (settings, variant)) in (1..).zip(lock.usual.variants()) {
            println!("{}{settings}", variant.name());
            World::new(&Erased::new(variant.in_a_small_world()), seed).interrupting_syncs().run();
        }
    }
}
