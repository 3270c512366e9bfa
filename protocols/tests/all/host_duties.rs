//! The duties of a host, and the inputs that nodes must bear, as far as they can be tested without
//! one.
//!
//! The numbers are those of the duties in `locklab_contract::contract`.

mod adversary;

use adversary::{Adversary, Move};
use locklab_contract::contract::{Erased, Machine};
use locklab_contract::family::{Description, Setting, Values};
use locklab_contract::prelude::*;
use locklab_protocols::locks::descriptions;
use proptest::prelude::*;
use proptest::test_runner::{RngAlgorithm, TestRunner};
use serde_json::{Map, Value};
use std::thread::{self, JoinHandle};

/// A disk that remembers every write.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Log(Vec<u32>);

impl Disk for Log {
    type Change = u32;

    fn apply(&mut self, change: u32) {
        self.0.push(change);
    }
}

/// A node that knows what was on its disk when it was built.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Reader(Vec<u32>);

impl Node for Reader {
    type Message = ();
    type Timer = Never;
    type Disk = Log;

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

fn read(disk: &Log) -> Reader {
    Reader(disk.0.clone())
}

/// Something that happens to a machine.
#[derive(Clone, Copy, Debug)]
enum Fate {
    Write(u32),
    Sync,
    Crash,
    LoseUnsynced,
    Wipe,
    Start,
}

fn fates() -> impl Strategy<Value = Vec<Fate>> {
    let fate = prop_oneof![
        6 => any::<u32>().prop_map(Fate::Write),
        2 => Just(Fate::Sync),
        1 => Just(Fate::Crash),
        1 => Just(Fate::LoseUnsynced),
        1 => Just(Fate::Wipe),
        2 => Just(Fate::Start),
    ];
    prop::collection::vec(fate, 0..60)
}

proptest! {
    /// Duties 1 and 3: a sync keeps a prefix of the writes, a power failure takes exactly what
    /// came after it, and a restarted node is built from what is left and from nothing else, in a
    /// life that it never had before.
    #[test]
    fn a_machine_loses_exactly_the_suffix_that_was_not_synced(fates in fates()) {
        let mut machine = Machine::<Reader>::default();
        let (mut written, mut synced) = (Vec::new(), 0);
        let mut last_life = Incarnation::default();
        for fate in fates {
            match fate {
                Fate::Write(change) => {
                    machine.write(change);
                    written.push(change);
                }
                Fate::Sync => {
                    machine.sync();
                    synced = written.len();
                }
                Fate::Crash => {
                    machine.crash();
                    prop_assert!(machine.node().is_none());
                }
                Fate::LoseUnsynced => {
                    prop_assert_eq!(machine.lose_unsynced(), written.len() - synced);
                    written.truncate(synced);
                }
                Fate::Wipe => {
                    prop_assert_eq!(machine.wipe(), !written.is_empty());
                    written.clear();
                    synced = 0;
                }
                Fate::Start => {
                    let life = machine.start(read);
                    prop_assert!(life > last_life);
                    last_life = life;
                    prop_assert_eq!(machine.node(), Some(&Reader(written.clone())));
                }
            }
        }
    }
}

/// Returns moves of an adversary that delivers, duplicates, reorders and loses messages at will,
/// and fires every timer that was ever armed, at any moment.
fn moves() -> impl Strategy<Value = Vec<Move>> {
    let a_move = prop_oneof![
        8 => any::<prop::sample::Index>().prop_map(Move::Deliver),
        2 => any::<prop::sample::Index>().prop_map(Move::DeliverCopy),
        1 => any::<prop::sample::Index>().prop_map(Move::Drop),
        3 => any::<prop::sample::Index>().prop_map(Move::FireServer),
        3 => any::<prop::sample::Index>().prop_map(Move::FireClient),
        4 => any::<prop::sample::Index>().prop_map(Move::Command),
        1 => any::<prop::sample::Index>().prop_map(Move::RestartServer),
        1 => any::<prop::sample::Index>().prop_map(Move::RestartClient),
        1 => (0_u64..20_000_000_000).prop_map(Move::SetClocks),
    ];
    prop::collection::vec(a_move, 0..200)
}

/// Checks duty 4, and more: no move of the adversary makes a node panic or a client break its word
/// to the application; where the lock promises it under these moves too, servers never give one
/// lock to two owners at once, and no token comes twice.
fn withstands<P: Protocol>(protocol: P, moves: &[Move]) {
    let exclusive = promises(&protocol, Guarantee::GrantExclusion);
    let tokens = promises(&protocol, Guarantee::TokenOrder);
    let mut adversary = Adversary::new(protocol);
    for a_move in moves {
        adversary.play(a_move);
        if exclusive {
            adversary.assert_one_owner();
        }
        if tokens {
            adversary.assert_unique_tokens();
        }
    }
}

/// Returns true for assumptions that the adversary keeps: it takes back no write that was synced.
fn is_left_alone(assumption: &Assumption) -> bool {
    matches!(assumption, Assumption::DisksKeepSyncedWrites)
}

/// Returns true if a lock promises this whatever the adversary does.
fn promises(protocol: &impl Protocol, guarantee: Guarantee) -> bool {
    let promises = protocol.promises();
    let mut of_it = promises.iter().filter(|promise| promise.guarantee == guarantee);
    of_it.any(|promise| promise.assumes.iter().all(is_left_alone))
}

/// Returns a lock, and each lock that differs from it by one setting with two or three choices.
fn with_each_choice(lock: &Description) -> Vec<Erased> {
    let build = lock.build.expect("it has a family");
    let mut all = vec![build(lock, &Map::new(), None).expect("its usual settings go together")];
    for Setting { key, values, .. } in lock.settings.clone() {
        let choices: Vec<Value> = match values {
            Values::Flag => [true, false].map(Value::from).into(),
            Values::Word(words) => words.into_iter().map(Value::from).collect(),
            Values::Duration { .. } | Values::Number { .. } => continue,
        };
        for choice in choices {
            let set = Map::from_iter([(key.clone(), choice)]);
            all.extend(build(lock, &set, None).ok().filter(|lock| !all.contains(lock)));
        }
    }
    all
}

/// Starts the adversary of a lock, on a thread that has the name of the lock.
fn adversary_of(lock: &Description) -> JoinHandle<()> {
    let locks = with_each_choice(lock);
    let name = locks[0].name().to_owned();
    let play = move || {
        let any_lock = prop::sample::select(locks.clone());
        let config = ProptestConfig {
            cases: ProptestConfig::default().cases.max(300),
            failure_persistence: None,
            // Unoptimised, the usual generator takes longer than all the locks.
            rng_algorithm: RngAlgorithm::XorShift,
            ..ProptestConfig::default()
        };
        let played = TestRunner::new(config).run(&(moves(), any_lock), |(moves, lock)| {
            withstands(locks[0].clone(), &moves);
            withstands(lock, &moves);
            Ok(())
        });
        played.unwrap_or_else(|error| panic!("{error}"));
    };
    thread::Builder::new().name(name).spawn(play).expect("it starts")
}

#[test]
fn locks_withstand_late_and_spurious_inputs() {
    let adversaries: Vec<_> = descriptions().iter().map(adversary_of).collect();
    let ended = adversaries.into_iter().map(|thread| {
        let name = thread.thread().name().expect("it has one").to_owned();
        (name, thread.join().is_ok())
    });
    let failed: Vec<String> =
        ended.filter(|(_, withstood)| !withstood).map(|(name, _)| name).collect();
    assert!(failed.is_empty(), "they do not withstand: {failed:?}");
}

#[test]
fn the_timeout_of_an_earlier_release_does_not_end_a_later_hold() {
    let mut locks = descriptions().into_iter().map(|lock| with_each_choice(&lock).remove(0));
    let mut adversary = Adversary::new(locks.find(|it| it.name() == "kubernetes-lease").unwrap());
    let client = ClientId(1);
    // It acquires, releases with a resend, and acquires again.
    adversary.command(client);
    adversary.settle();
    adversary.command(client);
    adversary.fire_client("Next");
    adversary.settle();
    adversary.command(client);
    adversary.settle();
    // A renewal misses its deadline, so the client begins to clear the record.
    adversary.fire_client("Next");
    adversary.fire_client("Over");

    adversary.fire_client("ReleaseTimeout");
    assert!(adversary.holds(client));
    adversary.settle();
    assert!(!adversary.holds(client));
}
