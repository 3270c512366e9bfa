//! `deadlock-free` for servers that cannot be inspected.
//!
//! A holder blocks a waiter only while the servers record it as the owner, and real servers do not
//! report their owners. The monitor therefore runs twice, on two bounds of that record. A cycle of
//! holds that cannot have ended is a deadlock. A cycle that needs a hold which may have expired
//! proves nothing either way, and makes the verdict unknown.

use crate::possible_holds::PossibleHolds;
use locklab_contract::contract::{Event, Guarantee, LockEvent, Observation, Semantics, WorkEvent};
use locklab_contract::id::{LockId, Owner, ServerId};
use locklab_contract::time::Time;
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use locklab_sim::RunOutcome;
use std::collections::BTreeMap;
use std::time::Duration;

/// Looks for clients that wait for each other.
pub(super) struct Deadlocks {
    certain: Estimate,
    possible: Estimate,
}

/// The monitor, and the owners that it was last given.
struct Estimate {
    monitors: Monitors,
    owners: BTreeMap<LockId, Vec<Owner>>,
}

impl Estimate {
    fn new(semantics: Semantics) -> Self {
        let settings = MonitorSettings { semantics, progress_bound: Duration::ZERO };
        let monitors = Monitors::new(settings).watching_only(&[Guarantee::DeadlockFree]);
        Self { monitors, owners: BTreeMap::new() }
    }

    fn set_owners(&mut self, at: Time, lock: LockId, owners: Vec<Owner>) {
        let known = self.owners.entry(lock).or_default();
        if *known != owners {
            known.clone_from(&owners);
            let event = Event::Owners { lock, owners };
            self.monitors.observe(at, &Observation { node: ServerId::at(0).into(), event });
        }
    }

    fn verdict(&self, end: Time) -> Verdict {
        self.monitors.verdict(Guarantee::DeadlockFree, end)
    }
}

impl Deadlocks {
    pub(super) fn new(semantics: Semantics) -> Self {
        Self { certain: Estimate::new(semantics), possible: Estimate::new(semantics) }
    }

    /// Handles the next event. `has_link_fault` is true while a fault is active on some link.
    pub(super) fn observe(
        &mut self,
        at: Time,
        seen: &Observation,
        holds: &PossibleHolds,
        has_link_fault: bool,
    ) {
        // Only these events can close a cycle.
        if let Event::Work(WorkEvent::Acquires { .. }) | Event::Lock(LockEvent::Granted { .. }) =
            seen.event
        {
            for lock in holds.locks() {
                self.certain.set_owners(at, lock, holds.certain_owners(lock, at, has_link_fault));
                self.possible.set_owners(at, lock, holds.possible_owners(lock));
            }
        }
        self.certain.monitors.observe(at, seen);
        self.possible.monitors.observe(at, seen);
    }

    /// Corrects the verdict of an outcome, whose own monitor knew of no owners.
    pub(super) fn amend(&self, outcome: &mut RunOutcome) {
        let verdict = match (self.certain.verdict(outcome.end), self.possible.verdict(outcome.end))
        {
            (deadlock @ Verdict::Broken { .. }, _) => deadlock,
            (_, Verdict::Broken { at, reason, .. }) => Verdict::Unknown {
                reason: format!("at {at}, {reason}, but one of these locks may have expired"),
            },
            _ => return,
        };
        outcome.verdicts.insert(Guarantee::DeadlockFree, verdict);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::possible_holds::ReleaseRule;
    use crate::seeded::empty_outcome;
    use locklab_contract::contract::HostEvent;
    use locklab_contract::id::{ClientId, Incarnation};
    use locklab_sim::Plan;

    const LEASE: Duration = Duration::from_secs(1);

    /// Two clients each hold one lock from the start, and request the other's after `wait`.
    fn crossed(rule: ReleaseRule, wait: Duration, has_link_fault: bool) -> Verdict {
        let semantics = Semantics::default();
        let (mut deadlocks, mut holds) = (Deadlocks::new(semantics), PossibleHolds::new(rule));
        let mut events: Vec<(Time, u32, Event)> = Vec::new();
        for id in [1, 2] {
            let lock = LockId(id);
            holds.granted(lock, Owner::first(ClientId(id)), Time::ZERO, Time::ZERO);
            events.push((Time::ZERO, id, HostEvent::Started(Incarnation(1)).into()));
            events.push((Time::ZERO, id, LockEvent::Granted { lock, token: None }.into()));
        }
        let requests = |id: u32| WorkEvent::Acquires { lock: LockId(3 - id) }.into();
        events.extend([1, 2].map(|id| (Time::ZERO + wait, id, requests(id))));
        for (at, id, event) in events {
            let seen = Observation { node: ClientId(id).into(), event };
            deadlocks.observe(at, &seen, &holds, has_link_fault);
        }
        let mut outcome = empty_outcome(semantics, &Plan::default(), 1);
        deadlocks.amend(&mut outcome);
        outcome.verdicts[&Guarantee::DeadlockFree].clone()
    }

    #[test]
    fn a_cycle_is_a_deadlock_only_if_no_hold_in_it_can_have_ended() {
        let (fixed, renewed) = (ReleaseRule::AfterLease(LEASE), ReleaseRule::AfterSilence(LEASE));
        assert!(crossed(ReleaseRule::WithConnection, LEASE * 9, false).is_broken());
        assert!(crossed(renewed, LEASE * 9, false).is_broken());
        assert!(crossed(fixed, LEASE / 2, true).is_broken());
        for verdict in [crossed(fixed, LEASE, false), crossed(renewed, LEASE * 9, true)] {
            assert!(matches!(verdict, Verdict::Unknown { .. }), "{verdict:?}");
        }
    }
}
