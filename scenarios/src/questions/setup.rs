//! The system that all columns of a table share.

use super::Question;
use super::case::Case;
use crate::deployment::Deployment;
use crate::registry::RegisteredLock;
use crate::scenario::{Overrides, Scenario};
use locklab_contract::text::percent::Percent;
use std::time::Duration;

pub(super) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// The system that a table describes.
#[derive(Clone, Debug)]
pub struct Setup {
    pub(super) base: Scenario,
    numbers: Overrides,
    pub(super) has_own_timeouts: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Self::new(Scenario::default(), &Deployment::default())
    }
}

impl Setup {
    /// Moves `base`, which has the requirements and the run limits, into a deployment.
    pub fn new(base: Scenario, deployment: &Deployment) -> Self {
        let numbers = Overrides { hold: deployment.job(), ..*deployment.numbers() };
        // Each case adds the drift itself.
        let steady = Overrides { clock_rate: None, ..numbers };
        Self { base: deployment.surround(steady.put_into(base)), numbers, has_own_timeouts: false }
    }

    /// Returns the setup of a lock's column. The common timeouts serve to compare products at equal
    /// leases, so a product whose lease is stated has its own, as in `lease` and `choose`.
    pub fn of(entry: &RegisteredLock, mut base: Scenario) -> Self {
        if entry.product().is_some() && entry.stated_lease().is_some() {
            base.lock.prefer_product_timeouts();
        }
        Self::new(base, entry.deployment())
    }

    /// Gives a product its own default timeouts.
    #[must_use]
    pub fn with_own_timeouts(mut self) -> Self {
        self.base.lock.prefer_product_timeouts();
        Self { has_own_timeouts: true, ..self }
    }

    /// Sets the longest job.
    #[must_use]
    pub fn with_job(mut self, job: Duration) -> Self {
        self.numbers.hold = Some(job);
        self
    }

    /// The scenario to which each case adds its clients and faults.
    pub fn base(&self) -> &Scenario {
        &self.base
    }

    /// The rows of its table, in order.
    pub fn rows(&self) -> Vec<Question> {
        let mut rows = Question::ALL.to_vec();
        if self.has_regions() {
            rows.extend(Question::REGIONAL);
        }
        rows.sort();
        rows
    }

    /// Returns true if its nodes are in several regions.
    pub fn has_regions(&self) -> bool {
        self.base.network.topology.as_ref().is_some_and(|it| it.regions().len() > 1)
    }

    /// Returns the scenario of a case.
    pub fn scenario(&self, case: &Case) -> Scenario {
        case.scenario(self)
    }

    /// The longest job, if the user states it.
    pub fn stated_job_ms(&self) -> Option<u64> {
        self.numbers.hold.map(millis)
    }

    /// The longest pause that the user expects. Faults are tried up to at least this length.
    pub fn stated_pause_ms(&self) -> Option<u64> {
        self.numbers.pause.map(millis)
    }

    pub(super) fn drift_ppm(&self) -> Option<u64> {
        self.numbers.clock_rate.map(|rate| Percent::from_field(rate).ppm())
    }
}
