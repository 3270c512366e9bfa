//! The explanation of each way in which a history can fail.

use crate::spec::linearizable::cases::{broken, history};
use crate::spec::linearizable::{Budget, HistoryVerdict, LockSemantics, MutexSemantics, check};

fn reason(text: &str, semantics: MutexSemantics) -> String {
    broken(text, semantics).1
}

#[test]
fn a_second_holder() {
    let text = "c1 acquire 0..3 ok
                c2 acquire 1..11000 ok";
    assert_eq!(
        reason(text, MutexSemantics::PLAIN),
        "c2's acquire of L1 returned at 11.000 s although c1, which acquired it at 0.003 s, \
         had not released it, and no lease had expired"
    );
}

#[test]
fn a_second_holder_while_the_first_holds_twice() {
    let text = "c1 acquire 0..3 ok
                c1 acquire 4..5 ok
                c1 release 6..7 ok
                c2 acquire 1..11 ok";
    assert_eq!(
        reason(text, MutexSemantics::REENTRANT),
        "c2's acquire of L1 returned at 0.011 s although c1, which acquired it at 0.003 s, had \
         not released it as often as it had acquired it"
    );
}

#[test]
fn a_release_that_rests_on_a_grant_that_never_can_have_been() {
    let text = "c1 acquire 0..3 unknown
                c1 release 5..7 ok
                c2 acquire 0..1 ok
                c2 release 8..9 ok";
    assert_eq!(
        reason(text, MutexSemantics::PLAIN),
        "c1's release of L1 succeeded at 0.007 s although it had never been granted it; \
         c2 held it"
    );
}

#[test]
fn a_holder_that_acquires_again() {
    let text = "c1 acquire 0..3 ok
                c1 acquire 4..5 ok";
    assert_eq!(
        reason(text, MutexSemantics::PLAIN),
        "c1's acquire of L1 returned at 0.005 s although it had held the lock itself since \
         0.003 s, and the lock is not reentrant"
    );
}

#[test]
fn a_reentrant_lock_is_not_said_to_be_otherwise() {
    let start = "c1's acquire of L1 returned at 0.005 s although it had held the lock itself \
                 since 0.003 s";
    let semantics = MutexSemantics { reentrant: true, ..MutexSemantics::READ_WRITE };
    let upgrade = "c1 read 0..3 ok\n c1 acquire 4..5 ok";
    assert_eq!(reason(upgrade, semantics), format!("{start} in another mode"));
    let twice = history("c1 acquire 0..3 ok\n c1 acquire 4..5 ok");
    let once = LockSemantics::Reentrant { times: 1, fenced: false };
    let HistoryVerdict::Broken { reason, .. } = check(&twice, once, Budget::default()) else {
        panic!("the second acquire exceeds the limit");
    };
    assert_eq!(reason, format!("{start}, and had reached the reentrancy limit of 1"));
}

#[test]
fn a_token_that_does_not_grow() {
    let text = "c1 acquire 0..3 ok 5
                c1 release 4..5 ok
                c2 acquire 6..7 ok 5";
    assert_eq!(
        reason(text, MutexSemantics::FENCED),
        "c2's acquire of L1 returned at 0.007 s with token 5, which is not larger than token \
         5, granted to c1 at 0.003 s"
    );
    let text = "c1 acquire 0..9 ok 9
                c1 lease-ended 1..1 ok
                c2 acquire 2..3 ok 8
                c1 release 10..11 fail";
    assert_eq!(
        reason(text, MutexSemantics::FENCED),
        "c1's acquire of L1 returned at 0.009 s with token 9, which does not lie between the \
         tokens of the grants before and after it"
    );
}

#[test]
fn a_release_by_another_client() {
    let hold = "c1 acquire 0..3 ok\n";
    assert_eq!(
        reason(&format!("{hold} c2 release 4..5 ok"), MutexSemantics::PLAIN),
        "c2's release of L1 succeeded at 0.005 s although it had never been granted it; \
         c1 held it"
    );
    assert_eq!(
        reason(&format!("{hold} c1 release 4..5 ok\n c1 release 6..7 ok"), MutexSemantics::PLAIN),
        "c1's release of L1 succeeded at 0.007 s although it had already released it at \
         0.005 s"
    );
    assert_eq!(
        reason(
            &format!("{hold} c1 lease-ended 4..4 ok\n c1 release 6..7 ok"),
            MutexSemantics::PLAIN
        ),
        "c1's release of L1 succeeded at 0.007 s although it had lost the lock at 0.004 s"
    );
}

#[test]
fn a_release_that_fails_the_holder() {
    let text = "c1 acquire 0..3 ok
                c1 release 4..5 fail";
    assert_eq!(
        reason(text, MutexSemantics::PLAIN),
        "c1's release of L1 failed at 0.005 s although it had been the holder since 0.003 s, \
         and no lease had expired"
    );
}

#[test]
fn a_second_holder_while_the_first_was_never_seen_to_hold() {
    let strict = MutexSemantics { busy_means_held: true, ..MutexSemantics::PLAIN };
    let text = "c1 acquire 0..1 unknown
                c2 acquire 5..6 fail
                c3 acquire 7..8 ok";
    assert_eq!(
        reason(text, strict),
        "c3's acquire of L1 returned at 0.008 s although it was held in every possible order of \
         the earlier operations (in one, by c1)"
    );
}

#[test]
fn a_refusal_without_a_holder() {
    let strict = MutexSemantics { busy_means_held: true, ..MutexSemantics::PLAIN };
    let text = "c1 acquire 0..3 ok
                c1 release 4..5 ok
                c2 acquire 6..7 fail";
    assert_eq!(
        reason(text, strict),
        "c2's acquire of L1, called at 0.006 s, was refused at 0.007 s although no other \
         process held it at any moment between"
    );
}

#[test]
fn a_writer_beside_a_reader() {
    let text = "c1 read 0..3 ok
                c2 read 4..5 ok
                c1 release 6..7 ok
                c3 acquire 8..9 ok";
    assert_eq!(
        reason(text, MutexSemantics::READ_WRITE),
        "c3's acquire of L1 returned at 0.009 s although c2, which acquired it at 0.005 s, had \
         not released it, and no lease had expired"
    );
}
