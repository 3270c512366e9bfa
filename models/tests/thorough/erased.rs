//! A model of a lock without its types is the model of the lock: the same states, breaks and walks,
//! also with a prelude, limits in terms of the protocol, and landmarks.
//!
//! One lock stands for all: to search a typed one is to compile the whole search for it.

use locklab_contract::contract::Guarantee;
use locklab_models::{Limits, ModelCheck, WalkLimits, check, walk};
use locklab_protocols::locks::raft::models::{RaftSize, figure_8, raft};

#[test]
fn an_erased_model_has_the_states_and_breaks_of_the_typed_one() {
    let size = RaftSize { terms: 1, crashes: 0, server_timers: 0, ..RaftSize::default() };
    let mut configuration = raft(size);
    configuration.watch.push(Guarantee::MutualExclusion);
    let limits = Limits { threads: 1, breadth: 10_000, states: 1 };
    let typed = check(&configuration, limits, |_| true);
    assert!(typed.unique > 1000, "{typed:?}");
    assert_eq!(configuration.erased().check(limits, &mut |_| true), typed);
}

#[test]
fn an_erased_model_begins_and_ends_as_the_typed_one() {
    let configuration = figure_8();
    let walks = WalkLimits { seed: 1, max: 100, longest: 200 };
    let typed = walk(&configuration, walks, |_| true);
    assert!(typed.moves > 500, "{typed:?}");
    assert_eq!(walk(&configuration.erased(), walks, |_| true), typed);
}
