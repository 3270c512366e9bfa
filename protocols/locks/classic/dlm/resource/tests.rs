//! A resource by itself: every pair of modes, every conversion, and the order of the lines.

use super::*;
use Mode::*;

const C1: ClientId = ClientId(1);
const C2: ClientId = ClientId(2);
const C3: ClientId = ClientId(3);

/// A resource with the numbers of the requests so far.
struct Harness {
    rules: Dlm,
    resource: DlmResource,
    requests: u64,
}

impl Harness {
    fn new(rules: Dlm) -> Self {
        Self { rules, resource: DlmResource::default(), requests: 0 }
    }

    /// Asks for a mode, and returns the nodes that are granted something, and those that are in the way.
    fn ask(&mut self, node: ClientId, mode: impl Into<Option<Mode>>) -> (Vec<u32>, Vec<u32>) {
        self.requests += 1;
        let request = DlmRequest {
            number: self.requests,
            mode: mode.into(),
            value: self.requests,
            in_use: false,
        };
        let notices = self.resource.request(self.rules, node, request);
        let is_grant = |notice: &&(ClientId, DlmNotice)| matches!(notice.1, DlmNotice::Granted(..));
        let (granted, blocking): (Vec<_>, Vec<_>) = notices.iter().partition(is_grant);
        let names =
            |notices: Vec<&(ClientId, DlmNotice)>| notices.iter().map(|(node, _)| node.0).collect();
        (names(granted), names(blocking))
    }

    fn granted(&self, node: ClientId) -> Option<Mode> {
        self.resource.locks()[&node].granted
    }
}

fn unlocking() -> Harness {
    Harness::new(Dlm { keep_null: false, ..Dlm::default() })
}

#[test]
fn two_nodes_have_locks_whose_modes_go_together() {
    for first in Mode::ALL {
        for second in Mode::ALL {
            let mut harness = unlocking();
            assert_eq!(harness.ask(C1, first), (vec![1], vec![]));
            let expected = match first.goes_with(second) {
                true => (vec![2], vec![]),
                false => (vec![], vec![1]),
            };
            assert_eq!(harness.ask(C2, second), expected, "{second} beside {first}");
        }
    }
}

/// Each conversion beside each mode that another node has: 6 * 6 * 6 cells.
#[test]
fn a_conversion_is_granted_beside_what_it_goes_with() {
    for other in Mode::ALL {
        for from in Mode::ALL.into_iter().filter(|from| from.goes_with(other)) {
            for to in Mode::ALL {
                let mut harness = unlocking();
                harness.ask(C1, other);
                harness.ask(C2, from);
                let (granted, blocking) = harness.ask(C2, to);
                let case = format!("{from} to {to} beside {other}");
                assert_eq!(granted.contains(&2), to.goes_with(other), "{case}");
                assert_eq!(blocking.contains(&1), !to.goes_with(other), "{case}");
                let has = if to.goes_with(other) { to } else { from };
                assert_eq!(harness.granted(C2), Some(has), "{case}");
            }
        }
    }
}

#[test]
fn new_requests_are_served_in_their_order() {
    let mut harness = unlocking();
    harness.ask(C1, ProtectedRead);
    assert_eq!(harness.ask(C2, Exclusive), (vec![], vec![1]));
    assert_eq!(
        harness.ask(C3, ProtectedRead),
        (vec![], vec![]),
        "it goes with c1, but c2 was first"
    );
    assert_eq!(harness.ask(C1, None), (vec![1, 2], vec![2]));
    assert_eq!(harness.ask(C2, None), (vec![2, 3], vec![]));
}

#[test]
fn who_converts_goes_before_who_waits() {
    let mut harness = unlocking();
    harness.ask(C1, ProtectedRead);
    harness.ask(C2, ConcurrentRead);
    harness.ask(C3, Exclusive);
    assert_eq!(harness.ask(C2, ProtectedWrite), (vec![], vec![]), "c1 has been told for c3");
    assert_eq!(harness.ask(C1, None), (vec![1, 2], vec![2]));
    assert_eq!(harness.ask(C2, None), (vec![2, 3], vec![]));
}

#[test]
fn a_conversion_passes_others_only_without_the_flag() {
    let after = |quecvt| {
        let mut harness = Harness::new(Dlm { quecvt, ..Dlm::default() });
        harness.ask(C1, ProtectedRead);
        assert_eq!(harness.ask(C2, Exclusive), (vec![], vec![1]), "it converts from null mode");
        harness.ask(C3, ProtectedRead).0
    };
    assert_eq!(after(true), Vec::<u32>::new());
    assert_eq!(after(false), vec![3], "readers keep a writer out for as long as there is one");
}

#[test]
fn of_two_readers_that_want_to_write_one_loses_its_lock() {
    let readers = |convdeadlk| {
        let mut harness = Harness::new(Dlm { convdeadlk, ..Dlm::default() });
        harness.ask(C1, ProtectedRead);
        harness.ask(C2, ProtectedRead);
        assert_eq!(harness.ask(C1, Exclusive), (vec![], vec![2]));
        harness
    };
    let mut resolved = readers(true);
    assert_eq!(resolved.ask(C2, Exclusive), (vec![1], vec![1]));
    assert_eq!(resolved.granted(C2), Some(Null));
    assert_eq!(resolved.ask(C1, Null), (vec![1, 2], vec![]));
    let mut stuck = readers(false);
    assert_eq!(stuck.ask(C2, Exclusive), (vec![], vec![]));
    assert_eq!(stuck.resource.lines(), [&[C1, C2][..], &[]]);
}

#[test]
fn a_copy_of_a_request_is_answered_and_an_old_one_is_not() {
    let mut resource = DlmResource::default();
    let rules = Dlm::default();
    let request = |number, mode| DlmRequest { number, mode, value: 7, in_use: false };
    let granted = |number, value| vec![(C1, DlmNotice::Granted(number, value))];
    assert_eq!(resource.request(rules, C1, request(1, Some(Exclusive))), granted(1, Some(0)));
    assert_eq!(resource.request(rules, C1, request(1, Some(Exclusive))), granted(1, Some(0)));
    assert_eq!(resource.request(rules, C1, request(2, None)), granted(2, None));
    assert_eq!(resource.request(rules, C1, request(1, Some(Exclusive))), []);
    assert_eq!(resource.owners(), []);
    assert_eq!(resource.value(), 7, "who wrote alone left its value block");
}

#[test]
fn who_still_waits_has_those_in_its_way_told_again() {
    let mut harness = unlocking();
    harness.ask(C1, Exclusive);
    assert_eq!(harness.ask(C2, Exclusive), (vec![], vec![1]));
    harness.requests -= 1;
    assert_eq!(harness.ask(C2, Exclusive), (vec![], vec![1]));
}

/// c1 wrote alone, and wants more than PW while c2 does. The deadlock takes its mode away, and not its value.
#[test]
fn a_conversion_deadlock_loses_no_value() {
    let mut resource = DlmResource::default();
    let rules = Dlm::default();
    let mut ask = |node, number, mode, value| {
        resource.request(rules, node, DlmRequest { number, mode: Some(mode), value, in_use: false })
    };
    ask(C1, 1, ProtectedWrite, 0);
    ask(C2, 1, ConcurrentRead, 0);
    ask(C2, 2, Exclusive, 0);
    let notices = ask(C1, 2, Exclusive, 7);
    assert!(notices.contains(&(C2, DlmNotice::Granted(2, Some(7)))), "{notices:?}");
}

/// Both read, and their applications rely on that: neither mode may be taken away, so the second is refused.
#[test]
fn of_two_readers_in_use_that_want_to_write_one_is_refused() {
    let mut resource = DlmResource::default();
    let rules = Dlm::default();
    let mut ask = |node, number, mode| {
        resource.request(rules, node, DlmRequest { number, mode, value: 0, in_use: true })
    };
    ask(C1, 1, Some(ProtectedRead));
    ask(C2, 1, Some(ProtectedRead));
    assert_eq!(ask(C1, 2, Some(Exclusive)), [(C2, DlmNotice::Blocking(1, Exclusive))]);
    assert!(ask(C2, 2, Some(Exclusive)).contains(&(C2, DlmNotice::Refused(2))));
    assert!(ask(C2, 3, Some(Null)).contains(&(C1, DlmNotice::Granted(2, Some(0)))));
    assert_eq!(resource.owners(), [(C1, Exclusive)]);
}

#[test]
fn a_new_master_refuses_one_of_two_reported_upgrades() {
    let (mut resource, rules) = (DlmResource::default(), Dlm::default());
    for node in [C1, C2] {
        let (granted, wants) = (Some(ProtectedRead), Some(Exclusive));
        let lock = LockId(1);
        resource.restore(rules, node, ReportedLock { lock, number: 2, granted, wants, value: 0 });
    }
    resource.resume(rules);
    let repeated = DlmRequest { number: 2, mode: Some(Exclusive), value: 0, in_use: true };
    assert!(resource.request(rules, C2, repeated).contains(&(C2, DlmNotice::Refused(2))));
}
