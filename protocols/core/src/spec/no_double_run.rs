//! `no-double-run`: a one-time action never runs twice.
//!
//! The action is either a scheduled job, due on every instance at the same time, or a payment, due
//! according to the current data. Each client acquires the lock first, so they never run it
//! concurrently. However, a late client may find the lock free and run the job again, so a lock can
//! satisfy `mutual-exclusion` and still violate this guarantee.
//!
//! A job has the same number on all clients, regardless of their clocks. Only the latest
//! [`REMEMBERED`] jobs are checked.

use super::at::At;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The number of jobs that are remembered. Client clocks may differ by this many periods.
const REMEMBERED: usize = 1_024;

/// The number of jobs that were due, and their outcomes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct JobCounts {
    /// The jobs that were due on any running client.
    pub due: u64,
    /// The jobs that some client ran.
    pub run: u64,
    /// The number of repeated runs.
    pub run_again: u64,
}

impl JobCounts {
    /// Returns the number of jobs that no client ran.
    pub fn missed(&self) -> u64 {
        self.due.saturating_sub(self.run)
    }
}

/// Watches `no-double-run`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct NoDoubleRun {
    broken: FirstViolation,
    /// The newest jobs, by their numbers and locks: the first client that did each, and when.
    jobs: BTreeMap<(u64, LockId), Option<(ClientId, Time)>>,
    /// The first client that had a job of each lock.
    first: Table<Option<ClientId>>,
    /// Set once two clients had jobs of one lock.
    contended: bool,
    counts: JobCounts,
}

impl NoDoubleRun {
    pub(super) fn counts(&self) -> JobCounts {
        self.counts
    }

    /// Returns who did a job that a client comes to; `None` of one that is too old to be known.
    fn job(
        &mut self,
        client: ClientId,
        lock: LockId,
        number: u64,
    ) -> Option<&mut Option<(ClientId, Time)>> {
        self.contended |= *self.first.at(lock.index()).get_or_insert(client) != client;
        let job = (number, lock);
        if !self.jobs.contains_key(&job) {
            if self.jobs.len() == REMEMBERED {
                let (oldest, _) = self.jobs.first_key_value()?;
                if job < *oldest {
                    return None;
                }
                self.jobs.pop_first();
            }
            self.counts.due += 1;
        }
        Some(self.jobs.entry(job).or_default())
    }

    fn runs(&mut self, at: Time, client: ClientId, lock: LockId, number: u64) {
        let Some(job) = self.job(client, lock, number) else { return };
        let Some((first, since)) = *job else {
            *job = Some((client, at));
            self.counts.run += 1;
            return;
        };
        self.counts.run_again += 1;
        if !self.broken.is_set() {
            let first = if first == client { "it".to_owned() } else { first.to_string() };
            self.broken.set(
                at,
                format!(
                    "{client} ran a job guarded by {lock}{at} that {first} had already run{since}",
                    at = At(at),
                    since = At(at).earlier(since)
                ),
            );
        }
    }
}

impl Watches for NoDoubleRun {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for NoDoubleRun {
    fn observe(&mut self, at: Time, seen: &Observation, _: &RunState) {
        let (Event::Work(event), NodeId::Client(client)) = (&seen.event, seen.node) else {
            return;
        };
        match *event {
            WorkEvent::Due { lock, number } => {
                self.job(client, lock, number);
            }
            WorkEvent::Runs { lock, number } => self.runs(at, client, lock, number),
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle = match self.counts.run {
            0 => Some("no job ran"),
            _ => (!self.contended).then_some("fewer than two clients ever ran the same job"),
        };
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;

    #[test]
    fn a_late_client_that_finds_the_lock_free_breaks_it() {
        let first = || History::new().at(1).due(1, 7).runs(1, 7);
        assert_eq!(
            first().at(600).due(2, 7).runs(2, 7).violation_of(NoDoubleRun::default()),
            "0.600 s: c2 ran a job guarded by L1 at 0.600 s that c1 had already run at 0.001 s"
        );
        let restarted = first().crashes(1).starts(1).at(9).runs(1, 7);
        assert!(restarted.violation_of(NoDoubleRun::default()).contains("that it had already run"));
    }

    #[test]
    fn whoever_leaves_the_job_to_another_keeps_it() {
        let skipped = History::new().due(1, 7).due(2, 7).runs(1, 7).due(1, 8).due(2, 8).runs(2, 8);
        assert_eq!(skipped.judge(NoDoubleRun::default()), Verdict::Held);
        let late = History::new().due(1, 7).runs(1, 7).due(2, 7);
        assert_eq!(late.judge(NoDoubleRun::default()), Verdict::Held);
    }

    #[test]
    fn a_client_alone_proves_nothing_and_neither_do_jobs_that_nobody_does() {
        assert!(is_idle(&History::new().judge(NoDoubleRun::default())));
        let alone = History::new().due(1, 7).runs(1, 7).due(1, 8).runs(1, 8);
        assert!(is_idle(&alone.judge(NoDoubleRun::default())));
        let nobody = History::new().due(1, 7).due(2, 7);
        assert!(is_idle(&nobody.judge(NoDoubleRun::default())));
    }

    #[test]
    fn jobs_are_counted_once_and_forgotten_in_their_order() {
        let seen = History::new().due(1, 7).due(2, 7).runs(1, 7).runs(2, 7).due(1, 8);
        let counts = |history: &History| history.watched_by(NoDoubleRun::default()).counts();
        assert_eq!(counts(&seen), JobCounts { due: 2, run: 1, run_again: 1 });
        assert_eq!(counts(&seen).missed(), 1);
        let many = (0..REMEMBERED as u64).fold(seen, |history, more| history.due(1, 10 + more));
        let monitor = many.runs(3, 7).watched_by(NoDoubleRun::default());
        assert_eq!(monitor.jobs.len(), REMEMBERED);
        let due = 2 + REMEMBERED as u64;
        assert_eq!(monitor.counts(), JobCounts { due, run: 1, run_again: 1 });
    }
}
