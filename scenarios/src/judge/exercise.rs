//! Determines which promised guarantees a scenario must exercise.
//!
//! A promised guarantee is expected not only to hold but also to be exercised by some run;
//! otherwise the result is *blind*. This applies to every promised guarantee unless the rules below
//! show that the scenario cannot exercise it for this lock. No rule depends on the name of a lock
//! or scenario.
//!
//! | Guarantee | Can be exercised if |
//! | --- | --- |
//! | `grant-exclusion`, `mutual-exclusion`, `linearizable` | there are at least two clients |
//! | `no-lost-update` | there are at least two clients |
//! | `no-double-run` | there are at least two clients, with one-time jobs |
//! | `token-order`, `fenced-writes` | there are at least two clients, and grants carry tokens |
//! | `deadlock-free` | there are at least two clients, which hold several locks at once |
//! | `agreement` | the lock has several servers that must agree |
//! | `progress` | clients keep requesting the lock after faults are healed |
//! | `lease-kept` | always |
//! | `never-wasted` | there are no faults, and the network neither loses nor duplicates messages |
//!
//! A leader that may keep the lock for the whole run counts as a single client. So does the holder
//! in a user's scenario that expects `progress` to be violated: the lock may never change hands.
//!
//! A run in which a fault has no effect exercises nothing. Promises are therefore expected to be
//! *not exercised* if a fault cannot apply to the lock: a clock jump when no promise depends on
//! clock jumps, a server partition with too few servers, lost renewals when nothing is renewed, or
//! a session trigger when there are no sessions.
//!
//! An unreached [goal](goals) also fails the scenario. A goal applies only to locks that can reach
//! it; for example, only a lock with tokens can have a stale token rejected.
//!
//! Any other case must be listed as a `not-exercised` [exception](crate::scenario::Exceptions).

use crate::any_lock::AnyLock;
use crate::applicability::why_inapplicable;
use crate::scenario::{ExpectedVerdict, KnownLocks, OVERRIDES_SUFFIX, Scenario};
use crate::{catalogue, promise, questions};
use locklab_contract::application::{Arrivals, Purpose};
use locklab_contract::contract::{Assumption, Guarantee, Semantics};
use locklab_contract::goal::Goal;
use locklab_sim::fault::Fault;
use std::collections::BTreeSet;

/// Whether a scenario must exercise a promised guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Demand {
    /// At least one run must exercise it.
    Exercised,
    /// No run can exercise it, because one of the scenario's faults or goals does not apply to this
    /// lock.
    NotFelt,
    /// The scenario may exercise it, but is not required to.
    Nothing,
}

/// Returns whether a scenario must exercise a guarantee that the lock promises in it.
pub fn demand(guarantee: Guarantee, lock: &dyn AnyLock, scenario: &Scenario) -> Demand {
    if !can_be_tried(guarantee, lock, scenario) || is_unpredicted(lock.name(), &scenario.name) {
        Demand::Nothing
    } else if scenario
        .faults
        .iter()
        .all(|fault| can_inject(fault, lock) || moves_jobs(fault, scenario))
        && scenario.sometimes.iter().all(|goal| is_known_to(*goal, lock.semantics()))
    {
        // The default promises allow for a wall clock, but do not say that the lock reads one.
        let may_be_immune =
            scenario.faults.iter().any(|it| !it.kind.harm().clocks_jump_by.is_zero())
                && lock.promises().iter().any(|promise| promise.has_assumed_pace());
        match may_be_immune || is_a_stranger(lock.name(), &scenario.name) {
            true => Demand::Nothing,
            false => Demand::Exercised,
        }
    } else {
        Demand::NotFelt
    }
}

/// Returns true if a built-in scenario was not timed for this lock, as for any user's lock. What it
/// exercises is then reported, but not required.
pub fn is_a_stranger(lock: &str, scenario: &str) -> bool {
    let is_async = catalogue::ASYNC.iter().any(|(name, _)| *name == scenario);
    let is_danger = scenario.starts_with(catalogue::DANGER_PREFIX)
        && KnownLocks::of_program().get(lock).is_some();
    let is_standard = catalogue::FOR_LIBRARIES.contains(&scenario);
    is_unpredicted(lock, scenario)
        || KnownLocks::builtin().get(lock).is_none()
            && (is_async || is_danger || is_standard || catalogue::contains(scenario))
}

/// Returns true if a built-in scenario was written for other locks, numbers or settings.
fn is_unpredicted(lock: &str, scenario: &str) -> bool {
    let original = scenario.strip_suffix(OVERRIDES_SUFFIX);
    let is_changed = original.is_some() || lock.contains(':');
    let name = original.unwrap_or(scenario);
    let is_built_in = || {
        catalogue::contains(name)
            || name.starts_with(catalogue::DANGER_PREFIX)
            || catalogue::ASYNC.iter().any(|(known, _)| *known == name)
    };
    is_changed && is_built_in()
        || questions::contains(scenario)
        || catalogue::orders::contains(name)
        || catalogue::guests::is_guest(lock, scenario)
}

/// Returns true if a guarantee applies to this workload. `no-double-run` applies only to workloads
/// with jobs.
pub(super) fn is_about(guarantee: Guarantee, scenario: &Scenario) -> bool {
    guarantee != Guarantee::NoDoubleRun || scenario.workload.has_jobs()
}

/// Returns true if the workload, the lock and the number of clients allow a guarantee to be
/// exercised.
fn can_be_tried(guarantee: Guarantee, lock: &dyn AnyLock, scenario: &Scenario) -> bool {
    let workload = &scenario.workload;
    let leads_throughout = workload.purpose == Some(Purpose::Leader)
        && workload.hold.longest >= scenario.heal_at + scenario.settle;
    let two_owners = scenario.clients > 1 && !leads_throughout && !expects_stall(lock, scenario);
    match guarantee {
        Guarantee::GrantExclusion
        | Guarantee::MutualExclusion
        | Guarantee::NoLostUpdate
        | Guarantee::Linearizable => two_owners,
        Guarantee::NoDoubleRun => two_owners && is_about(guarantee, scenario),
        Guarantee::TokenOrder | Guarantee::FencedWrites | Guarantee::OwnerServed => {
            two_owners && lock.semantics().fenced
        }
        Guarantee::DeadlockFree => two_owners && scenario.workload.locks_at_once > 1,
        Guarantee::Agreement => lock.servers() > 1,
        Guarantee::Progress => scenario.workload.sections.is_none(),
        Guarantee::LeaseKept => true,
        Guarantee::NeverWasted => {
            let is_reliable = [Assumption::NoLoss, Assumption::NoDuplication]
                .into_iter()
                .all(|it| promise::satisfies(it, scenario));
            scenario.faults.is_empty() && is_reliable
        }
    }
}

/// Returns true if a user's scenario expects this lock to stop making progress. Built-in scenarios
/// are timed so that the lock changes hands first.
fn expects_stall(lock: &dyn AnyLock, scenario: &Scenario) -> bool {
    let expected = scenario.exception(scenario.expectation_key(lock), Guarantee::Progress, false);
    expected == Some(ExpectedVerdict::Broken) && !catalogue::contains(&scenario.name)
}

/// Returns true if a fault changes the clocks that schedule jobs. This affects the application
/// regardless of its lock.
fn moves_jobs(fault: &Fault, scenario: &Scenario) -> bool {
    matches!(scenario.workload.arrivals, Arrivals::Scheduled(_))
        && !fault.kind.harm().clocks_jump_by.is_zero()
        && promise::strikes(fault).contains(&"clients")
}

/// Returns true if a fault can have an effect on this lock.
pub(crate) fn can_inject(fault: &Fault, lock: &dyn AnyLock) -> bool {
    if why_inapplicable(fault, lock).is_some() {
        return false;
    }
    if !fault.kind.harm().clocks_jump_by.is_zero() {
        let promises = lock.promises();
        let assumed: Vec<&Assumption> =
            promises.iter().flat_map(|promise| &promise.assumes).collect();
        // A lock whose clients read a wall clock declares `ClientClocksJumpAtMost`, so
        // `ClocksJumpAtMost` alone does not make it sensitive to a client's clock.
        return promise::strikes(fault).iter().any(|part| match *part {
            "clients" => {
                assumed.iter().any(|one| matches!(one, Assumption::ClientClocksJumpAtMost(_)))
            }
            _ => assumed.iter().any(|one| {
                matches!(
                    one,
                    Assumption::ClocksJumpAtMost(_) | Assumption::ServerClocksJumpAtMost(_)
                )
            }),
        });
    }
    true
}

/// Returns the goals that some run of this lock must reach: the scenario's common goals that the
/// lock can reach, and the goals listed for this lock by name.
pub fn goals(lock: &dyn AnyLock, scenario: &Scenario) -> BTreeSet<Goal> {
    let semantics = lock.semantics();
    let all = scenario.sometimes.iter().filter(|goal| can_reach(**goal, semantics));
    let own = scenario.sometimes_of.get(scenario.expectation_key(lock)).into_iter().flatten();
    all.chain(own).copied().collect()
}

/// Returns true if the lock has the behaviour that a goal tests, such as expiring leases or
/// requests with an unknown outcome. Otherwise, a scenario with that goal cannot exercise the lock.
fn is_known_to(goal: Goal, semantics: Semantics) -> bool {
    match goal {
        Goal::LeaseExpiredUnderHolder | Goal::LossTold => !semantics.keeps_until_released,
        Goal::UnknownOutcome => !semantics.asks_until_answered,
        // Every lock eventually ends the grant of a crashed owner, if only after that owner
        // restarts.
        Goal::LeaseExpired
        | Goal::Granted
        | Goal::Contention
        | Goal::Refused
        | Goal::StaleRejected
        | Goal::StaleWriteRejected
        | Goal::HolderCrashed
        | Goal::HolderPaused
        | Goal::HoldsAndWaits => true,
    }
}

/// Returns true if a lock with these semantics can reach a goal.
fn can_reach(goal: Goal, semantics: Semantics) -> bool {
    match goal {
        Goal::StaleRejected | Goal::StaleWriteRejected => semantics.fenced,
        Goal::Granted
        | Goal::Contention
        | Goal::LeaseExpired
        | Goal::LeaseExpiredUnderHolder
        | Goal::LossTold
        | Goal::Refused
        | Goal::UnknownOutcome
        | Goal::HolderCrashed
        | Goal::HolderPaused
        | Goal::HoldsAndWaits => true,
    }
}
