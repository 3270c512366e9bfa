//! Runs that break `linearizable`, and runs that only seem to.

use super::super::testing::{History, is_idle};
use super::*;
use locklab_contract::contract::Sharing;

fn plain() -> Linearizable {
    Linearizable::of(Semantics::default())
}

fn of(reentrant: bool, fenced: bool) -> Linearizable {
    Linearizable::of(Semantics { reentrant, fenced, ..Semantics::default() })
}

/// Returns a history in which client 1 holds L1 from 2 ms on.
fn held() -> History {
    let history = History::new().at(1).acquires(1, 1).at(2);
    history.granted(1, 1, None)
}

fn then_granted_to_2(history: History) -> History {
    let history = history.at(20).acquires(2, 1).at(21);
    history.granted(2, 1, None)
}

fn lease_ended(history: History, client: u32) -> History {
    let (lock, owner) = (LockId(1), history.owner(client));
    history.see(ServerId(1), Event::LeaseEnded { lock, owner })
}

#[test]
fn a_second_grant_without_an_end_of_the_first_breaks_it() {
    let reason = then_granted_to_2(held()).violation_of(plain());
    assert!(reason.starts_with("0.021 s: "), "{reason}");
    let crash = then_granted_to_2(held().at(5).crashes(1));
    assert!(crash.judge(plain()).is_broken(), "a crash frees nothing");
    let lost = then_granted_to_2(held().at(5).lost(1, 1));
    assert!(lost.judge(plain()).is_broken(), "belief frees nothing");
}

#[test]
fn a_release_that_is_done_or_may_be_done_makes_room() {
    let released = |outcome| {
        let history = held().at(5).releases(1, 1).at(6);
        then_granted_to_2(history.released(1, 1, outcome)).judge(plain())
    };
    assert_eq!(released(Completion::Done), Verdict::Held);
    assert_eq!(released(Completion::Unknown), Verdict::Held);
    assert!(released(Completion::Failed).is_broken());
}

#[test]
fn the_end_of_a_lease_makes_room() {
    let ended = then_granted_to_2(lease_ended(held().at(5), 1));
    assert_eq!(ended.judge(plain()), Verdict::Held);
    let of_another = then_granted_to_2(lease_ended(held().at(5), 3));
    assert!(of_another.judge(plain()).is_broken());
}

/// A server that was down may have kept the lock for its owner after the others let its lease run
/// out. What counts is whether another process was served in between.
#[test]
fn a_lease_that_ran_out_ends_when_somebody_notices() {
    let back_at = |history: History, at, outcome| {
        let history = history.at(at).releases(1, 1).at(at + 1);
        history.released(1, 1, outcome)
    };
    let back = |history, outcome| back_at(history, 30, outcome);
    let ended = || lease_ended(held().at(5), 1);
    assert!(!back(ended(), Completion::Done).judge(plain()).is_broken(), "nobody noticed");
    assert!(!back(ended(), Completion::Failed).judge(plain()).is_broken(), "the owner noticed");
    let served = || then_granted_to_2(ended());
    assert!(back(served(), Completion::Done).judge(plain()).is_broken());
    assert!(!back(served(), Completion::Failed).judge(plain()).is_broken());
    let twice = |outcome| then_granted_to_2(back_at(ended(), 10, outcome)).judge(plain());
    assert_eq!(twice(Completion::Done), Verdict::Held);
    assert_eq!(twice(Completion::Failed), Verdict::Held);
    let again = back(ended(), Completion::Done).at(40).acquires(1, 1).at(41).granted(1, 1, None);
    let again = again.at(42).acquires(2, 1).at(43).granted(2, 1, None);
    assert!(again.judge(plain()).is_broken(), "the end of a lease ends no later hold");
    let asked = lease_ended(held().at(5).lost(1, 1).at(6).acquires(1, 1).at(7), 1);
    let asked = asked.at(8).granted(1, 1, None).at(9).acquires(2, 1).at(10).granted(2, 1, None);
    assert!(asked.judge(plain()).is_broken(), "nor one that was asked for before");
}

/// An application may get, and give back, what it asked for before its lease ran out.
#[test]
fn the_end_of_a_lease_ends_every_grant_of_the_hold() {
    let twice = held().at(3).acquires(1, 1).at(4).granted(1, 1, None).at(5).lost(1, 1);
    let asks = lease_ended(twice.at(6).acquires(1, 1).at(7), 1).at(8).acquires(1, 1);
    let served = asks.at(8).refused(1, 1).at(9).granted(1, 1, None).at(9).releases(1, 1);
    let back = then_granted_to_2(served.at(10).released(1, 1, Completion::Done));
    assert_eq!(back.judge(of(true, false)), Verdict::Held);
}

#[test]
fn a_client_that_lost_its_lock_may_give_it_back_on_its_own() {
    let frees = |history: History| {
        let (lock, owner) = (LockId(1), history.owner(1));
        let by = owner;
        history.see(ServerId(1), LeaseEvent::Released { lock, owner, by })
    };
    let lost = then_granted_to_2(frees(held().at(5).lost(1, 1).at(6)));
    assert_eq!(lost.judge(plain()), Verdict::Held);
    let believed = then_granted_to_2(frees(held().at(6)));
    assert!(believed.judge(plain()).is_broken());
}

#[test]
fn a_client_that_lost_its_lock_and_asks_again_may_still_give_back_what_it_had() {
    let again = |frees: bool| {
        let mut history = held().at(5).lost(1, 1).at(6).acquires(1, 1).at(7);
        let (lock, owner) = (LockId(1), history.owner(1));
        if frees {
            let by = owner;
            history = history.see(ServerId(1), LeaseEvent::Released { lock, owner, by });
        }
        let history = history.at(8).granted(1, 1, None).at(9).releases(1, 1).at(10);
        then_granted_to_2(history.released(1, 1, Completion::Done).at(11)).judge(plain())
    };
    assert_eq!(again(true), Verdict::Held);
    assert!(again(false).is_broken());
}

/// The loss is followed by the grant of a nested acquire, or by the release of one level.
#[test]
fn a_client_may_give_back_the_remaining_levels_of_a_lost_hold() {
    let nested = || held().owners(1, [1]).at(3).acquires(1, 1).lost(1, 1).at(4).granted(1, 1, None);
    let frees = |history: History| {
        let (lock, owner) = (LockId(1), history.owner(1));
        history.at(8).see(ServerId(1), LeaseEvent::Released { lock, owner, by: owner })
    };
    let done = |history: History| history.at(9).released(1, 1, Completion::Done);
    let verdict = |history| then_granted_to_2(history).judge(of(true, false));
    assert_eq!(verdict(done(frees(nested().at(5).releases(1, 1)))), Verdict::Held);
    assert!(verdict(done(nested().at(5).releases(1, 1))).is_broken(), "one hold is left");
    assert!(verdict(frees(nested())).is_broken(), "the application still holds the lock");
    let twice = held().owners(1, [1]).at(3).acquires(1, 1).at(4).granted(1, 1, None);
    let once = twice.at(5).lost(1, 1).releases(1, 1).released(1, 1, Completion::Unknown);
    assert_eq!(verdict(frees(once)), Verdict::Held);
}

#[test]
fn a_write_hold_that_is_lost_during_a_downgrade_ends_when_the_servers_list_a_reader() {
    let semantics = Semantics { reentrant: true, sharing: Sharing::Modes, ..Semantics::default() };
    let verdict = |listed| {
        let writes = History::of(semantics).at(1).takes(1, 1, None).owners(1, [1]);
        let lost = writes.at(3).chooses(1, 1, Mode::READ).acquires(1, 1).at(4).lost(1, 1);
        let gives_back = lost.at(5).granted(1, 1, None).releases(1, 1).at(6);
        let owners = vec![(gives_back.owner(1), listed)];
        let history = gives_back.see(ServerId(1), Event::Modes { lock: LockId(1), owners });
        then_granted_to_2(history.chooses(2, 1, Mode::READ)).judge(Linearizable::of(semantics))
    };
    assert_eq!(verdict(Mode::READ), Verdict::Held);
    assert!(verdict(Mode::Exclusive).is_broken());
}

#[test]
fn a_lost_lease_can_expire_although_the_account_listed_it_only_after_the_loss() {
    let verdict = |expires: bool| {
        let (lock, owner) = (LockId(1), History::new().owner(1));
        let grant = LeaseEvent::Granted { lock, owner, lease: None };
        let first = History::new().at(1).acquires(1, 1).see(ServerId(1), grant);
        let lost = first.at(2).granted(1, 1, None).at(3).lost(1, 1);
        let mut history = lost.at(4).acquires(1, 1).at(5).owners(1, [1]).at(6);
        if expires {
            history = history.see(ServerId(1), LeaseEvent::Expired { lock, owner });
        }
        let second = history.see(ServerId(1), grant).at(7).granted(1, 1, None);
        let released = second.at(8).releases(1, 1).at(9).released(1, 1, Completion::Done);
        then_granted_to_2(released).judge(of(true, false))
    };
    assert_eq!(verdict(true), Verdict::Held);
    assert!(verdict(false).is_broken());
}

#[test]
fn a_lease_that_ended_is_not_prolonged() {
    let lock = LockId(1);
    let renewed = |history: History| {
        let owner = history.owner(1);
        let renewed = LeaseEvent::Renewed { lock, owner, lease: None };
        history.at(9).see(ServerId(1), renewed).judge(plain())
    };
    let expired = |history: History| {
        let owner = history.owner(1);
        history.at(5).see(ServerId(1), LeaseEvent::Expired { lock, owner }).owners(1, [])
    };
    let given = || held().owners(1, [1]);
    assert!(renewed(expired(given())).is_broken());
    assert!(!renewed(given()).is_broken());
    let by_another = expired(given()).at(6).owners(1, [1]);
    assert!(!renewed(by_another).is_broken(), "another server gave it to the client again");
    let asks = expired(given()).at(6).acquires(1, 1);
    assert!(!renewed(asks).is_broken(), "another server may have given it again");
    let restarted = expired(given()).host(ServerId(1), HostEvent::Crashed);
    assert!(!renewed(restarted).is_broken(), "its disk may not have known");
}

#[test]
fn an_owner_is_not_given_what_it_has() {
    let lock = LockId(1);
    let twice = |monitor, ended: bool| {
        let mut history = held();
        let owner = history.owner(1);
        let given = LeaseEvent::Granted { lock, owner, lease: None };
        history = history.see(ServerId(1), given).owners(1, [1]).at(5);
        if ended {
            let freed = LeaseEvent::Released { lock, owner, by: owner };
            history = history.see(ServerId(1), freed);
        }
        history.see(ServerId(1), given).judge(monitor)
    };
    assert!(twice(plain(), false).is_broken());
    assert!(!twice(plain(), true).is_broken());
    assert!(!twice(of(true, false), false).is_broken());
}

/// The first server gave the lock and led no more when its owner gave it back and took it anew. It leads again, and learns
/// of the second grant.
#[test]
fn a_grant_of_another_server_ends_where_the_account_says() {
    let lock = LockId(1);
    let given_again = |freed: bool| {
        let mut history = held();
        let owner = history.owner(1);
        let given = LeaseEvent::Granted { lock, owner, lease: None };
        history = history.see(ServerId(1), given).owners(1, [1]).at(5);
        if freed {
            history = history.owners(1, []).at(6).owners(1, [1]).at(7);
        }
        history.see(ServerId(1), given).judge(plain())
    };
    assert!(given_again(false).is_broken());
    assert!(!given_again(true).is_broken());
}

#[test]
fn a_refusal_is_definite_or_not() {
    let refused = |definite| {
        let lock = LockId(1);
        let history = History::new().at(1).acquires(1, 1).at(2);
        let history = history.see(ClientId(1), LockEvent::Refused { lock, definite });
        let history = history.at(3).acquires(2, 1).at(4).granted(2, 1, None);
        let history = history.at(5).releases(2, 1).at(6);
        let history = history.released(2, 1, Completion::Done);
        // Only an acquire that may have taken effect gives client 1 something to release.
        let history = history.at(7).releases(1, 1).at(8);
        history.released(1, 1, Completion::Done).judge(plain())
    };
    assert!(refused(true).is_broken());
    assert!(!refused(false).is_broken());
}

#[test]
fn a_lock_may_be_taken_twice_only_if_it_is_reentrant() {
    let twice = || held().at(3).acquires(1, 1).at(4).granted(1, 1, None);
    assert!(twice().judge(plain()).is_broken());
    assert!(!twice().judge(of(true, false)).is_broken());
}

#[test]
fn tokens_must_grow_if_it_is_fenced() {
    let tokens = |first, second| {
        let history = History::new().at(1).takes(1, 1, first).at(2);
        let history = history.releases(1, 1).at(3);
        let history = history.released(1, 1, Completion::Done).at(4);
        history.acquires(2, 1).at(5).granted(2, 1, second)
    };
    assert_eq!(tokens(1, 2).judge(of(false, true)), Verdict::Held);
    assert!(tokens(2, 2).judge(of(false, true)).is_broken());
}

#[test]
fn a_client_that_died_while_it_asked_may_have_got_the_lock_or_not() {
    let history = History::new().at(1).acquires(1, 1).at(2).crashes(1);
    let history = history.starts(1).at(3).acquires(1, 1).at(4);
    let history = history.granted(1, 1, None).at(5).releases(1, 1).at(6);
    let history = history.released(1, 1, Completion::Done);
    assert_eq!(then_granted_to_2(history).judge(plain()), Verdict::Held);
}

#[test]
fn asking_again_before_the_answer_leaves_the_first_outcome_open() {
    let history = History::new().at(1).acquires(1, 1).at(2).acquires(1, 1);
    let late = history.at(3).refused(1, 1).at(4).granted(1, 1, None);
    let back = late.at(5).releases(1, 1).at(6).released(1, 1, Completion::Done);
    assert_eq!(then_granted_to_2(back).judge(plain()), Verdict::Held);
    let thrice = History::new().at(1).takes(1, 1, None).at(2).granted(1, 1, None);
    assert!(matches!(thrice.judge(plain()), Verdict::Unknown { .. }));
}

#[test]
fn what_is_out_of_order_is_unknown_and_one_owner_proves_nothing() {
    let unasked = History::new().at(1).granted(1, 1, None).judge(plain());
    assert!(matches!(unasked, Verdict::Unknown { .. }), "{unasked:?}");
    assert!(is_idle(&held().judge(plain())));
}

#[test]
fn a_reader_beside_a_writer_does_not_fit() {
    let modes = || Linearizable::of(Semantics { sharing: Sharing::Modes, ..Semantics::default() });
    let takes = |history: History, client, mode| {
        history.chooses(client, 1, mode).acquires(client, 1).granted(client, 1, None)
    };
    let read = |history, client| takes(history, client, Mode::READ);
    let two = || read(read(History::shared(Sharing::Modes), 1), 2).at(5);
    assert!(is_idle(&two().judge(modes())), "nobody was kept out");
    assert!(takes(two(), 3, Mode::Exclusive).at(6).judge(modes()).is_broken());
    let back = |history: History, client| {
        history.releases(client, 1).released(client, 1, Completion::Done)
    };
    let free = takes(back(back(two(), 1), 2).at(6), 3, Mode::Exclusive).at(7);
    assert_eq!(read(back(free, 3).at(8), 1).at(9).judge(modes()), Verdict::Held);
}

/// The account may list an owner before its server has reported the grant.
#[test]
fn a_late_report_of_a_renewal_does_not_make_the_next_grant_a_second_one() {
    let asks = || History::new().acquires(1, 1);
    let late = asks().renewed(1, 1, 1000).owners(1, [1]).leased(1, 1, 1000);
    assert!(!late.judge(plain()).is_broken());
    let twice = asks().owners(1, [1]).renewed(1, 1, 1000).leased(1, 1, 1000);
    assert!(twice.violation_of(plain()).ends_with("which already owned it"));
}

#[test]
fn an_owner_that_lost_a_lock_and_got_it_again_keeps_others_out() {
    let lost = lease_ended(held().owners(1, [1]).at(5).lost(1, 1), 1).owners(1, []);
    let again = lost.at(6).acquires(1, 1).at(7).owners(1, [1]).leased(1, 1, 1000);
    assert!(then_granted_to_2(again.at(8).granted(1, 1, None)).judge(plain()).is_broken());
}

#[test]
fn a_lease_may_end_and_begin_again_without_a_change_of_the_account() {
    let asks = held().owners(1, [1]).at(5).lost(1, 1).at(6).acquires(1, 1);
    let again = asks.at(7).expired(1, 1).expired(1, 2).leased(1, 1, 1000).at(8).granted(1, 1, None);
    assert!(!again.judge(plain()).is_broken());
}

#[test]
fn a_grant_alone_ends_no_lease() {
    let asks = held().owners(1, [1]).at(5).lost(1, 1).at(6).acquires(1, 1);
    assert!(asks.at(7).leased(1, 1, 1000).at(8).granted(1, 1, None).judge(plain()).is_broken());
}

#[test]
fn a_hold_that_is_replaced_in_one_step_ends_once() {
    let asks = held().owners(1, [1]).at(5).lost(1, 1).at(6).acquires(1, 1).at(7);
    let (lock, owner) = (LockId(1), asks.owner(1));
    let replaced = asks.see(ServerId(1), LeaseEvent::Released { lock, owner, by: owner });
    let again = replaced.leased(1, 1, 1000).at(8).granted(1, 1, None);
    assert!(!again.judge(plain()).is_broken());
    assert!(then_granted_to_2(again).judge(plain()).is_broken());
}

#[test]
fn a_client_may_resume_a_lease_that_the_servers_never_ended() {
    let asks_again = || {
        let holds = History::new().owners(1, [1]).at(1).takes(1, 1, 7);
        holds.at(5).lost(1, 1).at(6).acquires(1, 1).at(7)
    };
    let resumed = || asks_again().renewed(1, 1, 1000).at(8).granted(1, 1, 7);
    assert!(!resumed().judge(of(false, true)).is_broken());
    let released = resumed().at(9).releases(1, 1).at(10).released(1, 1, Completion::Done);
    assert_eq!(released.at(11).takes(2, 1, 8).judge(of(false, true)), Verdict::Held);
    assert!(resumed().at(11).takes(2, 1, 8).judge(of(false, true)).is_broken());
    assert!(asks_again().granted(1, 1, 7).judge(of(false, true)).is_broken(), "no renewal");
}

#[test]
fn the_release_of_a_lost_lock_may_arrive_after_its_client_has_crashed() {
    let lost = || History::new().owners(1, [1]).takes(1, 1, None).at(3).lost(1, 1);
    let renewed_late = lost().at(4).acquires(1, 1).at(5).renewed(1, 1, 1000);
    for history in [lost(), renewed_late] {
        let (lock, owner) = (LockId(1), history.owner(1));
        let released = LeaseEvent::Released { lock, owner, by: owner };
        let history = history.crashes(1).at(6).see(ServerId(1), released);
        assert_eq!(then_granted_to_2(history).judge(plain()), Verdict::Held);
    }
}

#[test]
fn an_expired_holder_releases_successfully_only_after_a_late_copy_of_its_acquire() {
    let passed_on = || {
        let expired = lease_ended(held().owners(1, [1]).at(5).expired(1, 1), 1).owners(1, []);
        expired.at(6).takes(2, 1, None).at(7).releases(2, 1).released(2, 1, Completion::Done).at(8)
    };
    let regranted =
        |sent| passed_on().handles(1, sent).leased(1, 1, 1000).owners(1, [1]).at(9).releases(1, 1);
    let executed = |history: History| {
        let (lock, owner) = (LockId(1), history.owner(1));
        history.see(ServerId(1), LeaseEvent::Released { lock, owner, by: owner })
    };
    for renews in [false, true] {
        let verdict = |history: History| {
            let released = history.at(10).released(1, 1, Completion::Done);
            released.judge(Linearizable::of(Semantics { renews, ..Semantics::default() }))
        };
        assert_eq!(verdict(executed(regranted(0))), Verdict::Held);
        assert!(verdict(executed(regranted(4))).is_broken(), "the request is not a copy");
        assert!(verdict(regranted(0)).is_broken(), "no server has executed the release");
        assert!(verdict(executed(passed_on().releases(1, 1))).is_broken());
    }
}

/// While a server is down, its disk may still have a lease that the others have expired.
#[test]
fn the_renewal_of_a_new_grant_does_not_resume_a_lost_lease() {
    let granted = || {
        let holds = held().owners(1, [1]).host(ServerId(2), HostEvent::Crashed).at(5);
        let lost = lease_ended(holds.expired(1, 1), 1).owners(1, []).at(6).lost(1, 1);
        let asks = lost.at(7).acquires(1, 1).at(8).leased(1, 1, 1000).owners(1, [1]);
        asks.at(9).renewed(1, 1, 1000).at(10).granted(1, 1, None)
    };
    let released = granted().at(11).releases(1, 1).at(12).released(1, 1, Completion::Done);
    assert_eq!(released.judge(plain()), Verdict::Held);
    assert!(then_granted_to_2(granted()).judge(plain()).is_broken());
}
