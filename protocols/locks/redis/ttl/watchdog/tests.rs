//! Late replies to requests and renewals.

use super::*;
use crate::common::testing::words;

const LOCK: LockId = LockId(1);
const NOTHING: [String; 0] = [];

struct Harness(WatchdogClient);

impl Harness {
    /// Returns a client that has sent its first request.
    fn asking() -> Self {
        let mut harness = Self(WatchdogClient::new(RedisSettings::default(), ClientId(1), true));
        harness.step(Input::Started(Incarnation(1)));
        harness.step(Input::Command(Command::Acquire { locks: LOCK.into() }));
        harness
    }

    /// Returns a client that was granted the lock at its first request.
    fn holding() -> Self {
        let mut harness = Self::asking();
        let granted = harness.receives(RedisAnswer::Taken { token: Some(Token(5)) });
        assert_eq!(granted, ["Granted { lock: LockId(1), token: Some(Token(5)) }"]);
        harness
    }

    fn step(&mut self, input: InputOf<TtlClient>) -> Vec<String> {
        let mut fx = Effects::<TtlClient>::default();
        self.0.step(input, &mut fx);
        words(&fx)
    }

    fn receives(&mut self, answer: RedisAnswer) -> Vec<String> {
        let body =
            RedisMessage::Reply(RedisReply { lock: LOCK, value: self.0.plain.value(1), answer });
        self.step(Input::Message { from: ServerId(1).into(), body })
    }

    fn prolonged(&mut self, renewal: u32) -> Vec<String> {
        self.receives(RedisAnswer::Prolonged { renewal, mine: true })
    }

    fn renews(&mut self) -> Vec<String> {
        self.step(Input::Fired(RedisClientTimer::Renew(LOCK, 1)))
    }

    /// Returns the number of the renewal that the validity counts from.
    fn counted(&self) -> u32 {
        self.0.held(LOCK).expect("it holds it").0.renewal
    }
}

#[test]
fn only_the_reply_to_the_newest_renewal_extends_the_validity() {
    let mut harness = Harness::holding();
    assert_eq!(harness.renews(), ["PEXPIRE L1 10s if it is c1#1, renewal 1"]);
    assert_eq!(harness.renews(), ["PEXPIRE L1 10s if it is c1#1, renewal 2"]);
    assert_eq!(harness.prolonged(1), NOTHING);
    assert_eq!(harness.counted(), 0);
    harness.prolonged(2);
    assert_eq!(harness.counted(), 2);
    harness.prolonged(1);
    assert_eq!(harness.counted(), 2);
}

#[test]
fn a_reply_after_the_validity_of_its_renewal_is_ignored() {
    let mut harness = Harness::holding();
    harness.renews();
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Validity(LOCK, 1, 1))), NOTHING);
    harness.prolonged(1);
    assert_eq!(harness.counted(), 0);
    let lost = ["Lost { lock: LockId(1) }"];
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Validity(LOCK, 1, 0))), lost);

    let mut harness = Harness::holding();
    harness.renews();
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Validity(LOCK, 1, 7))), NOTHING);
    harness.prolonged(1);
    assert_eq!(harness.counted(), 1, "the timer belonged to another renewal");
}

#[test]
fn a_request_without_a_reply_is_replaced_after_half_a_lease() {
    let mut harness = Harness::asking();
    let mut time_out = || harness.step(Input::Fired(RedisClientTimer::Repeat(LOCK, 1)));
    // Ten copies, 500 ms apart, take half of the 10 s lease.
    for _ in 1..10 {
        assert_eq!(time_out(), ["SET L1 c1#1 NX PX 10s and INCR"]);
    }
    assert_eq!(time_out(), ["DEL L1 if it is c1#1", "SET L1 c1#2 NX PX 10s and INCR"]);
}

#[test]
fn a_renewal_that_comes_due_before_the_grant_is_remembered() {
    let mut harness = Harness::asking();
    let before = harness.0.clone();
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Renew(LOCK, 2))), NOTHING);
    assert_eq!(harness.0, before, "the timer belonged to another request");
    assert_eq!(harness.renews(), NOTHING);
    assert!(harness.0.plain.claims[&LOCK].due);
}
