//! A client that looks for the primary.

use super::super::TtlReplicated;
use super::*;
use crate::common::message::RedisValue;
use locklab_contract::contract::Effect;

const LOCK: LockId = LockId(1);
const NOTHING: [String; 0] = [];

struct Harness(ReplicatedClient);

impl Harness {
    /// Returns a client in this life.
    fn in_life(life: u32) -> Self {
        let mut harness = Self(TtlReplicated::default().client(ClientId(1), &()));
        harness.step(Input::Started(Incarnation(life)));
        harness
    }

    /// Returns a client that has asked the first server for the lock.
    fn asking() -> Self {
        let mut harness = Self::in_life(1);
        assert_eq!(harness.acquires(), ["to s1: SET L1 c1#1 NX PX 10s and INCR"]);
        harness
    }

    fn step(&mut self, input: InputOf<ReplicatedClient>) -> Vec<String> {
        let mut fx = Effects::<ReplicatedClient>::default();
        self.0.step(input, &mut fx);
        let words = fx.as_slice().iter().filter_map(|effect| match effect {
            Effect::Send {
                to,
                body: ReplicatedMessage::Client(RedisMessage::Request(request)),
            } => Some(format!("to {to}: {request}")),
            _ => None,
        });
        words.collect()
    }

    fn acquires(&mut self) -> Vec<String> {
        self.step(Input::Command(Command::Acquire { locks: LOCK.into() }))
    }

    fn read_only(&mut self, from: u32, serial: u32) -> Vec<String> {
        let value = RedisValue { owner: Owner::first(ClientId(1)), serial };
        let reply = RedisReply { lock: LOCK, value, answer: RedisAnswer::ReadOnly };
        let body = ReplicatedMessage::Client(RedisMessage::Reply(reply));
        self.step(Input::Message { from: ServerId(from).into(), body })
    }
}

#[test]
fn it_follows_a_redirection_of_the_server_that_it_asks_once() {
    let mut harness = Harness::asking();
    assert_eq!(harness.read_only(1, 7), NOTHING, "an answer to another request");
    assert_eq!(harness.read_only(2, 1), NOTHING, "of a server that it does not ask");
    assert_eq!(harness.read_only(1, 1), ["to s2: SET L1 c1#1 NX PX 10s and INCR"]);
    assert_eq!(harness.read_only(2, 1), NOTHING, "both are replicas: it waits");
    let repeat = RedisClientTimer::Repeat(LOCK, 1);
    assert_eq!(harness.step(Input::Fired(repeat)), ["to s1: SET L1 c1#1 NX PX 10s and INCR"]);
    assert_eq!(harness.read_only(1, 1), ["to s2: SET L1 c1#1 NX PX 10s and INCR"]);
}

#[test]
fn it_shows_what_it_does_about_each_lock() {
    assert_eq!(Harness::in_life(1).0.claims().count(), 0);
    let harness = Harness::asking();
    let claims: Vec<(LockId, u32)> =
        harness.0.claims().map(|(lock, one)| (lock, one.serial)).collect();
    assert_eq!(claims, [(LOCK, 1)]);
}

#[test]
fn each_life_has_its_own_values() {
    assert_eq!(Harness::in_life(2).acquires(), ["to s1: SET L1 c1'2#1 NX PX 10s and INCR"]);
}
