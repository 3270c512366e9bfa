//! The observer of a run: its monitors, server-side ownership and goals.

mod calls;
mod leases;

pub(crate) use calls::PendingCalls;

use leases::UnexpiredHolders;
use locklab_contract::account::Account;
use locklab_contract::contract::{
    Event, Guarantee, HostEvent, LeaseEvent, Observation, Protocol, Servers,
};
use locklab_contract::goal::Goal;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::{Goals, MonitorSettings, Monitors, Verdict};
use std::time::Duration;

/// The time of every event, so that states do not differ by time. Monitors omit it from reasons.
const NOW: Time = Time::ZERO;

/// The guarantees whose monitors need time, and that have untimed counterparts here.
const UNTIMED: [Guarantee; 2] = [Guarantee::LeaseKept, Guarantee::Progress];

/// The state of an observer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ObserverState {
    monitors: Monitors,
    /// Present if `lease-kept` is checked.
    holders: Option<Box<UnexpiredHolders>>,
    /// Present if `progress` is checked.
    calls: Option<PendingCalls>,
    account: Account,
    goals: Goals,
    panic: Option<Box<str>>,
    /// The checked guarantees that are violated.
    pub(crate) broken: Vec<Guarantee>,
}

/// A set of goals and landmarks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct GoalSet(pub(crate) u32);

impl GoalSet {
    pub(crate) fn of(goal: Goal) -> Self {
        Self(1 << (goal as u32))
    }

    pub(crate) fn contains(self, goal: Goal) -> bool {
        self.0 & Self::of(goal).0 != 0
    }

    /// Adds a landmark by its index in the configuration.
    pub(crate) fn add_landmark(&mut self, index: usize) {
        self.0 |= 1 << (Goal::ALL.len() + index);
    }

    pub(crate) fn has_landmark(self, index: usize) -> bool {
        self.0 & 1 << (Goal::ALL.len() + index) != 0
    }
}

/// A step of a node, with the servers' states if it is a server's.
#[derive(Debug)]
pub(crate) struct ObservedStep<'a, P: Protocol> {
    pub(crate) protocol: &'a P,
    pub(crate) locks: u32,
    pub(crate) node: NodeId,
    /// The servers during the step.
    pub(crate) during: Servers<'a, P>,
    /// The servers after the node crashed, if it did.
    pub(crate) after_crash: Option<Servers<'a, P>>,
}

impl ObserverState {
    /// Creates an observer that has seen nothing.
    pub(crate) fn new<P: Protocol>(protocol: &P, watch: &[Guarantee]) -> Self {
        let settings =
            MonitorSettings { semantics: protocol.semantics(), progress_bound: Duration::ZERO };
        let mut monitored = watch.to_vec();
        monitored.retain(|guarantee| !UNTIMED.contains(guarantee));
        let holders = || Box::new(UnexpiredHolders::new(settings));
        Self {
            monitors: Monitors::new(settings).without_history().watching_only(&monitored),
            holders: watch.contains(&Guarantee::LeaseKept).then(holders),
            calls: watch.contains(&Guarantee::Progress).then(PendingCalls::default),
            account: Account::default(),
            goals: Goals::default(),
            panic: None,
            broken: Vec::new(),
        }
    }

    pub(crate) fn pending_calls(&self) -> PendingCalls {
        self.calls.unwrap_or_default()
    }

    /// Returns the verdict on a guarantee so far. A violation of `progress` is not visible here.
    pub(crate) fn verdict(&self, guarantee: Guarantee) -> Verdict {
        if let (Guarantee::Agreement, Some(reason)) = (guarantee, &self.panic) {
            return Verdict::panicked(NOW, &**reason);
        }
        let idle = |reason: &str| Verdict::NotExercised { reason: reason.to_owned() };
        match (guarantee, &self.holders) {
            (Guarantee::LeaseKept, Some(holders)) => holders.verdict(),
            (Guarantee::Progress, _) if self.pending_calls().is_empty() => {
                idle("no client requested a lock")
            }
            (Guarantee::Progress, _) => Verdict::Held,
            (Guarantee::Linearizable, _) => idle("the model checker keeps no history"),
            _ => self.monitors.verdict(guarantee, NOW),
        }
    }

    fn is_broken(&self, guarantee: Guarantee) -> bool {
        match (guarantee, &self.holders) {
            (Guarantee::LeaseKept, Some(holders)) => holders.is_broken(),
            (Guarantee::Agreement, _) if self.panic.is_some() => true,
            _ => self.monitors.is_broken(guarantee),
        }
    }

    fn observe(&mut self, seen: &Observation) {
        self.monitors.observe(NOW, seen);
        self.goals.observe(seen);
        if let Some(holders) = &mut self.holders {
            holders.observe(seen);
        }
        if let Some(calls) = &mut self.calls {
            calls.observe(seen.node, &seen.event);
        }
    }

    /// Notes a panic. It violates `agreement`, even if that is not among the checked guarantees.
    pub(crate) fn note_panic(&mut self, reason: &str) {
        self.panic = Some(reason.into());
        self.broken = vec![Guarantee::Agreement];
    }

    /// Notes expiries that may have taken effect, although the server crashed before reporting them.
    pub(crate) fn note_expiries(&mut self, node: NodeId, expiries: &[Event]) {
        if let Some(holders) = &mut self.holders {
            for event in expiries.iter().cloned() {
                holders.observe(&Observation { node, event });
            }
        }
    }

    /// Observes a step, in the order in which a host reports it, and passes each observation on.
    pub(crate) fn see<P: Protocol>(
        &mut self,
        step: &ObservedStep<'_, P>,
        events: &[Event],
        mut listener: impl FnMut(&Observation),
    ) -> GoalSet {
        let ObservedStep { protocol, locks, node, during, after_crash } = *step;
        let mut report = |observer: &mut Self, event: Event| {
            let seen = Observation { node, event };
            observer.observe(&seen);
            listener(&seen);
        };
        if let NodeId::Server(stepped) = node {
            self.monitors.look(NOW, &(protocol, during), stepped);
        }
        for (position, event) in events.iter().enumerate() {
            report(self, event.clone());
            if let Event::Lease(lease) = event {
                let mut changes = Vec::new();
                let expired = |lock, owner| {
                    let expiry = Event::Lease(LeaseEvent::Expired { lock, owner });
                    events[position..].contains(&expiry)
                };
                let collect = &mut |change| changes.push(change);
                self.account.on_lease_event(&(protocol, during), *lease, &expired, collect);
                changes.into_iter().for_each(|change| report(self, change));
            }
        }
        if after_crash.is_some() {
            report(self, Event::Host(HostEvent::Crashed));
            if let NodeId::Client(client) = node {
                let mut changes = Vec::new();
                let collect = &mut |change| changes.push(change);
                self.account.peer_died(&(protocol, during), client, collect);
                changes.into_iter().for_each(|change| report(self, change));
            }
        }
        if let NodeId::Server(_) = node {
            let mut changes = Vec::new();
            let servers = after_crash.unwrap_or(during);
            let collect = &mut |change| changes.push(change);
            self.account.look_at_all(&(protocol, servers), locks, &|_, _| false, collect);
            changes.into_iter().for_each(|change| report(self, change));
        }
        self.broken = Guarantee::ALL.into_iter().filter(|one| self.is_broken(*one)).collect();
        let reached = self.goals.take_reached();
        GoalSet(reached.into_iter().fold(0, |set, goal| set | GoalSet::of(goal).0))
    }
}
