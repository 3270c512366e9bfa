//! Late replies and stale timers.

use super::*;
use crate::common::testing::words;

const LOCK: LockId = LockId(1);

fn settings() -> RedisSettings {
    RedisSettings {
        lease: Duration::from_secs(8),
        request_timeout: Duration::from_millis(500),
        ..RedisSettings::default()
    }
}

struct Harness(PlainClient);

impl Harness {
    fn new() -> Self {
        Self(PlainClient::new(settings(), ClientId(1)))
    }

    /// Returns the messages that follow, and the events that the application receives.
    fn then(&mut self, act: impl FnOnce(&mut PlainClient, &mut Fx)) -> Vec<String> {
        let mut fx = Fx::default();
        act(&mut self.0, &mut fx);
        words(&fx)
    }

    fn acquires(&mut self) -> Vec<String> {
        self.then(|client, fx| client.acquire(LOCK, fx))
    }

    fn receives(&mut self, serial: u32, answer: RedisAnswer) -> Vec<String> {
        let value = self.0.value(serial);
        self.receives_for(value, answer)
    }

    fn receives_for(&mut self, value: RedisValue, answer: RedisAnswer) -> Vec<String> {
        let body = RedisMessage::Reply(RedisReply { lock: LOCK, value, answer });
        self.then(|client, fx| client.step(Input::Message { from: ServerId(1).into(), body }, fx))
    }

    fn fires(&mut self, timer: Timer) -> Vec<String> {
        self.then(|client, fx| client.step(Input::Fired(timer), fx))
    }

    /// Returns a client that was granted the lock at its first request.
    fn holding() -> Self {
        let mut harness = Self::new();
        harness.acquires();
        assert_eq!(
            harness.receives(1, TAKEN),
            ["Granted { lock: LockId(1), token: Some(Token(5)) }"]
        );
        harness
    }

    fn phase(&self) -> Option<Phase> {
        self.0.claims.get(&LOCK).map(|claim| claim.phase)
    }

    /// Checks that a timer neither sends nor changes anything.
    #[track_caller]
    fn ignores(&mut self, timer: Timer) {
        let before = self.0.clone();
        assert_eq!(self.fires(timer), NOTHING);
        assert_eq!(self.0, before);
    }
}

const TAKEN: RedisAnswer = RedisAnswer::Taken { token: Some(Token(5)) };
const NOTHING: [String; 0] = [];

#[test]
fn only_the_newest_request_awaits_a_reply() {
    let mut harness = Harness::new();
    let waits = |harness: &Harness, serial| {
        matches!(
            harness.0.phase_of(LOCK, harness.0.value(serial)),
            Some(Phase::Asking | Phase::Releasing)
        )
    };
    assert!(!waits(&harness, 1), "it has asked for nothing");
    harness.acquires();
    assert!(waits(&harness, 1) && !waits(&harness, 2));
    harness.receives(1, TAKEN);
    assert!(!waits(&harness, 1), "it has the lock");
    harness.then(|client, fx| client.release(LOCK, fx));
    assert!(waits(&harness, 1) && !waits(&harness, 2));
}

#[test]
fn a_late_grant_is_deleted_unless_it_was_lost_or_predates_a_restart() {
    let deletion = ["DEL L1 if it is c1#1"];
    let mut releasing = Harness::holding();
    releasing.then(|client, fx| client.release(LOCK, fx));
    let mut once = Harness(releasing.0.clone());
    assert_eq!(releasing.receives(1, TAKEN), deletion, "once more");
    let released = |outcome| [format!("Released {{ lock: LockId(1), outcome: {outcome} }}")];
    let gone = RedisAnswer::Deleted(false);
    assert_eq!(releasing.receives(1, gone), released("Unknown"), "the first may have done it");
    assert_eq!(once.receives(1, gone), released("Failed"), "there was no other");

    let mut given_up = Harness::new();
    given_up.acquires();
    let gives_up = ["DEL L1 if it is c1#1", "Refused { lock: LockId(1), definite: false }"];
    assert_eq!(given_up.fires(Timer::GiveUp(LOCK, 1)), gives_up);
    assert_eq!(given_up.receives(1, TAKEN), deletion);

    let mut lost = Harness::holding();
    assert_eq!(lost.fires(Timer::Validity(LOCK, 1, 0)), ["Lost { lock: LockId(1) }"]);
    assert_eq!(lost.receives(1, TAKEN), NOTHING, "the lease is left to expire");
    let again = RedisAnswer::Taken { token: Some(Token(6)) };
    assert_eq!(lost.receives(1, again), deletion, "a copy has set the key again");
    assert_eq!(lost.receives(2, TAKEN), ["DEL L1 if it is c1#2"], "another request");

    let mut restarted = Harness::new();
    let former = restarted.0.value(1);
    restarted.then(|client, fx| client.step(Input::Started(Incarnation(2)), fx));
    assert_eq!(
        restarted.receives_for(former, TAKEN),
        NOTHING,
        "a grant to a previous incarnation expires too"
    );
    assert_eq!(Harness::holding().receives(1, TAKEN), NOTHING, "a duplicate grant is ignored");
}

#[test]
fn an_unanswered_request_is_retransmitted_with_the_same_value() {
    let mut plain = Harness::new();
    plain.acquires();
    for _ in 0..9 {
        let again = plain.fires(Timer::Repeat(LOCK, 1));
        assert_eq!(again, ["SET L1 c1#1 NX PX 8s and INCR"]);
    }
}

#[test]
fn a_stale_timer_changes_nothing() {
    let mut harness = Harness::new();
    harness.acquires();
    harness.receives(1, RedisAnswer::Held);
    assert_eq!(harness.phase(), Some(Phase::Waiting));
    for late in [Timer::Repeat(LOCK, 1), Timer::ReleaseOver(LOCK, 1)] {
        harness.ignores(late);
    }
    harness.ignores(Timer::Retry(LOCK, 2));
    assert_eq!(harness.fires(Timer::Retry(LOCK, 1)), ["SET L1 c1#2 NX PX 8s and INCR"]);
    for late in [
        Timer::Repeat(LOCK, 1),
        Timer::Retry(LOCK, 1),
        Timer::GiveUp(LOCK, 2),
        Timer::Validity(LOCK, 1, 0),
        Timer::Validity(LOCK, 2, 1),
        Timer::Renew(LOCK, 1),
    ] {
        harness.ignores(late);
    }
    harness.receives(2, TAKEN);
    harness.ignores(Timer::Validity(LOCK, 1, 0));
    harness.ignores(Timer::Validity(LOCK, 2, 1));
    harness.0.claim(LOCK).renewal = 1;
    harness.ignores(Timer::Validity(LOCK, 2, 0));
    harness.then(|client, fx| client.release(LOCK, fx));
    harness.ignores(Timer::ReleaseOver(LOCK, 1));
    harness.ignores(Timer::Repeat(LOCK, 1));
    let over = ["Released { lock: LockId(1), outcome: Unknown }"];
    assert_eq!(harness.fires(Timer::ReleaseOver(LOCK, 2)), over);
    harness.ignores(Timer::ReleaseOver(LOCK, 2));
}
