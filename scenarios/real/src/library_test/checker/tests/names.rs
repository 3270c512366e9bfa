//! The control cases for a run with two lock names.

use super::{fault, history, holder};
use crate::library_test::case::{Action, Case, Phase, Server, Session, Trigger};
use crate::library_test::names::controls;
use std::time::Duration;

const LEASE: Duration = Duration::from_secs(1);

fn restart(ticks: u32) -> Action {
    Action::RestartServer(Server::Leader, ticks)
}

/// The sessions of `L1` in their control case, after a session of `L2` has triggered a fault at `at`.
/// The clients 1 and 0 ask for `L1` at 100 and 400, get it 50 later, and release it 100 after that.
fn control_after(at: u64, action: Action) -> Vec<Session> {
    let other = Session { lock: Some("L2".to_owned()), ..Session::new(0, 0, 10) };
    let other = other.with(Phase::Acquire, Trigger::Request(1), action);
    let case = Case::new(LEASE, vec![other, first(), second()]);
    let records = vec![holder(0, 0, 5, 15), holder(1, 100, 150, 250), holder(0, 400, 450, 550)];
    controls(&case, &history(records, &[fault(at, action)])).remove(1).sessions
}

fn first() -> Session {
    Session::new(1, 100, 100)
}

fn second() -> Session {
    Session::new(0, 400, 100)
}

fn attempt(at: u32, action: Action) -> Session {
    Session::new(0, at, 0).waiting(0).with(Phase::Acquire, Trigger::After(0), action)
}

#[test]
fn a_server_fault_of_another_locks_session_keeps_its_time_in_the_control() {
    let moments = [(120, Phase::Acquire, 20), (181, Phase::Hold, 30), (250, Phase::Release, 0)];
    for (at, phase, after) in moments {
        let moved = first().with(phase, Trigger::After(after), restart(300));
        assert_eq!(control_after(at, restart(300)), [moved, second()]);
    }
}

#[test]
fn a_fault_between_sessions_is_triggered_by_an_attempt_that_does_not_wait() {
    for at in [4, 300, 600] {
        let expected = [attempt(at, restart(300)), first(), second()];
        assert_eq!(control_after(at.into(), restart(300)), expected);
    }
}

#[test]
fn a_client_fault_moves_only_to_a_session_of_that_client() {
    let cut = Action::Cut(500);
    assert_eq!(control_after(120, cut), [attempt(120, cut), first(), second()]);
    let moved = second().with(Phase::Acquire, Trigger::After(20), cut);
    assert_eq!(control_after(420, cut), [first(), moved]);
}

#[test]
fn a_run_with_one_name_has_no_control() {
    let case = Case::new(LEASE, vec![first(), second()]);
    assert_eq!(controls(&case, &history(Vec::new(), &[])), []);
}
