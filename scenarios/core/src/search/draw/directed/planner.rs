//! Adds faults to a scenario, within the assumptions of a promise.

use super::super::faults::FaultDraw;
use super::super::{Draw, millis, with_rare_faults};
use super::strikes::{Site, Strike};
use super::time_scale;
use crate::any_lock::AnyLock;
use crate::any_lock::applicability::why_inapplicable;
use crate::promise;
use crate::scenario::Scenario;
use locklab_protocols::contract::{Assumption, Promise};
use locklab_protocols::id::{ClientId, NodeId, ServerId};
use locklab_protocols::time::Time;
use locklab_sim::fault::{
    Duplicate, Fault, FaultDuration, Reorder, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use locklab_sim::survey::{Step, StepKind, Survey};
use std::collections::BTreeSet;
use std::time::Duration;

/// The number of strikes that are tried at a step until one satisfies the assumptions.
const ATTEMPTS: usize = 8;

/// A scenario whose faults are being planned.
pub(super) struct Planner<'a> {
    pub(super) draw: &'a mut Draw,
    pub(super) scenario: Scenario,
    lock: &'a dyn AnyLock,
    aim: &'a Promise,
    seed: u64,
    /// The kinds of steps that earlier surveys have seen.
    seen: BTreeSet<u64>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        draw: &'a mut Draw,
        scenario: Scenario,
        lock: &'a dyn AnyLock,
        aim: &'a Promise,
        seed: u64,
    ) -> Self {
        Self { draw, scenario, lock, aim, seed, seen: BTreeSet::new() }
    }

    /// Treats the kinds of steps in this survey as already seen.
    pub(super) fn ignore(&mut self, survey: Option<Survey>) {
        self.seen.extend(survey.into_iter().flat_map(Survey::into_keys));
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
        let is_allowed = promise::inside(self.aim, &self.scenario).is_ok();
        if !is_allowed {
            self.scenario.faults.pop();
        }
        is_allowed
    }

    /// Adds faults that do not depend on the course of the run.
    pub(super) fn add_background(&mut self) {
        let is_narrow = |one: &Assumption| matches!(one, Assumption::DelayAtMost(_));
        if self.draw.chance.percent(if self.aim.assumes.iter().any(is_narrow) { 60 } else { 35 }) {
            self.add_late_messages();
        }
        if self.draw.chance.percent(40) {
            let mut faults = FaultDraw::new(&mut self.draw.chance, &self.scenario, self.lock, 30);
            let drawn: Vec<Fault> = (0..3).filter_map(|_| faults.draw(&[])).collect();
            drawn.into_iter().for_each(|fault| _ = self.add(fault));
        }
        let scenario = std::mem::take(&mut self.scenario);
        self.scenario = with_rare_faults(scenario, self.lock, Some(self.aim), self.seed);
    }

    /// Delays and duplicates messages throughout the run, by up to the promised bound.
    fn add_late_messages(&mut self) {
        let bounds = self.aim.assumes.iter().filter_map(|assumption| match assumption {
            Assumption::DelayAtMost(most) => Some(*most),
            _ => None,
        });
        let by = match bounds.min() {
            Some(most) => most.saturating_sub(promise::delay(&self.scenario)),
            None => self.draw.fault_length(time_scale(&self.scenario)),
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
        let kind = if duplicates == 100 && self.draw.chance.percent(50) {
            SlowLinks { from, to, by: Delay::Uniform(by * 3 / 4, by), lasting }.into()
        } else {
            Reorder { from, to, percent: self.draw.one_of(&[5, 20, 50]), by, lasting }.into()
        };
        if !by.is_zero() {
            self.add(Fault { when, kind });
        }
    }

    /// Repeats a few kinds of strikes at random nodes, from the latest timed fault to the heal.
    pub(super) fn add_storm(&mut self) {
        let kinds: Vec<Strike> =
            (0..self.draw.chance.between(1, 4)).map(|_| self.draw.one_of(Strike::AIMED)).collect();
        let times = self.scenario.faults.iter().filter_map(|fault| fault.when.moment());
        let (from, until) = (times.max().unwrap_or_default(), self.scenario.heal_at);
        let count = self.draw.one_of(&[6, 12, 24]);
        // Longer faults would overlap until nothing else happens.
        let longest = until / count * 2;
        let (servers, clients) = (self.lock.servers() as u64, self.scenario.clients as u64);
        let server_percent = if servers == 0 { 0 } else { self.draw.one_of(&[30, 70, 100]) };
        for _ in 0..count {
            let chance = &mut self.draw.chance;
            let node = match chance.percent(server_percent) {
                true => NodeId::Server(ServerId::at(chance.below(servers) as usize)),
                false => NodeId::Client(ClientId::at(chance.below(clients) as usize)),
            };
            let at = Time::ZERO + chance.duration(from, until);
            let step = Step { at, node, from: None, to: None, writes: false };
            let length = self.draw.fault_length(time_scale(&self.scenario)).min(longest);
            let strike = self.draw.one_of(&kinds);
            self.try_strike(strike, step, length);
        }
    }

    /// Aims a sequence of faults at unusual steps after `from`. Each is chosen in the run that the
    /// earlier ones produce.
    pub(super) fn aim_from(&mut self, mut from: Duration) {
        let heal_at = self.scenario.heal_at;
        let mut last = None;
        let mut until = from + heal_at / 3;
        for _ in 0..self.draw.one_of(&[1, 2, 3, 3, 4]) {
            let period = Time::ZERO + from..Time::ZERO + until.min(heal_at);
            let survey = self.lock.survey(&self.scenario, self.seed, period).unwrap_or_default();
            let Some(step) = self.unusual_step(&survey) else { break };
            self.seen.extend(survey.into_keys());
            let Some(end) = self.strike_with(Strike::AIMED, step) else { continue };
            // The next period covers this fault and the recovery from it.
            from = Duration::from_nanos(step.at.0) + millis(1);
            until = end + (heal_at / 8).max(millis(2_000));
            last = Some((step, end));
        }
        let Some((mut step, mut end)) = last else { return };
        for _ in 0..self.draw.one_of(&[0, 1, 2, 3]) {
            let pause = self.draw.fault_length(time_scale(&self.scenario) / 2);
            step.at = Time::ZERO + end + pause;
            end = self.strike_with(Strike::EXPOSING, step).unwrap_or(end);
        }
    }

    /// Chooses a step. Prefers kinds that no earlier survey has seen, because an optional setting
    /// or the previous fault has caused them, and among those the rare ones and those that write.
    fn unusual_step(&mut self, survey: &Survey) -> Option<Step> {
        let is_new = |(kind, _): &(&u64, &StepKind)| !self.seen.contains(kind);
        let mut kinds: Vec<&StepKind> = survey.iter().filter(is_new).map(|(_, one)| one).collect();
        if kinds.is_empty() || self.draw.chance.percent(25) {
            kinds = survey.values().collect();
        }
        if kinds.is_empty() {
            return None;
        }
        let candidates = [(); 2].map(|()| self.draw.one_of(&kinds));
        let best = candidates.into_iter().min_by_key(|kind| (!kind.sample.writes, kind.count));
        best.map(|kind| kind.sample)
    }

    /// Adds one of these strikes at a step, and returns the time at which it ends.
    fn strike_with(&mut self, strikes: &[Strike], step: Step) -> Option<Duration> {
        (0..ATTEMPTS).find_map(|_| {
            let strike = self.draw.one_of(strikes);
            let length = self.draw.fault_length(time_scale(&self.scenario));
            self.try_strike(strike, step, length)
        })
    }

    /// Adds a strike, and returns the time at which it ends. A pause that is longer than the promise
    /// allows is shortened to the bound.
    fn try_strike(&mut self, strike: Strike, step: Step, length: Duration) -> Option<Duration> {
        let bounds = self.aim.assumes.iter().filter_map(|one| match (one, step.node) {
            (Assumption::ClientPauseAtMost(most), NodeId::Client(_))
            | (Assumption::ServerPauseAtMost(most), NodeId::Server(_)) => Some(*most),
            _ => None,
        });
        let pauses = matches!(strike, Strike::Pause | Strike::StallDisk);
        let length = bounds.filter(|_| pauses).fold(length, Duration::min);
        if length.is_zero() {
            return None;
        }
        let site = Site { step, sync_time: self.scenario.sync_time, length };
        let mut faults = self.draw.strike(strike, site).into_iter();
        self.add(faults.next()?).then(|| {
            faults.for_each(|fault| _ = self.add(fault));
            Duration::from_nanos(step.at.0) + length
        })
    }
}
