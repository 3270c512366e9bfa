//! Decides which case is run next, so that every kind of case gets work from the start.

use super::case::{Case, Start};
use super::profile::Profile;
use super::search::{Search, Twist};
use locklab_protocols::stable_hash::StableHasher;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// The work of a run besides its steps: forking the programs and ending them.
const STEPS_PER_RUN: u64 = 500;

const MAX_FOLLOW_UPS: usize = 200;

/// Where a case comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Suite,
    Boundaries,
    FollowUp,
    /// A case without the fault that excused its violation.
    Verification,
    /// A follow-up that looks for names with the same key.
    NameSweep,
    /// A follow-up with a lease of under a second.
    ShortLease,
    Search(Twist),
}

impl Source {
    /// True if its cases do not depend on the seed.
    pub(super) fn is_systematic(self) -> bool {
        matches!(self, Self::Suite | Self::Boundaries | Self::NameSweep | Self::ShortLease)
    }
}

pub(super) enum Job {
    Run(Source, Case),
    /// Run the baselines, and queue the faults at their boundaries.
    Enumerate,
}

/// A list of cases, and the work that it has had.
#[derive(Default)]
struct Queue {
    cases: VecDeque<(Source, Case)>,
    work: u64,
}

pub(super) struct Schedule {
    suite: Queue,
    boundaries: Queue,
    follow_ups: Queue,
    /// They precede all other cases, because an excuse counts only once it is verified.
    verifications: Vec<Case>,
    /// The hashes of all verifications so far.
    verified: BTreeSet<u64>,
    /// `None` if only the standard cases are run.
    pub(super) search: Option<Search>,
    search_work: u64,
    is_enumerated: bool,
    /// The number of cases that have been handed out.
    pub(super) issued: u64,
}

impl Schedule {
    pub(super) fn new(suite: Vec<Case>, search: Option<Search>) -> Self {
        let cases = suite.into_iter().map(|case| (Source::Suite, case)).collect();
        Self {
            suite: Queue { cases, work: 0 },
            boundaries: Queue::default(),
            follow_ups: Queue::default(),
            verifications: Vec::new(),
            verified: BTreeSet::new(),
            search,
            search_work: 0,
            is_enumerated: false,
            issued: 0,
        }
    }

    pub(super) fn remaining_standard_cases(&self) -> u64 {
        self.suite.cases.len() as u64
    }

    pub(super) fn add_boundaries(&mut self, cases: Vec<Case>) {
        self.boundaries.cases.extend(cases.into_iter().map(|case| (Source::Boundaries, case)));
    }

    pub(super) fn add_follow_ups(&mut self, source: Source, cases: Vec<Case>) {
        let room = MAX_FOLLOW_UPS.saturating_sub(self.follow_ups.cases.len());
        let cases = cases.into_iter().map(|case| (source, case));
        match source {
            Source::NameSweep => cases.for_each(|it| self.follow_ups.cases.push_front(it)),
            _ => self.follow_ups.cases.extend(cases.take(room)),
        }
    }

    pub(super) fn add_verifications(&mut self, mut cases: Vec<Case>) {
        cases.retain(|case| self.verified.insert(StableHasher::hash_of(&format!("{case:?}"))));
        self.verifications.extend(cases);
    }

    /// Records what a run cost. The divisors are the shares of the sources.
    pub(super) fn charge(&mut self, source: Source, steps: u64) {
        let work = steps + STEPS_PER_RUN;
        match source {
            Source::Suite | Source::ShortLease => self.suite.work += work / 16,
            Source::Boundaries => self.boundaries.work += work / 12,
            Source::FollowUp | Source::Verification => self.follow_ups.work += work,
            // It happens once, and its cost would hold back the case that checks its result.
            Source::NameSweep => {}
            Source::Search(twist) => {
                self.search_work += work / 4;
                self.search.iter_mut().for_each(|search| search.charge(twist, work));
            }
        }
    }

    /// The next job, from the source that has had the least work. A test is inconclusive without
    /// the standard cases, so with `is_short_of_budget` they come first.
    pub(super) fn next(
        &mut self,
        profile: &Profile,
        lease: Duration,
        is_short_of_budget: bool,
    ) -> Option<Job> {
        let is_suite_only =
            self.search.is_none() || is_short_of_budget && !self.suite.cases.is_empty();
        if let Some(case) =
            self.verifications.pop_if(|_| !is_suite_only || self.suite.cases.is_empty())
        {
            self.issued += 1;
            return Some(Job::Run(Source::Verification, case));
        }
        let is_ahead = !self.suite.cases.is_empty() && self.suite.work <= self.search_work;
        if !is_suite_only && !is_ahead && !std::mem::replace(&mut self.is_enumerated, true) {
            return Some(Job::Enumerate);
        }
        let queues = [&mut self.suite, &mut self.boundaries, &mut self.follow_ups];
        let queues = queues.into_iter().take(if is_suite_only { 1 } else { usize::MAX });
        let queue = queues.filter(|it| !it.cases.is_empty()).min_by_key(|it| it.work);
        let (source, mut case) =
            match queue.filter(|it| is_suite_only || it.work <= self.search_work) {
                Some(queue) => queue.cases.pop_front()?,
                None => {
                    let (twist, case) = self.search.as_mut()?.next_case(profile, lease);
                    (Source::Search(twist), case)
                }
            };
        if case.start == Start::Snapshot {
            case.lease_ms = lease.as_millis() as u64;
        }
        self.issued += 1;
        Some(Job::Run(source, case))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expensive_sweep_of_names_does_not_delay_its_follow_up() {
        let (profile, lease) =
            (Profile { servers: 1, ..Profile::default() }, Duration::from_secs(2));
        let search = Search::new((1, 1), Vec::new(), vec![Twist::Quiet]);
        let mut schedule =
            Schedule { is_enumerated: true, ..Schedule::new(Vec::new(), Some(search)) };
        schedule.charge(Source::NameSweep, 1_000_000);
        schedule.add_follow_ups(Source::NameSweep, vec![Case::new(lease, Vec::new())]);
        let next = schedule.next(&profile, lease, false);
        assert!(matches!(next, Some(Job::Run(Source::NameSweep, _))));
    }
}
