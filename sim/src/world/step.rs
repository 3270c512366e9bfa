//! A node takes a step, and its effects are applied, one by one.

use super::node::{Busy, NodeState, Question, Withheld, WithheldMessage};
use super::timers::Armed;
use super::{Next, World};
use crate::outcome::TraceEvent;
use crate::owners::{OwnerTracker, is_pending};
use crate::queue::Queue;
use locklab_protocols::contract::{Clock, Effect, Event, HostEvent, Input, Protocol, TimerExpiry};
use locklab_protocols::id::{Incarnation, NodeId};
use locklab_protocols::system::{EffectSink, PacketOf, SystemEffect, SystemInput, TimerOf};
use locklab_protocols::time::Time;
use std::time::Duration;

impl<P: Protocol> World<P> {
    /// Builds a node from its disk and starts it.
    pub(super) fn start(&mut self, slot: usize) {
        let id = self.nodes[slot].id;
        let incarnation = self.system.start(id, &self.setting);
        self.nodes[slot].up = true;
        self.observe(slot, Event::Host(HostEvent::Started(incarnation)));
        // Nobody owns anything before all servers have started.
        if self.is_server(slot) && incarnation > Incarnation(1) {
            self.sweep(slot);
        }
        self.step(slot, Input::Started(incarnation));
        self.go_on(slot);
    }

    /// A message arrives.
    pub(super) fn arrive(&mut self, from: usize, to: usize, body: PacketOf<P>, sent: Time) {
        let node = &mut self.nodes[to];
        if !node.up {
            return;
        }
        if node.held_up() {
            self.faults.bite_all(&node.faults.paused);
            let arrived = self.now;
            self.measure_line(to);
            let message = WithheldMessage { from, body, sent, arrived };
            self.nodes[to].withheld_messages.push_back(message);
            return;
        }
        self.deliver(from, to, body, sent);
        self.go_on(to);
    }

    #[inline]
    fn deliver(&mut self, from: usize, to: usize, body: PacketOf<P>, sent: Time) {
        let (from, to_id) = (self.nodes[from].id, self.nodes[to].id);
        self.trace(|| TraceEvent::Delivered {
            from,
            to: to_id,
            message: format!("{body:?}"),
            sent,
        });
        self.step(to, Input::Message { from, body });
    }

    /// A timer is due, if it is still armed so.
    pub(super) fn due(&mut self, slot: usize, timer: TimerOf<P>, generation: u64) {
        let node = &mut self.nodes[slot];
        let Some(armed) = node.timers.get_mut(&timer) else { return };
        if armed.queued.is_none_or(|(queued, _)| queued != generation) {
            return;
        }
        armed.queued = None;
        if armed.generation != generation {
            Self::queue_timer(&mut self.queue, slot, timer, armed);
            return;
        }
        if node.held_up() {
            self.faults.bite_all(&node.faults.paused);
            node.withheld_timers.push_back((timer, generation));
            return;
        }
        self.fire(slot, timer);
        self.go_on(slot);
    }

    fn fire(&mut self, slot: usize, timer: TimerOf<P>) {
        let node = &mut self.nodes[slot];
        node.timers.remove(&timer);
        let id = node.id;
        self.trace(|| TraceEvent::Fired { node: id, timer: format!("{timer:?}") });
        self.step(slot, Input::Fired(timer));
    }

    /// Ends the wait of a node, unless something else has ended it or the node has died.
    pub(super) fn wake(&mut self, slot: usize, generation: u64) {
        let node = &mut self.nodes[slot];
        if let Some(Busy::SlowStep(current) | Busy::Service(current) | Busy::Sync(current)) =
            node.busy
            && current == generation
        {
            node.busy = None;
            self.go_on(slot);
        }
    }

    /// One step of a node that is up; its effects wait to be applied, but for those that are at once.
    fn step(&mut self, slot: usize, input: SystemInput<P>) {
        let node = &mut self.nodes[slot];
        let id = node.id;
        self.steps += 1;
        self.observer.hash_input(self.now, slot, &input);
        let service = self.service(slot, &input);
        let node = &mut self.nodes[slot];
        let mut buffers = self.buffers.take().expect("one step is over before the next begins");
        self.system.step_into(id, input, &mut buffers);
        if let NodeId::Server(stepped) = id {
            let servers = self.system.servers();
            self.observer.look(self.now, &self.setting.protocol, servers, stepped);
        }
        if let Some(longest) = node.faults.step_time() {
            for (fault, _) in &node.faults.slow {
                self.faults.bite(*fault);
            }
            self.busy_for(slot, longest + service, Busy::SlowStep);
        } else if !service.is_zero() {
            self.busy_for(slot, service, Busy::Service);
        }
        let waits = self.nodes[slot].held_up();
        buffers.hand_out(id, &mut Apply { world: self, slot, waits });
        self.buffers = Some(buffers);
        if self.faults.waits_for_states() && self.is_server(slot) {
            self.look_at_servers();
        }
    }

    fn busy_for(&mut self, slot: usize, duration: Duration, why: impl FnOnce(u64) -> Busy) {
        let until = self.after(duration);
        self.generations += 1;
        let generation = self.generations;
        self.nodes[slot].busy = Some(why(generation));
        self.queue.push(until, Next::Wake { slot, generation });
    }

    /// Lets a node do what it can do now: apply effects, hear answers, and take what was withheld.
    pub(super) fn go_on(&mut self, slot: usize) {
        loop {
            let node = &mut self.nodes[slot];
            if !node.up || node.held_up() {
                return;
            }
            if let Some(effect) = node.pending.pop_front() {
                self.apply(slot, effect);
                continue;
            }
            if let Some(question) = node.questions.pop_front() {
                let input = self.answer(slot, question);
                self.step(slot, input);
                continue;
            }
            self.step_is_over(slot);
            match self.next_withheld(slot) {
                Some(Withheld::Timer(timer)) => self.fire(slot, timer),
                Some(Withheld::Message(WithheldMessage { from, body, sent, arrived })) => {
                    self.leaves_line(slot, arrived);
                    self.deliver(from, slot, body, sent);
                }
                None => return,
            }
        }
    }

    /// The next of what a node could not take when it came. Where both a timer and messages wait, it
    /// is decided once for each timer how many of the messages go before it.
    fn next_withheld(&mut self, slot: usize) -> Option<Withheld<P>> {
        let node = &mut self.nodes[slot];
        while let Some((timer, generation)) = node.withheld_timers.front() {
            if node.timers.get_mut(timer).is_some_and(|armed| armed.generation == *generation) {
                break;
            }
            node.withheld_timers.pop_front();
            node.messages_ahead = None;
        }
        if !node.withheld_timers.is_empty() {
            let waiting = node.withheld_messages.len();
            let ahead = match node.messages_ahead.take() {
                Some(ahead) => ahead,
                None if waiting == 0 => 0,
                None => self.messages_ahead(slot, waiting),
            };
            let node = &mut self.nodes[slot];
            if ahead == 0 || waiting == 0 {
                return node.withheld_timers.pop_front().map(|(timer, _)| Withheld::Timer(timer));
            }
            node.messages_ahead = Some(ahead - 1);
        }
        self.nodes[slot].withheld_messages.pop_front().map(Withheld::Message)
    }

    fn answer(&mut self, slot: usize, question: Question) -> SystemInput<P> {
        let node = &mut self.nodes[slot];
        match question {
            Question::Clock(clock) => {
                node.faults.feel_clock(clock, true, |fault| self.faults.bite(fault));
                Input::Clock(clock, node.clocks.read(clock, self.now))
            }
            Question::Draw(choices) => Input::Drawn(self.draw(slot, choices)),
        }
    }

    /// The servers' account may have changed without a word from the server.
    fn step_is_over(&mut self, slot: usize) {
        if !self.is_server(slot) {
            return;
        }
        if let Some(station) = self.stations.get_mut(slot) {
            station.rests(self.now);
        }
        if OwnerTracker::is_due(
            self.plan.workload.locks,
            self.setting.protocol.servers(),
            self.steps,
        ) {
            self.sweep(slot);
        }
    }

    fn apply(&mut self, slot: usize, effect: SystemEffect<P>) {
        match effect {
            Effect::Send { to, body } => self.send(slot, to, body),
            Effect::Arm { timer, clock, when } => self.arm(slot, timer, clock, when),
            Effect::Disarm(timer) => self.disarm(slot, &timer),
            Effect::Write(_) | Effect::Sync => self.use_disk(slot, effect),
            Effect::ReadClock(clock) => {
                self.nodes[slot].questions.push_back(Question::Clock(clock));
            }
            Effect::Draw(choices) => {
                self.nodes[slot].questions.push_back(Question::Draw(choices));
            }
            Effect::Notify(event) => self.notify(slot, event),
        }
    }

    fn arm(&mut self, slot: usize, timer: TimerOf<P>, clock: Clock, when: TimerExpiry) {
        let deadline = match when {
            TimerExpiry::At(reading) => reading,
            TimerExpiry::After(span) => {
                let after = self.sample(slot, span);
                self.nodes[slot].clocks.read(clock, self.now) + after
            }
        };
        let node = &mut self.nodes[slot];
        let exact = matches!(when, TimerExpiry::At(_));
        node.faults.feel_clock(clock, exact, |fault| self.faults.bite(fault));
        self.generations += 1;
        let generation = self.generations;
        let due = node.clocks.due(clock, deadline).map(|due| due.max(self.now));
        let due = due.map(|due| (due, self.queue.take_place()));
        let armed =
            node.timers.arm(&timer, Armed { generation, clock, deadline, due, queued: None });
        let comes_first = |(at, _)| armed.queued.is_some_and(|(_, entry)| entry <= at);
        if due.is_some_and(|due| !comes_first(due)) {
            Self::queue_timer(&mut self.queue, slot, timer, armed);
        }
    }

    fn disarm(&mut self, slot: usize, timer: &TimerOf<P>) {
        self.nodes[slot].timers.remove(timer);
    }

    /// Puts a timer into the queue, at the place that it has.
    fn queue_timer(queue: &mut Queue<Next<P>>, slot: usize, timer: TimerOf<P>, armed: &mut Armed) {
        let Some((due, place)) = armed.due else { return };
        let generation = armed.generation;
        armed.queued = Some((generation, due));
        queue.push_in_place(due, place, Next::Due { slot, timer, generation });
    }

    /// After a change of a node's clocks: asks anew when each of its timers is due. Says how many
    /// timers that concerned.
    pub(super) fn rearm(&mut self, slot: usize, clocks: &[Clock]) -> u64 {
        let node = &mut self.nodes[slot];
        let timers = node.timers.by_clocks(clocks);
        let changed = timers.len() as u64;
        for timer in timers {
            let armed = node.timers.get_mut(&timer).expect("it runs");
            self.generations += 1;
            armed.generation = self.generations;
            let due = node.clocks.due(armed.clock, armed.deadline);
            armed.due = due.map(|due| (due.max(self.now), self.queue.take_place()));
            armed.queued = None;
            Self::queue_timer(&mut self.queue, slot, timer, armed);
        }
        // What was due before the change stays due: it is withheld, not lost.
        for (timer, generation) in &mut node.withheld_timers {
            if let Some(armed) = node.timers.get_mut(timer) {
                *generation = armed.generation;
            }
        }
        changed
    }

    /// Writes or syncs, or waits for the disk to be able to.
    fn use_disk(&mut self, slot: usize, effect: SystemEffect<P>) {
        let node = &mut self.nodes[slot];
        if !node.faults.stalled.is_empty() {
            self.faults.bite_all(&node.faults.stalled);
            node.pending.push_front(effect);
            node.busy = Some(Busy::StalledDisk);
            return;
        }
        let id = node.id;
        let in_group = self.plan.group_commit && matches!(id, NodeId::Server(_));
        match effect {
            Effect::Write(change) => {
                self.system.write(id, change);
                self.observer.disk_write(id);
            }
            Effect::Sync if !in_group && !node.syncing && !self.plan.time_of_sync(id).is_zero() => {
                node.syncing = true;
                node.pending.push_front(Effect::Sync);
                self.busy_for(slot, self.plan.time_of_sync(id), Busy::Sync);
            }
            _ => {
                node.syncing = false;
                if !in_group || node.last_sync.join(self.now, self.plan.sync_time) {
                    self.observer.sync(id);
                }
                if node.faults.lying.is_empty() {
                    self.system.sync(id);
                } else {
                    self.faults.bite_all(&node.faults.lying);
                }
            }
        }
    }

    fn notify(&mut self, slot: usize, event: Event) {
        let Event::Lease(lease) = event else {
            self.observe(slot, event);
            return;
        };
        self.owners.tells(Some(lease));
        self.observe(slot, event);
        self.owners.tells(None);
        let (protocol, servers) = (&self.setting.protocol, self.system.servers());
        let is_pending = says(&self.nodes[..protocol.servers()]);
        for event in self.owners.hear(protocol, servers, lease, is_pending) {
            self.observe(slot, event);
        }
    }

    /// Looks at the servers' account of all locks again.
    pub(super) fn sweep(&mut self, slot: usize) {
        let (protocol, servers) = (&self.setting.protocol, self.system.servers());
        let is_pending = says(&self.nodes[..protocol.servers()]);
        for event in self.owners.look(protocol, servers, self.plan.workload.locks, is_pending) {
            self.observe(slot, event);
        }
    }
}

/// Tells of an event if one of these servers has yet to report it.
fn says<P: Protocol>(servers: &[NodeState<P>]) -> impl Fn(&Event) -> bool + '_ {
    |event| servers.iter().any(|server| is_pending(&server.pending, event))
}

/// Applies the first effects of a step at once: messages and timers, which nobody hears of before they
/// are due. From the first on that a fault can come upon, effects wait in the node's own queue.
struct Apply<'a, P: Protocol> {
    world: &'a mut World<P>,
    slot: usize,
    waits: bool,
}

impl<P: Protocol> EffectSink<P> for Apply<'_, P> {
    fn take(&mut self, effect: SystemEffect<P>) {
        self.waits = true;
        self.world.nodes[self.slot].pending.push_back(effect);
    }

    fn send(&mut self, to: NodeId, body: PacketOf<P>) {
        if self.waits {
            self.take(Effect::Send { to, body });
        } else {
            self.world.send(self.slot, to, body);
        }
    }

    fn arm(&mut self, timer: TimerOf<P>, clock: Clock, when: TimerExpiry) {
        if self.waits {
            self.take(Effect::Arm { timer, clock, when });
        } else {
            self.world.arm(self.slot, timer, clock, when);
        }
    }

    fn disarm(&mut self, timer: TimerOf<P>) {
        if self.waits {
            self.take(Effect::Disarm(timer));
        } else {
            self.world.disarm(self.slot, &timer);
        }
    }
}
