//! The shelf, beside what is known of it without building it.

use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::KnownLocks;

#[test]
fn the_names_are_those_of_the_shelf() {
    assert_eq!(KnownLocks::builtin().names(), Registry::builtin().names());
}
