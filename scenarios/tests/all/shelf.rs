//! The shelf, beside what is known of it without building it.

use locklab_protocols::contract::Guarantee;
use locklab_scenarios::envelope::{PromiseExtent, ScalableFault, promised};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, OwnNumbers};

#[test]
fn the_names_are_those_of_the_shelf() {
    assert_eq!(KnownLocks::shelf().names(), Registry::shelf().names());
}

#[test]
fn a_promise_ends_where_its_assumptions_end() {
    let shelf = Registry::shelf();
    let of = |lock: &str, over, guarantee| {
        promised(shelf.entry(lock).expect("it is there"), over, guarantee, &OwnNumbers::default())
    };
    // A lease of 10 s, of which a fifth is margin for clocks.
    let pause = of("ttl", ScalableFault::Pause, Guarantee::MutualExclusion);
    let PromiseExtent::UpTo(pause) = pause else { panic!("{pause:?}") };
    assert!((1_000..3_000).contains(&pause), "{pause}");
    // With a fence over reads and writes a pause loses nothing, however long.
    assert_eq!(
        of("ttl", ScalableFault::Pause, Guarantee::NoLostUpdate),
        PromiseExtent::UpTo(ScalableFault::Pause.most())
    );
    let naive = of("ttl-naive", ScalableFault::Pause, Guarantee::TokenOrder);
    assert_eq!(naive, PromiseExtent::Not(None));
}
