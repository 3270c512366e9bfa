//! Runs in which clients wait, and runs in which they wait too long.

use super::*;
use crate::spec::testing::{History, is_idle};
use locklab_contract::contract::Completion::Done;

fn bound() -> Progress {
    Progress::within(Duration::from_secs(5))
}

#[test]
fn a_dead_owner_in_the_way_is_named() {
    let history = History::new()
        .owners(1, [1])
        .takes(1, 1, None)
        .at(12_000)
        .crashes(1)
        .at(20_000)
        .healed()
        .at(31_200)
        .acquires(2, 1)
        .at(31_300)
        .refused(2, 1);
    // The dead owner itself is overdue first: it had until 25 s.
    assert_eq!(
        history.violation_of(bound()),
        "25.000 s: the servers still report that L1 is owned by c1, which crashed at 12.000 s \
         (the progress check began at 20.000 s)"
    );
}

#[test]
fn a_wait_that_lasts_too_long_breaks_it_when_the_bound_is_over() {
    let history = History::new()
        .owners(1, [1])
        .takes(1, 1, None)
        .healed()
        .at(31_200)
        .acquires(2, 1)
        .at(33_000)
        .refused(2, 1)
        .acquires(2, 1)
        .pauses(1);
    let just_in_time = history.at(36_200).acquires(3, 2);
    assert!(!just_in_time.judge(bound()).is_broken());
    let late = just_in_time.at(36_201).granted(2, 1, None);
    assert_eq!(
        late.violation_of(bound()),
        "36.200 s: c2 has waited for L1 since 31.200 s (the progress check began at 0.000 s); the servers \
         report that it is owned by c1, which has been paused since 33.000 s"
    );
}

/// A lock whose nodes are all alike has no servers that could say anything.
#[test]
fn clients_tell_whose_the_lock_is_where_there_are_no_servers() {
    let (lock, history) = (LockId(1), History::new());
    let owners = vec![history.owner(1)];
    let waits = history
        .see(ClientId(1), Event::Owners { lock, owners })
        .takes(1, 1, None)
        .healed()
        .acquires(2, 1)
        .at(9000);
    let said = waits.violation_of(bound());
    assert!(said.contains("; the peers' lock tables show that it is owned by c1"), "{said}");
}

#[test]
fn a_server_in_doubt_says_whom_it_waits_for() {
    use locklab_contract::contract::Doubt;
    use locklab_contract::id::ServerId;
    let history = History::new();
    let (lock, owner, decides) = (LockId(1), history.owner(1), ServerId(1));
    let history = history
        .see(ServerId(2), Event::Doubts(vec![Doubt { lock, owner, decides }]))
        .at(2000)
        .host(ServerId(1), HostEvent::Crashed)
        .healed()
        .takes(1, 2, None)
        .acquires(2, 1)
        .at(9000);
    assert_eq!(
        history.violation_of(bound()),
        "7.000 s: c2 has waited for L1 since 2.000 s (the progress check began at 2.000 s); no server has \
         reported an owner; c1's request is prepared on s2 and awaits the coordinator s1, which \
         crashed at 2.000 s"
    );
}

#[test]
fn servers_say_only_what_they_said() {
    use locklab_contract::id::{Incarnation, ServerId};
    let waits = |history: History| history.at(4000).healed().acquires(2, 1).at(9001);
    let reason = |history: History| history.violation_of(bound());
    let silent = reason(waits(History::new()));
    assert!(silent.ends_with("; no server has reported an owner"), "{silent}");
    let owned = || History::new().owners(1, [1]).at(1000);
    let down = || owned().host(ServerId(1), HostEvent::Crashed);
    let last = reason(waits(down()));
    let said = "all servers have been down since 1.000 s; they last reported that it is owned by c1, \
         which is running";
    assert!(last.ends_with(said), "{last}");
    let dead = reason(down().crashes(1).at(4000).healed().at(9001));
    assert!(dead.contains("reported that L1 is owned by c1, which crashed at 1.000 s"), "{dead}");
    let back = waits(down().host(ServerId(1), HostEvent::Started(Incarnation(2))));
    let says = reason(back);
    assert!(
        says.ends_with("; the servers report that it is owned by c1, which is running"),
        "{says}"
    );
    let free = reason(waits(owned().owners(1, [])));
    assert!(free.ends_with("; the servers report that no client owns it"), "{free}");
}

#[test]
fn a_wait_that_is_open_at_the_end_counts_if_it_is_long_enough() {
    let waits = |at| {
        let served = History::new().healed().takes(1, 2, None);
        served.acquires(2, 1).at(at).judge(bound())
    };
    assert_eq!(waits(5000), Verdict::Held);
    let Verdict::Broken { reason, .. } = waits(5001) else {
        panic!("held");
    };
    assert!(reason.ends_with("no server has reported an owner"), "{reason}");
}

#[test]
fn before_the_heal_nobody_is_judged_and_old_waits_count_from_it() {
    let history =
        History::new().acquires(1, 1).at(100_000).healed().at(105_000).granted(1, 1, None);
    assert_eq!(history.judge(bound()), Verdict::Held);
}

#[test]
fn a_dead_client_or_one_that_gave_up_does_not_wait() {
    let history = History::new()
        .healed()
        .takes(3, 3, None)
        .acquires(1, 1)
        .acquires(2, 1)
        .crashes(1)
        .at(1000)
        .refused(2, 1)
        .acquires(2, 2)
        .granted(2, 2, None)
        .at(9000);
    assert_eq!(history.judge(bound()), Verdict::Held);
}

#[test]
fn a_client_that_loses_or_gives_back_its_lock_wants_no_more() {
    let served = || History::new().healed().takes(2, 1, None).releases(2, 1).released(2, 1, Done);
    let waits = || served().takes(1, 1, None).acquires(1, 2);
    let lost = waits().at(1000).lost(1, 1).at(9000);
    assert_eq!(lost.judge(bound()), Verdict::Held);
    let given_back = waits().at(1000).releases(1, 1).released(1, 1, Done).at(9000);
    assert_eq!(given_back.judge(bound()), Verdict::Held);
    let late_grant_given_back =
        waits().granted(1, 3, None).releases(1, 3).released(1, 3, Done).at(9000);
    assert!(late_grant_given_back.judge(bound()).is_broken());
}

/// Any event after the bound reveals a break. A search that finds nothing due comes first: a
/// wait that begins after it is not forgotten.
#[test]
fn what_is_overdue_is_seen_before_the_run_ends() {
    let healed = || History::new().healed().at(5001).resumes(3).at(6000);
    let ends = |history: History, at| history.at(at).acquires(3, 3).breaks_on_the_way(bound());
    assert!(ends(healed().acquires(1, 1), 11_001), "a client waits");
    assert!(ends(healed().owners(1, [1]).crashes(1), 11_001), "an owner dies");
    let dead = healed().crashes(1).at(11_001).resumes(3).at(12_000).owners(1, [1]);
    assert!(ends(dead, 17_001), "a dead client becomes an owner");
    // Here the search that the heal causes comes after them.
    let just_healed = || History::new().healed().at(1000).owners(1, [1]);
    assert!(!ends(just_healed(), 6001), "an owner that lives may go on");
    assert!(!ends(just_healed().crashes(2), 6001));
    assert!(ends(just_healed().crashes(1), 6001));
    let before = History::new().owners(1, [1]).crashes(1).at(1000).healed();
    assert!(ends(before, 6001), "what began before the heal counts from it");
}

#[test]
fn nobody_served_says_whether_anybody_waited() {
    let idle = |history: History| match history.judge(bound()) {
        Verdict::NotExercised { reason } => reason,
        other => panic!("{other:?}"),
    };
    let healed = || History::new().healed();
    assert_eq!(idle(healed()), "no client waited for a lock after faults were healed");
    assert_eq!(
        idle(healed().acquires(1, 1)),
        "no client was granted a lock after faults were healed"
    );
    let waited = History::new().acquires(1, 1).healed();
    assert_eq!(idle(waited), "no client was granted a lock after faults were healed");
    assert_eq!(idle(History::new().takes(1, 1, None)), "the run ended before faults were healed");
}

#[test]
fn an_owner_from_an_earlier_life_must_leave() {
    let dies = |history: History| history.owners(1, [1]).at(1000).crashes(1).starts(1).healed();
    let history = dies(History::new()).at(6001).takes(2, 2, None);
    let reason = history.violation_of(bound());
    assert!(reason.contains("and has since restarted"), "{reason}");
    let history = dies(History::new()).at(6000).owners(1, []).at(9000).takes(2, 2, None);
    assert_eq!(history.judge(bound()), Verdict::Held);
}

#[test]
fn without_a_heal_or_anybody_who_waits_nothing_is_proved() {
    let unhealed = History::new().acquires(1, 1).at(90_000);
    assert!(is_idle(&unhealed.judge(bound())));
    let quiet = History::new().takes(1, 1, None).healed().at(90_000);
    assert!(is_idle(&quiet.judge(bound())));
    let short = History::new().healed().acquires(1, 1).at(10);
    assert!(is_idle(&short.judge(bound())));
}

/// Lets a client find a scheduled job due, be refused its lock, and skip it.
fn skips(history: History, client: u32) -> History {
    let refused = history.due(client, 1).acquires(client, 1).refused(client, 1);
    refused.see(ClientId(client), WorkEvent::Skips { lock: LockId(1) })
}

#[test]
fn skipping_every_job_for_longer_than_the_bound_is_starvation() {
    let once = || skips(History::new().healed().at(1000), 1);
    assert!(is_idle(&skips(once().at(5000), 2).judge(bound())));
    let reason = skips(once().at(5001), 2).violation_of(bound());
    assert!(reason.starts_with("5.001 s: every job that needs L1 has been skipped"), "{reason}");
    let ran =
        || skips(once().at(2000).takes(1, 1, None).releases(1, 1).released(1, 1, Done).at(3000), 2);
    assert_eq!(skips(ran().at(8000), 2).judge(bound()), Verdict::Held);
    assert!(skips(ran().at(8001), 2).judge(bound()).is_broken());
}

#[test]
fn skipping_a_job_that_another_client_runs_is_not_starvation() {
    let running = History::new().healed().takes(1, 1, None);
    assert_eq!(skips(skips(running.at(1000), 2).at(9000), 2).judge(bound()), Verdict::Held);
    let in_flight = History::new().healed().at(9000).acquires(1, 1);
    assert_eq!(skips(in_flight, 2).granted(1, 1, None).judge(bound()), Verdict::Held);
}

#[test]
fn aborted_jobs_are_no_progress() {
    let once = || History::new().healed().takes(1, 1, None).at(1000).lost(1, 1);
    assert!(is_idle(&once().judge(bound())));
    let twice = || once().takes(2, 1, None).at(2000).lost(2, 1);
    assert!(twice().violation_of(bound()).contains("all 2 were aborted"));
    let finished = twice().takes(1, 1, None).at(3000).releases(1, 1).released(1, 1, Done);
    assert_eq!(finished.judge(bound()), Verdict::Held);
}

#[test]
fn a_standby_may_wait_for_as_long_as_there_is_a_leader() {
    let standby = || History::election().takes(1, 1, None).acquires(2, 1).healed().at(60_000);
    assert_eq!(standby().judge(bound()), Verdict::Held);
    let vacant = || standby().acquires(3, 1).crashes(1);
    assert_eq!(vacant().at(65_000).granted(2, 1, None).at(99_000).judge(bound()), Verdict::Held);
    let reason = vacant().at(65_001).granted(2, 1, None).violation_of(bound());
    assert!(reason.starts_with("65.000 s: there has been no leader since 60.000 s"), "{reason}");
}

#[test]
fn deadlocked_candidates_are_not_leaders() {
    let holds = History::election().takes(1, 1, None).takes(2, 2, None);
    assert!(holds.acquires(1, 2).acquires(2, 1).healed().at(5001).judge(bound()).is_broken());
}

#[test]
fn a_leader_is_deposed_only_by_a_fault() {
    let leader = || History::election().owners(1, [1]).takes(1, 1, None).at(1000);
    let reason = leader().lost(1, 1).violation_of(bound());
    assert_eq!(reason, "1.000 s: c1 lost the leadership of L1 although no fault was active");
    assert!(leader().owners(1, []).judge(bound()).is_broken());
    let fault = || leader().host(ClientId(1), HostEvent::FaultStarted);
    assert!(!fault().at(9000).lost(1, 1).judge(bound()).is_broken());
    let ended = || fault().host(ClientId(1), HostEvent::FaultEnded);
    assert!(!ended().at(6000).lost(1, 1).judge(bound()).is_broken());
    assert!(ended().at(6001).lost(1, 1).judge(bound()).is_broken());
    assert!(!ended().owners(1, []).at(9000).lost(1, 1).judge(bound()).is_broken(), "told late");
}

#[test]
fn with_a_permanent_partition_some_client_must_be_served() {
    let served =
        |history: History, at| history.at(at).takes(2, 1, None).releases(2, 1).released(2, 1, Done);
    let history = || served(served(History::partitioned().acquires(1, 1).healed(), 4000), 8000);
    assert_eq!(history().at(13_000).judge(bound()), Verdict::Held);
    assert!(history().at(13_001).judge(bound()).is_broken());
}

#[test]
fn a_release_that_never_returns_violates_it() {
    let releasing = || History::new().healed().takes(1, 1, None).at(1_000).releases(1, 1);
    let returned = releasing().released(1, 1, Done);
    assert_eq!(returned.at(9_000).takes(2, 1, None).judge(bound()), Verdict::Held);
    assert_eq!(
        releasing().at(9_000).takes(2, 1, None).violation_of(bound()),
        "6.000 s: c1's release of L1 at 1.000 s has not returned (the progress check began at 0.000 s)"
    );
}
