//! The trade-off in choosing a lease duration.
//!
//! A longer lease tolerates longer holder pauses, but makes other clients wait longer after the
//! holder crashes. This module measures both with a [`LimitSearch`].

use super::FaultBorder;
use crate::limits::{
    Baseline, Conditions, Hazard, LibrarySearch, Limit, LimitSearch, NotTested, Witness,
};
use crate::wording::millis;
use locklab_scenarios::registry::RegisteredLock;
use std::ops::Range;
use std::time::Duration;

/// The benefit and the cost of a lease.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaseTradeOff {
    /// The lease.
    pub lease: Duration,
    /// The pause, in milliseconds, beyond which a second client can be granted the lock.
    pub pause: FaultBorder,
    /// The time from a holder's failure to the next grant.
    pub wait: LeaseCost,
}

/// The time from a holder's failure to the next grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LeaseCost {
    /// The longest time that was measured.
    AtWorst(Duration),
    /// In some run, the lock was never granted again.
    InVain,
}

/// A trade-off with its evidence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct MeasuredLease {
    /// The result.
    pub trade_off: LeaseTradeOff,
    /// The longest job that the result covers.
    pub job: Duration,
    /// A run just beyond the pause limit.
    pub witness: Option<Witness>,
}

impl LeaseTradeOff {
    /// The longest lease that the `lease` command accepts.
    pub const LONGEST: Duration = Duration::from_secs(7 * 86_400);
}

impl MeasuredLease {
    /// Measures a lock under any conditions. With `fits_job`, a job that the holder would give up
    /// is shortened. If the job outlasts the lease, no pause is tolerated.
    ///
    /// # Errors
    ///
    /// If the lock does not work under these conditions.
    pub(crate) fn of(
        entry: &RegisteredLock,
        conditions: &Conditions,
        seeds: Range<u64>,
        fits_job: bool,
    ) -> Result<Self, NotTested> {
        let conditions = conditions.for_lock(entry);
        let lease = conditions.lease.unwrap_or_default();
        let nothing = |witness| Limit { tolerated: Some(Duration::ZERO), witness };
        let (Limit { tolerated, witness }, takeover, job) = if entry.is_real_library() {
            let search = LibrarySearch::new(entry, &conditions, seeds)?;
            (search.limit(Hazard::Pause)?, search.takeover(), search.job())
        } else {
            let mut search = LimitSearch::new(entry, &conditions, seeds)?;
            let margin = if fits_job { search.fit_job() } else { Duration::ZERO };
            let limit = match search.baseline()? {
                Baseline::Completes => search.pause_limit()?,
                Baseline::Aborts => nothing(None),
                Baseline::Overlaps(witness) => nothing(Some(*witness)),
            };
            let tolerated = limit.tolerated.map(|time| time.saturating_sub(margin));
            (Limit { tolerated, ..limit }, search.takeover(), search.job())
        };
        let tolerates = tolerated.map_or(u64::MAX, millis);
        let breaks_at = witness.as_ref().map(|witness| millis(witness.trial.size()));
        let pause = FaultBorder {
            tolerates: Some(tolerates),
            breaks_at: if tolerates == 0 { Some(0) } else { breaks_at },
            first_broken_seed: witness.as_ref().map(|witness| witness.seed),
            broken_runs: u64::from(witness.is_some()),
            ..FaultBorder::default()
        };
        let wait = takeover.map_or(LeaseCost::InVain, LeaseCost::AtWorst);
        Ok(Self { trade_off: LeaseTradeOff { lease, pause, wait }, job, witness })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_scenarios::registry::Registry;

    #[test]
    fn a_longer_lease_tolerates_longer_pauses_and_delays_takeover() {
        let locks = Registry::builtin();
        let ttl = locks.entry("ttl").expect("it is built in");
        let job = Some(Duration::from_millis(500));
        for lease in [4, 40].map(Duration::from_secs) {
            let conditions = Conditions {
                lease: Some(lease),
                job,
                product_timeouts: true,
                ..Conditions::default()
            };
            let found = MeasuredLease::of(ttl, &conditions, 1..3, false).expect("it works");
            let LeaseTradeOff { pause, wait, .. } = found.trade_off;
            let LeaseCost::AtWorst(wait) = wait else { panic!("a lease expires: {wait:?}") };
            let held = Duration::from_millis(pause.tolerates.expect("short pauses do no harm"));
            assert!(held > lease - Duration::from_secs(1) && held <= lease, "{held:?}");
            assert!(wait.abs_diff(lease) < Duration::from_secs(1), "{wait:?}");
        }
    }
}
