//! What a fault does and does not excuse.

use super::*;
use crate::library_test::case::Server;
use crate::library_test::checker::Assumption;
use crate::library_test::history::Role;

#[test]
fn a_loss_after_a_release_is_a_bug_only_if_the_race_caused_it() {
    let notified = |release_raced| Record {
        release_raced,
        notified_after_release: Some(time(805)),
        ..record(&[(0, CallKind::Acquire, GRANTED), (800, CallKind::Release, DONE)])
    };
    let profile = renewed_lease();
    assert_eq!(bug(notified(true), &[], &profile), Some(Rule::HolderKeepsLock));
    assert_eq!(bug(notified(false), &[], &profile), None);
    assert_eq!(bug(notified(true), &[pause(100, 100)], &profile), None);
    assert_eq!(bug(notified(true), &[], &Profile { notifies_on_release: true, ..profile }), None);
}

#[test]
fn a_loss_on_a_slow_network_is_a_bug_only_after_renewal_has_worked() {
    let lost_at = |at| {
        let check = |at, outcome| (at, CallKind::Check, outcome);
        let grant = (0, CallKind::Acquire, GRANTED);
        record(&[grant, check(at - 1000, Outcome::Held), check(at, Outcome::Lost)])
    };
    let slow = Disturbance { action: Action::Slow(9000), ..pause(50, 9000) };
    assert_eq!(bug(lost_at(8000), &[slow], &renewed_lease()), Some(Rule::HolderKeepsLock));
    assert_eq!(bug(lost_at(2000), &[slow], &renewed_lease()), None);
    assert_eq!(bug(lost_at(8000), &[slow, pause(7000, 100)], &renewed_lease()), None);
}

#[test]
fn a_lock_that_is_acquired_again_after_a_loss_must_be_renewed() {
    use Outcome::{Held, Lost};
    let reacquired = |first, last| {
        record(&[
            (0, CallKind::Acquire, GRANTED),
            (3200, CallKind::Check, Lost),
            (4300, CallKind::NestedAcquire, GRANTED),
            (4301, CallKind::NestedCheck, first),
            (6900, CallKind::NestedCheck, last),
        ])
    };
    let (profile, loss) = (renewed_lease(), pause(100, 2600));
    assert_eq!(bug(reacquired(Held, Lost), &[loss], &profile), Some(Rule::HolderKeepsLock));
    let paused = history(vec![reacquired(Held, Lost)], &[loss]);
    let verdict = super::super::check(&paused, &profile);
    assert!(!verdict.bug().unwrap().summary.contains("no fault"));
    assert_eq!(bug(reacquired(Held, Held), &[loss], &profile), None);
    assert_eq!(bug(reacquired(Lost, Lost), &[loss], &profile), None);
    assert_eq!(bug(reacquired(Held, Lost), &[loss, pause(4400, 2000)], &profile), None);
}

#[test]
fn a_refusal_is_a_leak_only_once_the_last_release_has_had_time_to_arrive() {
    let refused_at = |at| {
        let holder = record(&[(0, CallKind::Acquire, GRANTED), (100, CallKind::Release, DONE)]);
        let next = record(&[(at, CallKind::Acquire, Outcome::Refused { definite: true })]);
        bug_of(vec![holder, next], &[], &Profile { lacks_waiting: true, ..renewed_lease() })
    };
    assert_eq!(refused_at(102), None);
    assert_eq!(refused_at(200), Some(Rule::NoLeak));
}

#[test]
fn a_crashed_release_is_blamed_only_if_it_can_still_arrive() {
    let bug_with = |disturbances: &[Disturbance]| {
        let mut former = record(&[(0, CallKind::Acquire, GRANTED), (100, CallKind::Release, DONE)]);
        (former.calls[1].answered, former.crashed) = (None, Some(time(100)));
        let crash = Disturbance { action: Action::Crash, ..pause(100, 0) };
        let lost = [(1200, CallKind::Acquire, GRANTED), (1900, CallKind::Check, Outcome::Lost)];
        let records = vec![former, Record { client: 1, ..record(&lost) }];
        bug_of(records, &[&[crash, pause(50, 10)], disturbances].concat(), &renewed_lease())
    };
    assert_eq!(bug_with(&[]), Some(Rule::HolderKeepsLock));
    let delay = Disturbance { action: Action::Delay(1500), ..pause(100, 1500) };
    assert_eq!(bug_with(&[delay]), Some(Rule::OwnerIsolation));
}

#[test]
fn a_release_without_a_result_may_leave_a_fixed_lease_only_after_a_reset() {
    let profile = fixed_lease();
    let bug_with = |outcome, disturbances: &[Disturbance]| {
        let release = (100, CallKind::Release, Outcome::Released(outcome));
        let holder = record(&[(0, CallKind::Acquire, GRANTED), release]);
        let next = record(&[(200, CallKind::Acquire, Outcome::Refused { definite: true })]);
        bug_of(vec![holder, Record { client: 1, ..next }], disturbances, &profile)
    };
    let reset = Disturbance { action: Action::Reset, ..pause(50, 0) };
    assert_eq!(bug_with(ReleaseOutcome::Unknown, &[reset]), None);
    assert_eq!(bug_with(ReleaseOutcome::Unknown, &[]), Some(Rule::NoLeak));
    assert_eq!(bug_with(ReleaseOutcome::Done, &[reset]), Some(Rule::NoLeak));
}

#[test]
fn a_server_fault_excuses_two_holders_only_if_it_can_lose_the_lock() {
    let overlap = || vec![holder(0, 0, 0, 700), holder(1, 300, 500, 600)];
    let single = |action| bug_of(overlap(), &[fault(200, action)], &fixed_lease());
    assert_eq!(single(Action::PauseServer(Server::Leader, 280)), Some(Rule::MutualExclusion));
    assert_eq!(single(Action::RestartServer(Server::Leader, 100)), None);

    let cluster = Profile { servers: 2, ..fixed_lease() };
    let leader = fault(20, Action::PauseServer(Server::Leader, 450));
    assert_eq!(bug_of(overlap(), &[leader], &cluster), None);
    let replica = Disturbance { victim: Victim::Server { index: 1, was_leader: false }, ..leader };
    assert_eq!(bug_of(overlap(), &[replica], &cluster), Some(Rule::MutualExclusion));
}

#[test]
fn a_deployment_that_promises_to_keep_locks_is_blamed_for_losing_one() {
    let overlap = vec![holder(0, 0, 0, 700), holder(1, 300, 500, 600)];
    let mut history = history(overlap, &[fault(20, Action::PowerOffServer(Server::Leader, 900))]);
    history.elections = vec![time(300)];
    let mut cluster = Profile { servers: 3, ..fixed_lease() };
    let excuse = check(&history, &cluster).violations[0].excuse;
    assert_eq!(excuse, Some(super::super::Assumption::LeaderStaysUp));
    (cluster.keeps_locks.restart, cluster.keeps_locks.failover) = (true, true);
    assert_eq!(cause(&history, &cluster), Some(Rule::ServersKeepLocks));
}

#[test]
fn servers_without_disks_must_keep_a_lock_while_most_of_them_stay_up() {
    let crash = |index, at| Disturbance {
        victim: Victim::Server { index, was_leader: index == 0 },
        ..fault(at, Action::RestartServer(Server::At(index), 50))
    };
    let mut cluster = Profile { servers: 3, ..fixed_lease() };
    cluster.keeps_locks.failover = true;
    let overlap = || vec![holder(0, 0, 0, 700), holder(1, 300, 500, 600)];
    let bug = |faults: &[Disturbance]| bug_of(overlap(), faults, &cluster);
    assert_eq!(bug(&[crash(0, 20), crash(0, 200)]), Some(Rule::MutualExclusion));
    assert_eq!(bug(&[crash(0, 20), crash(1, 200)]), None);
}

#[test]
fn a_quorum_is_excused_only_if_fewer_than_a_majority_of_its_votes_remain() {
    let is_bug = |votes: &str, action: Action, victims: &[usize]| {
        let overlap = vec![holder(0, 0, 5, 700), holder(1, 300, 500, 600)];
        let of = |&index| Disturbance {
            victim: Victim::Server { index, was_leader: false },
            ..fault(200, action)
        };
        let mut history = history(overlap, &Vec::from_iter(victims.iter().map(of)));
        for (server, vote) in votes.split(' ').enumerate() {
            for (text, is_request) in [("SET L1", true), (vote, false)] {
                let (at, Entry::Message(it)) = request(1, text) else { unreachable!() };
                history.log.push((at, Entry::Message(Message { server, is_request, ..it })));
            }
        }
        check(&history, &Profile { servers: 5, has_quorum: true, ..fixed_lease() }).bug().is_some()
    };
    let restart = Action::RestartServer(Server::Leader, 50);
    assert!(is_bug("OK OK OK OK OK", restart, &[0, 3]));
    assert!(is_bug("OK OK OK OK nil", restart, &[0]));
    assert!(!is_bug("OK OK OK OK OK", restart, &[0, 1, 3]));
    assert!(!is_bug("OK OK OK nil nil", restart, &[0]));
    assert!(!is_bug("OK OK OK", restart, &[0]));
    assert!(is_bug("OK OK OK", Action::PauseServer(Server::Leader, 900), &[0, 1, 2]));
}

#[test]
fn a_broken_idle_connection_explains_one_reported_loss() {
    let loses = |at| {
        record(&[(at, CallKind::Acquire, GRANTED), (at + 400, CallKind::Check, Outcome::Lost)])
    };
    let after_reset = |records| bug_of(records, &[fault(50, Action::Reset)], &renewed_lease());
    assert_eq!(after_reset(vec![loses(2000)]), None);
    assert_eq!(after_reset(vec![loses(2000), loses(4000)]), Some(Rule::HolderKeepsLock));
}

#[test]
fn a_lock_must_become_available_after_a_cold_start() {
    let waits_until = |to| {
        rule(
            &History { opened: time(5000), ..history(vec![waiter(0, 0, to)], &[]) },
            &fixed_lease(),
        )
    };
    assert_eq!([5000, 8000].map(|to| waits_until(to).is_some()), [false, true]);
}

#[test]
fn a_failed_release_excuses_nothing_once_its_client_has_crashed() {
    let leaks = |faults: &[Disturbance]| {
        let mut failed = holder(0, 0, 0, 100);
        failed.calls[1].outcome = Outcome::Released(ReleaseOutcome::Unknown);
        let records = vec![failed, waiter(1, 200, 8200), waiter(1, 15_000, 23_000)];
        bug_of(records, faults, &renewed_lease())
    };
    let faults = [fault(100, Action::Reset), fault(9000, Action::Crash)];
    assert_eq!([leaks(&faults[..1]), leaks(&faults)], [None, Some(Rule::NoLeak)]);
}

#[test]
fn a_rejection_explains_a_failed_release_but_leaves_the_connection_open() {
    let profile = Profile { ends_with_connection: true, ..renewed_lease() };
    let overlap = vec![holder(0, 0, 0, 700), holder(1, 50, 210, 300)];
    assert!(bug_of(overlap, &[fault(200, Action::Reject)], &profile).is_some());
    let leak_after = |outcome| {
        let mut failed = holder(0, 0, 0, 100);
        failed.calls[1].outcome = Outcome::Released(outcome);
        let auditor = Record { role: Role::Audit, ..waiter(1, 200, 8200) };
        bug_of(vec![failed, auditor], &[fault(100, Action::Reject)], &profile)
    };
    assert_eq!(leak_after(ReleaseOutcome::Unknown), None);
    assert_eq!(leak_after(ReleaseOutcome::Done), Some(Rule::NoLeak));
}

#[test]
fn a_reset_excuses_a_renewed_lease_only_if_it_also_ends_with_its_connection() {
    let bug = |ends_with_connection| {
        let overlap = vec![holder(0, 0, 0, 700), holder(1, 50, 210, 300)];
        let profile = Profile { ends_with_connection, ..renewed_lease() };
        bug_of(overlap, &[fault(200, Action::Reset)], &profile)
    };
    assert!(bug(false).is_some());
    assert_eq!(bug(true), None);
}

#[test]
fn one_attempt_of_a_reader_may_fail_while_another_reader_leaves() {
    let bug = |released| {
        let readers = [holder(0, 0, 0, released), waiter(1, 200, 300)];
        let mode = locklab_driver::line_protocol::v2::Mode::Read;
        bug_of(readers.map(|it| Record { mode, ..it }).into(), &[], &renewed_lease())
    };
    assert_eq!([250, 700].map(bug), [None, Some(Rule::NoLeak)]);
}

#[test]
fn a_restart_is_not_blamed_for_a_lock_that_had_expired() {
    use super::super::Assumption::{ServersKeepData, WorkEndsWithinLease};
    let excuse = |at| {
        let overlap = vec![holder(0, 0, 0, 3000), holder(1, 2000, 2000, 2100)];
        let restart = fault(at, Action::RestartServer(Server::Leader, 100));
        check(&history(overlap, &[restart]), &fixed_lease()).violations[0].excuse
    };
    assert_eq!([200, 1500].map(excuse), [ServersKeepData, WorkEndsWithinLease].map(Some));
}

#[test]
fn a_failover_excuses_a_renewed_lease_only_if_the_renewals_went_unanswered() {
    let cause_with = |later_reply| {
        let mut victim = holder(0, 0, 0, 3000);
        victim.calls.insert(1, record(&[(1, CallKind::Check, Outcome::Held)]).calls.remove(0));
        let stall = fault(500, Action::StallDisk(Server::Leader, 1500));
        let mut history = history(vec![victim, holder(1, 50, 2100, 2200)], &[stall]);
        history.elections = vec![time(700)];
        for at in (300..2100).step_by(300) {
            let text = if at < 500 { "renewed" } else { later_reply };
            let (at, Entry::Message(message)) = request(at, text) else { unreachable!() };
            history.log.push((at, Entry::Message(Message { is_request: false, ..message })));
        }
        let mut cluster = Profile { servers: 3, ..renewed_lease() };
        (cluster.keeps_locks.restart, cluster.keeps_locks.failover) = (true, true);
        cause(&history, &cluster)
    };
    assert_eq!(cause_with("renewed"), Some(Rule::ServersKeepLocks));
    assert_eq!(cause_with("no leader"), None);
}

#[test]
fn a_wrong_clock_does_not_excuse_two_holders() {
    let overlap = vec![holder(1, 0, 0, 700), holder(0, 300, 300, 600)];
    let jump = fault(300, Action::JumpClock(5000));
    assert_eq!(bug_of(overlap, &[jump], &fixed_lease()), Some(Rule::MutualExclusion));
}

#[test]
fn a_stalled_client_may_block_others_only_until_its_lease_has_expired() {
    let granted_at = |at, profile| {
        let records = vec![holder(0, 0, 0, 8200), holder(1, 50, at, at + 10)];
        cause(&history(records, &[pause(100, 8000)]), &profile)
    };
    assert_eq!(granted_at(8300, renewed_lease()), Some(Rule::StallBounded));
    assert_eq!(granted_at(1200, renewed_lease()), None);
    assert_eq!(granted_at(8300, Profile { servers: 1, ..Profile::default() }), None);
}

#[test]
fn a_failed_release_excuses_a_live_session_but_not_a_renewal() {
    let leak = |text, requests, profile: Profile| {
        let mut failed = holder(0, 0, 0, 100);
        failed.calls[1].outcome = Outcome::Released(ReleaseOutcome::Unknown);
        failed.calls[1].error = Some("connection reset".to_owned());
        let mut history = history(vec![failed, waiter(1, 200, 8200)], &[fault(100, Action::Reset)]);
        history.log = (1..=requests).map(|it| request(it * 8000 / requests, text)).collect();
        cause(&history, &profile)
    };
    let pings =
        || Profile { idle_rate: 3.0, idle_lease: Duration::from_secs(1), ..renewed_lease() };
    assert_eq!(leak("ping", 24, pings()), None);
    assert_eq!(leak("ping", 48, pings()), Some(Rule::RenewalStops));
    assert_eq!(leak("touch L1", 24, pings()), Some(Rule::RenewalStops));
    // The error may be that of the adapter's own query.
    assert_eq!(leak("touch L1", 24, Profile { release_requests: 2, ..pings() }), None);
}

#[test]
fn a_silent_death_may_keep_a_connection_but_not_a_lease() {
    let blocked = |action, profile: &Profile| {
        let dead =
            Record { crashed: Some(time(100)), ..record(&[(0, CallKind::Acquire, GRANTED)]) };
        bug_of(vec![dead, waiter(1, 200, 12_000)], &[fault(100, action)], profile).is_some()
    };
    assert!(!blocked(Action::PowerOff, &connection_lock()));
    assert!(blocked(Action::Crash, &connection_lock()));
    assert!(blocked(Action::PowerOff, &renewed_lease()));
}

/// A holder whose release at 100 fails, because of the first fault.
fn failed_release() -> Record {
    let mut failed = holder(0, 0, 0, 100);
    failed.calls[1].outcome = Outcome::Released(ReleaseOutcome::Unknown);
    failed
}

fn connection_lock() -> Profile {
    let mut profile = fixed_lease();
    profile.description.leases = false;
    profile
}

#[test]
fn a_half_open_connection_may_keep_a_connection_lock_after_its_client_has_stopped() {
    let leaks = |abandoned: &[(usize, Time)], profile: &Profile| {
        let records = vec![failed_release(), waiter(1, 15_000, 23_000)];
        let mut history =
            history(records, &[fault(50, Action::Cut(200)), fault(9000, Action::Crash)]);
        history.abandoned.extend(abandoned.iter().copied());
        rule(&history, profile).is_some()
    };
    assert!(!leaks(&[(0, time(100))], &connection_lock()));
    assert!(leaks(&[], &connection_lock()));
    assert!(leaks(&[(1, time(100))], &connection_lock()));
    assert!(leaks(&[(0, time(30_000))], &connection_lock()));
    assert!(leaks(&[(0, time(100))], &renewed_lease()));
}

#[test]
fn the_limit_of_half_open_connections_keeps_its_released_name() {
    let limit = Assumption::ConnectionsClose.limit(Rule::NoLeak, String::new());
    assert_eq!(limit.name(), "no-leak-assumes-a-client-that-dies-closes");
}

#[test]
fn a_reentry_does_not_show_that_a_failed_release_freed_the_lock() {
    let leaks = |next_holder, reentrant, faults: &[Disturbance]| {
        let mut profile = connection_lock();
        profile.description.reentrant = reentrant;
        let records =
            vec![failed_release(), holder(next_holder, 200, 200, 300), waiter(2, 15_000, 23_000)];
        bug_of(records, faults, &profile).is_some()
    };
    let faults = [fault(100, Action::Reject), fault(9000, Action::Crash)];
    assert!(!leaks(0, true, &faults[..1]));
    assert!(leaks(0, false, &faults[..1]));
    assert!(leaks(1, true, &faults[..1]));
    assert!(leaks(0, true, &faults));
}

#[test]
fn a_leak_names_the_last_failed_session_and_not_a_refused_auditor() {
    let auditor = |from, to| Record { role: Role::Audit, name: "c4".into(), ..waiter(3, from, to) };
    let quitter = Record { name: "c3".into(), ..waiter(2, 10, 50) };
    let records = vec![failed_release(), quitter, auditor(200, 8200), auditor(15_000, 23_000)];
    let history = history(records, &[fault(100, Action::Reset), fault(9000, Action::Crash)]);
    let verdict = check(&history, &renewed_lease());
    let summary = &verdict.bug().expect("the lock has leaked").summary;
    assert!(summary.contains("c3 had an unsuccessful acquire"), "{summary}");
}

#[test]
fn a_slow_clock_excuses_a_lost_lease_but_a_wrong_wall_clock_does_not() {
    let overlap = |fault| {
        let records = vec![holder(0, 0, 0, 5000), holder(1, 100, 2000, 2100)];
        bug_of(records, &[fault], &renewed_lease())
    };
    assert_eq!(overlap(fault(100, Action::ClockRate(50, 4000))), None);
    assert!(
        overlap(Disturbance { to: time(100), ..fault(100, Action::FreezeClock(4000)) }).is_some()
    );
}

#[test]
fn a_leak_is_still_seen_with_more_patience() {
    let leaks = |patience: u32| {
        let dead =
            Record { crashed: Some(time(100)), ..record(&[(0, CallKind::Acquire, GRANTED)]) };
        let auditor = waiter(1, 200, 8000 * u64::from(patience));
        let history = history(vec![dead, auditor], &[fault(100, Action::Crash)]);
        rule(&History { patience, ..history }, &fixed_lease()).is_some()
    };
    assert_eq!([1, 3, 5].map(leaks), [true; 3]);
}

#[test]
fn a_silent_death_excuses_no_lock_that_the_client_was_not_using() {
    let mut connection = fixed_lease();
    connection.description.leases = false;
    let granted = record(&[(0, CallKind::Acquire, GRANTED)]);
    let dead = Record { lock: "L2".to_owned(), crashed: Some(time(100)), ..granted };
    let records = vec![dead, waiter(1, 200, 12_000)];
    assert!(bug_of(records, &[fault(100, Action::PowerOff)], &connection).is_some());
}

#[test]
fn a_jump_of_a_servers_clock_excuses_two_holders_only_if_the_servers_do_not_keep_time() {
    let overlap = vec![holder(0, 0, 0, 700), holder(1, 300, 500, 600)];
    let history = history(overlap, &[fault(20, Action::JumpServerClock(Server::Leader, 5000))]);
    let cluster = Profile { servers: 3, ..renewed_lease() };
    assert_eq!(cause(&history, &cluster), None);
    let cluster = Profile { keeps_time: true, ..cluster };
    assert_eq!(cause(&history, &cluster), Some(Rule::ServersKeepLocks));
}

#[test]
fn an_outage_of_own_servers_does_not_excuse_a_second_grant_within_a_fresh_lease() {
    let mut profile = renewed_lease();
    (profile.keeps_locks.restart, profile.keeps_locks.failover) = (true, true);
    let outage = fault(10, Action::PowerOffServer(Server::Leader, 200));
    let bug = |granted, faults: &[Disturbance]| {
        let records = vec![holder(0, 0, 0, 2000), holder(1, 20, granted, 3000)];
        rule(&History { has_own_servers: true, ..history(records, faults) }, &profile)
    };
    assert_eq!(bug(300, &[outage]), Some((Rule::MutualExclusion, Some(Rule::ServersKeepLocks))));
    assert_eq!(bug(1100, &[outage]), None);
    assert_eq!(bug(300, &[outage, pause(20, 200)]), None);
}
