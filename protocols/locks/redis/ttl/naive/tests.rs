//! Answers and timers that come late.

use super::*;
use crate::common::testing::words;

const LOCK: LockId = LockId(1);
const NOTHING: [String; 0] = [];

struct Harness(NaiveClient);

impl Harness {
    /// Returns a client that has asked for the lock.
    fn asking() -> Self {
        let mut harness = Self(NaiveClient::new(RedisSettings::default(), ClientId(1)));
        harness.step(Input::Started(Incarnation(1)));
        assert_eq!(harness.acquires(), ["SETNX L1 c1#1"]);
        harness
    }

    fn step(&mut self, input: InputOf<TtlClient>) -> Vec<String> {
        let mut fx = Effects::<TtlClient>::default();
        self.0.step(input, &mut fx);
        words(&fx)
    }

    fn acquires(&mut self) -> Vec<String> {
        self.step(Input::Command(Command::Acquire { locks: LOCK.into() }))
    }

    fn hears_of(&mut self, value: RedisValue, answer: RedisAnswer) -> Vec<String> {
        let body = RedisMessage::Reply(RedisReply { lock: LOCK, value, answer });
        self.step(Input::Message { from: ServerId(1).into(), body })
    }

    fn hears(&mut self, serial: u32, answer: RedisAnswer) -> Vec<String> {
        self.hears_of(self.0.value(serial), answer)
    }
}

const TAKEN: RedisAnswer = RedisAnswer::Taken { token: None };

#[test]
fn a_late_grant_is_deleted_unless_it_predates_a_restart() {
    let mut harness = Harness::asking();
    let refused = ["Refused { lock: LockId(1), definite: false }"];
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::GiveUp(LOCK, 1))), refused);
    assert_eq!(harness.hears(1, TAKEN), ["DEL L1 for c1#1"]);
    let former = harness.0.value(1);
    harness.step(Input::Started(Incarnation(2)));
    assert_eq!(harness.hears_of(former, TAKEN), NOTHING, "that of a former life runs out");
}

#[test]
fn a_stale_timer_changes_nothing() {
    let mut harness = Harness::asking();
    assert_eq!(harness.hears(1, RedisAnswer::Held), NOTHING);
    let ignores = |harness: &mut Harness, timer| {
        let before = harness.0.clone();
        assert_eq!(harness.step(Input::Fired(timer)), NOTHING, "{timer:?}");
        assert_eq!(harness.0, before, "{timer:?}");
    };
    ignores(&mut harness, RedisClientTimer::Retry(LOCK, 2));
    ignores(&mut harness, RedisClientTimer::Repeat(LOCK, 1));
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Retry(LOCK, 1))), ["SETNX L1 c1#2"]);
    ignores(&mut harness, RedisClientTimer::Repeat(LOCK, 1));
    ignores(&mut harness, RedisClientTimer::GiveUp(LOCK, 2));
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::Repeat(LOCK, 2))), ["SETNX L1 c1#2"]);
    assert_eq!(harness.hears(2, TAKEN), ["EXPIRE L1 10s for c1#2"]);
    let granted = ["Granted { lock: LockId(1), token: None }"];
    assert_eq!(harness.hears(2, RedisAnswer::Expiring(true)), granted);
    assert_eq!(harness.step(Input::Command(Command::Release { lock: LOCK })), ["DEL L1 for c1#2"]);
    ignores(&mut harness, RedisClientTimer::ReleaseOver(LOCK, 1));
    let over = ["Released { lock: LockId(1), outcome: Unknown }"];
    assert_eq!(harness.step(Input::Fired(RedisClientTimer::ReleaseOver(LOCK, 2))), over);
}
