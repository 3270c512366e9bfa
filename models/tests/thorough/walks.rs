//! Random walks: the same for the same seed, far beyond the bounds of a search, and able to find.

use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::model::ModelSize;
use locklab_models::defaults::{combined_models, walk_steps};
use locklab_models::{ModelCheck, WalkLimits, beyond, walk};
use locklab_protocols::locks;

fn walks(seed: u64, max: u64) -> WalkLimits {
    WalkLimits { seed, max, longest: 400 }
}

/// A guarantee that is known to break, breaks in some walk, and the walk can be taken again.
#[test]
fn walks_find_what_breaks_and_find_it_again() {
    let mut configuration = locks::ttl::models::ttl(2, 2, Fencing::Writes).erased();
    configuration.watch = vec![Guarantee::NoLostUpdate];
    let found = walk(&configuration, walks(1, 20_000), |_| true);
    let stumble = found.broken.as_ref().expect("a fence over writes alone loses an update");
    assert_eq!(stumble.guarantee, Guarantee::NoLostUpdate);
    assert_eq!(found.walks, stumble.walk, "it is the last walk");
    assert!(stumble.reason.contains("without reading it"), "{}", stumble.reason);
    assert_eq!(walk(&configuration, walks(1, 20_000), |_| true), found);
    let other = walk(&configuration, walks(2, 20_000), |_| true);
    assert_ne!(other.broken.map(|stumble| stumble.story), Some(stumble.story.clone()));
}

/// Deleting a lock also deletes its counter, so such tokens repeat, unlike log indexes.
#[test]
fn walks_with_an_operator_require_increasing_tokens_only_where_they_are_promised() {
    let locks = locks::descriptions();
    let models = locks.iter().flat_map(|lock| combined_models(lock, ModelSize::default()));
    let mut watched = Vec::new();
    for model in models.filter(|model| model.about().contains("an operator who deletes locks")) {
        let violation = walk_steps(&model, 5_000, &mut |_| true).broken;
        assert!(violation.is_none(), "{} with {}", model.protocol(), model.about());
        let watches_tokens = model.watch.contains(&Guarantee::TokenOrder);
        assert_eq!(watches_tokens, !model.about().contains("counter = true"), "{}", model.about());
        watched.push(watches_tokens);
    }
    assert!(watched.contains(&true) && watched.contains(&false));
}

/// A guarantee that is exhausted within bounds holds beyond them, as far as the walks go; and they
/// come by everything that a search must come by.
#[test]
fn what_holds_within_the_bounds_holds_beyond() {
    let configuration = locks::ttl::models::ttl(2, 2, Fencing::ReadsAndWrites).erased();
    let beyond = beyond(&configuration);
    assert!(beyond.bounds.acquires > configuration.bounds.acquires);
    assert!(beyond.watch.contains(&Guarantee::NoLostUpdate));
    assert!(!beyond.watch.contains(&Guarantee::MutualExclusion), "known to break");
    let walked = walk(&beyond, walks(1, 300), |_| true);
    assert_eq!((walked.walks, walked.broken, walked.missed), (300, None, Vec::new()));
    assert_eq!(walked.not_exercised, [], "what holds was put to the test");
    assert!(walked.longest > 60, "{} moves", walked.longest);
}

/// A request to stop is heard before the next walk.
#[test]
fn walks_stop_when_they_are_told_to() {
    let configuration = beyond(&locks::ttl::models::ttl(2, 2, Fencing::ReadsAndWrites).erased());
    let walked = walk(&configuration, walks(1, u64::MAX), |so_far| so_far.walks < 7);
    assert_eq!(walked.walks, 7);
    let none = walk(&configuration, walks(1, u64::MAX), |_| false);
    assert!(!none.missed.is_empty(), "walks that were not taken have come by nothing");
    assert_eq!(none.not_exercised, configuration.watch, "nor have they tried anything");
}
