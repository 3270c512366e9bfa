//! With `--cfg madsim`, a state machine that reads the system clock or system randomness by accident
//! still replays exactly.

use locklab_contract::prelude::*;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use std::hash::{BuildHasher, RandomState};
use std::time::{Instant, SystemTime};

/// Grants every request, with a token from this source.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Impure {
    WallClock,
    MonotonicClock,
    Entropy,
}

impl Impure {
    #[expect(clippy::disallowed_methods, reason = "this is the bug under test")]
    fn token(self) -> u64 {
        let state = match self {
            Self::WallClock => format!("{:?}", SystemTime::now()),
            Self::MonotonicClock => format!("{:?}", Instant::now()),
            Self::Entropy => return RandomState::new().hash_one(0),
        };
        locklab_contract::stable_hash::StableHasher::hash_of(&state)
    }
}

impl Node for Impure {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Command(Command::Acquire { locks }) => {
                let token = Some(Token(self.token() >> 1));
                effects.notify(LockEvent::Granted { lock: locks.only(), token });
            }
            Input::Command(Command::Release { lock }) => {
                effects.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            _ => {}
        }
    }
}

impl Protocol for Impure {
    type Message = Never;
    type Server = Self;
    type Client = Self;

    fn name(&self) -> &'static str {
        "impure"
    }

    fn server(&self, _: ServerId, (): &()) -> Self {
        *self
    }

    fn client(&self, _: ClientId, (): &()) -> Self {
        *self
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}

#[test]
fn it_replays_from_its_seed_and_from_its_schedule() {
    let scenario = Scenario::new("calm");
    for lock in [Impure::WallClock, Impure::MonotonicClock, Impure::Entropy] {
        assert!((0..100).any(|_| lock.token() != lock.token()), "{lock:?} varies outside a run");
        let (first, schedule) = lock.record_schedule(&scenario, 7, Recording::Nothing);
        assert_eq!(lock.run(&scenario, 7, Recording::Nothing).hash, first.hash, "{lock:?}");
        assert_eq!(
            lock.replay(&scenario, &schedule, Recording::Nothing).hash,
            first.hash,
            "{lock:?}"
        );
    }
}
