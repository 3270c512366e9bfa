//! Acquires that fail quickly, and the capacity of a semaphore.

use super::*;
use crate::library_test::case::Server;
use crate::library_test::driver::RECOVERY_PAUSES;
use crate::library_test::history::{Role, error_shape};
use locklab_test_report::Harm;

fn semaphore() -> Profile {
    let mut profile = renewed_lease();
    profile.features.permits = 2;
    profile
}

fn down(index: usize) -> Disturbance {
    let victim = Victim::Server { index, was_leader: false };
    Disturbance { victim, ..fault(100, Action::RestartServer(Server::At(index), 50_000)) }
}

#[test]
fn an_acquire_that_may_wait_must_wait_unless_the_adapter_declares_otherwise() {
    let gives_up = |(wait, at), faults: &[Disturbance], profile: &Profile| {
        let refused = Record { wait: Duration::from_millis(wait), ..waiter(0, 100, at) };
        cause(&history(vec![holder(1, 0, 0, 9000), refused], faults), profile)
    };
    assert_eq!(gives_up((5000, 101), &[], &renewed_lease()), Some(Rule::ReturnsInTime));
    assert_eq!(gives_up((5000, 2000), &[], &renewed_lease()), None);
    assert_eq!(gives_up((300, 101), &[], &renewed_lease()), None);
    assert_eq!(gives_up((5000, 101), &[fault(100, Action::Reset)], &renewed_lease()), None);
    let declared = Profile { lacks_waiting: true, ..renewed_lease() };
    assert_eq!(gives_up((5000, 101), &[], &declared), None);
}

#[test]
fn an_acquire_that_fails_is_quoted_although_the_library_cannot_wait() {
    let mut failed = Record { wait: Duration::from_secs(5), ..waiter(0, 100, 1100) };
    failed.calls[0].outcome = Outcome::Refused { definite: false };
    failed.calls[0].error = Some("LockExpired: not found".to_owned());
    let history = history(vec![holder(1, 0, 0, 9000), failed], &[]);
    let mut profile = Profile { lacks_waiting: true, ..renewed_lease() };
    let verdict = check(&history, &profile);
    let bug = verdict.bug().unwrap();
    assert_eq!(bug.cause, Some(Rule::CallsSucceed));
    assert!(bug.summary.ends_with("LockExpired: not found"), "{}", bug.summary);
    profile.refusals.insert(error_shape("LockExpired: not found"));
    assert_eq!(cause(&history, &profile), None);
}

#[test]
fn a_library_that_cannot_wait_must_still_grant_a_free_lock_or_permit() {
    let refused = Record { wait: Duration::from_secs(5), ..waiter(0, 200, 201) };
    let bug = |released, profile| {
        let records = vec![holder(1, 0, 0, released), refused.clone()];
        bug_of(records, &[], &Profile { lacks_waiting: true, ..profile })
    };
    assert_eq!(bug(100, renewed_lease()), Some(Rule::NoLeak));
    assert_eq!(bug(700, renewed_lease()), None);
    assert_eq!(bug(700, semaphore()), Some(Rule::NoLeak));
}

#[test]
fn a_quorum_lock_must_not_fail_while_a_majority_has_had_no_fault() {
    let quorum = Profile { servers: 5, has_quorum: true, ..fixed_lease() };
    let fails_at = |at, faults: &[Disturbance]| {
        cause(&history(vec![calls::failed_acquire(0, at)], faults), &quorum)
    };
    assert_eq!(fails_at(10_000, &[down(4)]), Some(Rule::CallsSucceed));
    assert_eq!(fails_at(10_000, &[down(0), down(4)]), Some(Rule::CallsSucceed));
    assert_eq!(fails_at(10_000, &[down(0), down(1), down(4)]), None);
    assert_eq!(fails_at(2000, &[down(4)]), None);
    assert_eq!(fails_at(10_000, &[down(4), fault(9000, Action::Reset)]), None);
}

#[test]
fn a_lock_that_fails_for_every_client_after_a_restart_is_a_bug() {
    let restart = fault(50, Action::RestartServer(Server::Leader, 100));
    let audits = |errors: usize, last: Option<Record>| {
        let failures = (1..=errors).map(|it| calls::failed_acquire(3, 1000 * it as u64));
        let records = failures.chain(last).map(|it| Record { role: Role::Audit, ..it });
        cause(&history(records.collect(), &[restart]), &fixed_lease())
    };
    assert_eq!(audits(RECOVERY_PAUSES.len(), None), Some(Rule::ClientRecovers));
    assert_eq!(audits(RECOVERY_PAUSES.len(), Some(holder(3, 9000, 9000, 9010))), None);
}

#[test]
fn a_lost_permit_is_a_leak_and_the_holder_of_the_other_one_is_not_blamed() {
    let later = [holder(2, 9000, 9000, 9100), holder(3, 9000, 9000, 9100)];
    let records = [&[holder(0, 0, 0, 3000), holder(1, 100, 3010, 3020)][..], &later].concat();
    let log = (1..6).map(|it| request(it * 500, "renew L1")).collect();
    let history = History { log, stays_taken: true, ..history(records, &[]) };
    let verdict = check(&history, &semaphore());
    let bug = verdict.bug().unwrap();
    assert_eq!((bug.property, bug.harm), (Rule::NoLeak, Some(Harm::StaysTaken)));
    assert!(bug.summary.contains("held only 1 of its 2 permits"), "{}", bug.summary);
}

#[test]
fn a_hold_that_outlasts_its_renewals_names_the_cap() {
    let records = vec![holder(0, 0, 0, 9000), holder(1, 8000, 8000, 8010)];
    let log = (1..=10).map(|it| request(it * 500, "renew L1")).collect();
    let verdict = check(&History { log, ..history(records, &[]) }, &renewed_lease());
    let summary = &verdict.bug().unwrap().summary;
    assert!(summary.contains("stopped renewing at 5.000 s, 5 leases after its grant"), "{summary}");
}
