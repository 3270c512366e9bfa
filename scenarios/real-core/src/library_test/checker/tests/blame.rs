//! What the signature of a violation names as its cause.

use super::*;
use crate::library_test::case::Server;
use crate::library_test::signature::{is_due_to_skew, late_release};

#[test]
fn a_release_of_a_permit_is_blamed_only_if_the_harm_has_no_other_cause() {
    let records = vec![holder(0, (0, 0, 200)), holder(1, (0, 100, 900)), holder(2, (0, 500, 800))];
    let undisturbed =
        History { log: vec![request(200, "ZREM")], is_semaphore: true, ..history(records, &[]) };
    let overlap = history(vec![holder(1, (0, 100, 900)), holder(2, (500, 500, 800))], &[]);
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

#[test]
fn two_holders_are_due_to_skew_if_both_began_after_the_jump_of_the_server_clock() {
    let records =
        vec![holder(0, (0, 0, 250)), holder(0, (300, 300, 900)), holder(1, (500, 500, 800))];
    let history = history(records, &[]);
    let verdict = check(&history, &renewed_lease());
    let is_skew = |at| {
        let jump = fault(at, Action::JumpServerClock(Server::At(0), 2000));
        is_due_to_skew(&history, &jump, verdict.bug().unwrap())
    };
    assert!(is_skew(200));
    assert!(!is_skew(400));
}
