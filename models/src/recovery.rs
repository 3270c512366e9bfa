//! Fault-free continuations of a state, as witnesses for the liveness check.
//!
//! A continuation restarts crashed nodes, delivers every message at once, and fires timers in a
//! pseudorandom order, without the bounds of the search. A call that completes in one of them is
//! proved to be live.
//!
//! The converse cannot be proved, because retries and elections make the continuations infinite. A
//! call is reported as stuck if it completes in none of [`ATTEMPTS`] continuations, each with up to
//! [`FIRINGS`] timers (Killian and others, "Life, death, and the critical transition", 2007).
//!
//! Continuations step one system in place. Interning their states would cost more than it saves.

use crate::node::NetworkMessage;
use crate::observer::PendingCalls;
use crate::state::{MessageSlot, SystemState};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use locklab_core::contract::{Effect, Input, Protocol, Reading, TimerExpiry};
use locklab_core::id::NodeId;
use locklab_core::model::ModelConfig;
use locklab_core::panics;
use locklab_core::stable_hash::StableHasher;
use locklab_core::system::{Buffers, System, SystemEffect, SystemInput, SystemTimer, TimerOf};
use std::collections::VecDeque;
use std::time::Duration;

/// The number of continuations that are tried from a state.
pub(crate) const ATTEMPTS: u64 = 64;

/// The number of timers that fire in one continuation.
pub(crate) const FIRINGS: u64 = 400;

/// The number of steps in one continuation, in case messages never stop.
const STEPS: usize = 20_000;

/// How much more likely an application's timer is to fire than one of the lock. The former
/// advance the workload, whereas many of the latter abandon a request or depose a leader.
const APPLICATION_WEIGHT: usize = 4;

/// A continuation in progress.
struct Continuation<'a, P: Protocol> {
    config: &'a ModelConfig<P>,
    system: System<P>,
    buffers: Buffers<P>,
    timers: Vec<(NodeId, TimerOf<P>)>,
    /// The messages and zero-length timers that are due, in order.
    due: VecDeque<(NodeId, SystemInput<P>)>,
    calls: PendingCalls,
    random: u64,
    now: Reading,
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns those of the given calls that complete in no continuation of a state, or the
    /// description of a panic in one.
    pub(crate) fn stuck_calls(
        &self,
        state: &SystemState<T::Slot>,
        mut calls: PendingCalls,
    ) -> Result<PendingCalls, String> {
        for attempt in 0..ATTEMPTS {
            if calls.is_empty() {
                break;
            }
            calls = self.continuation(state, calls, attempt)?.run()?;
        }
        Ok(calls)
    }

    fn continuation(
        &self,
        state: &SystemState<T::Slot>,
        calls: PendingCalls,
        attempt: u64,
    ) -> Result<Continuation<'_, P>, String> {
        let config = self.configuration();
        let mut system = System::new(&config.setting);
        let (mut timers, mut due) = (Vec::new(), VecDeque::new());
        for (node, local) in self.nodes().iter().zip(state.nodes) {
            let local = self.expander().locals.get(local);
            system.put(*node, local.part.clone());
            timers.extend(local.timers.iter().map(|timer| (*node, timer.clone())));
            if !local.is_up() {
                let started = panics::catch(|| system.start(*node, &config.setting));
                due.push_back((*node, Input::Started(started.map_err(|it| it.reason(*node))?)));
            }
        }
        // Late messages may arrive first, or stay late.
        let skipped = if attempt.is_multiple_of(2) { 0 } else { state.late.into() };
        for slot in &state.in_flight()[skipped..] {
            let NetworkMessage { from, to, body } =
                self.expander().message(slot.unpack().message).clone();
            due.push_back((to, Input::Message { from, body }));
        }
        let now = config.readings.iter().copied().max().unwrap_or_default();
        let buffers = Buffers::default();
        Ok(Continuation { config, system, buffers, timers, due, calls, random: attempt, now })
    }
}

impl<P: Protocol> Continuation<'_, P> {
    /// Runs until all calls have completed or a limit is reached, and returns the remaining calls.
    fn run(mut self) -> Result<PendingCalls, String> {
        let mut firings = 0;
        for _ in 0..STEPS {
            if self.calls.is_empty() {
                break;
            }
            if let Some((node, input)) = self.due.pop_front() {
                self.try_step(node, input)?;
                continue;
            }
            let Some((node, timer)) = self.next_timer().filter(|_| firings < FIRINGS) else {
                break;
            };
            firings += 1;
            // Ever longer intervals, so that leases measured by clock readings expire too.
            self.now = self.now + Duration::from_secs(firings);
            self.try_step(node, Input::Fired(timer))?;
        }
        Ok(self.calls)
    }

    fn try_step(&mut self, node: NodeId, input: SystemInput<P>) -> Result<(), String> {
        panics::catch(|| self.step(node, input)).map_err(|panic| panic.reason(node))
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random = StableHasher::hash_of(&(self.random, self.config.setting.clients));
        (self.random % bound.max(1) as u64) as usize
    }

    fn next_timer(&mut self) -> Option<(NodeId, TimerOf<P>)> {
        let weight = |(_, timer): &(NodeId, TimerOf<P>)| match timer {
            SystemTimer::Application(_) => APPLICATION_WEIGHT,
            SystemTimer::Server(_) | SystemTimer::Client(_) => 1,
        };
        let chosen = self.below(self.timers.iter().map(weight).sum());
        let mut total = 0;
        let position = self.timers.iter().position(|timer| {
            total += weight(timer);
            total > chosen
        })?;
        Some(self.timers.swap_remove(position))
    }

    /// Takes a step, with the responses to its clock and random requests.
    fn step(&mut self, node: NodeId, input: SystemInput<P>) {
        let mut effects = VecDeque::new();
        self.system.step(node, input, &mut self.buffers, &mut effects);
        while let Some(effect) = effects.pop_front() {
            if let Some(response) = self.apply(node, effect) {
                self.system.step(node, response, &mut self.buffers, &mut effects);
            }
        }
    }

    fn apply(&mut self, node: NodeId, effect: SystemEffect<P>) -> Option<SystemInput<P>> {
        match effect {
            Effect::Send { to, body } => {
                self.due.push_back((to, Input::Message { from: node, body }))
            }
            Effect::Arm { timer, when, .. } => {
                self.disarm(node, &timer);
                match when {
                    TimerExpiry::After(span) if span.longest.is_zero() => {
                        self.due.push_back((node, Input::Fired(timer)));
                    }
                    _ => self.timers.push((node, timer)),
                }
            }
            Effect::Disarm(timer) => self.disarm(node, &timer),
            Effect::Write(change) => self.system.write(node, change),
            Effect::Sync => self.system.sync(node),
            Effect::Notify(event) => _ = self.calls.end(node, &event),
            Effect::ReadClock(clock) => return Some(Input::Clock(clock, self.now)),
            Effect::Draw(choices) => {
                return Some(Input::Drawn(self.below(choices as usize) as u32));
            }
        }
        None
    }

    fn disarm(&mut self, node: NodeId, timer: &TimerOf<P>) {
        self.timers.retain(|(at, armed)| *at != node || armed != timer);
        self.due.retain(|(at, input)| {
            *at != node || !matches!(input, Input::Fired(armed) if armed == timer)
        });
    }
}
