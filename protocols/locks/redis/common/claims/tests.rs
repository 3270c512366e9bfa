//! The claims of one client, and answers and timers that come late.

use super::super::message::RedisMessage;
use super::super::testing::words;
use super::*;
use std::time::Duration;

const LOCK: LockId = LockId(1);

/// Returns settings with which eight requests fit into half a lease.
fn settings() -> RedisSettings {
    RedisSettings {
        lease: Duration::from_secs(8),
        request_timeout: Duration::from_millis(500),
        ..RedisSettings::default()
    }
}

struct Harness(Claims);

impl Harness {
    fn new() -> Self {
        Self(Claims::new(settings(), ClientId(1)))
    }

    /// Returns the messages that follow, and the events that the application hears.
    fn then(&mut self, act: impl FnOnce(&mut Claims, &mut Fx<RedisMessage>)) -> Vec<String> {
        let mut fx = Fx::default();
        act(&mut self.0, &mut fx);
        words(&fx)
    }

    fn acquires(&mut self) -> Vec<String> {
        self.then(|claims, fx| claims.acquire(LOCK, fx))
    }

    fn hears(&mut self, serial: u32, answer: RedisAnswer) -> Vec<String> {
        let value = self.0.value(serial);
        self.hears_of(value, answer)
    }

    fn hears_of(&mut self, value: RedisValue, answer: RedisAnswer) -> Vec<String> {
        self.then(|claims, fx| {
            claims.hear(&RedisReply { lock: LOCK, value, answer }, fx);
        })
    }

    fn fires(&mut self, timer: RedisClientTimer) -> Vec<String> {
        self.then(|claims, fx| claims.fire(timer, fx))
    }

    /// Returns a client that was granted the lock at its first request.
    fn holding() -> Self {
        let mut harness = Self::new();
        harness.acquires();
        assert_eq!(harness.hears(1, TAKEN), ["Granted { lock: LockId(1), token: Some(Token(5)) }"]);
        harness
    }

    fn phase(&self) -> Option<Phase> {
        self.0.claims.get(&LOCK).map(|claim| claim.phase)
    }

    /// Checks that a timer neither sends nor changes anything.
    #[track_caller]
    fn ignores(&mut self, timer: RedisClientTimer) {
        let before = self.0.clone();
        assert_eq!(self.fires(timer), NOTHING);
        assert_eq!(self.0, before);
    }
}

const TAKEN: RedisAnswer = RedisAnswer::Taken { token: Some(Token(5)) };
const NOTHING: [String; 0] = [];

#[test]
fn it_waits_for_the_answer_to_its_newest_request_alone() {
    let mut harness = Harness::new();
    let waits = |harness: &Harness, serial| harness.0.waits(LOCK, harness.0.value(serial));
    assert!(!waits(&harness, 1), "it has asked for nothing");
    harness.acquires();
    assert!(waits(&harness, 1) && !waits(&harness, 2));
    harness.hears(1, TAKEN);
    assert!(!waits(&harness, 1), "it has the lock");
    harness.then(|claims, fx| claims.release(LOCK, fx));
    assert!(waits(&harness, 1) && !waits(&harness, 2));
}

#[test]
fn a_late_grant_goes_back_unless_it_runs_out_by_itself() {
    let goes_back = ["DEL L1 if it is c1#1"];
    let mut releasing = Harness::holding();
    releasing.then(|claims, fx| claims.release(LOCK, fx));
    let mut once = Harness(releasing.0.clone());
    assert_eq!(releasing.hears(1, TAKEN), goes_back, "once more");
    let released = |outcome| [format!("Released {{ lock: LockId(1), outcome: {outcome} }}")];
    let gone = RedisAnswer::Deleted(false);
    assert_eq!(releasing.hears(1, gone), released("Unknown"), "the first may have done it");
    assert_eq!(once.hears(1, gone), released("Failed"), "there was no other");

    let mut given_up = Harness::new();
    given_up.acquires();
    let gives_up = ["DEL L1 if it is c1#1", "Refused { lock: LockId(1), definite: false }"];
    assert_eq!(given_up.fires(RedisClientTimer::GiveUp(LOCK, 1)), gives_up);
    assert_eq!(given_up.hears(1, TAKEN), goes_back);

    let mut lost = Harness::holding();
    assert_eq!(lost.fires(RedisClientTimer::Validity(LOCK, 1, 0)), ["Lost { lock: LockId(1) }"]);
    assert_eq!(lost.hears(1, TAKEN), NOTHING, "it runs out by itself");
    assert_eq!(lost.hears(2, TAKEN), ["DEL L1 if it is c1#2"], "another request");

    let mut reborn = Harness::new();
    let former = reborn.0.value(1);
    reborn.0.start(Incarnation(2));
    assert_eq!(reborn.hears_of(former, TAKEN), NOTHING, "that of a former life, too");
    assert_eq!(Harness::holding().hears(1, TAKEN), NOTHING, "it is no news");
}

/// The answer to a request of half a lease ago would come too late for a renewal.
#[test]
fn a_lock_that_renews_asks_anew_after_half_a_lease() {
    let mut renewing = Harness(Claims::new(settings(), ClientId(1)).renewing());
    renewing.acquires();
    for _ in 1..8 {
        let again = renewing.fires(RedisClientTimer::Repeat(LOCK, 1));
        assert_eq!(again, ["SET L1 c1#1 NX PX 8s and INCR"]);
    }
    let anew = ["DEL L1 if it is c1#1", "SET L1 c1#2 NX PX 8s and INCR"];
    assert_eq!(renewing.fires(RedisClientTimer::Repeat(LOCK, 1)), anew);

    let mut plain = Harness::new();
    plain.acquires();
    for _ in 0..9 {
        let again = plain.fires(RedisClientTimer::Repeat(LOCK, 1));
        assert_eq!(again, ["SET L1 c1#1 NX PX 8s and INCR"]);
    }
}

#[test]
fn a_timer_of_another_request_changes_nothing() {
    let mut harness = Harness::new();
    harness.acquires();
    harness.hears(1, RedisAnswer::Held);
    assert_eq!(harness.phase(), Some(Phase::Waiting));
    for late in [RedisClientTimer::Repeat(LOCK, 1), RedisClientTimer::ReleaseOver(LOCK, 1)] {
        harness.ignores(late);
    }
    harness.ignores(RedisClientTimer::Retry(LOCK, 2));
    assert_eq!(harness.fires(RedisClientTimer::Retry(LOCK, 1)), ["SET L1 c1#2 NX PX 8s and INCR"]);
    for late in [
        RedisClientTimer::Repeat(LOCK, 1),
        RedisClientTimer::Retry(LOCK, 1),
        RedisClientTimer::GiveUp(LOCK, 2),
        RedisClientTimer::Validity(LOCK, 1, 0),
        RedisClientTimer::Validity(LOCK, 2, 1),
        RedisClientTimer::Renew(LOCK, 1),
    ] {
        harness.ignores(late);
    }
    harness.hears(2, TAKEN);
    harness.ignores(RedisClientTimer::Validity(LOCK, 1, 0));
    harness.ignores(RedisClientTimer::Validity(LOCK, 2, 1));
    harness.then(|claims, _| claims.renewed(LOCK, 1, &mut Fx::<RedisMessage>::default()));
    harness.ignores(RedisClientTimer::Validity(LOCK, 2, 0));
    harness.then(|claims, fx| claims.release(LOCK, fx));
    harness.ignores(RedisClientTimer::ReleaseOver(LOCK, 1));
    harness.ignores(RedisClientTimer::Repeat(LOCK, 1));
    let over = ["Released { lock: LockId(1), outcome: Unknown }"];
    assert_eq!(harness.fires(RedisClientTimer::ReleaseOver(LOCK, 2)), over);
    harness.ignores(RedisClientTimer::ReleaseOver(LOCK, 2));
}

#[test]
fn a_renewal_that_comes_due_while_it_asks_is_remembered() {
    let mut harness = Harness(Claims::new(settings(), ClientId(1)).renewing());
    harness.acquires();
    harness.ignores(RedisClientTimer::Renew(LOCK, 2));
    assert_eq!(harness.fires(RedisClientTimer::Renew(LOCK, 1)), NOTHING);
    assert!(harness.0.claims[&LOCK].due);
}
