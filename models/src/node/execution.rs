//! Executes a step once for each combination of results of its clock and random requests.

use super::Stepper;
use crate::reduction::storage::{ends_section, rejection, request_of};
use crate::timing::Timing;
use locklab_contract::contract::{Effect, Event, Input, Protocol, TimerExpiry, WorkEvent};
use locklab_contract::id::NodeId;
use locklab_contract::system::{Buffers, NodeMachine, SystemEffect, SystemInput, TimerOf};

/// The number of ticks without an effect that one step can skip.
const MAX_IDLE_TICKS: usize = 1_000;

/// A step executed with one combination of clock readings and random values.
#[derive(Clone, Debug)]
pub(crate) struct Execution<P: Protocol> {
    /// The node after it.
    pub(crate) part: NodeMachine<P>,
    /// The effects, including clock and random requests.
    pub(crate) effects: Vec<SystemEffect<P>>,
    /// The index of each random request among the effects, and the value that it received.
    pub(crate) draws: Vec<(usize, u32)>,
    /// The number of effects already scanned for clock and random requests.
    searched: usize,
    /// The number of effects already scanned for zero-length timers.
    fired: usize,
}

impl<P: Protocol> Execution<P> {
    /// Returns true unless client `n` requests a lock other than `n` and `n + 1`.
    fn keeps_to_chain(&self, node: NodeId) -> bool {
        self.effects.iter().all(|effect| match (effect, node) {
            (Effect::Notify(Event::Work(WorkEvent::Acquires { lock })), NodeId::Client(client)) => {
                (client.0..=client.0 + 1).contains(&lock.0)
            }
            _ => true,
        })
    }

    /// Returns true if both have the same result, regardless of their draws.
    fn has_same_result(&self, other: &Self) -> bool {
        (&self.part, &self.effects, self.searched, self.fired)
            == (&other.part, &other.effects, other.searched, other.fired)
    }
}

impl<P: Protocol, T: Timing<P>> Stepper<'_, P, T> {
    /// Executes the step once for each combination of results of its clock and random requests.
    pub(crate) fn executions(
        &self,
        node: NodeId,
        before: &NodeMachine<P>,
        input: SystemInput<P>,
    ) -> Vec<Execution<P>> {
        let (part, effects, draws) = (before.clone(), Vec::new(), Vec::new());
        let begun = Execution { part, effects, draws, searched: 0, fired: 0 };
        let mut open = vec![self.past_idle_ticks(node, begun, input)];
        let mut done = Vec::new();
        while let Some(mut run) = open.pop() {
            let question = run.effects[run.searched..]
                .iter()
                .position(|effect| matches!(effect, Effect::ReadClock(_) | Effect::Draw(_)));
            let Some(question) = question else {
                run.searched = run.effects.len();
                match self.due(&mut run) {
                    Some(timer) => open.push(self.stepped(node, run, Input::Fired(timer))),
                    None => done.push(run),
                }
                continue;
            };
            run.searched += question + 1;
            let answers: Vec<SystemInput<P>> = match &run.effects[run.searched - 1] {
                Effect::Draw(choices) => (0..*choices).map(Input::Drawn).collect(),
                Effect::ReadClock(clock) => self
                    .config
                    .readings
                    .iter()
                    .map(|reading| Input::Clock(*clock, *reading))
                    .collect(),
                _ => Vec::new(),
            };
            // Different draws often have the same result.
            let others = open.len();
            for answer in answers.into_iter().rev() {
                let mut run = run.clone();
                if let Input::Drawn(draw) = answer {
                    run.draws.push((run.searched - 1, draw));
                }
                let run = self.stepped(node, run, answer);
                if !open[others..].iter().any(|other| other.has_same_result(&run)) {
                    open.push(run);
                }
            }
        }
        done.retain(|run| !self.config.chains_locks || run.keeps_to_chain(node));
        done
    }

    /// Takes a step. A library that is driven by ticks counts them until a timeout expires, so all
    /// ticks up to the first with an effect are one step, and one fault.
    fn past_idle_ticks(
        &self,
        node: NodeId,
        begun: Execution<P>,
        input: SystemInput<P>,
    ) -> Execution<P> {
        let skips = matches!(node, NodeId::Server(_)) && self.config.skips_idle_ticks;
        let (Input::Fired(tick), true) = (&input, skips) else {
            return self.stepped(node, begun, input);
        };
        let mut run = begun;
        for _ in 0..MAX_IDLE_TICKS {
            let before = run.part.clone();
            run.effects.clear();
            run = self.stepped(node, run, input.clone());
            let is_idle = matches!(&run.effects[..], [Effect::Arm { timer, .. }] if timer == tick);
            if !is_idle || run.part == before {
                break;
            }
        }
        run
    }

    /// Disarms and returns the next zero-length timer, if the bounds make such timers fire within
    /// the step.
    fn due(&self, run: &mut Execution<P>) -> Option<TimerOf<P>> {
        if !self.config.bounds.prompt {
            return None;
        }
        while let Some(effect) = run.effects.get(run.fired) {
            run.fired += 1;
            let Effect::Arm { timer, when: TimerExpiry::After(span), .. } = effect else {
                continue;
            };
            let later = |effect: &SystemEffect<P>| match effect {
                Effect::Arm { timer: other, .. } | Effect::Disarm(other) => other == timer,
                _ => false,
            };
            if span.longest.is_zero() && !run.effects[run.fired..].iter().any(later) {
                let timer = timer.clone();
                run.effects.push(Effect::Disarm(timer.clone()));
                return Some(timer);
            }
        }
        None
    }

    fn stepped(&self, node: NodeId, mut run: Execution<P>, input: SystemInput<P>) -> Execution<P> {
        let mut system = self.system(node, &run.part);
        let (mut buffers, mut effects) = (Buffers::default(), Vec::new());
        let is_rejected = self.without_storage && ends_section::<P>(&input);
        system.step(node, input, &mut buffers, &mut effects);
        if is_rejected && let Some(request) = effects.iter().find_map(request_of::<P>) {
            system.step(node, rejection::<P>(request), &mut buffers, &mut effects);
        }
        effects.retain(|effect| !self.without_storage || request_of::<P>(effect).is_none());
        run.effects.append(&mut effects);
        run.part = system.part(node);
        run
    }
}
