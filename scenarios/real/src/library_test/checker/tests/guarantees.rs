//! The basic rule of each guarantee.

use super::*;
use crate::library_test::case::Server;
use crate::library_test::checker::Freed;
use crate::library_test::history::Role;
use locklab_driver::line_protocol::v2::Mode;

#[test]
fn two_holders_are_a_bug_within_the_usable_part_of_a_fixed_lease() {
    let second_at = |at| vec![holder(0, 0, 0, 2000), holder(1, at, at, at + 10)];
    assert_eq!(bug_of(second_at(700), &[], &fixed_lease()), Some(Rule::MutualExclusion));
    assert_eq!(bug_of(second_at(800), &[], &fixed_lease()), None);
    assert_eq!(bug_of(second_at(1800), &[], &renewed_lease()), Some(Rule::MutualExclusion));
}

#[test]
fn readers_permits_and_other_names_may_overlap() {
    let overlap = |change: fn(&mut Record)| {
        let mut records = vec![holder(0, 0, 0, 500), holder(1, 100, 100, 200)];
        records.iter_mut().for_each(change);
        records
    };
    assert_eq!(bug_of(overlap(|it| it.mode = Mode::Read), &[], &fixed_lease()), None);
    assert_eq!(bug_of(overlap(|it| it.lock = it.client.to_string()), &[], &fixed_lease()), None);
    let mut semaphore = fixed_lease();
    semaphore.features.permits = 2;
    assert_eq!(bug_of(overlap(|_| ()), &[], &semaphore), None);
    let three = [overlap(|_| ()), vec![holder(2, 150, 150, 160)]].concat();
    assert_eq!(bug_of(three, &[], &semaphore), Some(Rule::MutualExclusion));
}

#[test]
fn a_grant_must_have_half_of_its_lease_left() {
    let valid_for = |millis| {
        let mut record = holder(0, 0, 0, 10);
        record.calls[0].outcome =
            Outcome::Granted { token: None, valid: Some(Duration::from_millis(millis)) };
        bug(record, &[], &fixed_lease())
    };
    assert_eq!((valid_for(400), valid_for(600)), (Some(Rule::UsableGrant), None));
}

#[test]
fn tokens_must_increase() {
    let with_tokens = |tokens: [u64; 2]| {
        let mut records = vec![holder(0, 0, 0, 10), holder(1, 50, 50, 60)];
        for (record, token) in records.iter_mut().zip(tokens) {
            record.calls[0].outcome = Outcome::Granted { token: Some(token), valid: None };
        }
        bug_of(records, &[], &fixed_lease())
    };
    assert_eq!((with_tokens([7, 7]), with_tokens([7, 8])), (Some(Rule::TokenOrder), None));
}

#[test]
fn renewal_must_survive_a_short_interruption_only() {
    let overlap = || vec![holder(0, 0, 0, 2600), holder(1, 1500, 1500, 1510)];
    let after = |ticks| bug_of(overlap(), &[pause(300, ticks)], &renewed_lease());
    assert_eq!((after(150), after(160)), (Some(Rule::RenewalSurvivesErrors), None));
}

#[test]
fn renewal_must_survive_each_of_several_interruptions_that_are_far_apart() {
    let overlap = || vec![holder(0, 0, 0, 6000), holder(1, 4500, 4500, 4510)];
    let second_at = |at| bug_of(overlap(), &[pause(300, 100), pause(at, 100)], &renewed_lease());
    assert_eq!((second_at(2400), second_at(2300)), (Some(Rule::RenewalSurvivesErrors), None));
}

#[test]
fn a_former_holder_must_learn_of_its_loss_and_reentry_must_not_hide_it() {
    let told = |calls: &[(u64, CallKind, Outcome)]| {
        let calls = [&[(0, CallKind::Acquire, GRANTED)], calls, &[(2100, CallKind::Release, DONE)]]
            .concat();
        rule(&history(vec![record(&calls), holder(1, 950, 1000, 1050)], &[]), &fixed_lease())
    };
    let check = |at, outcome| (at, CallKind::Check, outcome);
    assert_eq!(told(&[check(2000, Outcome::Held)]), Some((Rule::LossReported, None)));
    assert_eq!(told(&[check(990, Outcome::Held)]), None);
    assert_eq!(told(&[check(2000, Outcome::Lost)]), None);
    let reentry = told(&[(1990, CallKind::NestedAcquire, GRANTED), check(2000, Outcome::Held)]);
    assert_eq!(reentry, Some((Rule::LossReported, Some(Rule::ReentryReportsLoss))));
}

#[test]
fn a_promised_notification_must_arrive() {
    let mut profile = renewed_lease();
    profile.features.notifies = true;
    let notified = |notified| {
        let records = vec![Record { notified, ..holder(0, 0, 0, 6000) }, holder(1, 50, 1200, 1300)];
        bug_of(records, &[pause(100, 2600)], &profile)
    };
    assert_eq!((notified(None), notified(Some(time(2710)))), (Some(Rule::LossReported), None));
}

#[test]
fn who_stalls_tells_a_leak_from_a_deadlock_and_a_lost_wakeup() {
    let stalled = |waiters: &[Record]| {
        bug_of([&[holder(0, 0, 0, 100)], waiters].concat(), &[], &fixed_lease())
    };
    assert_eq!(stalled(&[waiter(1, 50, 700)]), None);
    assert_eq!(stalled(&[waiter(1, 50, 3000)]), Some(Rule::NoLostWakeup));
    assert_eq!(stalled(&[waiter(1, 50, 3000), waiter(2, 60, 3000)]), Some(Rule::NoDeadlock));
    let auditor = Record { role: Role::Audit, ..waiter(3, 3010, 9000) };
    assert_eq!(stalled(&[waiter(1, 50, 3000), auditor]), Some(Rule::NoLeak));
}

#[test]
fn waiters_that_also_stall_without_each_other_are_no_deadlock() {
    let records = vec![holder(0, 0, 0, 100), waiter(1, 50, 3000), waiter(2, 60, 3000)];
    let mut history = history(records, &[]);
    history.acquitted.extend(check(&history, &fixed_lease()).bug().unwrap().suspect);
    assert_eq!(rule(&history, &fixed_lease()), Some((Rule::NoLostWakeup, None)));
}

#[test]
fn a_lost_wakeup_names_the_event_that_freed_the_lock() {
    let missed = |first: Record, faults: &[Disturbance]| {
        let verdict = check(&history(vec![first, waiter(1, 50, 12_000)], faults), &fixed_lease());
        let freeing = verdict.bug().and_then(Violation::missed).unwrap();
        (freeing.how, freeing.at)
    };
    let releases = || holder(0, 0, 0, 100);
    let crashes = Record { crashed: Some(time(200)), ..record(&[(0, CallKind::Acquire, GRANTED)]) };
    let late = Disturbance { victim: Victim::Client(1), ..fault(55, Action::Delay(60)) };
    let restart = fault(70, Action::RestartServer(Server::Leader, 10));
    assert_eq!(missed(releases(), &[]), (Freed::PlainRelease, time(101)));
    assert_eq!(missed(releases(), &[late]), (Freed::Release, time(101)));
    assert_eq!(missed(crashes, &[fault(200, Action::Crash)]), (Freed::Expiry, time(1001)));
    assert_eq!(missed(holder(0, 0, 0, 1400), &[]), (Freed::Expiry, time(1001)));
    assert_eq!(missed(releases(), &[restart]), (Freed::Otherwise, time(70)));
}

#[test]
fn an_auditor_that_misses_an_expiry_shows_a_leak_only_if_the_lock_stays_taken() {
    let crashes = Record { crashed: Some(time(200)), ..record(&[(0, CallKind::Acquire, GRANTED)]) };
    let auditor = Record { role: Role::Audit, ..waiter(3, 210, 8200) };
    let history = history(vec![crashes, auditor], &[fault(200, Action::Crash)]);
    let found = |stays_taken| rule(&History { stays_taken, ..history.clone() }, &fixed_lease());
    assert_eq!(found(false), Some((Rule::NoLostWakeup, None)));
    assert_eq!(found(true), Some((Rule::NoLeak, None)));

    let poll = |at| {
        let text = "SET L1 me NX".to_owned();
        let message = Message { client: 3, server: 0, is_request: true, sent: time(at), text };
        (time(at), Entry::Message(message))
    };
    let polling = History { log: (210..8200).step_by(500).map(poll).collect(), ..history };
    assert_eq!(rule(&polling, &fixed_lease()), Some((Rule::NoLeak, None)));
}

#[test]
fn a_waiter_that_sleeps_for_a_lease_has_its_own_rule_and_hides_no_other_bug() {
    let rule_of = |later: &[Record]| {
        rule(&history([&[holder(0, 0, 0, 100)], later].concat(), &[]), &fixed_lease())
    };
    let (sleeper, slow) =
        (holder(1, 50, 1050, 1100), Some((Rule::NoLostWakeup, Some(Rule::WakesPromptly))));
    assert_eq!(rule_of(std::slice::from_ref(&sleeper)), slow);
    assert_eq!(rule_of(&[sleeper.clone(), holder(2, 60, 2060, 2100)]), slow);
    assert_eq!(rule_of(&[holder(1, 50, 2050, 2100)]), Some((Rule::NoLostWakeup, None)));
    let intruder = holder(2, 1060, 1060, 1070);
    assert_eq!(rule_of(&[sleeper, intruder]), Some((Rule::MutualExclusion, None)));
}

#[test]
fn an_expired_holder_may_block_only_the_threads_of_its_own_process() {
    let behind_holder = |client| {
        bug_of(vec![holder(0, 0, 0, 9000), waiter(client, 6000, 8000)], &[], &fixed_lease())
    };
    assert_eq!([0, 1].map(behind_holder), [None, Some(Rule::NoLeak)]);
}

#[test]
fn only_a_fair_lock_must_serve_waiters_in_order() {
    let records = || vec![holder(0, 0, 0, 200), holder(1, 50, 400, 410), holder(2, 100, 210, 390)];
    let mut fair = fixed_lease();
    fair.features.fair = true;
    assert_eq!(bug_of(records(), &[], &fair), Some(Rule::Fairness));
    assert_eq!(
        bug_of(records(), &[fault(0, Action::JumpClock(-200))], &fair),
        Some(Rule::Fairness)
    );
    assert_eq!(bug_of(records(), &[pause(0, 100)], &fair), None);
    assert_eq!(bug_of(records(), &[], &fixed_lease()), None);
}
