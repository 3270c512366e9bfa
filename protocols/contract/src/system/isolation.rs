//! Runs a copy of a client that receives no more messages, to see when it gives up its locks.

use crate::contract::{
    Clock, Effect, Effects, Event, Input, LockEvent, Node, Reading, TimerExpiry,
};
use crate::id::LockId;
use std::collections::VecDeque;
use std::time::Duration;

/// The number of steps after which the check stops without a result.
const MAX_STEPS: usize = 2_000;

/// A period during which a client is partitioned, measured on its own clocks.
#[derive(Clone, Copy, Debug)]
pub struct Isolation {
    monotonic: Reading,
    wall: Reading,
    length: Duration,
}

impl Isolation {
    /// Creates a period that begins at these clock readings.
    pub fn new(monotonic: Reading, wall: Reading, length: Duration) -> Self {
        Self { monotonic, wall, length }
    }

    fn start(&self, clock: Clock) -> Reading {
        match clock {
            Clock::Monotonic => self.monotonic,
            Clock::Wall => self.wall,
        }
    }

    /// Returns one of the `held` locks that the client has not reported as lost by the end of the
    /// period. Each timer comes with its remaining time, and a random timer fires as early as it can.
    pub(super) fn kept_lock<N: Node>(
        &self,
        mut client: N,
        mut timers: Vec<(N::Timer, Duration)>,
        mut held: Vec<LockId>,
    ) -> Option<LockId> {
        let mut effects = Effects::<N>::default();
        let mut answers = VecDeque::new();
        let mut now = Duration::ZERO;
        for _ in 0..MAX_STEPS {
            let kept = *held.first()?;
            let input = match answers.pop_front() {
                Some(answer) => answer,
                None => {
                    let next = (0..timers.len()).min_by_key(|at| timers[*at].1);
                    let Some(next) = next.filter(|at| timers[*at].1 <= self.length) else {
                        return Some(kept);
                    };
                    let (timer, due) = timers.remove(next);
                    now = now.max(due);
                    Input::Fired(timer)
                }
            };
            client.step(input, &mut effects);
            for effect in effects.drain() {
                match effect {
                    Effect::Arm { timer, clock, when } => {
                        timers.retain(|(armed, _)| *armed != timer);
                        timers.push((timer, self.due(now, clock, when)));
                    }
                    Effect::Disarm(timer) => timers.retain(|(armed, _)| *armed != timer),
                    Effect::ReadClock(it) => {
                        answers.push_back(Input::Clock(it, self.start(it) + now))
                    }
                    Effect::Draw(_) => answers.push_back(Input::Drawn(0)),
                    Effect::Notify(Event::Lock(LockEvent::Lost { lock })) => {
                        held.retain(|it| *it != lock)
                    }
                    Effect::Send { .. }
                    | Effect::Write(_)
                    | Effect::Sync
                    | Effect::Notify(_)
                    | Effect::Close(..) => {}
                }
            }
        }
        None
    }

    fn due(&self, now: Duration, clock: Clock, when: TimerExpiry) -> Duration {
        match when {
            TimerExpiry::After(span) => now.saturating_add(span.shortest),
            TimerExpiry::At(at) => Duration::from_nanos(at.0.saturating_sub(self.start(clock).0)),
        }
    }
}
