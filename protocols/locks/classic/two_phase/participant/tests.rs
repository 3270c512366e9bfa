//! A participant alone, and attempts of one age.

use super::super::TwoPhase;
use super::super::testing::{attempt, preparation, words};
use super::*;
use crate::two_phase::message::Age;

/// Returns a participant that was asked for these preparations, and its answers to each.
fn prepares(conflict: ConflictPolicy, all: &[Preparation]) -> (Participant, Vec<Vec<String>>) {
    let settings = TwoPhase::with(conflict).settings;
    let mut participant = Participant::new(settings, ServerId(2), &Ledger::default());
    participant.start(Incarnation(1), &mut Fx::default());
    let mut said = Vec::new();
    for wanted in all {
        let mut fx = Fx::default();
        participant.prepare(wanted.clone(), &mut fx);
        said.push(words(&fx));
    }
    (participant, said)
}

#[test]
fn a_late_copy_of_an_ended_attempt_is_not_prepared_again() {
    let newer = Preparation { floor: attempt(2), ..preparation(2, 2, 5) };
    let (_, said) = prepares(ConflictPolicy::Refuse, &[newer, preparation(1, 1, 4)]);
    assert_eq!(said[0], ["to s1: Vote yes on T2: L1 with token 1"]);
    assert_eq!(said[1], Vec::<String>::new());
}

/// An abort can overtake its request for a vote. That request would then block all later ones in
/// the queue until its timeout.
#[test]
fn an_ended_attempt_is_dequeued() {
    let later = Preparation { floor: attempt(4), ..preparation(5, 4, 8) };
    let all = [preparation(1, 1, 5), preparation(3, 2, 6), preparation(4, 3, 7), later];
    let (participant, _) = prepares(ConflictPolicy::Wait, &all);
    let line = participant.waiting().iter().map(|wanted| wanted.attempt);
    assert_eq!(line.collect::<Vec<_>>(), [attempt(4), attempt(5)]);
}

/// A client that retries keeps its age: its own earlier attempt is not younger.
#[test]
fn only_an_older_attempt_wounds_a_younger_one() {
    for (age, wounds) in [(4, true), (5, false), (6, false)] {
        let all = [preparation(2, 1, 5), preparation(3, 1, age)];
        let (participant, said) = prepares(ConflictPolicy::WoundWait, &all);
        let wound = ["to s1: Wound T2".to_owned()];
        assert_eq!(said[1], wound[usize::from(!wounds)..], "age {age}");
        assert_eq!(participant.line.is_empty(), wounds, "it does not wait for what it wounds");
    }
}

#[test]
fn only_an_older_attempt_goes_first_in_the_queue() {
    for (age, waits) in [(4, true), (5, false)] {
        let all = [preparation(2, 1, 5), preparation(3, 2, age)];
        let mut line = prepares(ConflictPolicy::WoundWait, &all).0;
        // Only the attempts that are queued before it block it.
        line.ledger = Ledger::default();
        let wanted = Preparation { age: all[0].age, ..preparation(4, 1, 5) };
        let before = Preparation { age: Age { count: age, ..wanted.age }, ..all[1].clone() };
        let verdict = line.judge(&wanted, &[before]);
        assert_eq!(matches!(verdict, Verdict::Wait), waits, "age {age}");
    }
}

#[test]
fn each_policy_resolves_a_conflict_as_specified() {
    use ConflictPolicy::{Bare, Refuse, Wait, WaitDie, WoundWait};
    let wanted = preparation(1, 1, 5);
    let blocker = |age| {
        let Preparation { attempt, request, age, .. } = preparation(2, 2, age);
        Blocker { lock: LockId(1), attempt, request, age, in_doubt: true }
    };
    let judge = |conflict, blockers: &[Blocker], overtakes| match queue::judge(
        conflict, &wanted, blockers, overtakes,
    ) {
        Verdict::Prepare => "prepare",
        Verdict::Wait => "wait",
        Verdict::Refuse => "refuse",
    };
    let (older, younger) = (blocker(4), blocker(6));
    for (conflict, free, overtakes, behind_an_older, behind_a_younger) in [
        (Refuse, "prepare", "prepare", "refuse", "refuse"),
        (WaitDie, "prepare", "refuse", "refuse", "wait"),
        (WoundWait, "prepare", "wait", "wait", "wait"),
        (Wait, "prepare", "wait", "wait", "wait"),
        (Bare, "prepare", "wait", "wait", "wait"),
    ] {
        assert_eq!(judge(conflict, &[], false), free, "{conflict:?}");
        assert_eq!(judge(conflict, &[], true), overtakes, "{conflict:?}");
        assert_eq!(judge(conflict, &[older], false), behind_an_older, "{conflict:?}");
        assert_eq!(judge(conflict, &[younger], false), behind_a_younger, "{conflict:?}");
        assert_eq!(judge(conflict, &[younger, older], false), behind_an_older, "{conflict:?}");
    }
}

#[test]
fn a_floor_forgets_only_the_ended_attempts_of_its_coordinator() {
    let of =
        |coordinator, number| AttemptId { coordinator: ServerId(coordinator), ..attempt(number) };
    let mut ledger = Ledger::default();
    for known in [of(1, 1), of(1, 3), of(9, 1)] {
        ledger.apply(LedgerChange::Renounce(known));
    }
    let raised = |number, floor| Preparation { floor, ..preparation(number, 1, 1) };
    let prepare =
        |preparation| LedgerChange::Prepare(PreparedAttempt { preparation, tokens: Tokens::new() });
    ledger.apply(prepare(raised(2, of(1, 2))));
    ledger.apply(prepare(raised(4, of(1, 3))));
    let known: Vec<AttemptId> = ledger.records().keys().copied().collect();
    assert_eq!(known, [of(1, 2), of(1, 3), of(1, 4), of(9, 1)], "the second is in doubt");
    assert!(ledger.is_over(of(1, 2)) && !ledger.is_over(of(1, 3)) && !ledger.is_over(of(9, 1)));
    ledger.apply(prepare(raised(5, of(1, 1))));
    assert!(ledger.is_over(of(1, 2)), "a floor does not sink");
}

#[test]
fn a_release_that_overtakes_the_commit_frees_the_lock_with_it() {
    let wanted = preparation(1, 1, 5);
    let (lock, request) = (LockId(1), wanted.request);
    let (mut participant, _) = prepares(ConflictPolicy::Wait, &[wanted, preparation(2, 2, 6)]);
    participant.release(request.owner.client.into(), request, lock, &mut Fx::default());
    assert_eq!(participant.ledger.prepared().count(), 1, "it may not abort alone");

    let mut aborted = participant.clone();
    aborted.abort(attempt(1), &mut Fx::default());
    assert!(aborted.early_releases.is_empty());

    let mut fx = Fx::default();
    participant.commit(attempt(1), [(lock, locklab_contract::id::Token(1))].into(), &mut fx);
    assert_eq!(participant.ledger.owner(lock), None);
    assert_eq!(
        words(&fx),
        [
            "to c1: Release of L1 of c1#1: done",
            "to s1: Vote yes on T2: L1 with token 2",
            "to s1: Acknowledge T1"
        ]
    );
}
