//! The shared state of a test: which cases remain, and what the runs have shown.

use super::case::Case;
use super::profile::Profile;
use super::runner::Run;
use super::search::Search;
use super::shrink::CONFIRMATION_FACTOR;
use locklab_host::declaration::LockClass;
use locklab_scenarios_core::search::shape;
use locklab_scenarios_core::test_report::{DesignLimit, GuaranteeRow, Property, TestReport};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// While boundaries remain, every Nth case comes from the search.
const SEARCH_INTERVAL: u64 = 5;

/// Every Nth case of the search has the long lease.
const LONG_LEASE_INTERVAL: u64 = 16;

/// After this many unconfirmed violations, the lease is evidently too short for the library.
const MAX_UNCONFIRMED: u32 = 4;

const MAX_WARNINGS: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Suite,
    Boundaries,
    Search,
}

pub(super) enum Job {
    Run(Stage, Case),
    /// Run the baselines with this lease, and queue the faults at their boundaries.
    Enumerate(Duration),
}

pub(super) struct Tally {
    pub(super) report: TestReport,
    pub(super) search: Search,
    suite: VecDeque<Case>,
    /// `None` until a worker has been told to enumerate them.
    boundaries: Option<VecDeque<Case>>,
    jobs: u64,
    unconfirmed: u32,
    warned: BTreeSet<String>,
}

/// The guarantees that apply to a lock.
fn guarantees(profile: &Profile) -> Vec<GuaranteeRow> {
    let all = [
        (Property::MutualExclusion, true),
        (Property::UsableGrant, true),
        (Property::HolderKeepsLock, true),
        (Property::RenewalSurvivesErrors, profile.class() == LockClass::RenewedLease),
        (Property::LossReported, true),
        (Property::OwnerIsolation, true),
        (Property::TokenOrder, profile.description.tokens),
        (Property::NoLeak, true),
        (Property::NoLostWakeup, true),
        (Property::NoDeadlock, true),
        (Property::Fairness, profile.features.fair),
    ];
    let applicable = all.into_iter().filter(|(_, applies)| *applies);
    applicable.map(|(guarantee, _)| GuaranteeRow { guarantee, exercised_runs: 0 }).collect()
}

impl Tally {
    pub(super) fn new(
        report: TestReport,
        profile: &Profile,
        suite: Vec<Case>,
        search: Search,
    ) -> Self {
        let mut tally = Self {
            report: TestReport { guarantees: guarantees(profile), ..report },
            search,
            suite: VecDeque::new(),
            boundaries: None,
            jobs: 0,
            unconfirmed: 0,
            warned: BTreeSet::new(),
        };
        tally.suite = tally.own_shard(suite);
        tally.report.suite.planned = tally.suite.len() as u64;
        tally
    }

    fn own_shard(&self, cases: Vec<Case>) -> VecDeque<Case> {
        let shards = (1..=self.report.shard_count).cycle();
        let own = cases.into_iter().zip(shards).filter(|(_, it)| self.report.shards.contains(it));
        own.map(|(case, _)| case).collect()
    }

    pub(super) fn queue_boundaries(&mut self, cases: Vec<Case>) {
        let cases = self.own_shard(cases);
        self.report.boundaries.planned = cases.len() as u64;
        self.boundaries = Some(cases);
    }

    pub(super) fn long_lease(&self) -> Duration {
        Duration::from_millis(self.report.lease_ms) * CONFIRMATION_FACTOR
    }

    fn lease(&self) -> Duration {
        match self.unconfirmed < MAX_UNCONFIRMED {
            true => Duration::from_millis(self.report.lease_ms),
            false => self.long_lease(),
        }
    }

    pub(super) fn next_job(&mut self, profile: &Profile) -> Job {
        let lease = self.lease();
        let with_lease = |case| Case { lease_ms: lease.as_millis() as u64, ..case };
        if let Some(case) = self.suite.pop_front() {
            return Job::Run(Stage::Suite, with_lease(case));
        }
        let Some(boundaries) = &mut self.boundaries else {
            self.boundaries = Some(VecDeque::new());
            return Job::Enumerate(lease);
        };
        self.jobs += 1;
        if !self.jobs.is_multiple_of(SEARCH_INTERVAL)
            && let Some(case) = boundaries.pop_front()
        {
            return Job::Run(Stage::Boundaries, with_lease(case));
        }
        let is_long = boundaries.is_empty() && self.jobs.is_multiple_of(LONG_LEASE_INTERVAL);
        let lease = if is_long { self.long_lease() } else { lease };
        Job::Run(Stage::Search, self.search.next_case(profile, lease))
    }

    pub(super) fn count(&mut self, stage: Stage) {
        *match stage {
            Stage::Suite => &mut self.report.suite.done,
            Stage::Boundaries => &mut self.report.boundaries.done,
            Stage::Search => &mut self.report.search_runs,
        } += 1;
    }

    /// Records what a run exercised, and the design limits that it reached.
    pub(super) fn record(&mut self, run: &Run) {
        for row in &mut self.report.guarantees {
            row.exercised_runs += u64::from(run.verdict.exercised.contains(&row.guarantee));
        }
        let mut seen = BTreeSet::new();
        for violation in &run.verdict.violations {
            let guarantee = violation.property;
            if let Some(excuse) = violation.excuse.filter(|it| seen.insert((guarantee, *it))) {
                let (assumption, example) =
                    (excuse.describe().to_owned(), violation.summary.clone());
                self.report.add_limit(DesignLimit { guarantee, assumption, runs: 1, example });
            }
        }
        for exit in &run.history.exits {
            self.warn(format!("{exit}\n  this was treated as a crash of the client"));
        }
    }

    /// Records a violation that did not recur with the long lease.
    pub(super) fn unconfirmed(&mut self, guarantee: Property) {
        let (short, long) = (Duration::from_millis(self.report.lease_ms), self.long_lease());
        self.warn(format!(
            "{guarantee} was violated with a lease of {short:?} but not of {long:?}, which is not \
             counted as a bug: the library may need a longer lease"
        ));
        self.unconfirmed += 1;
        if self.unconfirmed == MAX_UNCONFIRMED {
            self.warn(format!("the test continued with a lease of {long:?}"));
        }
    }

    /// Adds a warning, unless there is a similar one.
    pub(super) fn warn(&mut self, warning: String) {
        let first_line = warning.lines().next().unwrap_or_default();
        if self.warned.len() < MAX_WARNINGS && self.warned.insert(shape(first_line)) {
            self.report.warnings.push(warning);
        }
    }
}
