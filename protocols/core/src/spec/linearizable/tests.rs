//! Tests of the whole checker: a part of the comparison with two exhaustive checkers
//! (`tests/thorough/linearizable_differential`), small enough to run at every change, and histories as
//! text.

#[path = "../../../tests/thorough/linearizable_differential/comparison.rs"]
mod comparison;

use super::{Budget, HistoryVerdict, check, check_by_search};
use comparison::{Counts, compare_all, compare_all_shared, drawn, seen};
use locklab_contract::contract::Sharing;
use locklab_contract::stable_hash::StableHasher;

#[test]
fn agrees_with_exhaustive_checkers_on_a_few() {
    let counts = compare_all(0..4_000);
    // The sweep decides exactly what it can: handing more over to the search would cost time,
    // handing less over would give wrong answers.
    let expected = Counts {
        fit: 3_125,
        broken: 875,
        direct: 2_079,
        direct_broken: 525,
        searched: 1_921,
        searched_broken: 350,
        with_stateright: 2_100,
        stateright_broken: 486,
        lease_ends: 1_566,
        unknown: 1_456,
    };
    assert_eq!(counts, expected);
}

#[test]
fn agrees_with_an_exhaustive_checker_on_a_few_locks_that_are_shared() {
    let counts = compare_all_shared(0..4_000);
    assert!(counts.fit > 1_000 && counts.broken > 500, "{counts:?}");
    let lets_all_in = |_: &mut _, kind: &mut super::MutexSemantics| {
        kind.sharing = Sharing::Permits(99);
    };
    assert!(seen(0..400, lets_all_in) > 0, "the comparison sees a mistake");
}

/// Counts the histories that are undecided after a number of steps.
#[test]
fn the_search_takes_as_many_steps_as_it_took() {
    let undecided = |steps| {
        let decided = |seed: &u64| {
            let (history, semantics) = drawn(*seed);
            !matches!(
                check_by_search(&history, semantics, Budget { steps }),
                HistoryVerdict::Unknown { .. }
            )
        };
        2_000 - (0..2_000).filter(decided).count()
    };
    let expected = [1_809, 1_217, 438, 133, 39, 10, 1];
    assert_eq!([2, 4, 8, 16, 32, 64, 128].map(undecided), expected);
}

/// Hashes every answer of both ways of checking, with its reason. If a hash changes, print the
/// answers of before and after, and read the difference.
#[test]
fn the_answers_are_told_as_they_were() {
    let told = |judge: fn(&super::History, super::MutexSemantics, Budget) -> HistoryVerdict| {
        let answer = |seed| {
            let (history, semantics) = drawn(seed);
            judge(&history, semantics, Budget::default())
        };
        StableHasher::hash_of(&(0..2_000).map(answer).collect::<Vec<HistoryVerdict>>())
    };
    let expected = [9_302_549_676_296_644_689, 1_981_353_278_131_234_367];
    assert_eq!([told(check), told(check_by_search)], expected);
}
