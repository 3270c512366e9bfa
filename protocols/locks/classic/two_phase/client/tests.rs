//! A client alone, whose coordinator is slow.

mod holdings;

use super::super::TwoPhase;
use super::super::testing::{tokens, words};
use super::*;
use locklab_contract::contract::Protocol;
use locklab_contract::id::{Incarnation, ServerId};

const LOCK: LockId = LockId(1);
const NOTHING: [String; 0] = [];

struct Harness(Client);

impl Harness {
    /// Returns a client that has asked for the lock.
    fn asking() -> Self {
        let mut harness = Self(TwoPhase::default().client(ClientId(1), &()));
        harness.step(Input::Started(Incarnation(1)));
        let acquire = Command::Acquire { locks: LOCK.into() };
        assert_eq!(harness.step(Input::Command(acquire)), ["to s1: Acquire c1#1: L1"]);
        harness
    }

    fn step(&mut self, input: InputOf<Client>) -> Vec<String> {
        let mut fx = Effects::<Client>::default();
        self.0.step(input, &mut fx);
        words(&fx)
    }

    fn fires(&mut self, timer: TwoPhaseClientTimer) -> Vec<String> {
        self.step(Input::Fired(timer))
    }

    fn granted(&mut self, number: u32, copy: u32) -> Vec<String> {
        let request = self.0.request(number);
        let body = TwoPhaseMessage::Granted { request, tokens: tokens(), copy, newest: 1 };
        self.step(Input::Message { from: NodeId::Server(ServerId(1)), body })
    }
}

/// A copy is too old if a lease that began when it was sent has expired. Once all copies are, the
/// request is replaced.
#[test]
fn a_request_is_replaced_once_the_validity_of_all_copies_has_ended() {
    let mut harness = Harness::asking();
    let again = ["to s1: Acquire c1#1, copy 2: L1"];
    assert_eq!(harness.fires(TwoPhaseClientTimer::Repeat(1)), again);
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)),
        NOTHING,
        "there is a younger copy"
    );
    let anew = harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 2));
    assert_eq!(anew.first().map(String::as_str), Some("to s1: Cancel c1#1"));
    assert_eq!(anew.last().map(String::as_str), Some("to s1: Acquire c1#2: L1"));

    let mut alone = Harness::asking();
    let anew = ["to s1: Cancel c1#1", "to s1: Acquire c1#2: L1"];
    assert_eq!(alone.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)), anew);
}

#[test]
fn a_grant_counts_from_the_copy_that_it_names() {
    let mut late = Harness::asking();
    late.fires(TwoPhaseClientTimer::Repeat(1));
    late.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1));
    let gives_up = late.granted(1, 1);
    assert_eq!(gives_up.first().map(String::as_str), Some("to s1: Cancel c1#1"), "{gives_up:?}");
    let mut in_time = Harness::asking();
    in_time.fires(TwoPhaseClientTimer::Repeat(1));
    in_time.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1));
    let granted = "Granted { lock: LockId(1), token: Some(Token(7)) }";
    assert!(in_time.granted(1, 2).contains(&granted.to_owned()));
}
