//! Steps the applications, and sends their requests to the adapters.

use super::Host;
use super::client::{Ask, Next, ToDo};
use crate::RealError;
use crate::line_protocol::{AdapterOperation, AdapterSettings, LINE_PROTOCOL, v2};
use locklab_contract::application::{AppOutput, AppTimer, Application};
use locklab_contract::contract::{
    Command, Effect, Event, HostEvent, Input, Reading, TimerExpiry, WorkEvent,
};
use locklab_contract::id::{Incarnation, LockId};
use locklab_contract::storage::{StorageMessage, StorageOperation};
use locklab_contract::time::Time;

impl Host<'_> {
    /// Starts the adapter of a client, in a new life, and asks it to get ready.
    pub(super) fn start_adapter(&mut self, client: usize) -> Result<(), RealError> {
        self.environment.start_adapter(client)?;
        let one = &mut self.clients[client];
        (one.is_up, one.restart_at) = (true, None);
        one.life += 1;
        one.asks.push_back(Ask::Init);
        self.ask_next(client)
    }

    /// The application of a client begins, as its adapter is ready.
    pub(super) fn begin_application(&mut self, client: usize) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        let life = Incarnation(one.life);
        one.application = Application::new(one.id, self.plan.workload.clone(), false);
        one.inputs.push_back(Next::Input(Input::Started(life)));
        self.see(self.slot_of(client), HostEvent::Started(life))
    }

    /// Lets a client do what it can do now; returns true if that was anything.
    pub(super) fn advance(&mut self, client: usize) -> Result<bool, RealError> {
        let mut any = false;
        loop {
            let now = self.time();
            if self.clients[client].restart_at.is_some_and(|at| at <= now) {
                self.start_adapter(client)?;
            }
            let one = &mut self.clients[client];
            if !one.is_up || one.is_paused() || one.busy_until > now {
                return Ok(any);
            }
            if let Some(next) = one.effects.pop_front() {
                any = true;
                match next {
                    ToDo::Effect(effect) => self.apply(client, effect)?,
                    ToDo::Command(command) => self.command(client, &command)?,
                }
                continue;
            }
            let due: Vec<AppTimer> =
                one.timers.iter().filter(|(_, at)| **at <= now).map(|(timer, _)| *timer).collect();
            for timer in due {
                if !one.inputs.contains(&Next::Due(timer)) {
                    one.inputs.push_back(Next::Due(timer));
                }
            }
            let Some(next) = one.inputs.pop_front() else { return Ok(any) };
            any = true;
            self.step(client, next, now)?;
        }
    }

    fn step(&mut self, client: usize, next: Next, now: Time) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        let mut out = AppOutput::default();
        match next {
            Next::Hear(event) => one.application.on_lock_event(event, &mut out),
            Next::Input(input) => one.application.step(input, &mut out),
            Next::Due(timer) => {
                if one.timers.remove(&timer).is_none() {
                    return Ok(());
                }
                if timer == AppTimer::Worked && !one.held.is_empty() {
                    // A careful application looks once more before it writes.
                    one.checks = Some(one.held.len());
                    one.asks.extend(one.held.iter().map(|lock| Ask::Check(*lock)));
                    return self.ask_next(client);
                }
                one.application.step(Input::Fired(timer), &mut out);
            }
        }
        self.steps += 1;
        one.effects.extend(out.effects.drain().map(ToDo::Effect));
        one.effects.extend(out.commands.into_iter().map(ToDo::Command));
        if let Some(time) = one.faults.step_time() {
            one.busy_until = now + time;
            let slow: Vec<usize> = one.faults.slow.iter().map(|(fault, _)| *fault).collect();
            self.engine.record_hit_on_all(&slow);
        }
        Ok(())
    }

    /// The adapter said of all locks that they are held: the application goes on.
    pub(super) fn checked(&mut self, client: usize) {
        self.clients[client].inputs.push_back(Next::Input(Input::Fired(AppTimer::Worked)));
    }

    fn apply(
        &mut self,
        client: usize,
        effect: Effect<StorageMessage, AppTimer, locklab_contract::contract::Never>,
    ) -> Result<(), RealError> {
        let now = self.time();
        let one = &mut self.clients[client];
        match effect {
            Effect::Send { body: StorageMessage::Request(request), .. }
                if self.abilities.resource =>
            {
                one.asks.push_back(Ask::Resource(request));
                self.ask_next(client)
            }
            Effect::Send { body, .. } => {
                self.send(self.slot_of(client), self.storage(), body);
                Ok(())
            }
            Effect::Arm { timer, when, .. } => {
                let after = match when {
                    TimerExpiry::After(span) => one.rng.duration(span.shortest, span.longest),
                    TimerExpiry::At(reading) => Time(reading.0).since(now),
                };
                one.inputs.retain(|next| *next != Next::Due(timer));
                one.timers.insert(timer, now + after);
                Ok(())
            }
            Effect::Disarm(timer) => {
                one.timers.remove(&timer);
                if timer == AppTimer::Worked {
                    one.checks = None;
                }
                Ok(())
            }
            Effect::Draw(choices) => {
                let drawn = one.rng.below(u64::from(choices));
                let drawn = u32::try_from(drawn).unwrap_or(0);
                one.inputs.push_front(Next::Input(Input::Drawn(drawn)));
                Ok(())
            }
            Effect::Notify(Event::Work(WorkEvent::Acknowledged { lock, version })) => {
                self.acknowledged(client, lock, version)
            }
            Effect::Notify(event) => self.see(self.slot_of(client), event),
            Effect::Write(never) => match never {},
            // The host has one clock for all.
            Effect::ReadClock(clock) => {
                one.inputs.push_front(Next::Input(Input::Clock(clock, Reading(now.0))));
                Ok(())
            }
            // An application has no disk, and closes no connection.
            Effect::Sync | Effect::Close(..) => Ok(()),
        }
    }

    fn command(&mut self, client: usize, command: &Command) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        match command {
            Command::Acquire { locks } => one.asks.push_back(Ask::Acquire(locks.only())),
            Command::Release { lock } => {
                one.held.remove(lock);
                one.asks.push_back(Ask::Release(*lock));
            }
        }
        self.ask_next(client)
    }

    /// Asks an adapter the next thing, if it owes no answer.
    pub(super) fn ask_next(&mut self, client: usize) -> Result<(), RealError> {
        let now = self.time();
        let one = &self.clients[client];
        if one.asked.is_some() || one.is_paused() || !one.is_up {
            return Ok(());
        }
        let Some(ask) = one.asks.front().copied() else { return Ok(()) };
        let operation = match ask {
            Ask::Init => self.settings(client)?,
            Ask::Acquire(lock) => AdapterOperation::Acquire {
                lock: lock.to_string(),
                wait_ms: u64::try_from(self.acquire_timeout.as_millis()).unwrap_or(u64::MAX),
            },
            Ask::Check(lock) => AdapterOperation::Check { lock: lock.to_string() },
            Ask::Release(lock) | Ask::LetGo(lock) => {
                AdapterOperation::Release { lock: lock.to_string() }
            }
            Ask::Resource(request) => match request.operation {
                StorageOperation::Read => AdapterOperation::Read { lock: request.lock.to_string() },
                StorageOperation::Write { based_on } => {
                    AdapterOperation::Write { lock: request.lock.to_string(), based_on: based_on.0 }
                }
            },
        };
        let one = &mut self.clients[client];
        one.asks.pop_front();
        one.requests += 1;
        one.asked = Some((one.requests, ask, now));
        self.environment
            .send(client, &v2::Request::new(one.requests, v2::Operation::Base(operation)));
        Ok(())
    }

    fn settings(&self, client: usize) -> Result<AdapterOperation, RealError> {
        let one = &self.clients[client];
        Ok(AdapterOperation::Init(AdapterSettings {
            version: LINE_PROTOCOL,
            client: one.id.0,
            life: one.life,
            locks: (0..self.plan.workload.locks)
                .map(|it| LockId::at(it as usize).to_string())
                .collect(),
            lease_ms: u64::try_from(self.spec.lease.as_millis()).unwrap_or(u64::MAX),
            endpoints: self.environment.endpoints(client)?,
            options: self.spec.options.clone(),
        }))
    }
}
