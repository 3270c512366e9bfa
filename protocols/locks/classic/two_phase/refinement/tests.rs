//! Each test takes a correct step, and then falsifies its input or its effects.

use super::*;
use crate::two_phase::message::{Decision, ParticipantVote, TwoPhaseMessage};
use crate::two_phase::testing::{attempt, preparation, tokens};
use locklab_contract::contract::{Effect, Effects, InputOf, Node};
use locklab_contract::id::{ClientId, Incarnation, NodeId};

#[derive(Clone)]
struct Taken {
    before: TwoPhaseServer,
    input: InputOf<TwoPhaseServer>,
    after: TwoPhaseServer,
    effects: Effects<TwoPhaseServer>,
}

impl Taken {
    /// The start of one of a coordinator and two participants.
    fn start(id: u32) -> Self {
        let settings = TwoPhaseSettings { participants: 2, ..TwoPhaseSettings::default() };
        let server = TwoPhaseServer::new(settings, ServerId(id), &ServerDisk::default());
        Self::new(&server, Input::Started(Incarnation(1)))
    }

    fn new(before: &TwoPhaseServer, input: InputOf<TwoPhaseServer>) -> Self {
        let (mut after, mut effects) = (before.clone(), Effects::<TwoPhaseServer>::default());
        after.step(input.clone(), &mut effects);
        assert_eq!(broken_rule(&Step::new(before, &input, &after, &effects)), None);
        Self { before: before.clone(), input, after, effects }
    }

    fn then(&self, from: impl Into<NodeId>, body: TwoPhaseMessage) -> Self {
        Self::new(&self.after, Input::Message { from: from.into(), body })
    }

    #[track_caller]
    fn breaks(&self, rule: &str, falsify: impl FnOnce(&mut Self)) {
        let mut it = self.clone();
        falsify(&mut it);
        let broken = broken_rule(&Step::new(&it.before, &it.input, &it.after, &it.effects));
        assert!(broken.is_some_and(|broken| broken.contains(rule)), "{broken:?}");
    }

    fn drop_syncs(&mut self) {
        let all = Vec::from_iter(self.effects.drain());
        all.into_iter().filter(|it| *it != Effect::Sync).for_each(|it| self.effects.push(it));
    }

    fn replace_message(&mut self, message: TwoPhaseMessage) {
        let Input::Message { body, .. } = &mut self.input else { panic!("not a message") };
        *body = message;
    }
}

fn yes(number: u32) -> TwoPhaseMessage {
    TwoPhaseMessage::Vote(attempt(number), ParticipantVote::Yes(tokens()))
}

fn decision() -> Taken {
    let wanted = preparation(1, 1, 1);
    let (request, age, locks) = (wanted.request, wanted.age, wanted.locks);
    let acquire = TwoPhaseMessage::Acquire { request, age, locks, copy: 1 };
    Taken::start(1).then(ClientId(1), acquire).then(ServerId(2), yes(1)).then(ServerId(3), yes(1))
}

fn promise() -> Taken {
    Taken::start(2).then(ServerId(1), TwoPhaseMessage::Prepare(preparation(1, 1, 1)))
}

#[test]
fn a_commit_needs_every_vote_for_its_own_attempt_and_a_sync() {
    decision().breaks("a yes from every participant", |it| it.replace_message(yes(2)));
    decision().breaks("syncs a commit before it tells", Taken::drop_syncs);
}

#[test]
fn a_commit_stays_in_the_log_until_the_last_acknowledgement() {
    let ack = || TwoPhaseMessage::Acknowledge(attempt(1));
    let last = decision().then(ServerId(2), ack()).then(ServerId(3), ack());
    last.breaks("until every participant", |it| it.before = decision().after);
}

#[test]
fn a_restart_must_skip_the_earlier_attempts() {
    Taken::start(1).breaks("never used again", |it| it.input = Input::Started(Incarnation(2)));
}

#[test]
fn a_promise_needs_a_free_lock_and_a_sync() {
    promise().breaks("before it votes", Taken::drop_syncs);
    let other = Taken::start(2).then(ServerId(1), TwoPhaseMessage::Prepare(preparation(2, 2, 1)));
    promise().breaks("neither held nor in doubt", |it| it.before = other.after);
}

#[test]
fn a_participant_in_doubt_needs_a_decision_to_abort() {
    let abort = promise().then(ServerId(1), TwoPhaseMessage::Decide(attempt(1), Decision::Abort));
    abort.breaks("on its own", |it| it.replace_message(TwoPhaseMessage::Inquire(attempt(1))));
}

#[test]
fn an_answer_to_a_peer_needs_a_synced_renunciation() {
    let answer = Taken::start(2).then(ServerId(3), TwoPhaseMessage::Inquire(attempt(1)));
    answer.breaks("syncs a renunciation", Taken::drop_syncs);
    let silence = promise().then(ServerId(3), TwoPhaseMessage::Inquire(attempt(1)));
    silence.breaks("finished or renounced", |it| {
        it.effects.send(ServerId(3), TwoPhaseMessage::Decide(attempt(1), Decision::Abort));
    });
}

#[test]
fn a_server_that_forgets_its_promise_has_not_recovered() {
    let disk = persistent(&promise().after);
    assert!(is_recovered(&promise().after, &disk) && !is_recovered(&promise().before, &disk));
}
