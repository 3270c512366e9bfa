//! Deadlines, errors, exits and background traffic.

use super::*;
use crate::library_test::driver::RECOVERY_PAUSES;
use crate::library_test::history::{Failure, Role, error_shape};

pub(super) fn failed_acquire(client: usize, at: u64) -> Record {
    let mut record = record(&[(at, CallKind::Acquire, Outcome::Refused { definite: false })]);
    record.calls[0].error = Some("no such table".to_owned());
    Record { client, ..record }
}

#[test]
fn an_acquire_returns_near_its_deadline() {
    let refused_at = |at, faults: &[Disturbance]| {
        let late = Record { wait: Duration::from_millis(300), ..waiter(0, 50, at) };
        cause(&history(vec![holder(1, 0, 0, 9000), late], faults), &renewed_lease())
    };
    assert_eq!(refused_at(1400, &[]), None);
    assert_eq!(refused_at(3000, &[]), Some(Rule::ReturnsInTime));
    assert_eq!(refused_at(3000, &[pause(100, 2000)]), None);
    assert_eq!(refused_at(8000, &[pause(100, 2000)]), Some(Rule::ReturnsInTime));
}

#[test]
fn a_library_that_ignores_timeouts_gets_no_time_for_a_last_sleep() {
    let late = Record { wait: Duration::from_millis(300), ..holder(0, 50, 710, 720) };
    let history = history(vec![holder(1, 0, 0, 700), late], &[]);
    let with = |ignores_timeouts| cause(&history, &Profile { ignores_timeouts, ..fixed_lease() });
    assert_eq!([false, true].map(with), [None, Some(Rule::ReturnsInTime)]);
}

#[test]
fn an_error_needs_a_fault_or_must_be_the_usual_refusal() {
    let alone = |faults| cause(&history(vec![failed_acquire(0, 100)], faults), &fixed_lease());
    assert_eq!(alone(&[]), Some(Rule::CallsSucceed));
    assert_eq!(alone(&[fault(50, Action::Reset)]), None);

    let contended = history(vec![holder(1, 0, 0, 500), failed_acquire(0, 100)], &[]);
    assert_eq!(cause(&contended, &fixed_lease()), Some(Rule::CallsSucceed));
    let refuses = Profile { refusals: [error_shape("no such table")].into(), ..fixed_lease() };
    assert_eq!(cause(&contended, &refuses), Some(Rule::ReturnsInTime));
    assert_eq!(cause(&contended, &Profile { lacks_waiting: true, ..refuses }), None);
}

#[test]
fn a_client_must_recover_within_its_attempts() {
    let failing = |attempts: usize| {
        let attempt =
            |number| Record { role: Role::Recovery, ..failed_acquire(0, 1000 * number as u64) };
        cause(
            &history((1..=attempts).map(attempt).collect(), &[fault(50, Action::Reset)]),
            &fixed_lease(),
        )
    };
    assert_eq!(failing(RECOVERY_PAUSES.len()), Some(Rule::ClientRecovers));
    assert_eq!(failing(RECOVERY_PAUSES.len() - 1), None);
}

#[test]
fn an_exit_is_a_bug_but_a_start_may_fail_during_a_fault() {
    let failure = Failure { client: 0, at: time(3000), text: "exit code 1".to_owned() };
    let history =
        History { exits: vec![failure.clone()], ..history(Vec::new(), &[pause(100, 2600)]) };
    assert_eq!(cause(&history, &renewed_lease()), Some(Rule::ProcessSurvives));

    let start = |faults| History {
        failed_starts: vec![failure.clone()],
        ..super::history(Vec::new(), faults)
    };
    assert_eq!(cause(&start(&[]), &fixed_lease()), Some(Rule::CallsSucceed));
    assert_eq!(cause(&start(&[fault(50, Action::Cut(9000))]), &fixed_lease()), None);
}

#[test]
fn requests_for_a_lock_stop_after_its_release() {
    let sends = |text, times: [u64; 2]| {
        let auditor = Record { role: Role::Audit, ..holder(3, 6000, 6000, 6010) };
        let log = times.map(|at| request(at, text)).into();
        cause(
            &History { log, ..history(vec![holder(0, 0, 0, 100), auditor], &[]) },
            &renewed_lease(),
        )
    };
    assert_eq!(sends("PEXPIRE lock:L1 1000", [3000, 4000]), Some(Rule::RenewalStops));
    assert_eq!(sends("PEXPIRE lock:L1 1000", [500, 1000]), None);
    assert_eq!(sends("PEXPIRE lock:L10 1000", [3000, 4000]), None);
}

#[test]
fn polling_without_a_sleep_is_a_busy_loop() {
    let polls_every = |micros: u64| {
        let message = |number: u64| {
            let (at, is_request) = (Time(number * micros * 500), number.is_multiple_of(2));
            (
                at,
                Entry::Message(Message {
                    client: 0,
                    server: 0,
                    is_request,
                    sent: at,
                    text: String::new(),
                }),
            )
        };
        cause(
            &History { log: (0..4000).map(message).collect(), ..history(Vec::new(), &[]) },
            &fixed_lease(),
        )
    };
    assert_eq!((polls_every(500), polls_every(1500)), (Some(Rule::TrafficBounded), None));
}
