//! Answers to renewals that come late.

use super::*;
use crate::common::testing::words;

const LOCK: LockId = LockId(1);
const NOTHING: [String; 0] = [];

struct Harness(WatchdogClient);

impl Harness {
    /// Returns a client that was granted the lock at its first request.
    fn holding() -> Self {
        let mut harness = Self(WatchdogClient::new(RedisSettings::default(), ClientId(1), true));
        harness.step(Input::Started(Incarnation(1)));
        harness.step(Input::Command(Command::Acquire { locks: LOCK.into() }));
        let granted = harness.hears(RedisAnswer::Taken { token: Some(Token(5)) });
        assert_eq!(granted, ["Granted { lock: LockId(1), token: Some(Token(5)) }"]);
        harness
    }

    fn step(&mut self, input: InputOf<TtlClient>) -> Vec<String> {
        let mut fx = Effects::<TtlClient>::default();
        self.0.step(input, &mut fx);
        words(&fx)
    }

    fn hears(&mut self, answer: RedisAnswer) -> Vec<String> {
        let body =
            RedisMessage::Reply(RedisReply { lock: LOCK, value: self.0.claims.value(1), answer });
        self.step(Input::Message { from: ServerId(1).into(), body })
    }

    fn prolonged(&mut self, renewal: u32) -> Vec<String> {
        self.hears(RedisAnswer::Prolonged { renewal, mine: true })
    }

    fn renews(&mut self) -> Vec<String> {
        self.step(Input::Fired(RedisClientTimer::Renew(LOCK, 1)))
    }

    /// Returns the number of the renewal that the validity counts from.
    fn counted(&self) -> u32 {
        self.0.claims.held(LOCK).expect("it holds it").0.renewal
    }
}

#[test]
fn only_the_answer_to_the_newest_renewal_counts() {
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
fn an_answer_after_its_time_counts_for_nothing() {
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
    assert_eq!(harness.counted(), 1, "the time of another one was over");
}
