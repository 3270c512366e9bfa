//! Generates partition schedules: the links of the holder, the leader or the whole cluster change in
//! rounds.
//!
//! A single partition tests one timeout. A bug in how a lock combines evidence from different times,
//! such as votes, acknowledgements or timers, needs a partition that changes while an operation is
//! pending. This module prepares a scenario in which operations stay pending, and [`episodes`]
//! generates its partitions. Choosing a partition for each round follows Twins (Bano et al.,
//! OPODIS 2021).

mod episodes;

use super::super::{Draw, millis};
use super::planner::Planner;
use super::{assumptions, time_scale};
use crate::any_lock::AnyLock;
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use episodes::{Episodes, Subject};
use locklab_contract::contract::{Assumption, Promise};
use locklab_contract::family::Description;
use locklab_contract::text::parse_duration;
use locklab_sim::Recording;
use locklab_sim::rng::SimRng;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The timeouts that can set the pace of a schedule.
const PERIODS: RangeInclusive<Duration> = Duration::from_millis(200)..=Duration::from_secs(10);

/// The pace of a leader's schedule. Locks do not declare their election timeout, which is usually
/// about a second.
const LEADER_PERIOD: Duration = Duration::from_secs(2);

/// The length of a schedule in periods, which is about a dozen episodes.
const LENGTH: u32 = 30;

/// The longest schedule that is worth simulating.
const MAX_LENGTH: Duration = Duration::from_secs(60);

/// The number of configurations that are tried to find a suitable one.
const CONFIGURATIONS: usize = 6;

/// Returns the partition schedule with this number, for a run whose seed is that number.
///
/// Returns `None` if the lock cannot run directed scenarios, or promises nothing under partitions.
pub(crate) fn draw_partitions(entry: &RegisteredLock, number: u64) -> Option<Scenario> {
    let mut draw = Draw { rng: SimRng::new(number, &("partitions", entry.name())) };
    // Only a run shows whether a lock has leaders. Without any, the second subject is used.
    let subjects = draw.one_of(&[
        &[Subject::Holder][..],
        &[Subject::Leader, Subject::Holder],
        &[Subject::Leader, Subject::Holder],
        &[Subject::Cluster],
    ]);
    subjects.iter().find_map(|subject| draw.partitioned(entry, *subject, number))
}

/// Removes the faults that have no effect with this seed, because they would make the whole run
/// `not-exercised`.
fn without_idle_faults(mut scenario: Scenario, lock: &dyn AnyLock, seed: u64) -> Scenario {
    let until_heal = Scenario { settle: millis(2), progress_within: millis(1), ..scenario.clone() };
    let mut effects = lock.run(&until_heal, seed, Recording::Nothing).hits.into_iter();
    scenario.faults.retain(|_| effects.next().is_some_and(|effect| effect.count > 0));
    scenario
}

impl Draw {
    /// Returns a scenario without faults, and its lock. Prefers settings with which operations stay
    /// pending: a lock that is renewed, and leases that outlast a change of leader.
    fn configured_for(
        &mut self,
        entry: &RegisteredLock,
        subject: Subject,
    ) -> Option<(Scenario, Box<dyn AnyLock>)> {
        let mut last = None;
        for _ in 0..CONFIGURATIONS {
            let number = self.rng.number();
            let (scenario, lock) = last.insert(self.configured(entry, number)?);
            let is_suitable = match subject {
                Subject::Leader => time_scale(scenario) > LEADER_PERIOD * 2,
                Subject::Holder | Subject::Cluster => lock.semantics().renews,
            };
            if is_suitable {
                break;
            }
        }
        last
    }

    /// Chooses the lease, or another duration that the scenario sets for the lock.
    fn period(&mut self, scenario: &Scenario, lock: &Description) -> Duration {
        let settings = scenario.lock.of(lock);
        let durations = settings.values().filter_map(|value| parse_duration(value.as_str()?).ok());
        let periods: Vec<Duration> = durations.filter(|one| PERIODS.contains(one)).collect();
        if periods.is_empty() || self.rng.percent(30) {
            return time_scale(scenario);
        }
        self.one_of(&periods)
    }

    /// Returns a scenario with a schedule for this subject, or `None` if no partition takes effect.
    fn partitioned(
        &mut self,
        entry: &RegisteredLock,
        subject: Subject,
        seed: u64,
    ) -> Option<Scenario> {
        let (mut scenario, lock) = self.configured_for(entry, subject)?;
        let lock = lock.as_ref();
        let period = match subject {
            Subject::Leader => LEADER_PERIOD,
            Subject::Holder | Subject::Cluster => self.period(&scenario, entry.description()),
        };
        scenario.name = format!("partitions-{seed}");
        scenario.heal_at = (period * LENGTH).min(MAX_LENGTH * super::super::stretch(entry));
        // A majority of peers, or a queue of waiters, needs three clients.
        scenario.clients = scenario.clients.max(3);
        // A critical section usually outlasts an episode.
        let (min, max) = if self.rng.percent(80) { (10, 50) } else { (1, 5) };
        scenario.workload.hold = (period * min / 10..=period * max / 10).into();
        let promises = self.partition_tolerant(lock.promises())?;
        let (scenario, aim) = self.within_a_promise(scenario, &promises);
        let mut scenario = self.sometimes_at_the_border(scenario, &aim);
        let faults = Episodes::new(self, subject, period, &scenario, lock.servers()).generate();
        let mut planner = Planner::new(self, &mut scenario, lock, &aim);
        faults.into_iter().for_each(|fault| _ = planner.add(fault));
        let scenario = without_idle_faults(scenario, lock, seed);
        let is_partitioned = scenario.faults.iter().any(episodes::is_partition);
        is_partitioned.then(|| assumptions::with_progress_bound(scenario, lock))
    }

    /// Returns the promises that allow partitions, if there are any. Progress is mostly omitted,
    /// because it needs short critical sections.
    fn partition_tolerant(&mut self, mut promises: Vec<Promise>) -> Option<Vec<Promise>> {
        let allows_progress = self.rng.percent(30);
        promises.retain(|promise| {
            !promise.assumes.contains(&Assumption::NoPartition)
                && !promise.assumes.contains(&Assumption::LosslessLinks)
                && (allows_progress || !promise.guarantee.is_liveness())
        });
        (!promises.is_empty()).then_some(promises)
    }
}
