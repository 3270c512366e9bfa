//! One history after the other, judged by the checker in each of its shapes and by both exhaustive
//! ones.
//!
//! The unit tests of the crate take a share of it too (they load this file), so that a change of
//! the checker that makes no sense fails in a second.

use brute::Brute;
use locklab_contract::contract::{Mode, Sharing};
use locklab_core::spec::linearizable::{
    Budget, History, HistoryLog, HistoryVerdict, LockAction, MutexSemantics, OperationOutcome,
    Recorder, check, check_by_search, is_direct,
};
use random::Random;
use std::ops::Range;

mod brute;
mod random;
mod stateright_tester;

/// The number of histories of each sort.
#[derive(PartialEq, Eq, Default, Debug)]
pub(super) struct Counts {
    pub(super) fit: u32,
    pub(super) broken: u32,
    pub(super) direct: u32,
    pub(super) direct_broken: u32,
    pub(super) searched: u32,
    pub(super) searched_broken: u32,
    pub(super) with_stateright: u32,
    pub(super) stateright_broken: u32,
    pub(super) lease_ends: u32,
    pub(super) unknown: u32,
}

fn kinds() -> Vec<MutexSemantics> {
    let four = [
        MutexSemantics::PLAIN,
        MutexSemantics::REENTRANT,
        MutexSemantics::FENCED,
        MutexSemantics::REENTRANT_FENCED,
    ];
    let strict = four.map(|kind| MutexSemantics { busy_means_held: true, ..kind });
    [four, four, four, strict].concat()
}

/// Returns the verdict of the recorder on a history, and the history as a log keeps it.
fn recorded(history: &History, semantics: MutexSemantics) -> (HistoryVerdict, History) {
    let mut recorder = Recorder::new(semantics, Budget::default());
    let mut log = HistoryLog::default();
    let mut end = 0;
    for (at, returns, index) in Brute::events(history) {
        let operation = &history.operations[index];
        let (process, lock) = (operation.process, operation.lock);
        match (operation.action, returns) {
            (LockAction::LeaseEnded, true) => {
                recorder.lease_ended(process, lock, at);
                log.lease_ended(process, lock, at);
            }
            (LockAction::LeaseEnded, false) => {}
            (action, false) => {
                recorder.called(process, lock, action, at);
                log.called(process, lock, action, at);
            }
            (_, true) => {
                recorder.returned(process, lock, operation.outcome, at);
                log.returned(process, lock, operation.outcome, at);
            }
        }
        end = at;
    }
    (recorder.finish(end), log.history())
}

/// Returns true if the recorder can take this history: its ends of leases take no time, and no
/// process calls at the moment of its last return (the order of events has that call first).
fn recordable(history: &History) -> bool {
    let instant = |index: usize| {
        let operation = &history.operations[index];
        operation.action != LockAction::LeaseEnded
            || (operation.returned == Some(operation.called)
                && operation.outcome == OperationOutcome::Ok(None))
    };
    (0..history.operations.len()).all(instant) && !Brute::touches(history)
}

fn compare(seed: u64, history: &History, semantics: MutexSemantics, counts: &mut Counts) {
    let brute = Brute::new(history, semantics);
    let context = || format!("seed {seed}, {semantics:?}\n{history:?}");
    let events = Brute::events(history).len();
    let fits = brute.fits(events);
    let answer = check(history, semantics, Budget::default());
    let searched = check_by_search(history, semantics, Budget::default());
    assert_eq!(answer == HistoryVerdict::Fits, fits, "{answer:?}\n{}", context());
    assert_eq!(searched == HistoryVerdict::Fits, fits, "search: {searched:?}\n{}", context());
    for answer in [&answer, &searched] {
        match answer {
            HistoryVerdict::Fits => {}
            HistoryVerdict::Unknown { reason } => panic!("unknown: {reason}\n{}", context()),
            HistoryVerdict::Broken { prefix, .. } => {
                assert!(!brute.fits(*prefix), "prefix too short: {answer:?}\n{}", context());
                assert!(brute.fits(prefix - 1), "prefix too long: {answer:?}\n{}", context());
            }
        }
    }
    if recordable(history) {
        let (recorded, logged) = recorded(history, semantics);
        let logged = check(&logged, semantics, Budget::default());
        assert_eq!(logged == HistoryVerdict::Fits, fits, "log: {logged:?}\n{}", context());
        assert_eq!(recorded == HistoryVerdict::Fits, fits, "recorder: {recorded:?}\n{}", context());
        if let (HistoryVerdict::Broken { at: one, .. }, HistoryVerdict::Broken { at: other, .. }) =
            (&recorded, &searched)
        {
            assert_eq!(one, other, "recorder: {recorded:?}\n{}", context());
        }
    }
    if semantics.sharing == Sharing::Alone && stateright_tester::can_express(history) {
        counts.with_stateright += 1;
        counts.stateright_broken += u32::from(!fits);
        let theirs = stateright_tester::fits(history, semantics);
        assert_eq!(theirs, fits, "stateright says {theirs}\n{}", context());
    }
    let direct = is_direct(history, semantics);
    counts.fit += u32::from(fits);
    counts.broken += u32::from(!fits);
    counts.direct += u32::from(direct);
    counts.direct_broken += u32::from(direct && !fits);
    counts.searched += u32::from(!direct);
    counts.searched_broken += u32::from(!direct && !fits);
    let any = |action| history.operations.iter().any(|operation| operation.action == action);
    counts.lease_ends += u32::from(any(LockAction::LeaseEnded));
    let unknown =
        history.operations.iter().any(|operation| operation.outcome == OperationOutcome::Unknown);
    counts.unknown += u32::from(unknown);
}

/// Returns the history of a seed, and the kind of lock that it is checked against.
pub(super) fn drawn(seed: u64) -> (History, MutexSemantics) {
    let kinds = kinds();
    let semantics = kinds[seed as usize % kinds.len()];
    (Random::new(seed).history(semantics), semantics)
}

/// The number of kinds of locks that several may hold at once.
pub(super) const SHARED_KINDS: u64 = 8;

/// Returns the history of a seed at a lock that several may hold at once, and the kind of that lock: two
/// read-write locks, two with all six modes, two semaphores and two whose holders convert take turns.
fn drawn_shared(seed: u64) -> (History, MutexSemantics) {
    const READ_WRITE: [Mode; 2] = [Mode::READ, Mode::Exclusive];
    let kind = seed % SHARED_KINDS;
    let (sharing, modes) = match kind {
        0 | 1 => (Sharing::Modes, &READ_WRITE[..]),
        2 | 3 | 6 | 7 => (Sharing::Modes, &Mode::ALL[..]),
        _ => (Sharing::Permits(kind as u32 - 2), &[Mode::Exclusive][..]),
    };
    let reentrant = !kind.is_multiple_of(2);
    let busy_means_held = (seed / SHARED_KINDS).is_multiple_of(4);
    let converts = kind >= 6;
    let semantics =
        MutexSemantics { reentrant, busy_means_held, sharing, converts, ..MutexSemantics::PLAIN };
    (Random::new(seed).history_in(semantics, modes), semantics)
}

/// As [`compare_all`], of locks that several may hold at once.
pub(super) fn compare_all_shared(seeds: Range<u64>) -> Counts {
    let mut counts = Counts::default();
    for seed in seeds {
        let (history, semantics) = drawn_shared(seed);
        compare(seed, &history, semantics, &mut counts);
    }
    counts
}

/// Returns the number of histories of shared locks on which a checker with a mistake would differ from the
/// exhaustive one. The mistake is planted in what the checker is given.
pub(super) fn seen(seeds: Range<u64>, mistake: fn(&mut History, &mut MutexSemantics)) -> usize {
    let differs = |seed: &u64| {
        let (history, semantics) = drawn_shared(*seed);
        let brute = Brute::new(&history, semantics);
        let fits = brute.fits(Brute::events(&history).len());
        let (mut given, mut as_kind) = (history.clone(), semantics);
        mistake(&mut given, &mut as_kind);
        (check(&given, as_kind, Budget::default()) == HistoryVerdict::Fits) != fits
    };
    seeds.filter(differs).count()
}

/// Compares the verdicts on the histories of all these seeds; panics where two checkers differ.
pub(super) fn compare_all(seeds: Range<u64>) -> Counts {
    let mut counts = Counts::default();
    for seed in seeds {
        let (history, semantics) = drawn(seed);
        compare(seed, &history, semantics, &mut counts);
    }
    counts
}
