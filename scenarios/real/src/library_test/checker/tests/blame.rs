//! What the signature of a violation names as its cause.

use super::*;
use crate::library_test::blame::{is_due_to_skew, late_release};
use crate::library_test::case::Server;

#[test]
fn a_release_of_a_permit_is_blamed_only_if_the_harm_has_no_other_cause() {
    let records = vec![holder(0, 0, 0, 200), holder(1, 0, 100, 900), holder(2, 0, 500, 800)];
    let undisturbed =
        History { log: vec![request(200, "ZREM")], is_semaphore: true, ..history(records, &[]) };
    let overlap = history(vec![holder(1, 0, 100, 900), holder(2, 500, 500, 800)], &[]);
    let verdict = check(&overlap, &renewed_lease());
    let is_blamed = |faults: &[Disturbance], is_semaphore| {
        let history =
            History { disturbances: faults.to_vec(), is_semaphore, ..undisturbed.clone() };
        late_release(&history, verdict.bug().unwrap()).is_some()
    };
    let jump = fault(50, Action::JumpClock(20_000));
    let other_pause = Disturbance { victim: Victim::Client(1), ..pause(150, 100) };
    assert!(!is_blamed(std::slice::from_ref(&jump), true));
    assert!(!is_blamed(&[other_pause], true));
    assert!(is_blamed(&[pause(50, 100)], true));
    assert!(is_blamed(&[], true));
    assert!(is_blamed(&[jump], false));
}

/// The first client holds the lock from the start, and sends a request at this time. The holds of the
/// others overlap from 2500.
fn overlap_after(request_at: u64, fault: Disturbance) -> (History, Violation) {
    let rivals = vec![holder(1, 2200, 2200, 2900), holder(2, 2500, 2500, 2800)];
    let violation = check(&history(rivals.clone(), &[]), &renewed_lease()).bug().cloned();
    let records = [vec![holder(0, 0, 0, request_at)], rivals].concat();
    let log = vec![request(request_at, "DEL 5f3a")];
    (History { log, ..history(records, &[fault]) }, violation.unwrap())
}

#[test]
fn two_holders_are_due_to_skew_unless_a_former_holder_interferes() {
    let jump = fault(100, Action::JumpServerClock(Server::At(0), 2000));
    let causes = |released| {
        let (history, violation) = overlap_after(released, jump);
        (is_due_to_skew(&history, &jump, &violation), late_release(&history, &violation).is_some())
    };
    assert_eq!(causes(2100), (true, false));
    assert_eq!(causes(2600), (true, false));
    assert_eq!(causes(2300), (false, true));
}

#[test]
fn a_slow_clock_causes_two_holders_through_skew_only_if_its_client_has_just_become_one() {
    let is_skew = |client, granted| {
        let records = vec![holder(1, granted, granted, 2900), holder(2, 2500, 2500, 2800)];
        let history = history(records, &[]);
        let slow =
            Disturbance { victim: Victim::Client(client), ..fault(0, Action::ClockRate(50, 4000)) };
        is_due_to_skew(&history, &slow, check(&history, &renewed_lease()).bug().unwrap())
    };
    assert!(is_skew(1, 2200));
    assert!(is_skew(2, 1000));
    assert!(!is_skew(1, 1000));
    assert!(!is_skew(0, 2200));
}

#[test]
fn two_holders_are_not_due_to_skew_if_the_fault_can_have_ended_one_of_their_locks() {
    let is_skew = |fault| {
        let (history, violation) = overlap_after(50, fault);
        is_due_to_skew(&history, &fault, &violation)
    };
    assert!(is_skew(fault(2100, Action::JumpServerClock(Server::At(0), 2000))));
    assert!(!is_skew(fault(2300, Action::JumpServerClock(Server::At(0), 2000))));
    assert!(!is_skew(pause(100, 4000)));
}

#[test]
fn a_release_is_not_blamed_if_only_skew_can_have_ended_the_lock_that_it_releases() {
    let rivals = vec![holder(1, 2200, 2200, 2900), holder(2, 2500, 2500, 2800)];
    let verdict = check(&history(rivals.clone(), &[]), &renewed_lease());
    let is_blamed = |jumps_at| {
        let records = [vec![holder(0, 500, 500, 2300)], rivals.clone()].concat();
        let jump = fault(jumps_at, Action::JumpServerClock(Server::At(0), 2000));
        let history = History { log: vec![request(2300, "DEL L1")], ..history(records, &[jump]) };
        late_release(&history, verdict.bug().unwrap()).is_some()
    };
    assert!(!is_blamed(100));
    assert!(is_blamed(600));
}
