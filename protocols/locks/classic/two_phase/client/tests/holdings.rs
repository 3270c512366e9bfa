//! A client that holds a lock with three guards.

use super::*;

impl Harness {
    /// Returns a client that was granted the lock at its first request.
    fn holding() -> Self {
        let mut harness = Self::asking();
        let granted = ["Granted { lock: LockId(1), token: Some(Token(7)) }"];
        assert_eq!(harness.granted(1, 1), granted);
        harness
    }

    fn hears(&mut self, from: u32, body: TwoPhaseMessage) -> Vec<String> {
        self.step(Input::Message { from: NodeId::Server(ServerId(from)), body })
    }

    fn renewed(&mut self, from: u32, renewal: u32, kept: bool) -> Vec<String> {
        let request = self.0.request(1);
        self.hears(from, TwoPhaseMessage::Renewed { request, lock: LOCK, renewal, kept })
    }

    fn released(&mut self, from: u32, freed: bool) -> Vec<String> {
        let request = self.0.request(1);
        self.hears(from, TwoPhaseMessage::Released { request, lock: LOCK, freed })
    }

    fn releases(&mut self) -> Vec<String> {
        self.step(Input::Command(Command::Release { lock: LOCK }))
    }
}

const LOST: [&str; 1] = ["Lost { lock: LockId(1) }"];

fn to_guards(message: &str) -> Vec<String> {
    (2..=4).map(|guard| format!("to s{guard}: {message}")).collect()
}

fn ended(outcome: &str) -> Vec<String> {
    vec![format!("Released {{ lock: LockId(1), outcome: {outcome} }}")]
}

#[test]
fn a_lock_is_lost_when_the_validity_of_the_last_acknowledged_renewal_ends() {
    let mut harness = Harness::holding();
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 2)),
        NOTHING,
        "that of another"
    );
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 2, 1)),
        NOTHING,
        "of another request"
    );
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Renew(LOCK, 1)),
        to_guards("Renew L1 of c1#1, renewal 2")
    );
    assert_eq!(harness.renewed(3, 2, true), NOTHING);
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)),
        NOTHING,
        "it was prolonged"
    );
    assert_eq!(harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 2)), LOST);
    assert_eq!(Harness::holding().fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)), LOST);
}

#[test]
fn a_lock_is_lost_when_the_validity_of_an_unanswered_renewal_ends() {
    for renewal in [2, 3] {
        let mut harness = Harness::holding();
        harness.fires(TwoPhaseClientTimer::Renew(LOCK, 1));
        harness.fires(TwoPhaseClientTimer::Renew(LOCK, 1));
        assert_eq!(harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, renewal)), LOST);
        harness.renewed(2, renewal, true);
        assert!(harness.0.holdings().is_empty(), "a late answer does not bring it back");
    }

    let mut harness = Harness::holding();
    harness.fires(TwoPhaseClientTimer::Renew(LOCK, 1));
    assert_eq!(harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 3)), NOTHING);
    harness.renewed(2, 2, true);
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)),
        NOTHING,
        "it was prolonged"
    );
}

#[test]
fn a_lock_is_lost_when_no_guard_has_it_any_more() {
    let mut harness = Harness::holding();
    harness.fires(TwoPhaseClientTimer::Renew(LOCK, 1));
    assert_eq!(harness.renewed(2, 2, false), NOTHING);
    assert_eq!(harness.renewed(2, 2, false), NOTHING, "the same once more");
    assert_eq!(harness.renewed(3, 2, false), NOTHING);
    assert_eq!(harness.renewed(4, 1, false), NOTHING, "about another renewal");
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Again(LOCK, 1)),
        ["to s4: Renew L1 of c1#1, renewal 2"]
    );
    assert_eq!(harness.renewed(4, 2, false), LOST);
    assert_eq!(harness.releases(), ended("Failed"), "it was lost before");
}

#[test]
fn a_release_ends_when_all_guards_have_answered() {
    let ends = |answers: &[bool], copies: usize| {
        let mut harness = Harness::holding();
        assert_eq!(harness.releases(), to_guards("Release L1 of c1#1"));
        for _ in 1..copies {
            harness.fires(TwoPhaseClientTimer::Again(LOCK, 1));
        }
        let mut last = Vec::new();
        for (guard, freed) in (2..).zip(answers) {
            last = harness.released(guard, *freed);
        }
        last
    };
    assert_eq!(ends(&[true, false], 1), NOTHING);
    assert_eq!(ends(&[true, false, false], 1), ended("Done"));
    assert_eq!(ends(&[false, false, false], 1), ended("Failed"));
    assert_eq!(ends(&[false, false, false], 2), ended("Unknown"), "an earlier copy may have");
}

#[test]
fn an_unanswered_release_ends_at_its_timeout() {
    let mut harness = Harness::holding();
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::ReleaseOver(LOCK, 1)),
        NOTHING,
        "it is not being given back"
    );
    harness.releases();
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::ReleaseOver(LOCK, 2)),
        NOTHING,
        "of another request"
    );
    assert_eq!(
        harness.fires(TwoPhaseClientTimer::Validity(LOCK, 1, 1)),
        NOTHING,
        "it is not lost any more"
    );
    assert_eq!(harness.fires(TwoPhaseClientTimer::ReleaseOver(LOCK, 1)), ended("Unknown"));
    assert!(harness.0.holdings().is_empty());
}
