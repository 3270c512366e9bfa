//! Histories made by hand, in which leases end early, late or as they should.

use super::super::testing::{History, is_idle};
use super::*;
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{Incarnation, ServerId};

fn renewing() -> LeaseKept {
    LeaseKept::with_renewals(true)
}

fn plain() -> LeaseKept {
    LeaseKept::with_renewals(false)
}

/// Returns a history in which client 1 holds L1 from time zero, with a lease of ten seconds.
fn holds() -> History {
    History::new().acquires(1, 1).leased(1, 1, 10_000).owners(1, [1]).granted(1, 1, None)
}

fn server(history: History, event: HostEvent) -> History {
    history.host(ServerId(1), event)
}

#[test]
fn a_lease_that_ends_early_breaks_it_whichever_node_was_in_trouble() {
    let history = holds().at(3000).pauses(1).at(9000).expired(1, 1).owners(1, []);
    let reason = "9.000 s: the servers revoked L1 from c1 at 9.000 s, although the lease, with any renewals, \
                  should have lasted until at least 10.000 s";
    assert_eq!(history.violation_of(renewing()), reason);
    assert_eq!(history.violation_of(plain()), reason);
}

/// Of the leases of several servers, the one of the server where the account changed counts.
#[test]
fn the_lease_of_the_server_that_drops_the_owner_counts() {
    let lease = |of: &History, millis| {
        let (lock, owner) = (LockId(1), of.owner(1));
        LeaseEvent::Granted { lock, owner, lease: Some(Duration::from_millis(millis)) }
    };
    let history = History::new().acquires(1, 1);
    let (short, long) = (lease(&history, 5000), lease(&history, 20_000));
    let history = history.see(ServerId(2), long).see(ServerId(1), short);
    let history = history.owners(1, [1]).granted(1, 1, None).at(6000);
    assert!(!history.owners(1, []).judge(plain()).is_broken(), "server 1 has let it run out");
    let history = History::new().acquires(1, 1).see(ServerId(2), short).see(ServerId(1), long);
    let history = history.owners(1, [1]).granted(1, 1, None).at(6000);
    assert!(history.owners(1, []).judge(plain()).is_broken(), "server 1 has not");
}

#[test]
fn readers_have_a_lease_each() {
    let first_ends = |at| {
        let both = holds().at(5000).acquires(2, 1).leased(2, 1, 10_000).owners(1, [1, 2]);
        both.granted(2, 1, None).at(at).expired(1, 1).owners(1, [2]).judge(plain())
    };
    assert_eq!(first_ends(10_000), Verdict::Held);
    assert!(first_ends(6000).is_broken());
}

#[test]
fn a_renewed_lease_counts_from_the_renewal() {
    let history = holds().at(3000).renewed(1, 1, 10_000).at(12_899).expired(1, 1).owners(1, []);
    assert!(history.judge(plain()).is_broken());
    let history = holds().at(3000).renewed(1, 1, 10_000).at(12_900).expired(1, 1).owners(1, []);
    assert_eq!(history.judge(plain()), Verdict::Held);
}

/// A client can receive its grant before any server has reported a lease.
#[test]
fn a_fault_excuses_a_loss_before_the_first_report_of_a_lease() {
    let configured = || LeaseKept { configured: Some(Duration::from_secs(10)), ..renewing() };
    let lost_at = |at| {
        let paused = server(History::new().takes(1, 1, None).owners(1, [1]), HostEvent::Paused);
        server(paused.at(4000), HostEvent::Resumed).at(at).lost(1, 1)
    };
    assert!(!lost_at(8000).judge(configured()).is_broken());
    assert!(lost_at(9500).violation_of(configured()).ends_with("renewing its 10s lease"));
}

#[test]
fn a_lock_that_renews_must_not_run_out_under_an_owner_left_alone() {
    let history = holds().at(10_000).expired(1, 1).owners(1, []);
    assert_eq!(
        history.violation_of(renewing()),
        "10.000 s: the servers revoked L1 from c1 at 10.000 s, although nothing prevented it from \
         renewing its 10s lease"
    );
    assert_eq!(history.judge(plain()), Verdict::Held);
}

#[test]
fn trouble_in_the_last_half_of_the_lease_excuses_and_earlier_trouble_does_not() {
    let troubled = |from, to| {
        holds()
            .at(from)
            .host(ClientId(1), HostEvent::FaultStarted)
            .host(ClientId(1), HostEvent::FaultStarted)
            .at(from + 1)
            .host(ClientId(1), HostEvent::FaultEnded)
            .at(to)
            .host(ClientId(1), HostEvent::FaultEnded)
            .at(10_000)
            .owners(1, [])
    };
    assert_eq!(troubled(3000, 5001).judge(renewing()), Verdict::Held);
    assert!(troubled(3000, 5000).judge(renewing()).is_broken());
    let paused = holds().at(1000).pauses(1).at(10_000).owners(1, []);
    assert_eq!(paused.judge(renewing()), Verdict::Held);
    let resumed = holds().at(1000).pauses(1).at(2000).resumes(1);
    let resumed = resumed.at(10_000).owners(1, []);
    assert!(resumed.judge(renewing()).is_broken());
}

#[test]
fn the_trouble_of_others_does_not_excuse_a_drop() {
    let history = holds().at(1000).pauses(2).at(10_000).owners(1, []);
    assert!(history.judge(renewing()).is_broken());
}

#[test]
fn an_expiry_after_a_server_outage_is_not_blamed_on_the_client() {
    let down = server(holds().at(1000), HostEvent::Crashed).at(12_000);
    let restarted = server(down, HostEvent::Started(Incarnation(2)));
    let reason = restarted.expired(1, 1).owners(1, []).violation_of(renewing());
    assert!(reason.ends_with("no recent fault had affected c1"), "{reason}");
}

#[test]
fn a_lock_without_end_is_never_taken_away() {
    let history = History::new()
        .leased(1, 1, None)
        .owners(1, [1])
        .takes(1, 1, None)
        .pauses(1)
        .at(90_000)
        .owners(1, []);
    let reason = history.violation_of(plain());
    assert!(reason.ends_with("the grant had no expiry time and had not been released"), "{reason}");
}

#[test]
fn an_owner_that_releases_loses_or_dies_is_not_robbed() {
    let given_back = holds().at(1).releases(1, 1).owners(1, []);
    assert_eq!(given_back.judge(renewing()), Verdict::Held);
    let dead = holds().at(1).crashes(1).owners(1, []);
    assert_eq!(dead.judge(renewing()), Verdict::Held);
    let reborn = holds().at(1).crashes(1).starts(1).takes(1, 2, None);
    assert_eq!(reborn.owners(1, []).judge(renewing()), Verdict::Held);
    let lost = holds().pauses(2).at(9000).lost(1, 1).owners(1, []);
    assert_eq!(lost.judge(renewing()), Verdict::Held);
}

#[test]
fn one_of_two_holds_given_back_is_still_robbed() {
    let history = holds().takes(1, 1, None).releases(1, 1).at(5).owners(1, []);
    assert!(history.judge(renewing()).is_broken());
}

#[test]
fn a_lock_that_renews_must_not_give_up_for_nothing() {
    let history = holds().at(9500).lost(1, 1);
    assert_eq!(
        history.violation_of(renewing()),
        "9.500 s: c1 lost L1 at 9.500 s, although no fault prevented it from renewing its 10s \
         lease"
    );
    assert_eq!(history.judge(plain()), Verdict::Held);
    let troubled = server(holds().at(4000), HostEvent::Paused).at(4501);
    let troubled = server(troubled, HostEvent::Resumed).at(9500).lost(1, 1);
    assert_eq!(troubled.judge(renewing()), Verdict::Held);
}

#[test]
fn a_pause_that_ends_in_a_crash_is_over() {
    let paused = server(History::new(), HostEvent::Paused).at(1);
    let crashed = server(paused, HostEvent::Crashed).at(2);
    let back = server(crashed, HostEvent::Started(Incarnation(2))).at(10_000);
    let granted = back.leased(1, 1, 10_000).owners(1, [1]).takes(1, 1, None);
    assert!(granted.lost(1, 1).judge(renewing()).is_broken());
}

#[test]
fn what_a_client_had_in_an_earlier_life_is_not_taken_from_the_present_one() {
    let reborn = holds().at(1).crashes(1).starts(1).takes(1, 1, None);
    assert_eq!(reborn.owners(1, [1]).judge(renewing()), Verdict::Held);
}

#[test]
fn hearing_late_of_a_lease_that_ended_rightly_is_no_second_break() {
    let history = holds()
        .at(1000)
        .pauses(1)
        .at(10_000)
        .owners(1, [])
        .at(15_000)
        .resumes(1)
        .at(60_000)
        .lost(1, 1);
    assert_eq!(history.judge(renewing()), Verdict::Held);
}

#[test]
fn a_delayed_acquire_does_not_make_an_expired_lease_renewable() {
    let expired = || holds().at(1000).pauses(1).at(10_000).owners(1, []).at(11_000).resumes(1);
    let regranted = |history: History| history.at(30_000).leased(1, 1, 10_000).owners(1, [1]);
    assert_eq!(regranted(expired()).at(40_000).owners(1, []).judge(renewing()), Verdict::Held);
    let told = regranted(expired().lost(1, 1).acquires(1, 1)).granted(1, 1, None);
    assert!(told.at(40_000).owners(1, []).judge(renewing()).is_broken());
}

#[test]
fn an_excused_expiry_does_not_cover_a_lease_that_its_owner_has_extended_since() {
    let regranted = |sent| {
        let expired = holds().at(1000).pauses(1).at(10_000).owners(1, []).at(11_000).resumes(1);
        expired.at(30_000).handles(1, sent).leased(1, 1, 10_000).owners(1, [1])
    };
    let renewed = |sent| regranted(0).handles(1, sent).renewed(1, 1, 10_000);
    let verdict = |history: History| history.at(40_000).owners(1, []).judge(renewing());
    assert_eq!(verdict(regranted(0)), Verdict::Held);
    assert_eq!(verdict(renewed(900)), Verdict::Held);
    assert!(verdict(regranted(29_990)).is_broken());
    assert!(verdict(renewed(29_990)).is_broken());
}

#[test]
fn a_server_that_comes_back_with_its_leases_took_nothing() {
    let down = server(holds().at(2000), HostEvent::Crashed).owners(1, []);
    assert_eq!(down.judge(renewing()), Verdict::Held);
    let up = server(down.at(3000), HostEvent::Started(Incarnation(2)));
    let back = up.owners(1, [1]).at(20_000);
    assert_eq!(back.judge(renewing()), Verdict::Held);
}

#[test]
fn a_server_that_forgets_its_leases_breaks_it() {
    let forgets = || {
        let down = server(holds().at(2000), HostEvent::Crashed).owners(1, []);
        server(down.at(3000), HostEvent::Started(Incarnation(2)))
    };
    let other = forgets().at(4000).owners(1, [2]);
    assert_eq!(
        other.violation_of(plain()),
        "4.000 s: a server failure at 2.000 s erased c1's grant of L1, although the lease, with any \
         renewals, should have lasted until at least 10.000 s; c2 became the owner at 4.000 s"
    );
    let told = forgets().at(4500).lost(1, 1).violation_of(plain());
    assert!(told.starts_with("4.500 s: ") && told.contains("lost the lock at 4.500 s"), "{told}");
    let settled = forgets().at(9000).violation_of(plain());
    assert!(settled.starts_with("8.000 s: "), "{settled}");
    assert!(settled.ends_with("a grant was still missing at 8.000 s"), "{settled}");
    assert_eq!(forgets().at(7999).judge(plain()), Verdict::Held);
    let given_back = forgets().at(4000).releases(1, 1).owners(1, [2]);
    assert_eq!(given_back.judge(plain()), Verdict::Held);
    let dead = forgets().at(4000).crashes(1).owners(1, [2]);
    assert_eq!(dead.judge(plain()), Verdict::Held);
    let again = forgets().at(4000).owners(1, [1]).at(9000);
    assert_eq!(again.judge(plain()), Verdict::Held);
}

/// L1 is known to be gone at 8 s, which only the end of the run reveals, and L2 at 9 s.
#[test]
fn the_first_break_counts_even_if_it_is_found_last() {
    let both = holds().leased(2, 2, 30_000).owners(2, [2]).takes(2, 2, None);
    let down = server(both.at(2000), HostEvent::Crashed).owners(1, []).owners(2, []);
    let up = server(down.at(3000), HostEvent::Started(Incarnation(2)));
    let other = up.at(9000).owners(2, [3]);
    let first = other.violation_of(plain());
    assert!(first.starts_with("8.000 s: ") && first.contains("erased c1's grant of L1"), "{first}");
}

#[test]
fn what_ends_with_the_lease_is_not_taken_by_a_server_that_is_down() {
    let down = || server(holds().at(2000), HostEvent::Crashed).owners(1, []);
    let back = |at| server(down().at(at), HostEvent::Started(Incarnation(2)));
    let later = back(3000).at(9900).owners(1, [2]);
    assert_eq!(later.judge(plain()), Verdict::Held);
    let cautious = down().at(9000).lost(1, 1).at(9500).owners(1, [2]);
    assert_eq!(cautious.judge(plain()), Verdict::Held);
    let long_down = back(6000).at(60_000);
    assert_eq!(long_down.judge(plain()), Verdict::Held);
    let over = server(holds().at(9950), HostEvent::Crashed).owners(1, []);
    assert_eq!(over.judge(plain()), Verdict::Held);
    assert!(over.judge(renewing()).is_broken());
}

#[test]
fn a_lease_counts_from_its_request_and_not_from_the_start_of_a_fault() {
    let stalled = |handled| {
        let stalled = server(History::new(), HostEvent::FaultStarted)
            .acquires(1, 1)
            .at(handled)
            .handles(1, 0);
        let reported = stalled.at(3000).leased(1, 1, 10_000).owners(1, [1]);
        let relieved = server(reported.granted(1, 1, None), HostEvent::FaultEnded);
        relieved.at(11_000).expired(1, 1).owners(1, []).judge(plain())
    };
    assert_eq!(stalled(1000), Verdict::Held);
    assert!(stalled(2000).is_broken());
}

#[test]
fn a_failover_that_gives_the_lock_away_at_once_breaks_it() {
    let down = server(holds().at(2000), HostEvent::Crashed);
    assert!(down.owners(1, [2]).judge(plain()).is_broken());
}

#[test]
fn without_a_granted_lease_nothing_is_proved() {
    let ungranted = History::new().leased(1, 1, 10).owners(1, [1]);
    assert!(is_idle(&ungranted.judge(renewing())));
    let stranger = History::new().leased(1, 1, 10).takes(2, 1, None);
    assert!(is_idle(&stranger.judge(renewing())));
}

#[test]
fn of_a_lease_that_ran_before_its_grant_only_a_part_is_owed() {
    let is_broken = |history: History, ends| {
        let history =
            history.acquires(1, 1).leased(1, 1, 10_000).owners(1, [1]).granted(1, 1, None);
        let history = history.at(100).pauses(1).at(ends).expired(1, 1).owners(1, []);
        history.judge(LeaseKept { renewals: Renewals::AllTheTime, ..renewing() }).is_broken()
    };
    assert!(is_broken(History::new(), 3000));
    assert!(!is_broken(History::new(), 3500));
    assert!(!is_broken(History::new().host(ClientId(1), HostEvent::FaultStarted), 200));
}

#[test]
fn an_own_release_is_excused_only_if_it_ends_a_second_grant() {
    let released = |history: History| {
        let (lock, owner) = (LockId(1), history.owner(1));
        let history = history.see(ServerId(1), LeaseEvent::Released { lock, owner, by: owner });
        history.owners(1, []).judge(plain())
    };
    let over = holds().at(10_000).expired(1, 1).owners(1, []);
    assert!(!released(over.at(11_000).leased(1, 1, 10_000).owners(1, [1])).is_broken());
    let down = server(holds().at(1000), HostEvent::Crashed).owners(1, []);
    let back = server(down.at(2000), HostEvent::Started(Incarnation(2))).owners(1, [1]);
    assert!(released(back).is_broken(), "it is the lease in which the owner believes");
}

#[test]
fn a_lock_is_owed_for_as_long_as_its_own_session_whatever_touches_its_owner() {
    let is_broken = |ends| {
        let history = History::new().host(ClientId(1), HostEvent::FaultStarted).acquires(1, 1);
        let (owner, lease) = (history.owner(1), Duration::from_secs(10));
        let renewed = |session| SessionEvent::Renewed { owner, session, lease };
        let history = history.see(ServerId(1), renewed(7)).at(2000).see(ServerId(1), renewed(8));
        let attached = SessionEvent::Attached { owner, session: 7, lock: LockId(1) };
        let history = history.at(4000).leased(1, 1, 10_000).see(ServerId(1), attached);
        let history = history.owners(1, [1]).granted(1, 1, None);
        let history = history.at(ends).expired(1, 1).owners(1, []);
        history.judge(LeaseKept { renewals: Renewals::AllTheTime, ..renewing() }).is_broken()
    };
    assert!(is_broken(9800));
    assert!(!is_broken(10_000));
}

#[test]
fn a_server_cannot_excuse_an_early_expiry_by_reporting_a_shorter_lease() {
    let history = History::new().acquires(1, 1).leased(1, 1, 4_000).owners(1, [1]);
    let history = history.granted(1, 1, None).at(4_000).expired(1, 1).owners(1, []);
    assert_eq!(history.judge(plain()), Verdict::Held);
    let configured = LeaseKept { configured: Some(Duration::from_secs(10)), ..plain() };
    assert!(
        history.violation_of(configured).ends_with("should have lasted until at least 10.000 s")
    );
}

#[test]
fn a_peer_that_reassigns_a_held_lock_breaks_it() {
    let holds_in = |mode| {
        let history = History::shared(Sharing::Modes).chooses(1, 1, mode).acquires(1, 1);
        history.leased(1, 1, None).owners(1, [1]).granted(1, 1, None).at(5000)
    };
    let holds = || holds_in(Mode::Exclusive);
    let lists = |history: History, client| {
        let owners = vec![(history.owner(client), Mode::Exclusive)];
        history.see(ClientId(3), Event::Modes { lock: LockId(1), owners })
    };
    let reason = lists(holds(), 2).violation_of(plain());
    assert!(reason.starts_with("5.000 s: c3 reassigned L1 from c1 to c2"), "{reason}");
    assert_eq!(lists(holds(), 1).judge(plain()), Verdict::Held);
    assert_eq!(lists(holds_in(Mode::Null), 2).judge(plain()), Verdict::Held);
    assert_eq!(lists(holds().releases(1, 1), 2).judge(plain()), Verdict::Held);
    assert_eq!(lists(holds().crashes(1), 2).judge(plain()), Verdict::Held);
}

#[test]
fn a_peer_reassigns_a_lock_if_the_modes_conflict() {
    for held in Mode::ALL {
        for next in Mode::ALL {
            let history = History::shared(Sharing::Modes).chooses(1, 1, held).acquires(1, 1);
            let history = history.leased(1, 1, None).owners(1, [1]).granted(1, 1, None).at(5000);
            let owners = vec![(history.owner(2), next)];
            let history = history.see(ClientId(3), Event::Modes { lock: LockId(1), owners });
            let is_broken = history.judge(plain()).is_broken();
            assert_eq!(is_broken, !held.goes_with(next), "{held}, then {next}");
        }
    }
}

#[test]
fn grants_from_servers_that_report_nothing_are_not_denied() {
    let verdict = History::new().takes(1, 1, None).judge(plain());
    assert_eq!(verdict, Verdict::not_exercised("no grant or lease was observed on the servers"));
}

#[test]
fn a_backoff_excuses_only_its_own_client_and_only_for_half_a_lease() {
    let held_back = |client, millis| {
        let mut monitor = renewing();
        monitor.held_back(ClientId(client).into(), Time::ZERO + Duration::from_millis(millis));
        holds().at(10_000).expired(1, 1).owners(1, []).judge(monitor)
    };
    assert_eq!([held_back(1, 11_000), held_back(1, 5_100)], [Verdict::Held, Verdict::Held]);
    assert!(held_back(1, 4_900).is_broken());
    assert!(held_back(2, 11_000).is_broken());
}
