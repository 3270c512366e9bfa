//! What the table knows about a lock besides the results of its rows.

use super::lease_row::LeaseTime;
use super::lock_limits::{Counterexample, FaultOutcome, LockLimits};
use super::searched::Searched;
use super::{TradeOff, evidence};
use crate::wording::{exact_duration, list, millis};
use locklab_scenarios::questions::{Evidence, Question, RunId, Stall, Subject};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::LEASE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The pause that a chart marks, unless the user states one.
const USUAL_PAUSE_MS: u64 = 15_000;

/// For some rows, the setting that decides whether their fault does harm, and its safe value.
const DECISIVE: [(Question, &str, &str); 2] = [
    (Question::ClockJumps, "expiry", "monotonic"),
    (Question::ServerRestarts, "persist", "always"),
];

/// A lock with the settings and the jobs of its column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Column {
    /// True if the user gave it settings or a deployment.
    pub configured: bool,
    /// Sentences on settings that do not suit the lock or its deployment.
    pub warnings: Vec<String>,
    /// The longest pause that the user expects.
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
    /// Its lease, if it has one.
    #[serde(default)]
    pub lease_ms: Option<u64>,
    /// True if its holder renews that lease.
    #[serde(default)]
    pub renews: bool,
    /// The longest job during a fault, if a longer one has two holders even without one.
    #[serde(default)]
    pub shortened_job_ms: Option<u64>,
    /// True for a product whose model has one server, although it is usually replicated.
    #[serde(default)]
    pub lacks_replicas: bool,
    /// For some rows, the setting that exposes the lock to their fault, as in `expiry = wall`.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    pub causes: BTreeMap<Question, String>,
    /// The limits that a product's real library or its design sets.
    #[serde(default)]
    pub known: Vec<KnownLimit>,
}

/// A violation of a product that its simulation may not show.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KnownLimit {
    /// Its row.
    pub row: Question,
    /// The largest fault that is tolerated at its timing, in milliseconds.
    pub tolerated_ms: u64,
    /// The violation.
    pub run: Counterexample,
}

/// What happens to a job without any fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JobOutcome {
    /// It finishes.
    Finishes,
    /// Its client gives up the lock after this many milliseconds.
    Aborts(u64),
    /// Another client is granted the lock while it runs.
    Overlaps,
    /// Its client is never granted the lock.
    NeverStarts,
}

/// A run of the user's longest job without any fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobTrial {
    /// The job that the user states. If it is `null`, the outcome is that of the shortest job.
    pub stated_ms: Option<u64>,
    /// The job that was run. It is shorter than the stated one if that outlasts all timeouts.
    pub simulated_ms: u64,
    /// What happened to it.
    pub outcome: JobOutcome,
    /// The time from its end to the next grant; `null` if it did not finish.
    pub handover_ms: Option<u64>,
    /// The run.
    pub run: RunId,
}

impl JobOutcome {
    /// Returns true if the job is never written.
    pub fn is_futile(self) -> bool {
        matches!(self, Self::Aborts(_) | Self::NeverStarts)
    }
}

impl JobTrial {
    fn of(calm: &Evidence, stated_ms: Option<u64>) -> Option<Self> {
        let survival = calm.survival.as_ref()?;
        let outcome = match survival.up_to {
            Some(0) => JobOutcome::NeverStarts,
            _ if stated_ms.is_none() => JobOutcome::Finishes,
            _ if calm.unfenced.harm.is_some() => JobOutcome::Overlaps,
            longest => longest.map_or(JobOutcome::Finishes, JobOutcome::Aborts),
        };
        let handover_ms =
            if let Some(Stall::Millis(wait)) = calm.typical_stall { Some(wait) } else { None };
        Some(Self {
            stated_ms,
            simulated_ms: calm.reach?,
            outcome,
            handover_ms,
            run: survival.run.clone(),
        })
    }
}

impl Column {
    /// Describes a lock from the results of its rows.
    pub fn of(entry: &RegisteredLock, subject: &Subject<'_>, rows: &[Evidence]) -> Self {
        let (setup, lock) = (subject.setup(), subject.lock());
        let mut limits = Searched { entry, subject, rows }.pause_limits();
        evidence::apply(entry, &mut limits);
        let configured = entry.preset().is_some() || !entry.deployment().is_empty();
        let warnings = [
            entry.stated_lease().and_then(|lease| TradeOff::lease_warning(entry, lease)),
            too_slow(entry, subject),
        ];
        let settings = entry.settings(setup.base()).unwrap_or_default();
        let cause = |(row, key, safe): (Question, &str, &str)| {
            let value = settings
                .get(key)?
                .as_str()
                .filter(|it| *it != safe && entry.description().has(key))?;
            Some((row, format!("{key} = {value}")))
        };
        let calm = rows.iter().find(|it| it.row == Question::NoFault);
        Self {
            configured,
            warnings: warnings.into_iter().flatten().filter(|_| configured).collect(),
            max_pause_ms: setup.stated_pause_ms().unwrap_or(USUAL_PAUSE_MS),
            max_outage_ms: subject.untested(Question::HolderPartitioned).reach.unwrap_or(0),
            job: calm.and_then(|calm| JobTrial::of(calm, setup.stated_job_ms())),
            tolerated_pause: limits.tolerated_pause(),
            beyond: limits.pause.counterexample().cloned(),
            takeover: limits.takeover(),
            lease_ms: subject.timeout_ms(LEASE).or_else(|| {
                let has_lease = entry.is_real_library() && !lock.semantics().keeps_until_released;
                has_lease.then(|| millis(setup.base().lock.lease_or_default()))
            }),
            renews: lock.semantics().renews,
            shortened_job_ms: subject.shortened_job_ms(),
            lacks_replicas: entry.product().is_some() && lock.servers() == 1,
            causes: DECISIVE.into_iter().filter_map(cause).collect(),
            known: known_limits(entry, &limits),
        }
    }

    /// Returns true if its limit covers the pauses that the user expects.
    pub fn tolerates_pauses(&self) -> bool {
        self.tolerated_pause == LeaseTime::ForEver
            || self.tolerated_pause.millis() >= Some(self.max_pause_ms.max(1))
    }
}

fn known_limits(entry: &RegisteredLock, limits: &LockLimits) -> Vec<KnownLimit> {
    let product = entry.product().filter(|_| limits.fault_free == FaultOutcome::Safe);
    let found = product.into_iter().flat_map(|it| evidence::applicable(entry, it, limits));
    // The failover of a single server was measured in another deployment, with a replica.
    let found = found.filter(|it| it.row != Question::ServerLost || limits.servers > 1);
    found.map(|it| KnownLimit { row: it.row, tolerated_ms: it.tolerated_ms, run: it.run }).collect()
}

/// Says which settings to raise, if the lock promises no progress on this network or these disks.
fn too_slow(entry: &RegisteredLock, subject: &Subject<'_>) -> Option<String> {
    let (name, why) = (entry.name(), subject.why_too_slow()?);
    let raised = subject.sufficient_timeouts().into_iter();
    let fix = match list(
        raised.map(|(key, time)| format!("`{key}` to {}", exact_duration(millis(time)))),
    ) {
        settings if settings.is_empty() => {
            " No setting of its model is enough for that.".to_owned()
        }
        settings => format!(" Raise {settings}."),
    };
    Some(format!(
        "This system is too slow for the timeouts of {name}, so it promises no progress. It assumes that {why}.{fix}"
    ))
}
