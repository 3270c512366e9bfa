//! Generates directed scenarios: many faults, aimed at the lock's own mechanisms.
//!
//! Uniformly random faults rarely hit a code path that needs an optional setting, a narrow time
//! window or an earlier fault. A directed scenario is built in five steps:
//!
//! 1. Enable the next [setting or pair of settings](settings).
//! 2. Generate a [workload](workload) with high contention and every operation that the lock has.
//! 3. Choose a promise, and [adapt the scenario](assumptions) to its assumptions.
//! 4. Add background faults, such as duplicates and delays up to the promised bound.
//! 5. Run it, while a [director] adds faults at rare steps.
//!
//! A [continuation] replaces the first four steps with the start of an earlier run. Either way, the
//! result is an ordinary scenario with fixed times.
//!
//! A [partition schedule](partitions) replaces the last two steps with partitions that change in
//! rounds.

mod assumptions;
mod continuation;
mod director;
mod partitions;
mod planner;
mod removals;
mod settings;
mod strikes;
mod takeovers;
mod workload;

pub(in crate::search) use continuation::continue_from;
pub(in crate::search) use director::Director;
pub(super) use partitions::draw_partitions;
pub(super) use removals::draw_removal;
pub(super) use takeovers::draw_takeover;

use super::{AT_THE_BORDER, Draw, TRIES, millis};
use crate::any_lock::AnyLock;
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use crate::search::attempt::Attempt;
use locklab_contract::contract::{Fencing, Promise};
use locklab_contract::time::Time;
use locklab_sim::rng::SimRng;
use planner::Planner;
use std::time::Duration;

/// The event limit of a run.
const MAX_EVENTS: u64 = 1_000_000;

/// The time scale of faults for a lock without a lease.
const DEFAULT_SCALE: Duration = Duration::from_secs(2);

/// Returns the directed scenario with this number, for a run whose seed is that number.
///
/// Returns `None` if the lock's runs cannot be [surveyed](AnyLock::survey), or if no valid scenario
/// was found.
pub fn draw_directed(entry: &RegisteredLock, number: u64) -> Option<Scenario> {
    attempt(entry, number).map(|attempt| completed(entry, attempt))
}

/// Returns the scenario of an attempt, with the faults that its director adds if the archive is empty.
pub(super) fn completed(entry: &RegisteredLock, attempt: Attempt) -> Scenario {
    match attempt.director {
        Some(_) => attempt.explore(entry, Default::default()).scenario,
        None => attempt.scenario,
    }
}

/// Returns the directed attempt with this number.
pub(super) fn attempt(entry: &RegisteredLock, number: u64) -> Option<Attempt> {
    if super::is_real(entry) {
        return None;
    }
    let mut draw = Draw { rng: SimRng::new(number, &("directed", entry.name())) };
    let (scenario, lock) = draw.configured(entry, number)?;
    let lock = lock.as_ref();
    let (scenario, aim) = draw.within_a_promise(scenario, &lock.promises());
    let mut scenario = draw.sometimes_at_the_border(scenario, &aim);
    Planner::new(&mut draw, &mut scenario, lock, &aim).add_background(number);
    let scenario = assumptions::with_progress_bound(scenario, lock);
    Some(Attempt {
        director: Some(Director::new(draw, aim)),
        ..Attempt::recorded(scenario, number)
    })
}

/// Returns true if the host of this lock can observe its steps.
pub(in crate::search) fn can_be_explored(entry: &RegisteredLock) -> bool {
    let scenario = super::fallback(entry, 0);
    can_be_surveyed(entry.build(&scenario).as_ref(), &scenario)
}

fn can_be_surveyed(lock: &dyn AnyLock, scenario: &Scenario) -> bool {
    lock.survey(scenario, 0, Time::ZERO..Time::ZERO).is_some()
}

/// Returns the time scale of a scenario's faults.
pub(in crate::search) fn time_scale(scenario: &Scenario) -> Duration {
    scenario.lock.lease().unwrap_or(DEFAULT_SCALE)
}

impl Draw {
    /// Returns a valid scenario without faults, and the lock as it configures it.
    fn configured(
        &mut self,
        entry: &RegisteredLock,
        number: u64,
    ) -> Option<(Scenario, Box<dyn AnyLock>)> {
        let description = entry.description();
        let known = KnownLocks::of(vec![description.clone()]);
        let mut focus = settings::in_focus(description, number);
        for attempt in 1..=TRIES {
            let mut scenario = self.quiet(entry, number);
            scenario.name = format!("directed-{number}");
            scenario.workload = Default::default();
            if !description.drawn_servers.is_empty() {
                scenario.servers = Some(self.one_of(description.drawn_servers));
            }
            self.enable(&focus, description, &mut scenario);
            // The two settings may exclude each other.
            if attempt % 4 == 0 {
                focus.pop();
            }
            let Ok(mut scenario) = scenario.checked(&known) else { continue };
            let lock = entry.build(&scenario);
            if !super::is_real(entry) && !can_be_surveyed(lock.as_ref(), &scenario) {
                return None;
            }
            self.environment(&mut scenario, super::stretch(entry));
            scenario.workload = self.contended(&scenario, lock.as_ref());
            if scenario.is_for(lock.as_ref()) {
                return Some((scenario, lock));
            }
        }
        None
    }

    /// Moves some scenarios to the limits of their promise, and keeps their progress bound.
    fn sometimes_at_the_border(&mut self, scenario: Scenario, aim: &Promise) -> Scenario {
        if !self.rng.percent(AT_THE_BORDER) {
            return scenario;
        }
        let bound = scenario.progress_within;
        Scenario { progress_within: bound, ..self.at_the_border(scenario, aim) }
    }

    fn environment(&mut self, scenario: &mut Scenario, stretch: u32) {
        let leases = self.one_of(&[4, 6, 10]);
        scenario.heal_at =
            (time_scale(scenario) * leases).clamp(millis(8_000), millis(40_000) * stretch);
        scenario.fencing = Fencing::ReadsAndWrites;
        // A crash can only fall between a write and its sync if the sync takes time.
        scenario.sync_time = millis(self.one_of(&[1, 1, 5, 20]));
        scenario.group_commit = self.rng.percent(10);
        scenario.max_events = MAX_EVENTS;
    }
}
