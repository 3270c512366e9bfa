//! Generates directed scenarios: many faults, aimed at the lock's own mechanisms.
//!
//! Uniformly random faults rarely hit a code path that needs an optional setting, a narrow time
//! window or an earlier fault. A directed scenario is built in five steps:
//!
//! 1. Enable the next [setting or pair of settings](settings).
//! 2. Generate a [workload](workload) with high contention and every operation that the lock has.
//! 3. Choose a promise, and [adapt the scenario](assumptions) to its assumptions.
//! 4. Add background faults: duplicates and delays up to the promised bound, or a few kinds of
//!    faults repeated many times.
//! 5. [Survey](locklab_sim::survey) the run, inject a fault at an unusual step, and repeat from that
//!    point. End with faults that expose hidden state, such as a leader change or a power failure.
//!
//! A [partition schedule](partitions) replaces the last two steps with partitions that change in
//! rounds.
//!
//! # Design
//!
//! Adding a fault changes nothing before it, so a run can be continued from any state by running it
//! again with the same seed. The result is an ordinary scenario with fixed times, and depends only
//! on the lock and the number. A search can therefore still be sharded.

mod assumptions;
mod partitions;
mod planner;
mod settings;
mod strikes;
mod workload;

pub(super) use partitions::draw_partitions;

use super::{AT_THE_BORDER, Draw, TRIES, millis};
use crate::any_lock::AnyLock;
use crate::promise;
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use locklab_protocols::contract::{Fencing, Promise};
use locklab_protocols::time::Time;
use locklab_sim::chance::Chance;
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
    let mut draw = Draw { chance: Chance::new(number, &("directed", entry.name())) };
    let (scenario, lock) = draw.configured(entry, number)?;
    let lock = lock.as_ref();
    let (scenario, aim) = draw.within_a_promise(scenario, &lock.promises());
    let scenario = draw.sometimes_at_the_border(scenario, &aim);
    let mut planner = Planner::new(&mut draw, scenario, lock, &aim, number);
    planner.add_background();
    if planner.draw.chance.percent(70) {
        // Steps that the default settings never take belong to the optional mechanisms.
        let scenario = &planner.scenario;
        let default = Scenario { lock: scenario.lock.lease_alone(), ..scenario.clone() };
        if default.lock != scenario.lock {
            let period = Time::ZERO..Time::ZERO + scenario.heal_at / 4;
            planner.ignore(entry.build(&default).survey(&default, number, period));
        }
        planner.aim_from(Duration::ZERO);
    }
    if planner.scenario.faults.len() < 4 || planner.draw.chance.percent(25) {
        planner.add_storm();
    }
    Some(assumptions::with_progress_bound(planner.scenario, lock))
}

/// Continues the run of `parent` with `seed`: keeps its faults up to a random one, and aims new
/// faults at the states that follow. The result must be run with the same seed.
pub(in crate::search) fn continue_run(
    entry: &RegisteredLock,
    parent: &Scenario,
    seed: u64,
    number: u64,
) -> Option<Scenario> {
    let mut draw = Draw { chance: Chance::new(number, &("continue", entry.name())) };
    let lock = entry.build(parent);
    let mut promises = lock.promises();
    promises.retain(|promise| promise::inside(promise, parent).is_ok());
    let times: Vec<Duration> = parent.faults.iter().filter_map(|one| one.when.moment()).collect();
    if promises.is_empty() || times.is_empty() || !can_be_surveyed(lock.as_ref(), parent) {
        return None;
    }
    let aim = promises.swap_remove(draw.chance.below(promises.len() as u64) as usize);
    let from = draw.one_of(&times);
    let mut scenario = Scenario { name: format!("continued-{number}-{seed}"), ..parent.clone() };
    scenario.faults.retain(|fault| fault.when.moment().is_none_or(|at| at <= from));
    let mut planner = Planner::new(&mut draw, scenario, lock.as_ref(), &aim, seed);
    planner.aim_from(from);
    Some(assumptions::with_progress_bound(planner.scenario, lock.as_ref()))
}

fn can_be_surveyed(lock: &dyn AnyLock, scenario: &Scenario) -> bool {
    lock.survey(scenario, 0, Time::ZERO..Time::ZERO).is_some()
}

/// Returns the time scale of a scenario's faults.
fn time_scale(scenario: &Scenario) -> Duration {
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
            if !can_be_surveyed(lock.as_ref(), &scenario) {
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
        if !self.chance.percent(AT_THE_BORDER) {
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
        scenario.group_commit = self.chance.percent(10);
        scenario.most_events = MAX_EVENTS;
    }
}
