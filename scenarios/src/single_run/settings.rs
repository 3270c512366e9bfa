//! Applies a scenario to the lock of a single run, or reports why that is impossible.

use crate::any_lock::AnyLock;
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::{KnownLocks, LEASE, Scenario, ScenarioError};
use locklab_contract::contract::{Event, LeaseEvent};
use locklab_contract::family::InvalidSetting;
use locklab_sim::Recording;
use locklab_sim::outcome::TraceEvent;
use std::ops::ControlFlow;
use std::sync::LazyLock;
use std::time::Duration;

const REMEDY: &str = "call `scenario.run::<YourLock>(seed)`, which applies the scenario's settings";

/// Why a lock cannot run a scenario.
#[derive(Debug, thiserror::Error)]
pub(super) enum Mismatch {
    #[error(transparent)]
    Invalid(#[from] ScenarioError),
    #[error("the lock has no setting `{0}`")]
    LacksSetting(String),
    #[error(transparent)]
    RejectsSetting(#[from] InvalidSetting),
    #[error("{reason}")]
    Inapplicable { reason: String },
    #[error("the lock has a lease of {lease:?}, and not of {wanted:?}; {REMEDY}")]
    OtherLease { lease: Duration, wanted: Duration },
    #[error("`{0}` cannot be applied to a lock that is already built; {REMEDY}")]
    NotApplied(String),
}

/// Validates a scenario for a lock, and builds the lock with its settings.
pub(super) fn built(
    entry: &RegisteredLock,
    scenario: &Scenario,
) -> Result<Box<dyn AnyLock>, Mismatch> {
    let listed = scenario.clone().only_for(entry.name());
    if !super::is_built_in(scenario) {
        let program = KnownLocks::of_program();
        let others = program.all().filter(|other| other.name != entry.name());
        let known = KnownLocks::of(others.chain([entry.description()]).cloned().collect());
        scenario.clone().checked(&known.for_these(&[entry.name()]))?;
        if let Some(key) = listed.settings_lacked_by(entry.description()).first() {
            return Err(Mismatch::LacksSetting((*key).to_owned()));
        }
    }
    let description = entry.description();
    description.check(&listed.lock.of(description), listed.servers)?;
    Ok(entry.build(&listed))
}

/// Returns a built-in lock with the scenario's settings, if it has its defaults.
pub(super) fn rebuilt(lock: &dyn AnyLock, scenario: &Scenario) -> Option<Box<dyn AnyLock>> {
    static BUILTIN: LazyLock<Registry> = LazyLock::new(Registry::builtin);
    let has_settings = !scenario.lock.is_empty()
        || scenario.servers.is_some()
        || scenario.locks_of_nodes().next().is_some();
    let entry =
        (has_settings && lock.is_plain_value()).then(|| BUILTIN.entry(lock.name()).ok())??;
    // `Debug` is the only view of the settings that a `dyn AnyLock` offers.
    let has_defaults = format!("{lock:?}") == format!("{:?}", entry.build(&Scenario::default()));
    has_defaults.then(|| built(entry, scenario).ok())?
}

/// Checks that a lock can run a scenario, and does not contradict its settings.
pub(super) fn check(lock: &dyn AnyLock, scenario: &Scenario) -> Result<(), Mismatch> {
    if let Some(reason) = scenario.clone().only_for(lock.listed_as()).why_not_for(lock) {
        return Err(Mismatch::Inapplicable { reason });
    }
    if !lock.is_plain_value() {
        return Ok(());
    }
    let mut unchecked = Vec::from_iter(scenario.lock.keys_for_all());
    if unchecked.contains(&LEASE)
        && let Some(lease) = granted_lease(lock)
    {
        let wanted = scenario.lock.lease_or_default();
        // A shorter one may be a margin, but it may as well be another setting.
        if lease != wanted {
            return Err(Mismatch::OtherLease { lease, wanted });
        }
        unchecked.retain(|key| *key != LEASE);
    }
    unchecked.extend(scenario.lock.keys_for_some().filter(|it| it.0 == lock.name()).map(|it| it.1));
    unchecked.extend(scenario.locks_of_nodes().flat_map(|(_, own)| own.keys_for_all()));
    unchecked.extend(scenario.servers.filter(|it| *it != lock.servers()).map(|_| "servers"));
    unchecked.first().map_or(Ok(()), |key| Err(Mismatch::NotApplied((*key).to_owned())))
}

/// Returns the lease that the servers report with their first grant.
fn granted_lease(lock: &dyn AnyLock) -> Option<Duration> {
    let mut granted = None;
    let probe = Scenario::new("probe").clients(1).settle(Duration::ZERO);
    lock.run(
        &probe,
        1,
        Recording::Streamed(&mut |entry| {
            if let TraceEvent::Seen(seen) = entry.what
                && let Event::Lease(LeaseEvent::Granted { lease, .. }) = seen.event
            {
                granted = lease;
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        }),
    );
    granted
}
