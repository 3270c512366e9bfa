//! Derives a scenario from the assumptions of a promise.
//!
//! Rejecting the scenarios that violate an assumption would leave a narrow promise untested, so the
//! scenario is adapted instead.

use super::super::{Draw, millis};
use super::time_scale;
use crate::any_lock::AnyLock;
use crate::promise::{self, finite_work};
use crate::scenario::Scenario;
use locklab_contract::application::Arrivals;
use locklab_contract::contract::{Assumption, Fencing, Guarantee, Pace, Promise};
use locklab_sim::network::Delay;
use std::time::Duration;

/// The progress bound of a scenario whose lock needs less.
const SHORTEST_BOUND: Duration = Duration::from_secs(30);

/// The longest progress bound that is worth simulating.
pub(super) const LONGEST_BOUND: Duration = Duration::from_secs(600);

impl Draw {
    /// Chooses one of the promises and adapts the scenario to it. Returns the scenario, and the
    /// assumptions that its faults must respect.
    pub(super) fn within_a_promise(
        &mut self,
        mut scenario: Scenario,
        promises: &[Promise],
    ) -> (Scenario, Promise) {
        let (liveness, mut safety): (Vec<&Promise>, Vec<&Promise>) =
            promises.iter().partition(|promise| promise.guarantee == Guarantee::Progress);
        // Promises with the same assumptions are tested by the same runs.
        safety.sort_by(|one, other| one.assumes.cmp(&other.assumes));
        safety.dedup_by(|one, other| one.assumes == other.assumes);
        let safety: Vec<Promise> = safety.into_iter().cloned().collect();
        let mut aim = Promise { guarantee: Guarantee::Progress, assumes: Vec::new() };
        let tests_progress = !liveness.is_empty() && self.rng.percent(50);
        if (!tests_progress || self.rng.percent(40))
            && let Some(promise) = self.aim(&safety)
        {
            aim.assumes.clone_from(&promise.assumes);
            let is_fence = |one: &Assumption| matches!(one, Assumption::FencingAtLeast(_));
            if promise.guarantee == Guarantee::NoLostUpdate && !aim.assumes.iter().any(is_fence) {
                scenario.fencing = Fencing::None;
            }
        }
        if tests_progress {
            let is_finite = scenario.workload.arrivals == Arrivals::Closed
                && !liveness[0].has_assumed_pace()
                && self.rng.percent(50);
            if is_finite {
                self.make_finite(&mut scenario);
            }
            let assumes = self.one_of(&liveness).assumes.iter();
            aim.assumes.extend(assumes.filter(|one| !is_finite || !finite_work::waives(**one)));
        }
        scenario.progress_within = LONGEST_BOUND / 2;
        // The time that progress needs depends on everything else.
        aim.assumes.sort_by_key(|assumption| {
            matches!(assumption, Assumption::TimeFor(_) | Assumption::TimeForUndeclaredPace { .. })
        });
        aim.assumes.retain(|assumption| {
            if !promise::satisfies(*assumption, &scenario) {
                adapt(&mut scenario, *assumption);
            }
            promise::satisfies(*assumption, &scenario)
        });
        (scenario, aim)
    }
}

/// Changes a scenario without faults so that it satisfies an assumption, if it can.
fn adapt(scenario: &mut Scenario, assumption: Assumption) {
    let Scenario { workload, network, .. } = scenario;
    match assumption {
        Assumption::ServerPauseAtMost(most) | Assumption::SyncAtMost(most) => {
            scenario.sync_time = most.min(millis(1));
        }
        Assumption::DelayAtMost(most) | Assumption::UsualDelayAtMost(most) => {
            network.delay = Delay::Uniform(most / 40, most / 4);
            scenario.group_commit = false;
        }
        Assumption::NoLoss | Assumption::LosslessLinks => network.loss_percent = 0,
        Assumption::UsualLossAtMostPercent(most) => network.loss_percent = most,
        Assumption::NoDuplication => network.duplicate_percent = 0,
        Assumption::FencingAtLeast(least) => scenario.fencing = least,
        Assumption::HoldAtMost(most) => {
            let periods = 1 + u32::from(workload.upgrades > 0) + u32::from(workload.downgrades);
            workload.hold = (Duration::ZERO..=workload.hold.longest.min(most / periods)).into();
            workload.locks_at_once = 1;
        }
        Assumption::OneLockAtATime => workload.locks_at_once = 1,
        Assumption::ReadsAtMostPercent(most) => workload.reads = most,
        Assumption::ClientsAtMost(most) => scenario.clients = most.max(1) as usize,
        Assumption::TimeFor(pace) => {
            // Polling clients need the previous holder to leave the lock free for a while.
            let rest = pace.poll.unwrap_or_default() / 3;
            workload.think = (rest..=workload.think.longest.max(rest * 2)).into();
            let hold = workload.hold.longest.min(pace.patience / 20).min(millis(200));
            workload.hold = (Duration::ZERO..=hold).into();
        }
        Assumption::TimeForUndeclaredPace { recovery } => {
            adapt(scenario, Assumption::TimeFor(Pace::assumed(recovery.unwrap_or_default())));
        }
        // The others are about faults, or about features that directed scenarios do not use.
        _ => {}
    }
}

/// Sets the progress bound to what the lock needs in this scenario. If no bound makes the lock
/// promise progress, ends the run soon after the heal.
pub(super) fn with_progress_bound(mut scenario: Scenario, lock: &dyn AnyLock) -> Scenario {
    scenario.progress_within = LONGEST_BOUND;
    let promises = lock.promises();
    let bounds = promises.iter().filter(|promise| promise.guarantee == Guarantee::Progress);
    let bounds = bounds.flat_map(|promise| {
        // The estimate is exceeded by one wait in 100,000, and a search sees more waits than that.
        let estimate = promise::inside(promise, &scenario).ok().map(|()| {
            let needed = promise
                .assumes
                .iter()
                .filter_map(|assumption| promise::time_needed(assumption.pace()?, &scenario));
            needed.max().unwrap_or_default() * 2
        });
        estimate.into_iter().chain(finite_work::progress_bound(promise, &scenario))
    });
    let (bound, settle) = match bounds.min().filter(|bound| *bound <= LONGEST_BOUND) {
        Some(bound) => {
            let bound = Duration::from_secs(bound.as_secs() + 1).max(SHORTEST_BOUND);
            (bound, bound + millis(1_000))
        }
        None => (millis(1), (time_scale(&scenario) * 2).max(millis(4_000))),
    };
    Scenario { progress_within: bound, settle, ..scenario }
}
