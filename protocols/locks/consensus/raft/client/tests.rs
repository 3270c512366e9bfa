//! Tests of one client, with answers that come late or from a server that is not up to date.

use super::*;
use crate::raft::lock_table::Answer;
use crate::raft::message::Holder;
use locklab_contract::contract::Effect;
use locklab_contract::id::{Incarnation, Token};
use std::time::Duration;

const LOCK: LockId = LockId(1);

struct Harness(RaftClient);

impl Harness {
    /// Returns a client of three servers that has asked the first one for a lock.
    fn asking() -> Self {
        let mut harness = Self(RaftClient::new(ClientId(1), 3, RaftSettings::default()));
        assert_eq!(harness.step(Input::Started(Incarnation(1))), Vec::<String>::new());
        let sent = harness.step(Input::Command(Command::Acquire { locks: LOCK.into() }));
        assert_eq!(sent, ["to s1: open a session for c1, attempt 1"]);
        harness
    }

    /// Returns the same client with a session that holds the lock.
    fn with_a_lock() -> Self {
        let mut harness = Self::asking();
        let opened = Reply::Opened { owner: harness.0.me, attempt: 1, session: SessionId(7) };
        assert_eq!(harness.told(opened), ["to s1: #7.1 acquire L1"]);
        let granted = harness.told(answer(7, 1, Answer::Granted { token: Token(9) }));
        assert_eq!(granted, ["Granted { lock: LockId(1), token: Some(Token(9)) }"]);
        harness
    }

    /// Returns the client's messages and events, without its timers.
    fn step(&mut self, input: InputOf<RaftClient>) -> Vec<String> {
        let mut fx = Effects::<RaftClient>::default();
        self.0.step(input, &mut fx);
        let words = fx.as_slice().iter().filter_map(|effect| match effect {
            Effect::Send { to, body } => Some(format!("to {to}: {body}")),
            Effect::Notify(locklab_contract::contract::Event::Lock(event)) => {
                Some(format!("{event:?}"))
            }
            _ => None,
        });
        words.collect()
    }

    fn hears(&mut self, from: u32, body: RaftMessage) -> Vec<String> {
        self.step(Input::Message { from: NodeId::Server(ServerId(from)), body })
    }

    fn told(&mut self, reply: Reply) -> Vec<String> {
        self.hears(1, RaftMessage::Reply(reply))
    }
}

fn answer(session: u64, sequence: u64, answer: Answer) -> Reply {
    Reply::Answer { session: SessionId(session), sequence: Sequence(sequence), answer }
}

#[test]
fn a_reply_for_another_session_changes_nothing() {
    let mut harness = Harness::with_a_lock();
    let before = harness.0.clone();
    let nothing: [String; 0] = [];
    assert_eq!(harness.told(Reply::Gone { session: SessionId(6) }), nothing);
    assert_eq!(harness.0.session(), Some(SessionId(7)));
    assert_eq!(harness.0.held(), before.held());
    harness.step(Input::Command(Command::Release { lock: LOCK }));
    assert_eq!(harness.told(answer(6, 2, Answer::Released)), nothing);
    assert_eq!(harness.0.asked().get(&Sequence(2)), Some(&PendingRequest::Release(LOCK)));
    let released = ["Released { lock: LockId(1), outcome: Done }"];
    assert_eq!(harness.told(answer(7, 2, Answer::Released)), released);
    assert_eq!(harness.told(Reply::Gone { session: SessionId(7) }), nothing);
    assert_eq!(harness.0.session(), None);
}

#[test]
fn an_acquire_waits_for_the_release_that_timed_out() {
    let mut harness = Harness::with_a_lock();
    harness.0.settings.edit().release_timeout = Some(Duration::from_secs(1));
    let times_out = |harness: &mut Harness| {
        harness.hears(1, RaftMessage::Redirect(None));
        harness.step(Input::Fired(RaftClientTimer::GiveUp(Sequence(2))))
    };
    let release = harness.step(Input::Command(Command::Release { lock: LOCK }));
    assert_eq!(times_out(&mut harness), ["Released { lock: LockId(1), outcome: Unknown }"]);
    assert_eq!(harness.step(Input::Command(Command::Acquire { locks: LOCK.into() })), release);
    assert_eq!(times_out(&mut harness), [""; 0]);
    assert_eq!(harness.told(answer(7, 2, Answer::Released)), ["to s1: #7.3 acquire L1"]);
}

/// Each server names the next one: the client goes round once and no further, until it has waited.
#[test]
fn a_cycle_of_redirects_is_not_followed_forever() {
    let mut harness = Harness::asking();
    let redirect = |to| RaftMessage::Redirect(Some(ServerId(to)));
    for (from, to) in [(1, 2), (2, 3), (3, 1)] {
        let sent = harness.hears(from, redirect(to));
        assert_eq!(sent, [format!("to s{to}: open a session for c1, attempt 1")]);
    }
    let nothing: [String; 0] = [];
    assert_eq!(harness.hears(1, redirect(2)), nothing);
    assert_eq!(harness.0.leader(), ServerId(1));
    // There was no answer in the meantime, so the next server is asked; and it may redirect the
    // client again.
    assert_eq!(
        harness.step(Input::Fired(RaftClientTimer::Retry)),
        ["to s2: open a session for c1, attempt 2"]
    );
    assert_eq!(harness.hears(2, redirect(3)), ["to s3: open a session for c1, attempt 2"]);
    assert_eq!(harness.hears(1, redirect(2)), nothing, "s1 is not the one that it asks");
}

/// A client takes a session only while it asks for one, and only of an attempt whose time is not
/// over.
#[test]
fn a_session_that_opens_after_its_validity_is_closed() {
    let opened = |harness: &Harness, attempt, session| Reply::Opened {
        owner: harness.0.me,
        attempt,
        session: SessionId(session),
    };
    let mut late = Harness::asking();
    late.step(Input::Fired(RaftClientTimer::Validity(1)));
    let session = opened(&late, 1, 7);
    assert_eq!(late.told(session), ["to s1: close #7"]);
    assert_eq!(late.0.session(), None);

    let mut second = Harness::with_a_lock();
    assert_eq!(
        second.step(Input::Fired(RaftClientTimer::Renew)),
        ["to s1: keep #7 alive, attempt 2"]
    );
    let session = opened(&second, 2, 8);
    assert_eq!(second.told(session), ["to s1: close #8"]);
    assert_eq!(second.0.session(), Some(SessionId(7)));
}

/// The session is short, and the disks of the servers are slow.
#[test]
fn a_session_that_opens_late_is_still_renewed() {
    let mut harness = Harness::asking();
    let mut fx = Effects::<RaftClient>::default();
    harness.0.step(Input::Fired(RaftClientTimer::Renew), &mut fx);
    let again = matches!(fx.as_slice(), [Effect::Arm { timer: RaftClientTimer::Renew, .. }]);
    assert!(again, "{:?}", fx.as_slice());
    let opened = Reply::Opened { owner: harness.0.me, attempt: 1, session: SessionId(7) };
    harness.told(opened);
    let renewed = harness.step(Input::Fired(RaftClientTimer::Renew));
    assert_eq!(renewed, ["to s1: keep #7 alive, attempt 2"]);
}

/// The grant itself was lost. A grant to another incarnation or in another session does not count.
#[test]
fn a_lost_grant_is_recovered_by_a_query() {
    let mut harness = Harness::asking();
    let me = harness.0.me;
    harness.told(Reply::Opened { owner: me, attempt: 1, session: SessionId(7) });
    harness.told(answer(7, 1, Answer::Queued));
    let holder = |number, owner, session| {
        let holder = Some((owner, SessionId(session), Sequence(1), Token(9)));
        RaftMessage::Holder(Holder { number, lock: LOCK, holder })
    };
    let before = Owner { incarnation: Incarnation(0), ..me };
    let granted = ["Granted { lock: LockId(1), token: Some(Token(9)) }"];
    for (owner, session, learns) in [(before, 7, false), (me, 6, false), (me, 7, true)] {
        assert_eq!(harness.step(Input::Fired(RaftClientTimer::Query)).len(), 1);
        let number = harness.0.query_number;
        let nothing: [String; 0] = [];
        assert_eq!(harness.hears(1, holder(number - 1, me, 7)), nothing, "an older question");
        let heard = harness.hears(1, holder(number, owner, session));
        assert_eq!(heard, if learns { &granted[..] } else { &[] }, "{owner} in #{session}");
    }
}
