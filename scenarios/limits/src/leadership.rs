//! The time for which an election has no working leader.
//!
//! Candidates are meant to wait, so their waits say nothing about availability. The leader is the
//! client that was granted the lock last. It works until it is paused, crashes or gives up the lock.

use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{LockId, NodeId};
use locklab_contract::time::Time;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

/// The leadership of one lock.
#[derive(Default)]
struct Office {
    leader: Option<NodeId>,
    vacant_since: Option<Time>,
    longest_gap: Duration,
}

impl Office {
    fn observe(&mut self, id: LockId, at: Time, seen: &Observation) {
        match seen.event {
            Event::Lock(LockEvent::Granted { lock, .. }) if lock == id => {
                self.leader = Some(seen.node);
                self.end_gap(at);
            }
            _ if self.leader != Some(seen.node) => {}
            Event::Lock(LockEvent::Lost { lock }) | Event::Work(WorkEvent::Releases { lock })
                if lock == id =>
            {
                self.resign(at)
            }
            Event::Host(HostEvent::Crashed) => self.resign(at),
            Event::Host(HostEvent::Paused) => self.vacant_since = self.vacant_since.or(Some(at)),
            Event::Host(HostEvent::Resumed) => self.end_gap(at),
            _ => {}
        }
    }

    fn resign(&mut self, at: Time) {
        self.leader = None;
        self.vacant_since = self.vacant_since.or(Some(at));
    }

    fn end_gap(&mut self, at: Time) {
        if let Some(since) = self.vacant_since.take() {
            self.longest_gap = self.longest_gap.max(at.since(since));
        }
    }
}

/// Returns the longest time without a working leader after the first election of a run, or the
/// length of the run if no client is elected.
pub fn longest_gap(lock: &dyn AnyLock, scenario: &Scenario, seed: u64) -> Duration {
    let mut offices: BTreeMap<LockId, Office> = BTreeMap::new();
    let mut listen = |entry: TraceEntry| {
        if let TraceEvent::Seen(seen) = &entry.what {
            if let Event::Lock(LockEvent::Granted { lock, .. }) = seen.event {
                offices.entry(lock).or_default();
            }
            offices.iter_mut().for_each(|(id, office)| office.observe(*id, entry.at, seen));
        }
        ControlFlow::Continue(())
    };
    let outcome = lock.run(scenario, seed, Recording::Streamed(&mut listen));
    // A vacancy at the end counts only if some candidate still wants the lock.
    if outcome.measures.unserved.count() > 0 {
        offices.values_mut().for_each(|office| office.end_gap(outcome.end));
    }
    offices.values().map(|it| it.longest_gap).max().unwrap_or(outcome.end.since(Time::ZERO))
}
