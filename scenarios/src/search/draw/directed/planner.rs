//! Adds faults to a scenario, within the assumptions of a promise.

use super::super::faults::FaultDraw;
use super::super::{Draw, with_rare_faults};
use super::strikes::{Lengths, Moment, Site, Strike};
use super::time_scale;
use crate::any_lock::AnyLock;
use crate::applicability::why_inapplicable;
use crate::promise;
use crate::scenario::Scenario;
use locklab_contract::contract::{Assumption, Promise};
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_sim::explore::Opening;
use locklab_sim::fault::{
    Duplicate, Fault, FaultDuration, Reorder, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use std::time::Duration;

/// The number of strikes that are tried at a step until one satisfies the assumptions.
const ATTEMPTS: usize = 8;

/// A scenario whose faults are being planned.
pub(super) struct Planner<'a> {
    draw: &'a mut Draw,
    scenario: &'a mut Scenario,
    lock: &'a dyn AnyLock,
    aim: &'a Promise,
    pub(super) lengths: Lengths,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        draw: &'a mut Draw,
        scenario: &'a mut Scenario,
        lock: &'a dyn AnyLock,
        aim: &'a Promise,
    ) -> Self {
        Self { draw, scenario, lock, aim, lengths: Lengths::Any }
    }

    /// Adds a fault, shortened to end by the heal. Returns false if the lock does not support it
    /// or the promise does not allow it.
    pub(super) fn add(&mut self, mut fault: Fault) -> bool {
        let left = self.scenario.heal_at.saturating_sub(fault.when.delay());
        if let FaultDuration::For(time) = fault.kind.lasting_mut() {
            *time = left.min(*time);
        }
        let unsupported = || self.lock.unsupported_fault(&fault);
        if left.is_zero() || why_inapplicable(&fault, self.lock).or_else(unsupported).is_some() {
            return false;
        }
        self.scenario.faults.push(fault);
        let is_allowed = promise::inside(self.aim, self.scenario).is_ok();
        if !is_allowed {
            self.scenario.faults.pop();
        }
        is_allowed
    }

    /// Adds faults that do not depend on the course of the run.
    pub(super) fn add_background(&mut self, seed: u64) {
        let is_narrow = |one: &Assumption| matches!(one, Assumption::DelayAtMost(_));
        if self.draw.rng.percent(if self.aim.assumes.iter().any(is_narrow) { 60 } else { 35 }) {
            self.add_late_messages();
        }
        if self.draw.rng.percent(40) {
            let mut faults = FaultDraw::new(&mut self.draw.rng, self.scenario, self.lock, 30);
            let drawn: Vec<Fault> = (0..3).filter_map(|_| faults.draw(&[])).collect();
            drawn.into_iter().for_each(|fault| _ = self.add(fault));
        }
        let scenario = std::mem::take(self.scenario);
        *self.scenario = with_rare_faults(scenario, self.lock, Some(self.aim), seed);
    }

    /// Delays and duplicates messages throughout the run, by up to the promised bound.
    fn add_late_messages(&mut self) {
        let bounds = self.aim.assumes.iter().filter_map(|assumption| match assumption {
            Assumption::DelayAtMost(most) => Some(*most),
            _ => None,
        });
        let by = match bounds.min() {
            Some(most) => most.saturating_sub(promise::delay(self.scenario)),
            None => self.draw.fault_length(time_scale(self.scenario)),
        };
        let (all, clients, servers) = (Target::All, Target::Clients, Target::Servers);
        let links = [(all, all), (all, all), (clients, all), (servers, all), (servers, servers)];
        let (from, to) = self.draw.one_of(&links);
        let ends = || (Targets::from(from), Targets::from(to));
        let (when, lasting) = (StrikeTime::At(Duration::ZERO), FaultDuration::UntilHeal);
        let duplicates = self.draw.one_of(&[0, 20, 50, 100]);
        let (from, to) = ends();
        if duplicates > 0 {
            let kind = Duplicate { from, to, percent: duplicates, lasting }.into();
            self.add(Fault { when: when.clone(), kind });
        }
        // A copy takes the normal time, so the delayed original arrives as a stale duplicate.
        let (from, to) = ends();
        let kind = if duplicates == 100 && self.draw.rng.percent(50) {
            SlowLinks { from, to, by: Delay::Uniform(by * 3 / 4, by), lasting }.into()
        } else {
            Reorder { from, to, percent: self.draw.one_of(&[5, 20, 50]), by, lasting }.into()
        };
        if !by.is_zero() {
            self.add(Fault { when, kind });
        }
    }

    /// Disturbs a step: usually with one of these strikes, and otherwise with a crash that the state of
    /// its disk suggests, or with a fault of any kind. Returns the time at which that ends.
    pub(super) fn inject_at(&mut self, strikes: &[Strike], moment: Moment) -> Option<Duration> {
        let Opening { step, is_exposed, .. } = moment.opening;
        let special = match self.draw.rng.below(10) {
            0 => self.any_fault_at(moment.start),
            1..=5 if is_exposed => self.inject_with(&[Strike::LoseUnsynced], moment),
            1 | 2 if step.writes => self.inject_with(&[Strike::InterruptSync], moment),
            _ => None,
        };
        let end = special.or_else(|| self.inject_with(strikes, moment))?;
        let second = self.draw.rng.percent(15).then(|| self.inject_with(strikes, moment));
        Some(end.max(second.flatten().unwrap_or(end)))
    }

    fn any_fault_at(&mut self, at: Duration) -> Option<Duration> {
        (0..ATTEMPTS).find_map(|_| {
            let mut faults = FaultDraw::new(&mut self.draw.rng, self.scenario, self.lock, 100);
            // The targets of a fault that waits for an event can depend on that event.
            let mut fault = faults.draw(&[]).filter(|fault| fault.when.moment().is_some())?;
            let length = self.draw.fault_length(time_scale(self.scenario));
            fault.when = StrikeTime::At(at);
            self.add(fault.lasting(length)).then_some(at + length)
        })
    }

    /// May add faults after `end` that expose the hidden state which a strike at this step has left.
    /// Returns the time at which they end.
    pub(super) fn expose(&mut self, mut opening: Opening, mut end: Duration) -> Duration {
        for _ in 0..self.draw.one_of(&[0, 0, 1, 1, 2]) {
            let pause = self.draw.fault_length(time_scale(self.scenario) / 2);
            opening.step.at = Time::ZERO + end + pause;
            end = self.inject_with(Strike::EXPOSING, Moment::at(opening)).unwrap_or(end);
        }
        end
    }

    /// Adds one of these strikes at a step, and returns the time at which it ends.
    fn inject_with(&mut self, strikes: &[Strike], moment: Moment) -> Option<Duration> {
        (0..ATTEMPTS).find_map(|_| {
            let strike = self.draw.one_of(strikes);
            let length = self.draw.length(self.lengths, time_scale(self.scenario));
            let applies = strike.applies(moment.opening, self.lock.servers());
            applies.then(|| self.try_inject(strike, moment, length))?
        })
    }

    /// Adds a strike, and returns the time at which it ends. A pause that is longer than the promise
    /// allows is shortened to the bound.
    fn try_inject(&mut self, strike: Strike, moment: Moment, length: Duration) -> Option<Duration> {
        let bounds =
            self.aim.assumes.iter().filter_map(|one| match (one, moment.opening.step.node) {
                (Assumption::ClientPauseAtMost(most), NodeId::Client(_))
                | (Assumption::ServerPauseAtMost(most), NodeId::Server(_)) => Some(*most),
                _ => None,
            });
        let pauses = matches!(strike, Strike::Pause | Strike::StallDisk);
        let length = bounds.filter(|_| pauses).fold(length, Duration::min);
        if length.is_zero() {
            return None;
        }
        let site = Site {
            moment,
            servers: self.lock.servers(),
            sync_time: self.scenario.sync_time,
            length,
        };
        let mut faults = self.draw.strike(strike, site).into_iter();
        self.add(faults.next()?).then(|| {
            faults.for_each(|fault| _ = self.add(fault));
            moment.start + length
        })
    }
}
