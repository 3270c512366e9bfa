//! The one place that says which promises a scenario must put to the test.
//!
//! A promise that nobody tries says nothing, so inside its assumptions a lock is not only expected
//! to hold: some run must put it to the test, or the verdict is *blind*. That is demanded of every
//! promised guarantee, unless one of the facts below shows that the scenario cannot try it on this
//! lock. None of them is the name of a lock or of a scenario.
//!
//! | guarantee | can be tried if |
//! | --- | --- |
//! | `grant-exclusion`, `mutual-exclusion`, `linearizable` | two clients or more |
//! | `no-lost-update` | two clients or more |
//! | `no-double-run` | so too, and their work is to be done once; no other workload is judged by it |
//! | `token-order`, `fenced-writes` | so too, and the grants of the lock carry tokens |
//! | `deadlock-free` | so too, and clients take several locks at once |
//! | `agreement` | the lock has several servers, which must agree |
//! | `progress` | clients do not run out of sections, so that some wait after the heal |
//! | `lease-kept` | always |
//!
//! A leader that may stay in office for the whole run counts as a single client: the lock need not
//! change hands.
//!
//! A run in which a fault is never felt says nothing of any guarantee. So what is promised is
//! expected *not* to be put to the test if a fault cannot strike the lock: a step of a clock, if no
//! promise of the lock assumes anything of clocks that jump; a partition among servers, if the lock
//! has too few; lost renewals, if it renews nothing; what waits for a session, if it has none.
//!
//! A [goal](goals) that no run reached also fails the scenario. It is required only of the locks
//! that can reach it: a stale token is only refused to a lock whose grants carry tokens.
//!
//! What else keeps a scenario from trying a promise must be written down as an
//! [exception](crate::scenario::Exceptions), `not-exercised`.

use crate::any_lock::AnyLock;
use crate::any_lock::applicability::why_inapplicable;
use crate::catalogue;
use crate::promise;
use crate::scenario::{KnownLocks, Scenario};
use locklab_protocols::application::{Arrivals, Purpose};
use locklab_protocols::contract::{Assumption, Guarantee, Semantics};
use locklab_protocols::spec::Goal;
use locklab_sim::fault::Fault;
use std::collections::BTreeSet;

/// The demand on a scenario: whether it must put a promised guarantee to the test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Demand {
    /// Some run must put it to the test.
    Exercised,
    /// No run can, for a fault of the scenario is none to this lock, or it is about something that does
    /// not happen to it.
    NotFelt,
    /// Workload, lock or number of clients do not ask for it.
    Nothing,
}

/// The demand on this scenario for a guarantee that the lock promises there.
pub fn demand(guarantee: Guarantee, lock: &dyn AnyLock, scenario: &Scenario) -> Demand {
    if !can_be_tried(guarantee, lock, scenario) {
        Demand::Nothing
    } else if scenario
        .faults
        .iter()
        .all(|fault| can_strike(fault, lock) || moves_jobs(fault, scenario))
        && scenario.sometimes.iter().all(|goal| is_known_to(*goal, lock.semantics()))
    {
        match is_a_stranger(lock.name(), &scenario.name) {
            true => Demand::Nothing,
            false => Demand::Exercised,
        }
    } else {
        Demand::NotFelt
    }
}

/// Returns true for a lock of somebody's own in a scenario of the catalogue: its times are made for the
/// locks on the shelf. What it puts to the test there is told, and nothing is demanded.
pub fn is_a_stranger(lock: &str, scenario: &str) -> bool {
    KnownLocks::shelf().get(lock).is_none() && catalogue::names().any(|name| name == scenario)
}

/// Returns true if a guarantee means anything with this workload: one on jobs asks for some.
pub(super) fn is_about(guarantee: Guarantee, scenario: &Scenario) -> bool {
    guarantee != Guarantee::NoDoubleRun || scenario.workload.has_jobs()
}

/// Returns true if workload, lock and number of clients allow a guarantee to be tried at all.
fn can_be_tried(guarantee: Guarantee, lock: &dyn AnyLock, scenario: &Scenario) -> bool {
    let workload = &scenario.workload;
    let leads_throughout = workload.purpose == Some(Purpose::Leader)
        && workload.hold.longest >= scenario.heal_at + scenario.settle;
    let two_owners = scenario.clients > 1 && !leads_throughout;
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
    }
}

/// Returns true if a fault sets clocks by which jobs are due: applications feel that, whatever their lock is.
fn moves_jobs(fault: &Fault, scenario: &Scenario) -> bool {
    matches!(scenario.workload.arrivals, Arrivals::Scheduled(_))
        && !fault.kind.harm().clocks_jump_by.is_zero()
        && promise::strikes(fault).contains(&"clients")
}

/// Returns true if a fault can have an effect on this lock.
pub(crate) fn can_strike(fault: &Fault, lock: &dyn AnyLock) -> bool {
    if why_inapplicable(fault, lock).is_some() {
        return false;
    }
    if !fault.kind.harm().clocks_jump_by.is_zero() {
        let promises = lock.promises();
        let assumed: Vec<&Assumption> =
            promises.iter().flat_map(|promise| &promise.assumes).collect();
        // A lock that speaks of all clocks has none at its clients that could jump.
        return promise::strikes(fault).iter().any(|part| match *part {
            "clients" => {
                assumed.iter().any(|one| matches!(one, Assumption::ClientClocksJumpAtMost(_)))
            }
            _ => assumed.iter().any(|one| matches!(one, Assumption::ClocksJumpAtMost(_))),
        });
    }
    true
}

/// The goals that some run of this lock must reach in the scenario: those that the scenario asks
/// of every lock, as far as this one can reach them, and those that are asked of it by name.
pub fn goals(lock: &dyn AnyLock, scenario: &Scenario) -> BTreeSet<Goal> {
    let semantics = lock.semantics();
    let all = scenario.sometimes.iter().filter(|goal| can_reach(**goal, semantics));
    let own = scenario.sometimes_of.get(scenario.expectation_key(lock)).into_iter().flatten();
    all.chain(own).copied().collect()
}

/// Returns true if a lock has what a goal is about: leases that end, answers that never come. A scenario
/// with such a goal is about that.
fn is_known_to(goal: Goal, semantics: Semantics) -> bool {
    match goal {
        Goal::LeaseExpiredUnderHolder | Goal::LossTold => !semantics.keeps_until_released,
        Goal::UnknownOutcome => !semantics.asks_until_answered,
        // The grant of an owner that died ends in every lock, if only when it is back.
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
