//! Continues a run from one of its steps, with new faults.

use super::super::{Draw, millis};
use super::assumptions::{LONGEST_BOUND, with_progress_bound};
use super::planner::Planner;
use super::strikes::{Moment, Strike};
use super::{Director, time_scale};
use crate::promise::{self, finite_work};
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use crate::search::attempt::{Attempt, Origin};
use locklab_contract::contract::{Guarantee, Promise};
use locklab_contract::time::Time;
use locklab_sim::explore::Opening;
use locklab_sim::fault::{Fault, FaultDuration, FaultSpec, Loss, SlowLinks};
use locklab_sim::network::Delay;
use locklab_sim::rng::SimRng;
use locklab_sim::survey::Step;
use std::time::Duration;

/// The shortest time after the step in which a continuation gets new faults.
const SHORTEST_WINDOW: Duration = Duration::from_secs(4);

/// Returns an attempt that reaches a step as the origin did, and differs from there on. `None` if no
/// promise allows a change.
pub(in crate::search) fn continue_from(
    entry: &RegisteredLock,
    origin: &Origin,
    opening: Opening,
    number: u64,
) -> Option<Attempt> {
    let mut draw = Draw { rng: SimRng::new(number, &("continue", entry.name())) };
    let (step, now) = (opening.step, opening.step.at.since(Time::ZERO));
    let window = (time_scale(&origin.scenario) * 2).max(SHORTEST_WINDOW) * draw.one_of(&[1, 1, 2]);
    // The later faults of the origin may be what exposes the effect of a new one.
    let keeps_later = draw.rng.percent(20);
    let kept = origin.scenario.faults.iter().zip(&origin.injected);
    let (faults, starts): (Vec<Fault>, Vec<Duration>) = kept
        .filter(|(_, injected)| keeps_later || **injected <= step.at)
        .map(|(fault, injected)| (fault.clone(), injected.since(Time::ZERO)))
        .unzip();
    let mut scenario = Scenario {
        name: format!("continued-{number}-{}", origin.seed),
        faults,
        progress_within: LONGEST_BOUND / 2,
        ..origin.scenario.clone()
    };
    let ends_fault = draw.rng.percent(25) && draw.end_a_fault(&mut scenario, step);
    scenario.heal_at = last_end(&scenario, &starts).max(now + window);

    let lock = entry.build(&scenario);
    let aim = draw.kept_assumptions(lock.promises(), &scenario)?;
    let mut planner = Planner::new(&mut draw, &mut scenario, lock.as_ref(), &aim);
    if !ends_fault {
        planner.inject_at(Strike::AIMED, Moment::at(opening))?;
    }
    let (scenario, seed) = (with_progress_bound(scenario, lock.as_ref()), origin.seed);
    Some(Attempt { scenario, seed, from: Some(step.at), director: Some(Director::new(draw, aim)) })
}

/// Returns the latest time at which a fault starts or ends by itself.
fn last_end(scenario: &Scenario, starts: &[Duration]) -> Duration {
    let end = |(fault, start): (&Fault, &Duration)| match fault.kind.lasting() {
        FaultDuration::For(length) => *start + length,
        FaultDuration::UntilHeal | FaultDuration::ForEver => *start,
    };
    scenario.faults.iter().zip(starts).map(end).max().unwrap_or_default()
}

/// Returns the fault changed to end at `now`, or to deliver the messages that it has delayed right
/// after `now`. Returns `None` if it has ended by then.
fn ended_at(fault: &Fault, now: Duration) -> Option<Fault> {
    let elapsed = now.checked_sub(fault.when.moment()?).filter(|time| !time.is_zero())?;
    let FaultDuration::For(length) = fault.kind.lasting() else { return None };
    let mut fault = fault.clone();
    match &mut fault.kind {
        FaultSpec::Delay(SlowLinks { by: Delay::Constant(by), .. }) if length <= elapsed => {
            (elapsed < *by).then(|| *by = elapsed)?;
        }
        // A fault's random stream depends on its length, so other kinds would change the past.
        kind @ (FaultSpec::Cut(_)
        | FaultSpec::Crash(_)
        | FaultSpec::Pause(_)
        | FaultSpec::DiskStall(_)
        | FaultSpec::Loss(Loss { percent: 100, .. })) => {
            (elapsed < length).then(|| *kind.lasting_mut() = FaultDuration::For(elapsed))?;
        }
        _ => return None,
    }
    Some(fault)
}

impl Draw {
    /// Ends one of the faults in progress right after the step: a node or a link comes back, or a
    /// delayed message arrives. Returns false if there is none.
    fn end_a_fault(&mut self, scenario: &mut Scenario, step: Step) -> bool {
        let delay = self.one_of(&[Duration::from_nanos(1), millis(1), millis(20)]);
        let now = step.at.since(Time::ZERO) + delay;
        let faults = scenario.faults.iter().enumerate();
        let mut ended =
            Vec::from_iter(faults.filter_map(|(at, it)| Some((at, ended_at(it, now)?))));
        if ended.is_empty() {
            return false;
        }
        let (position, fault) = ended.swap_remove(self.position(ended.len()));
        scenario.faults[position] = fault;
        true
    }

    /// Returns the assumptions that new faults must respect: those of one promise that applies to the
    /// scenario, or of one for each guarantee.
    fn kept_assumptions(
        &mut self,
        mut promises: Vec<Promise>,
        scenario: &Scenario,
    ) -> Option<Promise> {
        let tests_progress = self.rng.percent(40);
        let is_progress = |promise: &Promise| promise.guarantee == Guarantee::Progress;
        promises.retain(|promise| tests_progress || !promise.guarantee.is_liveness());
        if scenario.workload.sections.is_some() {
            for promise in promises.iter_mut().filter(|promise| is_progress(promise)) {
                promise.assumes.retain(|assumption| !finite_work::waives(*assumption));
            }
        }
        promises.retain(|promise| promise::inside(promise, scenario).is_ok());
        if promises.is_empty() {
            return None;
        }
        let first = self.position(promises.len());
        promises.rotate_left(first);
        promises.sort_by_key(|promise| !is_progress(promise));
        if self.rng.percent(50) {
            promises.truncate(1);
        }
        promises.sort_by_key(|promise| promise.guarantee);
        promises.dedup_by_key(|promise| promise.guarantee);
        let mut assumes = Vec::from_iter(promises.into_iter().flat_map(|promise| promise.assumes));
        assumes.sort_unstable();
        assumes.dedup();
        Some(Promise { guarantee: Guarantee::Progress, assumes })
    }
}

#[cfg(test)]
mod tests;
