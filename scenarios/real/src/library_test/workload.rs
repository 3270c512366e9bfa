//! What the runs of a library have shown so far, and which cases they suggest.

use super::case::{Case, Start};
use super::checker::{Assumption, DRIFT, Violation};
use super::follow_up;
use super::profile::Profile;
use super::races::Races;
use super::runner::{Run, Runner};
use super::search::{Search, Twist, behaviours};
use super::signature::Signature;
use crate::campaign::schedule::{FAILED_RUN_STEPS, Job, STEPS_PER_RUN, Source};
use crate::campaign::tally::Tally;
use crate::campaign::workload::{Observation, Witness, Workload};
use locklab_contract::stable_hash::StableHasher;
use locklab_test_report::{Rule, TestReport, Warning};
use std::collections::BTreeSet;
use std::time::Duration;

/// After this many unconfirmed violations, the lease is evidently too short for the library.
const MAX_UNCONFIRMED: usize = 4;

/// Runs with a failover are expensive.
const MAX_LIMIT_SHRINK_RUNS: u64 = 6;

#[derive(Clone, Copy, PartialEq, Default)]
pub(super) enum Purpose {
    #[default]
    Plain,
    /// It has smaller versions of the faults that excused a violation.
    Tolerances,
    /// It looks for names with the same key.
    NameSweep,
    /// It has a lease of under a second, which the library may reject.
    ShortLease,
    Search(Twist),
}

#[derive(Default)]
pub(super) struct Library {
    profile: Profile,
    /// `None` in wall-clock time.
    search: Option<Search>,
    races: Races,
    /// The hashes of the cases that verify an excuse.
    verified: BTreeSet<u64>,
    /// The kinds of excused violation that have been followed up.
    questioned: BTreeSet<(Signature, Vec<&'static str>)>,
    unconfirmed: Vec<Rule>,
    leader_changes: usize,
}

impl Library {
    pub(super) fn new(profile: Profile, search: Option<Search>, races: Races) -> Self {
        Self { profile, search, races, ..Self::default() }
    }

    /// The lease of the cases that do not choose their own.
    fn lease(&self) -> Duration {
        match self.unconfirmed.len() < MAX_UNCONFIRMED {
            true => self.profile.lease,
            false => self.profile.long_lease(),
        }
    }

    fn charge(&mut self, purpose: Purpose, steps: u64) {
        if let (Some(search), Purpose::Search(twist)) = (&mut self.search, purpose) {
            search.charge(twist, steps + STEPS_PER_RUN);
        }
    }

    /// Returns true if the run has a kind of excused violation that no earlier run had.
    fn has_new_excuse(&mut self, run: &Run) -> bool {
        let faults: Vec<_> = run.history.disturbances.iter().map(|it| it.action.kind()).collect();
        let excused = run.verdict.violations.iter().filter(|it| it.excuse.is_some());
        let kinds = excused.map(|it| (Signature::of(run, it), faults.clone()));
        kinds.fold(false, |is_new, kind| self.questioned.insert(kind) | is_new)
    }

    fn follow_ups(&mut self, purpose: Purpose, run: &Run) -> Vec<Job<Case, Purpose>> {
        let mut verifications = follow_up::without_excuses(run);
        verifications.retain(|it| self.verified.insert(StableHasher::hash_of(&format!("{it:?}"))));
        let (source, purpose, others) = match purpose {
            Purpose::NameSweep => (Source::Verification, purpose, follow_up::name_collisions(run)),
            Purpose::Plain | Purpose::Search(_)
                if self.search.is_some() && self.has_new_excuse(run) =>
            {
                (Source::FollowUp, Purpose::Tolerances, follow_up::within_tolerances(&run.case))
            }
            _ => (Source::FollowUp, purpose, Vec::new()),
        };
        // A race may show a new bug, whereas the other follow-ups only question a limit.
        let others = others.into_iter().map(|case| Job { purpose, rank: 1, ..source.job(case) });
        let may_race = self.search.is_some() && run.verdict.bug().is_none();
        let races = if may_race { self.races.cases(run) } else { Vec::new() };
        let verifications = verifications.into_iter().map(|case| Source::Verification.job(case));
        let races =
            races.into_iter().map(|(rank, case)| Job { rank, ..Source::FollowUp.job(case) });
        verifications.chain(others).chain(races).collect()
    }
}

/// Counts the limits of the design that a run has reached. Returns the first violation of each new
/// one, with the runs for shrinking it, which it gets if other servers would not have it.
fn record_limits(run: &Run, tally: &mut Tally) -> Vec<(Violation, u64)> {
    let (mut seen, mut firsts) = (BTreeSet::new(), Vec::new());
    for violation in &run.verdict.violations {
        let (guarantee, Some(excuse)) = (violation.property, violation.excuse) else { continue };
        if violation.traits.contains(&DRIFT) && excuse == Assumption::ClockSpeed {
            let warning = "the deadline allows for no clock drift, so a holder whose clock is 1% slow \
                           outlasts its lease";
            tally.warn(Warning::new("the-deadline-allows-for-no", warning));
        }
        let known = tally.report.design_limits.len();
        if seen.insert((guarantee, excuse)) {
            tally.report.add_limit(excuse.limit(guarantee, violation.summary.clone()));
        }
        if tally.report.design_limits.len() > known {
            let shrinks = guarantee == Rule::MutualExclusion
                && excuse.concerns_deployment()
                && (run.case.faults().count() > 1 || run.case.sessions.len() > 2);
            firsts.push((violation.clone(), if shrinks { MAX_LIMIT_SHRINK_RUNS } else { 0 }));
        }
    }
    firsts
}

impl<'a> Workload<Runner<'a>> for Library {
    type Purpose = Purpose;

    fn random(&mut self) -> Option<(Purpose, Case)> {
        let lease = self.lease();
        let (twist, case) = self.search.as_mut()?.next_case(&self.profile, lease);
        Some((Purpose::Search(twist), case))
    }

    fn adapt(&self, case: &mut Case) {
        if case.start == Start::Snapshot {
            case.lease_ms = self.lease().as_millis() as u64;
        }
    }

    fn observe(
        &mut self,
        purpose: Purpose,
        run: &Run,
        tally: &mut Tally,
    ) -> Observation<Runner<'a>, Purpose> {
        let mut bugs = Vec::from_iter(run.verdict.bug().cloned());
        if purpose == Purpose::ShortLease {
            bugs.retain(|_| follow_up::breaks_short_lease(run));
            return Observation { bugs, ..Observation::default() };
        }
        self.charge(purpose, run.history.steps);
        let unexcused = run.verdict.violations.iter().filter(|it| it.excuse.is_none());
        tally.violated.extend(unexcused.map(|it| it.property.to_string()));
        self.leader_changes += run.history.elections.len();
        if run.history.is_cut_short {
            tally.ended_early(&"it had shown a bug, and was too costly to finish");
        }
        for row in &mut tally.report.guarantees {
            row.exercised_runs += u64::from(run.verdict.exercised.contains(&row.guarantee));
        }
        if let Some(search) = self.search.as_mut().filter(|_| bugs.is_empty()) {
            search.observe(run, behaviours(&run.history));
        }
        Observation {
            bugs,
            notes: record_limits(run, tally),
            follow_ups: self.follow_ups(purpose, run),
        }
    }

    fn ended_early(&mut self, purpose: Purpose) -> bool {
        self.charge(purpose, FAILED_RUN_STEPS);
        purpose == Purpose::ShortLease
    }

    fn dismiss(&mut self, purpose: Purpose, violation: &Violation, tally: &mut Tally) -> bool {
        if purpose == Purpose::ShortLease {
            return false;
        }
        let is_first = !self.unconfirmed.contains(&violation.property);
        self.unconfirmed.push(violation.property);
        if self.unconfirmed.len() == MAX_UNCONFIRMED {
            let text = format!("the test continued with a lease of {:?}", self.lease());
            tally.warn(Warning::new("the-test-continued-with-a", text));
        }
        is_first
    }

    fn report_note(&self, witness: &Witness<Runner<'a>>, see: &str, tally: &mut Tally) {
        let Violation { property, excuse, ref summary, .. } = witness.violation;
        let Some(excuse) = excuse else {
            let (short, long) = (witness.case().lease(), self.profile.long_lease());
            let text = format!(
                "{property} was violated with a lease of {short:?} but not of {long:?}, which is not \
                 counted as a bug: the library may need a longer lease{see}"
            );
            let warning = Warning::new("a-short-lease-violates", text).about(&property.to_string());
            return tally.warn_of_violation(property, warning);
        };
        for limit in &mut tally.report.design_limits {
            if limit.guarantee == property && limit.assumption == excuse.describe() {
                limit.example = format!("{summary}{see}");
            }
        }
    }

    fn finish(self, report: &mut TestReport) {
        report.coverage.extend(self.profile.untried().filter(|_| report.findings.is_empty()));
        let warnings = &mut report.warnings.0;
        match self.search {
            None => warnings.push(Warning::new(
                "in-wall-clock-time",
                "in wall-clock time, faults at message boundaries, the search, shrinking and replay \
                 are omitted",
            )),
            Some(search) if !search.has_begun() => {
                warnings.push(Warning::new("the-search-did-not-begin", "the search did not begin"));
            }
            Some(search) => warnings.extend(search.unreached().map(Twist::describe).map(|kind| {
                let text = format!("no randomized run had {kind}");
                Warning::new("the-search-did-not-reach", text).about(kind)
            })),
        }
        match self.leader_changes {
            _ if !self.profile.elects => {}
            0 => warnings.push(Warning::new(
                "the-leader-never-changed",
                "the leader never changed, so failover was not tested",
            )),
            count => report.declares.push(format!("tested through {count} leader changes")),
        }
    }
}
