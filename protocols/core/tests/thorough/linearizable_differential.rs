//! The linearizability checker against two exhaustive ones, on random small histories.
//!
//! One is stateright's tester; the other, for histories that stateright cannot express (operations
//! that take effect after their process gave them up, and equal times), tries every order and is
//! deliberately dumb. Neither shares code with the checker.

use comparison::{Counts, SHARED_KINDS, compare_all, compare_all_shared, seen};
use locklab_contract::contract::{Mode, Sharing};
use locklab_core::spec::linearizable::{History, LockAction, MutexSemantics};

#[path = "linearizable_differential/comparison.rs"]
mod comparison;

const HISTORIES: u64 = 120_000;

/// Of locks that are shared: 50,000 each of read-write locks, of locks with six modes, of semaphores,
/// and of locks whose holders convert.
const SHARED: u64 = 25_000 * SHARED_KINDS;

#[test]
fn agrees_with_exhaustive_checkers() {
    let halves = [0..HISTORIES / 2, HISTORIES / 2..HISTORIES];
    let counts = std::thread::scope(|scope| {
        let threads = halves.map(|half| scope.spawn(|| compare_all(half)));
        threads.map(|thread| thread.join().expect("the comparison holds"))
    });
    println!("{counts:#?}");
    let sum = |get: fn(&Counts) -> u32| counts.iter().map(get).sum::<u32>();
    assert!(sum(|counts| counts.fit) > 20_000);
    assert!(sum(|counts| counts.broken) > 20_000);
    assert!(sum(|counts| counts.direct - counts.direct_broken) > 10_000);
    assert!(sum(|counts| counts.direct_broken) > 10_000);
    assert!(sum(|counts| counts.searched - counts.searched_broken) > 10_000);
    assert!(sum(|counts| counts.searched_broken) > 10_000);
    assert!(sum(|counts| counts.with_stateright) > 20_000);
    assert!(sum(|counts| counts.stateright_broken) > 5_000);
    assert!(sum(|counts| counts.lease_ends) > 20_000);
    assert!(sum(|counts| counts.unknown) > 20_000);
}

/// Read-write locks, the six modes of a lock manager, and semaphores.
#[test]
fn agrees_with_an_exhaustive_checker_on_locks_that_are_shared() {
    let halves = [0..SHARED / 2, SHARED / 2..SHARED];
    let counts = std::thread::scope(|scope| {
        let threads = halves.map(|half| scope.spawn(|| compare_all_shared(half)));
        threads.map(|thread| thread.join().expect("the comparison holds"))
    });
    println!("{counts:#?}");
    let sum = |get: fn(&Counts) -> u32| counts.iter().map(get).sum::<u32>();
    assert!(sum(|counts| counts.fit) > 20_000);
    assert!(sum(|counts| counts.broken) > 15_000);
    assert!(sum(|counts| counts.direct - counts.direct_broken) > 10_000);
    assert!(sum(|counts| counts.direct_broken) > 10_000);
    assert!(sum(|counts| counts.searched_broken) > 5_000);
    assert!(sum(|counts| counts.lease_ends) > 20_000);
    assert!(sum(|counts| counts.unknown) > 20_000);
}

/// The drawn histories tell a right checker from one with a small mistake.
#[test]
fn a_mistake_about_modes_or_permits_would_be_seen() {
    fn takes_for(history: &mut History, one: Mode, other: Mode) {
        for operation in &mut history.operations {
            if operation.action == LockAction::acquire_in(one) {
                operation.action = LockAction::acquire_in(other);
            }
        }
    }
    type Mistake = fn(&mut History, &mut MutexSemantics);
    let one_permit_more: Mistake = |_, semantics| {
        if let Sharing::Permits(permits) = &mut semantics.sharing {
            *permits += 1;
        }
    };
    let readers_alone: Mistake = |history, _| takes_for(history, Mode::READ, Mode::Exclusive);
    let writers_for_readers: Mistake =
        |history, _| takes_for(history, Mode::ConcurrentWrite, Mode::READ);
    for mistake in [one_permit_more, readers_alone, writers_for_readers] {
        assert!(seen(0..6_000, mistake) > 5);
    }
}
