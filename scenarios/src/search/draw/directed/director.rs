//! Adds faults to a run in progress, at the steps that its [exploration](locklab_sim::explore) chooses.
//!
//! Faults come in *bursts* of up to four strikes, each aimed at a state that the earlier ones have
//! caused. A burst may end with faults that expose hidden state, such as a leader change or a power
//! failure. A rest follows, in which the lock acts on that state.

use super::super::{Draw, millis};
use super::assumptions::{LONGEST_BOUND, with_progress_bound};
use super::planner::Planner;
use super::strikes::{Lengths, Moment, Strike};
use super::time_scale;
use crate::any_lock::AnyLock;
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use locklab_contract::contract::Promise;
use locklab_contract::time::Time;
use locklab_sim::explore::{Exploration, Opening};
use locklab_sim::fault::Fault;
use std::time::Duration;

/// The source of a run's aimed faults.
pub(in crate::search) struct Director {
    draw: Draw,
    /// The assumptions that the faults must respect.
    aim: Promise,
    strikes: Vec<Strike>,
    lengths: Lengths,
    /// The number of strikes left in the current burst, and the end time of its last fault.
    left: u32,
    end: Duration,
}

impl Director {
    pub(super) fn new(mut draw: Draw, aim: Promise) -> Self {
        // Some runs have only a few kinds of strikes, because one kind can mask another.
        let strikes = match draw.rng.percent(50) {
            true => (0..draw.rng.between(2, 5)).map(|_| draw.one_of(Strike::AIMED)).collect(),
            false => Strike::AIMED.to_vec(),
        };
        let lengths = draw.one_of(&[Lengths::Any, Lengths::Any, Lengths::Short, Lengths::Long]);
        Self { draw, aim, strikes, lengths, left: 0, end: Duration::ZERO }
    }

    /// Makes this the director of an exploration of the scenario.
    pub(in crate::search) fn direct(
        mut self,
        exploration: &mut Exploration,
        entry: &RegisteredLock,
        scenario: &Scenario,
    ) {
        let (lock, mut scenario) = (entry.build(scenario), scenario.clone());
        // The bound is set once all faults are known, and must not rule out any of them.
        scenario.progress_within = LONGEST_BOUND / 2;
        exploration.eagerness = self.draw.one_of(&[10, 30, 90]);
        exploration.director = Some(Box::new(move |opening| {
            let known = scenario.faults.len();
            let until = self.strike(&mut scenario, lock.as_ref(), opening);
            (scenario.faults[known..].to_vec(), Time::ZERO + until)
        }));
    }

    /// Returns the scenario with the faults that a director has added to its run.
    pub(in crate::search) fn with_faults(
        mut scenario: Scenario,
        added: Vec<Fault>,
        lock: &dyn AnyLock,
    ) -> Scenario {
        scenario.faults.extend(added);
        with_progress_bound(scenario, lock)
    }

    /// Adds faults at a step that has just been taken. Returns the time until which it adds no
    /// more.
    fn strike(
        &mut self,
        scenario: &mut Scenario,
        lock: &dyn AnyLock,
        opening: Opening,
    ) -> Duration {
        let (now, scale) = (opening.step.at.since(Time::ZERO), time_scale(scenario));
        if self.left == 0 || now > self.end + scale {
            self.left = self.draw.one_of(&[1, 2, 2, 3, 4]);
        }
        let mut planner = Planner::new(&mut self.draw, scenario, lock, &self.aim);
        planner.lengths = self.lengths;
        let Some(end) = planner.inject_at(&self.strikes, Moment::after(opening)) else {
            return now + millis(100);
        };
        (self.left, self.end) = (self.left - 1, self.end.max(end));
        if self.left > 0 {
            return now;
        }
        planner.expose(opening, self.end) + self.draw.fault_length(scale / 2)
    }
}
