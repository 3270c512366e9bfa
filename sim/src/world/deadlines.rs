//! Checks that a holder's deadline never lies beyond that of the servers.
//!
//! A client cannot know whether the servers have received anything from it since they sent the
//! latest message that it received. It may therefore trust a lock for at most one lease from when
//! that message was *sent*, less the drift that the lock promises to tolerate. After a message, a
//! copy of the client runs for that long without further messages. If the copy still holds the
//! lock, a partition would have produced two holders, so `mutual-exclusion` is violated even though
//! this run has no such partition.
//!
//! This applies only to a lock that promises exclusion on any network, and only to a client that no
//! fault of its own has affected.

use super::World;
use locklab_contract::contract::{
    Assumption, Clock, Event, Guarantee, LeaseEvent, Promise, SessionEvent,
};
use locklab_contract::id::NodeId;
use locklab_contract::system::{AnySystem, Isolation};
use locklab_contract::time::Time;
use locklab_core::panics;
use locklab_core::spec::Verdict;
use std::time::Duration;

/// After this many checks in a run, only late messages trigger one.
const ROUTINE_CHECKS: u32 = 4;

/// The maximum number of checks in a run.
const MAX_CHECKS: u32 = 64;

/// The state of the check.
pub(super) struct Deadlines {
    /// The largest drift, in percent, under which the lock promises exclusion.
    drift: u32,
    /// The longest lease so far; `Duration::MAX` after a grant that never expires.
    lease: Duration,
    /// The state of the check for each node, indexed by slot.
    nodes: Vec<Knowledge>,
    checks: u32,
    pub(super) violation: Option<Verdict>,
}

#[derive(Clone, Copy, Default)]
struct Knowledge {
    /// The latest send time among the messages that the node has received.
    as_of: Time,
    /// Whether it has received a message since its last check.
    is_new: bool,
    is_excused: bool,
}

/// If this promises exclusion on any network, returns the clock drift that it tolerates.
fn promised_drift(promise: &Promise) -> Option<u32> {
    use Assumption::{ClientsAtMost, DelayAtMost, HoldAtMost, NoLoss, NoPartition};
    let rules_out_the_partition = |it: &Assumption| {
        matches!(it, NoPartition | NoLoss | DelayAtMost(_) | HoldAtMost(_) | ClientsAtMost(..2))
    };
    if promise.guarantee != Guarantee::MutualExclusion
        || promise.assumes.iter().any(rules_out_the_partition)
    {
        return None;
    }
    let drift = promise.assumes.iter().find_map(|assumption| match assumption {
        Assumption::ClockRateWithinPercent(percent) => Some(*percent),
        _ => None,
    });
    Some(drift.unwrap_or(0).min(100))
}

impl Deadlines {
    /// Returns `None` if the check does not apply to this lock.
    pub(super) fn of(system: &dyn AnySystem, nodes: usize) -> Option<Box<Self>> {
        Some(Box::new(Self {
            drift: system.promises().iter().filter_map(promised_drift).max()?,
            lease: system.configured_lease().unwrap_or_default(),
            nodes: vec![Knowledge::default(); nodes],
            checks: 0,
            violation: None,
        }))
    }

    /// Learns the lease from the servers' reports.
    pub(super) fn observe(&mut self, event: &Event) {
        let lease = match event {
            Event::Lease(LeaseEvent::Granted { lease, .. } | LeaseEvent::Renewed { lease, .. }) => {
                lease.unwrap_or(Duration::MAX)
            }
            Event::Session(SessionEvent::Renewed { lease, .. }) => *lease,
            _ => return,
        };
        self.lease = self.lease.max(lease);
    }

    /// Notes that a node receives a message of the lock.
    pub(super) fn receive(&mut self, slot: usize, sent: Time) {
        let node = &mut self.nodes[slot];
        node.as_of = node.as_of.max(sent);
        node.is_new = true;
    }

    /// Stops checking a node, because a pause or a wrong clock can move its deadline.
    pub(super) fn excuse(&mut self, slot: usize) {
        self.nodes[slot].is_excused = true;
    }

    /// If a check is due, returns the age of the newest message that the node has received.
    fn take_due(&mut self, slot: usize, now: Time) -> Option<Duration> {
        let node = &mut self.nodes[slot];
        let age = now.since(node.as_of);
        let limit = if age > self.lease / 100 { MAX_CHECKS } else { ROUTINE_CHECKS };
        let is_due = std::mem::take(&mut node.is_new)
            && !node.is_excused
            && self.checks < limit
            && ![Duration::ZERO, Duration::MAX].contains(&self.lease)
            && self.violation.is_none();
        is_due.then_some(age)
    }
}

impl World {
    /// Checks a client that has finished its step.
    pub(super) fn check_deadline(&mut self, slot: usize) {
        let node = &self.nodes[slot];
        let (Some(deadlines), NodeId::Client(client)) = (&mut self.deadlines, node.id) else {
            return;
        };
        let now = self.now;
        let Some(age) = deadlines.take_due(slot, now) else { return };
        let beliefs = self.observer.roles.beliefs().filter(|(holder, _)| *holder == client);
        let held = Vec::from_iter(beliefs.map(|(_, lock)| lock));
        if held.is_empty() {
            return;
        }
        deadlines.checks += 1;

        // A server may start the lease after it has sent its reply and synced.
        let Deadlines { lease, drift, .. } = **deadlines;
        let left = lease.saturating_add(lease / 100 + self.plan.sync_time).saturating_sub(age);
        // The worst drift begins now: the servers' clocks run fast, and the client's runs slow.
        let left = left / (100 + drift) * (100 - drift);
        let read = |clock| node.clocks.read(clock, now);
        let isolation = Isolation::new(read(Clock::Monotonic), read(Clock::Wall), left);
        let timers = node.timers.running().filter_map(|it| Some((it.timer, it.due?.0.since(now))));
        let timers = Vec::from_iter(timers);
        // An opaque client cannot be copied, and a real partition would show any other panic.
        let kept = panics::catch(|| self.system.kept_lock(client, &timers, held, isolation));
        let Ok(Some(lock)) = kept else { return };

        let clocks = match drift {
            0 => String::new(),
            _ => format!(" with the promised clock drift of {drift} %"),
        };
        let reason = format!(
            "{client} trusts its lease of {lock} for too long: if it were cut off now, it would still \
             hold the lock at {}. By then the servers can have freed it{clocks}, because they sent \
             their latest message at {} and the lease is {lease:?}. If they wait longer than that, \
             report the whole time as the lease of the grant",
            now + left,
            now - age,
        );
        deadlines.violation = Some(Verdict::broken(now, reason));
    }
}
