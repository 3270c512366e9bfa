use super::super::cases::{broken, fits, history, owner};
use super::super::{Budget, HistoryVerdict, check};
use super::*;
use locklab_contract::id::Token;
use std::fmt::Write;

#[test]
fn an_unknown_operation_takes_effect_long_after_it_was_given_up() {
    let text = "c1 acquire 0..1 ok
                c1 release 2..3 unknown
                c1 release 4..5 ok
                c1 acquire 6..7 ok
                c2 acquire 8..9 ok";
    fits(text, MutexSemantics::PLAIN);
    // It takes effect once.
    let again = format!("{text}\n c2 release 10..11 ok\n c1 acquire 12..13 ok");
    broken(&format!("{again}\n c2 acquire 14..15 ok"), MutexSemantics::PLAIN);
    fits(&again, MutexSemantics::PLAIN);
}

#[test]
fn a_strict_refusal_may_rest_on_an_unknown_acquire() {
    let strict = MutexSemantics { busy_means_held: true, ..MutexSemantics::PLAIN };
    let text = "c1 acquire 0..1 unknown
                c2 acquire 5..6 fail";
    fits(text, strict);
    // But then some operation must have freed the lock.
    broken(&format!("{text}\n c3 acquire 7..8 ok"), strict);
    fits(&format!("{text}\n c3 acquire 7..8 ok\n c1 lease-ended 6..6 ok"), strict);
    broken(&text.replace("0..1", "7..8"), strict);
}

#[test]
fn tokens_seen_late_keep_their_place() {
    let text = "c1 acquire 0..20 ok 2
                c1 lease-ended 6..6 ok
                c2 acquire 1..5 ok 1
                c2 release 5..5 ok
                c3 acquire 7..8 ok 3";
    fits(text, MutexSemantics::FENCED);
    broken(&text.replace("ok 2", "ok 0"), MutexSemantics::FENCED);
    broken(&text.replace("ok 2", "ok 4"), MutexSemantics::FENCED);
    fits(&text.replace("ok 2", "ok 4"), MutexSemantics::PLAIN);
}

/// The second may have been granted before the token of the first was seen: it is the same.
#[test]
fn two_grants_of_one_hold_that_are_seen_at_one_moment_may_have_one_token() {
    let text = "c1 acquire 0..5 ok 5
                c1 acquire 5..5 ok 5";
    fits(text, MutexSemantics::REENTRANT_FENCED);
    fits(&text.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
    broken(&text.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
    // In the other order, the first is granted before the second returns, and seen after it.
    let turned = "c1 acquire 5..5 ok 5
                  c1 acquire 0..5 ok 5";
    fits(turned, MutexSemantics::REENTRANT_FENCED);
    fits(&turned.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
    broken(&turned.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
    // Another process has it after them, so both were granted before either token was seen.
    let both = format!(
        "c2 acquire 5..5 ok 9
         {turned}
         c1 lease-ended 5..5 ok"
    );
    fits(&both, MutexSemantics::REENTRANT_FENCED);
    fits(&both.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
    broken(&both.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
}

/// An end of the lease between the two makes them two holds, though of one owner.
#[test]
fn two_holds_of_one_owner_have_two_tokens() {
    let text = "c1 acquire 5..5 ok 6
                c1 acquire 0..5 ok 5
                c1 lease-ended 3..3 ok";
    fits(text, MutexSemantics::FENCED);
    broken(&text.replace("ok 6", "ok 5"), MutexSemantics::FENCED);
    fits(&text.replace("ok 6", "ok 5"), MutexSemantics::REENTRANT_FENCED);
}

/// Both are granted before the third, and neither token is seen before its grant.
#[test]
fn grants_of_two_holds_that_are_seen_late_have_two_tokens() {
    let text = "c1 acquire 0..20 ok 5
                c1 lease-ended 6..6 ok
                c2 acquire 0..20 ok 6
                c2 lease-ended 6..6 ok
                c3 acquire 7..8 ok 9";
    for semantics in [MutexSemantics::FENCED, MutexSemantics::REENTRANT_FENCED] {
        fits(text, semantics);
        fits(&text.replace("ok 6", "ok 4"), semantics);
        broken(&text.replace("ok 6", "ok 5"), semantics);
        broken(&text.replace("ok 6", "ok 9"), semantics);
    }
}

/// Returns a history of clients whose releases are lost, and which all wait again: each may be
/// granted and freed unseen.
fn hard(clients: u32) -> String {
    let mut text = String::new();
    for client in 1..=clients {
        let at = client * 10;
        writeln!(text, "c{client} acquire {at}..{} ok", at + 1).expect("a string");
        writeln!(text, "c{client} release {}..{} unknown", at + 2, at + 3).expect("a string");
        writeln!(text, "c{client} release {}..{} ok", at + 4, at + 5).expect("a string");
        writeln!(text, "c{client} acquire {}..9999 ok", at + 6).expect("a string");
    }
    text
}

/// Only an acquire that took effect before the release lets the hold, and so its token, continue.
#[test]
fn an_unknown_acquire_may_nest_in_a_hold_and_keep_it_past_a_release() {
    let text = "c1 acquire 0..1 unknown
                c1 acquire 2..3 ok 5
                c1 release 4..5 ok
                c1 acquire 6..7 ok 5";
    fits(text, MutexSemantics::REENTRANT_FENCED);
    let again = "c1 release 8..9 ok\n c1 release 10..11 ok\n c1 acquire 12..13 ok 5";
    broken(&format!("{text}\n {again}"), MutexSemantics::REENTRANT_FENCED);
}

/// Each unknown operation may take effect at any later time, so they accumulate.
#[test]
fn the_work_for_a_critical_section_does_not_grow_with_the_unknown_operations() {
    let steps_after = |unknown: u32| {
        let mut search = Search::new(MutexSemantics::REENTRANT_FENCED);
        let mut execute = |client, action, outcome| {
            let mut steps = 100_000;
            let id = search.called(owner(client), action);
            search.returned(id, outcome, &mut steps).expect("it fits");
            100_000 - steps
        };
        for client in (1..=4).cycle().take(4 * unknown as usize) {
            execute(client, LockAction::Acquire, OperationOutcome::Unknown);
            execute(client, LockAction::Release, OperationOutcome::Unknown);
        }
        let section = |(token, client)| {
            execute(client, LockAction::Acquire, OperationOutcome::Ok(Some(Token(token))))
                + execute(client, LockAction::Release, OperationOutcome::Ok(None))
        };
        (1..=40).zip((1..=4).cycle()).map(section).sum::<u64>()
    };
    assert_eq!(steps_after(50), steps_after(5));
}

#[test]
fn beyond_its_budget_it_says_unknown() {
    fits(&hard(4), MutexSemantics::PLAIN);
    let answer = check(&history(&hard(12)), MutexSemantics::PLAIN, Budget { steps: 1_000 });
    let HistoryVerdict::Unknown { reason } = answer else { panic!("{answer:?}") };
    assert!(reason.ends_with("limit of 1000 steps on L1; raise it with `--budget`"), "{reason}");
}

#[test]
fn a_process_that_is_gone_leaves_nothing_behind() {
    let mut search = Search::new(MutexSemantics::PLAIN);
    let fresh = search.clone();
    let mut steps = 1_000;
    for client in 1..=20 {
        let owner = owner(client);
        for action in [LockAction::Acquire, LockAction::Release] {
            let id = search.called(owner, action);
            search.returned(id, OperationOutcome::Unknown, &mut steps).expect("it fits");
        }
        search.gone(owner);
    }
    assert_eq!(search, fresh);
}
