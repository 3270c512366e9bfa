//! Progress of an unfair lock, if the work is finite.
//!
//! A lock that can starve a client promises progress only to few clients, without readers, or with
//! long think times. Outside these assumptions a permanent hang would go unnoticed. But if every
//! client has a fixed number of critical sections, a starved client is served once the others have
//! finished. The search and the shrinker therefore require progress whenever the bound allows for
//! all the work, unless the lock's readers can deadlock.

use super::{inside, pace, promised as promised_always};
use crate::any_lock::AnyLock;
use crate::scenario::Scenario;
use locklab_contract::application::Arrivals;
use locklab_contract::contract::{Assumption, Guarantee, Promise};
use std::time::Duration;

/// With more clients, a limit on their number may be about load instead of fairness.
const MAX_CLIENTS: usize = 5;

/// Returns true for an assumption that only rules out starvation.
pub(crate) fn waives(assumption: Assumption) -> bool {
    matches!(
        assumption,
        Assumption::ReadsAtMostPercent(_)
            | Assumption::ClientsAtMost(2..)
            | Assumption::TimeFor(_)
            | Assumption::TimeForUndeclaredPace { .. }
    )
}

/// Returns the time in which all clients finish their work, if it is finite and the scenario
/// satisfies the promise's other assumptions.
pub(crate) fn progress_bound(promise: &Promise, scenario: &Scenario) -> Option<Duration> {
    let sections = scenario.workload.sections?;
    let pace = promise.assumes.iter().find_map(|assumption| match assumption {
        Assumption::TimeFor(pace) => Some(*pace),
        _ => None,
    })?;
    let assumes = promise.assumes.iter().copied().filter(|one| !waives(*one)).collect();
    let applies = scenario.clients <= MAX_CLIENTS
        // Upgrades can deadlock, which a limit on readers may be there to rule out.
        && scenario.workload.upgrades == 0
        && scenario.client.is_empty()
        && scenario.workload.arrivals == Arrivals::Closed
        && inside(&Promise { assumes, ..*promise }, scenario).is_ok();
    applies.then(|| pace::needed_for_all(pace, scenario, sections).ok())?
}

/// Like [`promised`](super::promised), and also includes progress if the bound allows for all work.
pub fn promised(lock: &dyn AnyLock, scenario: &Scenario) -> Vec<Guarantee> {
    let mut guarantees = promised_always(lock, scenario);
    let finishes = |promise: &Promise| {
        promise.guarantee == Guarantee::Progress
            && progress_bound(promise, scenario).is_some_and(|all| all <= scenario.progress_within)
    };
    let can_deadlock = lock.semantics().conversions_deadlock && scenario.workload.reads > 0;
    if scenario.workload.sections.is_some()
        && !can_deadlock
        && let Err(position) = guarantees.binary_search(&Guarantee::Progress)
        && lock.promises().iter().any(finishes)
    {
        guarantees.insert(position, Guarantee::Progress);
    }
    guarantees
}
