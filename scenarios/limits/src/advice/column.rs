//! The limits of a lock in its column of a comparison.

use super::{Counterexample, TradeOff};
use crate::envelope::{LeaseRow, LeaseTime};
use crate::limits::Conditions;
use locklab_scenarios::questions::{JobTrial, Setup, Subject};
use locklab_scenarios::registry::RegisteredLock;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The limits of a lock with the settings and the jobs of its column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Column {
    /// True if the user gave it settings or a deployment.
    pub configured: bool,
    /// Sentences on settings that do not suit the lock or its deployment.
    pub warnings: Vec<String>,
    /// The longest pause in its rows.
    pub max_pause_ms: u64,
    /// The longest partition in its rows.
    pub max_outage_ms: u64,
    /// What happens to a job without any fault; `null` if that run had no result.
    pub job: Option<JobTrial>,
    /// The longest pause without a violation, at the worst timing and without fencing.
    pub tolerated_pause: LeaseTime,
    /// The violation beyond that pause.
    pub beyond: Option<Counterexample>,
    /// The time from the failure of the holder's machine to the next grant.
    pub takeover: LeaseTime,
}

impl Column {
    /// Measures a lock. The limits of a real library take too long, and are left to `lease`.
    pub fn measure(lock: &RegisteredLock, setup: &Setup, subject: &Subject<'_>) -> Self {
        let conditions = Conditions {
            job: Some(Duration::from_millis(setup.max_job_ms())),
            product_timeouts: lock.stated_lease().is_some(),
            ..Conditions::default()
        };
        let measure = || TradeOff::measure(lock, &conditions, 1..2, setup.stated_job().is_none());
        let found = (!subject.lock().host().is_slow()).then(measure).transpose();
        let name = lock.name();
        let warnings = [
            lock.stated_lease().and_then(|lease| TradeOff::lease_warning(lock, lease)),
            subject.why_too_slow().map(|why| {
                format!("This system is too slow for the timeouts of {name}, so it promises no progress. It assumes that {why}.")
            }),
            found.as_ref().err().map(|why| format!("The limits of {name} were not tested: {why}.")),
        ];
        let configured = lock.preset().is_some() || !lock.deployment().is_empty();
        let found = found.ok().flatten();
        let LeaseRow { tolerates, wait, .. } =
            found.as_ref().map(|it| it.row.clone()).unwrap_or_default();
        Self {
            configured,
            warnings: warnings.into_iter().flatten().filter(|_| configured).collect(),
            max_pause_ms: setup.max_pause_ms(),
            max_outage_ms: setup.max_outage_ms(),
            job: subject.try_job(),
            tolerated_pause: tolerates,
            beyond: found.and_then(|it| it.beyond),
            takeover: wait,
        }
    }

    /// Returns true if its limit covers the pauses of its rows.
    pub fn tolerates_pauses(&self) -> bool {
        self.tolerated_pause == LeaseTime::ForEver
            || self.tolerated_pause.millis() >= Some(self.max_pause_ms.max(1))
    }
}
