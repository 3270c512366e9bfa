//! Histories that differ only in whether they show a bug. Times are in milliseconds.

use super::check;
use crate::library_test::case::Action;
use crate::library_test::history::{Call, CallKind, Disturbance, History, Outcome, Record};
use crate::library_test::profile::Profile;
use crate::line_protocol::ReleaseOutcome;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::Property;
use std::time::Duration;

const GRANTED: Outcome = Outcome::Granted { token: None, valid: None };
const DONE: Outcome = Outcome::Released(ReleaseOutcome::Done);

fn time(millis: u64) -> Time {
    Time::ZERO + Duration::from_millis(millis)
}

fn record(calls: &[(u64, CallKind, Outcome)]) -> Record {
    let call = |&(at, kind, outcome): &(u64, CallKind, Outcome)| Call {
        kind,
        asked: time(at),
        answered: Some(time(at + 1)),
        outcome,
        error: None,
    };
    Record { calls: calls.iter().map(call).collect(), ..Record::default() }
}

fn pause(from: u64, ticks: u32) -> Disturbance {
    Disturbance {
        client: Some(0),
        action: Action::Pause(ticks),
        from: time(from),
        to: time(from + u64::from(ticks)),
        hit_message: false,
        during_call: false,
    }
}

fn renewed_lease() -> Profile {
    let mut profile = Profile::default();
    (profile.description.leases, profile.description.renews) = (true, true);
    profile
}

fn bug(record: Record, disturbances: &[Disturbance], profile: &Profile) -> Option<Property> {
    bug_of(vec![record], disturbances, profile)
}

fn bug_of(
    records: Vec<Record>,
    disturbances: &[Disturbance],
    profile: &Profile,
) -> Option<Property> {
    let history = History {
        lease: Duration::from_secs(1),
        patience: 1,
        records,
        disturbances: disturbances.to_vec(),
        end: time(10_000),
        ..History::default()
    };
    check(&history, profile).bug().map(|bug| bug.property)
}

#[test]
fn a_loss_after_a_release_is_a_bug_only_if_the_race_caused_it() {
    let notified = |release_raced| Record {
        release_raced,
        notified_after_release: Some(time(805)),
        ..record(&[(0, CallKind::Acquire, GRANTED), (800, CallKind::Release, DONE)])
    };
    let profile = renewed_lease();
    assert_eq!(bug(notified(true), &[], &profile), Some(Property::HolderKeepsLock));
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
    assert_eq!(bug(lost_at(8000), &[slow], &renewed_lease()), Some(Property::HolderKeepsLock));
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
    assert_eq!(bug(reacquired(Held, Lost), &[loss], &profile), Some(Property::HolderKeepsLock));
    assert_eq!(bug(reacquired(Held, Held), &[loss], &profile), None);
    assert_eq!(bug(reacquired(Lost, Lost), &[loss], &profile), None);
    assert_eq!(bug(reacquired(Held, Lost), &[loss, pause(4400, 2000)], &profile), None);
}

#[test]
fn a_refusal_is_a_leak_only_once_the_last_release_has_had_time_to_arrive() {
    let refused_at = |at| {
        let holder = record(&[(0, CallKind::Acquire, GRANTED), (100, CallKind::Release, DONE)]);
        let next = record(&[(at, CallKind::Acquire, Outcome::Refused { definite: true })]);
        bug_of(vec![holder, next], &[], &renewed_lease())
    };
    assert_eq!(refused_at(102), None);
    assert_eq!(refused_at(200), Some(Property::NoLeak));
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
    assert_eq!(bug_with(&[]), Some(Property::HolderKeepsLock));
    let delay = Disturbance { action: Action::Delay(1500), ..pause(100, 1500) };
    assert_eq!(bug_with(&[delay]), Some(Property::OwnerIsolation));
}

#[test]
fn a_release_without_a_result_may_leave_a_fixed_lease_only_after_a_reset() {
    let mut profile = Profile::default();
    profile.description.leases = true;
    let bug_with = |outcome, disturbances: &[Disturbance]| {
        let release = (100, CallKind::Release, Outcome::Released(outcome));
        let holder = record(&[(0, CallKind::Acquire, GRANTED), release]);
        let next = record(&[(200, CallKind::Acquire, Outcome::Refused { definite: true })]);
        bug_of(vec![holder, Record { client: 1, ..next }], disturbances, &profile)
    };
    let reset = Disturbance { action: Action::Reset, ..pause(50, 0) };
    assert_eq!(bug_with(ReleaseOutcome::Unknown, &[reset]), None);
    assert_eq!(bug_with(ReleaseOutcome::Unknown, &[]), Some(Property::NoLeak));
    assert_eq!(bug_with(ReleaseOutcome::Done, &[reset]), Some(Property::NoLeak));
}
