//! `never-wasted`: a lock is not recorded for a client that does not use it, and is not free while a
//! request is queued.
//!
//! Both states occur at every handover, so each may last for an [allowance](WasteAllowance).
//!
//! - A grant is *unused* while the servers record an owner that is alive and does not believe that
//!   it holds the lock. It has released the lock, has given up its request, or still waits for the
//!   reply. A grant that its holder reported as lost is not unused: the rest of its lease is the
//!   margin that protects the holder's last write.
//! - A request is *ignored* while the servers record no owner. This applies only to a lock that
//!   queues its clients, and not to locks that are requested as a set.
//!
//! Time counts only while the client and the servers are [connected](connections).
//!
//! A period is checked when it ends, before a fault changes who is connected, and at the end of the
//! run. Other events cost nothing.

mod connections;
#[cfg(test)]
mod tests;

use self::connections::Connections;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner};
use locklab_contract::time::Time;
use std::collections::VecDeque;
use std::time::Duration;

/// How long a lock may be wasted. A host derives this from the lock's pace and its network.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct WasteAllowance {
    /// The time for a few round trips and retries.
    pub handover: Duration,
    /// The time that the servers need after their start or a fault, as for an election.
    pub recovery: Duration,
    /// How long a message that a fault has delayed can be in flight after that fault.
    pub fault_delay: Duration,
    /// Whether clients queue, so that a free lock must go to one of them.
    pub queues: bool,
    /// Whether the lock has no servers, so that every client serves the others.
    pub among_peers: bool,
}

/// Watches `never-wasted`, if the host has given it an allowance.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct NeverWasted(Option<Box<Periods>>);

/// The periods of waste that have begun.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Periods {
    allowance: WasteAllowance,
    connections: Connections,
    locks: Table<LockUse>,
    /// The last time at which all periods were checked.
    checked: Time,
    broken: FirstViolation,
    /// Set once a grant was unused while its owner was connected.
    exercised: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct LockUse {
    /// The owners that do not use their grants, each with the time since when.
    unused: Vec<(Owner, Time)>,
    /// The time since which the lock has had no owner.
    free_since: Option<Time>,
    /// The requests without a response, oldest first.
    queued: VecDeque<(ClientId, Time)>,
    /// Set once the lock was requested in a set, whose other locks may keep its waiters waiting.
    is_in_sets: bool,
}

impl Default for LockUse {
    fn default() -> Self {
        let (unused, queued) = (Vec::new(), VecDeque::new());
        Self { unused, free_since: Some(Time::ZERO), queued, is_in_sets: false }
    }
}

impl NeverWasted {
    pub(super) fn within(allowance: WasteAllowance) -> Self {
        Self(Some(Box::new(Periods {
            allowance,
            connections: Connections::new(allowance),
            locks: Table::default(),
            checked: Time::ZERO,
            broken: FirstViolation::default(),
            exercised: false,
        })))
    }
}

impl Periods {
    /// Returns the end of the allowance for a period of a client, if that end is before `now`.
    fn overdue(&self, client: ClientId, since: Time, now: Time) -> Option<Time> {
        let since = since.max(self.connections.connected_since(client)?);
        (now.since(since) > self.allowance.handover).then(|| since + self.allowance.handover)
    }

    fn unused_too_long(
        &self,
        lock: LockId,
        (owner, since): (Owner, Time),
        now: Time,
    ) -> Option<(Time, String)> {
        let due = self.overdue(owner.client, since, now)?;
        let reason = format!(
            "the servers record {owner} as the owner of {lock}, which it has not held since \
             {since}, although it is running and connected"
        );
        Some((due, reason))
    }

    fn ignored_too_long(
        &self,
        lock: LockId,
        (client, asked): (ClientId, Time),
        now: Time,
    ) -> Option<(Time, String)> {
        let free = self.locks.get(lock.index()).filter(|it| !it.is_in_sets)?.free_since?;
        let since = free.max(asked);
        let due = self.overdue(client, since.max(Time::ZERO + self.allowance.recovery), now)?;
        let reason = format!(
            "{lock} has had no owner since {since}, although {client} is queued for it and connected"
        );
        Some((due, reason))
    }

    /// Returns the first request that a free lock has ignored for too long.
    fn first_ignored(&self, lock: LockId, now: Time) -> Option<(Time, String)> {
        let LockUse { free_since, queued, .. } = self.locks.get(lock.index())?;
        free_since.filter(|free| now.since(*free) > self.allowance.handover)?;
        queued.iter().filter_map(|request| self.ignored_too_long(lock, *request, now)).min()
    }

    /// Returns the earliest violation among the periods that have not ended.
    fn first_overdue(&self, now: Time) -> Option<(Time, String)> {
        let of_locks = self.locks.iter().flat_map(|(index, it)| {
            let lock = LockId::at(index);
            let unused = it.unused.iter().map(move |one| self.unused_too_long(lock, *one, now));
            unused.chain([self.first_ignored(lock, now)])
        });
        of_locks.flatten().min()
    }

    fn record(&mut self, violation: Option<(Time, String)>) {
        if let Some((at, reason)) = violation {
            self.broken.set_if_earlier(at, reason);
        }
    }

    fn begin_unused(&mut self, at: Time, lock: LockId, owner: Owner) {
        self.locks.at(lock.index()).unused.push((owner, at));
        self.exercised = self.exercised
            || self.connections.connected_since(owner.client).is_some_and(|since| since <= at);
    }

    fn end_unused(&mut self, at: Time, lock: LockId, ends: impl Fn(Owner) -> bool) {
        loop {
            let unused = &mut self.locks.at(lock.index()).unused;
            let Some(position) = unused.iter().position(|(owner, _)| ends(*owner)) else { return };
            let period = unused.remove(position);
            self.record(self.unused_too_long(lock, period, at));
        }
    }

    fn owners_change(&mut self, at: Time, lock: LockId, owners: &[Owner], run: &RunState) {
        self.end_unused(at, lock, |owner| !owners.contains(&owner));
        for owner in owners {
            if !run.owns(*owner, lock) && run.lives(*owner) && !run.believes(*owner, lock) {
                self.begin_unused(at, lock, *owner);
            }
        }
        self.record(self.first_ignored(lock, at));
        self.locks.at(lock.index()).free_since = owners.is_empty().then_some(at);
    }

    fn enqueue(&mut self, at: Time, lock: LockId, client: ClientId, run: &RunState) {
        self.locks.at(lock.index()).queued.push_back((client, at));
        let waits = run.client(client).into_iter().flat_map(|it| &it.waits);
        for other in waits.filter(|wait| wait.asked && wait.lock != lock) {
            self.locks.at(other.lock.index()).is_in_sets = true;
            self.locks.at(lock.index()).is_in_sets = true;
        }
    }

    fn dequeue(&mut self, at: Time, lock: LockId, client: ClientId) {
        let queued = &mut self.locks.at(lock.index()).queued;
        let position = queued.iter().position(|(waiter, _)| *waiter == client);
        if let Some(request) = position.and_then(|position| queued.remove(position)) {
            self.record(self.ignored_too_long(lock, request, at));
        }
    }

    fn on_host_event(&mut self, at: Time, node: NodeId, event: HostEvent) {
        if std::mem::replace(&mut self.checked, at) < at {
            self.record(self.first_overdue(at));
        }
        self.connections.observe(at, node, event);
        if let (HostEvent::Crashed, NodeId::Client(client)) = (event, node) {
            for lock in self.locks.iter_mut() {
                lock.unused.retain(|(owner, _)| owner.client != client);
                lock.queued.retain(|(waiter, _)| *waiter != client);
            }
        }
    }

    fn on_client_event(&mut self, at: Time, client: ClientId, event: &Event, run: &RunState) {
        match *event {
            Event::Work(WorkEvent::Acquires { lock }) if self.allowance.queues => {
                self.enqueue(at, lock, client, run);
            }
            Event::Lock(LockEvent::Granted { lock, .. }) => {
                self.end_unused(at, lock, |owner| owner.client == client);
                self.dequeue(at, lock, client);
            }
            Event::Lock(LockEvent::Refused { lock, .. }) => self.dequeue(at, lock, client),
            Event::Work(WorkEvent::Releases { lock }) => {
                let is_last = run.holder(client, lock).is_some_and(|holder| holder.depth == 1);
                if is_last && run.owns(run.life(client), lock) {
                    self.begin_unused(at, lock, run.life(client));
                }
            }
            _ => {}
        }
    }
}

impl Watches for NeverWasted {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for NeverWasted {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        let Some(periods) = &mut self.0 else { return };
        match (&seen.event, seen.node) {
            (Event::Owners { lock, owners }, _) => periods.owners_change(at, *lock, owners, run),
            (Event::Host(event), node) => periods.on_host_event(at, node, *event),
            (event, NodeId::Client(client)) => periods.on_client_event(at, client, event, run),
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.0.as_ref().is_some_and(|periods| periods.broken.is_set())
    }

    fn verdict(&self, end: Time, _: &RunState) -> Verdict {
        let Some(periods) = &self.0 else {
            return Verdict::not_exercised("only a simulated lock with a known pace has a bound");
        };
        let mut broken = periods.broken.clone();
        if let Some((at, reason)) = periods.first_overdue(end) {
            broken.set_if_earlier(at, reason);
        }
        let idle = "the servers recorded no grant while they and its owner were free of faults";
        broken.verdict_unless((!periods.exercised).then_some(idle))
    }
}
