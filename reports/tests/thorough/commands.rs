//! The commands that are too slow for an unoptimised build.

use crate::program::{locklab, stdout};
use locklab::Registry;

/// A search vouches for nothing that it has not seen.
#[test]
fn a_check_that_stops_early_says_that_it_does_not_know() {
    let output = locklab(&["check", "storage", "--clients", "3", "--million-states", "1", "-q"]);
    assert_eq!(output.status.code(), Some(3));
    let text = stdout(&output);
    assert!(text.contains("fenced-writes     unknown: the search did not finish"), "{text}");
    assert!(text.contains("2 results are UNEXPECTED"), "{text}");
}

#[test]
fn every_built_in_lock_has_a_page() {
    for lock in Registry::builtin().entries() {
        let page = stdout(&locklab(&["about", lock.name(), "--details"]));
        assert!(page.contains("Do not use it when"), "{}", lock.name());
    }
}
