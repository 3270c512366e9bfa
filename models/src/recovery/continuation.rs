//! One continuation of a state, without faults and without the bounds of the search.
//!
//! It restarts crashed nodes, delivers every message at once, and fires timers by their `schedule`.
//! No call times out, and no idle application starts a critical section, because either could
//! repair a lost wake-up. It steps one system in place, which is faster than interning its states.

use super::schedule::Schedule;
use super::{FIRINGS, Hang, Minority};
use crate::node::NetworkMessage;
use crate::observer::PendingCalls;
use crate::state::{MessageSlot, SystemState};
use crate::state_space::StateSpace;
use crate::story::words;
use crate::timing::Timing;
use locklab_contract::application::AppTimer;
use locklab_contract::contract::{Effect, Input, Protocol, Role, TimerExpiry};
use locklab_contract::id::{Incarnation, LockId, NodeId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::{
    Buffers, NodeMachine, PacketOf, System, SystemConfig, SystemEffect, SystemInput, SystemTimer,
    TimerOf,
};
use locklab_core::panics;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The number of steps in one continuation, in case messages never stop.
const STEPS: usize = 40_000;

/// The number of timers at the end of an endless continuation whose messages describe it.
const LAST_FIRINGS: u64 = 16;

/// A continuation in progress.
pub(super) struct Continuation<'a, P: Protocol> {
    setting: &'a SystemConfig<P>,
    system: System<P>,
    buffers: Buffers<P>,
    effects: VecDeque<SystemEffect<P>>,
    schedule: Schedule<P>,
    /// The crashed nodes that restart.
    down: Vec<NodeId>,
    /// The clients that have crashed, if the lock needs another request from them.
    returning: Vec<NodeId>,
    /// The inputs that are due, in order.
    due: VecDeque<(NodeId, SystemInput<P>)>,
    /// All pending calls.
    pending: PendingCalls,
    /// Those that must complete.
    wanted: PendingCalls,
    firings: u64,
    /// The last message on each link, shortly before the limit of timers.
    last_messages: BTreeMap<(NodeId, NodeId), PacketOf<P>>,
    random: u64,
}

impl<'a, P: Protocol> Continuation<'a, P> {
    /// Prepares the continuation with this number. The servers in `gone` lose power first, and their
    /// messages are lost.
    pub(super) fn new<T: Timing<P>>(
        model: &'a StateSpace<P, T>,
        state: &SystemState<T::Slot>,
        gone: Minority,
        attempt: u64,
    ) -> Self {
        let (config, expander) = (model.configuration(), model.expander());
        let now = config.readings.iter().copied().max().unwrap_or_default();
        let mut run = Self {
            setting: &config.setting,
            system: model.system(state),
            buffers: Buffers::default(),
            effects: VecDeque::new(),
            schedule: Schedule::new(now, attempt & 2 == 0),
            down: Vec::new(),
            returning: Vec::new(),
            due: VecDeque::new(),
            pending: model.observer(state).pending_calls(),
            wanted: PendingCalls::default(),
            firings: 0,
            last_messages: BTreeMap::new(),
            random: attempt,
        };
        for (slot, node) in model.nodes().iter().copied().enumerate() {
            let local = expander.locals.get(state.nodes[slot]);
            if gone.contains(slot) {
                run.system.crash(node);
                continue;
            }
            run.down.extend((!local.is_up()).then_some(node));
            if let NodeMachine::Client(client) = &local.part
                && model.tolerance.needs_clients_back
                && (!local.is_up() || client.incarnation() > Incarnation(1))
            {
                run.returning.push(node);
            }
            for timer in local.timers.iter() {
                let when = expander.durations.of(timer).unwrap_or(TimerExpiry::At(now));
                run.arm(node, timer.clone(), when);
            }
        }
        // Late messages may arrive first, or stay late.
        let skipped = if attempt & 1 == 0 { 0 } else { state.late.into() };
        for flight in state.in_flight()[skipped..].iter().map(|slot| slot.unpack()) {
            if !gone.contains(expander.sender(flight.message)) {
                let NetworkMessage { from, to, body } = expander.message(flight.message).clone();
                run.due.push_back((to, Input::Message { from, body }));
            }
        }
        run
    }

    /// Runs until these calls have completed or a limit is reached, and returns the remaining calls.
    pub(super) fn complete(&mut self, calls: PendingCalls) -> Result<PendingCalls, Hang> {
        self.wanted = calls;
        for node in std::mem::take(&mut self.down) {
            let started = panics::catch(|| self.system.start(node, self.setting));
            let started = started.map_err(|panic| Hang::Panic(node, panic))?;
            self.due.push_front((node, Input::Started(started)));
        }
        self.system.stop_checking_rules();
        for _ in 0..STEPS {
            let next = (!self.wanted.is_empty()).then(|| self.next_input()).flatten();
            let Some((node, input)) = next else { break };
            panics::catch(|| self.step(node, input)).map_err(|panic| Hang::Panic(node, panic))?;
        }
        Ok(self.wanted)
    }

    /// Describes the state in which calls are still pending.
    pub(super) fn describe_end(&self) -> String {
        let (lock, servers) = (&self.setting.protocol, self.system.servers());
        let owner = |id: LockId| {
            let owner = lock.owners(servers, id).into_iter().next()?;
            Some(format!("the servers keep {id} for {owner}"))
        };
        let cause = if !lock.has_account(servers) && lock.in_role(Role::Leader, servers).is_empty()
        {
            Some("no server becomes the leader".to_owned())
        } else {
            let clients = Vec::from_iter(self.system.clients());
            let ids = (1..=self.setting.workload.locks).map(LockId);
            let ids = ids.filter(|_| lock.servers() > 0);
            lock.unfinished_work(servers, &clients).or_else(|| ids.filter_map(owner).next())
        };
        let text = |((from, to), body): ((NodeId, NodeId), &PacketOf<P>)| {
            format!("{} from {from} to {to}", words(body))
        };
        let last =
            Vec::from_iter(self.last_messages.iter().map(|(link, body)| text((*link, body))));
        let traffic = match last.is_empty() {
            true => "no more messages arrive".to_owned(),
            false => format!("the last messages are {}", last.join("; ")),
        };
        Vec::from_iter(cause.into_iter().chain([traffic])).join(", and ")
    }

    fn next_input(&mut self) -> Option<(NodeId, SystemInput<P>)> {
        while self.due.is_empty() && self.firings < FIRINGS {
            let (node, timer) = self.schedule.next()?;
            let begins = timer == SystemTimer::Application(AppTimer::Begin);
            if !begins || self.pending.has_acquire(node) || self.returning.contains(&node) {
                self.firings += 1;
                return Some((node, Input::Fired(timer)));
            }
        }
        let (to, input) = self.due.pop_front()?;
        if let Input::Message { from, body } = &input
            && self.firings > FIRINGS - LAST_FIRINGS
            && self.system.is_up(to)
        {
            self.last_messages.insert((*from, to), body.clone());
        }
        Some((to, input))
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random = StableHasher::hash_of(&(self.random, self.setting.clients));
        self.random % bound.max(1)
    }

    /// Takes a step, with the responses to its clock and random requests.
    fn step(&mut self, node: NodeId, input: SystemInput<P>) {
        self.system.step(node, input, &mut self.buffers, &mut self.effects);
        while let Some(effect) = self.effects.pop_front() {
            if let Some(response) = self.apply(node, effect) {
                self.system.step(node, response, &mut self.buffers, &mut self.effects);
            }
        }
    }

    fn apply(&mut self, node: NodeId, effect: SystemEffect<P>) -> Option<SystemInput<P>> {
        match effect {
            Effect::Send { to, body } => {
                self.due.push_back((to, Input::Message { from: node, body }))
            }
            Effect::Arm { timer, when, .. } => self.arm(node, timer, when),
            Effect::Disarm(timer) => self.schedule.disarm(node, &timer),
            // No node restarts again, so nothing reads its disk.
            Effect::Write(_) | Effect::Sync => {}
            Effect::Close(..) => {}
            Effect::Notify(event) => {
                self.wanted.end(node, &event);
                self.pending.observe(node, &event);
            }
            Effect::ReadClock(clock) => return Some(Input::Clock(clock, self.schedule.now())),
            Effect::Draw(choices) => return Some(Input::Drawn(self.below(choices.into()) as u32)),
        }
        None
    }

    fn arm(&mut self, node: NodeId, timer: TimerOf<P>, when: TimerExpiry) {
        let wait = match (&timer, when) {
            (SystemTimer::Client(timer), _) if self.setting.protocol.is_call_timeout(timer) => {
                return;
            }
            // A holder finishes at once, which saves the heartbeats during its work.
            (SystemTimer::Application(AppTimer::Repeat | AppTimer::Worked), _) => Duration::ZERO,
            (_, TimerExpiry::At(reading)) => {
                Duration::from_nanos(reading.0.saturating_sub(self.schedule.now().0))
            }
            (_, TimerExpiry::After(span)) => {
                let width = span.longest.saturating_sub(span.shortest);
                span.shortest + width / 1024 * self.below(1024) as u32
            }
        };
        self.schedule.arm(node, timer, wait);
    }
}
