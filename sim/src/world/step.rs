//! Steps a node and applies its effects in order.

use super::node::{Busy, NodeState, Question, Withheld, WithheldMessage};
use super::timers::Armed;
use super::{Next, World};
use crate::outcome::TraceEvent;
use crate::owners::OwnerTracker;
use crate::queue::Queue;
use crate::stop::runs_are_stopped;
use locklab_contract::contract::{Clock, Event, HostEvent, TimerExpiry};
use locklab_contract::id::{Incarnation, NodeId};
use locklab_contract::system::{HostInput, MessageHandle, PendingEffect, TimerHandle};
use locklab_contract::time::Time;
use locklab_core::panics;
use std::time::Duration;

impl World {
    /// Builds a node from its disk and starts it.
    pub(super) fn start(&mut self, slot: usize) {
        let id = self.nodes[slot].id;
        let incarnation = match panics::catch(|| self.system.start(id)) {
            Ok(incarnation) => incarnation,
            Err(panic) => return self.panicked(slot, &panic),
        };
        self.nodes[slot].up = true;
        self.nodes[slot].started = self.now;
        self.nodes[slot].incarnation = incarnation;
        self.nodes[slot].has_power = true;
        self.observe(slot, Event::Host(HostEvent::Started(incarnation)));
        // No lock has an owner before all servers have started.
        if self.is_server(slot) && incarnation > Incarnation(1) {
            self.sweep(slot);
        }
        self.observer.begin_input(self.now, id, None);
        self.step(slot, HostInput::Started(incarnation));
        if id == NodeId::Storage
            && let Some(write) = self.interrupted_write.take()
            && self.system.storage().is_some_and(|storage| storage.has_written(&write))
        {
            // The report follows the sync with which the storage starts.
            self.nodes[slot].pending.events.push_back(write.into());
            self.nodes[slot].pending.effects.push_back(PendingEffect::Notify);
        }
        self.run_until_blocked(slot);
    }

    /// Handles the arrival of a message.
    pub(super) fn arrive(&mut self, from: usize, to: usize, body: MessageHandle, sent: Time) {
        let node = &mut self.nodes[to];
        if !node.up {
            return self.refuse(from, to, body);
        }
        if node.is_blocked() {
            self.faults.record_hit_on_all(&node.faults.paused);
            let arrived = self.now;
            self.measure_queue(to);
            let message = WithheldMessage { from, body, sent, arrived };
            self.nodes[to].withheld_messages.push_back(message);
            return;
        }
        self.deliver(from, to, body, sent);
        self.run_until_blocked(to);
    }

    #[inline(always)]
    fn deliver(&mut self, from: usize, to: usize, body: MessageHandle, sent: Time) {
        let (from, to_id) = (self.nodes[from].id, self.nodes[to].id);
        if self.observer.traces_input(self.now, sent) {
            self.trace_delivery(from, to_id, &body, sent);
        }
        if let Some(surveyor) = &mut self.surveyor {
            surveyor.sent = sent;
        }
        if let Some(deadlines) = self.deadlines.as_mut().filter(|_| body.is_of_lock()) {
            deadlines.receive(to, sent);
        }
        self.observer.begin_input(self.now, to_id, Some((from, sent)));
        self.step(to, HostInput::Message(from, body));
    }

    #[cold]
    fn trace_delivery(&mut self, from: NodeId, to: NodeId, body: &MessageHandle, sent: Time) {
        let message = format!("{:?}", self.system.message(body));
        self.trace(|| TraceEvent::Delivered { from, to, message, sent });
    }

    /// Handles a timer's queue entry. Stale entries are ignored, and postponed timers are queued
    /// again.
    pub(super) fn due(&mut self, slot: usize, timer: TimerHandle, generation: u64) {
        let node = &mut self.nodes[slot];
        let Some(armed) = node.timers.get_mut(timer) else { return };
        if armed.queued.is_none_or(|(queued, _)| queued != generation) {
            return;
        }
        armed.queued = None;
        if armed.generation != generation {
            Self::queue_timer(&mut self.queue, slot, armed);
            return;
        }
        if node.is_blocked() {
            self.faults.record_hit_on_all(&node.faults.paused);
            node.withheld_timers.push_back((timer, generation));
            return;
        }
        self.fire(slot, timer);
        self.run_until_blocked(slot);
    }

    fn fire(&mut self, slot: usize, timer: TimerHandle) {
        let node = &mut self.nodes[slot];
        node.timers.remove(timer);
        let id = node.id;
        if self.observer.traces_input(self.now, self.now) {
            self.observer.record(self.now, || TraceEvent::Fired {
                node: id,
                timer: format!("{:?}", self.system.timer(slot, timer)),
            });
        }
        self.observer.begin_input(self.now, id, None);
        self.step(slot, HostInput::Fired(timer));
    }

    /// Ends the wait of a node, unless something else has ended it or the node has died.
    pub(super) fn wake(&mut self, slot: usize, generation: u64) {
        let node = &mut self.nodes[slot];
        if let Some(Busy::SlowStep(current) | Busy::Service(current) | Busy::Sync(current)) =
            node.busy
            && current == generation
        {
            node.busy = None;
            self.run_until_blocked(slot);
        }
    }

    /// Steps a running node, and queues its effects without applying them.
    #[inline(always)]
    fn step(&mut self, slot: usize, input: HostInput) {
        self.steps += 1;
        let service = self.service(slot, &input);
        let surveyed = self.survey_input(slot, &input);
        let node = &mut self.nodes[slot];
        let hash = self.observer.hash_of_step(self.now, slot);
        let step = || self.system.step(node.id, slot, input, hash, &mut node.pending);
        if let Err(panic) = panics::catch(step) {
            return self.panicked(slot, &panic);
        }
        if node.timers.should_reclaim_handles() {
            node.forget_timers(slot, &mut *self.system);
        }
        if let Some(input) = surveyed {
            self.survey_step(slot, input);
        }
        let node = &mut self.nodes[slot];
        if let NodeId::Server(stepped) = node.id {
            self.observer.look(self.now, &*self.system, stepped);
        }
        if let Some(longest) = node.faults.step_time() {
            for (fault, _) in &node.faults.slow {
                self.faults.record_hit(*fault);
            }
            self.busy_for(slot, longest + service, Busy::SlowStep);
        } else if !service.is_zero() {
            self.busy_for(slot, service, Busy::Service);
        }
        if self.faults.waits_for_states() && self.is_server(slot) {
            self.apply_unseen(slot);
            self.check_owners();
        }
    }

    /// Applies a step's leading messages and timers. No observer sees these before they are due, so
    /// no fault can fall between the step and them.
    #[cold]
    fn apply_unseen(&mut self, slot: usize) {
        use PendingEffect::{Arm, Disarm, Send};
        let is_unseen = |effect: &mut _| matches!(effect, Send(..) | Arm(..) | Disarm(_));
        while !self.nodes[slot].is_blocked()
            && let Some(effect) = self.nodes[slot].pending.effects.pop_front_if(is_unseen)
        {
            self.apply(slot, effect);
        }
    }

    fn busy_for(&mut self, slot: usize, duration: Duration, why: impl FnOnce(u64) -> Busy) {
        let until = self.after(duration);
        self.generations += 1;
        let generation = self.generations;
        self.nodes[slot].busy = Some(why(generation));
        self.queue.push(until, Next::Wake { slot, generation });
    }

    /// Runs a node until it blocks: applies its effects, and delivers its readings and withheld
    /// inputs.
    pub(super) fn run_until_blocked(&mut self, slot: usize) {
        loop {
            let node = &mut self.nodes[slot];
            if !node.up || node.is_blocked() {
                return;
            }
            if let Some(effect) = node.pending.effects.pop_front() {
                self.apply(slot, effect);
                continue;
            }
            if let Some(question) = node.questions.pop_front() {
                let input = self.answer(slot, question);
                self.step(slot, input);
                continue;
            }
            self.finish_step(slot);
            let node = &self.nodes[slot];
            if node.withheld_timers.is_empty() && node.withheld_messages.is_empty() {
                return;
            }
            // After a long pause, the withheld inputs can take seconds.
            if runs_are_stopped() {
                return;
            }
            match self.next_withheld(slot) {
                Some(Withheld::Timer(timer)) => self.fire(slot, timer),
                Some(Withheld::Message(WithheldMessage { from, body, sent, arrived })) => {
                    self.record_dequeue(slot, arrived);
                    self.deliver(from, slot, body, sent);
                }
                None => return,
            }
        }
    }

    /// Returns the next deferred input. If both timers and messages are waiting, the number of
    /// messages that precede a timer is decided once per timer.
    #[inline(never)]
    fn next_withheld(&mut self, slot: usize) -> Option<Withheld> {
        let node = &mut self.nodes[slot];
        while let Some((timer, generation)) = node.withheld_timers.front() {
            if node.timers.get_mut(*timer).is_some_and(|armed| armed.generation == *generation) {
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

    fn answer(&mut self, slot: usize, question: Question) -> HostInput {
        let node = &mut self.nodes[slot];
        match question {
            Question::Clock(clock) => {
                node.faults.feel_clock(clock, true, |fault| self.faults.record_hit(fault));
                HostInput::Clock(clock, node.clocks.read(clock, self.now))
            }
            Question::Draw(choices) => HostInput::Drawn(self.draw(slot, choices)),
        }
    }

    /// Checks a client's deadline, or looks for changes of ownership that a server has not reported.
    fn finish_step(&mut self, slot: usize) {
        if !self.is_server(slot) {
            return self.check_deadline(slot);
        }
        if let Some(station) = self.stations.get_mut(slot) {
            station.rests(self.now);
        }
        let locks = self.plan.workload.locks;
        if OwnerTracker::is_due(locks, self.servers, self.steps)
            && !self.system.is_accounted_for(self.owners.account(), locks)
        {
            self.sweep(slot);
        }
    }

    #[inline(always)]
    fn apply(&mut self, slot: usize, effect: PendingEffect) {
        match effect {
            PendingEffect::Send(to, body) => self.send(slot, to, body),
            PendingEffect::Arm(timer, clock, when) => self.arm(slot, timer, clock, when),
            PendingEffect::Disarm(timer) => self.nodes[slot].timers.remove(timer),
            PendingEffect::Write(_) | PendingEffect::Sync => self.use_disk(slot, effect),
            PendingEffect::ReadClock(clock) => {
                self.nodes[slot].questions.push_back(Question::Clock(clock));
            }
            PendingEffect::Draw(choices) => {
                self.nodes[slot].questions.push_back(Question::Draw(choices));
            }
            PendingEffect::Notify => self.notify(slot),
            PendingEffect::Close(peer, number) => self.close_connection(slot, peer, number),
        }
    }

    fn arm(&mut self, slot: usize, timer: TimerHandle, clock: Clock, when: TimerExpiry) {
        let deadline = match when {
            TimerExpiry::At(reading) => reading,
            TimerExpiry::After(span) => {
                let after = self.sample(slot, span);
                self.nodes[slot].clocks.read(clock, self.now) + after
            }
        };
        let node = &mut self.nodes[slot];
        let exact = matches!(when, TimerExpiry::At(_));
        node.faults.feel_clock(clock, exact, |fault| self.faults.record_hit(fault));
        self.generations += 1;
        let generation = self.generations;
        let due = node.clocks.due(clock, deadline).map(|due| due.max(self.now));
        let due = due.map(|due| (due, self.queue.take_place()));
        let armed =
            node.timers.arm(Armed { timer, generation, clock, deadline, due, queued: None });
        let comes_first = |(at, _)| armed.queued.is_some_and(|(_, entry)| entry <= at);
        if due.is_some_and(|due| !comes_first(due)) {
            Self::queue_timer(&mut self.queue, slot, armed);
        }
    }

    /// Queues a timer at its reserved position.
    fn queue_timer(queue: &mut Queue<Next>, slot: usize, armed: &mut Armed) {
        let Some((due, place)) = armed.due else { return };
        let Armed { timer, generation, .. } = *armed;
        armed.queued = Some((generation, due));
        queue.push_in_place(due, place, Next::Due { slot, timer, generation });
    }

    /// Recomputes the deadlines of a node's timers after its clocks have changed. Returns the
    /// number of affected timers.
    pub(super) fn rearm(&mut self, slot: usize, clocks: &[Clock]) -> u64 {
        let node = &mut self.nodes[slot];
        let timers = node.timers.running().filter(|armed| clocks.contains(&armed.clock));
        let mut timers: Vec<TimerHandle> = timers.map(|armed| armed.timer).collect();
        timers.sort_unstable_by(|a, b| self.system.compare_timers(slot, *a, *b));
        let changed = timers.len() as u64;
        for timer in timers {
            let armed = node.timers.get_mut(timer).expect("it runs");
            self.generations += 1;
            armed.generation = self.generations;
            let due = node.clocks.due(armed.clock, armed.deadline);
            armed.due = due.map(|due| (due.max(self.now), self.queue.take_place()));
            armed.queued = None;
            Self::queue_timer(&mut self.queue, slot, armed);
        }
        // A timer that was due before the change stays due.
        for (timer, generation) in &mut node.withheld_timers {
            if let Some(armed) = node.timers.get_mut(*timer) {
                *generation = armed.generation;
            }
        }
        changed
    }

    /// Applies a write or a sync, or blocks the node until its disk is ready.
    #[inline(never)]
    fn use_disk(&mut self, slot: usize, effect: PendingEffect) {
        let node = &mut self.nodes[slot];
        if !node.faults.stalled.is_empty() && self.system.uses_disk(node.id) {
            self.faults.record_hit_on_all(&node.faults.stalled);
            node.pending.effects.push_front(effect);
            node.busy = Some(Busy::StalledDisk);
            return;
        }
        let id = node.id;
        let in_group = self.plan.group_commit && matches!(id, NodeId::Server(_));
        match effect {
            PendingEffect::Write(change) => {
                node.has_unsynced_writes = true;
                self.system.write(id, change);
                self.observer.disk_write(id);
            }
            PendingEffect::Sync
                if !in_group && !node.syncing && !self.plan.time_of_sync(id).is_zero() =>
            {
                node.syncing = true;
                node.pending.effects.push_front(PendingEffect::Sync);
                self.busy_for(slot, self.plan.time_of_sync(id), Busy::Sync);
            }
            _ => {
                node.syncing = false;
                if !in_group || node.last_sync.join(self.now, self.plan.sync_time) {
                    self.observer.sync(id);
                }
                node.last_sync_lied = Some(!node.faults.lying.is_empty());
                if node.faults.lying.is_empty() {
                    node.has_unsynced_writes = false;
                    self.system.sync(id);
                } else {
                    self.faults.record_hit_on_all(&node.faults.lying);
                }
            }
        }
    }

    fn notify(&mut self, slot: usize) {
        let event = self.nodes[slot].pending.events.pop_front().expect("one for each report");
        let Event::Lease(lease) = event else {
            self.observe(slot, event);
            return;
        };
        self.owners.set_reported(Some(lease));
        self.observe(slot, event);
        self.owners.set_reported(None);
        let is_pending = will_report(&self.nodes[..self.servers]);
        for event in self.owners.on_lease_event(&*self.system, lease, is_pending) {
            self.observe(slot, event);
        }
    }

    /// Rechecks the owners of all locks, and reports the changes.
    pub(super) fn sweep(&mut self, slot: usize) {
        let is_pending = will_report(&self.nodes[..self.servers]);
        for event in self.owners.look(&*self.system, self.plan.workload.locks, is_pending) {
            self.observe(slot, event);
        }
    }
}

/// Returns a predicate that is true for events that one of these servers has yet to report.
fn will_report(servers: &[NodeState]) -> impl Fn(&Event) -> bool + '_ {
    |event| servers.iter().any(|server| server.pending.events.contains(event))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use locklab_protocols::locks::ttl::Ttl;
    use std::sync::Arc;

    /// Each request of `ttl` has its own timers, and the memory budget does not count finished
    /// ones.
    #[test]
    fn handles_of_finished_timers_are_reused() {
        let plan = Plan { heal_at: Duration::from_secs(3_600), ..Plan::default() };
        let mut world = World::new(&Ttl::default(), Arc::new(plan), 1, None);
        assert_eq!(world.begin(), None);
        let mut largest = 0;
        while world.steps < 10_000 {
            let (at, next) = world.queue.pop().expect("clients go on");
            if let Next::Due { timer, .. } = &next {
                largest = largest.max(timer.index());
            }
            world.now = at;
            world.happen(next);
        }
        assert!((8..50).contains(&largest), "the largest handle is {largest}");
    }
}
