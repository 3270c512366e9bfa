//! Checks `lease-kept` for a lock that renews: a holder keeps its lock unless a fault explains the loss.
//!
//! A client whose renewal task has died is safe if it notices in time, so no other guarantee fails.
//! A brief cut is no excuse, because a failed renewal must be retried.

use super::promises::MAX_RETRANSMISSION_DELAY;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use std::collections::VecDeque;
use std::time::Duration;

/// The faults of a run, as far as they can excuse a lost lock.
#[derive(Debug)]
pub(super) struct RenewalMonitor {
    lease: Duration,
    /// When a fault other than a cut was last active.
    disturbed_until: Option<Time>,
    /// The recent intervals in which links were cut.
    cuts: VecDeque<(Time, Time)>,
    violation: Option<Verdict>,
}

impl RenewalMonitor {
    pub(super) fn new(lease: Duration) -> Self {
        Self { lease, disturbed_until: None, cuts: VecDeque::new(), violation: None }
    }

    /// How long after its end a fault may still cost a lock.
    fn aftermath(&self) -> Duration {
        self.lease * 2 + MAX_RETRANSMISSION_DELAY
    }

    pub(super) fn disturbed(&mut self, until: Time) {
        self.disturbed_until = self.disturbed_until.max(Some(until));
    }

    pub(super) fn cut(&mut self, from: Time, until: Time) {
        match self.cuts.back_mut() {
            Some((_, end)) if *end == from => *end = until,
            _ => self.cuts.push_back((from, until)),
        }
    }

    /// A client has found that it lost a lock.
    pub(super) fn lost(&mut self, now: Time, client: NodeId) {
        let (lease, aftermath) = (self.lease, self.aftermath());
        self.cuts.retain(|(_, end)| now.since(*end) <= aftermath);
        let is_brief = |(start, end): &(Time, Time)| end.since(*start) <= lease / 10;
        let recent = self.cuts.iter().filter(|(_, end)| now.since(*end) <= lease * 2);
        let cut: Duration = recent.map(|(start, end)| end.since(*start)).sum();
        let is_excused = self.disturbed_until.is_some_and(|end| now.since(end) <= aftermath)
            || !self.cuts.iter().all(is_brief)
            || cut > lease / 10;
        if !is_excused {
            let cause = match cut.as_millis() {
                0 => "no fault was active".to_owned(),
                millis => format!("links were cut for only {millis} ms"),
            };
            let reason = format!("{client} did not renew its lease of {lease:?}, although {cause}");
            self.violation.get_or_insert(Verdict::broken(now, reason));
        }
    }

    pub(super) fn violation(&self) -> Option<Verdict> {
        self.violation.clone()
    }
}
