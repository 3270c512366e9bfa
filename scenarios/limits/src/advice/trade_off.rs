//! The tolerated pause and the takeover time, as `lease` and `compare` report them.

use super::design;
use super::evidence;
use super::lease_row::{LeaseRow, LeaseTime};
use super::lock_limits::{Counterexample, FaultOutcome, LockLimits, Safety};
use super::measure::{Depth, Scope, simulate};
use crate::wording::{exact_duration, millis};
use locklab_contract::text::parse_duration;
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::questions::Case;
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
    /// The longest lease that can be measured.
    pub const LONGEST: Duration = Duration::from_secs(7 * 86_400);

    /// Measures a lock in its deployment, with this lease.
    ///
    /// # Errors
    ///
    /// Returns the reason if the lock does not work with it.
    pub fn measure(
        lock: &RegisteredLock,
        lease: Duration,
        seeds: Range<u64>,
    ) -> Result<Self, String> {
        let lock = &lock.deployed(&lock.deployment().with_lease(lease));
        let simulated =
            simulate(lock, &Scope { depth: Depth::Takeover, seeds, ..Scope::default() });
        if let (Safety::NotTested { reason }, None) = (&simulated.pause, simulated.takeover_ms) {
            return Err(reason.clone());
        }
        let mut limits = simulated.clone();
        evidence::apply(lock, &mut limits);
        let beyond = limits.pause.counterexample().cloned();
        let case = beyond.as_ref().and_then(|run| Case::named(&run.scenario));
        let row = LeaseRow {
            protocol: lock.name().to_owned(),
            lease: millis(lease),
            tolerates: limits.tolerated_pause(),
            breaks_at: case.map(|case| case.size()),
            wait: limits.takeover(),
            job: Some(limits.job_ms),
            replay: beyond.as_ref().map(|run| run.replay.clone()),
        };
        Ok(Self { row, beyond, is_simulated: limits.pause == simulated.pause })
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
}

impl LockLimits {
    pub(super) fn tolerated_pause(&self) -> LeaseTime {
        match self.pause {
            Safety::Safe { .. } => LeaseTime::ForEver,
            Safety::SafeUpTo { pause_ms, .. } => LeaseTime::Millis(pause_ms),
            Safety::Unsafe { .. } => LeaseTime::Millis(0),
            // The lock works, but the job outlasts its lease.
            Safety::NotTested { .. }
                if self.fault_free != FaultOutcome::Safe
                    && self.takeover_ms.is_some()
                    && self.lease_is_fixed =>
            {
                LeaseTime::Millis(0)
            }
            Safety::NotTested { .. } => LeaseTime::NotTested,
        }
    }

    pub(super) fn takeover(&self) -> LeaseTime {
        match self.takeover_ms {
            Some(wait) => LeaseTime::Millis(wait),
            None if matches!(self.fault_free, FaultOutcome::NotTested { .. }) => {
                LeaseTime::NotTested
            }
            None => LeaseTime::ForEver,
        }
    }
}
