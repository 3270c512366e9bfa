//! Generates workloads with high contention and every operation that a lock supports.

use super::super::{Draw, millis};
use super::time_scale;
use crate::any_lock::AnyLock;
use crate::scenario::Scenario;
use locklab_contract::application::{Arrivals, LockOrder, Workload};
use locklab_contract::contract::{Guarantee, Sharing};
use std::time::Duration;

/// The largest number of critical sections of all clients together, if the work is finite.
const MAX_SECTIONS: u64 = 120;

impl Draw {
    pub(super) fn contended(&mut self, scenario: &Scenario, lock: &dyn AnyLock) -> Workload {
        let lease = u64::try_from(time_scale(scenario).as_millis()).unwrap_or(10_000);
        let mut workload = self.workload(time_scale(scenario));
        let think = self.one_of(&[2, 20, 200, 900]);
        workload.think = self.span(0, think);
        // From no work at all to work that needs several renewals.
        let hold = self.one_of(&[5, 50, lease / 10, lease / 10, lease * 6 / 10, lease * 25 / 10]);
        workload.hold = (millis(1)..=millis(hold.max(1))).into();
        if lock.semantics().renews && self.rng.percent(25) {
            workload.hold = (millis(lease)..=millis(lease * 4)).into();
        }
        if self.rng.percent(40) {
            workload.retry = (millis(5)..=millis(30)).into();
        }
        if self.rng.percent(20) {
            workload.storage_timeout = millis(50);
        }
        if self.rng.percent(20) {
            workload.order = LockOrder::Own;
        }
        if workload.locks > 1 && self.rng.percent(30) {
            workload.locks_at_once = 2;
        }
        workload.aged = self.rng.percent(15);
        workload.skips_locked = workload.locks > 1 && self.rng.percent(10);
        self.operations(lock, &mut workload);
        if lock.promises().iter().any(|promise| promise.guarantee == Guarantee::NoDoubleRun) {
            let every = self.one_of(&[None, Some(1), Some(2), Some(5)]);
            let arrivals = every.map(|every| Arrivals::Scheduled(Duration::from_secs(every)));
            workload.arrivals = arrivals.unwrap_or_default();
        }
        workload
    }

    /// Adds the optional operations that the lock declares.
    fn operations(&mut self, lock: &dyn AnyLock, workload: &mut Workload) {
        let semantics = lock.semantics();
        workload.depth = if semantics.reentrant { self.one_of(&[1, 1, 2, 3]) } else { 1 };
        workload.asks_owner = semantics.confirms && self.rng.percent(30);
        if semantics.sharing != Sharing::Modes {
            return;
        }
        workload.reads = self.one_of(&[0, 30, 50, 80]);
        if semantics.converts && workload.reads > 0 {
            workload.upgrades = self.one_of(&[0, 30, 70]);
        }
        if (semantics.converts || semantics.reentrant) && self.rng.percent(35) {
            workload.downgrades = true;
            (workload.depth, workload.locks_at_once) = (1, 1);
        }
    }

    /// Gives each client a fixed number of critical sections, which last until about the heal.
    pub(super) fn make_finite(&mut self, scenario: &mut Scenario) {
        let sections = self.rng.between(MAX_SECTIONS / 3, MAX_SECTIONS);
        let sections = u32::try_from(sections / scenario.clients as u64).unwrap_or(1).max(1);
        let workload = &mut scenario.workload;
        workload.sections = Some(sections);
        let cycle = scenario.heal_at / sections;
        if self.rng.percent(50) {
            workload.think = (Duration::ZERO..=cycle * 2).into();
        }
        let clients = u32::try_from(scenario.clients).unwrap_or(1);
        workload.hold = (millis(1)..=cycle * 2 / clients).into();
    }
}
