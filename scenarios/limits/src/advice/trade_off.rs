//! The tolerated pause and the takeover time, as `lease` and `compare` report them.

use super::design;
use super::evidence::{self, Finding};
use super::lock_limits::{Counterexample, FaultOutcome};
use super::measure::{Scope, counterexample, measure};
use crate::envelope::{LeaseRow, LeaseTime, MeasuredLease};
use crate::limits::{Conditions, Hazard, NotTested};
use crate::wording::{exact_duration, millis};
use locklab_contract::text::parse_duration;
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{LEASE, Scenario};
use std::ops::Range;
use std::time::Duration;

/// The benefit and the cost of a lock's timeouts, by the worst evidence.
#[derive(Clone, Debug)]
pub struct TradeOff {
    /// The times.
    pub row: LeaseRow,
    /// The violation beyond the tolerated pause.
    pub beyond: Option<Counterexample>,
    /// False if the real library or its design sets the pause limit.
    pub is_simulated: bool,
}

impl TradeOff {
    /// Measures a lock in its deployment. See [`MeasuredLease::of`].
    ///
    /// # Errors
    ///
    /// If the lock does not work under these conditions.
    pub fn measure(
        lock: &RegisteredLock,
        conditions: &Conditions,
        seeds: Range<u64>,
        fits_job: bool,
    ) -> Result<Self, NotTested> {
        let measured = MeasuredLease::of(lock, conditions, seeds, fits_job)?;
        let mut found = Self {
            row: LeaseRow::of(lock.name(), &measured),
            beyond: measured.witness.map(|witness| counterexample(lock, &witness)),
            is_simulated: true,
        };
        let conditions = Conditions { job: Some(measured.job), ..*conditions };
        if let Some(known) = ProductEvidence::of(lock, &conditions) {
            found.lower_to(known);
        }
        found.row.replay = found.beyond.as_ref().map(|run| run.replay.clone());
        Ok(found)
    }

    /// Returns the shortest lease that the servers of a product accept by default.
    pub fn shortest_lease(lock: &RegisteredLock) -> Option<Duration> {
        design::shortest_lease(lock.product()?.algorithm()).map(|(lease, _)| lease)
    }

    /// Returns a sentence if the servers of a product would reject or replace this lease.
    pub fn lease_warning(lock: &RegisteredLock, lease: Duration) -> Option<String> {
        let name = lock.name();
        let text = |time| exact_duration(millis(time));
        let minimum = design::shortest_lease(lock.product()?.algorithm());
        if let Some((shortest, setting)) = minimum.filter(|(shortest, _)| lease < *shortest) {
            return Some(format!(
                "The servers of {name} reject a lease under {}, unless you lower `{setting}`.",
                text(shortest)
            ));
        }
        let mut scenario = lock.deployment().surround(Scenario::default().set_of(
            "where-possible",
            TIMEOUTS,
            "product",
        ));
        scenario.lock.set_lease(lease);
        let granted = parse_duration(lock.settings(&scenario).ok()?.get(LEASE)?.as_str()?).ok()?;
        let is_capped = granted < lease && lock.description().has("max_session");
        let fix = if is_capped { ", unless you raise `max_session`" } else { "" };
        (granted != lease).then(|| {
            format!(
                "The servers of {name} grant {} instead of {}{fix}.",
                text(granted),
                text(lease)
            )
        })
    }

    fn lower_to(&mut self, known: ProductEvidence) {
        if let LeaseTime::Millis(wait) = &mut self.row.wait {
            *wait = known.takeover_ms.unwrap_or_default().max(*wait);
        }
        if let Some((limit, run)) = known.lowest_limit(Hazard::Pause)
            && self.row.tolerates.millis().is_none_or(|own| limit < own)
        {
            self.row.tolerates = LeaseTime::Millis(limit);
            self.beyond = Some(run);
            self.is_simulated = false;
        }
    }
}

/// What the real library and the design of a product add to its simulation.
pub(super) struct ProductEvidence {
    takeover_ms: Option<u64>,
    findings: Vec<Finding>,
}

impl ProductEvidence {
    /// Returns `None` if the lock is not a product, or if its job does not finish.
    pub(super) fn of(lock: &RegisteredLock, conditions: &Conditions) -> Option<Self> {
        let product = lock.product()?;
        let scope = Scope { only_pauses: true, ..Scope::full(conditions.for_lock(lock)) };
        let limits =
            Some(measure(lock, &scope)).filter(|it| it.fault_free == FaultOutcome::Safe)?;
        let findings = evidence::findings(product, &scope.conditions, &limits);
        Some(Self { takeover_ms: limits.takeover_ms, findings })
    }

    /// Returns the lowest limit for a fault, in milliseconds, and the violation beyond it.
    pub(super) fn lowest_limit(self, hazard: Hazard) -> Option<(u64, Counterexample)> {
        let findings = self.findings.into_iter().filter(|finding| finding.hazard == hazard);
        findings.min_by_key(|it| it.tolerated_ms).map(|it| (it.tolerated_ms, it.run))
    }
}
